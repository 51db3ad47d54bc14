//! Steps with generated data: writing it, and comparing tables and exports with what was acknowledged. Such a case does
//! not list its items, but names a *dataset*, from which the writes and the expected items are computed.

pub(super) mod export;
pub mod source;
pub(super) mod table;
mod view;
pub(super) mod write;

use lookback_case_format::case::generated;
use lookback_findings::verdict::reason::ReasonKind;
use lookback_judge::journal::Stop;
use lookback_traffic::dataset::Dataset;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::run::observe::session::Session;

/// Substitutes the `${name}` variables in a part of a step, and deserialises it.
pub async fn resolve<T: DeserializeOwned>(session: &mut Session<'_>, value: &Value) -> Result<T, Stop> {
    let value = session.value(value).await?;
    serde_json::from_value(value).map_err(|error| invalid_case(session, &error.to_string()))
}

pub fn dataset_of(session: &Session<'_>, value: &Value) -> Result<Dataset, Stop> {
    generated::dataset(value).map_err(|why| invalid_case(session, &why))
}

/// A mistake in the case file says nothing about the target.
pub fn invalid_case(session: &Session<'_>, why: &str) -> Stop {
    Stop::Indeterminate(ReasonKind::FaultyCase.because(format!("{}: {why}", session.at)))
}

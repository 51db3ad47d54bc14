//! Steps with generated data: writing it, and comparing tables and exports with what was acknowledged.

mod export;
pub(in crate::run) mod source;
mod table;
mod view;
mod write;

use lookback_traffic::dataset::Dataset;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::case::generated;
use crate::run::observe::session::{Session, Stop};
use crate::verdict::reason::FAULTY_CASE;

impl Session<'_> {
    /// Substitutes the `${name}` variables in a part of a step, and deserialises it.
    pub(in crate::run) async fn resolve<T: DeserializeOwned>(
        &mut self,
        value: &Value,
    ) -> Result<T, Stop> {
        let value = self.value(value).await?;
        serde_json::from_value(value).map_err(|error| self.invalid_case(&error.to_string()))
    }

    pub(in crate::run) fn dataset(&self, value: &Value) -> Result<Dataset, Stop> {
        generated::dataset(value).map_err(|why| self.invalid_case(&why))
    }

    /// A mistake in the case file says nothing about the target.
    fn invalid_case(&self, why: &str) -> Stop {
        Stop::Indeterminate(format!("{FAULTY_CASE}{}: {why}", self.step()))
    }
}

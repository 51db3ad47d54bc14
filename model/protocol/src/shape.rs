//! Validates requests against the API model in `corpus/api/shapes.json` (clauses `VALIDATION-*` and
//! WIRE-002..005 in `corpus/clauses`).
//!
//! [`parse`] deserializes and validates in one pass, through a wrapping serde deserializer (`shape::check`). The
//! contents of items are validated elsewhere.
//!
//! An invalid body gives one of two errors:
//!
//! - a SerializationException for malformed JSON or the first value of a wrong type (`shape::mismatch`);
//! - otherwise one ValidationException. The item operations report a few violations at a time (`shape::staged`), unless
//!   a required member is missing. Then they list all of them, as the other operations always do (`shape::listed`).

mod access;
mod check;
mod constraint;
mod file;
mod listed;
pub(crate) mod mismatch;
mod model;
mod print;
mod staged;
mod violation;

use std::sync::LazyLock;

use serde::de::DeserializeOwned;

pub use model::{Api, ApiOperation, Bounds, Kind, Member, Pattern, Shape};

use crate::error::{ErrorCode, ServiceError};

/// The API model of `corpus/api`.
///
/// # Errors
/// InternalServerError if the data that this crate was built with cannot be read.
pub fn api() -> Result<&'static Api, ServiceError> {
    static API: LazyLock<Result<Api, String>> =
        LazyLock::new(|| Api::parse(include_str!("../../../corpus/api/shapes.json")));
    match &*API {
        Ok(api) => Ok(api),
        Err(text) => Err(ServiceError::new(ErrorCode::InternalServerError, text.clone())),
    }
}

/// Reads a request body as `T`, whose shape is `shape`, and checks it on the way.
///
/// # Errors
/// - SerializationException: the text is not one JSON object, or a member has a wrong type (WIRE-002..005);
/// - ValidationException: members are missing or break a constraint; all of them in one text
///   (VALIDATION-001).
pub fn parse<T: DeserializeOwned>(shape: &'static Shape, body: &[u8]) -> Result<T, ServiceError> {
    let log = violation::ViolationLog::default();
    let mut text = serde_json::Deserializer::from_slice(body);
    let request = T::deserialize(check::Checked::root(&mut text, shape, &log))
        .and_then(|request| text.end().map(|()| request))
        .map_err(mismatch::serialization_error)?;
    let violations = log.into_violations();
    if violations.is_empty() {
        return Ok(request);
    }
    Err(validation_error(shape, violations, body))
}

/// `body` is parsed again to quote the values, which the first pass does not keep.
fn validation_error(shape: &'static Shape, violations: Vec<violation::Violation>, body: &[u8]) -> ServiceError {
    let request = serde_json::from_slice(body).unwrap_or_default();
    let is_complete = !violations.iter().any(violation::Violation::is_missing);
    let error = if staged::applies_to(shape) && is_complete {
        staged::error(shape, violations, &request)
    } else {
        listed::error(shape, violations, &request)
    };
    match error.clause {
        Some(_) => error,
        None => error.citing("VALIDATION-033"),
    }
}

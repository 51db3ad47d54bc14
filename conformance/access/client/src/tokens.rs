//! Fills in what an SDK fills in: the idempotency token of a request that has none (WIRE-017). DynamoDB rejects an
//! export or an import without one (EXPORT-API-007, IMPORT-003).
//!
//! Each target that sends requests does this last, so no command has to. A request that is to go without a token has
//! `null` in its place.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};

use serde_json::value::RawValue;

use crate::{Operation, Request};

/// The member of an operation's request that the API model marks as its idempotency token.
pub fn token_field(operation: Operation) -> Option<&'static str> {
    let api = lookback_protocol::shape::api().ok()?;
    api.operations.get(operation.name())?.input.token.as_deref()
}

/// A source of tokens, each of which it gives once.
#[derive(Debug)]
pub struct Tokens {
    source: u64,
    given_count: AtomicU64,
}

impl Tokens {
    /// Tokens that no other source gives, for a service that other runs may use too.
    pub fn random() -> Self {
        Self::numbered(RandomState::new().hash_one(()))
    }

    /// Tokens that are the same in every run with this number.
    pub fn numbered(source: u64) -> Self {
        Self { source, given_count: AtomicU64::new(0) }
    }

    /// A token in the form of a UUID, as an SDK has it.
    fn next(&self) -> String {
        let count = self.given_count.fetch_add(1, Ordering::Relaxed);
        let (first, second) = (self.source >> 32, self.source >> 16 & 0xffff);
        let (third, fourth) = (self.source >> 4 & 0xfff, self.source & 0xf);
        format!("{first:08x}-{second:04x}-4{third:03x}-800{fourth:x}-{count:012x}")
    }

    /// The request as it is to be sent. A body that is no JSON object stays as it is.
    pub fn fill_in<'r>(&self, request: &'r Request) -> Cow<'r, Request> {
        let Some(field) = token_field(request.operation) else {
            return Cow::Borrowed(request);
        };
        let Ok(mut members) = serde_json::from_slice::<BTreeMap<String, &RawValue>>(&request.body) else {
            return Cow::Borrowed(request);
        };
        let body = match members.remove(field).map(RawValue::get) {
            Some("null") => serde_json::to_vec(&members).unwrap_or_default(),
            Some(_) => return Cow::Borrowed(request),
            None => {
                // The other members keep their order, on which an error may depend.
                let rest = request.body.trim_ascii_start().get(1..).unwrap_or_default();
                let comma = if members.is_empty() { "" } else { "," };
                let start = format!(r#"{{"{field}":"{}"{comma}"#, self.next());
                [start.as_bytes(), rest].concat()
            }
        };
        Cow::Owned(Request { body: body.into(), ..request.clone() })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn sent(tokens: &Tokens, operation: &str, body: Value) -> Value {
        serde_json::from_slice(&tokens.fill_in(&Request::of(operation, &body)).body).unwrap()
    }

    #[test]
    fn each_request_without_a_token_gets_its_own() {
        let tokens = Tokens::random();
        let mut given = Vec::new();
        for (operation, field) in [
            ("ExportTableToPointInTime", "ClientToken"),
            ("ImportTable", "ClientToken"),
            ("TransactWriteItems", "ClientRequestToken"),
        ] {
            for body in [json!({}), json!({ "Other": [field] })] {
                let mut filled = sent(&tokens, operation, body.clone());
                let token = filled.as_object_mut().unwrap().remove(field).unwrap();
                assert_eq!((filled, token.as_str().unwrap().len()), (body, 36));
                assert!(!given.contains(&token));
                given.push(token);
            }
        }
        assert!(!given.contains(&Tokens::random().next().into()));
    }

    #[test]
    fn a_given_token_stays_and_null_leaves_it_out() {
        let tokens = Tokens::numbered(0);
        let with = |token| json!({ "ClientToken": token, "S3Bucket": "b" });
        assert_eq!(sent(&tokens, "ImportTable", with(json!(""))), with(json!("")));
        assert_eq!(sent(&tokens, "ImportTable", with(Value::Null)), json!({ "S3Bucket": "b" }));
    }

    #[test]
    fn other_operations_and_other_bodies_are_not_changed() {
        let tokens = Tokens::numbered(0);
        assert_eq!(sent(&tokens, "CreateBackup", json!({})), json!({}));
        assert_eq!(sent(&tokens, "ImportTable", json!([])), json!([]));
    }
}

//! The fault injection route.
//!
//! | request | response |
//! |---|---|
//! | `GET /_lookback/faults` | `{"faults": [...]}`: the remaining faults, with `nth` counted from now |
//! | `POST /_lookback/faults` with `[{"operation": "PutItem", "nth": 1, "kind": "lose_answer"}]` | the same list, with these added |
//! | `DELETE /_lookback/faults` | the same list, now empty |
//! | any other body | HTTP 400 with `{"error": "what to send"}`; nothing is added |
//! | any other method | HTTP 405 |
//!
//! Requests carry no signature. Each kind is a variant of [`lookback_faults::Fault`].
//!
//! If several faults select a call, the first one applies. Under `--replay`, the member `unreached` lists the saved
//! faults that no call has met.

use std::time::Duration;

use lookback_faults::{Fault, Plan, Rule, When, is_scheduled_job};
use lookback_protocol::shape;
use serde::{Deserialize, Serialize};

use crate::scenario::Mark;

/// The route's path.
pub const PATH: &str = "/_lookback/faults";

/// The routes by which a command under `lookback rehearse` marks its set-ups. Any other server only responds.
pub(crate) const MARK_PATHS: [(&str, Mark); 3] = [
    ("/_lookback/faults/start", Mark::Start),
    ("/_lookback/faults/stop", Mark::Stop),
    ("/_lookback/faults/test", Mark::Test),
];

/// The largest body that is read, in bytes.
pub const BODY_BYTES_MAX: usize = 64 * 1024;

const USAGE: &str = "send a list of {\"operation\": \"PutItem\", \"nth\": 1, \"kind\": \"lose_answer\"}; without \"operation\" \
                   any; \"rate\": 0.1 with \"seed\": 7 instead of \"nth\"; kinds: lose_request, lose_answer, throttle, \
                   server_error, unprocessed, short_page, access_denied, stale_read, fail_job, delay (with \"delay_ms\")";

/// The JSON form of a [`Rule`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Entry {
    /// Only in a saved failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub test: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    operation: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    nth: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rate: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    seed: Option<u64>,
    kind: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    delay_ms: Option<u64>,
}

/// The `kind` of [`Fault::Slow`].
pub const DELAY: &str = "delay";

/// The `kind` of each fault that has no parameter.
pub const KINDS: [(&str, Fault); 9] = [
    ("lose_request", Fault::LoseRequest),
    ("lose_answer", Fault::LoseAnswer),
    ("throttle", Fault::Throttle),
    ("server_error", Fault::ServerError),
    ("unprocessed", Fault::Unprocessed),
    ("short_page", Fault::ShortPage),
    ("access_denied", Fault::AccessDenied),
    ("stale_read", Fault::StaleRead),
    ("fail_job", Fault::FailJob),
];

/// Responds to `GET`.
pub fn show(plan: &Plan) -> String {
    show_with_replay(plan, None)
}

/// Like [`show`]. A server that replays a scenario also describes the faults of it that are `unreached`.
pub(crate) fn show_with_replay(plan: &Plan, unreached: Option<Vec<String>>) -> String {
    let entries: Vec<Entry> = plan.rules().filter_map(entry).collect();
    match unreached {
        Some(unreached) => serde_json::json!({ "faults": entries, "unreached": unreached }),
        None => serde_json::json!({ "faults": entries }),
    }
    .to_string()
}

/// Responds to `POST`: adds all faults and lists the remaining ones like [`show`], or adds none and returns an error
/// message.
pub fn add(plan: &mut Plan, body: &[u8]) -> Result<String, String> {
    let entries: Vec<Entry> = serde_json::from_slice(body).map_err(|error| format!("{error}: {USAGE}"))?;
    let rules: Result<Vec<Rule>, String> = entries.into_iter().map(rule).collect();
    for rule in rules.map_err(|error| format!("{error}: {USAGE}"))? {
        plan.add(rule);
    }
    Ok(show(plan))
}

/// Whether a fault can name this operation of DynamoDB, S3 or AWS Backup.
pub(crate) fn is_operation(name: &str) -> bool {
    shape::api().is_ok_and(|api| api.operations.contains_key(name))
        || super::s3_faults::is_operation(name)
        || lookback_client::aws_backup::is_operation(name)
        || is_scheduled_job(name)
}

/// Validates the JSON form of a rule, and converts it.
pub(crate) fn rule(entry: Entry) -> Result<Rule, String> {
    if let Some(name) = &entry.operation
        && !is_operation(name)
    {
        return Err(format!("there is no operation {name:?}"));
    }
    if entry.test.is_some() {
        return Err("only a saved failure has \"test\"".to_owned());
    }
    let when = match (entry.nth, entry.rate, entry.seed) {
        (Some(nth @ 1..), None, None) => When::Nth(nth),
        (Some(_), None, None) => return Err("\"nth\" counts from 1".to_owned()),
        (None, Some(rate), seed) if (0.0..=1.0).contains(&rate) => When::Rate { rate, seed: seed.unwrap_or(0) },
        (None, Some(_), _) => return Err("\"rate\" is from 0 to 1".to_owned()),
        _ => return Err("give either \"nth\" or \"rate\"".to_owned()),
    };
    let fault = match (entry.kind.as_str(), entry.delay_ms) {
        (DELAY, Some(delay_ms)) => Fault::Slow(Duration::from_millis(delay_ms)),
        (DELAY, None) => return Err("a delay has \"delay_ms\"".to_owned()),
        (_, Some(_)) => return Err("only a delay has \"delay_ms\"".to_owned()),
        (kind, None) => match KINDS.into_iter().find(|(name, _)| *name == kind) {
            Some((_, fault)) => fault,
            None => return Err(format!("unknown kind {kind:?}")),
        },
    };
    if entry.operation.as_deref().is_some_and(is_scheduled_job) && fault != Fault::FailJob {
        return Err("the job of a plan can only get \"fail_job\"".to_owned());
    }
    Ok(Rule { operation: entry.operation, when, fault })
}

/// Converts a rule to its JSON form. Returns `None` for a fault that has no JSON form.
pub(crate) fn entry(rule: Rule) -> Option<Entry> {
    let (nth, rate, seed) = match rule.when {
        When::Nth(nth) => (Some(nth), None, None),
        When::Rate { rate, seed } => (None, Some(rate), Some(seed)),
    };
    let (kind, delay_ms) = match rule.fault {
        Fault::Slow(delay) => (DELAY, u64::try_from(delay.as_millis()).ok()),
        fault => (KINDS.iter().find(|(_, listed)| *listed == fault)?.0, None),
    };
    Some(Entry { test: None, operation: rule.operation, nth, rate, seed, kind: kind.to_owned(), delay_ms })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn added_faults_are_listed() {
        let mut plan = Plan::default();
        assert_eq!(show(&plan), r#"{"faults":[]}"#);
        let request = r#"[{"operation":"PutItem","nth":2,"kind":"lose_answer"},{"rate":0.5,"seed":7,"kind":"delay","delay_ms":30}]"#;
        let shown = add(&mut plan, request.as_bytes()).unwrap();
        let value = |text: &str| serde_json::from_str::<serde_json::Value>(text).unwrap();
        assert_eq!(value(&shown), serde_json::json!({ "faults": value(request) }));
        assert_eq!(show(&plan), shown);
    }

    #[test]
    fn one_invalid_entry_rejects_the_whole_list() {
        let good = r#"{"nth":1,"kind":"throttle"}"#;
        for (entry, expected) in [
            (r#"{"nth":1,"kind":"explode"}"#, "explode"),
            (r#"{"nth":0,"kind":"throttle"}"#, "counts from 1"),
            (r#"{"kind":"throttle"}"#, "either"),
            (r#"{"nth":1,"rate":1,"kind":"throttle"}"#, "either"),
            (r#"{"rate":1.5,"kind":"throttle"}"#, "from 0 to 1"),
            (r#"{"nth":1,"kind":"delay"}"#, "delay_ms"),
            (r#"{"nth":1,"kind":"throttle","delay_ms":1}"#, "only a delay"),
            (r#"{"nth":1,"kind":"throttle","operation":"PutItm"}"#, "PutItm"),
            (r#"{"nth":1,"kind":"throttle","times":3}"#, "times"),
        ] {
            let mut plan = Plan::default();
            let error = add(&mut plan, format!("[{good},{entry}]").as_bytes()).unwrap_err();
            assert!(error.contains(expected) && error.ends_with(USAGE), "{entry}: {error}");
            assert!(plan.is_empty(), "{entry}");
        }
        assert!(add(&mut Plan::default(), good.as_bytes()).is_err());
    }
}

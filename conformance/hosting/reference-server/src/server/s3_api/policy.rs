//! Rejects a bucket policy that S3 rejects, or whose `Deny` cannot be enforced. Either would otherwise be stored, and
//! deny nothing.

use lookback_reference::{AccessPolicy, STATEMENT_MEMBERS};
use s3s::{S3Result, s3_error};
use serde_json::Value;

/// A policy may give one value in place of a list.
fn listed(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

pub fn validate(body: &[u8]) -> S3Result<()> {
    let policy: Value = serde_json::from_slice(body).unwrap_or_default();
    let statements = policy.get("Statement").map(listed).unwrap_or_default();
    if statements.is_empty() {
        return Err(s3_error!(MalformedPolicy, "A policy is a JSON object with at least one Statement"));
    }
    for (number, statement) in (1..).zip(statements) {
        if let Some(fault) = fault(statement) {
            return Err(s3_error!(MalformedPolicy, "Statement {} {}", number, fault));
        }
    }
    let policy = AccessPolicy::parse(&String::from_utf8_lossy(body));
    policy.map_or(Ok(()), |it| it.check_denials().map_err(|why| s3_error!(NotImplemented, "{}", why)))
}

fn fault(statement: &Value) -> Option<String> {
    let mut names = statement.as_object().into_iter().flat_map(|it| it.keys());
    if let Some(name) = names.find(|it| !STATEMENT_MEMBERS.contains(&it.as_str())) {
        return Some(format!("has the unknown field {name:?}"));
    }
    if !matches!(statement.get("Effect").and_then(Value::as_str), Some("Allow" | "Deny")) {
        return Some(r#"needs the Effect "Allow" or "Deny", in this spelling"#.to_owned());
    }
    let either = |name: &str| statement.get(name).xor(statement.get(format!("Not{name}")));
    if let Some(name) = ["Principal", "Action"].into_iter().find(|it| either(it).is_none()) {
        return Some(format!("needs either {name} or Not{name}"));
    }
    let is_of_s3 = |it: &str| it == "*" || it.to_ascii_lowercase().starts_with("s3:");
    let mut actions = either("Action").into_iter().flat_map(listed);
    let foreign = actions.find(|it| !it.as_str().is_some_and(is_of_s3))?;
    Some(format!("has the invalid action {foreign}; those of a bucket start with s3:"))
}

//! Resource policies: their validation and canonical form (POLICY-003, POLICY-004). `denials` enforces them.

use std::collections::BTreeSet;
use std::fmt::Display;

use lookback_protocol::error::ServiceError;
use serde_json::{Map, Value};

use super::denials::check_enforceable;
use super::propagated::Propagated;
use crate::access_policy::{AccessPolicy, STATEMENT_MEMBERS};
use crate::arn::partition;
use crate::caller::Caller;

const POLICY_BYTES_MAX: usize = 20 * 1024;

/// The members of a policy, in the order in which they are returned.
const POLICY_MEMBERS: [&str; 3] = ["Version", "Id", "Statement"];

/// The policy of a table or a stream.
#[derive(Clone, Debug, Default)]
pub(crate) struct Policy {
    /// What the operations on policies see. `None` means that no policy was ever attached.
    pub revisions: Propagated<Option<PolicyRevision>>,
    /// The document by which calls are denied. It follows a change much later (AWS record 24.7 in `corpus/records`).
    pub enforced: Propagated<Option<AccessPolicy>>,
}

impl Policy {
    /// The policy of a new table.
    pub fn new(revision: Option<PolicyRevision>) -> Self {
        Self {
            enforced: Propagated::new(revision.as_ref().and_then(|it| it.document.clone())),
            revisions: Propagated::new(revision),
        }
    }
}

/// The result of attaching or deleting a policy.
#[derive(Clone, Debug)]
pub(crate) struct PolicyRevision {
    /// The time of the change, which is also the RevisionId (AWS record 18.5 in `corpus/records`).
    pub changed_ms: i64,
    /// The canonical document, or `None` after a deletion.
    pub document: Option<AccessPolicy>,
}

/// Validates a policy document. The result has the text that GetResourcePolicy returns.
pub(crate) fn canonical_policy(text: &str, caller: &Caller) -> Result<AccessPolicy, ServiceError> {
    if text.len() > POLICY_BYTES_MAX {
        return Err(ServiceError::invalid_parameter(format_args!(
            "Maximum policy size of {POLICY_BYTES_MAX} bytes exceeded"
        )));
    }
    let parsed = serde_json::from_str(text).map_err(|error| invalid(format_args!("it is not JSON: {error}")))?;
    let mut policy = object_with_allowed_members(parsed, &POLICY_MEMBERS).map_err(invalid)?;
    let version = policy.entry("Version").or_insert("2008-10-17".into());
    if !matches!(version.as_str(), Some("2008-10-17" | "2012-10-17")) {
        return Err(invalid("Version must be 2012-10-17 or 2008-10-17"));
    }
    let mut sids = BTreeSet::new();
    let mut statements = Vec::new();
    for (statement, number) in policy.remove("Statement").into_iter().flat_map(into_list).zip(1..) {
        // AWS record 23.10 in `corpus/records`.
        if statement.get("NotPrincipal").is_some() {
            return Err(invalid("Has prohibited field NotPrincipal"));
        }
        let canonical = canonical_statement(statement, &mut sids, caller);
        statements.push(canonical.map_err(|error| invalid(format_args!("statement {number}: {error}")))?);
    }
    let head = members_in_order(&policy, &POLICY_MEMBERS);
    let text = format!("{{{head},\"Statement\":[{}]}}", statements.join(","));
    let policy = AccessPolicy::parse(&text).ok_or_else(|| invalid("it needs at least one Statement"))?;
    check_enforceable(&policy)?;
    Ok(policy)
}

/// Validates one statement and returns its canonical JSON. `sids` collects the statement ids (Sid) used so far.
fn canonical_statement(statement: Value, sids: &mut BTreeSet<String>, caller: &Caller) -> Result<String, String> {
    let mut statement = object_with_allowed_members(statement, &STATEMENT_MEMBERS)?;
    if let Some(sid) = statement.get("Sid") {
        let sid = sid.as_str().filter(|sid| sid.chars().all(|letter| letter.is_ascii_alphanumeric()));
        if !sid.is_some_and(|sid| sid.is_empty() || sids.insert(sid.to_owned())) {
            return Err("Sid must be alphanumeric and unique".to_owned());
        }
    }
    let given = statement.get("Effect").and_then(Value::as_str).unwrap_or_default();
    let effect = ["Allow", "Deny"].into_iter().find(|effect| effect.eq_ignore_ascii_case(given));
    let effect = effect.ok_or("Effect must be Allow or Deny")?;
    statement.insert("Effect".to_owned(), effect.into());
    for name in ["Principal", "Action", "Resource"] {
        let mut found = statement.iter_mut().filter(|(key, _)| key.trim_start_matches("Not") == name);
        let (Some((_, value)), None) = (found.next(), found.next()) else {
            return Err(format!("it needs either {name} or Not{name}"));
        };
        if name == "Principal" {
            canonicalize_principal(value, caller)?;
        } else {
            *value = string_or_list(non_empty_strings(value.take(), name)?);
        }
    }
    let is_public =
        statement.get("Principal").is_some_and(|principal| principal.get("AWS").unwrap_or(principal) == "*");
    match statement.get("Condition") {
        None if is_public && effect == "Allow" => {
            Err("it grants unbounded access; name a Principal or add a Condition".to_owned())
        }
        Some(condition) if !condition.is_object() => Err("Condition must be an object".to_owned()),
        _ => Ok(format!("{{{}}}", members_in_order(&statement, &STATEMENT_MEMBERS))),
    }
}

/// Replaces account ids by the ARNs of their root users, and removes duplicates.
fn canonicalize_principal(principal: &mut Value, caller: &Caller) -> Result<(), String> {
    if principal == "*" {
        return Ok(());
    }
    let kinds = principal.as_object_mut().filter(|kinds| !kinds.is_empty());
    for value in kinds.ok_or(r#"Principal must be "*" or an object such as {"AWS": ARN}"#)?.values_mut() {
        let mut names = non_empty_strings(value.take(), "Principal")?;
        for name in &mut names {
            if name.len() == 12 && name.bytes().all(|byte| byte.is_ascii_digit()) {
                *name = format!("arn:{}:iam::{name}:root", partition(&caller.region));
            }
        }
        let mut distinct = BTreeSet::new();
        names.retain(|name| distinct.insert(name.clone()));
        *value = string_or_list(names);
    }
    Ok(())
}

/// The members of a JSON object, which may have only the `allowed` names.
fn object_with_allowed_members(value: Value, allowed: &[&str]) -> Result<Map<String, Value>, String> {
    let Value::Object(members) = value else {
        return Err("it must be a JSON object".to_owned());
    };
    match members.keys().find(|name| !allowed.contains(&name.as_str())) {
        Some(name) => Err(format!("{name:?} is not one of {}", allowed.join(", "))),
        None => Ok(members),
    }
}

/// The elements of an array, or a single value as a list of one. A policy may use either form.
fn into_list(value: Value) -> Vec<Value> {
    match value {
        Value::Array(values) => values,
        single => vec![single],
    }
}

fn non_empty_strings(value: Value, name: &str) -> Result<Vec<String>, String> {
    let strings: Option<Vec<_>> = into_list(value).iter().map(|value| value.as_str().map(str::to_owned)).collect();
    strings.filter(|strings| !strings.is_empty()).ok_or_else(|| format!("{name} needs one or more strings"))
}

/// A single string as itself, and several as an array.
fn string_or_list(strings: Vec<String>) -> Value {
    match strings.as_slice() {
        [single] => single.as_str().into(),
        _ => strings.into(),
    }
}

/// Writes the members of an object without its braces. `serde_json` would sort them by name.
fn members_in_order(members: &Map<String, Value>, order: &[&str]) -> String {
    let written = order.iter().filter_map(|name| Some(format!("\"{name}\":{}", members.get(*name)?)));
    written.collect::<Vec<_>>().join(",")
}

fn invalid(reason: impl Display) -> ServiceError {
    ServiceError::invalid_parameter(format_args!("Invalid policy document: {reason}"))
}

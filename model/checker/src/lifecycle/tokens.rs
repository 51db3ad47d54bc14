//! An identical request with the same client token starts no second export or import (EXPORT-API-001, IMPORT-037).

use std::collections::BTreeMap;

use lookback_protocol::time::HOUR_US;

use super::{ControlCall, EDGE_TOLERANCE_US, Specification, string_member, violation};
use crate::verdict::Violation;

/// How long a token is remembered (EXPORT-API-003).
const TOKEN_VALIDITY_US: i64 = 8 * HOUR_US;

/// Each operation with a token, what it starts, where its response has the ARN, and its clause.
const OPERATIONS: [[&str; 4]; 2] = [
    ["ExportTableToPointInTime", "export", "/ExportDescription/ExportArn", "EXPORT-API-001"],
    ["ImportTable", "import", "/ImportTableDescription/ImportArn", "IMPORT-037"],
];

pub(super) fn judge(spec: &Specification<'_>) -> Vec<Violation> {
    let mut violations = Vec::new();
    for [operation, subject, pointer, clause] in OPERATIONS {
        let mut calls_by_token: BTreeMap<&str, Vec<&ControlCall>> = BTreeMap::new();
        for call in spec.calls.by_operation(operation) {
            if let Some(token) = string_member(&call.input, "ClientToken") {
                calls_by_token.entry(token).or_default().push(call);
            }
        }
        let conflict = calls_by_token.values().find_map(|calls| second_start(calls, pointer));
        violations.extend(conflict.map(|[(first, first_arn), (second, second_arn)]| {
            let summary = format!(
                "A repeated token starts a second {subject}. {operation} returns {second_arn}, and the same request \
                 returned {first_arn} before."
            );
            let facts = vec![first.fact(&format!("started the {subject}")), second.fact("started another")];
            violation(clause, summary, &format!("the first {subject} again, for eight hours"), facts)
        }));
    }
    violations
}

/// Two successive calls of one token, with their different ARNs, of which the second came while the token was
/// remembered.
fn second_start<'a>(calls: &[&'a ControlCall], pointer: &str) -> Option<[(&'a ControlCall, &'a str); 2]> {
    let arn_of = |call: &'a ControlCall| call.output()?.pointer(pointer)?.as_str();
    let answered = calls.iter().filter_map(|it| Some((*it, arn_of(it)?)));
    answered.clone().find_map(|(first, arn)| {
        // The token's hours begin with the first attempt that may have started what `first` returns.
        let attempts =
            calls.iter().filter(|it| it.effects_max() > 0 && (it.duplicated || arn_of(it).is_none_or(|it| it == arn)));
        let started_us = attempts.map(|it| it.sent_us).min()?;
        let expires_us = started_us.saturating_add(TOKEN_VALIDITY_US - EDGE_TOLERANCE_US);
        let second = answered.clone().find(|(second, second_arn)| {
            *second_arn != arn
                && second.input == first.input
                && second.sent_us >= first.returned_us
                && second.returned_us < expires_us
        })?;
        Some([(first, arn), second])
    })
}

//! Joins the pages of listings, and checks that they show the tables that exist (TABLE-017), and that exports are
//! listed and described for 90 days (EXPORT-API-015).

use std::collections::BTreeMap;

use lookback_protocol::time::DAY_US;
use serde_json::Value;

use super::{ControlCall, ControlCalls, Interval, Specification, Truth, VISIBILITY_US, string_member, violation};
use crate::arn::Arn;
use crate::verdict::Violation;

/// A listing from its first page to its last. It holds whatever existed during all of that time.
pub(super) struct Listing<'a> {
    pub first: &'a ControlCall,
    pub last: &'a ControlCall,
    pub entries: Vec<&'a Value>,
}

/// The complete listings of an operation. `cursor` names the member in the response, then that in the next request.
pub(super) fn listings<'a>(
    calls: &'a ControlCalls,
    operation: &'a str,
    entries_member: &str,
    cursor: (&str, &str),
) -> Vec<Listing<'a>> {
    let (mut complete, mut unfinished) = (Vec::new(), BTreeMap::new());
    for call in calls.by_operation(operation) {
        let (Some(output), Some(mut filters)) = (call.output(), call.input.as_object().cloned()) else {
            continue;
        };
        filters.retain(|name, it| !it.is_null() && ![cursor.1, "Limit", "MaxResults"].contains(&&**name));
        let filters = Value::from(filters).to_string();
        let listing = match string_member(&call.input, cursor.1) {
            Some(start) => unfinished.remove(&(call.client, filters.clone(), start)),
            None => Some(Listing { first: call, last: call, entries: Vec::new() }),
        };
        let Some(mut listing) = listing.filter(|it| it.last.returned_us <= call.returned_us) else {
            continue;
        };
        listing.last = call;
        let entries = output.get(entries_member).and_then(Value::as_array);
        listing.entries.extend(entries.into_iter().flatten());
        match string_member(output, cursor.0) {
            Some(next) => drop(unfinished.insert((call.client, filters, next), listing)),
            None => complete.push(listing),
        }
    }
    complete
}

/// The first complete ListTables that omits a table or shows a deleted one, although it had the time to notice the
/// change.
pub(super) fn judge_tables(spec: &Specification<'_>) -> Option<Violation> {
    let cursor = ("LastEvaluatedTableName", "ExclusiveStartTableName");
    let listings = listings(spec.calls, "ListTables", "TableNames", cursor);
    // A name that is still an ARN belongs to another region or account.
    let names = spec.tables.names().filter(|it| Arn::parse(it).is_none());
    let mut pairs = names.flat_map(|name| listings.iter().map(move |it| (name, it)));
    pairs.find_map(|(name, listing)| {
        let (table, cause) = spec.tables.before(Some(name), listing.first);
        let (_, last_cause) = spec.tables.before(Some(name), listing.last);
        let cause = cause.filter(|it| last_cause.is_some_and(|last| std::ptr::eq(*it, last)))?;
        if spec.present(listing.first).from_us < table.settled_us.saturating_add(VISIBILITY_US) {
            return None;
        }
        let is_listed = listing.entries.iter().any(|it| *it == name);
        let (headline, fault, expected) = match (table.exists, is_listed) {
            (Truth::Yes, false) => ("A table is missing from a complete listing", "omits", "with"),
            (Truth::No, true) => ("A deleted table is still listed", "shows", "without"),
            _ => return None,
        };
        let facts = vec![cause.fact("last changed the table"), listing.last.fact("ended the listing")];
        let summary = format!("{headline}. ListTables {fault} {name}.");
        Some(violation("TABLE-017", summary, &format!("a listing {expected} {name}"), facts))
    })
}

/// The first call that may have started an export, and the first that returned it.
type Export<'a> = (&'a ControlCall, &'a ControlCall);

pub(super) fn judge_exports(spec: &Specification<'_>) -> Option<Violation> {
    let mut exports = BTreeMap::new();
    for call in spec.calls.by_operation("ExportTableToPointInTime") {
        let arn = call.output().and_then(|it| it.pointer("/ExportDescription/ExportArn")?.as_str());
        if let Some(arn) = arn {
            exports.entry(arn).or_insert((spec.calls.first_attempt(call), call));
        }
    }
    // A day on either side allows for the export's duration and for the clocks.
    let is_kept = |(attempt, export): Export<'_>, first: &ControlCall, last: &ControlCall| {
        first.sent_us > export.returned_us.saturating_add(VISIBILITY_US)
            && last.returned_us < attempt.sent_us.saturating_add(89 * DAY_US)
    };
    let is_expired = |(_, export): Export<'_>, call: &ControlCall| {
        spec.present(call).from_us > export.returned_us.saturating_add(91 * DAY_US)
    };
    let report = |arn: &str, (_, export): Export<'_>, call: &ControlCall, is_found: bool| {
        let (headline, fault) = match (is_found, call.operation.as_str()) {
            (true, _) => ("An export outlives its 90 days", "still finds"),
            (_, "ListExports") => ("An export is missing from a complete listing", "does not find"),
            _ => ("An export is gone before its 90 days are over", "does not find"),
        };
        let summary = format!("{headline}. {} {fault} {arn}.", call.operation);
        let facts = vec![export.fact("started the export"), call.fact(&format!("{fault} it"))];
        let age = crate::witness::format_duration(call.sent_us.saturating_sub(export.returned_us));
        let expected = format!("{} export, which is {age} old", if is_found { "no such" } else { "the" });
        violation("EXPORT-API-015", summary, &expected, facts)
    };
    let described = spec.calls.by_operation("DescribeExport").find_map(|call| {
        let (arn, &export) = exports.get_key_value(string_member(&call.input, "ExportArn")?)?;
        if call.output().is_some() && is_expired(export, call) {
            return Some(report(arn, export, call, true));
        }
        let is_missed = call.error.as_deref() == Some("ExportNotFoundException");
        (is_missed && is_kept(export, call, call)).then(|| report(arn, export, call, false))
    });
    let listings = listings(spec.calls, "ListExports", "ExportSummaries", ("NextToken", "NextToken"));
    let listed = listings.iter().find_map(|Listing { first, last, entries }| {
        let table = first.source_table();
        exports.iter().find_map(|(arn, &export)| {
            if entries.iter().any(|it| string_member(it, "ExportArn") == Some(arn)) {
                return is_expired(export, first).then(|| report(arn, export, last, true));
            }
            // The exports of a deleted table are not listed (EXPORT-API-016).
            let is_due = table.is_none_or(|_| table == export.1.source_table())
                && is_kept(export, first, last)
                && spec
                    .tables
                    .exists_throughout(export.1.source_table(), Interval::new(export.0.sent_us, last.returned_us));
            is_due.then(|| report(arn, export, last, false))
        })
    });
    described.or(listed)
}

//! Checks the time of each record of an incremental export against the writes.
//!
//! A record has the time of the last write of its key (EXPORT-INCR-017), but a write that changes nothing may or may
//! not count (EXPORT-INCR-018). For example, after the puts `v = 1`, `v = 2` and `v = 2`, the record may have the time
//! of the second or the third. In general, any write will do that comes after the last one that has certainly left a
//! different item than the record shows.

use std::collections::BTreeMap;

use lookback_client::body::table_name;
use lookback_findings::equality::{are_equal, canonical_key};
use lookback_findings::finding::{Assertion, Got};
use lookback_findings::json::Json;
use lookback_findings::margins::LAG_WAIT_S;
use lookback_findings::verdict::check_log::NotCompared::{self, UnknownToModel, UnusableResponse};
use serde_json::{Value, json};

use super::{BAND_S, KeyAction, KeyWrite, KeyWrites};
use crate::fields::Differences;
use crate::fields::classes::sections_of;
use crate::fields::report::{Wrong, finding};
use crate::fields::values::clock_before;

/// What the records of one export are compared with.
struct Period<'w> {
    writes: &'w KeyWrites,
    end_s: f64,
    /// By how much the time of a record may differ from that of its write.
    slack_s: f64,
    /// With a filter or a projection, a record may differ from what the last write has left.
    shows_whole_items: bool,
    /// The PartiQL requests, which may have written any key.
    statements: Vec<&'w KeyWrite>,
}

impl KeyWrites {
    /// The finding for the first of the `records` that has a wrong time. `export` is the model's description of the
    /// export, and `latency_s` the longest time that a call has taken.
    pub fn first_wrong_time(&self, step: usize, export: &Value, records: &[Value], latency_s: f64) -> Differences {
        let keys = records.first().into_iter().flat_map(|it| it.fields("keys"));
        let names = Vec::from_iter(keys.map(|(name, _)| name.clone()));
        let table = table_name(export.text("TableArn").ok_or(UnknownToModel)?);
        let end_s = export.at("/IncrementalExportSpecification/ExportToTime");
        let end_s = end_s.as_f64().ok_or(UnknownToModel)?;
        // A write that another client has sent during a slow call is noted only after that call.
        let slack_s = BAND_S + latency_s;
        let sent = || self.sent_until(end_s + slack_s);
        let period = Period {
            writes: self,
            end_s,
            slack_s,
            shows_whole_items: !export.has("FilterSpecification"),
            statements: sent().filter(|it| it.is_statement).collect(),
        };
        let mut by_key = BTreeMap::<_, Vec<_>>::new();
        for write in sent() {
            for action in write.actions().iter().filter(|it| it.table == table) {
                let key = canonical_key(&names, &action.item_or_key);
                by_key.entry(key).or_default().push((write, action));
            }
        }
        let mut result = Ok(Vec::new());
        for (index, record) in records.iter().enumerate() {
            let of_key = by_key.entry(canonical_key(&names, record.at("keys"))).or_default();
            match period.compare(record, of_key) {
                Ok(None) => {}
                Ok(Some(wrong)) => return report(step, index, record, wrong),
                Err(why) => result = Err(why),
            }
        }
        result
    }
}

impl<'w> Period<'w> {
    /// The writes whose time a record with this new image may have.
    fn candidates(&self, new: Option<&Value>, of_key: &[(&'w KeyWrite, &KeyAction)]) -> Vec<&'w KeyWrite> {
        // An export without an end may stop at the latest restorable time.
        let certain_s = self.end_s - self.slack_s - LAG_WAIT_S;
        let mut since_reading = 0;
        let mut candidates = Vec::new();
        for &(write, action) in of_key {
            let left = action.leaves_item.map(|it| it.then_some(&action.item_or_key));
            let differs = self.shows_whole_items && left.is_some_and(|it| !are_equal(it, new));
            let has_left_other_item = write.is_accepted && differs;
            if !has_left_other_item {
                candidates.push(write);
            } else if self.writes.done_s(write) < certain_s {
                since_reading = since_reading.max(write.reading);
            }
        }
        candidates.extend(self.statements.iter().copied());
        candidates.retain(|it| it.reading >= since_reading);
        candidates
    }

    /// What the time of a record should have been, if it is wrong.
    fn compare(&self, record: &Value, of_key: &[(&'w KeyWrite, &KeyAction)]) -> Result<Option<Wrong>, NotCompared> {
        let new = record.get("new");
        let candidates = self.candidates(new, of_key);
        let first = candidates.iter().min_by_key(|it| it.step).ok_or(UnknownToModel)?;
        let last = candidates.iter().max_by_key(|it| it.step).ok_or(UnknownToModel)?;
        // An item may expire before a delete, which then changes nothing, or after the last write.
        let (from_s, to_s) = match self.writes.has_expiry && new.is_none() {
            true => (0.0, self.end_s + self.slack_s),
            false => (self.writes.sent_s(first) - self.slack_s, self.writes.done_s(last) + self.slack_s),
        };
        let wrong = |pattern| {
            let keys = record.at("keys");
            let wanted = format!("the time of the last write of {keys}, from {from_s:.0} to {to_s:.0} in seconds");
            Wrong::new(wanted, pattern)
        };
        Ok(match record.at("at_s").as_f64() {
            None => Some(wrong(json!({ "$at_least": 1 }))),
            Some(at_s) if at_s < from_s => {
                let earliest = clock_before(first.step, -BAND_S);
                Some(wrong(json!({ "$at_least": "${earliest}" })).with("earliest", earliest))
            }
            Some(at_s) if at_s > to_s => {
                let latest = clock_before(last.step + 1, BAND_S);
                Some(wrong(json!({ "$at_most": "${latest}" })).with("latest", latest))
            }
            Some(_) => None,
        })
    }
}

fn report(step: usize, index: usize, record: &Value, wrong: Wrong) -> Differences {
    let row = sections_of("record").find_map(|(it, _)| it.row("Metadata/WriteTimestampMicros"));
    let row = row.ok_or(UnknownToModel)?;
    // In a pattern, `${` would begin a variable.
    let escaped = record.at("keys").to_string().replace("${", "${repeat:$:1}{");
    let key: Value = escaped.parse().or(Err(UnusableResponse))?;
    let title = format!("a record of an incremental export has a wrong {}", row.path);
    let assertion = Assertion {
        topic: title.clone(),
        title,
        may_follow_loss: true,
        step,
        is_of_files: true,
        value: Value::Null,
        pattern: json!({ "records": { "$contains": [{ "keys": { "$item": key }, "at_s": wrong.pattern }] } }),
        variables: wrong.variables,
    };
    let got = Got::of(record.get("at_us").filter(|it| !it.is_null()));
    let pointer = format!("/records/{index}/at_us");
    Ok(vec![finding(&pointer, row.clause, wrong.wanted, got, assertion)])
}

#[cfg(test)]
mod tests {
    use lookback_client::Request;

    use super::*;

    #[test]
    fn an_item_may_expire_before_it_is_deleted() {
        let key = json!({ "pk": { "S": "a" } });
        let export = json!({ "TableArn": "t", "IncrementalExportSpecification": { "ExportToTime": 9000 } });
        let deleted_early = [json!({ "keys": key, "at_s": 3000 })];
        for (has_expiry, finding_count) in [(true, 0), (false, 1)] {
            let mut writes = KeyWrites { has_expiry, ..KeyWrites::default() };
            let steps = [("PutItem", "Item", 1000.0), ("DeleteItem", "Key", 5000.0)];
            for (step, (operation, field, at_s)) in steps.into_iter().enumerate() {
                let request = Request::of(operation, &json!({ "TableName": "t", field: key }));
                writes.note_time(at_s);
                writes.note(step, &request, true);
                writes.note_time(at_s);
            }
            let findings = writes.first_wrong_time(2, &export, &deleted_early, 0.0);
            assert_eq!(findings.unwrap().len(), finding_count);
        }
    }

    #[test]
    fn a_filtered_record_need_not_show_what_its_put_has_left() {
        let key = json!({ "pk": { "S": "a" } });
        let item = json!({ "pk": { "S": "a" }, "v": { "N": "1" } });
        let projected = [json!({ "keys": key, "new": key, "at_s": 1000 })];
        for (is_filtered, finding_count) in [(true, 0), (false, 1)] {
            let mut export = json!({ "TableArn": "t", "IncrementalExportSpecification": { "ExportToTime": 9000 } });
            if is_filtered {
                export["FilterSpecification"] = json!({ "ProjectionExpression": "pk" });
            }
            let mut writes = KeyWrites::default();
            let put = Request::of("PutItem", &json!({ "TableName": "t", "Item": item }));
            let update = Request::of("UpdateItem", &json!({ "TableName": "t", "Key": key }));
            for (step, (request, at_s)) in [(put, 1000.0), (update, 5000.0)].iter().enumerate() {
                writes.note_time(*at_s);
                writes.note(step, request, true);
                writes.note_time(*at_s);
            }
            let findings = writes.first_wrong_time(2, &export, &projected, 0.0);
            assert_eq!(findings.unwrap().len(), finding_count);
        }
    }
}

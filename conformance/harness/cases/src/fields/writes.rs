//! Bounds what depends on the writes of a program: the times of incremental records, and the item count of a backup.
//!
//! Only plain puts and deletes are understood. Any other write widens the bounds.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use lookback_client::Request;
use lookback_client::access::Access;
use lookback_client::body::{ItemWrite, WriteKind, item_writes, table_name};
use serde_json::{Value, json};

use super::classes::sections_of;
use super::report::finding;
use super::values::clock_before;
use super::{Assertion, Differences};
use crate::equality::{are_equal, canonical_key};
use crate::finding::Got;
use crate::json::{Json, body_of};
use crate::program::{self, Overlap, Program};
use crate::verdict::trail::NotCompared::{UnknownToModel, UnusableResponse};

/// By how much the times of an export may differ from the service's clock (CONSISTENCY-010).
const BAND_S: f64 = 60.0;
/// Twice the time after which a table's statistics are refreshed (TABLE-019).
const STALE_S_MAX: f64 = 12.0 * 3600.0;

struct Write {
    step: usize,
    /// It was sent between this reading of the clock and the next.
    reading: usize,
    is_accepted: bool,
    /// Whether other writes may have overtaken it.
    is_racing: bool,
    request: Request,
    /// Parsed when a record or a count is first checked.
    actions: OnceLock<Vec<Action>>,
    is_statement: bool,
}

/// What a request does to one key.
struct Action {
    table: String,
    item_or_key: Value,
    /// For a plain put or delete: whether it leaves an item. A transaction may be the repetition of an earlier one.
    leaves_item: Option<bool>,
    may_delete: bool,
}

#[derive(Default)]
pub(super) struct Writes {
    /// False if a step that is no operation, such as a restart under load, may write by itself.
    pub are_complete: bool,
    racing_steps: BTreeSet<usize>,
    /// The model's ids of the tables that began without items.
    pub empty_tables: BTreeSet<String>,
    /// Whether an item may be deleted without a write.
    pub has_expiry: bool,
    readings_s: Vec<f64>,
    list: Vec<Write>,
}

impl Write {
    fn actions(&self) -> &[Action] {
        self.actions.get_or_init(|| {
            let input = body_of(&self.request);
            let writes = item_writes(&self.request.operation, &input);
            writes.iter().map(Action::of).collect()
        })
    }
}

impl Action {
    fn of(write: &ItemWrite<'_>) -> Self {
        let has_field = |name: &str| write.fields.get(name).is_some();
        let is_plain = !write.is_in_transaction && write.kind != WriteKind::Update;
        let leaves_item = has_field("Item");
        let sets_attributes = has_field("UpdateExpression") || has_field("AttributeUpdates");
        Self {
            table: table_name(write.table).to_owned(),
            item_or_key: write.item_or_key.clone(),
            leaves_item: is_plain.then_some(leaves_item),
            may_delete: !leaves_item && !sets_attributes,
        }
    }
}

impl Writes {
    pub fn of(program: &Program) -> Self {
        let races = program.groups().filter(|it| it.1 == Overlap::Together);
        let is_special =
            |it: &_| matches!(it, program::Action::Round(_) | program::Action::Restart(_));
        Self {
            are_complete: !program.steps.iter().any(is_special),
            racing_steps: races.flat_map(|it| it.0..it.0 + it.2.len()).collect(),
            ..Self::default()
        }
    }

    pub fn note_time(&mut self, now_s: f64) {
        self.readings_s.push(now_s);
    }

    pub fn note(&mut self, step: usize, request: &Request, is_accepted: bool) {
        self.list.push(Write {
            step,
            reading: self.readings_s.len().saturating_sub(1),
            is_accepted,
            is_racing: self.racing_steps.contains(&step),
            request: request.clone(),
            actions: OnceLock::new(),
            is_statement: Access::of(&request.operation) == Access::Statement,
        });
    }

    fn reading_s(&self, index: usize) -> f64 {
        self.readings_s.get(index).copied().unwrap_or(f64::INFINITY)
    }

    /// The count may be stale, but the table must have had it in the hours before the backup (BACKUP-CREATE-019).
    pub fn wrong_count(&mut self, step: usize, model: &Value, shown: &Value) -> Differences {
        let count = shown.at("/SourceTableDetails/ItemCount").as_u64();
        let (count, source) = (
            count.ok_or(UnusableResponse)?,
            model.at("SourceTableDetails"),
        );
        let time_s = |it: &Value| it.as_f64().ok_or(UnknownToModel);
        let end_s = time_s(model.at("/BackupDetails/BackupCreationDateTime"))?;
        let created_s = time_s(source.at("TableCreationDateTime"))?;
        let from_s = end_s - STALE_S_MAX;
        if count == 0 && created_s > from_s {
            return Ok(Vec::new());
        }
        let names = source
            .list("KeySchema")
            .iter()
            .filter_map(|it| it.text("AttributeName"));
        let names = Vec::from_iter(names.map(str::to_owned));
        // For each key: whether it has certainly been there all the time, and whether it may have been there at some time.
        let (mut keys, mut statement_count) = (BTreeMap::new(), 0);
        for write in self
            .list
            .iter()
            .take_while(|it| self.reading_s(it.reading) <= end_s + BAND_S)
        {
            let (sent_s, done_s) = (
                self.reading_s(write.reading),
                self.reading_s(write.reading + 1),
            );
            statement_count += u64::from(write.is_statement);
            let is_early = write.is_accepted && !write.is_racing && done_s < from_s;
            let own = write
                .actions()
                .iter()
                .filter(|it| source.is("TableName", &it.table));
            for action in own.filter(|_| done_s + BAND_S >= created_s) {
                let key = keys
                    .entry(canonical_key(&names, &action.item_or_key))
                    .or_insert((false, false));
                *key = match action.leaves_item.filter(|_| is_early) {
                    // It may belong to an earlier table of this name.
                    Some(leaves_item) => (leaves_item && sent_s >= created_s, leaves_item),
                    None => (
                        key.0 && !action.may_delete,
                        key.1 || action.leaves_item != Some(false),
                    ),
                };
            }
        }
        let certain = keys.values().filter(|it| it.0 && !self.has_expiry).count() as u64;
        let min = certain.saturating_sub(statement_count);
        let max = keys.values().filter(|it| it.1).count() as u64 + statement_count;
        let (wanted, bound) = match count {
            _ if count < min => (format!("at least {min}"), json!({ "$at_least": count + 1 })),
            _ if count <= max => return Ok(Vec::new()),
            _ if self.empty_tables.iter().any(|it| source.is("TableId", it)) => {
                (format!("at most {max}"), json!({ "$at_most": max }))
            }
            _ => return Err(UnknownToModel),
        };
        let assertion = Assertion {
            title: "DescribeBackup has a wrong ItemCount".to_owned(),
            topic: "backup has a wrong itemcount".to_owned(),
            may_follow_loss: true,
            step,
            pattern: json!({ "BackupDescription": { "SourceTableDetails": { "ItemCount": bound } } }),
            ..Assertion::default()
        };
        let wanted = format!("{wanted}, as the table had in the 12 hours before the backup");
        let pointer = "/BackupDescription/SourceTableDetails/ItemCount";
        let (clause, got) = ("BACKUP-CREATE-019", Got::of(Some(&count.into())));
        Ok(vec![finding(pointer, clause, wanted, got, assertion)])
    }

    /// A record has the time of the last write of its key (EXPORT-INCR-017), but one that changes nothing may or may not count
    /// (EXPORT-INCR-018). So any write will do since the last that has certainly left something else than the record shows.
    /// `export` is the model's description.
    pub fn first_wrong_time(
        &mut self,
        step: usize,
        export: &Value,
        records: &[Value],
        latency_s: f64,
    ) -> Differences {
        let keys = records.first().into_iter().flat_map(|it| it.fields("keys"));
        let names = Vec::from_iter(keys.map(|it| it.0.clone()));
        let table = table_name(export.text("TableArn").ok_or(UnknownToModel)?);
        let end_s = export.at("/IncrementalExportSpecification/ExportToTime");
        let end_s = end_s.as_f64().ok_or(UnknownToModel)?;
        let reading_s = |index| self.reading_s(index);
        // A write that another client has sent during a slow call is noted only after that call.
        let slack_s = BAND_S + latency_s;
        let mut by_key = BTreeMap::<_, Vec<_>>::new();
        let mut statements = Vec::new();
        for write in self
            .list
            .iter()
            .take_while(|it| reading_s(it.reading) <= end_s + slack_s)
        {
            statements.extend(write.is_statement.then_some(write));
            for action in write.actions().iter().filter(|it| it.table == table) {
                by_key
                    .entry(canonical_key(&names, &action.item_or_key))
                    .or_default()
                    .push((write, action));
            }
        }
        // With a filter or a projection, a record may differ from what the last write has left.
        let shows_whole_items = !export.has("FilterSpecification");
        // An export without an end may stop at the latest restorable time.
        let certain_s = end_s - slack_s - crate::margins::LAG_WAIT_S;
        let row = sections_of("record").find_map(|it| it.0.row("Metadata/WriteTimestampMicros"));
        let (row, mut so_far) = (row.ok_or(UnknownToModel)?, Ok(Vec::new()));
        for (index, record) in records.iter().enumerate() {
            let (keys, new) = (record.at("keys"), record.get("new"));
            let of_key = by_key
                .get(&canonical_key(&names, keys))
                .map_or(&[][..], Vec::as_slice);
            let is_overwritten = |(write, action): &&(&Write, &Action)| {
                let left = |it: bool| it.then_some(&action.item_or_key);
                shows_whole_items
                    && write.is_accepted
                    && action
                        .leaves_item
                        .is_some_and(|it| !are_equal(left(it), new))
            };
            let overwritten = of_key.iter().filter(is_overwritten).map(|it| it.0.reading);
            let since = overwritten
                .filter(|it| reading_s(it + 1) < certain_s)
                .max()
                .unwrap_or(0);
            let allowed = of_key
                .iter()
                .filter(|it| !is_overwritten(it))
                .map(|it| it.0)
                .chain(statements.iter().copied());
            let allowed = Vec::from_iter(allowed.filter(|it| it.reading >= since));
            let by_step = |it: &&&Write| it.step;
            let Some((first, last)) = allowed
                .iter()
                .min_by_key(by_step)
                .zip(allowed.iter().max_by_key(by_step))
            else {
                so_far = Err(UnknownToModel);
                continue;
            };
            let bounds =
                |it: &Write| reading_s(it.reading) - slack_s..=reading_s(it.reading + 1) + slack_s;
            // An item may expire before a delete, which then changes nothing, or after the last write.
            let (from_s, to_s) = match self.has_expiry && new.is_none() {
                true => (0.0, end_s + slack_s),
                false => (*bounds(first).start(), *bounds(last).end()),
            };
            let at_s = record.get("at_s").and_then(Value::as_f64);
            let (pattern, variable) = match at_s {
                None => (json!({ "$at_least": 1 }), None),
                Some(at_s) if at_s < from_s => (
                    json!({ "$at_least": "${earliest}" }),
                    Some(("earliest", clock_before(first.step, -BAND_S))),
                ),
                Some(at_s) if at_s > to_s => (
                    json!({ "$at_most": "${latest}" }),
                    Some(("latest", clock_before(last.step + 1, BAND_S))),
                ),
                Some(_) => continue,
            };
            let escaped = keys.to_string().replace("${", "${repeat:$:1}{");
            let key: Value = escaped.parse().or(Err(UnusableResponse))?;
            let title = format!("a record of an incremental export has a wrong {}", row.path);
            let assertion = Assertion {
                topic: title.clone(),
                title,
                may_follow_loss: true,
                step,
                is_of_files: true,
                value: Value::Null,
                pattern: json!({ "records": { "$contains": [{ "keys": { "$item": key }, "at_s": pattern }] } }),
                variables: Vec::from_iter(variable.map(|(name, it)| (name.to_owned(), it))),
            };
            let wanted = format!(
                "the time of the last write of {keys}, from {from_s:.0} to {to_s:.0} in seconds"
            );
            let got = Got::of(record.get("at_us").filter(|it| !it.is_null()));
            let pointer = format!("/records/{index}/at_us");
            return Ok(vec![finding(&pointer, row.clause, wanted, got, assertion)]);
        }
        so_far
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_item_may_expire_before_it_is_deleted() {
        let key = json!({ "pk": { "S": "a" } });
        let export =
            json!({ "TableArn": "t", "IncrementalExportSpecification": { "ExportToTime": 9000 } });
        let deleted_early = [json!({ "keys": key, "at_s": 3000 })];
        for (has_expiry, finding_count) in [(true, 0), (false, 1)] {
            let mut writes = Writes {
                has_expiry,
                ..Writes::default()
            };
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
            let mut writes = Writes::default();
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

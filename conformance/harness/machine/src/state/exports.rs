//! The exports that the state machine has requested, and the items or records that each must contain.
//!
//! An *instant* is a time that the program has saved in a variable, identified by its number. A result is *uncertain*
//! if correct services may differ in it.

use serde_json::{Value, json};

use super::MachineState;
use super::tables::Snapshot;
use crate::canonical::is_same_item;
use crate::contents::TableContents;
use crate::definition::Definition;
use crate::history::{PeriodRecord, ReadInterval};
use crate::operation::{Export, ExportScope, IncrementalPeriod, Name, Number};
use crate::selection::{EXPRESSION_FIELDS, ReadExpressions};
use crate::step::without_nulls;
use crate::time::{BAND_S, DAY_S, JOB_S_MAX, PERIOD_S_MIN, Time};
use crate::{Item, Known};

/// Safely less than the 90 days for which a service describes an export or an import.
pub(super) const DESCRIBED_S_MAX: i64 = 80 * DAY_S;

/// How many items of a table are tried in order to learn whether the filter of an export makes a difference.
const FILTER_SAMPLE: usize = 20;

/// An export that has been requested.
#[derive(Clone)]
pub struct Exported {
    pub request: Export,
    pub snapshot: Snapshot,
    /// The records of an incremental export, unless they are uncertain.
    pub records: Option<Vec<Value>>,
    /// The index of the first step that compared the export's files.
    pub first_read: Option<usize>,
    pub created: Time,
}

impl Export {
    fn selection(&self, definition: &Definition) -> ReadExpressions {
        match self.filter {
            Some(filter) => filter.selection(definition),
            None => ReadExpressions::everything(),
        }
    }
}

impl PeriodRecord {
    /// Whether the item is the same at the start and at the end of the export period.
    fn is_unchanged(&self) -> bool {
        match (&self.old, &self.new) {
            (Some(old), Some(new)) => is_same_item(old, new),
            (None, None) => true,
            _ => false,
        }
    }

    /// Whether an export with this filter has the record. The filter sees the latest image (EXPORT-INCR-027), which for
    /// a deleted item is the old one.
    fn is_selected_by(&self, selection: &ReadExpressions) -> bool {
        let latest = self.new.as_deref().or(self.old.as_deref());
        latest.is_some_and(|image| selection.view(image).is_some())
    }

    /// The record as a step expects it of an export of `period`: with its key, and those images that exist and were
    /// requested.
    fn expected_json(&self, period: IncrementalPeriod) -> Value {
        let old = self.old.as_deref().filter(|_| period.has_old_images);
        let new = self.new.as_deref();
        without_nulls(json!({ "keys": *self.key, "old": old, "new": new }))
    }
}

impl MachineState {
    #[track_caller]
    pub fn export(&self, number: Number) -> &Exported {
        self.exports.get(number).known("an export")
    }

    /// Whether the service still has to describe an export, without which its files cannot be found.
    pub fn is_export_still_described(&self, export: Number) -> bool {
        self.now.s_max - self.export(export).created.s_max < DESCRIBED_S_MAX
    }

    /// Whether a table can export the changes between two instants (EXPORT-INCR-006, EXPORT-INCR-007).
    pub fn is_valid_period(&self, name: Name, from: Number, to: Number) -> bool {
        let Some(from) = self.time_in_window(name, from) else {
            return false;
        };
        let Some(to) = self.time_in_window(name, to) else {
            return false;
        };
        let shortest_s = to.s_min - from.s_min;
        let longest_s = to.s_max - from.s_max;
        // A period has an exact length only if its end is computed from its start. Any other period must stay a second
        // inside the limits.
        let has_exact_length = shortest_s == longest_s;
        let margin_s = if has_exact_length { 0 } else { 1 };
        shortest_s - margin_s >= PERIOD_S_MIN && longest_s + margin_s <= DAY_S
    }

    /// Whether a valid period stays valid and has the same records if it lasts until the present instead
    /// (EXPORT-INCR-004).
    pub fn can_extend_to_present(&self, name: Name, from: Number, to: Number) -> bool {
        let table = self.existing(name);
        let quiet_since_s = self.instant(to).s_min - BAND_S;
        let total_write_count = table.history.write_count(ReadInterval::END.to_s);
        let has_later_writes = table.history.write_count(quiet_since_s) < total_write_count;
        let may_expire_items = table.expiry_attribute.is_some();
        // The service may choose the end as late as the end of the job.
        let longest_s = self.now.s_max - self.instant(from).s_max + JOB_S_MAX;
        !has_later_writes && !may_expire_items && longest_s < DAY_S
    }

    /// The records of an incremental export. `None` if they are uncertain, or if it is a full export.
    pub fn records(&self, export: Export) -> Option<Vec<Value>> {
        let ExportScope::Period(period) = export.scope else {
            return None;
        };
        if !self.is_valid_period(export.table, period.from, period.to) {
            return None;
        }
        let table = self.existing(export.table);
        let selection = export.selection(table.definition());
        let from_s = self.instant(period.from).s_min;
        let to_s = self.instant(period.to).s_min;
        let mut records = Vec::new();
        for record in table.history.records(from_s, to_s, BAND_S)? {
            if record.is_unchanged() {
                // A service may or may not write a record for an unchanged item. Without old images, that record cannot
                // be told from a wrong one, so the result is uncertain.
                if record.new.is_some() && !period.has_old_images {
                    return None;
                }
            } else if record.is_selected_by(&selection) {
                records.push(record.expected_json(period));
            }
        }
        Some(records)
    }

    /// The paths of the fields of an export's filter that a service could ignore, and still write the expected items.
    /// In an incremental export, that is assumed of all.
    pub fn idle_filter_fields(&self, export: &Exported) -> Vec<String> {
        if export.request.filter.is_none() {
            return Vec::new();
        }
        let definition = self.table_of(export.snapshot).definition();
        let contents = self.contents(export.snapshot);
        let items: Vec<&Item> = if export.request.scope.is_incremental() {
            // Without items, every expression counts as idle.
            Vec::new()
        } else {
            contents.certain_items().take(FILTER_SAMPLE).collect()
        };
        let idle = export.request.selection(definition).idle_expressions(&items);
        let mut paths = Vec::new();
        if idle.len() == EXPRESSION_FIELDS.len() {
            paths.push("/FilterSpecification".to_owned());
        }
        paths.extend(idle.iter().map(|it| format!("/FilterSpecification/{it}")));
        paths
    }

    /// The items of a full export, after its filter.
    pub fn exported_items(&self, export: &Exported) -> TableContents {
        let definition = self.table_of(export.snapshot).definition();
        let selection = export.request.selection(definition);
        let contents = self.contents(export.snapshot);
        contents.view(|item| selection.view(item))
    }
}

//! What an export would hold.

use serde_json::{Value, json};

use super::{BAND_S, DAY_S, Exported, JOB_S_MAX, PERIOD_S_MIN, State};
use crate::definition::Definition;
use crate::history::{Contents, canonical};
use crate::object::Format;
use crate::operation::{Export, Name, Number, Scope};
use crate::selection::Selection;
use crate::step::merged;
use crate::{Item, Known};

impl Export {
    pub fn format(&self) -> Format {
        if self.is_ion {
            Format::Ion
        } else {
            Format::Json
        }
    }

    fn selection(&self, definition: &Definition) -> Selection {
        self.filter
            .map_or(Selection::of(json!({})), |it| it.selection(definition))
    }
}

impl State {
    /// The two times of a period that a table can export (EXPORT-INCR-006, EXPORT-INCR-007).
    pub fn period(&self, name: Name, from: Number, to: Number) -> Option<[i64; 2]> {
        let (from, to) = (self.recoverable(name, from)?, self.recoverable(name, to)?);
        let (shortest_s, longest_s) = (to.s_min - from.s_min, to.s_max - from.s_max);
        // Only an instant that is computed from the other one can be right at a limit.
        let margin_s = i64::from(shortest_s != longest_s);
        let is_valid = shortest_s - margin_s >= PERIOD_S_MIN && longest_s + margin_s <= DAY_S;
        is_valid.then_some([from.s_min, to.s_min])
    }

    /// Whether a period has the same records if it lasts until the present (EXPORT-INCR-004).
    pub fn may_end_now(&self, name: Name, from: Number, to_s: i64) -> bool {
        self.table(name)
            .zip(self.instants.get(from))
            .is_some_and(|(table, from)| {
                table.history.write_count(to_s - BAND_S) == table.history.write_count(i64::MAX)
                    && table.expiry_attribute.is_none()
                    && self.now.s_max - from.s_max + JOB_S_MAX < DAY_S
            })
    }

    /// The records of an incremental export, unless they are uncertain.
    pub fn records(&self, export: Export) -> Option<Vec<Value>> {
        let Scope::Period {
            from,
            to,
            has_old_images,
        } = export.scope
        else {
            return None;
        };
        let [from_s, to_s] = self.period(export.table, from, to)?;
        let (table, mut records) = (self.table(export.table)?, Vec::new());
        let selection = export.selection(&table.shape.definition);
        let selects = |it: &Item| selection.view(it).is_some();
        for record in &table.history.changes(from_s, to_s, BAND_S)? {
            let (old, new) = (record.old.as_deref(), record.new.as_deref());
            let is_unchanged = old
                .zip(new)
                .map_or(old == new, |(old, new)| is_same(old, new));
            // An item that ends as it began may have a record, which only its old image tells from a wrong one.
            (has_old_images || !is_unchanged || new.is_none()).then_some(())?;
            // The filter sees the latest image (EXPORT-INCR-027).
            if !is_unchanged && new.or(old).is_some_and(selects) {
                let images = json!({ "old": old.filter(|_| has_old_images), "new": new });
                records.push(merged(json!({ "keys": *record.key }), images));
            }
        }
        Some(records)
    }

    pub fn exported_items(&self, export: &Exported) -> Contents {
        let table = self.tables.get(export.snapshot.table);
        let definition = &table.known("an exported table").shape.definition;
        let selection = export.request.selection(definition);
        self.contents(export.snapshot).view(|it| selection.view(it))
    }
}

fn is_same(one: &Item, other: &Item) -> bool {
    one.keys().eq(other.keys())
        && one
            .values()
            .map(canonical)
            .eq(other.values().map(canonical))
}

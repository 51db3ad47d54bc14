//! Finds tables that stopped existing although no call deleted them.
//!
//! A rejected call constrains no item, so a service that has lost a whole table would otherwise pass. The verdict is
//! unknown rather than a violation, because a client outside the history may have deleted the table.

use std::collections::BTreeMap;

use serde_json::Value;

use super::builder::{Builder, CompletedCall, Outcome};

/// The calls that show or explain that a table is missing.
#[derive(Debug, Default)]
pub(super) struct MissingTables {
    not_found_calls: Vec<NotFoundCall>,
    /// The start of the first DeleteTable, by table name id. Its outcome is ignored: a duplicate of it may have
    /// succeeded.
    first_deletion_us: BTreeMap<u32, i64>,
}

/// A read or write of items that got `ResourceNotFoundException`.
#[derive(Debug)]
struct NotFoundCall {
    /// Its tables, any of which may be the missing one, with their name ids.
    tables: Vec<(String, u32)>,
    from_us: i64,
    to_us: i64,
}

impl Builder {
    /// Tracks a read or write of items.
    pub(super) fn track_not_found(&mut self, completed: &CompletedCall<'_>) {
        let Outcome::Rejected("ResourceNotFoundException", _) = completed.outcome else {
            return;
        };
        // The missing resource may be the index.
        let input: Value = completed.input().unwrap_or_default();
        if input.get("IndexName").is_none() {
            let call = NotFoundCall {
                tables: self.tables_with_ids(completed),
                from_us: completed.call.at_us,
                to_us: completed.at_us,
            };
            self.missing_tables.not_found_calls.push(call);
        }
    }

    /// Tracks a call of DeleteTable.
    pub(super) fn track_deletion(&mut self, completed: &CompletedCall<'_>) {
        let at_us = completed.call.at_us;
        for (_, name_id) in self.tables_with_ids(completed) {
            let deletions = &mut self.missing_tables.first_deletion_us;
            let first_us = deletions.entry(name_id).or_insert(at_us);
            *first_us = at_us.min(*first_us);
        }
    }

    /// Counts as unchecked each call that did not find a table which had been in use and was not deleted.
    pub(super) fn report_vanished_tables(&mut self) {
        let missing = std::mem::take(&mut self.missing_tables);
        if missing.not_found_calls.is_empty() {
            return;
        }
        let first_use_us = self.first_use_us();
        for call in &missing.not_found_calls {
            let must_exist = |(_, name_id): &(String, u32)| {
                let used_us = first_use_us.get(name_id);
                let deleted_us = missing.first_deletion_us.get(name_id);
                used_us.is_some_and(|used_us| *used_us < call.from_us)
                    && deleted_us.is_none_or(|deleted_us| *deleted_us > call.to_us)
            };
            if !call.tables.is_empty() && call.tables.iter().all(must_exist) {
                let names: Vec<&str> = call.tables.iter().map(|(name, _)| name.as_str()).collect();
                self.skip_unchecked(&format!(
                    "the table {} was not found, although it had been in use and no recorded call deleted it",
                    names.join(" or ")
                ));
            }
        }
    }

    /// The end of the first operation that certainly took effect, by table name id.
    fn first_use_us(&self) -> BTreeMap<u32, i64> {
        let mut first_use_us: BTreeMap<u32, i64> = BTreeMap::new();
        for op in self.unresolved_ops.iter().filter(|op| op.is_required) {
            if let Some((name_id, _)) = self.keys.get_index(op.key as usize) {
                let first_us = first_use_us.entry(*name_id).or_insert(op.hi_us);
                *first_us = op.hi_us.min(*first_us);
            }
        }
        first_use_us
    }

    fn tables_with_ids(&mut self, completed: &CompletedCall<'_>) -> Vec<(String, u32)> {
        let names = completed.call.tables().into_iter();
        let with_ids = names.map(|name| {
            let name_id = self.tables.intern_name(&name);
            (name, name_id)
        });
        with_ids.collect()
    }
}

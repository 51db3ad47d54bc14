//! Checks the ItemCount of a backup against the log of the test's writes. DynamoDB refreshes that number only every few
//! hours, so it may be any count that the table has had in the hours before the backup (BACKUP-CREATE-019).

use std::collections::BTreeMap;

use lookback_case_format::pattern::index::key_names;
use lookback_findings::equality::canonical_key;
use lookback_findings::finding::{Assertion, Got};
use lookback_findings::json::Json;
use lookback_findings::verdict::check_log::NotCompared::{UnknownToModel, UnusableResponse};
use serde_json::{Value, json};

use super::{BAND_S, KeyWrites};
use crate::fields::Differences;
use crate::fields::report::finding;

/// Twice the time after which a table's statistics are refreshed (TABLE-019).
const STALE_S_MAX: f64 = 12.0 * 3600.0;

/// Whether a key has held an item in the hours before a backup.
#[derive(Default)]
struct Presence {
    is_there_throughout: bool,
    may_have_been_there: bool,
}

impl KeyWrites {
    /// Checks the ItemCount in `shown`, the service's description of a backup. `model` is the model's description of
    /// it.
    pub fn wrong_count(&self, step: usize, model: &Value, shown: &Value) -> Differences {
        let count = shown.at("/SourceTableDetails/ItemCount");
        let count = count.as_u64().ok_or(UnusableResponse)?;
        let table = model.at("SourceTableDetails");
        let time_s = |it: &Value| it.as_f64().ok_or(UnknownToModel);
        let backup_s = time_s(model.at("/BackupDetails/BackupCreationDateTime"))?;
        let created_s = time_s(table.at("TableCreationDateTime"))?;
        if count == 0 && created_s > backup_s - STALE_S_MAX {
            return Ok(Vec::new());
        }
        let (min, max) = self.count_bounds(table, created_s, backup_s);
        let began_empty = self.empty_tables.iter().any(|it| table.is("TableId", it));
        let (wanted, bound) = if count < min {
            (format!("at least {min}"), json!({ "$at_least": count + 1 }))
        } else if count <= max {
            return Ok(Vec::new());
        } else if began_empty {
            (format!("at most {max}"), json!({ "$at_most": max }))
        } else {
            return Err(UnknownToModel);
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
        let got = Got::of(Some(&count.into()));
        Ok(vec![finding(pointer, "BACKUP-CREATE-019", wanted, got, assertion)])
    }

    /// The fewest and the most items that the writes can have left in a table in the hours before its backup.
    fn count_bounds(&self, table: &Value, created_s: f64, backup_s: f64) -> (u64, u64) {
        let names = key_names(table);
        let mut keys = BTreeMap::<_, Presence>::new();
        // Each statement may add an item, or remove one.
        let mut statement_count = 0;
        for write in self.sent_until(backup_s + BAND_S) {
            statement_count += u64::from(write.is_statement);
            if self.done_s(write) + BAND_S < created_s {
                continue;
            }
            let is_certain = write.is_accepted && !self.racing_steps.contains(&write.step);
            let is_settled = is_certain && self.done_s(write) < backup_s - STALE_S_MAX;
            for action in write.actions().iter().filter(|it| table.is("TableName", &it.table)) {
                let key = keys.entry(canonical_key(&names, &action.item_or_key)).or_default();
                if is_settled && let Some(leaves_item) = action.leaves_item {
                    // The write may belong to an earlier table of this name.
                    key.is_there_throughout = leaves_item && self.sent_s(write) >= created_s;
                    key.may_have_been_there = leaves_item;
                } else {
                    key.is_there_throughout &= !action.may_delete;
                    key.may_have_been_there |= action.leaves_item != Some(false);
                }
            }
        }
        let certain = keys.values().filter(|it| it.is_there_throughout && !self.has_expiry);
        let possible = keys.values().filter(|it| it.may_have_been_there);
        let min = (certain.count() as u64).saturating_sub(statement_count);
        (min, possible.count() as u64 + statement_count)
    }
}

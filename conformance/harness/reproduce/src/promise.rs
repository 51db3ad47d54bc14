//! Chooses the *clause* that a shrunk failure breaks: a rule of DynamoDB with an id such as ITEM-007. The report of the
//! failure and the docstring of its test cite it.
//!
//! Usually [`lookback_case_format::knowledge`] chooses it, from a table that has a rule for each field and each error
//! of the API. This file adds what only the values and waits of a shrunk case can show: that the failure needs a long
//! number, or a key such as `1e2` for `100`, or that a missing SYSTEM backup cannot have expired.
//!
//! A failure *needs* whatever is left in a *minimal* case, because the shrinker has tried to remove all of it.

use lookback_case_format::knowledge::{NeededCall, rule_of_finding, rule_of_shrunk};
use lookback_client::Operation::{DeleteTable, ExportTableToPointInTime, ListBackups};
use lookback_findings::finding::{Got, Tier};
use lookback_protocol::number::Number;
use lookback_sequence::json::{Json, any_string, children};
use lookback_sequence::step::{self, Step};
use serde_json::Value;

use crate::reproduction::Reproduction;

/// The rule by which numbers keep up to 38 significant digits.
const LONG_NUMBERS: &str = "ITEM-007";
/// The rule by which numbers in keys are compared by value.
const EQUAL_KEYS: &str = "ITEM-023";
/// The rule by which the deletion of a table with point-in-time recovery leaves a SYSTEM backup.
const SYSTEM_BACKUP_IS_MADE: &str = "SYSTEM-BACKUP-001";
/// The shortest recovery period is a day.
const SYSTEM_BACKUP_LIFETIME_S_MIN: f64 = 86_400.0;

/// The number of decimal digits that a 64-bit float always preserves.
const SHORT_DIGITS: usize = 15;

fn is_long_number(text: &str) -> bool {
    let significant = text.trim_matches(['-', '0', '.']);
    significant.chars().filter(char::is_ascii_digit).count() > SHORT_DIGITS
}

fn has_long_number(value: &Value) -> bool {
    any_string(value.at("N"), is_long_number)
        || any_string(value.at("NS"), is_long_number)
        || children(value).any(has_long_number)
}

impl Reproduction {
    /// The id of the clause that the failing assertion breaks, if one is known. `reported` is the id under which the
    /// failure was reported before shrinking, or is empty.
    pub fn clause<'c>(&'c self, reported: &'c str) -> Option<&'c str> {
        // The failure is one wrong field of a response. It was reported under the rule of that field, which shrinking
        // cannot change.
        if self.check().marks.field.is_some() {
            return Some(reported).filter(|it| !it.is_empty());
        }
        // The guarantee of imports is about valid objects, and says nothing about what a failed one leaves.
        if self.has_failed_job && self.finding().shows_wrong_items() {
            return Some(reported).filter(|it| it.starts_with("IMPORT-"));
        }
        let is_rejection_unexplained = self.finding().is_wrong_rejection() && !self.needs_its_options();
        if !self.is_minimal || is_rejection_unexplained {
            return rule_of_finding(self.finding(), &[reported]);
        }
        if self.has_wrong_live_items() && self.needs_respelled_key() {
            return Some(EQUAL_KEYS);
        }
        if self.loses_digits() {
            return Some(LONG_NUMBERS);
        }
        if self.lacks_new_system_backup() {
            return Some(SYSTEM_BACKUP_IS_MADE);
        }
        let mut calls = Vec::new();
        for step in self.sequence.iter() {
            if let Some(operation) = step.operation() {
                let request = step.input();
                calls.push(NeededCall { operation, request });
            }
        }
        rule_of_shrunk(self.finding(), &calls)
    }

    /// Whether a listing lacks the SYSTEM backup of a table that was deleted so recently that the backup cannot have
    /// expired.
    fn lacks_new_system_backup(&self) -> bool {
        let check = self.check();
        let lists_system_backups = check.calls(ListBackups) && check.input().is("BackupType", "SYSTEM");
        lists_system_backups
            && matches!(&self.finding().got, Got::Value(got) if got.json == "[]")
            && self.sequence.calls(DeleteTable)
            && self.sequence.waits_s() < SYSTEM_BACKUP_LIFETIME_S_MIN
    }

    /// Whether the wrong part of the response is the item that `ReturnValues` asks for.
    fn has_wrong_returned_attributes(&self) -> bool {
        let pointer = self.finding().pointer().unwrap_or_default();
        pointer.starts_with("/Attributes")
    }

    /// Whether a live table has returned wrong items.
    pub(crate) fn has_wrong_live_items(&self) -> bool {
        let finding = self.finding();
        (finding.tier() == Some(Tier::Data) || self.has_wrong_returned_attributes())
            && finding.recovery_path().is_none()
            && !finding.got.is_error()
            && !self.check().is_export()
    }

    /// Whether a live table returns a wrong item, and the final check of the minimal case still has a long number.
    pub(crate) fn loses_digits(&self) -> bool {
        self.is_minimal && self.has_wrong_live_items() && has_long_number(&self.check().file())
    }

    /// The compression of the imported files, if the failure needs one. `None` if the case has an export: its files are
    /// always compressed, so the shrinker could not have removed the compression.
    pub(crate) fn compression(&self) -> Option<&'static str> {
        if self.sequence.calls(ExportTableToPointInTime) {
            return None;
        }
        ["GZIP", "ZSTD"].into_iter().find(|name| self.needs(name))
    }

    /// Whether the failure needs a key whose number is not written in its normal form, such as `1e2`.
    fn needs_respelled_key(&self) -> bool {
        let names = Vec::from_iter(self.sequence.definitions().flat_map(step::key_names));
        let is_respelled = |text: &str| Number::parse(text).is_ok_and(|it| it.to_string() != text);
        let has_such_key = |item: &Value| {
            let mut numbers = names.iter().filter_map(|name| item.get(name)?.text("N"));
            numbers.any(is_respelled)
        };
        self.is_minimal && self.sequence.iter().filter_map(Step::item).any(has_such_key)
    }
}

//! Checks that a restore to the latest restorable time agrees with the `LatestRestorableDateTime` that the service
//! reports. Called from `Machine::apply`.
//!
//! The service chooses how far that time lags, so the machine cannot know whether the restored copy has the latest
//! write, and a program cannot branch on a response. Instead, one item stores the time of its own write. The copy's
//! version of that item is compared with the times reported before and after the restore.
//!
//! For example, the item is first written with the time 0, and at 1,000 s with the time 1,000. Then the table is
//! restored:
//!
//! - If the copy has the time 1,000, the time reported *after* the restore must be about 1,000 or later.
//! - If the time reported *before* the restore was over a minute past 1,000, the copy must have the time 1,000.

use lookback_case_format::program::{Action, Call};
use serde_json::{Value, json};

use crate::attribute::{Scalar, with_attributes};
use crate::operation::{Name, Operation, RestoreSource};
use crate::step::{NOW, body, call_on_table, define, full_name, get_item, pages_of_items, variable, variable_name};
use crate::time::{BAND_S, INSTANT_S};
use crate::write::{ItemAction, ItemWrite};
use crate::{Api, Item, Machine, Path};

/// The clause of the two comparisons. No other step has it, so it identifies them.
pub const REPORTED_TIME_CLAUSE: &str = "PITR-RESTORE-008";
/// The attribute in which an item holds the time of its write.
pub(super) const STAMP: &str = "written_s";
pub(super) const LATEST_TIME_POINTER: &str =
    "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/LatestRestorableDateTime";

/// What the comparisons need to know of the steps before them.
struct Restored<'a> {
    /// The full name of the source table.
    source: String,
    /// The full name of its copy.
    copy: String,
    /// The key of the item that holds the time of its write.
    key: &'a Item,
    /// The number in the names of this check's variables.
    number: usize,
}

impl Machine {
    pub fn check_reported_time(&mut self, name: Name, key: &Item) {
        let number = self.next_number();
        let source = full_name(name);
        // The copy is certain to have this first version, unless it has the second.
        self.put_with_time(name, key, "0");
        self.await_restorable();
        self.stamp(name, key, number);
        // After this wait, a service with little lag reports a time that is clearly later than the write.
        self.wait(2 * BAND_S);

        let reported = variable_name("reported", number);
        self.label_next_steps("latest restorable time", "PITR-CFG-014");
        self.send(describe_window(&source).bind(reported, LATEST_TIME_POINTER));
        // `target_name` gives the generated name of the table that the restore below creates.
        let restored = Restored { source, copy: self.target_name(None), key, number };
        self.apply(&Operation::restore(RestoreSource::Latest(name)), None);
        self.await_jobs();

        self.check_copy_is_not_newer(&restored);
        self.check_copy_is_not_older(&restored);
    }

    /// Writes an item that holds the present time, which is also kept in the variable `written` with this number.
    pub(super) fn stamp(&mut self, name: Name, key: &Item, number: usize) {
        let ahead_s = 0;
        let written = self.define_whole_seconds("written", number, NOW, ahead_s);
        self.put_with_time(name, key, &written);
    }

    fn put_with_time(&mut self, name: Name, key: &Item, time: &str) {
        let item = with_attributes(key, [(STAMP, Scalar::N.value(time))]);
        self.write(&ItemWrite::single(name, ItemAction::Put(item)));
    }

    /// Asserts that the copy has no write later than the latest restorable time that the service reports now.
    fn check_copy_is_not_newer(&mut self, restored: &Restored<'_>) {
        let number = restored.number;
        let read = get_item(&restored.copy, restored.key);
        self.send(read.bind(variable_name("restored", number), "/Item/written_s/N"));
        let written_s = json!({ "$number": [variable("restored", number)] });
        let least_reported_s = json!({ "$add": [written_s, -INSTANT_S] });
        self.push(define("least", number, least_reported_s));

        let has_reached_write = json!({
            "ContinuousBackupsDescription": {
                "PointInTimeRecoveryDescription": {
                    "LatestRestorableDateTime": { "$at_least": variable("least", number) },
                },
            },
        });
        let subject = "restore with a write from after the latest restorable time";
        self.label_next_steps(subject, REPORTED_TIME_CLAUSE);
        self.send(describe_window(&restored.source).expect(body(has_reached_write)));
    }

    /// Asserts that the copy has the item's second version, if that was written before the time reported ahead of the
    /// restore.
    ///
    /// Programs have no conditionals, so a Scan filter expresses the condition. On the source table, it returns the
    /// item only if the write is old enough. The same Scan of the copy must return at least the same items.
    fn check_copy_is_not_older(&mut self, restored: &Restored<'_>) {
        let number = restored.number;
        let due = self.define_whole_seconds("due", number, &variable("reported", number), -BAND_S);
        let filtered_scan = |table: &str, pattern: Option<Value>| {
            let input = json!({
                "TableName": table,
                "ConsistentRead": true,
                "FilterExpression": "written_s = :written AND written_s < :reported",
                "ExpressionAttributeValues": {
                    ":written": { "N": variable("written", number) },
                    ":reported": { "N": due },
                },
            });
            pages_of_items(Api::Scan, input, pattern)
        };

        let mut scan_of_source = filtered_scan(&restored.source, None);
        if let Action::Pages(pages) = &mut scan_of_source {
            // The empty JSON pointer binds the whole list of items.
            pages.bind.insert(variable_name("items", number), String::new());
        }
        self.label_next_steps("live table", "ITEM-024");
        self.push(scan_of_source);

        let has_those_items = json!({ "$contains": variable("items", number) });
        let subject = "items at the reported latest restorable time";
        self.label_next_steps(subject, REPORTED_TIME_CLAUSE);
        self.origin.path = Some(Path::PointInTime);
        self.push(filtered_scan(&restored.copy, Some(has_those_items)));
    }
}

pub(super) fn describe_window(table: &str) -> Call {
    call_on_table(Api::DescribeContinuousBackups, table)
}

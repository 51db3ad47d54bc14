//! Names what the history of a shrunk recovery has beyond the simplest one, which creates a table, puts an item and
//! recovers it.
//!
//! The cell of a broken promise has this, as in "with 2 backups and after DeleteBackup, the restore of a backup returns
//! an extra item". Shrinking has tried to remove each of these circumstances, so the failure needs those that are left.

use std::collections::BTreeSet;

use lookback_client::Operation::{
    self, BatchWriteItem, CreateBackup, DeleteBackup, DeleteItem, DeleteTable, ExportTableToPointInTime,
    RestoreTableFromBackup, RestoreTableToPointInTime, TagResource, TransactWriteItems, UpdateContinuousBackups,
    UpdateItem, UpdateTable, UpdateTimeToLive,
};
use lookback_command::counted;
use lookback_findings::margins::DAY_S;
use lookback_sequence::json::Json;
use lookback_sequence::step::{self, Step};

use super::request::Trigger;
use crate::reproduction::Reproduction;

const HOUR_S: f64 = 3600.0;
/// A reason names no more circumstances than this.
const NAMED_MAX: usize = 3;
/// Two items may be needed only to show that one of them is right.
const ITEMS_OF_SIMPLEST_MAX: usize = 2;

/// The optional parts of a table's definition, and of a change of it.
const SETTINGS: [(&str, &str); 9] = [
    ("GlobalSecondaryIndexes", "a global index"),
    ("GlobalSecondaryIndexUpdates", "indexes"),
    ("LocalSecondaryIndexes", "a local index"),
    ("StreamSpecification", "a stream"),
    ("SSESpecification", "encryption"),
    ("TableClass", "a table class"),
    ("DeletionProtectionEnabled", "deletion protection"),
    ("Tags", "tags"),
    ("ProvisionedThroughput", "provisioned capacity"),
];
/// The calls that no recovery needs.
const SIDE_CALLS: [Operation; 7] =
    [DeleteBackup, UpdateTimeToLive, TagResource, TransactWriteItems, BatchWriteItem, UpdateItem, DeleteItem];
/// The calls of which the simplest history has one at most, with the noun for what each makes.
const JOBS: [(&[Operation], &str); 3] = [
    (&[CreateBackup], "backup"),
    (&[RestoreTableFromBackup, RestoreTableToPointInTime], "restore"),
    (&[ExportTableToPointInTime], "export"),
];

impl Reproduction {
    /// What goes wrong with a recovery, after the circumstances that it needs.
    pub fn reason(&self) -> String {
        let mut symptom = self.symptom_with_features();
        if let Some(error) = self.error() {
            symptom += &format!(" ({error})");
        }
        let mut circumstances = self.circumstances();
        // If shrinking has not come to its end, many circumstances mean that some are only left over.
        if !self.is_minimal && circumstances.len() > NAMED_MAX {
            circumstances = vec![format!("in a history of {} calls", self.call_count())];
        }
        circumstances.truncate(NAMED_MAX);
        if self.is_flaky {
            circumstances.push("only sometimes".to_owned());
        }
        circumstances.push(symptom);
        circumstances.join(", ")
    }

    /// Whether a table is deleted when some backup already exists.
    pub fn deletes_table_after_backup(&self) -> bool {
        let mut from_backup = self.sequence.iter().skip_while(|it| !it.calls(CreateBackup));
        from_backup.any(|it| it.calls(DeleteTable))
    }

    /// The most telling first.
    fn circumstances(&self) -> Vec<String> {
        let mut all = Vec::new();
        // It keeps what its author has chosen, whether its failure needs that or not.
        if self.sequence.is_handwritten {
            return all;
        }
        all.extend(self.use_of_tables());
        all.extend(self.changes_of_recovery().map(str::to_owned));
        all.extend(self.settings());
        all.extend(self.numbers_of_jobs());
        let side_calls = SIDE_CALLS.into_iter().filter(|it| self.count_of(&[*it]) > 0);
        // A batch is the only way to write many items in a few calls.
        let amount = self.amount_of_data();
        let side_calls = side_calls.filter(|it| *it != BatchWriteItem || amount.is_none());
        all.extend(side_calls.filter_map(|it| self.calls_of_side(|step| step.calls(it))));
        all.extend(self.calls_of_side(Step::is_statement));
        all.extend(amount);
        all.extend(self.unusual_value());
        all.extend(self.needed_option());
        all.extend(self.needs("ION").then(|| "as Ion".to_owned()));
        all.extend(self.names_table_by_arn().then(|| "with an ARN as TableName".to_owned()));
        all.extend(self.elapsed_time());
        all
    }

    fn calls_of(&self, operations: &[Operation]) -> impl Iterator<Item = &Step> {
        let calls = self.sequence.iter();
        calls.filter(move |it| it.calls_any(operations))
    }

    /// Names the last call of a kind, and whether it is one that has to be refused.
    fn calls_of_side(&self, is_of_kind: impl Fn(&Step) -> bool) -> Option<String> {
        let call = self.sequence.iter().rfind(|it| is_of_kind(it))?;
        let refused = if call.wants_error() { "a refused " } else { "" };
        Some(format!("after {refused}{}", call.operation()?))
    }

    /// Whether hours or days have to pass.
    pub fn has_long_wait(&self) -> bool {
        self.sequence.any(|it| it.wait_length_s() >= HOUR_S)
    }

    fn count_of(&self, operations: &[Operation]) -> usize {
        self.calls_of(operations).count()
    }

    /// Which tables there are beside one source and its copy, and what becomes of them.
    fn use_of_tables(&self) -> Option<String> {
        let steps = self.sequence.setup();
        let created = Vec::from_iter(steps.iter().filter_map(Step::created_table));
        let copies = BTreeSet::from_iter(steps.iter().filter_map(Step::created_copy));
        let acts_on_copy = |step: &Step| {
            let own = step.created_table();
            let mut tables = step::tables(step).into_iter();
            step.is_change() && tables.any(|it| copies.contains(&*it) && Some(&*it) != own)
        };
        let deletes_copy = steps.iter().any(|it| it.calls(DeleteTable) && acts_on_copy(it));
        let source_count = created.len() - steps.iter().filter_map(Step::created_copy).count();
        let words = if BTreeSet::from_iter(&created).len() < created.len() {
            "after a table's name is used again"
        } else if deletes_copy {
            "after a restored table is deleted"
        } else if steps.iter().any(acts_on_copy) {
            "when a restored table is used further"
        } else if source_count > 1 {
            return Some(format!("with {source_count} tables"));
        } else if self.deletes_table_after_backup() {
            "after DeleteTable"
        } else {
            return None;
        };
        Some(words.to_owned())
    }

    fn changes_of_recovery(&self) -> Option<&'static str> {
        let calls = self.calls_of(&[UpdateContinuousBackups]);
        let requests = Vec::from_iter(calls.map(|it| it.input().at("PointInTimeRecoverySpecification")));
        let is_turned_off = requests.iter().any(|it| it.at("PointInTimeRecoveryEnabled") == false);
        let has_period = requests.iter().any(|it| it.has("RecoveryPeriodInDays"));
        let tables = self.calls_of(&[UpdateContinuousBackups]).flat_map(step::tables);
        let is_repeated = BTreeSet::from_iter(tables).len() < requests.len();
        let ends_on = requests.last().is_some_and(|it| it.at("PointInTimeRecoveryEnabled") == true);
        match (is_turned_off, has_period, is_repeated) {
            (true, _, _) if ends_on => Some("after recovery is turned off and on again"),
            (true, _, _) => Some("after recovery is turned off"),
            (_, true, true) => Some("after a change of the recovery period"),
            (_, true, false) => Some("with a recovery period"),
            (_, false, true) => Some("after recovery is turned on twice"),
            (_, false, false) => None,
        }
    }

    fn settings(&self) -> Vec<String> {
        let mut all = Vec::new();
        for (field, words) in SETTINGS {
            if self.calls_of(&[UpdateTable]).any(|it| it.input().has(field)) {
                all.push(format!("after a change of {}", words.trim_start_matches("a ")));
            } else if self.sequence.definitions().any(|it| it.has(field)) {
                all.push(format!("with {words}"));
            }
        }
        if all.is_empty() && self.count_of(&[UpdateTable]) > 0 {
            all.push("after UpdateTable".to_owned());
        }
        all
    }

    fn numbers_of_jobs(&self) -> Vec<String> {
        let mut all = Vec::new();
        for (operations, noun) in JOBS {
            if let count @ 2.. = self.count_of(operations) {
                let overlap = if self.starts_before_awaiting(operations) { " at once" } else { "" };
                all.push(format!("with {}{overlap}", counted(count, noun)));
            }
        }
        all
    }

    /// Whether one of these calls follows another at once.
    fn starts_before_awaiting(&self, operations: &[Operation]) -> bool {
        let mut pairs = self.sequence.steps.windows(2);
        pairs.any(|pair| pair.iter().all(|it| it.calls_any(operations)))
    }

    fn amount_of_data(&self) -> Option<String> {
        let writes = self.sequence.iter().filter(|it| it.writes_items());
        let count: usize = writes.map(|it| it.entries().len()).sum();
        (count > ITEMS_OF_SIMPLEST_MAX).then(|| format!("after {count} writes"))
    }

    fn names_table_by_arn(&self) -> bool {
        let mut changes = self.sequence.iter().filter(|it| it.is_change());
        changes.any(|it| Trigger::all_of(it.input()).contains(&Trigger::Arn))
    }

    /// The time that it needs to pass. Waits are shrunk last, and short ones may only serve the tolerances of its
    /// recoveries.
    fn elapsed_time(&self) -> Option<String> {
        if !self.is_minimal || !self.has_long_wait() {
            return None;
        }
        let waits_s = self.sequence.waits_s();
        let (unit_s, unit) = if waits_s >= DAY_S { (DAY_S, "day") } else { (HOUR_S, "hour") };
        Some(format!("after {}", counted((waits_s / unit_s) as usize, unit)))
    }
}

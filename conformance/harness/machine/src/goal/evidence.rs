//! Finds the step of a program at which a defect of an earlier request would show. `reached` counts a goal only if
//! there is such a step.
//!
//! For example, a program deletes a backup and restarts the service. That tests whether the deletion is durable only if
//! a later step asks for this very backup.
//!
//! Steps are identified by their positions in the program. The searches return such a position, or `None` if no step
//! shows the result.

use lookback_case_format::program::Action;
use lookback_client::Access;
use lookback_client::ledger::created_table_pointer;
use lookback_findings::json::Json;
use serde_json::Value;

use crate::apply::SETTINGS_SUBJECT;
use crate::{Api, Origin};

/// The steps of a program, with one origin for each.
#[derive(Clone, Copy)]
pub struct StepsWithOrigins<'a> {
    pub actions: &'a [Action],
    pub origins: &'a [Origin],
}

/// Whether a step asks the service to change something, whether or not it has to be rejected.
pub(super) fn is_change(step: &Action) -> bool {
    step.access().is_some_and(|access| !access.is_read())
}

/// Whether the effect of an operation shows in the settings of its table.
pub(super) fn changes_settings(operation: Api) -> bool {
    matches!(
        operation,
        Api::CreateTable
            | Api::UpdateTable
            | Api::UpdateContinuousBackups
            | Api::UpdateTimeToLive
            | Api::TagResource
            | Api::UntagResource
    )
}

fn compares_items(step: &Action) -> bool {
    matches!(step, Action::Items(_) | Action::Export(_))
}

/// The text by which later steps name the backup or the export that a step creates: the variable with its ARN, such as
/// `${backup0}`.
fn new_arn(step: &Action) -> Option<String> {
    step.bound().next().map(|(name, _)| format!("${{{name}}}"))
}

/// Whether two requests have the same value in this field.
fn agree_in(one: &Value, other: &Value, field: &str) -> bool {
    one.has(field) && one.get(field) == other.get(field)
}

/// Whether two requests name the same table. Requests about tags name it by its ARN, and the others by its name.
fn name_same_table(one: &Value, other: &Value) -> bool {
    agree_in(one, other, "TableName") || agree_in(one, other, "ResourceArn")
}

/// The field of a request in which a path begins: `SSESpecification` for `/SSESpecification/SSEType=KMS`, and
/// `TableClass` for `/TableClass=STANDARD`.
fn top_level_field(path: &str) -> Option<&str> {
    path.split(['/', '=']).nth(1)
}

/// Whether a step ends the effect of `field` in the `earlier` request, by changing that setting again or deleting the
/// table.
fn supersedes(step: &Action, earlier: &Value, field: &str) -> bool {
    let Some((operation, input)) = step.request() else {
        return false;
    };
    if !is_change(step) || step.wants_error() {
        return false;
    }
    // Only the changes of tags have this field. Any such change counts as superseding an earlier one of the same table.
    if agree_in(input, earlier, "ResourceArn") {
        return true;
    }
    let deletes_table = operation == Api::DeleteTable;
    let sets_field_again = input.has(field);
    let ends_throughput = input.has("BillingMode") && field.ends_with("Throughput");
    agree_in(input, earlier, "TableName") && (deletes_table || sets_field_again || ends_throughput)
}

impl StepsWithOrigins<'_> {
    /// The first step after `position` for which `is_wanted` holds.
    fn find_after(self, position: usize, is_wanted: impl Fn(&Action) -> bool) -> Option<usize> {
        let first = position + 1;
        let distance = self.actions.iter().skip(first).position(is_wanted)?;
        Some(first + distance)
    }

    /// The first call of `operation` after `position` that has this text in this field.
    fn find_call(self, position: usize, operation: Api, field: &str, text: &str) -> Option<usize> {
        self.find_after(position, |step| {
            let request = step.request();
            request.is_some_and(|(name, input)| name == operation && input.is(field, text))
        })
    }

    /// The step that shows the result of the one at `position`: that step itself if it is a read, or else the next
    /// comparison of items.
    pub fn next_read(self, position: usize) -> Option<usize> {
        let access = self.actions.get(position)?.access();
        if access.is_some_and(Access::is_read) {
            return Some(position);
        }
        self.next_comparison(position)
    }

    pub fn next_comparison(self, position: usize) -> Option<usize> {
        self.find_after(position, compares_items)
    }

    /// Whether the step at `position` is one of those that `Machine::check_settings` adds, which it labels with this
    /// subject.
    fn is_in_settings_check(self, position: usize) -> bool {
        let origin = self.origins.get(position);
        origin.is_some_and(|it| it.subject == SETTINGS_SUBJECT)
    }

    /// The last step of the next *settings check* of the table that the request at `change` names. Such a check is a
    /// run of consecutive steps that each read back one setting. The search begins after the step `after`.
    fn end_of_settings_check(self, change: usize, after: usize) -> Option<usize> {
        let (_, changed) = self.actions.get(change)?.request()?;
        let mut later = self.actions.iter().enumerate().skip(after + 1);
        let (first, _) = later.find(|&(position, step)| {
            let names_table = step.request().is_some_and(|(_, input)| name_same_table(input, changed));
            names_table && self.is_in_settings_check(position)
        })?;
        let mut last = first;
        while self.is_in_settings_check(last + 1) {
            last += 1;
        }
        Some(last)
    }

    /// The step after `after` by which the setting at `path` in the request `change` has been read back, if it is still
    /// in effect then.
    pub fn read_of_setting(self, change: usize, path: &str, after: usize) -> Option<usize> {
        let read = self.end_of_settings_check(change, after)?;
        let (_, input) = self.actions.get(change)?.request()?;
        let field = top_level_field(path)?;
        let mut meanwhile = self.actions.get(change + 1..read)?.iter();
        if meanwhile.any(|step| supersedes(step, input, field)) {
            return None;
        }
        Some(read)
    }

    /// The step that would show it if the restart at `restart` had undone the request of `operation` at `change`.
    pub fn read_after_restart(self, operation: Api, change: usize, restart: usize) -> Option<usize> {
        let step = self.actions.get(change)?;
        let (_, input) = step.request()?;
        // This comes first, so that CreateTable is shown by its settings. The last arm below would look for its items.
        if changes_settings(operation) {
            return self.end_of_settings_check(change, restart);
        }
        if step.writes_items() {
            return self.read_of_all_tables(restart);
        }
        match operation {
            Api::DeleteTable => {
                let table = input.text("TableName")?;
                self.find_call(restart, Api::DescribeTable, "TableName", table)
            }
            Api::DeleteBackup => {
                let arn = input.text("BackupArn")?;
                self.find_call(restart, Api::DescribeBackup, "BackupArn", arn)
            }
            Api::CreateBackup => self.comparison_of_backup(restart, &new_arn(step)?),
            Api::ExportTableToPointInTime => self.comparison_of_export(restart, &new_arn(step)?),
            // Restores and imports remain.
            _ => {
                let new_table = input.text(created_table_pointer(operation)?)?;
                self.comparison_of_table(restart, new_table)
            }
        }
    }

    /// The comparison of items that follows the first restore of this backup after `position`.
    fn comparison_of_backup(self, position: usize, arn: &str) -> Option<usize> {
        let restore = self.find_call(position, Api::RestoreTableFromBackup, "BackupArn", arn)?;
        self.next_read(restore)
    }

    /// The first step after `position` that reads the files of this export.
    fn comparison_of_export(self, position: usize, arn: &str) -> Option<usize> {
        self.find_after(position, |step| matches!(step, Action::Export(read) if read.export == arn))
    }

    /// The first step after `position` that compares the items of this table.
    fn comparison_of_table(self, position: usize, table: &str) -> Option<usize> {
        self.find_after(position, |step| matches!(step, Action::Items(read) if read.items == table))
    }

    /// The last comparison of a table's items between `position` and the next change. The machine compares all tables
    /// in a row.
    fn read_of_all_tables(self, position: usize) -> Option<usize> {
        let next_change = self.find_after(position, is_change);
        let end = next_change.unwrap_or(self.actions.len());
        let mut unchanged = self.actions.get(position..end)?.iter();
        let distance = unchanged.rposition(|step| matches!(step, Action::Items(_)))?;
        Some(position + distance)
    }
}

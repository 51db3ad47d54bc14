//! Appends the steps that create and delete tables, and that find the SYSTEM backup which a deletion leaves if
//! point-in-time recovery is on. Called from `Machine::apply`.
//!
//! A *namesake* is a table with the same name in another region or account.

use lookback_case_format::case::step::OtherCaller;
use lookback_case_format::program::{Call, build};
use lookback_client::Need;
use serde_json::{Value, json};

use super::NOT_READY_ERRORS;
use crate::attribute::{Scalar, with_attributes};
use crate::contents::TableContents;
use crate::definition::Definition;
use crate::history::ReadInterval;
use crate::operation::{Name, Writers};
use crate::options::RequestOptions;
use crate::state::backups::{Backup, BackupKind};
use crate::state::jobs::StartedJob;
use crate::state::tables::{Shape, Snapshot, TableFacts};
use crate::step::{
    NOW, body, call, call_on_table, define, full_name, merged, no_such_table, seconds_after, status, variable,
    variable_name,
};
use crate::time::{BAND_S, CHANGE_S_MAX, JOB_S_MAX, POLL_S_MAX, Time};
use crate::{Api, Feature, Known, Machine, Path};

impl Machine {
    /// Polls a table until it has a status, which may take up to `duration_s_max`.
    pub fn await_table(&mut self, table: &str, status: &str, duration_s_max: i64) {
        self.push(build::table(table, status, POLL_S_MAX));
        self.state.may_take(duration_s_max);
    }

    /// Makes an ACTIVE table available to later operations, and keeps its ARN for them.
    pub fn add_table(&mut self, name: Name, shape: Shape, contents: TableContents) {
        let arn = variable_name("arn", self.state.tables.len());
        let describe = call_on_table(Api::DescribeTable, &full_name(name));
        self.label_next_steps("new table", "TABLE-001");
        self.send(describe.bind(arn, "/Table/TableArn"));
        self.state.add_table(name, shape, contents);
    }

    pub fn create_table(&mut self, name: Name, definition: &Definition, options: RequestOptions, fields: &Value) {
        let input = merged(definition.input(&full_name(name), options), fields.clone());
        self.label_next_steps("new table", "TABLE-001");
        self.send(call(Api::CreateTable, input.clone()));
        self.await_table(&full_name(name), "ACTIVE", CHANGE_S_MAX);
        self.add_table(name, Shape::of(definition), TableContents::default());
        self.note_settings(name, input);
        if self.state.existing(name).is_protected() {
            // DynamoDB throttles a change of the protection that follows at once.
            self.wait(BAND_S);
        }
    }

    /// Deletes a table, waits until it is gone, and finds its SYSTEM backup if it leaves one. A protected table must
    /// reject the request.
    pub fn delete_table(&mut self, name: Name, writers: Option<&Writers>) {
        let mut request = call_on_table(Api::DeleteTable, &self.name_or_arn(name));
        let table = self.state.existing(name);
        if table.is_protected() {
            self.send_rejected(request, "protected table", "TABLE-014");
            return;
        }
        let previous_deletion_s = self.state.previous_deletion_s(table);
        let has_had_indexes = table.reshaped_s.is_some() || !table.definition().indexes.is_empty();
        // Only a backup is known to survive if its table is deleted right after the request, so wait if any other job
        // is running.
        self.await_jobs_if(|job| !matches!(job, StartedJob::Backup(_)));
        let since = previous_deletion_s.map(|deleted_s| self.define_time_after(deleted_s));

        let deleted = self.state.now;
        let backup = self.system_backup_of(name, deleted);
        if !self.state.jobs.is_empty() {
            // A service may refuse to delete a table while its backup is being taken.
            request = request.retried(&["ResourceInUseException"], POLL_S_MAX);
            self.state.may_take(JOB_S_MAX);
        } else if has_had_indexes && (self.is_random() || self.is_ordinary()) {
            // An index may still be changing although its table is ACTIVE, which also delays the deletion (TABLE-013).
            request = request.retried(&["ResourceInUseException"], CHANGE_S_MAX);
            self.state.may_take(CHANGE_S_MAX);
        }
        self.label_next_steps("deletion of a table", "TABLE-012");
        self.send(request);
        if let Some(writers) = writers {
            self.add_concurrent_writes(writers, Some(name));
        }
        self.await_table(&full_name(name), "GONE", CHANGE_S_MAX);
        self.state.remove_table(name, deleted.s_min);

        if let Some(backup) = backup {
            self.find_system_backup(name, since);
            self.state.backups.push(backup);
        }
    }

    /// Defines and returns a variable with a time between the previous deletion of a table of this name and the coming
    /// one. ListBackups uses it as a lower bound, to exclude the earlier SYSTEM backup.
    fn define_time_after(&mut self, deleted_s: i64) -> String {
        let number = self.state.backups.len();
        self.wait_after(Some(deleted_s), BAND_S);
        // The previous deletion is now at least `BAND_S` ago, so half of that before now lies between the two
        // deletions.
        self.push(define("since", number, seconds_after(NOW, -BAND_S / 2)));
        variable("since", number)
    }

    /// The backup that the deletion of a table at this time leaves, if any.
    fn system_backup_of(&self, name: Name, deleted: Time) -> Option<Backup> {
        let table = self.state.existing(name);
        if !self.state.leaves_backup(table) {
            return None;
        }
        let period_days = table.window.as_ref()?.period_days;
        // It is not known whether a SYSTEM backup has indexes (SYSTEM-BACKUP-011). If a service restores them, they
        // have to be right. A probe does not rely on them, and compares only the table.
        let shape = if self.has(Feature::SystemIndexes) && !self.is_probe() {
            Shape { is_complete: false, ..table.shape.clone() }
        } else {
            table.shape.keys_only()
        };
        let snapshot = Snapshot { table: self.state.position(name), interval: ReadInterval::END };
        Some(Backup { snapshot, shape, created: deleted, kind: BackupKind::System { period_days }, deleted_s: None })
    }

    /// Polls the listing for the SYSTEM backup of a table that is gone, and keeps its ARN as that of the next backup.
    fn find_system_backup(&mut self, name: Name, since: Option<String>) {
        let input = json!({
            "TableName": full_name(name),
            "BackupType": "SYSTEM",
            "TimeRangeLowerBound": since,
        });
        let is_listed = json!({ "BackupSummaries": { "$contains": [{ "BackupType": "SYSTEM" }] } });
        let arn = variable_name("backup", self.state.backups.len());
        let poll = call(Api::ListBackups, input)
            .until(body(is_listed), CHANGE_S_MAX)
            .bind(arn, "/BackupSummaries/0/BackupArn");
        self.label_recovery_steps(Path::SystemBackup, "SYSTEM backup", "SYSTEM-BACKUP-001");
        self.send(poll);
        self.state.may_take(CHANGE_S_MAX);
    }

    /// Creates and deletes a table of the same name in another region or account. That must leave this table and its
    /// history alone.
    pub fn visit_namesake(&mut self, name: Name, place: OtherCaller) {
        self.program.needs.push(match place {
            OtherCaller::OtherRegion => Need::TwoRegions,
            OtherCaller::OtherAccount => Need::TwoAccounts,
        });
        self.program.needs.sort();
        self.program.needs.dedup();

        self.label_next_steps("table of the same name elsewhere", "TABLE-004");
        for mut request in requests_for_namesake(self.state.existing(name), self.may_lack_features()) {
            request.caller = Some(place);
            self.send(request);
        }
        // Allow time for three changes: creating the table, enabling point-in-time recovery, and deleting the table.
        self.state.may_take(3 * CHANGE_S_MAX);
    }
}

/// The requests that create, write to and delete a namesake of `table`. The namesake has the same key schema, has
/// point-in-time recovery if `table` does, and gets a different item under one of `table`'s keys.
fn requests_for_namesake(table: &TableFacts, may_be_unsupported: bool) -> Vec<Call> {
    let name = full_name(table.name);
    let poll = |until| call_on_table(Api::DescribeTable, &name).until(until, CHANGE_S_MAX);

    let input = Definition::of(&table.definition().keys).input(&name, RequestOptions::default());
    let mut create = call(Api::CreateTable, input);
    if may_be_unsupported {
        create = create.expect(status(200)).or_unsupported("a table name belongs to all regions or accounts");
    }
    let is_active = body(json!({ "Table": { "TableStatus": "ACTIVE" } }));
    let mut requests = vec![create, poll(is_active)];

    if table.window.is_some() {
        let input = json!({
            "TableName": name,
            "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true },
        });
        let enable = call(Api::UpdateContinuousBackups, input);
        requests.push(enable.retried(&NOT_READY_ERRORS, CHANGE_S_MAX));
    }

    let last_entry = table.history.present().entries.pop().known("a key");
    let key = last_entry.key;
    let item = with_attributes(&key, [("v", Scalar::S.value("of another table"))]);
    requests.push(call(Api::PutItem, json!({ "TableName": name, "Item": item })));
    requests.push(call_on_table(Api::DeleteTable, &name));
    requests.push(poll(no_such_table()));
    requests
}

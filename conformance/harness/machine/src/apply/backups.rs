//! Appends the steps that create, poll and delete on-demand backups. Called from `Machine::apply` and `jobs`.
//!
//! The machine does not know how long a step takes, so its clock is a range, whose earliest time is `s_min`. `may_take`
//! widens that range by what a correct service may need for a step. The time-out of the step itself may be longer,
//! because slow is not wrong.

use lookback_case_format::case::Expectation;
use lookback_case_format::program::{Action, Call};
use serde_json::{Value, json};

use crate::operation::{Name, Number, Setting, Writers};
use crate::state::backups::{Backup, BackupKind};
use crate::state::jobs::StartedJob;
use crate::step::{body, call, variable, variable_name};
use crate::time::{BAND_S, CHANGE_S_MAX, JOB_S_MAX, POLL_S_MAX};
use crate::{Api, Known, Machine, Path};

/// The retryable errors of a request about a backup. The last occurs in the first seconds after a table is created
/// (PITR-CFG-002).
const BUSY_ERRORS: [&str; 3] = ["BackupInUseException", "TableInUseException", "ContinuousBackupsUnavailableException"];
/// The retry timeout for those errors: long enough for two restores, and within the limit for one step on AWS.
const BUSY_S_MAX: i64 = 7_200;
/// How long the name of a deleted table may stay taken, with the same margin as every other minute.
const NAME_TAKEN_S: i64 = BAND_S;
/// The names of backups need not be unique, so this many in a row share one.
const BACKUPS_PER_NAME: usize = 3;

impl Machine {
    /// Makes a request retry on `BUSY_ERRORS` if any job is running, because that job may block it.
    pub fn retried_while_busy(&mut self, request: Call) -> Call {
        if self.state.jobs.is_empty() {
            return request;
        }
        self.state.may_take(JOB_S_MAX);
        request.retried(&BUSY_ERRORS, BUSY_S_MAX)
    }

    /// Like [`Self::retried_while_busy`], for the restore of a backup. That may also find the `name` of its table taken
    /// for a minute after an earlier table of that name is gone (record 12.10).
    pub fn retried_as_restore(&mut self, request: Call, name: Option<Name>) -> Call {
        let namesakes = self.state.tables.iter().filter(|it| Some(it.name) == name);
        let deleted_s = namesakes.filter_map(|table| table.deleted_s).max();
        if self.state.remaining_s(deleted_s, NAME_TAKEN_S) == 0 {
            return self.retried_while_busy(request);
        }
        let mut errors = vec!["TableAlreadyExistsException"];
        if self.state.jobs.is_empty() {
            self.state.may_take(CHANGE_S_MAX);
            return request.retried(&errors, CHANGE_S_MAX);
        }
        errors.extend(BUSY_ERRORS);
        self.state.may_take(JOB_S_MAX);
        request.retried(&errors, BUSY_S_MAX)
    }

    /// Starts a backup, and saves its ARN in a variable. The backup stays a running job until [`Self::await_jobs`].
    pub fn create_backup(&mut self, name: Name, writers: Option<&Writers>) {
        let number = self.state.backups.len();
        let now = self.state.now;
        self.state.backups.push(Backup {
            // Each item may be as it was up to `BAND_S` before or after the request.
            snapshot: self.state.snapshot(name, now.s_min, BAND_S),
            shape: self.state.existing(name).shape.clone(),
            created: now,
            kind: BackupKind::OnDemand,
            deleted_s: None,
        });

        // The runner expands this template to a name that is the same for equal numbers, and that no other case uses.
        let backup_name = format!("${{unique:nightly:{}}}", number / BACKUPS_PER_NAME);
        let input = json!({ "TableName": self.name_or_arn(name), "BackupName": backup_name });
        let request = call(Api::CreateBackup, input).bind(variable_name("backup", number), "/BackupDetails/BackupArn");
        let request = self.retried_while_busy(request);
        self.label_recovery_steps(Path::Backup, "backup", "BACKUP-CREATE-008");
        self.send_with_writers(request, writers);
        self.state.may_take(CHANGE_S_MAX);
        self.state.jobs.push(StartedJob::Backup(number));
    }

    /// Changes a setting, and requests a backup before the polls that wait for the change. That backup may have either
    /// definition.
    pub fn back_up_during(&mut self, name: Name, setting: &Setting) {
        let first_poll = self.program.steps.len() + 1;
        let before = self.state.now;
        self.configure(name, setting, None);
        self.create_backup(name, None);
        let backup = self.state.backups.last_mut().known("the new backup");
        backup.shape = backup.shape.keys_only();
        backup.created.s_min = before.s_min;

        let origin = self.origins.pop().known("the label of a request");
        let Some(Action::Call(request)) = self.program.steps.pop() else {
            unreachable!("CreateBackup is the last step");
        };
        // One record alone shows that DynamoDB accepts it (BACKUP-CREATE-012), so a service may call the table busy.
        let request = request.retried(&BUSY_ERRORS, BUSY_S_MAX);
        self.origins.insert(first_poll, origin);
        self.program.steps.insert(first_poll, Action::Call(request));
    }

    /// Labels the next steps with the path of a backup, and with the clause by which it has to be there with its items.
    pub(super) fn about_backup(&mut self, number: Number) {
        let backup = self.state.backup(number);
        let has_lost_table = self.state.table_of(backup.snapshot).deleted_s.is_some();
        if backup.is_system() {
            self.label_recovery_steps(Path::SystemBackup, "SYSTEM backup", "SYSTEM-BACKUP-007");
        } else if has_lost_table && self.is_ordinary() {
            self.label_recovery_steps(Path::Backup, "backup of a deleted table", "SURVIVAL-001");
        } else {
            self.label_recovery_steps(Path::Backup, "backup", "CONSISTENCY-001");
        }
    }

    /// Polls a backup until it is available.
    pub fn await_backup(&mut self, number: Number) {
        self.label_recovery_steps(Path::Backup, "backup", "BACKUP-CREATE-008");
        self.send(describe_until_available(variable("backup", number)));
        self.state.may_take(POLL_S_MAX);
    }

    pub fn delete_backup(&mut self, number: Number) {
        let backup = self.state.backups.get_mut(number).known("a backup");
        backup.deleted_s = Some(self.state.now.s_min);
        let request = self.retried_while_busy(call_on_backup(Api::DeleteBackup, number));
        self.label_next_steps("deletion of a backup", "BACKUP-DELETE-001");
        self.send(request);
    }
}

/// The poll that waits until the backup with this ARN is available.
pub(super) fn describe_until_available(arn: String) -> Call {
    let describe = call(Api::DescribeBackup, json!({ "BackupArn": arn }));
    describe.until(with_backup_status(json!("AVAILABLE")), POLL_S_MAX)
}

/// Expects a DescribeBackup to report a status that matches this pattern.
pub(super) fn with_backup_status(pattern: Value) -> Expectation {
    body(json!({ "BackupDescription": { "BackupDetails": { "BackupStatus": pattern } } }))
}

pub(super) fn call_on_backup(operation: Api, number: Number) -> Call {
    let input = json!({ "BackupArn": variable("backup", number) });
    call(operation, input)
}

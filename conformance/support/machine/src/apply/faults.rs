//! Faults. The runner tries a call again until it has taken effect, so a fault changes nothing in the expected state but the time.

use lookback_cases::case::fault::{Fault, RestartInput};
use lookback_cases::case::operations::Access;
use lookback_cases::program::{self, Action, Call};
use lookback_traffic::rng::SeededRng;
use serde_json::{Value, json};

use crate::definition::Definition;
use crate::operation::Restart;
use crate::state::{CHANGE_S_MAX, JOB_S_MAX};
use crate::step::{body, call, full_name};
use crate::{Feature, Machine};

/// A description may be stale for so long after a change.
const STALE_S: i64 = 10;
/// The time allowed for a restart.
const RESTART_S: i64 = 240;
/// How many of the latest backups, exports and imports a restart has to describe as before.
const JOBS_MAX: usize = 12;
/// For each field that a program keeps an ARN of, the operation that takes it.
const DESCRIBED: [(&str, &str); 3] = [
    ("BackupArn", "DescribeBackup"),
    ("ExportArn", "DescribeExport"),
    ("ImportArn", "DescribeImport"),
];

/// The fault that the next requests get, if it fits them.
pub(crate) struct Disturbance {
    fault: Fault,
    rng: SeededRng,
}

impl Machine {
    pub(super) fn disturb(&mut self, fault: Option<Fault>, seed: u64) {
        let rng = SeededRng::new(seed, 0);
        self.disturbance = fault.map(|fault| Disturbance { fault, rng });
    }

    /// The fault of a request that is about to be sent. The network fails again and again, and a restart comes once.
    pub(super) fn fault_of(&mut self, step: &Call) -> Option<Fault> {
        let Disturbance { fault, rng } = self.disturbance.as_mut()?;
        let (fault, access) = (*fault, Access::of(&step.call));
        let is_plain_write = access.writes_items() && step.call != "TransactWriteItems";
        // Beside another job, a retry could not tell whose table or backup is in use.
        let is_alone = access.writes_items() || self.state.jobs.is_empty();
        let is_checked = step.expect.as_ref().is_some_and(|it| it.body.is_some());
        if access.is_read() || is_checked || !is_alone || !fault.fits(step) {
            return None;
        }
        if fault.shutdown().is_some() {
            self.disturbance = None;
            // Its token may come to stand for a job that has failed.
            let token = step.input.get("ClientToken");
            (self.state.tokens).retain(|_, it| token.is_none_or(|token| *token != it.token));
            self.state.pass(0, RESTART_S + 2 * JOB_S_MAX);
        } else if !rng.chance_per_mille(if is_plain_write { 200 } else { 800 }) {
            return None;
        } else if step.call == "CreateBackup" {
            self.state.pass(0, JOB_S_MAX);
        }
        Some(fault)
    }

    pub(super) fn restart(&mut self, restart: &Restart) {
        let compares = restart.compares && self.state.can_wait(STALE_S);
        if compares {
            self.wait(STALE_S);
        }
        let keeps = compares.then(|| self.descriptions());
        let table = full_name(&format!("busy{}", self.next_number()));
        if let Some((_, definition)) = &restart.load {
            self.create_for_load(&table, definition);
        }
        let load = restart.load.as_ref().map(|it| it.0(table.clone()));
        self.about("restart", "");
        let (fault, input) = (restart.fault, RestartInput { keeps, load });
        self.push(Action::Restart(program::Restart { fault, input }));
        self.state.pass(0, RESTART_S);
        self.check_settings();
        if restart.load.is_some() {
            self.about("deletion of a table", "TABLE-012");
            self.send(call("DeleteTable", json!({ "TableName": table })));
            self.await_table(&table, "GONE", CHANGE_S_MAX);
        }
    }

    /// Compares the settings with the state. What the service said before the restart may have been damaged by an earlier one.
    fn check_settings(&mut self) {
        let mut checks = Vec::new();
        for table in self.state.tables.iter().filter(|it| it.deleted_s.is_none()) {
            let mut check =
                |subject, clause, setting| checks.push((table.name, subject, clause, setting));
            if table.is_protected {
                let setting = json!({ "Table": { "DeletionProtectionEnabled": true } });
                check("Table", "TABLE-014", setting);
            }
            if table.has_stream {
                let setting =
                    json!({ "Table": { "StreamSpecification": { "StreamEnabled": true } } });
                check("Table", "TABLE-024", setting);
            }
            if let Some(name) = &table.expiry_attribute {
                let setting = json!({ "TimeToLiveDescription": { "AttributeName": name } });
                check("TimeToLive", "TTL-001", setting);
            }
            if table.recovery.is_some() {
                let status = json!({ "PointInTimeRecoveryStatus": "ENABLED" });
                let setting = json!({ "ContinuousBackupsDescription": { "PointInTimeRecoveryDescription": status } });
                check("ContinuousBackups", "PITR-CFG-015", setting);
            }
        }
        for (name, subject, clause, setting) in checks {
            self.about("setting of a table", clause);
            let input = json!({ "TableName": full_name(name) });
            let describe = call(&format!("Describe{subject}"), input);
            self.send(describe.until(body(setting), CHANGE_S_MAX));
        }
    }

    /// Nobody knows which items it will have, so it is no part of the state.
    fn create_for_load(&mut self, table: &str, definition: &Definition) {
        self.about("new table", "TABLE-001");
        self.send(call("CreateTable", definition.input(table)));
        self.await_table(table, "ACTIVE", CHANGE_S_MAX);
    }

    /// The reads of all that the program has made, and of what it has deleted.
    fn descriptions(&self) -> Vec<Value> {
        let mut reads = Vec::new();
        for table in &self.state.tables {
            let by_name = json!({ "TableName": full_name(table.name) });
            reads.push(json!({ "DescribeTable": by_name }));
            if table.deleted_s.is_none() {
                reads.push(json!({ "DescribeTimeToLive": by_name }));
                reads
                    .push(json!({ "ListTagsOfResource": { "ResourceArn": self.arn(table.name) } }));
                let has_recovery = self.has(Feature::PointInTime) || table.recovery.is_some();
                reads.extend(has_recovery.then(|| json!({ "DescribeContinuousBackups": by_name })));
            }
        }
        let calls = self.program.steps.iter().rev().filter_map(Action::call);
        let jobs = calls.flat_map(|it| &it.bind).filter_map(|(name, pointer)| {
            let (field, operation) = DESCRIBED.iter().find(|it| pointer.ends_with(it.0))?;
            Some(json!({ *operation: { *field: format!("${{{name}}}") } }))
        });
        reads.extend(jobs.take(JOBS_MAX));
        let mut seen = std::collections::BTreeSet::new();
        reads.retain(|it| seen.insert(it.to_string()));
        reads
    }
}

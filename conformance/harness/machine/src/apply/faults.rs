//! Faults. The runner tries a call again until it has taken effect, so a fault changes nothing in the expected state but the time.

use lookback_cases::case::fault::{Fault, RestartInput};
use lookback_cases::case::operations::Access;
use lookback_cases::program::{self, Action, Call};
use serde_json::{Value, json};

use crate::definition::Definition;
use crate::operation::Restart;
use crate::state::{CHANGE_S_MAX, JOB_S_MAX, STALE_S};
use crate::step::{call, full_name};
use crate::{Feature, Machine};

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

impl Machine {
    /// The fault of a request that is about to be sent.
    pub(super) fn fault_of(&mut self, step: &Call) -> Option<Fault> {
        let (fault, _) = self.disturbance.filter(|it| it.1 == step.call)?;
        // Beside another job, a retry could not tell whose table or backup is in use.
        let is_alone = Access::of(&step.call).writes_items() || self.state.jobs.is_empty();
        let is_checked = step.expect.as_ref().is_some_and(|it| it.body.is_some());
        if is_checked || !is_alone || !fault.fits(step) {
            return None;
        }
        self.disturbance = None;
        if fault.shutdown().is_some() {
            // Its token may come to stand for a job that has failed.
            let token = step.input.get("ClientToken");
            (self.state.tokens).retain(|_, it| token.is_none_or(|token| *token != it.token));
            self.state.pass(0, RESTART_S + 2 * JOB_S_MAX);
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
        // What the service said before the restart may have been damaged by an earlier one.
        self.settle();
        self.check_settings(true);
        if restart.load.is_some() {
            self.about("deletion of a table", "TABLE-012");
            self.send(call("DeleteTable", json!({ "TableName": table })));
            self.await_table(&table, "GONE", CHANGE_S_MAX);
        }
    }

    /// Nobody knows which items it will have, so it is no part of the state.
    fn create_for_load(&mut self, table: &str, definition: &Definition) {
        self.about("new table", "TABLE-001");
        self.send(call(
            "CreateTable",
            definition.input(table, Default::default()),
        ));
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

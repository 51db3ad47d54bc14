//! Attaches injected faults, such as a lost response, to requests, and appends the steps that restart the service.
//!
//! The runner retries a faulted request until it takes effect, so a fault changes only the elapsed time in the expected
//! state. `draw::aim` plans the faults, and `Machine::apply` calls `restart`.

use std::collections::BTreeSet;

use lookback_case_format::case::fault::{Fault, RestartInput};
use lookback_case_format::program::{self, Action, Call};
use serde_json::{Value, json};

use super::NO_CLAUSE;
use crate::definition::Definition;
use crate::operation::RestartOperation;
use crate::options::RequestOptions;
use crate::step::{call, call_on_table, full_name};
use crate::time::{CHANGE_S_MAX, DESCRIPTION_STALE_S, JOB_S_MAX};
use crate::{Api, Feature, Machine};

/// The time allowed for a restart.
const RESTART_S: i64 = 240;
/// How many of the latest backups, exports and imports have their descriptions compared before and after a restart.
const DESCRIBED_JOBS_MAX: usize = 12;
/// The field with the ARN of each kind of job, and the operation that describes it.
const JOB_DESCRIPTIONS: [(&str, Api); 3] =
    [("BackupArn", Api::DescribeBackup), ("ExportArn", Api::DescribeExport), ("ImportArn", Api::DescribeImport)];

/// A fault to inject into the next suitable request of this operation.
#[derive(Clone, Copy)]
pub struct PlannedFault {
    pub fault: Fault,
    pub operation: Api,
}

impl Machine {
    /// Returns and clears the planned fault, if it can be injected into this request.
    pub fn take_fault_for(&mut self, request: &Call) -> Option<Fault> {
        let PlannedFault { fault, operation } = self.planned_fault?;
        if request.call != operation || !self.can_inject(fault, request) {
            return None;
        }

        self.planned_fault = None;
        if fault.shutdown().is_some() {
            // The shutdown may fail the job, and its token would then refer to a failed job. Forget the token, so that
            // no later operation resends it.
            if let Some(token) = request.input.get("ClientToken") {
                self.state.tokens.retain(|_, sent| *token != sent.token);
            }
            // Allow for the restart, for the interrupted job, and for its repetition.
            self.state.may_take(RESTART_S + 2 * JOB_S_MAX);
        } else if operation == Api::CreateBackup {
            // The repeated request may have to wait for the backup of the first.
            self.state.may_take(JOB_S_MAX);
        }
        Some(fault)
    }

    /// Whether the outcome of a request stays predictable if it gets this fault and is then retried.
    fn can_inject(&self, fault: Fault, request: &Call) -> bool {
        if !fault.fits(request) {
            return false;
        }
        // A retry may get a different response body.
        let asserts_body = request.expect.as_ref().is_some_and(|it| it.body.is_some());
        if asserts_body {
            return false;
        }
        // While another job runs, an "in use" error on the retry could come from that job or from the first try. Writes
        // of items never get that error.
        self.state.jobs.is_empty() || request.call.access().writes_items()
    }

    /// Stops and starts the service. With a `load`, clients write to an extra table until the service stops.
    pub fn restart(&mut self, restart: &RestartOperation) {
        let mut input = RestartInput { keeps: None, load: None };
        if restart.compares_descriptions && self.state.can_wait(DESCRIPTION_STALE_S) {
            self.wait(DESCRIPTION_STALE_S);
            input.keeps = Some(self.reads_to_compare());
        }
        let busy_table = full_name(&format!("busy{}", self.next_number()));
        if let Some(load) = &restart.load {
            self.create_table_outside_state(&busy_table, &load.definition);
            input.load = Some((load.writes_to)(busy_table.clone()));
        }

        let fault = restart.fault;
        self.label_next_steps("restart", NO_CLAUSE);
        self.push(Action::Restart(program::Restart { fault, input }));
        self.state.may_take(RESTART_S);
        if restart.load.is_some() {
            self.label_next_steps("deletion of a table", "TABLE-012");
            self.send(call_on_table(Api::DeleteTable, &busy_table));
            self.await_table(&busy_table, "GONE", CHANGE_S_MAX);
        }
    }

    /// Creates a table that no later operation uses, such as one whose items are not known.
    pub fn create_table_outside_state(&mut self, table: &str, definition: &Definition) {
        let input = definition.input(table, RequestOptions::default());
        self.label_next_steps("new table", "TABLE-001");
        self.send(call(Api::CreateTable, input));
        self.await_table(table, "ACTIVE", CHANGE_S_MAX);
    }

    /// The reads whose responses a restart must not change: those of what the program has made, and of what it has
    /// deleted.
    fn reads_to_compare(&self) -> Vec<Value> {
        let mut reads = self.reads_of_all_tables();
        reads.extend(self.reads_of_latest_jobs());
        let mut seen = BTreeSet::new();
        reads.retain(|read| seen.insert(read.to_string()));
        reads
    }

    fn reads_of_all_tables(&self) -> Vec<Value> {
        let mut reads = Vec::new();
        for table in &self.state.tables {
            let by_name = json!({ "TableName": full_name(table.name) });
            reads.push(read(Api::DescribeTable, &by_name));
            if table.deleted_s.is_some() {
                continue;
            }
            let by_arn = json!({ "ResourceArn": self.arn(table.name) });
            reads.push(read(Api::DescribeTimeToLive, &by_name));
            reads.push(read(Api::ListTagsOfResource, &by_arn));
            if self.has(Feature::PointInTime) || table.window.is_some() {
                reads.push(read(Api::DescribeContinuousBackups, &by_name));
            }
        }
        reads
    }

    /// The reads that describe the latest jobs, newest first. It finds the jobs through the variables in which earlier
    /// steps saved their ARNs.
    fn reads_of_latest_jobs(&self) -> Vec<Value> {
        let mut reads = Vec::new();
        for call in self.program.steps.iter().rev().filter_map(Action::call) {
            for (variable, pointer) in &call.bind {
                reads.extend(read_of_job(variable, pointer));
            }
        }
        reads.truncate(DESCRIBED_JOBS_MAX);
        reads
    }
}

/// The read that describes a job, if `variable` was bound to a job's ARN. `pointer` is the response field that it was
/// bound to.
fn read_of_job(variable: &str, pointer: &str) -> Option<Value> {
    for (arn_field, operation) in JOB_DESCRIPTIONS {
        if pointer.ends_with(arn_field) {
            let arn = format!("${{{variable}}}");
            return Some(read(operation, &json!({ arn_field: arn })));
        }
    }
    None
}

/// Formats a read as an entry of the restart step's `keeps` list.
fn read(operation: Api, input: &Value) -> Value {
    json!({ operation.name(): input })
}

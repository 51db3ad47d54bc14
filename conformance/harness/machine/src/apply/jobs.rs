//! Appends the steps that wait for *jobs* (backups, restores, exports and imports) and compare their results.
//!
//! A job stays in `state.jobs` until an operation calls `await_jobs`. Until then, it runs concurrently with later
//! writes and jobs.

use serde_json::json;

use crate::contents::TableContents;
use crate::operation::{Name, Number};
use crate::state::jobs::{NewTable, StartedJob};
use crate::state::tables::Shape;
use crate::step::{body, call_on_table, full_name};
use crate::time::{JOB_S_MAX, POLL_S_MAX};
use crate::{Api, Machine, Origin};

impl Machine {
    /// Chooses the target table's name for the next restore or import. If a running job creates a table of that name,
    /// waits for it: that job may not have claimed the name yet, so the service might accept both requests.
    pub fn choose_target_name(&mut self, name: Option<Name>) {
        self.scratch_number = self.next_number();
        if self.state.is_creating_table(&self.target_name(name)) {
            self.await_jobs();
        }
    }

    /// The full name that [`Self::choose_target_name`] has chosen.
    pub fn target_name(&self, name: Option<Name>) -> String {
        match name {
            Some(name) => full_name(name),
            None => full_name(&format!("copy{}", self.scratch_number)),
        }
    }

    /// The table of a job that is about to start. Its items will be compared under the label that
    /// [`Self::label_next_steps`] has last set.
    pub fn new_table(&self, full_name: String, name: Option<Name>, shape: Shape) -> NewTable {
        NewTable { full_name, name, shape, origin: self.origin.clone() }
    }

    /// Waits for all jobs if one of them is in the way.
    pub fn await_jobs_if(&mut self, is_in_the_way: impl Fn(&StartedJob) -> bool) {
        if self.state.jobs.iter().any(is_in_the_way) {
            self.await_jobs();
        }
    }

    /// Waits for all jobs if this backup is still being taken.
    pub fn await_jobs_if_taking(&mut self, backup: Number) {
        self.await_jobs_if(|job| matches!(job, StartedJob::Backup(number) if *number == backup));
    }

    /// Waits for all jobs in the order in which they started, and compares the result of each.
    pub fn await_jobs(&mut self) {
        for job in std::mem::take(&mut self.state.jobs) {
            if let Some(table) = job.new_table() {
                // Label the next steps as the job's request was labelled, but count them towards the current operation.
                self.origin = Origin { operation: self.origin.operation, ..table.origin.clone() };
            }
            match job {
                StartedJob::Backup(number) => self.await_backup(number),
                StartedJob::Export(number) => {
                    self.state.may_take(JOB_S_MAX);
                    self.read_export(number);
                }
                StartedJob::Restore { table, snapshot } => {
                    let copy = table.full_name.clone();
                    self.await_and_compare_table(table, self.state.contents(snapshot));
                    self.check_settings_of_copy(&copy);
                }
                StartedJob::Import { table, contents, polls } => {
                    for poll in polls {
                        self.send(poll);
                    }
                    self.await_and_compare_table(table, contents);
                }
            }
        }
    }

    /// Waits until no index of a copy is changing. The program cannot read those that it does not know, but all have to
    /// become usable.
    fn await_unknown_indexes(&mut self, copy: &str) {
        let is_changing = json!({ "IndexStatus": { "$regex": "ING$" } });
        let indexes = json!({ "GlobalSecondaryIndexes": { "$not": { "$contains": [is_changing] } } });
        let describe = call_on_table(Api::DescribeTable, copy);
        let mut poll = describe.until(body(json!({ "Table": indexes })), POLL_S_MAX);
        poll.clause = Some("RESTORE-032".to_owned());
        poll.note = Some("Otherwise an index of the restored table never becomes usable".to_owned());
        self.send(poll);
    }

    /// Waits for a new table and compares its items. If it has a `name`, adds it to the state for later operations.
    /// Otherwise it exists only for this comparison.
    fn await_and_compare_table(&mut self, table: NewTable, contents: TableContents) {
        let definition = &table.shape.definition;
        self.await_table(&table.full_name, "ACTIVE", JOB_S_MAX);
        if self.is_ordinary() && !table.shape.is_complete {
            self.await_unknown_indexes(&table.full_name);
        }
        self.read_unwritten_table(&table.full_name, definition, &contents);
        if let Some(name) = table.name {
            self.add_table(name, table.shape, contents);
        }
    }
}

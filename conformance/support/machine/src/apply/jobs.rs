//! The ends of backups, restores, exports and imports. Until then, writes and other jobs run beside them.

use super::full_name;
use crate::machine::Machine;
use crate::machine::history::Contents;
use crate::machine::operation::Name;
use crate::machine::state::{JOB_S_MAX, Job, NewTable, Shape};
use crate::recovery::Origin;

impl Machine {
    /// The name of a job's table. A running job need not have reserved its own yet, so one of that name ends first.
    pub(super) fn target_name(&mut self, name: Option<Name>) -> String {
        let scratch = format!("copy{}", self.next_number());
        let target = full_name(name.unwrap_or(&scratch));
        self.await_jobs_if(
            |it| matches!(it, Job::Restore(it, _) | Job::Import(it, ..) if it.full_name == target),
        );
        target
    }

    pub(super) fn new_table(
        &self,
        full_name: String,
        name: Option<Name>,
        shape: Shape,
    ) -> NewTable {
        NewTable {
            full_name,
            name,
            shape,
            origin: self.origin.clone(),
        }
    }

    pub(super) fn await_jobs_if(&mut self, is_in_the_way: impl Fn(&Job) -> bool) {
        if self.state.jobs.iter().any(is_in_the_way) {
            self.await_jobs();
        }
    }

    pub(in crate::machine) fn await_jobs(&mut self) {
        for job in std::mem::take(&mut self.state.jobs) {
            if let Job::Restore(table, _) | Job::Import(table, ..) = &job {
                self.origin = Origin {
                    step: self.origin.step,
                    ..table.origin.clone()
                };
            }
            match job {
                Job::Backup(number) => self.await_backup(number),
                Job::Export(number) => {
                    self.state.pass(0, JOB_S_MAX);
                    self.read_export(number);
                }
                Job::Restore(table, snapshot) => self.receive(table, self.state.contents(snapshot)),
                Job::Import(table, contents, request, polls) => {
                    let name = table.name;
                    polls.into_iter().for_each(|it| self.push(it));
                    self.receive(table, contents);
                    if let Some(table) = name.and_then(|it| self.state.table_mut(it)) {
                        table.import = Some(request);
                    }
                }
            }
        }
    }

    fn receive(&mut self, table: NewTable, contents: Contents) {
        self.await_table(&table.full_name, "ACTIVE", JOB_S_MAX);
        self.read_table(&table.full_name, &table.shape.definition, &contents);
        if let Some(name) = table.name {
            self.add_table(name, table.shape, contents);
        }
    }
}

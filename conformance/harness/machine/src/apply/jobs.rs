//! The ends of backups, restores, exports and imports. Until then, writes and other jobs run beside them.

use crate::history::Contents;
use crate::operation::Name;
use crate::state::{JOB_S_MAX, Job, NewTable, Shape};
use crate::step::full_name;
use crate::{Machine, Origin};

impl Machine {
    /// A running job need not have reserved the name of its table yet, so one with the same name ends first.
    pub(super) fn reserve_target(&mut self, name: Option<Name>) {
        self.scratch_number = self.next_number();
        let target = self.target_name(name);
        if self.state.is_making(&target) {
            self.await_jobs();
        }
    }

    /// The name of the table that the current operation makes.
    pub(super) fn target_name(&self, name: Option<Name>) -> String {
        full_name(name.unwrap_or(&format!("copy{}", self.scratch_number)))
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

    pub(crate) fn await_jobs(&mut self) {
        for job in std::mem::take(&mut self.state.jobs) {
            if let Job::Restore(table, _) | Job::Import(table, ..) = &job {
                self.origin = Origin {
                    operation: self.origin.operation,
                    ..table.origin.clone()
                };
            }
            match job {
                Job::Backup(number) => self.await_backup(number),
                Job::Export(number) => {
                    self.state.pass(0, JOB_S_MAX);
                    self.read_export(number);
                }
                Job::Restore(table, snapshot) => {
                    let name = table.full_name.clone();
                    self.receive(table, self.state.contents(snapshot));
                    self.check_settings_of_copy(&name);
                }
                Job::Import(table, contents, polls) => {
                    polls.into_iter().for_each(|it| self.send(it));
                    self.receive(table, contents);
                }
            }
        }
    }

    fn receive(&mut self, table: NewTable, contents: Contents) {
        self.await_table(&table.full_name, "ACTIVE", JOB_S_MAX);
        self.read_table(&table.full_name, &table.shape.definition, &contents, true);
        if let Some(name) = table.name {
            self.add_table(name, table.shape, contents);
        }
    }
}

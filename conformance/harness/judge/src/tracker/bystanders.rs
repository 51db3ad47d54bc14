//! Finds the *bystanders* of an event: the tables that it must not change. The event is a long wait, the deletion of a
//! backup or a table, or a rejected request to create a table that already exists.
//!
//! For example, DeleteBackup must not remove items from the backup's source table. The runner scans each bystander
//! before and after the event. Otherwise a change would be blamed on the table's latest backup, restore or export.

use lookback_client::Operation::{
    CreateTable, DeleteBackup, DeleteTable, ImportTable, RestoreTableFromBackup, RestoreTableToPointInTime,
};
use lookback_client::Request;
use lookback_findings::finding::{Blamed, RecoveryPath, StepId};

use super::{State, Table, TableTracker};

/// A table in its current state, and what is blamed if the table changes during the event.
pub type Bystander = (State, Blamed);

impl TableTracker {
    /// The bystanders of a long wait. If a copy changes by itself, the restore or import that made it is blamed.
    pub fn bystanders_of_time(&self) -> Vec<Bystander> {
        let was_read = |(state, _): &(State, &Table)| !self.readings(*state).is_empty();
        let tables = self.tables().filter(was_read);
        let origin = |it: &Table| it.source.as_ref().map(|it| Blamed::Path(it.path));
        self.steady(tables.map(|(state, it)| (state, origin(it).unwrap_or(Blamed::LiveTable))))
    }

    /// The bystanders of a request that deletes a backup or a table.
    pub fn bystanders_of_removal(&self, request: &Request) -> Vec<Bystander> {
        match request.operation {
            DeleteBackup => {
                let backed_up = request.input().backup_arn.as_ref().and_then(|it| self.backups.get(it)?.last());
                let table = backed_up.and_then(|it| self.current(*it));
                self.steady(table.map(|it| (it, Blamed::Path(RecoveryPath::Backup))))
            }
            DeleteTable => {
                let deleted = request.input().table_name.as_ref().and_then(|it| self.state_for(request.caller, it));
                // A copy may share its items with its source.
                let source = deleted.and_then(|it| self.source_of(it));
                let source = source.and_then(|it| Some((self.current(*it.states.last()?)?, Blamed::Path(it.path))));
                let mut others = self.bystanders_of_time();
                others.retain(|(it, _)| Some(*it) != deleted && Some(*it) != source.map(|it| it.0));
                self.steady(others.into_iter().chain(source))
            }
            _ => Vec::new(),
        }
    }

    /// The existing table whose name a request tries to use for a new one. A rejected request must not change it.
    pub fn bystanders_of_refusal(&self, request: &Request) -> Vec<Bystander> {
        let occupied = || {
            let table = request.created_table()?;
            let is_known = |arn| self.backups.contains_key(arn);
            let suspect = match request.operation {
                CreateTable => Blamed::LiveTable,
                RestoreTableFromBackup if request.input().backup_arn.as_ref().is_none_or(is_known) => {
                    Blamed::Path(RecoveryPath::Backup)
                }
                RestoreTableFromBackup => Blamed::Path(RecoveryPath::SystemBackup),
                RestoreTableToPointInTime => Blamed::Path(RecoveryPath::PointInTime),
                ImportTable => Blamed::Path(RecoveryPath::Import),
                _ => return None,
            };
            let state = self.state_for(request.caller, table)?;
            Some((state, suspect))
        };
        self.steady(occupied())
    }

    /// Notes that the event of a step has taken place since the last reading of its bystanders.
    pub(super) fn note_bystanders(&mut self, bystanders: &[Bystander], step: &StepId) {
        let tables = self.tables.iter_mut().filter(|_| step.operation() == DeleteTable);
        for span in tables.filter_map(|it| it.spans.last_mut()) {
            span.deletions.push(step.clone());
        }
        for (state, suspect) in bystanders {
            if let Some(last) = self.span_mut(*state).and_then(|it| it.readings.last_mut()) {
                last.hand_to(*suspect, step);
            }
        }
    }

    /// The DeleteTable steps that have run during the life of a table, up to the end of this state.
    pub fn deletions_in(&self, state: State) -> &[StepId] {
        self.span(state).map_or(&[], |it| &it.deletions)
    }

    /// The current state of the table that `state` belongs to.
    fn current(&self, state: State) -> Option<State> {
        Some(self.tables().nth(state.table)?.0)
    }

    /// Keeps the bystanders whose scans before and after an event can be compared.
    fn steady(&self, bystanders: impl IntoIterator<Item = Bystander>) -> Vec<Bystander> {
        let is_steady = |it: &Bystander| self.readable(it.0).is_some_and(|it| !it.is_volatile);
        let bystanders = bystanders.into_iter();
        bystanders.filter(|it| self.reads_first && is_steady(it)).collect()
    }
}

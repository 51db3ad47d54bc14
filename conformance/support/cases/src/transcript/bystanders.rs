//! The tables that an event has to leave alone, and who is blamed if one of them changes during it.
//!
//! Each is read before the event and after it. Otherwise the last path that has had the table would be blamed for all that follows.

use lookback_client::Request;
use serde_json::Value;

use super::{State, Table, Transcript};
use crate::finding::{Blamed, RecoveryPath, StepId};

/// A table in its current state, and the suspect.
pub type Bystander = (State, Blamed);

impl Transcript {
    /// The bystanders of a long wait. A copy that changes by itself has that from its path.
    pub fn bystanders_of_time(&self) -> Vec<Bystander> {
        let was_read = |(state, _): &(State, &Table)| !self.readings(*state).is_empty();
        let tables = self.tables().filter(was_read);
        let origin = |it: &Table| it.source.as_ref().map(|it| Blamed::Path(it.path));
        self.steady(tables.map(|(state, it)| (state, origin(it).unwrap_or(Blamed::LiveTable))))
    }

    /// The bystanders of a request that deletes a backup or a table.
    pub fn bystanders_of_removal(&self, request: &Request) -> Vec<Bystander> {
        let member = |name: &str| {
            let input: Value = serde_json::from_slice(&request.body).ok()?;
            Some(input.get(name)?.as_str()?.to_owned())
        };
        match request.operation.as_str() {
            "DeleteBackup" => {
                let of = member("BackupArn").and_then(|it| self.backups.get(&it)?.last());
                let table = of.and_then(|it| self.current(*it));
                self.steady(table.map(|it| (it, Blamed::Path(RecoveryPath::Backup))))
            }
            "DeleteTable" => {
                let deleted =
                    member("TableName").and_then(|it| self.state_for(request.caller, &it));
                // A copy may share its items with its source.
                let source = deleted.and_then(|it| self.source_of(it));
                let source = source.and_then(|it| {
                    Some((self.current(*it.states.last()?)?, Blamed::Path(it.path)))
                });
                let mut others = self.bystanders_of_time();
                others.retain(|(it, _)| Some(*it) != deleted && Some(*it) != source.map(|it| it.0));
                self.steady(others.into_iter().chain(source))
            }
            _ => Vec::new(),
        }
    }

    /// The existing table that a request would create. It is a bystander once the request is rejected.
    pub fn bystanders_of_refusal(&self, request: &Request) -> Vec<Bystander> {
        let occupied = || {
            let (path, pointer) = match request.operation.as_str() {
                "CreateTable" => (None, "/TableName"),
                "RestoreTableFromBackup" => (Some(RecoveryPath::Backup), "/TargetTableName"),
                "RestoreTableToPointInTime" => {
                    (Some(RecoveryPath::PointInTime), "/TargetTableName")
                }
                "ImportTable" => (
                    Some(RecoveryPath::Import),
                    "/TableCreationParameters/TableName",
                ),
                _ => return None,
            };
            let input: Value = serde_json::from_slice(&request.body).ok()?;
            let text = |pointer| input.pointer(pointer)?.as_str();
            let is_system = text("/BackupArn").is_some_and(|it| !self.backups.contains_key(it));
            let path = if is_system {
                Some(RecoveryPath::SystemBackup)
            } else {
                path
            };
            Some((
                self.state_for(request.caller, text(pointer)?)?,
                path.map_or(Blamed::LiveTable, Blamed::Path),
            ))
        };
        self.steady(occupied())
    }

    /// Notes that the event of a step has taken place since the last reading of its bystanders.
    pub(super) fn note_bystanders(&mut self, bystanders: &[Bystander], step: &StepId) {
        let tables = self
            .tables
            .iter_mut()
            .filter(|_| step.operation() == "DeleteTable");
        for span in tables.filter_map(|it| it.spans.last_mut()) {
            span.deletions.push(step.clone());
        }
        for (state, suspect) in bystanders {
            if let Some(last) = self.span_mut(*state).and_then(|it| it.readings.last_mut()) {
                last.hand_to(*suspect, step);
            }
        }
    }

    /// The DeleteTable steps that a table has lived through by a state.
    pub fn deletions_in(&self, state: State) -> &[StepId] {
        self.span(state).map_or(&[], |it| &it.deletions)
    }

    /// The state that the table of an earlier one is in now.
    fn current(&self, state: State) -> Option<State> {
        Some(self.tables().nth(state.table)?.0)
    }

    fn steady(&self, bystanders: impl IntoIterator<Item = Bystander>) -> Vec<Bystander> {
        let is_steady = |it: &Bystander| self.readable(it.0).is_some_and(|it| !it.is_unsteady);
        let is_watched = self.reads_first && !self.omits.bystanders;
        let bystanders = bystanders.into_iter();
        bystanders
            .filter(|it| is_watched && is_steady(it))
            .collect()
    }
}

//! The state machine's record of *jobs*: the backups, exports, restores and imports that have started and have not been
//! awaited yet.

use lookback_case_format::program::Call;

use super::MachineState;
use super::tables::{Shape, Snapshot};
use crate::Origin;
use crate::contents::TableContents;
use crate::operation::{Name, Number};

#[derive(Clone)]
pub enum StartedJob {
    Backup(Number),
    Export(Number),
    Restore {
        table: NewTable,
        snapshot: Snapshot,
    },
    Import {
        table: NewTable,
        contents: TableContents,
        /// The steps that wait for its end, and check how it has ended.
        polls: Vec<Call>,
    },
}

/// The table that a restore or an import is making.
#[derive(Clone)]
pub struct NewTable {
    pub full_name: String,
    /// The name by which later operations use the table. `None` if the program only compares its items.
    pub name: Option<Name>,
    pub shape: Shape,
    /// The recovery path and the clause under which wrong items in this table are reported.
    pub origin: Origin,
}

impl StartedJob {
    pub fn new_table(&self) -> Option<&NewTable> {
        match self {
            Self::Backup(_) | Self::Export(_) => None,
            Self::Restore { table, .. } | Self::Import { table, .. } => Some(table),
        }
    }
}

impl MachineState {
    /// Whether a running job is making the table of this full name.
    pub fn is_creating_table(&self, full_name: &str) -> bool {
        let mut tables = self.jobs.iter().filter_map(StartedJob::new_table);
        tables.any(|table| table.full_name == full_name)
    }

    pub fn is_exporting(&self, export: Number) -> bool {
        let mut jobs = self.jobs.iter();
        jobs.any(|job| matches!(job, StartedJob::Export(number) if *number == export))
    }
}

//! Predicts which backups a ListBackups has to return, and which it must not.
//!
//! An *instant* is a time that the program has saved in a variable, identified by its number.

use std::collections::BTreeMap;

use super::MachineState;
use super::backups::{Backup, Existence};
use crate::operation::{Name, Number};
use crate::time::{INSTANT_S, Time};

/// The fields of a ListBackups that select backups. The bounds are instants.
#[derive(Clone, Copy)]
pub struct BackupFilter {
    pub table: Name,
    pub backup_type: Option<&'static str>,
    pub lower_bound: Option<Number>,
    pub upper_bound: Option<Number>,
}

/// The backups about which all correct services agree in one listing.
#[derive(Default)]
pub struct ListedBackups {
    pub included: Vec<Number>,
    /// For each field of the request that excludes a backup which all other fields select, one such backup.
    pub excluded_by: BTreeMap<&'static str, Number>,
    /// A backup that the listing would have if it had not been deleted.
    pub deleted: Option<Number>,
}

/// Whether one time is before another. `None` if they are too close to tell.
pub fn is_before(one: Time, other: Time) -> Option<bool> {
    let distance_s = other.s_min - one.s_min;
    if distance_s.abs() < INSTANT_S {
        return None;
    }
    Some(distance_s > 0)
}

impl MachineState {
    pub fn listed_backups(&self, filter: BackupFilter) -> ListedBackups {
        let mut listed = ListedBackups::default();
        for (number, backup) in self.backups.iter().enumerate() {
            let Some(excluding_fields) = self.fields_that_exclude(backup, filter) else {
                continue;
            };
            match (backup.existence(self.now), excluding_fields.as_slice()) {
                (Existence::Exists, []) => listed.included.push(number),
                (Existence::Exists, [field]) => {
                    listed.excluded_by.insert(*field, number);
                }
                (Existence::Gone, []) if backup.deleted_s.is_some() => {
                    listed.deleted = Some(number);
                }
                _ => {}
            }
        }
        listed
    }

    /// The fields of a request that exclude a backup. `None` if correct services may differ about one of them.
    fn fields_that_exclude(&self, backup: &Backup, filter: BackupFilter) -> Option<Vec<&'static str>> {
        let mut fields = Vec::new();
        if self.table_of(backup.snapshot).name != filter.table {
            fields.push("TableName");
        } else if !self.is_latest_of_its_name(backup.snapshot.table) {
            // Successive tables of one name may or may not share a listing (SURVIVAL-003).
            return None;
        }
        let has_wanted_type = match filter.backup_type {
            Some("ALL") => true,
            Some("SYSTEM") => backup.is_system(),
            _ => !backup.is_system(),
        };
        if !has_wanted_type {
            fields.push("BackupType");
        }
        if let Some(bound) = filter.lower_bound
            && is_before(backup.created, self.instant(bound))?
        {
            fields.push("TimeRangeLowerBound");
        }
        if let Some(bound) = filter.upper_bound
            && is_before(self.instant(bound), backup.created)?
        {
            fields.push("TimeRangeUpperBound");
        }
        Some(fields)
    }

    /// Whether no later table has had the name of the one at this position.
    pub fn is_latest_of_its_name(&self, position: usize) -> bool {
        let mut tables = self.tables.iter().skip(position);
        let name = tables.next().map(|table| table.name);
        tables.all(|later| Some(later.name) != name)
    }
}

//! Generates the backups, exports and imports that a listing needs in order to test its filters and its pages, and then
//! that listing. A filter is tested only if it selects something and excludes something else. `Generator::adder_of`
//! names these generators.

use lookback_machine::Feature;
use lookback_machine::operation::Name;
use lookback_machine::operation::Operation::{Await, DeleteBackup, ListBackups, ListJobs};
use lookback_machine::random::Random;
use lookback_machine::time::INSTANT_S;

use crate::random_program::Generator;

/// With three backups, the bounds around the second exclude one each.
const BACKUP_COUNT: usize = 3;
/// How often they are listed, each time with other filters.
const LISTING_COUNT: usize = 6;
/// With two jobs, a listing can have a second page.
const JOB_COUNT: usize = 2;

impl Generator {
    /// Lists backups that differ in their time, their table and perhaps their type.
    pub(super) fn list_among_backups(&mut self, table: Name) {
        let first_new = self.state().backups.len();
        for _ in 0..BACKUP_COUNT {
            self.save_quiet_instant(INSTANT_S);
            self.take_backup_at_once(table);
        }
        if let Some(other) = self.table_other_than(table) {
            self.take_backup_at_once(other);
        }
        if self.percent_chance_if(Feature::SystemBackups, 70) {
            self.enable_recovery(table);
            self.remove_table(table);
        }
        self.apply(Await);
        for _ in 0..LISTING_COUNT {
            let seed = self.rng.new_seed();
            self.apply_uncounted(&ListBackups { seed });
        }
        // Every later check would restore these backups. The state allows no deletion of a SYSTEM backup, which stays.
        for number in first_new..self.state().backups.len() {
            self.apply_uncounted(&DeleteBackup(number));
        }
    }

    /// Lists the exports of a table, when another table has an export too.
    pub(super) fn list_among_exports(&mut self, table: Name) {
        let mut tables = vec![table; JOB_COUNT];
        if let Some(other) = self.table_other_than(table) {
            self.enable_recovery(other);
            tables.push(other);
        }
        for exported in tables {
            if let Some(export) = self.export_with_token(exported) {
                self.start_export(export);
            }
        }
        self.list_in_small_pages(table);
    }

    pub(super) fn list_among_imports(&mut self, table: Name) {
        for _ in 0..JOB_COUNT {
            let table_name = None;
            if self.start_import(table_name).is_none() {
                return;
            }
        }
        self.list_in_small_pages(table);
    }

    /// Lists the backups, exports and imports, usually in pages so small that a second one is needed.
    fn list_in_small_pages(&mut self, table: Name) {
        self.apply(Await);
        let page_size = self.rng.one_of(&[None, Some(1), Some(1), Some(2)]);
        self.apply(ListJobs { table, page_size });
    }
}

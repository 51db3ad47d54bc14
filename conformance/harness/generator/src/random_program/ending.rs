//! Generates the last steps of a random program: it deletes all tables, and checks that their backups survive.
//! `Plan::script` calls it, except for programs that aim at goals. Two kinds of [`Burst`] have a further check of their
//! own.

use lookback_machine::Feature;
use lookback_machine::operation::Operation::{self, Await, DeleteBackup, Wait};
use lookback_machine::operation::{Number, Overrides, RestoreSource};
use lookback_machine::random::Random;
use lookback_machine::time::{DAY_S, HOUR_S, RETENTION_S};

use super::bursts::Burst;
use super::{Generator, ProgramPlan};

// A check takes one count for two things: the earlier times of each table that it recovers, and the earlier exports
// that it reads again. The checks in this file come after the deletion of the tables, so the count only affects
// exports.
const REREAD_ONE_EXPORT: usize = 1;
const REREAD_NO_EXPORT: usize = 0;

/// Backups are numbered in the order of their creation.
const FIRST_BACKUP: Number = 0;

impl Generator {
    pub fn generate_ending(&mut self, plan: &ProgramPlan) {
        self.delete_all_tables(plan.burst);
        let may_change_capacity = plan.features.contains(&Feature::CapacityChanges);
        match plan.burst {
            None => self.keep_only_latest_system_backups(),
            Some(Burst::LargeItems { .. }) if may_change_capacity => {
                self.restore_with_little_capacity();
            }
            Some(Burst::Writes) => self.check_after_a_year(),
            Some(_) => {}
        }
    }

    /// Deletes the tables, which leaves their SYSTEM backups and must spare all other backups.
    fn delete_all_tables(&mut self, burst: Option<Burst>) {
        // If a burst's items must reach the check, there are no final writes, which could replace them, and no long
        // wait, in which their SYSTEM backup could expire.
        let must_keep_items = burst.is_some_and(Burst::keeps_its_items);
        for table in self.state().table_names() {
            if !must_keep_items {
                self.send_single_writes(table);
            }
            self.remove_table(table);
        }
        if self.rng.chance(40) && !must_keep_items {
            self.wait_for_days();
        }
        self.check_invariant(REREAD_ONE_EXPORT);
    }

    /// Deletes the on-demand backups, and waits until the older SYSTEM backups are due to expire. The latest SYSTEM
    /// backups must still be restorable, unless a shorter recovery period allows them to expire too.
    fn keep_only_latest_system_backups(&mut self) {
        let creations_s = self.system_backup_creations_s();
        let Some(&latest_s) = creations_s.last() else {
            return;
        };
        // The wait below is measured from here. Any time that the deletions take only makes it end later.
        let before_deletions_s = self.state().now.s_min;
        for number in self.state().on_demand_backups() {
            self.apply(DeleteBackup(number));
        }

        // A backup that is over a day older than the latest can expire while the latest is still within its retention.
        let older_s = creations_s.into_iter().rfind(|created_s| created_s + DAY_S < latest_s);
        if let Some(older_s) = older_s {
            // The older backup need not be gone by then, because `Backup::existence` allows a service a day to remove
            // it. The check only demands that the backups which are certain to exist have survived.
            let overdue_s = older_s + RETENTION_S + HOUR_S;
            self.apply(Wait(overdue_s - before_deletions_s));
        }
        self.apply(Operation::check(REREAD_NO_EXPORT));
    }

    /// When each existing SYSTEM backup was created, in seconds from the start of the program. The oldest comes first.
    fn system_backup_creations_s(&self) -> Vec<i64> {
        let mut creations_s = Vec::new();
        for number in self.state().existing_backups() {
            let backup = self.state().backup(number);
            if backup.is_system() {
                creations_s.push(backup.created.s_min);
            }
        }
        creations_s
    }

    /// Restores the first backup into a table without global indexes and with far too little write capacity. A restore
    /// consumes none (clause RESTORE-031), so all items must arrive.
    ///
    /// This follows a [`Burst::LargeItems`], which takes its first backup just after it has written the large items.
    fn restore_with_little_capacity(&mut self) {
        if !self.has(Feature::Overrides) {
            return;
        }
        let overrides = Overrides { global: Some(Vec::new()), provisions: true, ..Overrides::default() };
        let restore = Operation::Restore { source: RestoreSource::Backup(FIRST_BACKUP), name: None, overrides };
        if self.try_apply(restore) {
            self.apply(Await);
        }
    }

    /// Checks that on-demand backups are still restorable after more than a year, because they never expire.
    fn check_after_a_year(&mut self) {
        if self.try_apply(Wait(370 * DAY_S)) {
            self.apply(Operation::check(REREAD_NO_EXPORT));
        }
    }
}

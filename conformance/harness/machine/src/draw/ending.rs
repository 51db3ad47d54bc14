//! Generates the last steps of a random program that aims at no goal: it deletes all tables, and checks that their backups survive.
//!
//! A *burst* is a program with a lot of data, or with every variant of one thing.

use super::bursts::Burst;
use super::{Draw, Drawn, Plan};
use crate::Feature;
use crate::operation::Operation::{self, Await, DeleteBackup, Wait};
use crate::operation::{Overrides, Source};
use crate::time::{DAY_S, HOUR_S, RETENTION_S};

impl Draw {
    pub fn end(&mut self, plan: &Plan) {
        self.delete_all_tables(plan.burst);
        match plan.burst {
            None => self.end_all_but_latest_backups(),
            Some(Burst::Bytes(_)) if plan.features.contains(&Feature::CapacityChanges) => {
                self.restore_with_little_capacity()
            }
            Some(Burst::Writes) => self.check_after_a_year(),
            Some(_) => None,
        };
    }

    /// Deletes the tables, which leaves their SYSTEM backups and must spare all other backups.
    fn delete_all_tables(&mut self, burst: Option<Burst>) {
        // A final write could replace a burst's items, and a long wait could let its SYSTEM backup expire before it is checked.
        let may_lose_items = !burst.is_some_and(Burst::keeps_its_items);
        for table in self.state().table_names() {
            if may_lose_items {
                self.single_writes(table);
            }
            self.remove_table(table);
        }
        if self.chance(40) && may_lose_items {
            self.wait_for_days();
        }
        self.check_invariant(1);
    }

    /// Deletes the on-demand backups, and waits until the older SYSTEM backups expire. The latest SYSTEM backups must still be
    /// restorable.
    fn end_all_but_latest_backups(&mut self) -> Drawn {
        let state = self.state();
        let backups = state
            .existing_backups()
            .into_iter()
            .map(|it| state.backup(it));
        let system_backups = backups.filter(|backup| backup.is_system());
        let mut created_s = system_backups.map(|backup| backup.created.s_min);
        let latest_s = created_s.next_back()?;
        let older_s = created_s.rfind(|older_s| older_s + DAY_S < latest_s);
        let wait_s = older_s.map(|older_s| older_s + RETENTION_S + HOUR_S - state.now.s_min);

        for number in state.on_demand_backups() {
            self.apply(DeleteBackup(number));
        }
        if let Some(wait_s) = wait_s {
            self.apply(Wait(wait_s));
        }
        self.apply(Operation::check(0))
    }

    /// Restores into a table with far too little write capacity. A restore consumes none (RESTORE-031), so all items must arrive.
    fn restore_with_little_capacity(&mut self) -> Drawn {
        self.require(Feature::Overrides)?;
        let overrides = Overrides {
            global: Some(Vec::new()),
            provisions: true,
            ..Overrides::default()
        };
        self.apply(Operation::Restore {
            source: Source::Backup(0),
            name: None,
            overrides,
        })?;
        self.apply(Await)
    }

    /// Checks that on-demand backups are still restorable after more than a year, because they never expire.
    fn check_after_a_year(&mut self) -> Drawn {
        self.apply(Wait(370 * DAY_S))?;
        self.apply(Operation::check(0))
    }
}

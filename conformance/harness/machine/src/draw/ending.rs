//! The end of a program that aims at no goal. Its tables are deleted, and their backups have to outlast that.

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
        // A last write or a long wait could keep the items of a burst from coming back from its SYSTEM backup.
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

    /// Deletes the on-demand backups, and lets the older SYSTEM backups expire. The latest ones must not go with them.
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

    /// A restore consumes no capacity (RESTORE-031), so far too little of it must not cost an item.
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

    /// An on-demand backup never expires.
    fn check_after_a_year(&mut self) -> Drawn {
        self.apply(Wait(370 * DAY_S))?;
        self.apply(Operation::check(0))
    }
}

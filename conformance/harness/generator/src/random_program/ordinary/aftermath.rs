//! The end of an ordinary program. It deletes the tables, lets weeks or years pass, and checks their backups: a SYSTEM
//! backup must last until its expiry and then disappear, and an on-demand backup must never expire.

use std::collections::BTreeSet;

use lookback_machine::operation::Operation::{self, Wait};
use lookback_machine::operation::{Name, Number};
use lookback_machine::random::Random;
use lookback_machine::time::{DAY_S, HOUR_S};

use crate::random_program::Generator;

/// How long before its earliest possible expiry a SYSTEM backup is checked. The state machine relies on such a backup
/// only while it will outlast two more jobs.
const EXPIRY_MARGIN_S: i64 = 3 * HOUR_S;
/// How many of a program's latest SYSTEM backups are checked around their expiry. One earlier backup is checked too.
const FOLLOWED_LATEST_COUNT: usize = 2;
/// A SYSTEM backup that has this long to live outlasts the usual waits around one event.
const LASTING_S: i64 = 10 * DAY_S;
/// How many on-demand backups are restored right after the deletion of the tables.
const RESTORED_COUNT: usize = 3;

/// A time at which a SYSTEM backup is looked for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Visit {
    BeforeExpiry(Number),
    AfterExpiry(Number),
}

impl Generator {
    /// Deletes `table` and all other tables, and checks the backups and exports that they leave behind.
    pub(super) fn generate_aftermath(&mut self, table: Name) {
        let own_backups = self.backups_of(table);
        let backup_count = self.state().backups.len();
        let mut tables = self.state().table_names();
        tables.retain(|&other| other != table);
        if let Some(&neighbour) = tables.first() {
            self.write_any_kind(neighbour);
            self.recover_earlier_instant(neighbour);
        }
        tables.push(table);
        for table in self.rng.shuffled(tables) {
            self.end_life(table);
            if !self.has_lasting_system_backup() {
                // With a short recovery period, the SYSTEM backup may not outlast the waits below.
                self.restore_backups(self.state().system_backups().pop());
            }
            if self.rng.chance(50) {
                self.wait_between(DAY_S, 4 * DAY_S);
            }
        }
        self.reread_an_export();

        // Each job makes the age of a backup less certain, so some programs go straight to the last hours of their
        // SYSTEM backups.
        let waits_for_expiry_first = self.rng.chance(35) && !self.state().has_real_clock();
        if waits_for_expiry_first {
            self.follow_system_backups();
        }
        let mut new_backups = self.state().existing_backups();
        new_backups.retain(|&number| number >= backup_count);
        self.restore_backups(new_backups);
        self.restore_some_backups(RESTORED_COUNT);
        self.look_for_backups();
        let position = self.rng.position_below(own_backups.len());
        self.delete_backup_among(&own_backups, position);
        if self.state().has_real_clock() {
            return;
        }
        if !waits_for_expiry_first {
            self.follow_system_backups();
        }
        self.outlast_table(table);
    }

    /// Whether the latest SYSTEM backup is far from its expiry.
    pub(super) fn has_lasting_system_backup(&self) -> bool {
        let state = self.state();
        let latest = state.system_backups().pop();
        latest.and_then(|it| state.backup(it).remaining_life_s(state.now)) > Some(LASTING_S)
    }

    /// Reads the files of one export again. Later exports and the deletion of its table must not have changed them.
    fn reread_an_export(&mut self) {
        let mut numbers: Vec<Number> = (0..self.state().exports.len()).collect();
        numbers.retain(|&number| self.state().is_export_still_described(number));
        if let Some(number) = self.rng.choose(&numbers) {
            self.machine.read_export(number);
        }
    }

    /// Looks for some SYSTEM backups just before they may expire, and again when they must be gone. The expiry of one
    /// backup must not affect another.
    pub(super) fn follow_system_backups(&mut self) {
        let mut backups: Vec<Number> = (0..self.state().backups.len()).collect();
        backups.retain(|&number| self.state().backup(number).is_system());
        // The latest ones may not have been restored yet.
        let mut followed = backups.split_off(backups.len().saturating_sub(FOLLOWED_LATEST_COUNT));
        followed.extend(self.rng.choose(&backups));
        let mut visits = BTreeSet::new();
        for number in followed {
            visits.insert(Visit::AfterExpiry(number));
            if self.state().has_backup(number) {
                visits.insert(Visit::BeforeExpiry(number));
            }
        }
        while let Some(&visit) = visits.iter().min_by_key(|&&visit| self.until_visit_s(visit)) {
            visits.remove(&visit);
            let seconds = self.until_visit_s(visit);
            if seconds > 0 {
                self.apply(Wait(seconds));
            }
            let (Visit::BeforeExpiry(number) | Visit::AfterExpiry(number)) = visit;
            self.look_for_backup_in_every_way(number);
        }
    }

    fn until_visit_s(&self, visit: Visit) -> i64 {
        let state = self.state();
        match visit {
            Visit::BeforeExpiry(number) => {
                let life_s = state.backup(number).remaining_life_s(state.now);
                life_s.unwrap_or_default() - EXPIRY_MARGIN_S
            }
            Visit::AfterExpiry(number) => state.backup(number).until_gone_s(state.now),
        }
    }

    /// Waits for 40 to 400 days, and checks that an on-demand backup is still there, even if its table's name is
    /// reused.
    fn outlast_table(&mut self, table: Name) {
        let Some(number) = self.rng.choose(&self.state().on_demand_backups()) else {
            return;
        };
        let days = self.rng.one_of(&[40, 100, 400]);
        self.apply(Wait(days * DAY_S));
        if self.rng.chance(50) {
            // A service may delete old data only while it handles other requests.
            self.live_briefly(table, 1);
        }
        self.look_for_backup_in_every_way(number);
        self.restore_some_backups(1);
    }

    /// Creates a table with `item_count` items, perhaps backs it up, and deletes it at once.
    pub(super) fn live_briefly(&mut self, table: Name, item_count: usize) {
        self.create_with_schema(table, 0);
        self.turn_recovery_on(table);
        self.stock(table, item_count);
        if self.rng.chance(50) {
            self.take_backup_at_once(table);
        }
        self.unprotect(table);
        self.apply(Operation::DeleteTable(table));
    }
}

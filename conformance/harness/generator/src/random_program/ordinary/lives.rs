//! The *life* of a table in an ordinary program: its creation, its events (such as a new index), and its deletion.
//!
//! Each event gets one *round*. A *capture* is a backup and a saved time, and is recovered by every recovery path:
//!
//! ```text
//! capture A, write, EVENT, write, capture B, recover A, …, recover B
//! ```
//!
//! So the event comes between a capture and its recovery, between a write and its capture, and before a write. A
//! deleted table is replaced by a *successor*, and its SYSTEM backup is restored after the successor's events.
//! Meanwhile a *neighbour* table has a similar name and the same keys, which exposes a service that mixes tables up.

use lookback_machine::definition::Definition;
use lookback_machine::object::{ImportEncoding, ImportFormat};
use lookback_machine::operation::Operation::{self, Await, Configure, DeleteBackup, DeleteTable, Wait};
use lookback_machine::operation::{Import, Name, Overrides, RestoreSource, Setting};
use lookback_machine::random::Random;
use lookback_machine::time::{BAND_S, DAY_S};
use lookback_machine::{Feature, Known};

use super::captures::Capture;
use super::events::{Copied, Event};
use crate::random_program::Generator;
use crate::random_program::imports::ALL_IN_ONE_OBJECT;

/// How many items a table begins with, and how many its neighbour.
pub(super) const ITEM_COUNT: usize = 7;
const NEIGHBOUR_ITEM_COUNT: usize = 4;

/// How a table is replaced by its successor.
#[derive(Clone, Copy)]
pub(super) enum Succession {
    /// It is deleted, and created again.
    Recreated,
    RecreatedWithOtherKeys,
    /// It is deleted, and restored under the same name.
    RestoredFromBackup,
    RestoredFromSystemBackup,
    Imported,
    /// A copy with another name takes over, and then the table is deleted.
    Moved(Copied),
}

pub(super) const SUCCESSIONS: [Succession; 7] = [
    Succession::Recreated,
    Succession::RestoredFromBackup,
    Succession::Moved(Copied::Instant),
    Succession::RestoredFromSystemBackup,
    Succession::RecreatedWithOtherKeys,
    Succession::Moved(Copied::Backup),
    Succession::Imported,
];

impl Generator {
    /// The first of the program's table names that is not in use.
    pub(super) fn unused_name(&self) -> Name {
        let mut names = self.world.names.iter().copied();
        names.find(|name| !self.state().has_table(name)).known("a free name")
    }

    /// Another table that exists.
    pub(super) fn neighbour_of(&self, table: Name) -> Option<Name> {
        let mut names = self.world.names.iter().copied();
        names.find(|&name| name != table && self.state().has_table(name))
    }

    /// Creates a table with random indexes and settings. `position` selects one of the program's key schemas.
    pub(super) fn create_with_schema(&mut self, name: Name, position: usize) {
        let schema = self.world.key_pools.get(position).known("a key schema").schema.clone();
        let definition = self.any_definition(&schema, self.world.index_percent);
        let creation = self.everyday_creation(name, definition, self.world.rotation + self.state().tables.len() as u64);
        self.apply(creation);
    }

    /// Creates the first table and its neighbour, and returns the name of the first.
    pub(super) fn begin_first_life(&mut self) -> Name {
        let table = self.unused_name();
        self.create_with_schema(table, 0);
        self.create_neighbour(self.unused_name());
        self.fill_and_turn_recovery_on(table, ITEM_COUNT);
        table
    }

    fn create_neighbour(&mut self, name: Name) {
        self.create_with_schema(name, 0);
        if self.rng.chance(70) {
            self.fill_and_turn_recovery_on(name, NEIGHBOUR_ITEM_COUNT);
        } else {
            self.stock(name, NEIGHBOUR_ITEM_COUNT);
        }
        self.apply(Wait(BAND_S));
        self.take_backup_at_once(name);
        self.apply(Wait(BAND_S));
    }

    /// Turns recovery on before, amid or after the first items.
    pub(super) fn fill_and_turn_recovery_on(&mut self, table: Name, count: usize) {
        let early_count = self.rng.one_of(&[0, count / 2, count / 2, count]);
        self.stock(table, early_count);
        if self.rng.chance(50) {
            self.let_time_pass(table);
        }
        self.turn_recovery_on(table);
        if self.rng.chance(50) {
            self.let_time_pass(table);
        }
        self.stock(table, count - early_count);
    }

    /// One round for each event that the program's features allow.
    pub(super) fn live_through(&mut self, table: Name, events: &[Event]) {
        let is_successor = self.state().backups.iter().any(|it| it.is_system());
        let mut previous = self.capture(table);
        for event in events {
            if event.needs.is_some_and(|feature| !self.has(feature)) {
                continue;
            }
            if is_successor && !self.has_lasting_system_backup() {
                // Earlier events have taken weeks, so the latest SYSTEM backup is near or past its expiry. Create
                // another, because this event too must come between a SYSTEM backup and its restore.
                self.live_briefly(self.unused_name(), 1);
            }
            self.write_any_kind(table);
            self.let_time_pass(table);
            (event.generator)(self, table);
            if self.rng.chance(75) {
                self.write_any_kind(table);
            }
            if self.rng.chance(50) {
                self.let_time_pass(table);
            }
            let capture = self.capture(table);
            self.recover_after_event(previous, capture);
            previous = capture;
        }
        if let Some(capture) = previous {
            self.write_any_kind(table);
            self.let_time_pass(table);
            self.recover_capture(capture);
        }
        self.recover_earlier_instant(table);
    }

    fn recover_after_event(&mut self, before: Option<Capture>, after: Option<Capture>) {
        if let Some(capture) = before {
            self.recover_capture(capture);
        }
        if let Some(capture) = after
            && self.rng.chance(35)
        {
            self.recover_latest(capture);
        }
        // The backups of deleted tables must survive the event too.
        let state = self.state();
        let mut orphans = state.on_demand_backups();
        orphans.retain(|&it| state.table_of(state.backup(it).snapshot).deleted_s.is_some());
        let mut backups = Vec::from_iter(state.system_backups().pop());
        backups.extend(self.perhaps_one_of(50, &orphans));
        self.restore_backups(backups);
    }

    /// Deletes a table: right after a write, after an idle time, or while a backup of it is being taken.
    pub(super) fn end_life(&mut self, table: Name) {
        self.unprotect(table);
        self.write_any_kind(table);
        match self.rng.below(6) {
            0 => self.let_time_pass(table),
            1 => {
                self.apply(Wait(BAND_S));
                self.take_backup_at_once(table);
            }
            _ => {}
        }
        self.apply(DeleteTable(table));
    }

    /// Deletes a table, and returns its successor, which is ready for its first round. If the program lacks the
    /// features or the time for this kind of succession, the successor is a new table of the same name.
    pub(super) fn succeed(&mut self, table: Name, succession: Succession) -> Name {
        let own_backups = self.backups_of(table);
        let mut successor = table;
        if let Succession::Moved(copied) = succession
            && let Some(copy) = self.make_copy(table, copied)
        {
            successor = copy;
        }
        let backup_count = self.state().backups.len();
        self.end_life(table);
        let mut new_system_backups = self.state().system_backups();
        new_system_backups.retain(|&number| number >= backup_count);
        if self.rng.chance(50) {
            self.let_time_pass(table);
        }
        let source = match succession {
            Succession::RestoredFromBackup => self.rng.choose(&own_backups),
            Succession::RestoredFromSystemBackup => new_system_backups.last().copied(),
            _ => None,
        };
        if let Some(number) = source {
            self.restore_as(table, RestoreSource::Backup(number));
        } else if matches!(succession, Succession::Imported) {
            self.import_as(table);
        }
        self.settle_in(successor, succession);
        self.restore_backups(new_system_backups.into_iter().chain(own_backups.last().copied()));
        // A copy must not depend on the backup that it was made from.
        if let Some(number) = source
            && self.rng.chance(50)
        {
            self.apply(DeleteBackup(number));
        }
        successor
    }

    /// Turns recovery on for a successor, which is first created and filled unless it is a copy.
    fn settle_in(&mut self, table: Name, succession: Succession) {
        if self.state().has_table(table) {
            self.turn_recovery_on(table);
            if matches!(succession, Succession::Imported) {
                self.stock(table, NEIGHBOUR_ITEM_COUNT);
            }
            return;
        }
        let has_other_keys = matches!(succession, Succession::RecreatedWithOtherKeys);
        self.create_with_schema(table, usize::from(has_other_keys));
        self.fill_and_turn_recovery_on(table, ITEM_COUNT - 2);
    }

    pub(super) fn restore_as(&mut self, name: Name, source: RestoreSource) -> bool {
        let is_started =
            self.try_apply(Operation::Restore { source, name: Some(name), overrides: Overrides::default() });
        self.apply(Await);
        is_started
    }

    fn import_as(&mut self, name: Name) {
        let pool = self.world.key_pools.first().known("a key schema").clone();
        // Ordinary programs do not test imports, so the items are plain enough not to make an import fail.
        let items = self.numbered_items(&pool.schema, ITEM_COUNT as u64, ITEM_COUNT as u64);
        let encoding = ImportEncoding::uncompressed(ImportFormat::Json);
        if let Some(files) = self.upload_items(encoding, &items, ALL_IN_ONE_OBJECT) {
            let import = Import { name: Some(name), ..Import::plain(files, Definition::of(&pool.schema)) };
            self.apply_all([Operation::Import(import), Await]);
        }
    }

    /// Restores a new capture of a table under another name, after a write that the copy must lack.
    fn make_copy(&mut self, table: Name, copied: Copied) -> Option<Name> {
        if matches!(copied, Copied::Instant) && !self.has(Feature::PointInTime) {
            return None;
        }
        let source = self.capture(table)?.source(copied)?;
        self.write_any_kind(table);
        let copy = self.unused_name();
        self.restore_as(copy, source).then_some(copy)
    }

    /// Restores a copy of the table, writes to the copy, and deletes it. The source table and its captures must not
    /// change.
    pub(super) fn use_and_delete_copy(&mut self, table: Name, copied: Copied) {
        let (instant, backup) = (self.state().next_instant(), self.state().backups.len());
        let Some(copy) = self.make_copy(table, copied) else {
            return;
        };
        self.turn_recovery_on(copy);
        for _ in 0..4 {
            self.write_any_kind(copy);
        }
        self.write_any_kind(table);
        self.capture_and_recover(copy);
        self.end_life(copy);
        let backup = self.has(Feature::Backups).then_some(backup);
        self.recover_capture(Capture { table, instant, backup });
        // The name is free again, and a second copy must not get the items of the first.
        if let Some(source) = (Capture { table, instant, backup }).source(copied)
            && self.restore_as(copy, source)
        {
            self.apply(DeleteTable(copy));
        }
    }

    pub(super) fn replace_neighbour(&mut self, table: Name) {
        if let Some(neighbour) = self.neighbour_of(table) {
            self.end_life(neighbour);
            if !self.state().has_table(neighbour) {
                self.create_neighbour(neighbour);
            }
        }
    }

    /// Gives the neighbour a recovery period of one day, waits for longer, turns its recovery off, and deletes its
    /// backups. None of that may affect `table`.
    pub(super) fn reconfigure_neighbour(&mut self, table: Name) {
        let Some(neighbour) = self.neighbour_of(table) else {
            return;
        };
        self.turn_recovery_on(neighbour);
        if self.has(Feature::RecoveryPeriods) && self.state().window(neighbour).is_some() {
            self.set_recovery_period(neighbour, 1);
            self.wait_between(DAY_S, 2 * DAY_S);
            self.write_any_kind(neighbour);
        }
        self.apply(Configure(neighbour, Setting::NoRecovery));
        self.apply_all(self.backups_of(neighbour).into_iter().map(DeleteBackup));
    }
}

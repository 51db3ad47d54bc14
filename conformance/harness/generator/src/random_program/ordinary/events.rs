//! The *events* of ordinary programs: things that may happen between a write and its recovery, such as adding an index,
//! deleting another backup, or waiting for a month. No event may change the items that an earlier backup or saved time
//! (a *capture*) returns.
//!
//! Each event is one row of [`EVENTS`], and the module `lives` combines it with every recovery path. A table's
//! *neighbour* is another table of the same program.

use lookback_case_format::case::step::OtherCaller;
use lookback_findings::json::Json;
use lookback_machine::attribute::{Scalar, with_attributes};
use lookback_machine::definition::{CAPACITY_UNITS, Definition, GLOBAL_INDEXES};
use lookback_machine::operation::Operation::{
    self, Await, Configure, DeleteBackup, LookForBackup, Namesake, StrayExport, Wait,
};
use lookback_machine::operation::{ExportScope, Lookup, Name, Number, Overrides, RestoreSource, Setting};
use lookback_machine::random::Random;
use lookback_machine::state::expiry::{EXPIRES, Spelling};
use lookback_machine::time::{BAND_S, DAY_S, INSTANT_S};
use lookback_machine::write::{ItemAction, ItemWrite, Route};
use lookback_machine::{Feature, Item};

use super::captures::Capture;
use crate::random_program::settings::STREAM_VIEWS;
use crate::random_program::{AddOperations, Generator, everyday};

/// A time to live that no program reaches.
const DISTANT_EXPIRY_S: i64 = 3_000 * DAY_S;

const GROWN_ITEM_COUNT: u64 = 105;
/// More changes than a batch may have.
const LARGE_TRANSACTION_SIZE: usize = 30;

#[derive(Clone, Copy)]
pub(super) struct Event {
    /// The feature without which the event is skipped.
    pub needs: Option<Feature>,
    pub generator: AddOperations,
    /// Whether DynamoDB finishes the event in seconds. A restore, an export and a change of an index take minutes.
    pub is_quick: bool,
}

const fn always(generator: AddOperations) -> Event {
    Event { needs: None, generator, is_quick: false }
}

const fn with(feature: Feature, generator: AddOperations) -> Event {
    let needs = Some(feature);
    Event { needs, generator, is_quick: false }
}

const fn quick(event: Event) -> Event {
    Event { is_quick: true, ..event }
}

#[rustfmt::skip]
pub(super) const EVENTS: [Event; 46] = [
    // Settings of the table.
    with(Feature::Streams, Generator::toggle_stream),
    with(Feature::IndexChanges, Generator::add_global_index),
    with(Feature::IndexChanges, Generator::remove_global_index),
    with(Feature::CapacityChanges, Generator::change_billing_mode),
    with(Feature::CapacityChanges, Generator::raise_capacity),
    with(Feature::InitialSettings, |generator, table| generator.change_table_field(table, "TableClass")),
    with(Feature::InitialSettings, |generator, table| generator.change_table_field(table, "SSESpecification")),
    with(Feature::InitialSettings, |generator, table| generator.change_table_field(table, "OnDemandThroughput")),
    quick(with(Feature::Tags, |generator, table| generator.apply_all(vec![Configure(table, Setting::ToggleTag); 2]))),
    quick(with(Feature::ProtectedTables, Generator::protect_and_try_to_delete)),
    quick(with(Feature::TimeToLive, Generator::set_distant_time_to_live)),
    // Its recovery window.
    quick(always(Generator::turn_recovery_on)),
    always(Generator::turn_recovery_off_and_on),
    quick(with(Feature::RecoveryPeriods, Generator::set_same_period)),
    with(Feature::RecoveryPeriods, Generator::shorten_period_and_use_it),
    with(Feature::RecoveryPeriods, Generator::shorten_and_lengthen_period),
    with(Feature::RecoveryPeriods, Generator::outgrow_and_lengthen_period),
    always(Generator::recover_both_reported_ends),
    always(Generator::recover_just_inside_window),
    always(Generator::outgrow_window),
    always(Generator::recover_close_instants),
    // Its items.
    always(Generator::put_every_value),
    quick(always(Generator::empty_table)),
    quick(always(Generator::grow_and_shrink)),
    quick(always(Generator::race_on_new_item)),
    // Backups and other jobs.
    with(Feature::Backups, |generator, table| generator.delete_backup_at(table, Place::Oldest)),
    with(Feature::Backups, |generator, table| generator.delete_backup_at(table, Place::Middle)),
    with(Feature::Backups, |generator, table| generator.delete_backup_at(table, Place::Newest)),
    with(Feature::IndexChanges, Generator::back_up_while_indexes_change),
    with(Feature::Streams, Generator::back_up_while_stream_changes),
    always(Generator::run_jobs_of_two_tables),
    always(Generator::run_jobs_twice),
    always(Generator::write_during_jobs),
    quick(always(|generator, _| generator.look_for_backups())),
    with(Feature::Overrides, Generator::restore_with_overrides),
    with(Feature::Exports, |generator, table| generator.apply(StrayExport(table))),
    with(Feature::Exports, Generator::export_daily_with_one_token),
    with(Feature::Exports, Generator::export_minutes_apart),
    // Other tables.
    with(Feature::Backups, |generator, table| generator.use_and_delete_copy(table, Copied::Backup)),
    with(Feature::PointInTime, |generator, table| generator.use_and_delete_copy(table, Copied::Instant)),
    always(Generator::replace_neighbour),
    always(Generator::reconfigure_neighbour),
    with(Feature::OtherRegions, |generator, table| generator.apply(Namesake(table, OtherCaller::OtherRegion))),
    with(Feature::OtherAccounts, |generator, table| generator.apply(Namesake(table, OtherCaller::OtherAccount))),
    // Time.
    always(|generator, _| generator.wait_between(DAY_S, 3 * DAY_S)),
    always(|generator, _| generator.wait_between(7 * DAY_S, 30 * DAY_S)),
];

/// The place of a backup among those of its table.
#[derive(Clone, Copy)]
enum Place {
    Oldest,
    Middle,
    Newest,
}

/// Whether a table is restored from the backup of a capture, or from its saved time.
#[derive(Clone, Copy)]
pub(super) enum Copied {
    Backup,
    Instant,
}

impl Capture {
    pub(super) fn source(self, copied: Copied) -> Option<RestoreSource> {
        let Self { table, instant, backup } = self;
        match copied {
            Copied::Backup => backup.map(RestoreSource::Backup),
            Copied::Instant => Some(RestoreSource::Instant { table, instant }),
        }
    }
}

impl Generator {
    pub(super) fn wait_between(&mut self, seconds_min: i64, seconds_max: i64) {
        let seconds = self.rng.between(seconds_min.unsigned_abs(), seconds_max.unsigned_abs());
        self.apply(Wait(seconds.cast_signed()));
    }

    /// Changes a setting, now and then while other clients write.
    pub(super) fn configure(&mut self, table: Name, setting: Setting) {
        let mut change = Configure(table, setting);
        if self.rng.chance(20) {
            change = self.amid_writes(table, change);
        }
        self.apply(change);
    }

    fn toggle_stream(&mut self, table: Name) {
        let view = self.rng.one_of(&STREAM_VIEWS);
        for _ in 0..self.rng.between(1, 2) {
            self.configure(table, Setting::ToggleStream(view));
        }
    }

    /// The names of the global indexes that a table has, or of those that it lacks.
    fn global_index_names(&self, table: Name, are_present: bool) -> Vec<&'static str> {
        let Some(table) = self.state().table(table) else {
            return Vec::new();
        };
        let has_index = |name| table.definition().indexes.iter().any(|it| it.name == name);
        let names = GLOBAL_INDEXES.into_iter();
        names.filter(|&name| has_index(name) == are_present).collect()
    }

    /// Deletes a global index if `is_present`, and otherwise creates one. If there is none to change, it first does the
    /// opposite.
    fn toggle_global_index(&mut self, table: Name, is_present: bool) {
        let mut names = self.global_index_names(table, is_present);
        let count = if names.is_empty() { 2 } else { 1 };
        names.extend(GLOBAL_INDEXES);
        let (Some(&name), Some(table_state)) = (names.first(), self.state().table(table)) else {
            return;
        };
        let definition = table_state.definition().clone();
        for _ in 0..count {
            let index = self.global_index(name, &definition);
            let defines_only_own_keys = false;
            self.apply(Configure(table, Setting::ToggleIndex { index, defines_only_own_keys }));
        }
    }

    /// The table, or its neighbour if the indexes and the capacity of the table are not known well enough to change
    /// them.
    pub(super) fn reshapable(&self, table: Name) -> Name {
        let is_known = self.state().table(table).is_some_and(|it| it.shape.is_complete);
        self.neighbour_of(table).filter(|_| !is_known).unwrap_or(table)
    }

    fn add_global_index(&mut self, table: Name) {
        self.toggle_global_index(self.reshapable(table), false);
    }

    fn remove_global_index(&mut self, table: Name) {
        self.toggle_global_index(self.reshapable(table), true);
    }

    fn change_billing_mode(&mut self, table: Name) {
        let table = self.reshapable(table);
        if let Some(mut definition) = self.state().table(table).map(|it| it.definition().clone()) {
            self.switch_billing_mode(&mut definition);
            self.configure(table, Setting::Capacity(definition));
        }
    }

    fn is_provisioned(&self, table: Name) -> bool {
        self.state().table(table).is_some_and(|it| it.definition().is_provisioned())
    }

    fn raise_capacity(&mut self, table: Name) {
        let table = self.reshapable(table);
        if !self.is_provisioned(table) {
            self.change_billing_mode(table);
        }
        if let Some(mut definition) = self.state().table(table).map(|it| it.definition().clone())
            && let Some(units) = &mut definition.capacity_units
        {
            *units += CAPACITY_UNITS / 10;
            self.configure(table, Setting::Capacity(definition));
        }
    }

    fn change_table_field(&mut self, table: Name, field: &str) {
        if field == "OnDemandThroughput" && self.is_provisioned(table) {
            self.change_billing_mode(table);
        }
        // `CapacityChanges` shows that the service has UpdateTable at all. The service may still reject this field.
        if !self.has(Feature::CapacityChanges) {
            return;
        }
        let mut changes = self.changes_of_fields(table).into_iter().flatten();
        if let Some(change) = changes.find(|change| change.has(field)) {
            self.configure(table, Setting::Field(change));
        }
    }

    /// Tries to delete a protected table. The rejected request must not have removed any data.
    fn protect_and_try_to_delete(&mut self, table: Name) {
        if !self.is_protected(table) {
            self.apply(Configure(table, Setting::ToggleProtection));
        }
        if self.is_protected(table) {
            self.apply(Operation::DeleteTable(table));
        }
    }

    /// Puts a new item whose time to live is `ahead_s` from now, and returns its key.
    pub(super) fn put_expiring_item(&mut self, table: Name, ahead_s: i64) -> Option<Item> {
        let key = self.new_key(table)?;
        let time = Spelling::WHOLE.text(self.state().expiries.len());
        self.apply(Operation::define_expiry(ahead_s));
        let item = with_attributes(&self.any_item(&key), [(EXPIRES, Scalar::N.value(&time))]);
        self.apply(Operation::single_write(table, ItemAction::Put(item)));
        Some(key)
    }

    fn set_distant_time_to_live(&mut self, table: Name) {
        self.put_expiring_item(table, DISTANT_EXPIRY_S);
        self.toggle_time_to_live(table);
        if self.rng.chance(30) {
            self.toggle_time_to_live(table);
        }
    }

    /// Restores times that are seconds apart, and exports times that are minutes apart. Each has another version of one
    /// item.
    fn recover_close_instants(&mut self, table: Name) {
        for (feature, margin_s) in [(Feature::PointInTime, INSTANT_S), (Feature::Exports, BAND_S)] {
            if !self.has(feature) || !self.state().can_wait(DAY_S) {
                continue;
            }
            let first = self.state().next_instant();
            for _ in 0..3 {
                self.rewrite_hot_item(table);
                self.apply_all(Operation::quiet_instant(margin_s));
            }
            self.rewrite_hot_item(table);
            // A store may keep only recent history in full.
            self.wait_between(DAY_S, 2 * DAY_S);
            self.write_any_kind(table);
            let mut jobs = Vec::new();
            for instant in first..first + 3 {
                jobs.extend(match feature {
                    Feature::Exports => self.export_of(table, ExportScope::Instant(instant)),
                    _ => self.restore_of(RestoreSource::Instant { table, instant }),
                });
            }
            self.run_jobs(jobs);
        }
    }

    /// Puts every everyday attribute value, so that the next capture holds them all, and exports them in both formats.
    fn put_every_value(&mut self, table: Name) {
        let mut puts = Vec::new();
        for mut item in everyday::every_value() {
            if let Some(key) = self.new_key(table) {
                item.extend(key);
                puts.push(ItemAction::Put(item));
            }
        }
        self.send_batches(table, &puts);
        self.export_as_json_and_ion(table);
    }

    fn empty_table(&mut self, table: Name) {
        let keys = self.filled_keys(table);
        let deletions: Vec<ItemAction> = keys.iter().cloned().map(ItemAction::Delete).collect();
        self.send_batches(table, &deletions);
        self.capture_and_recover(table);
        self.stock(table, keys.len());
    }

    /// Adds more items than a small page holds, and deletes them again, some in one large transaction.
    fn grow_and_shrink(&mut self, table: Name) {
        // A provisioned table would throttle these writes.
        let Some(schema) = self.schema_of(table).filter(|_| !self.is_provisioned(table)) else {
            return;
        };
        let items = self.numbered_items(&schema, GROWN_ITEM_COUNT, GROWN_ITEM_COUNT);
        let keys = items.iter().filter_map(|item| Definition::of(&schema).key(item));
        let mut deletions: Vec<ItemAction> = keys.map(ItemAction::Delete).collect();
        self.put_all(table, items);
        self.capture_and_recover(table);
        if self.has(Feature::Transactions) {
            let changes = deletions.drain(..LARGE_TRANSACTION_SIZE);
            self.apply(Operation::Write(ItemWrite::new(Route::TRANSACTION, table, changes)));
        }
        self.send_batches(table, &deletions);
    }

    fn race_on_new_item(&mut self, table: Name) {
        if let Some(key) = self.new_key(table) {
            let item = self.any_item(&key);
            let client_count = 3;
            self.apply(Operation::Race { table, item, client_count });
        }
    }

    /// The on-demand backups of the table that has this name now, oldest first.
    pub(super) fn backups_of(&self, table: Name) -> Vec<Number> {
        let state = self.state();
        let position = state.positions.get(table).copied();
        let mut backups = state.on_demand_backups();
        backups.retain(|&number| Some(state.backup(number).snapshot.table) == position);
        backups
    }

    /// Deletes one of at least three backups, and restores the backups before and after it. A store may keep a backup
    /// as a difference from another, or let backups share unchanged items.
    fn delete_backup_at(&mut self, table: Name, place: Place) {
        // Two new backups suffice: the recovery after this event restores the one before them, unless that is deleted.
        for _ in 0..2 {
            if self.rng.chance(80) {
                self.write_any_kind(table);
                self.write_any_kind(table);
            }
            if self.capture(table).is_none() {
                self.take_backup_at_once(table);
            }
        }
        let backups = self.backups_of(table);
        let position = match place {
            Place::Oldest => 0,
            Place::Middle => backups.len().saturating_sub(2),
            Place::Newest => backups.len().saturating_sub(1),
        };
        self.delete_backup_among(&backups, position);
    }

    /// Deletes the backup at a position of the list, and restores its neighbours there.
    pub(super) fn delete_backup_among(&mut self, backups: &[Number], position: usize) {
        if let Some(&number) = backups.get(position) {
            self.apply(DeleteBackup(number));
            let adjacent = backups.iter().skip(position.saturating_sub(1)).take(3);
            self.restore_backups(adjacent.copied().filter(|&other| other != number));
        }
    }

    /// Describes and lists the latest backup of each type. A service may delete old data during such a call.
    pub(super) fn look_for_backups(&mut self) {
        self.apply(Await);
        let latest = [self.state().on_demand_backups().pop(), self.state().system_backups().pop()];
        for number in latest.into_iter().flatten() {
            let listing = self.any_listing();
            self.apply_all([listing, Lookup::Describe].map(|it| LookForBackup(number, it)));
        }
    }

    /// Sends the same export twice with a write in between, as soon as the second is certain to hold that write.
    fn export_minutes_apart(&mut self, table: Name) {
        let Some(export) = self.export_of(table, ExportScope::Present) else {
            return;
        };
        for _ in 0..2 {
            self.write_any_kind(table);
            if self.try_apply(Wait(BAND_S)) {
                self.apply_all([export.clone(), Wait(BAND_S)]);
            }
        }
    }

    /// A scheduled job sends the same request every day. By then its token has expired, so each is a new export.
    fn export_daily_with_one_token(&mut self, table: Name) {
        if self.try_apply(Wait(BAND_S))
            && let Some(export) = self.export_with_token(table)
            && let Some(token) = self.start_export(export)
        {
            self.apply(Wait(BAND_S));
            self.write_each_basic_change(table);
            self.apply_all([Wait(DAY_S), Operation::Repeat(token), Wait(BAND_S)]);
        }
    }

    fn restore_with_overrides(&mut self, table: Name) {
        let Some(capture) = self.capture(table) else {
            return;
        };
        let mut sources = Vec::from_iter(capture.source(Copied::Backup));
        if self.has(Feature::PointInTime) {
            sources.extend(capture.source(Copied::Instant));
        }
        for source in sources {
            let overrides =
                Overrides { global: Some(self.rng.sample(GLOBAL_INDEXES.to_vec(), 1)), ..Overrides::default() };
            let name = None;
            self.apply_all([Operation::Restore { source, name, overrides }, Await]);
        }
        // The overrides must not have changed what was captured.
        self.recover_capture(capture);
    }
}

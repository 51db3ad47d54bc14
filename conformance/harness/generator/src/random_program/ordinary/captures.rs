//! Takes the *captures* of an ordinary program, recovers them, and lets time pass between them.
//!
//! A capture is a state of a table that every recovery path must return exactly:
//!
//! ```text
//! write, wait 61 s, save the time and CreateBackup, wait 61 s, write
//! ```
//!
//! The waits (`BAND_S`) are needed because a backup or an export may be up to a minute older or newer than its time.
//! The saved time, an *instant*, is later used for point-in-time restores and exports.

use lookback_machine::Feature;
use lookback_machine::object::ImportFormat;
use lookback_machine::operation::Operation::{self, Await, AwaitRestorable, LookForBackup, SaveInstant, Wait};
use lookback_machine::operation::{ExportScope, Lookup, Name, Number, RestoreSource, WindowEnd};
use lookback_machine::random::Random;
use lookback_machine::time::{BAND_S, DAY_S};

use crate::random_program::Generator;

/// The longest of the usual gaps between two things that a program does.
const GAP_S_MAX: i64 = 21 * DAY_S;
/// A usual gap is at most the time for which the latest capture stays recoverable, divided by this number.
const GAPS_PER_LIFETIME: i64 = 5;

#[derive(Clone, Copy)]
pub(super) struct Capture {
    pub table: Name,
    pub instant: Number,
    pub backup: Option<Number>,
}

impl Generator {
    /// A duration up to `seconds_max`. Each order of magnitude is as likely as any other.
    pub(super) fn any_duration_s(&mut self, seconds_max: i64) -> i64 {
        let seconds_max = seconds_max.max(1).unsigned_abs();
        let magnitude = 1 << self.rng.between(0, seconds_max.ilog2().into());
        let seconds = self.rng.between(magnitude, seconds_max.min(2 * magnitude - 1));
        seconds.cast_signed()
    }

    /// Waits for seconds or for weeks, but not so long that the latest capture of the table or the latest SYSTEM backup
    /// is lost.
    pub(super) fn let_time_pass(&mut self, table: Name) {
        let state = self.state();
        let in_window_s = state.window(table).map(|window| {
            let latest = window.instants.last().map_or(state.now, |&it| state.instant(it));
            window.period_days * DAY_S - (state.now.s_max - latest.s_max)
        });
        let latest_backup = state.system_backups().pop();
        let backup_life_s = latest_backup.and_then(|it| state.backup(it).remaining_life_s(state.now));
        let lifetime_s = in_window_s.into_iter().chain(backup_life_s).min();
        let seconds_max = lifetime_s.map_or(GAP_S_MAX, |it| it / GAPS_PER_LIFETIME);
        let seconds = self.any_duration_s(seconds_max);
        self.apply(Wait(seconds));
    }

    /// `None` if the table does not exist, or if there is no time for the waits.
    pub(super) fn capture(&mut self, table: Name) -> Option<Capture> {
        if !self.state().has_table(table) || !self.state().can_wait(2 * BAND_S) {
            return None;
        }
        self.apply(Wait(BAND_S));
        let instant = self.state().next_instant();
        self.apply(SaveInstant);
        let number = self.state().backups.len();
        let backup = self.take_backup_at_once(table).then_some(number);
        let end_s = self.state().now.s_min + BAND_S;
        if self.state().has_real_clock() {
            // There will be no time for a later export to wait until the saved time is restorable.
            self.start_export_of(table, ExportScope::Present);
            if self.has(Feature::NoLag) {
                self.apply(AwaitRestorable);
            }
        }
        self.machine.wait_after(Some(end_s), 0);
        Some(Capture { table, instant, backup })
    }

    /// Takes a capture, and recovers it at once.
    pub(super) fn capture_and_recover(&mut self, table: Name) {
        if let Some(capture) = self.capture(table) {
            self.recover_latest(capture);
        }
    }

    /// Starts to recover a capture by every recovery path that can still bring it back.
    pub(super) fn start_recoveries(&mut self, capture: Capture) {
        for job in self.recoveries_of(capture) {
            self.apply(job);
        }
    }

    pub(super) fn recover_capture(&mut self, capture: Capture) {
        let jobs = self.recoveries_of(capture);
        self.run_jobs(jobs);
    }

    fn recoveries_of(&mut self, capture: Capture) -> Vec<Operation> {
        let Capture { table, instant, backup } = capture;
        let mut jobs = Vec::new();
        jobs.extend(backup.map(|number| Operation::restore(RestoreSource::Backup(number))));
        jobs.extend(self.restore_of(RestoreSource::Instant { table, instant }));
        jobs.extend(self.export_of(table, ExportScope::Instant(instant)));
        // A wait between two jobs would keep them from overlapping.
        if jobs.len() > usize::from(backup.is_some()) {
            self.machine.await_instant(table, instant);
        }
        jobs
    }

    /// Recovers a capture that no write has followed. The restore and the export name no time, and so get the latest
    /// state.
    pub(super) fn recover_latest(&mut self, capture: Capture) {
        let table = capture.table;
        let mut jobs = Vec::new();
        jobs.extend(capture.backup.map(|it| Operation::restore(RestoreSource::Backup(it))));
        jobs.extend(self.export_of(table, ExportScope::Present));
        if let Some(restore) = self.restore_of(RestoreSource::Latest(table)) {
            self.machine.await_instant(table, capture.instant);
            jobs.push(restore);
        }
        self.run_jobs(jobs);
    }

    /// Runs the jobs in random order, either side by side or one after the other.
    pub(super) fn run_jobs(&mut self, jobs: Vec<Operation>) {
        let are_concurrent = self.rng.chance(40);
        for job in self.rng.shuffled(jobs) {
            self.apply(job);
            if !are_concurrent {
                self.apply(Await);
            }
        }
        self.apply(Await);
    }

    /// A restore to a point in time, if the program uses that recovery path.
    pub(super) fn restore_of(&self, source: RestoreSource) -> Option<Operation> {
        self.has(Feature::PointInTime).then(|| Operation::restore(source))
    }

    /// An export, if the program uses that recovery path.
    pub(super) fn export_of(&mut self, table: Name, scope: ExportScope) -> Option<Operation> {
        let is_possible = self.has(Feature::Exports) && self.state().window(table).is_some();
        is_possible.then(|| Operation::Export(self.any_export(table, scope)))
    }

    pub(super) fn start_export_of(&mut self, table: Name, scope: ExportScope) {
        let export = self.export_of(table, scope);
        self.apply_all(export);
    }

    /// Restores and exports one of the saved times in a table's window: the oldest, or any.
    pub(super) fn recover_earlier_instant(&mut self, table: Name) {
        let Some(window) = self.state().window(table) else {
            return;
        };
        let mut instants = window.instants.clone();
        if self.rng.chance(50) {
            instants.truncate(1);
        }
        if let Some(instant) = self.rng.choose(&instants) {
            let backup = None;
            self.recover_capture(Capture { table, instant, backup });
        }
    }

    /// Restores and exports the earliest or latest restorable time, as the service reports it.
    pub(super) fn recover_reported_end(&mut self, table: Name, end: WindowEnd) {
        let mut formats = Vec::new();
        if self.has(Feature::PointInTime) {
            formats.push(None);
        }
        if self.has(Feature::Exports) {
            formats.push(Some(ImportFormat::Json));
        }
        for format in self.rng.shuffled(formats) {
            self.apply(Operation::RecoverWindowEnd { table, end, format });
        }
    }

    pub(super) fn restore_backups(&mut self, numbers: impl IntoIterator<Item = Number>) {
        let restore = |number| Operation::restore(RestoreSource::Backup(number));
        let jobs: Vec<Operation> = numbers.into_iter().map(restore).collect();
        // An account may run only a few restores at once.
        for batch in jobs.chunks(3) {
            self.run_jobs(batch.to_vec());
        }
    }

    /// Restores up to `count` of the on-demand backups.
    pub(super) fn restore_some_backups(&mut self, count: usize) {
        let backups = self.state().on_demand_backups();
        let sample = self.rng.sample(backups, count);
        self.restore_backups(sample);
    }

    /// Describes, lists and restores a backup, in random order.
    pub(super) fn look_for_backup_in_every_way(&mut self, number: Number) {
        let lookups = vec![Lookup::Describe, self.any_listing(), Lookup::Restore];
        for lookup in self.rng.shuffled(lookups) {
            self.apply(LookForBackup(number, lookup));
        }
    }

    pub(super) fn any_listing(&mut self) -> Lookup {
        // On a real clock, other programs share the service, and may delete the backup at which a page ends.
        let is_alone = !self.state().has_real_clock();
        Lookup::List { names_table: self.rng.chance(60), has_limit: self.rng.chance(50) && is_alone }
    }
}

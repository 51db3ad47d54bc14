//! The part of the invariant that is about the past of a table: restores to a point in time, and full and incremental
//! exports.
//!
//! An *instant* is a time that the program has saved. The *period* of an incremental export lies between two of them.

use lookback_case_format::case::ExportStep;
use lookback_case_format::program::Action;
use lookback_traffic::rng::SeededRng;
use serde_json::json;

use crate::apply::ItemsCheck;
use crate::operation::{Export, ExportScope, Name, Number, Operation, RestoreSource};
use crate::random::Random;
use crate::step::{define, read_export_files, variable};
use crate::time::{BAND_S, INSTANT_S};
use crate::{Feature, Machine, Path};

/// How often an incremental export leaves the end of its period to the service.
const OPEN_END_PERCENT: u32 = 40;

impl Machine {
    /// Restores and exports the latest state of a table, and about `count` earlier ones. Earlier instants come first,
    /// because time passes with each job, and they are the first to leave the table's recovery window.
    ///
    /// With a `count` of 3 on a movable clock, it makes up to 4 restores, 3 full exports, and incremental exports of 4
    /// periods.
    pub(super) fn check_past(&mut self, rng: &mut SeededRng, name: Name, count: usize) {
        let Some(window) = self.state.window(name) else {
            return;
        };
        let last = window.instants.last().copied();
        if self.has(Feature::PointInTime) {
            self.check_restores(rng, name, last, count);
        }
        if self.has(Feature::Exports) {
            let earlier_export_count = count.div_ceil(2);
            self.check_full_exports(rng, name, last, earlier_export_count);
        }
        if self.has(Feature::IncrementalExports) {
            // One period is among those that end last, and `count` others are random.
            let period_count = count + 1;
            for export in self.state.any_periods(rng, name, period_count) {
                self.check_incremental_export(rng, export);
            }
        }
    }

    /// Restores `count` earlier instants, and then the `last` one or the latest restorable time. On a real clock, it
    /// may restore both.
    fn check_restores(&mut self, rng: &mut SeededRng, table: Name, last: Option<Number>, count: usize) {
        let mut instants = self.state.earlier_instants(rng, table, INSTANT_S, count);
        let restores_latest_time = rng.one_in(2);
        // On a movable clock, the latest time has the items of the last instant. On a real one, writes may have
        // followed that.
        let latest_time_covers_last = restores_latest_time && !self.state.has_real_clock();
        if !latest_time_covers_last {
            instants.extend(last);
        }
        for instant in instants {
            self.recover_with_any_overrides(rng, RestoreSource::Instant { table, instant });
        }
        if restores_latest_time {
            self.recover_with_any_overrides(rng, RestoreSource::Latest(table));
        }
    }

    /// Exports `count` earlier instants, and then the `last` one or the present.
    fn check_full_exports(&mut self, rng: &mut SeededRng, table: Name, last: Option<Number>, count: usize) {
        let earlier = self.state.earlier_instants(rng, table, BAND_S, count);
        let mut scopes: Vec<ExportScope> = earlier.into_iter().map(ExportScope::Instant).collect();
        let last_scope = match last {
            // On a real clock, writes may have followed the last instant.
            Some(instant) if !self.state.has_real_clock() => ExportScope::Instant(instant),
            _ => ExportScope::Present,
        };
        scopes.push(rng.one_of(&[ExportScope::Present, last_scope]));
        for scope in scopes {
            let export = self.state.any_export(rng, table, scope);
            self.recover(&Operation::Export(export));
        }
    }

    /// Exports a period, perhaps with an open end, and then again in two parts.
    fn check_incremental_export(&mut self, rng: &mut SeededRng, export: Export) {
        let perhaps_open_ended =
            Export { is_open_ended: self.has(Feature::OpenPeriods) && rng.chance(OPEN_END_PERCENT), ..export };
        // An open end is not possible if writes have followed the period. The export then names its end after all.
        let has_started =
            self.recover(&Operation::Export(perhaps_open_ended)) || self.recover(&Operation::Export(export));
        if !has_started {
            return;
        }
        // Split the period once, at the first of these instants that allows it.
        for edge in rng.shuffled(self.state.instants_amid_writes(export.table)) {
            if self.export_in_parts(edge) {
                break;
            }
        }
    }

    /// Exports the period of the latest export again, in two parts that meet at the instant `edge`. Either part may get
    /// the writes around that instant, but together they have to equal the whole (CONSISTENCY-007). Returns whether
    /// that was possible.
    fn export_in_parts(&mut self, edge: Number) -> bool {
        let whole = self.state.exports.len() - 1;
        let request = self.state.export(whole).request;
        let ExportScope::Period(period) = request.scope else {
            return false;
        };
        // Records can be joined only if they have both images, and none was filtered out.
        if !period.has_old_images || request.filter.is_some() {
            return false;
        }
        let Some(first) = self.unpredictable_part(request, period.from, edge) else {
            return false;
        };
        let Some(second) = self.unpredictable_part(request, edge, period.to) else {
            return false;
        };
        let have_both_started = self.attempt(&first) && self.attempt(&second);
        if !have_both_started {
            return false;
        }
        self.await_jobs();
        self.compare_parts_with(whole);
        true
    }

    /// Joins the records of the two exports that follow the export `whole`, and compares the files of `whole` with the
    /// result.
    fn compare_parts_with(&mut self, whole: Number) {
        // `Machine::read_export` has saved the records of each part under this name, with the number of its export.
        let parts = [variable("records", whole + 1), variable("records", whole + 2)];
        let subject = "adjoining incremental exports";
        self.label_recovery_steps(Path::Incremental, subject, "CONSISTENCY-007");
        self.origin.first_read = self.state.export(whole).first_read;
        self.push(define("joined", whole, json!({ "$compose": parts })));
        let read_of_whole = ExportStep { changes: Some(variable("joined", whole).into()), ..read_export_files(whole) };
        self.push_comparison(ItemsCheck { step: Action::Export(read_of_whole), may_be_empty: false });
    }

    /// An export of part of a period, if that part is valid and its records cannot be predicted. Only for such an
    /// export does the reading step save the records in a variable, which the caller needs.
    fn unpredictable_part(&self, whole: Export, from: Number, to: Number) -> Option<Operation> {
        let part = Export { scope: ExportScope::between(from, to), is_open_ended: false, ..whole };
        if !self.state.is_valid_period(whole.table, from, to) {
            return None;
        }
        let is_predictable = self.state.records(part).is_some();
        if is_predictable {
            return None;
        }
        Some(Operation::Export(part))
    }
}

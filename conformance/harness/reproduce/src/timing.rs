//! Finds out how far each wait of a shrunk case can be shortened, so that its pytest file runs fast.
//! `Shrinker::prepare_test` calls [`mark`], which records the results in the steps' `Marks::timing` for the test
//! writer.
//!
//! Most waits exist only for DynamoDB's tolerances, such as the minute around a backup, but a defect may need time too.
//! So a wait is shortened only if the service still fails, and the reference model still passes when it has no *lag*.
//! The lag is how far the latest restorable time is behind the clock. The [`RestorableLag`] says how that time behaves
//! on the service: it `Follows` the clock, it `Lags`, or it is `Stuck`, which means that it was not seen to advance.
//! The *final check* is the failing last step of the case.
//!
//! For example, a case waits 61 s twice, and the defect needs 5 s in the second wait. With both waits at 0 s, and then
//! at 2 s, the service passes. At 10 s it fails. Each wait is then tried at its minimum, which leaves 0 s and 10 s.

mod window;

use lookback_case_format::program::build;
use lookback_findings::margins::PERIOD_S_MIN;
use lookback_sequence::json::{Json, any_string};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Step};

use crate::oracle;
use crate::shrink::{Limits, ServiceUnderTest};
pub use window::awaited_tables;
use window::{RestorableLag, may_be_too_early};

/// The polling timeout when waits are shortened. It must equal the default of `patience` in `helpers.py`.
pub const PATIENCE_S: f64 = 2.0;
/// The wait lengths to try, shortest first. If none is enough, the waits keep their full length.
const LENGTHS_S: [f64; 4] = [0.0, 2.0, 10.0, 30.0];

/// An emulator may store times in whole seconds, so timestamps must be this far apart to differ.
const TIMESTAMP_GAP_S: f64 = 1.0;

/// A shorter length for the wait at a position.
#[derive(Clone, Copy, PartialEq)]
struct PeriodCut {
    position: usize,
    length_s: f64,
}

/// The positions of an incremental export, and of the longest wait in its *period*, the time range that it exports.
/// DynamoDB demands at least 15 minutes, so shortened waits make the period too short for a strict service.
struct ExportPeriod {
    export: usize,
    longest_wait: usize,
}

/// Records the shortened length of each wait. Also adds a wait before each restore or export whose time may not be
/// restorable yet. `reproduces` runs a modified sequence, and tells whether the service still fails in the same way.
pub async fn mark<F: Future<Output = bool>>(
    sequence: &mut Sequence,
    limits: Limits<'_>,
    service: &impl ServiceUnderTest,
    reproduces: impl Fn(Sequence) -> F,
) {
    let depends_on_window =
        |position| may_be_too_early(sequence, position) || !awaited_tables(sequence, position).is_empty();
    // Measuring the window takes runs on the service, so skip that if no step depends on it.
    let window = if (0..sequence.check_position()).any(depends_on_window) {
        RestorableLag::of(service, limits).await
    } else {
        RestorableLag::Follows
    };
    // With no tries allowed, the user wants the case as it was found, so its waits keep their length.
    if limits.tries_max > 0 {
        let search = WaitSearch { reproduces, limits, window };
        // This comes before the cuts, which refer to waits by position, and have to cover the inserted ones too.
        match window {
            RestorableLag::Stuck => mark_early_requests(sequence),
            RestorableLag::Follows | RestorableLag::Lags => search.insert_waits_for_lag(sequence).await,
        }
        let cuts = search.shortest_cuts(sequence).await;
        record_cuts(sequence, &cuts);
    }
    if window == RestorableLag::Stuck {
        // On a wait, this mark keeps the generated test from polling a latest restorable time that may never advance.
        for wait in sequence.iter_mut().filter(|it| it.is_wait()) {
            wait.marks.timing.is_stuck = true;
        }
    }
}

/// Marks each restore or export whose time may not be restorable yet, on a service whose window is stuck. A case that
/// waited for the latest restorable time there might never continue. So the case gets no new wait, and the mark gives
/// its pytest file a fixed one.
fn mark_early_requests(sequence: &mut Sequence) {
    for position in 0..sequence.check_position() {
        if may_be_too_early(sequence, position) {
            sequence.change(position, |step| step.marks.timing.is_stuck = true);
        }
    }
}

/// Notes each cut in the marks of its wait. An incremental export is marked too if any wait is cut, because its period
/// may now be too short.
fn record_cuts(sequence: &mut Sequence, cuts: &[PeriodCut]) {
    for &PeriodCut { position, length_s } in cuts {
        sequence.change(position, |wait| wait.marks.timing.short_s = Some(length_s));
    }
    let is_cut = sequence.any(|step| step.marks.timing.short_s.is_some());
    if let Some(ExportPeriod { export, .. }) = period(sequence) {
        sequence.change(export, |step| step.marks.timing.has_short_period = is_cut);
    }
}

/// Whether a step reads the clock, or names a field such as `ExportTime`.
fn uses_timestamp(step: &Step) -> bool {
    step::variables(step).contains("now") || any_string(step, |text| text.ends_with("Time"))
}

/// The period of the sequence's incremental export. `None` unless there is exactly one such export, its request only
/// has to succeed, and the final check compares exported records.
fn period(sequence: &Sequence) -> Option<ExportPeriod> {
    let exports = sequence.select(|it| it.input().has("IncrementalExportSpecification"));
    let [(export, request)] = Vec::from_iter(exports)[..] else {
        return None;
    };
    if !sequence.check().checks_records() || !request.wants_only_success() {
        return None;
    }
    // The position of the step that stores the time which this field of the request names.
    let position_of_time = |field| {
        let time = request.input().at("IncrementalExportSpecification").at(field);
        let (position, _) = sequence.last_step_defining(&step::variables(time))?;
        Some(position)
    };
    let start = position_of_time("ExportFromTime")?;
    let end = position_of_time("ExportToTime").unwrap_or(export);
    let within = sequence.iter().enumerate().take(end).skip(start);
    let (longest_wait, _) =
        within.max_by(|(_, one), (_, other)| one.wait_length_s().total_cmp(&other.wait_length_s()))?;
    Some(ExportPeriod { export, longest_wait })
}

/// The cuts that shorten every wait to `length_s`. No wait gets longer, and one that separates timestamps keeps up to a
/// second.
fn cuts_to(sequence: &Sequence, length_s: f64) -> Vec<PeriodCut> {
    let has_times = sequence.any(uses_timestamp);
    let has_period = period(sequence).is_some();
    let mut cuts = Vec::new();
    for (position, wait) in sequence.select(|step| step.wait_length_s() > 0.0) {
        // A wait that only lets the latest restorable time catch up may go entirely, because the test polls for that
        // time. Any other wait may be what makes two timestamps differ.
        let is_only_for_lag = !has_period && !awaited_tables(sequence, position).is_empty();
        let separates_timestamps = has_times && !is_only_for_lag;
        let length_s_min = if separates_timestamps { TIMESTAMP_GAP_S } else { 0.0 };
        let length_s = length_s.max(length_s_min).min(wait.wait_length_s());
        cuts.push(PeriodCut { position, length_s });
    }
    cuts
}

fn with_cuts(sequence: &Sequence, cuts: &[PeriodCut]) -> Sequence {
    let mut shorter = sequence.clone();
    for cut in cuts {
        shorter.change(cut.position, |wait| wait.action = build::wait(cut.length_s));
    }
    shorter
}

/// Reruns a sequence on the service with different waits.
struct WaitSearch<'a, R> {
    /// Whether the service fails the final check of a sequence as before.
    reproduces: R,
    limits: Limits<'a>,
    window: RestorableLag,
}

impl<R: Fn(Sequence) -> F, F: Future<Output = bool>> WaitSearch<'_, R> {
    /// Whether the service still fails the final check, with the polling timeout that a test has when waits are
    /// shortened.
    async fn still_fails(&self, mut sequence: Sequence) -> bool {
        if let Some(check) = sequence.steps.last_mut() {
            // The runner repeats a check that polls, and one that reads an index, which is only eventually consistent.
            let is_repeated = check.polls() || check.index().is_some();
            // A wait for a table or a job keeps its full timeout in a test too.
            if is_repeated && !check.awaits_work() {
                check.set_within_s(PATIENCE_S);
            }
        }
        !(self.limits.stops)() && (self.reproduces)(sequence).await
    }

    /// Inserts a wait for the lag before each restore or export whose time may not be restorable yet, if the failure
    /// persists with it.
    async fn insert_waits_for_lag(&self, sequence: &mut Sequence) {
        // Each step may get one wait inserted before it, so the sequence can grow to twice its length.
        for position in 0..2 * sequence.steps.len() {
            if position >= sequence.check_position() || !may_be_too_early(sequence, position) {
                continue;
            }
            let mut with_wait = sequence.clone();
            // After the wait, the request has to succeed at once, so it needs no polling.
            with_wait.change(position, Step::remove_checks);
            with_wait.steps.insert(position, build::wait_for_lag().into());
            // If the service has no lag, the new wait changes nothing. Skip the rerun, which on a real clock would
            // sleep through all the full waits.
            let skips_rerun = self.window == RestorableLag::Follows && !self.limits.has_movable_clock;
            if oracle::passes_without_lag(&with_wait).await
                && (skips_rerun || self.still_fails(with_wait.clone()).await)
            {
                *sequence = with_wait;
            }
        }
    }

    /// Whether, with these cuts, the test passes on a correct emulator and still fails on the service.
    async fn are_long_enough(&self, sequence: &Sequence, cuts: &[PeriodCut]) -> bool {
        let mut on_model = with_cuts(sequence, cuts);
        // The model rejects a period below DynamoDB's minimum, so restore that length for the model. On a service that
        // is as strict, the generated test is skipped instead of failing.
        if let Some(ExportPeriod { longest_wait, .. }) = period(sequence) {
            on_model.change(longest_wait, |wait| {
                wait.action = build::wait(PERIOD_S_MIN + 1.0);
            });
        }
        // On a service with a lag, the test polls until the time is restorable even when waits are shortened. To
        // imitate that, the waits for the lag keep their full length in this run.
        let mut cuts_on_service = cuts.to_vec();
        if self.window == RestorableLag::Lags {
            cuts_on_service.retain(|cut| awaited_tables(sequence, cut.position).is_empty());
        }
        oracle::passes_without_lag(&on_model).await && self.still_fails(with_cuts(sequence, &cuts_on_service)).await
    }

    /// The shortest length of each wait that still shows the failure. Empty if no length in `LENGTHS_S` is enough.
    async fn shortest_cuts(&self, sequence: &Sequence) -> Vec<PeriodCut> {
        let mut previous = Vec::new();
        for length_s in LENGTHS_S {
            let cuts = cuts_to(sequence, length_s);
            // The cuts no longer change once every wait has its full length, so there is nothing left to try.
            if cuts == previous {
                break;
            }
            if self.are_long_enough(sequence, &cuts).await {
                return self.cut_one_by_one(sequence, cuts).await;
            }
            previous = cuts;
        }
        Vec::new()
    }

    /// Refines `cuts`, which shorten all waits alike. Usually only one wait needs that length, so try each wait at its
    /// minimum.
    async fn cut_one_by_one(&self, sequence: &Sequence, mut cuts: Vec<PeriodCut>) -> Vec<PeriodCut> {
        // `cuts_to` lists the same waits in the same order for any length, so an index means the same wait in both
        // lists.
        let all_at_minimum = cuts_to(sequence, 0.0);
        for (index, minimum) in all_at_minimum.iter().enumerate() {
            let mut trial = cuts.clone();
            trial.splice(index..=index, [*minimum]);
            // `cuts` is known to be long enough, and `all_at_minimum` was the first attempt of `shortest_cuts`.
            let is_result_known = trial == cuts || trial == all_at_minimum;
            if !is_result_known && self.are_long_enough(sequence, &trial).await {
                cuts = trial;
            }
        }
        cuts
    }
}

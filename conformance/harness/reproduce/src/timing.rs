//! Finds out how much of each wait a shrunk failure needs.
//!
//! Most waits are margins, which only DynamoDB's tolerances need, but a defect may need time too. A test may cut a wait short only
//! if the service then still fails, and an emulator without delays still passes. Both are tried here, and marks tell the writer.

use std::collections::BTreeSet;

use lookback_cases::case::load;
use lookback_cases::program::{Program, build};
use lookback_cases::run::{CaseResult, Verdict};
use serde_json::json;

use crate::json::{Json, any_string};
use crate::sequence::Sequence;
use crate::shrink::Limits;
use crate::step::{self, OWN, Step};
use crate::{margins, oracle};

/// The shortest period of an incremental export (EXPORT-INCR-006).
const PERIOD_S: f64 = 900.0;
/// What a check that polls gets without full waits, as `patience` in `helpers.py` has it.
pub const PATIENCE_S: f64 = 2.0;
/// The lengths to which waits are cut. A test that needs more is skipped on a plain emulator.
const LENGTHS_S: [f64; 4] = [0.0, 2.0, 10.0, 30.0];
/// The runner extends waits of these lengths until the recovery window has caught up.
const LAG_WAITS_S: std::ops::RangeInclusive<f64> = 360.0..=1800.0;

/// How a service's latest restorable time follows its clock.
#[derive(Clone, Copy, PartialEq)]
enum Window {
    Follows,
    Lags,
    Stuck,
}

fn reads_history(step: &Step) -> bool {
    step.calls_any(&["RestoreTableToPointInTime", "ExportTableToPointInTime"])
}

/// The tables whose latest restorable time a wait is for. None if it is for something else.
pub fn awaited_tables(sequence: &Sequence, position: usize) -> BTreeSet<&str> {
    let (before, rest) = sequence.steps.split_at(position);
    let mut tables = BTreeSet::new();
    let is_long = |step: &Step| LAG_WAITS_S.contains(&step.length_s());
    let next = rest
        .iter()
        .skip(1)
        .find(|it| is_long(it) || reads_history(it));
    if !rest.first().is_some_and(is_long) || !next.is_some_and(reads_history) {
        return tables;
    }
    let changes = before.iter().filter(|it| {
        it.calls_any(&["UpdateContinuousBackups", "DeleteTable"]) && !it.wants_error()
    });
    for change in changes {
        let table = change.input().text("TableName");
        let is_on = "/PointInTimeRecoverySpecification/PointInTimeRecoveryEnabled";
        match table.filter(|it| it.starts_with(OWN) && change.caller().is_none()) {
            Some(table) if change.input().at(is_on) == true => drop(tables.insert(table)),
            Some(table) => drop(tables.remove(table)),
            None => tables.clear(),
        }
    }
    tables
}

/// Whether the checked items are those of an instant that need not be restorable yet. They are unspecified (PITR-RESTORE-004).
fn is_early(sequence: &Sequence, position: usize) -> bool {
    let (before, rest) = sequence.steps.split_at(position);
    let (Some(request), check) = (rest.first(), sequence.check()) else {
        return false;
    };
    let times = step::variables(request.input());
    let since_instant = before.iter().rev().take_while(|it| {
        let notes_time = it.is_let() || margins::notes_time(it);
        !(notes_time && it.defined_variables().any(|it| times.contains(it)))
    });
    margins::names_time(request)
        && request.wants_only_success()
        && !request.observes()
        && (check.reads_items() || check.is_export())
        && since_instant.map(Step::length_s).sum::<f64>() < *LAG_WAITS_S.start()
}

/// The positions of a sequence's only incremental export, and of the longest wait in its period, if the check is of its records.
fn period(sequence: &Sequence) -> Option<[usize; 2]> {
    let exports = sequence.select(|it| it.input().has("IncrementalExportSpecification"));
    let [(export, request)] = Vec::from_iter(exports)[..] else {
        return None;
    };
    let [from, to] = ["ExportFromTime", "ExportToTime"].map(|field| {
        let times = step::variables(
            request
                .input()
                .at("IncrementalExportSpecification")
                .at(field),
        );
        sequence.definer(&times).map(|it| it.0)
    });
    let within = sequence
        .iter()
        .enumerate()
        .take(to.unwrap_or(export))
        .skip(from?);
    let longest = within.max_by(|one, other| one.1.length_s().total_cmp(&other.1.length_s()))?;
    (sequence.check().checks_records() && request.wants_only_success())
        .then_some([export, longest.0])
}

struct Timer<'a, S, R> {
    service: S,
    /// Whether the service fails the check of a sequence as before.
    reproduces: R,
    limits: Limits<'a>,
}

impl<S, F, R, G> Timer<'_, S, R>
where
    S: Fn(Program) -> F,
    F: Future<Output = Option<CaseResult>>,
    R: Fn(Sequence) -> G,
    G: Future<Output = bool>,
{
    async fn window(&self) -> Window {
        let on = json!({ "PointInTimeRecoveryEnabled": true });
        let latest = json!({ "LatestRestorableDateTime": { "$at_least": "${goal}" } });
        let body =
            json!({ "ContinuousBackupsDescription": { "PointInTimeRecoveryDescription": latest } });
        // The runner repeats a wrong description for 10 s after the change, which a movable clock can skip.
        let waits: &[_] = match self.limits.has_movable_clock {
            true => &[(11, Window::Follows), (1900, Window::Lags)],
            false => &[(3, Window::Follows)],
        };
        for (wait_s, window) in waits {
            let file = json!({ "title": "The window moves", "tables": { "t": {} }, "steps": [
                { "call": "UpdateContinuousBackups", "in": { "TableName": "${t}", "PointInTimeRecoverySpecification": on } },
                { "let": { "goal": { "$add": ["${now}", 1] } } },
                { "wait_s": wait_s },
                { "call": "DescribeContinuousBackups", "in": { "TableName": "${t}" }, "expect": { "body": body } },
            ] });
            if let Ok(case) = load::of_file("shrunk/window", file)
                && !(self.limits.stops)()
                && (self.service)(case.program())
                    .await
                    .is_some_and(|it| it.verdict == Verdict::Pass)
            {
                return *window;
            }
        }
        Window::Stuck
    }

    /// Whether the service fails the check as before, with the patience that a test has by default.
    async fn fails(&self, mut sequence: Sequence) -> bool {
        if let Some(check) = sequence.steps.last_mut()
            && (check.polls() || check.index().is_some())
            && !check.awaits_work()
        {
            check.set_within_s(PATIENCE_S);
        }
        !(self.limits.stops)() && (self.reproduces)(sequence).await
    }

    /// Makes each restore or export of an instant wait until that is restorable.
    async fn await_instants(&self, sequence: &mut Sequence, window: Window) {
        for position in 0..sequence.steps.len() * 2 {
            if position >= sequence.setup().len() || !is_early(sequence, position) {
                continue;
            }
            // In its case, this wait would keep such a service from replaying it on a real clock.
            if window == Window::Stuck {
                sequence.change(position, |it| it.marks.timing.is_stuck = true);
                continue;
            }
            let mut patient = sequence.clone();
            patient.change(position, Step::remove_checks);
            patient.steps.insert(position, build::wait_for_lag().into());
            // Without a lag, this wait changes nothing, and a try on a real clock would take all the margins.
            let is_harmless = window == Window::Follows && !self.limits.has_movable_clock;
            if oracle::passes_without_lag(&patient).await
                && (is_harmless || self.fails(patient.clone()).await)
            {
                *sequence = patient;
            }
        }
    }

    /// Whether the test works if its waits have these lengths.
    async fn suffice(
        &self,
        sequence: &Sequence,
        lengths_s: &[(usize, f64)],
        window: Window,
    ) -> bool {
        let with_lengths = |keeps_lag: bool| {
            let mut cut = sequence.clone();
            for (position, length_s) in lengths_s {
                if !keeps_lag || awaited_tables(sequence, *position).is_empty() {
                    cut.change(*position, |it| it.action = build::wait(*length_s));
                }
            }
            cut
        };
        // A service that insists on a whole period, as the model does, makes the test skip.
        let mut legal = with_lengths(false);
        if let Some([_, wait]) = period(sequence) {
            legal.change(wait, |it| it.action = build::wait(PERIOD_S + 1.0));
        }
        // On a service with a lag, the test waits for the window.
        oracle::passes_without_lag(&legal).await
            && self.fails(with_lengths(window == Window::Lags)).await
    }

    /// The position and the shortest length of each wait. Nothing if one needs a long time.
    async fn shortest(&self, sequence: &Sequence, window: Window) -> Vec<(usize, f64)> {
        // An emulator may keep its times in whole seconds.
        let has_times = sequence.any(|it| {
            step::variables(it).contains("now") || any_string(it, |it| it.ends_with("Time"))
        });
        let cut = |length_s: f64| {
            let waits = sequence.select(|it| it.length_s() > 0.0);
            Vec::from_iter(waits.map(|(position, wait)| {
                let is_for_lag =
                    !awaited_tables(sequence, position).is_empty() && period(sequence).is_none();
                let floor_s = if has_times && !is_for_lag { 1.0 } else { 0.0 };
                (position, length_s.max(floor_s).min(wait.length_s()))
            }))
        };
        let (least, mut tried) = (cut(0.0), Vec::new());
        for mut lengths in LENGTHS_S.map(cut) {
            if lengths == tried {
                break;
            }
            tried.clone_from(&lengths);
            if !self.suffice(sequence, &lengths, window).await {
                continue;
            }
            // Most likely, only one of them needs that much.
            for (index, floor) in least.iter().enumerate() {
                let mut shorter = lengths.clone();
                shorter.splice(index..=index, [*floor]);
                if ![&lengths, &least].contains(&&shorter)
                    && self.suffice(sequence, &shorter, window).await
                {
                    lengths = shorter;
                }
            }
            return lengths;
        }
        Vec::new()
    }
}

/// Marks the waits of a sequence, and adds those that its instants need. `reproduces` runs a variant of it on the `service`.
pub async fn mark<F: Future<Output = Option<CaseResult>>, G: Future<Output = bool>>(
    sequence: &mut Sequence,
    limits: Limits<'_>,
    service: impl Fn(Program) -> F,
    reproduces: impl Fn(Sequence) -> G,
) {
    let timer = Timer {
        service,
        reproduces,
        limits,
    };
    let needs_window = (0..sequence.setup().len())
        .any(|it| is_early(sequence, it) || !awaited_tables(sequence, it).is_empty());
    let window = if needs_window {
        timer.window().await
    } else {
        Window::Follows
    };
    if limits.tries_max > 0 {
        timer.await_instants(sequence, window).await;
        for (position, length_s) in timer.shortest(sequence, window).await {
            sequence.change(position, |it| it.marks.timing.short_s = Some(length_s));
        }
        let is_cut = sequence.any(|it| it.marks.timing.short_s.is_some());
        if let Some([export, _]) = period(sequence) {
            sequence.change(export, |it| it.marks.timing.has_short_period = is_cut);
        }
    }
    let waits = sequence.iter_mut().filter(|it| it.is_wait());
    waits
        .filter(|_| window == Window::Stuck)
        .for_each(|it| it.marks.timing.is_stuck = true);
}

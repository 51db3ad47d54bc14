//! Finds out how much of each wait a shrunk failure needs.
//!
//! Most waits are margins, which only DynamoDB's tolerances need, but a defect may need time too. A test may cut a wait short only
//! if the service then still fails, and an emulator without delays still passes. Both are tried here, and marks tell the writer.

mod window;

use lookback_cases::margins::PERIOD_S_MIN;
use lookback_cases::program::build;

use crate::json::{Json, any_string};
use crate::oracle;
use crate::sequence::Sequence;
use crate::shrink::{Limits, Service};
use crate::step::{self, Step};
pub use window::awaited_tables;
use window::{Window, is_early};

/// What a check that polls gets without full waits, as `patience` in `helpers.py` has it.
pub const PATIENCE_S: f64 = 2.0;
/// The lengths to which waits are cut. A test that needs more is skipped on a plain emulator.
const LENGTHS_S: [f64; 4] = [0.0, 2.0, 10.0, 30.0];

/// A shorter length for the wait at a position.
#[derive(Clone, Copy, PartialEq)]
struct Cut {
    position: usize,
    length_s: f64,
}

/// The positions of an incremental export, and of the longest wait in its period.
struct Period {
    export: usize,
    longest_wait: usize,
}

/// Marks the waits of a sequence, and adds those that its instants need. `reproduces` tells whether the `service` fails a variant of
/// the sequence as before.
pub async fn mark<F: Future<Output = bool>>(
    sequence: &mut Sequence,
    limits: Limits<'_>,
    service: &impl Service,
    reproduces: impl Fn(Sequence) -> F,
) {
    let depends_on_window =
        |position| is_early(sequence, position) || !awaited_tables(sequence, position).is_empty();
    let window = if (0..sequence.check_position()).any(depends_on_window) {
        Window::of(service, limits).await
    } else {
        Window::Follows
    };
    if limits.tries_max > 0 {
        let timer = Timer {
            reproduces,
            limits,
            window,
        };
        timer.await_instants(sequence).await;
        for Cut { position, length_s } in timer.shortest(sequence).await {
            sequence.change(position, |wait| wait.marks.timing.short_s = Some(length_s));
        }
        let is_cut = sequence.any(|step| step.marks.timing.short_s.is_some());
        if let Some(Period { export, .. }) = period(sequence) {
            sequence.change(export, |step| step.marks.timing.has_short_period = is_cut);
        }
    }
    if window == Window::Stuck {
        for wait in sequence.iter_mut().filter(|it| it.is_wait()) {
            wait.marks.timing.is_stuck = true;
        }
    }
}

/// `None` unless the sequence has exactly one incremental export, and checks its records.
fn period(sequence: &Sequence) -> Option<Period> {
    let exports = sequence.select(|it| it.input().has("IncrementalExportSpecification"));
    let [(export, request)] = Vec::from_iter(exports)[..] else {
        return None;
    };
    if !sequence.check().checks_records() || !request.wants_only_success() {
        return None;
    }
    let position_of_time = |field| {
        let time = request
            .input()
            .at("IncrementalExportSpecification")
            .at(field);
        let (position, _) = sequence.definer(&step::variables(time))?;
        Some(position)
    };
    let start = position_of_time("ExportFromTime")?;
    let end = position_of_time("ExportToTime").unwrap_or(export);
    let within = sequence.iter().enumerate().take(end).skip(start);
    let (longest_wait, _) =
        within.max_by(|(_, one), (_, other)| one.length_s().total_cmp(&other.length_s()))?;
    Some(Period {
        export,
        longest_wait,
    })
}

/// Cuts every wait to about this length.
fn cuts_to(sequence: &Sequence, length_s: f64) -> Vec<Cut> {
    let has_times = sequence.any(|step| {
        step::variables(step).contains("now") || any_string(step, |text| text.ends_with("Time"))
    });
    let has_period = period(sequence).is_some();
    let mut cuts = Vec::new();
    for (position, wait) in sequence.select(|step| step.length_s() > 0.0) {
        let is_only_for_lag = !has_period && !awaited_tables(sequence, position).is_empty();
        // An emulator may keep its times in whole seconds.
        let length_s_min = if has_times && !is_only_for_lag {
            1.0
        } else {
            0.0
        };
        let length_s = length_s.max(length_s_min).min(wait.length_s());
        cuts.push(Cut { position, length_s });
    }
    cuts
}

fn with_cuts(sequence: &Sequence, cuts: &[Cut]) -> Sequence {
    let mut shorter = sequence.clone();
    for cut in cuts {
        shorter.change(cut.position, |wait| wait.action = build::wait(cut.length_s));
    }
    shorter
}

/// Tries other waits on the service.
struct Timer<'a, R> {
    /// Whether the service fails the check of a sequence as before.
    reproduces: R,
    limits: Limits<'a>,
    window: Window,
}

impl<R: Fn(Sequence) -> F, F: Future<Output = bool>> Timer<'_, R> {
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
    async fn await_instants(&self, sequence: &mut Sequence) {
        // Each step may get one wait before it, which moves the later ones.
        for position in 0..2 * sequence.steps.len() {
            if position >= sequence.check_position() || !is_early(sequence, position) {
                continue;
            }
            // On a real clock, such a service would never get past this wait in the case. So only the test gets one.
            if self.window == Window::Stuck {
                sequence.change(position, |step| step.marks.timing.is_stuck = true);
                continue;
            }
            let mut patient = sequence.clone();
            patient.change(position, Step::remove_checks);
            patient.steps.insert(position, build::wait_for_lag().into());
            // Without a lag, this wait changes nothing, and a try on a real clock would take all the margins.
            let needs_no_try = self.window == Window::Follows && !self.limits.has_movable_clock;
            if oracle::passes_without_lag(&patient).await
                && (needs_no_try || self.fails(patient.clone()).await)
            {
                *sequence = patient;
            }
        }
    }

    /// Whether, with these cuts, the test passes on a correct emulator and still fails on the service.
    async fn suffice(&self, sequence: &Sequence, cuts: &[Cut]) -> bool {
        let mut on_model = with_cuts(sequence, cuts);
        // The model insists on a whole period. On such a service, the test skips instead of failing.
        if let Some(Period { longest_wait, .. }) = period(sequence) {
            on_model.change(longest_wait, |wait| {
                wait.action = build::wait(PERIOD_S_MIN + 1.0);
            });
        }
        // On a service with a lag, the test waits for the window, however short its waits are.
        let mut cuts_on_service = cuts.to_vec();
        if self.window == Window::Lags {
            cuts_on_service.retain(|cut| awaited_tables(sequence, cut.position).is_empty());
        }
        oracle::passes_without_lag(&on_model).await
            && self.fails(with_cuts(sequence, &cuts_on_service)).await
    }

    /// The shortest length of each wait. Nothing if one needs a long time.
    async fn shortest(&self, sequence: &Sequence) -> Vec<Cut> {
        let mut previous = Vec::new();
        for length_s in LENGTHS_S {
            let cuts = cuts_to(sequence, length_s);
            if cuts == previous {
                break;
            }
            if self.suffice(sequence, &cuts).await {
                return self.cut_one_by_one(sequence, cuts).await;
            }
            previous = cuts;
        }
        Vec::new()
    }

    /// Most likely only one wait needs the length of these cuts, so this tries each with the least.
    async fn cut_one_by_one(&self, sequence: &Sequence, mut cuts: Vec<Cut>) -> Vec<Cut> {
        let least = cuts_to(sequence, 0.0);
        for (index, shortest) in least.iter().enumerate() {
            let mut shorter = cuts.clone();
            shorter.splice(index..=index, [*shortest]);
            let is_new = shorter != cuts && shorter != least;
            if is_new && self.suffice(sequence, &shorter).await {
                cuts = shorter;
            }
        }
        cuts
    }
}

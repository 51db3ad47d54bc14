//! Suspects the clock that Lookback moves before it blames the service.
//!
//! A failure that a jump of the clock [may have caused](Doubts) counts only if it repeats in a run whose work gets real time, and
//! whose monotonic clocks jump too.
//!
//! The second verdict counts, with one exception. If the first run had wrong items and a run without jumps passes, the case is
//! not judged, because the cause may be the jump or a race in the service. The tracer moves monotonic clocks only for Go, so
//! for any other traced program a case that needs that is not judged.

use std::time::Duration;

use lookback_client::Target;
use lookback_gate::confirmation::{Difference, Repetition, Ruling};
use lookback_launch::started::{Care, Doubts, Monotonic};

use super::health::Health;
use super::many::run_once;
use super::slots::Slot;
use crate::program::Program;
use crate::run::{CaseResult, Options, TargetLost, Verdict};

/// Gives the second run other resource names than any attempt of the first.
const SECOND_NUMBER: usize = 50_000;
/// Work that outlasts this much real time is taken to wait for the clock.
const WORK_S_MAX: f64 = 20.0;

/// Runs one case, and a second time if the clock may have failed it.
pub(super) async fn run_in_slot(
    target: &dyn Target,
    program: &Program,
    number: usize,
    options: &Options,
    slot: &Slot,
    health: &Health,
) -> Result<CaseResult, TargetLost> {
    let run = async |number, options: &Options| {
        let mut run = run_once(target, program, number, options, slot, health).await?;
        health.review_output(&mut run);
        Ok::<_, TargetLost>(run)
    };
    let instance = health.instance.as_ref();
    let Some(instance) = instance.filter(|it| it.has_moved_clock() && !options.trusts_clock) else {
        return run(number, options).await;
    };
    instance.begin_with(Care::default());
    let mut first = run(number, options).await?;
    let Doubts {
        has_jumped_over_work,
        has_jumped_over_interval,
    } = instance.begin_with(Care::default());
    if let Some(error) = instance.tracer_error() {
        return Ok(first.not_judged(error));
    }
    let failure = first.failure.as_ref().map(crate::words::summary);
    let Some(failure) = failure.filter(|_| first.verdict == Verdict::Fail && !health.is_broken())
    else {
        return Ok(first);
    };
    let monotonic = has_jumped_over_interval.then(|| instance.monotonic());
    if monotonic == Some(Monotonic::Real) {
        let why = "the service may time a token or a limit by its monotonic clock, which a tracer does not move";
        first.trail.clock_doubt = Some(Repetition::ClockInDoubt);
        return Ok(first.not_judged(format!("{why}: {failure}")));
    }
    let moves_monotonic = monotonic == Some(Monotonic::Movable);
    if !has_jumped_over_work && !moves_monotonic {
        return Ok(first);
    }
    slot.release();
    instance.begin_with(Care {
        work_limit: Duration::from_secs_f64(options.wait_s_max.clamp(0.0, WORK_S_MAX)),
        moves_monotonic,
    });
    // Without its second run, what the first has found would be lost.
    let without_deadline = Options {
        stops_at: None,
        ..options.clone()
    };
    let second = run(number + SECOND_NUMBER, &without_deadline).await;
    instance.begin_with(Care::default());
    let mut second = second?;
    second.leftovers.extend(first.leftovers.iter().cloned());
    second.took_s += first.took_s;
    let change = match moves_monotonic {
        true => "when its monotonic clock was moved too",
        false => "when the clock did not jump over its work",
    };
    let why = format!("passed {change}; before that it failed at {failure}");
    // Wrong items that come and go may be a race of the service. An interval that runs out changes them for a reason.
    let may_be_race = first.has_wrong_items() && !moves_monotonic;
    let repetition = match may_be_race {
        true => Repetition::ClockInDoubt,
        false => Repetition::PassesOnAllClocks,
    };
    second.trail.clock_doubt = Some(repetition);
    let ruling = Difference {
        repetition,
        ..Difference::default()
    }
    .rule(false);
    Ok(match second.verdict {
        Verdict::Fail if may_be_race && !second.has_wrong_items() => CaseResult {
            reason: Some(super::attempt::UNREPEATED.to_owned()),
            ..first
        },
        Verdict::Pass if ruling == Ruling::NotJudged => second.not_judged(why),
        Verdict::Pass => CaseResult {
            reason: Some(why),
            ..second
        },
        _ => second,
    })
}

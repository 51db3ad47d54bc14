//! Rules out Lookback's own moves of the clock before a failure is blamed on the service.
//!
//! For example, Lookback skips an hour while an export is still running, and the export then fails. A failure that such
//! a jump [may have caused](Doubts) counts only if it repeats in a *careful run*. There, running work gets real time
//! before the clock jumps, and if a token or a rate limit was to run out, the service's monotonic clocks jump too.
//!
//! If data is lost in the first run but not in the careful run, the cause may also be a race or an intermittent defect
//! of the service. So the loss is marked as doubtful, and the run does not pass.
//!
//! The *tracer*, one of Lookback's ways to move a process's clock, can move monotonic clocks only in Go programs. In
//! any other traced service, a failure that needs them moved is not judged.

use std::sync::Once;
use std::time::Duration;

use lookback_case_format::program::Program;
use lookback_findings::finding::Place;
use lookback_findings::verdict::check_log::ClockDoubt;
use lookback_findings::words;
use lookback_launch::started::{Care, Doubts, Instance, Monotonic};
use lookback_runner::run::{CaseResult, Options, TargetLost, Verdict};

use crate::Engine;
use crate::pool::Lease;
use crate::run::Recorded;

/// Work that is still running after this much real time is assumed to be waiting for the clock.
const WORK_S_MAX: f64 = 20.0;

impl Engine {
    /// Runs a program at its time of day, and again with care if a jump of the clock may have caused its failure.
    pub(crate) async fn run_doubting_clock(
        &self,
        lease: &Lease<'_>,
        program: &Program,
        number: usize,
        options: &Options,
        recorded: Recorded,
    ) -> Result<CaseResult, TargetLost> {
        lease.wait_until(program.circumstances.time_of_day_s).await;
        let Some(instance) = lease.instance().filter(|it| it.has_moved_clock()) else {
            return self.run_once(lease, program, number, options, recorded).await;
        };
        // A correct service may time a token by its monotonic clock. If that stood still, the service would seem to
        // lose a write.
        instance.begin_with(Care {
            moves_monotonic: program.repeats_expired_token() && instance.monotonic() == Monotonic::Movable,
            ..Care::default()
        });
        let mut result = self.run_once(lease, program, number, options, recorded).await?;
        let doubts = instance.begin_with(Care::default());
        if !self.policy.doubts_clock {
            return Ok(result);
        }
        // Findings about a rate get no careful run: the runner has already confirmed the throttle on both clocks, and
        // the rate limit may still be used up.
        let mut findings = result.failure.iter().flat_map(|it| &it.0);
        let has_failed = findings.any(|it| it.place != Place::Rate) && !lease.health().is_broken();
        if has_failed && instance.tracer_error().is_none() {
            result = match care_for(doubts, instance, options) {
                Remedy::None => result,
                Remedy::Impossible => with_unmoved_timers(result),
                Remedy::Careful(care) => {
                    // The careful run ignores the deadline, because its result replaces that of the first run.
                    let options = Options { stops_at: None, ..options.clone() };
                    lease.seat().slot.release();
                    lease.wait_until(program.circumstances.time_of_day_s).await;
                    instance.begin_with(care);
                    let second = Box::pin(self.run_once(lease, program, self.new_number(), &options, recorded)).await;
                    instance.begin_with(Care::default());
                    after_careful_run(result, second?, care)
                }
            };
        }
        Ok(self.if_clock_holds(lease, instance, result).await)
    }

    /// A result counts only if the service still follows the clock afterwards.
    async fn if_clock_holds(&self, lease: &Lease<'_>, instance: &Instance, result: CaseResult) -> CaseResult {
        let can_prove = !lease.health().is_broken() && !self.options.is_interrupted();
        if !can_prove && instance.tracer_error().is_none() {
            return result;
        }
        let Err(why) = self.pool.prove_clock(instance).await else {
            return result;
        };
        static WARNING: Once = Once::new();
        WARNING.call_once(|| tracing::warn!("{why}. No case is judged by such a clock, and a new instance takes over"));
        lease.spend();
        result.cast_doubt_on_losses(&why);
        result.not_judged(why)
    }
}

/// How to rule out that the clock has caused a failure. `None` means that the clock is not suspected.
enum Remedy {
    None,
    Careful(Care),
    Impossible,
}

fn care_for(doubts: Doubts, instance: &Instance, options: &Options) -> Remedy {
    let monotonic = doubts.has_jumped_over_interval.then(|| instance.monotonic());
    let moves_monotonic = monotonic == Some(Monotonic::Movable);
    if monotonic == Some(Monotonic::Real) {
        return Remedy::Impossible;
    }
    if !doubts.has_jumped_over_work && !moves_monotonic {
        return Remedy::None;
    }
    let work_limit = Duration::from_secs_f64(options.wait_s_max.clamp(0.0, WORK_S_MAX));
    Remedy::Careful(Care { work_limit, moves_monotonic })
}

fn summary(result: &CaseResult) -> String {
    let failure = result.failure.as_ref();
    failure.map(words::summary).unwrap_or_default()
}

fn with_unmoved_timers(mut result: CaseResult) -> CaseResult {
    let why = "the service may time a token or a limit by its monotonic clock, which a tracer does not move";
    let reason = format!("{why}: {}", summary(&result));
    result.check_log.clock_doubt = Some(ClockDoubt::Open);
    result.cast_doubt_on_losses(why);
    result.not_judged(reason)
}

fn after_careful_run(first: CaseResult, mut second: CaseResult, care: Care) -> CaseResult {
    second.leftovers.extend(first.leftovers.iter().cloned());
    second.took_s += first.took_s;
    let change = match care.moves_monotonic {
        true => "when its monotonic clock was moved too",
        false => "when the clock did not jump over its work",
    };
    let mut clock_doubt = ClockDoubt::IsCause;
    for loss in first.losses.iter().filter(|it| !second.shows(&it.finding)) {
        clock_doubt = ClockDoubt::Open;
        loss.entry.cast_doubt(&format!(
            "data was lost once, and not {change}: either the service loses it at times, or a jump of the clock has outrun the service"
        ));
    }
    second.check_log.clock_doubt = Some(clock_doubt);
    if second.verdict == Verdict::Pass {
        second.add_note(&format!("passed {change}; before that it failed at {}", summary(&first)));
    }
    second.with_losses(&first.losses)
}

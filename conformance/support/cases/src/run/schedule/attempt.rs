//! Restarts a case under new resource names when its result is unreliable.
//!
//! - A write that gets HTTP 500 may have taken effect, so its retry may be rejected or applied twice. The attempt then counts
//!   only if it passes. A step that gets HTTP 500 in several consecutive attempts fails.
//! - Some steps must send a request while a resource has a [`transient`](super::transient) status such as CREATING. If the
//!   request may itself end that status, nothing shows afterwards that it arrived in time. A control attempt then leaves the
//!   request out and measures whether the status lasts long enough.
//! - Exports under one prefix have overlapped, and no manifest says which files are whose. The next attempt runs them in turn.
//! - Bulk data was wrong, and no control says whose fault that is. The next attempt reads the controls in time.
//! - In a first look, the wrong items of a story have nothing in common. The next attempt shows whether they are the same again.
//!
//! Wrong items that were returned before such an event are reliable: a later pass must not hide them.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use lookback_launch::started::Instance;

use super::case::run_attempt;
use super::slots::Slot;
use crate::case::Case;
use crate::finding::{Finding, Findings, Insight, Kind};
use crate::recording::{Event, Tape};
use crate::run::observe::session::Session;
use crate::run::observe::transient::{DurationCheck, TransientStatus};
use crate::run::{CaseResult, Options, TargetLost, Verdict};
use crate::target::Target;

/// The maximum number of attempts per case.
const ATTEMPTS_MAX: usize = 10;
/// In how many consecutive attempts a step has to get HTTP 500 to fail.
const CONSECUTIVE_500S_MAX: usize = 4;
/// Each further attempt adds this to the number in the case's resource names. It exceeds the number of cases in any run, so names
/// stay unique.
const CASE_NUMBER_STRIDE: usize = 100_000;
/// How many numbers the attempts of one run of a case may take.
pub(super) const NUMBER_SPAN: usize = ATTEMPTS_MAX * CASE_NUMBER_STRIDE;

/// A write that got HTTP 5xx and was retried, so that it may have been applied twice.
#[derive(Clone, Debug)]
pub(in crate::run) struct AmbiguousWrite {
    /// The position of the step, as indices into the case's nested steps.
    pub path: Vec<usize>,
    /// The failure to report if the step gets a server error in [`CONSECUTIVE_500S_MAX`] consecutive attempts, the last time
    /// HTTP 500.
    pub failure: Findings,
    /// The HTTP status of the server error.
    pub status: u16,
}

/// State carried over from earlier attempts.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
pub(in crate::run) struct AttemptPlan {
    /// The path of the step that last got HTTP 5xx, and the number of consecutive attempts in which it did.
    #[serde(rename = "strikes")]
    server_error_streak: Option<(Vec<usize>, usize)>,
    /// Set if this attempt measures how long a transient status lasts, or relies on such a measurement.
    #[serde(rename = "probe")]
    pub duration_check: Option<DurationCheck>,
    /// Whether an export starts only after the others under its prefix have ended.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub separates_exports: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reads_bulk_controls: bool,
    /// The wrong items of the attempt that has asked for controls, or for a repetition.
    #[serde(skip)]
    wrong_items: Vec<Finding>,
}

/// What is the same for all attempts at a case.
#[derive(Clone, Copy)]
pub(in crate::run) struct Setting<'a> {
    pub tape: &'a Tape,
    pub omitted: &'a [String],
    pub is_watching: bool,
    pub instance: Option<&'a Instance>,
}

impl<'a> Setting<'a> {
    pub fn of(tape: &'a Tape) -> Self {
        Self {
            tape,
            omitted: &[],
            is_watching: false,
            instance: None,
        }
    }
}

/// One attempt at a case, with the events that make its result unreliable.
pub(in crate::run) struct Attempt<'a> {
    pub plan: AttemptPlan,
    /// Records or replays every input that the verdict depends on, apart from the case and the target.
    pub tape: &'a Tape,
    /// The positions of the steps that are [left out](super::omission).
    pub omitted: &'a [String],
    /// Whether the tables are read around each write that has to be rejected.
    pub is_watching: bool,
    /// The service, if Lookback has started it.
    pub instance: Option<&'a Instance>,
    /// Set to ask for another attempt.
    next_plan: &'a OnceLock<AttemptPlan>,
    /// The first write that may have been applied twice.
    pub ambiguous_write: Option<AmbiguousWrite>,
    /// The latest transient status that the case has triggered. A wait or a poll clears it.
    pub transient_status: Option<TransientStatus>,
    /// How the next attempt should verify the duration of that status.
    pub next_duration_check: Option<DurationCheck>,
    /// Whether the files of several exports could not be told apart.
    pub has_mixed_exports: bool,
}

/// Runs a single case for recording or replay. `target` writes its requests and responses to `tape`, or reads them from it.
#[cfg(feature = "embedded")]
pub(crate) async fn run_on_tape(
    target: &dyn Target,
    case: &Case,
    options: &Options,
    tape: &Tape,
) -> Result<CaseResult, TargetLost> {
    run(
        target,
        case,
        0,
        options,
        &Slot::default(),
        Setting::of(tape),
    )
    .await
}

/// Runs a case until its result is reliable, at most [`ATTEMPTS_MAX`] times. A resumed or replayed case gets only one attempt.
pub(in crate::run) async fn run(
    target: &dyn Target,
    case: &Case,
    number: usize,
    options: &Options,
    slot: &Slot,
    Setting {
        tape,
        omitted,
        is_watching,
        instance,
    }: Setting<'_>,
) -> Result<CaseResult, TargetLost> {
    let (mut plan, mut leftovers, mut took_s) = (AttemptPlan::default(), Vec::new(), 0.0);
    let mut attempts = 0;
    loop {
        let next_plan = OnceLock::new();
        tape.record_event(|| Event::Attempt);
        let attempt = Attempt {
            plan: tape.input("plan", plan),
            tape,
            omitted,
            is_watching,
            instance,
            next_plan: &next_plan,
            ambiguous_write: None,
            transient_status: None,
            next_duration_check: None,
            has_mixed_exports: false,
        };
        let number = number + attempts * CASE_NUMBER_STRIDE;
        let run = run_attempt(target, case, number, options, slot, attempt).await;
        let mut run = run.map_err(|TargetLost(step)| TargetLost(format!("{}, {step}", case.id)))?;
        attempts += 1;
        leftovers.append(&mut run.leftovers);
        took_s += run.took_s;
        // A case that was resumed from the `--resume` state file (`keeper`) has taken days, so it is not retried here: the next
        // run starts it again.
        let store = options.keeper.as_ref();
        let was_resumed = store.is_some_and(|store| store.was_continued(&case.id));
        match next_plan.into_inner() {
            Some(next) if attempts < ATTEMPTS_MAX && !was_resumed && !tape.is_replay() => {
                plan = next
            }
            _ => {
                return Ok(CaseResult {
                    leftovers,
                    took_s,
                    ..run
                });
            }
        }
    }
}

/// Whether a path has returned wrong items of a story for no known reason.
fn may_be_chance(run: &CaseResult) -> bool {
    let findings = Vec::from_iter(run.failure.iter().flat_map(Findings::counted));
    let of_paths = findings.iter().filter(|it| it.recovery_path().is_some());
    let mut insights = of_paths.filter_map(|it| it.insight.as_ref()).peekable();
    insights.peek().is_some()
        && insights.all(|it| {
            matches!(
                it,
                Insight::Story {
                    names_cause: false,
                    ..
                }
            )
        })
}

/// The reason of a case whose wrong items have not come again.
pub(super) const UNREPEATED: &str =
    "the defect comes and goes: a second attempt did not return the same wrong items";

/// What a recording keeps of an earlier attempt.
#[derive(serde::Serialize, serde::Deserialize)]
struct Unrepeated {
    findings: Vec<Finding>,
}

impl Session<'_> {
    /// Adds the wrong items of an earlier attempt that this one has not found again.
    pub(in crate::run) fn with_unrepeated(&self, run: CaseResult) -> CaseResult {
        let (tape, mut all) = (self.attempt.tape, run.failure.clone().unwrap_or_default());
        let mut findings = self.attempt.plan.wrong_items.clone();
        findings.retain(|earlier| {
            let alike = all
                .0
                .iter()
                .filter(|it| (&it.step, &it.place) == (&earlier.step, &earlier.place));
            let items =
                BTreeSet::from_iter(alike.clone().flat_map(|it| &it.items).map(|it| it.checksum));
            alike.count() == 0 || earlier.items.iter().any(|it| !items.contains(&it.checksum))
        });
        if !tape.flag("has_unrepeated", !findings.is_empty()) {
            return run;
        }
        let findings = tape.input("unrepeated", Unrepeated { findings }).findings;
        // An attempt that has ended before the comparison says nothing about it.
        let was_compared = findings
            .iter()
            .any(|it| run.trail.has_passed(&it.step.position));
        all.0.extend(findings);
        CaseResult {
            verdict: Verdict::Fail,
            reason: was_compared.then(|| UNREPEATED.to_owned()),
            failure: Some(all),
            ..run
        }
    }

    /// Finalises the result of this attempt, and requests another attempt if that could give a reliable verdict.
    pub(in crate::run) fn conclude(&mut self, mut run: CaseResult) -> CaseResult {
        if matches!(run.verdict, Verdict::Pass | Verdict::Unspecified)
            || self.check_interrupted().is_err()
        {
            return run;
        }
        let attempt = &mut self.attempt;
        let Some(AmbiguousWrite {
            path,
            failure,
            status,
        }) = attempt.ambiguous_write.take()
        else {
            let duration_check = attempt.next_duration_check.take();
            if (duration_check.is_some() || attempt.has_mixed_exports) && !run.has_wrong_items() {
                attempt.next_plan.get_or_init(|| AttemptPlan {
                    server_error_streak: None,
                    duration_check,
                    ..attempt.plan.clone()
                });
            } else if !attempt.plan.reads_bulk_controls
                && self.controls.can_read
                && !self.options.spares_blame
                && ((self.case.has_bulk_data() && run.lacks_controls())
                    || (self.options.shared.is_first_look && may_be_chance(&run)))
            {
                let findings = run.failure.iter().flat_map(Findings::counted);
                attempt.next_plan.get_or_init(|| AttemptPlan {
                    reads_bulk_controls: true,
                    wrong_items: findings
                        .filter(|it| it.shows_wrong_items())
                        .cloned()
                        .collect(),
                    ..attempt.plan.clone()
                });
            }
            return run;
        };
        let consecutive_500s = match &attempt.plan.server_error_streak {
            Some((previous_path, count)) if *previous_path == path => count + 1,
            _ => 1,
        };

        if consecutive_500s >= CONSECUTIVE_500S_MAX && status == 500 {
            let failure = self.failure_up_to_step(path, failure, run.failure.as_ref());
            run.trail
                .blocking_steps
                .append(&mut self.trail.blocking_steps);
            return CaseResult {
                verdict: Verdict::Fail,
                reason: None,
                failure: Some(failure),
                ..run
            };
        }
        let reason = format!(
            "a write may have been applied twice, so that nothing after it is judged: {}",
            crate::words::summary(&failure)
        );
        let step = failure
            .first()
            .map(|it| it.step.clone())
            .unwrap_or_default();
        let end = Kind::EarlyEnd(Verdict::Indeterminate);
        let early_end = Findings(vec![Finding::unchecked(step, end, reason.clone())]);
        let before_write = self.failure_up_to_step(path.clone(), early_end, run.failure.as_ref());
        if before_write.has_wrong_items() {
            return CaseResult {
                failure: Some(before_write),
                ..run
            };
        }
        if consecutive_500s < CONSECUTIVE_500S_MAX {
            let duration_check = self.attempt.plan.duration_check.take();
            self.attempt.next_plan.get_or_init(|| AttemptPlan {
                server_error_streak: Some((path, consecutive_500s)),
                duration_check,
                ..self.attempt.plan.clone()
            });
        }
        CaseResult {
            verdict: Verdict::Indeterminate,
            reason: Some(reason),
            failure: None,
            ..run
        }
    }
}

//! Restarts a case under new resource names when its result is unreliable.
//!
//! - A write that gets HTTP 500 may have taken effect, so its retry may be rejected or applied twice. The attempt then
//!   counts only if it passes. A step that gets HTTP 500 in several consecutive attempts fails.
//! - Some steps must send a request while a resource has a [`transient`](crate::run::observe::transient) status such as
//!   CREATING. If the request may itself end that status, nothing shows afterwards that it arrived in time. A control
//!   attempt then leaves the request out and measures whether the status lasts long enough.
//! - Exports under one prefix have overlapped, and no manifest says which files are whose. The next attempt runs them
//!   in turn.
//! - A case with bulk data has wrong items, and has saved time by not scanning its source tables, so the cause is
//!   unknown. The next attempt scans them before each backup or export.
//! - The wrong items of a fixed scenario (a case `data-*/story-*`) have nothing in common. The next attempt shows
//!   whether they are the same again.
//!
//! A *loss* (of an item, a table or a backup) that was seen before such an event is reliable. Each attempt appends its
//! losses to the [record](lookback_reporting::losses), and the next attempt reports them too.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_case_format::knowledge::losses_in;
use lookback_case_format::program::Program;
use lookback_client::Target;
use lookback_client::retry::{ATTEMPTS_MAX, STRIKES_MAX};
use lookback_findings::finding::{Finding, Findings, Insight, Kind};
use lookback_findings::verdict::{SeenLoss, UNREPEATED};
use lookback_judge::journal::mismatches::failure_up_to_step;
use lookback_stored_files::recording::JournalWriter;

use super::case::run_attempt;
use super::slots::Slot;
use crate::run::observe::env::Env;
use crate::run::observe::transient::{DurationCheck, TransientStatus};
use crate::run::{CaseResult, Options, TargetLost, Verdict};

/// Each further attempt adds this to the number in the case's resource names. It exceeds the number of cases in any
/// run, so names stay unique.
const CASE_NUMBER_STRIDE: usize = 100_000;
/// How many numbers the attempts of one run of a case may take.
pub(super) const NUMBER_SPAN: usize = ATTEMPTS_MAX * CASE_NUMBER_STRIDE;

/// A write that got HTTP 5xx or lost its connection, and was retried, so that it may have been applied twice.
#[derive(Clone, Debug)]
pub struct AmbiguousWrite {
    /// The position of the step, as indices into the case's nested steps.
    pub path: Vec<usize>,
    /// The failure to report if the step gets a server error in [`STRIKES_MAX`] consecutive attempts, the last time
    /// HTTP 500.
    pub failure: Findings,
    /// The HTTP status of the server error, or 0 without a response.
    pub status: u16,
}

/// State carried over from earlier attempts.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct AttemptPlan {
    /// The path of the step that last got HTTP 5xx, and the number of consecutive attempts in which it did.
    #[serde(rename = "strikes")]
    server_error_streak: Option<(Vec<usize>, usize)>,
    /// Set if this attempt measures how long a transient status lasts, or relies on such a measurement.
    #[serde(rename = "probe")]
    pub duration_check: Option<DurationCheck>,
    /// Whether an export starts only after the others under its prefix have ended.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub separates_exports: bool,
    /// Whether source tables are scanned in advance even though the case has bulk data.
    #[serde(rename = "reads_bulk_controls", default, skip_serializing_if = "std::ops::Not::not")]
    pub scans_bulk_sources: bool,
    /// The findings that show the losses of the attempt before.
    #[serde(skip)]
    earlier_losses: Vec<Finding>,
    /// The positions of the steps that are [left out](super::omission).
    #[serde(skip)]
    pub omitted: Vec<String>,
    /// Whether the tables are scanned before and after each write that has to be rejected.
    #[serde(skip)]
    pub is_watching: bool,
}

/// One attempt at a case, with the events that make its result unreliable.
#[derive(Default)]
pub struct Attempt {
    pub plan: AttemptPlan,
    /// Set to ask for another attempt.
    pub next_plan: Option<AttemptPlan>,
    /// The first write that may have been applied twice.
    pub ambiguous_write: Option<AmbiguousWrite>,
    /// The latest transient status that the case has triggered. A wait or a poll clears it.
    pub transient_status: Option<TransientStatus>,
    /// How the next attempt should verify the duration of that status.
    pub next_duration_check: Option<DurationCheck>,
    /// Whether the files of several exports could not be told apart.
    pub has_mixed_exports: bool,
}

/// Runs a single case by itself.
pub(crate) async fn run_alone(
    target: &dyn Target,
    program: &Program,
    number: usize,
    options: &Options,
    journal: &JournalWriter,
) -> Result<CaseResult, TargetLost> {
    let env = Env { target, service: target, program, options, slot: &Slot::default(), journal, instance: None };
    run(env, number, AttemptPlan::default()).await
}

/// Runs a case until its result is reliable, at most [`ATTEMPTS_MAX`] times. A resumed or replayed case gets only one
/// attempt.
pub async fn run(env: Env<'_>, number: usize, mut plan: AttemptPlan) -> Result<CaseResult, TargetLost> {
    let journalled = env.journal.wrap_target(env.service);
    let target = if env.journal.is_recorded() { &journalled } else { env.service };
    let env = Env { target, ..env };
    let Env { program, journal, .. } = env;
    let mut leftovers = Vec::new();
    let mut losses = Vec::new();
    let mut attempts = 0;
    let mut took_s = 0.0;
    loop {
        let number = number + attempts * CASE_NUMBER_STRIDE;
        let run = run_attempt(env, number, journal.input("plan", plan)).await;
        journal.end_attempt();
        let (mut run, next_plan) = run.map_err(|TargetLost(step)| TargetLost(format!("{}, {step}", program.id)))?;
        attempts += 1;
        leftovers.append(&mut run.leftovers);
        took_s += run.took_s;
        let losses_of_attempt = record_losses(env, &run);
        losses.extend_from_slice(&losses_of_attempt);
        // A case that was resumed from the `--resume` state file (`keeper`) has taken days, so it is not retried here:
        // the next run starts it again.
        let was_resumed = env.options.has_resumed(&program.id);
        match next_plan {
            Some(next) if attempts < ATTEMPTS_MAX && !was_resumed && !journal.is_replay() => {
                let findings = losses_of_attempt.iter().map(|it| Finding::clone(&it.finding));
                plan = AttemptPlan { earlier_losses: findings.collect(), ..next };
            }
            _ => {
                run.losses = losses;
                run.leftovers = leftovers;
                run.took_s = took_s;
                return Ok(run);
            }
        }
    }
}

/// Appends the losses that an attempt has seen to the record of its service.
fn record_losses(env: Env<'_>, run: &CaseResult) -> Vec<SeenLoss> {
    let losses = run.failure.iter().flat_map(|it| losses_in(env.program, it));
    let seen = losses.map(|(loss, finding)| SeenLoss {
        entry: env.shared().losses.append(loss),
        finding: Arc::new(finding.clone()),
    });
    seen.collect()
}

/// Whether a recovery path has returned wrong items in a fixed scenario, and no common cause of them is known.
fn may_be_chance(run: &CaseResult) -> bool {
    let findings = Vec::from_iter(run.failure.iter().flat_map(Findings::counted));
    let of_paths = findings.iter().filter(|it| it.recovery_path().is_some());
    let mut insights = of_paths.filter_map(|it| it.insight.as_ref()).peekable();
    insights.peek().is_some() && insights.all(|it| matches!(it, Insight::Scenario { names_cause, .. } if !names_cause))
}

/// Whether the `later` findings have all wrong items of an `earlier` one, at the same step and place.
fn is_repeated(earlier: &Finding, Findings(later): &Findings) -> bool {
    let is_alike = |it: &&Finding| it.step == earlier.step && it.place == earlier.place;
    let items = later.iter().filter(is_alike).flat_map(|it| &it.items);
    let checksums = BTreeSet::from_iter(items.map(|it| it.checksum));
    let has_all_items = earlier.items.iter().all(|it| checksums.contains(&it.checksum));
    later.iter().any(|it| is_alike(&it)) && has_all_items
}

/// What a recording keeps of an earlier attempt.
#[derive(serde::Serialize, serde::Deserialize)]
struct Unrepeated {
    findings: Vec<Finding>,
}

impl Attempt {
    /// Whether the attempt before was repeated because the write of the step at `path` may have been applied twice.
    pub fn follows_one_spoilt_by(&self, path: &[usize]) -> bool {
        let streak = self.plan.server_error_streak.as_ref();
        streak.is_some_and(|(spoiler, _)| spoiler == path)
    }

    /// Adds the losses of an earlier attempt that this one has not found again.
    pub fn with_unrepeated(&self, journal: &JournalWriter, run: CaseResult) -> CaseResult {
        let mut all = run.failure.clone().unwrap_or_default();
        let mut findings = self.plan.earlier_losses.clone();
        findings.retain(|earlier| !is_repeated(earlier, &all));
        if !journal.flag("has_unrepeated", !findings.is_empty()) {
            return run;
        }
        let Unrepeated { findings } = journal.input("unrepeated", Unrepeated { findings });
        // An attempt that has ended before the comparison says nothing about it.
        let was_compared = findings.iter().any(|it| run.check_log.has_passed(&it.step.position));
        all.0.extend(findings);
        run.failed(all, was_compared.then(|| UNREPEATED.to_owned()))
    }

    /// Finalises the result of this attempt, and requests another attempt if that could give a reliable verdict.
    pub fn conclude(&mut self, env: Env<'_>, can_scan_sources: bool, run: CaseResult) -> CaseResult {
        if matches!(run.verdict, Verdict::Pass | Verdict::Unspecified) || env.options.is_interrupted() {
            return run;
        }
        if let Some(write) = self.ambiguous_write.take() {
            return self.conclude_after(write, env.program, run);
        }
        let duration_check = self.next_duration_check.take();
        if (duration_check.is_some() || self.has_mixed_exports) && !run.has_wrong_items() {
            self.next_plan = Some(AttemptPlan { server_error_streak: None, duration_check, ..self.plan.clone() });
            return run;
        }
        let may_add_source_scans = !self.plan.scans_bulk_sources && can_scan_sources && !env.policy().spares_blame;
        let lacks_source_scans = env.program.has_bulk_data() && run.lacks_source_scans();
        let needs_repetition = env.policy().repeats_unexplained_loss && may_be_chance(&run);
        if may_add_source_scans && (lacks_source_scans || needs_repetition) {
            self.next_plan = Some(AttemptPlan { scans_bulk_sources: true, ..self.plan.clone() });
        }
        run
    }

    /// The result of an attempt that has not passed, and in which a `write` may have been applied twice.
    fn conclude_after(&mut self, write: AmbiguousWrite, program: &Program, mut run: CaseResult) -> CaseResult {
        let AmbiguousWrite { path, failure, status } = write;
        let index = path.first().copied();
        let consecutive_500s = match &self.plan.server_error_streak {
            Some((previous_path, count)) if *previous_path == path => count + 1,
            _ => 1,
        };

        if consecutive_500s >= STRIKES_MAX && status == 500 {
            let failure = failure_up_to_step(program, index, failure, &mut run);
            return run.failed(failure, None);
        }
        let reason = format!(
            "a write may have been applied twice, so that nothing after it is judged: {}",
            lookback_findings::words::summary(&failure)
        );
        let step = failure.first().map(|it| it.step.clone());
        let step = step.unwrap_or_default();
        let end = Kind::EarlyEnd(Verdict::Indeterminate);
        let early_end = Findings(vec![Finding::unchecked(step, end, reason.clone())]);
        let before_write = failure_up_to_step(program, index, early_end, &mut run);
        if before_write.has_wrong_items() || !losses_in(program, &before_write).is_empty() {
            return CaseResult { failure: Some(before_write), ..run };
        }
        if consecutive_500s < STRIKES_MAX {
            self.next_plan =
                Some(AttemptPlan { server_error_streak: Some((path, consecutive_500s)), ..self.plan.clone() });
        }
        run.not_judged(reason)
    }
}

//! One case from its preparation to its clean-up.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Instant;

use lookback_client::ledger::Ledger;

use super::attempt::{self, Attempt, Setting};
use super::slots::Slot;
use crate::bind::Bindings;
use crate::case::paths::flattened;
use crate::case::typed::untyped;
use crate::case::{Case, Need, Step};
use crate::finding::Findings;
use crate::recording::{Event, Tape};
use crate::released::CaseRun;
use crate::run::CreatedResources;
use crate::run::observe::control::Controls;
use crate::run::observe::omitted_indexes::OmittedIndexes;
use crate::run::observe::session::{Session, Stop};
use crate::run::steps::suspend;
use crate::run::steps::teardown::clean_up;
use crate::run::{Options, TargetLost};
use crate::target::Target;
use crate::verdict::Trail;
use crate::verdict::reason::{CONTINUED_LATE, FAULTY_CASE, Prerequisite};
use crate::verdict::{CaseResult, Verdict};
use crate::words::summary;

/// Runs a case. `number` makes its resource names unique within the run.
///
/// # Errors
/// The target has become unreachable.
pub async fn run_case(
    target: &dyn Target,
    case: &Case,
    number: usize,
    options: &Options,
) -> Result<CaseRun, TargetLost> {
    Ok((&judge_case(target, case, number, options).await?).into())
}

/// [`run_case`] with the findings themselves.
pub async fn judge_case(
    target: &dyn Target,
    case: &Case,
    number: usize,
    options: &Options,
) -> Result<CaseResult, TargetLost> {
    attempt::run(
        target,
        case,
        number,
        options,
        &Slot::default(),
        Setting::of(&Tape::default()),
    )
    .await
}

pub(in crate::run) async fn run_attempt(
    target: &dyn Target,
    case: &Case,
    number: usize,
    options: &Options,
    slot: &Slot,
    attempt: Attempt<'_>,
) -> Result<CaseResult, TargetLost> {
    let started = Instant::now();
    let store = options.keeper.as_deref();
    if let Some(why) = unmet_requirement(target, case, options) {
        let run = case_result(case, Verdict::Unsupported, Some(why), None, started);
        // The store remembers a write error, and reports it at the end of the run.
        drop(store.map(|store| store.record_verdict(&(&run).into(), &CreatedResources::default())));
        return Ok(run);
    }
    let mut session = new_session(target, case, number, options, slot, attempt);
    let outcome = match store.and_then(|store| Some((store, store.waiting(&case.id)?))) {
        None => prepare_and_run_steps(&mut session).await,
        Some((store, suspended)) => {
            // The tuple holds the resource name prefix, the created resources and the saved state.
            let waiting = suspended.2.clone();
            match session.resume(store, suspended).await {
                Ok(Some(())) => run_remaining_steps(&mut session).await,
                // The case is not due yet.
                Ok(None) => return Ok(suspend::pending(&case.id, &waiting, started)),
                Err(stop) => Err(stop),
            }
        }
    };
    let outcome = match (outcome, store) {
        (Err(Stop::TargetLost(why)), _) => return Err(TargetLost(why)),
        // Suspend only if no write may have been applied twice: the invocation that resumes the case would not know about it.
        (Err(Stop::Suspend(suspension)), Some(store))
            if session.attempt.ambiguous_write.is_none() =>
        {
            match session.suspend(store, suspension, started).await {
                Ok(run) => return Ok(run),
                Err(stop) => Err(stop),
            }
        }
        (outcome, _) => outcome,
    };
    session.note_ending(&outcome);
    let outcome = session.with_mismatches(outcome);
    let outcome = session.with_broken_relations(outcome);
    if let Err(Stop::Fail(findings)) = &outcome {
        session.trail.note_findings(&findings.0);
    }
    let (verdict, reason, failure) = verdict(case, outcome, session.late_s);
    let run = CaseResult {
        observed: std::mem::take(&mut session.observed),
        // Where the right response is not known, no build can be worse than another.
        trail: match case.unspecified {
            Some(_) => Trail {
                calls: std::mem::take(&mut session.trail.calls),
                ..Trail::default()
            },
            None => std::mem::take(&mut session.trail),
        },
        ..case_result(case, verdict, reason, failure, started)
    };
    let run = session.conclude(run);
    let run = session.with_unrepeated(run);
    session.attempt.tape.record_event(|| Event::CleanUp);
    if session.attempt.tape.is_replay() {
        return Ok(run);
    }
    Ok(slot
        .lend_if_slow(save_verdict_and_clean_up(session, run))
        .await)
}

/// Deletes the case's resources. With `--resume`, the verdict is saved first, because it may have taken days to reach, and a
/// case that can be resumed again keeps its resources.
async fn save_verdict_and_clean_up(session: Session<'_>, run: CaseResult) -> CaseResult {
    let (target, options, id) = (session.target, session.options, &session.case.id);
    let Some(store) = options.keeper.as_deref() else {
        let leftovers = clean_up(session.created, target, options).await;
        return CaseResult { leftovers, ..run };
    };
    let has_verdict = run.verdict != Verdict::Indeterminate;
    let is_interrupted = options.shared.interrupted.load(Ordering::Relaxed);
    if !has_verdict && !run.is_late() && store.waiting(id).is_some() {
        // Nothing has changed since the case was suspended, so it can be resumed again.
        return run;
    }
    // The store remembers a write error, and reports it at the end of the run.
    if has_verdict || !(is_interrupted || store.was_continued(id)) {
        drop(store.record_verdict(&(&run).into(), &CreatedResources::of(&session.created)));
    }
    let leftovers = clean_up(session.created, target, options).await;
    let run = CaseResult { leftovers, ..run };
    if !has_verdict && (is_interrupted || store.was_continued(id)) {
        drop(store.reopen(id));
    } else if run.leftovers.is_empty() {
        drop(store.record_cleanup(id));
    }
    run
}

fn new_session<'a>(
    target: &'a dyn Target,
    case: &'a Case,
    number: usize,
    options: &'a Options,
    slot: &'a Slot,
    attempt: Attempt<'a>,
) -> Session<'a> {
    let description = target.describe();
    let prefix = attempt.tape.input("prefix", options.case_prefix(number));
    let controls = Controls::of(case, &description.identities.other_region, &attempt);
    let mut bindings = Bindings::new();
    bindings.set("case", prefix.as_str());
    bindings.set(
        "other_account",
        description.identities.other_account.as_str(),
    );
    bindings.set("other_region", description.identities.other_region.as_str());
    Session {
        target,
        case,
        options,
        slot,
        attempt,
        created: Ledger::new(&prefix),
        relations: crate::run::observe::relations::CitedRelations::of(case, &prefix),
        prefix,
        bindings,
        observed: Vec::new(),
        trail: Default::default(),
        mismatches: crate::run::steps::mismatch::Mismatches::new(),
        datasets: Default::default(),
        omitted_indexes: OmittedIndexes::of(case, &options.shared.lacks),
        missing_variable: None,
        step_location: Vec::new(),
        step_path: Vec::new(),
        resume_point: None,
        late_s: 0.0,
        last_success_s: BTreeMap::new(),
        timed: Default::default(),
        export_requests: BTreeMap::new(),
        export_files: BTreeMap::new(),
        pacing: None,
        controls,
        detours: Default::default(),
        meanwhile: Default::default(),
        skipped_output_bytes: 0,
        step_label: String::new(),
        step_kind: Default::default(),
        is_reading_bulk: false,
        last_exchange: None,
    }
}

async fn prepare_and_run_steps(session: &mut Session<'_>) -> Result<(), Stop> {
    session.begin_pacing();
    session.skip_output();
    let outcome = session.prepare().await;
    session.note_on_trail(&outcome);
    outcome?;
    run_remaining_steps(session).await
}

/// Runs the steps from the first one, or from the resume point of a suspended case.
async fn run_remaining_steps(session: &mut Session<'_>) -> Result<(), Stop> {
    session.step_location.push("steps".to_owned());
    session.skip_output();
    let case = session.case;
    let outcome = session.run_steps(&case.steps).await;
    if matches!(outcome, Ok(()) | Err(Stop::Blocked)) && !session.has_ended_amid_writes() {
        session.check_sources().await;
    }
    outcome?;
    // A case that is about a write has not passed without it.
    match session.detours.unsupported.take() {
        Some(why)
            if !case.has_generated_data()
                && !case.takes_detours()
                && !session.mismatches.has_failed() =>
        {
            Err(Stop::Unsupported(why))
        }
        _ => Ok(()),
    }
}

/// Maps the way in which a case ended to its verdict, reason and failure. `late_s` is by how many seconds a suspended case
/// missed its deadline for resuming.
fn verdict(
    case: &Case,
    outcome: Result<(), Stop>,
    late_s: f64,
) -> (Verdict, Option<String>, Option<Findings>) {
    match (outcome, &case.unspecified) {
        (Ok(()), None) => match why_a_pass_proves_nothing(case) {
            Some(why) => (
                Verdict::Indeterminate,
                Some(format!("{FAULTY_CASE}{why}")),
                None,
            ),
            None => (Verdict::Pass, None, None),
        },
        (Ok(()), Some(reason)) => (Verdict::Unspecified, Some(reason.clone()), None),
        // The case was resumed late, so a time-limited guarantee may have expired.
        (Err(Stop::Fail(failure)), _) if late_s > 0.0 => {
            let why = format!("{CONTINUED_LATE} by {late_s:.0} s: {}", summary(&failure));
            (Verdict::Indeterminate, Some(why), None)
        }
        (Err(Stop::Blocked), _) => (Verdict::Fail, None, None),
        (Err(Stop::Fail(failure)), None) => (Verdict::Fail, None, Some(failure)),
        (Err(Stop::Fail(failure)), Some(reason)) => {
            let why = format!("{reason}; recorded at {}", summary(&failure));
            (Verdict::Unspecified, Some(why), None)
        }
        (Err(Stop::Unsupported(why)), _) => (Verdict::Unsupported, Some(why), None),
        // The target never reached the state under test. The case has a known right response, so it counts as unsupported, which
        // reduces the reported coverage.
        (Err(Stop::StateNotReached(why) | Stop::StatusMissed(why)), None) => {
            (Verdict::Unsupported, Some(why), None)
        }
        (Err(Stop::StateNotReached(why) | Stop::StatusMissed(why) | Stop::NotPromised(why)), _) => {
            (Verdict::Unspecified, Some(why), None)
        }
        (Err(Stop::Indeterminate(why) | Stop::TargetLost(why)), _) => {
            (Verdict::Indeterminate, Some(why), None)
        }
        // The case could not be suspended, because a write may have been applied twice. `Session::conclude` adds the reason.
        (Err(Stop::Suspend(_)), _) => (Verdict::Indeterminate, None, None),
    }
}

/// The mistake of a case that any service would pass.
fn why_a_pass_proves_nothing(case: &Case) -> Option<String> {
    let can_fail = |step: &Step| match step {
        Step::Call(call) => !call.observe,
        Step::Items(step) => {
            step.are.is_some()
                || step
                    .contain
                    .iter()
                    .chain(&step.lack)
                    .any(|it| !it.is_empty())
        }
        Step::Wait(_) | Step::Let(_) | Step::Each(_) => false,
        _ => true,
    };
    if !flattened(&case.steps).into_iter().any(can_fail) {
        return Some(
            "no step checks anything; add a check, or give the reason in `unspecified`".to_owned(),
        );
    }
    let name = *untyped(case).first()?;
    Some(format!("{name} has no type, so no item can match it"))
}

fn case_result(
    case: &Case,
    verdict: Verdict,
    reason: Option<String>,
    failure: Option<Findings>,
    started: Instant,
) -> CaseResult {
    let took_s = (started.elapsed().as_secs_f64() * 1000.0).round() / 1000.0;
    CaseResult {
        id: case.id.clone(),
        verdict,
        reason,
        failure,
        observed: Vec::new(),
        trail: Default::default(),
        leftovers: Vec::new(),
        took_s,
    }
}

/// The reason why the target cannot run the case, if that is known without a request.
fn unmet_requirement(target: &dyn Target, case: &Case, options: &Options) -> Option<String> {
    let description = target.describe();
    if let Some(need) = case
        .needs
        .iter()
        .find(|need| description.lacks.contains(need))
    {
        return Some(match need {
            Need::MovableClock => Prerequisite::MovableClock.reason(),
            Need::TwoAccounts => Prerequisite::TwoAccounts.reason(),
            Need::TwoRegions => Prerequisite::TwoRegions.reason(),
        });
    }
    if !case.buckets.is_empty() && target.buckets().is_none() {
        return Some(Prerequisite::S3.reason());
    }
    let can_wait = description.movable_clock || options.keeper.is_some();
    if !can_wait && case.waits_s_without_lag() > options.wait_s_max {
        return Some(Prerequisite::MovableClock.reason());
    }
    (!description.http && case.steps.iter().any(needs_http)).then(|| Prerequisite::Http.reason())
}

/// Whether a step sets or checks the HTTP method, path or headers.
fn needs_http(step: &Step) -> bool {
    match step {
        Step::Call(call) => {
            let overrides_http = call.raw.as_ref().is_some_and(|raw| {
                raw.method.is_some()
                    || raw.path.is_some()
                    || raw
                        .headers
                        .keys()
                        .any(|name| !name.eq_ignore_ascii_case("x-amz-target"))
            });
            let expectations = [&call.expect, &call.until, &call.always];
            overrides_http
                || expectations
                    .into_iter()
                    .flatten()
                    .any(crate::case::Expectation::looks_at_http)
        }
        Step::Pages(pages) => pages
            .expect
            .as_ref()
            .is_some_and(crate::case::Expectation::looks_at_http),
        Step::Each(each) => each.steps.iter().any(needs_http),
        _ => false,
    }
}

//! The drawn rates and quotas show each kind of broken limiter, name its trigger, and accuse no lawful one.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_case_format::program::Program;
use lookback_client::{Need, Target};
use lookback_engine::pool::Pool;
use lookback_engine::{Engine, RerunPolicy};
use lookback_findings::finding::Insight;
use lookback_generator::{RateKind, rate_program};
use lookback_in_process::model::Model as ModelTarget;
use lookback_machine::Feature;
use lookback_reference::{Choices, Settings, Throttling};
use lookback_runner::run::{CaseResult, Verdict};

use crate::limits::Algorithm::*;
use crate::limits::{DOCUMENTED, Limited};
use crate::mutant::{Mutant, mutant};
use crate::prelude::*;
use crate::profile::{Clock, Subject, options};

const PATTERNS: &str = "rate/drawn-patterns";
const RESTORES: &str = "rate/drawn-restores";
const EXPORTS: &str = "rate/drawn-exports";
const REAL_WAIT_S_MAX: i64 = 125;

fn programs(seed: u64, clock: Clock) -> Vec<Program> {
    let wait_s_max = (clock == Clock::Real).then_some(REAL_WAIT_S_MAX);
    let features = BTreeSet::from_iter(Feature::all());
    let programs = RateKind::ALL.map(|it| rate_program(it, seed, &features, wait_s_max).unwrap());
    programs.into()
}

fn program(id: &str, seed: u64, clock: Clock) -> Program {
    let mut programs = programs(seed, clock).into_iter();
    programs.find(|it| it.id == id).unwrap()
}

fn run_on(target: impl FnOnce() -> Arc<dyn Target>, program: &Program) -> CaseResult {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let target = target();
        let pool = Arc::new(Pool::of_target(Arc::new(move || target.clone()), 1));
        let engine = Engine::new(pool, options(), RerunPolicy::default());
        let results = engine.results(std::slice::from_ref(program), |_| {});
        results.await.unwrap().remove(0)
    })
}

/// `kept`, or what the first finding says.
fn reason(subject: &dyn Subject, program: &Program, clock: Clock) -> String {
    let target = || {
        let mut target = subject.start();
        if clock == Clock::Real {
            target.description.movable_clock = false;
            target.description.lacks = [Need::MovableClock].into();
        }
        Arc::new(target) as Arc<dyn Target>
    };
    let result = run_on(target, program);
    let Some(finding) = result.failure.as_ref().and_then(|it| it.0.first()) else {
        assert_eq!(result.verdict, Verdict::Pass, "{:?}", result.reason);
        return "kept".to_owned();
    };
    match &finding.insight {
        Some(Insight::Generated(reason)) => reason.clone(),
        _ => program.steps[finding.step.index.unwrap()].note().unwrap().to_owned(),
    }
}

fn assert_is_kept(service: &Limited, seed: u64, clock: Clock) {
    let reason = reason(service, &program(PATTERNS, seed, clock), clock);
    assert_eq!(reason, "kept", "{service:?}, seed {seed}, {clock:?}");
}

#[test]
fn a_seed_gives_the_same_programs_and_a_real_clock_has_time_for_them() {
    let steps = |seed| Vec::from_iter(programs(seed, Clock::Movable).into_iter().map(|it| it.steps));
    assert!(steps(1) == steps(1) && steps(1) != steps(2));
    for program in (0..20).flat_map(|seed| programs(seed, Clock::Real)) {
        assert!(program.waits_s() <= REAL_WAIT_S_MAX as f64, "{}", program.id);
    }
    let without_features = |kind| rate_program(kind, 1, &BTreeSet::new(), None);
    assert!(RateKind::ALL.into_iter().all(|it| without_features(it).is_none()));
}

#[test]
fn the_strictest_lawful_limiter_is_not_accused_if_it_ignores_the_movable_clock() {
    let service = Limited::new(SlidingWindow, &DOCUMENTED).in_real_time();
    assert_is_kept(&service, 1, Clock::Movable);
}

#[test]
fn the_first_patterns_name_their_triggers() {
    let reason = |algorithm, limit| {
        let program = program(PATTERNS, 1, Clock::Real);
        reason(&Limited::new(algorithm, &[limit]), &program, Clock::Real)
    };
    assert_eq!(
        reason(WholeTokens, ("DescribeBackup", 10.0)),
        "DescribeBackup is throttled below 10 calls a second when the calls of a second come unevenly"
    );
    assert_eq!(
        reason(Debt, ("DeleteBackup", 10.0)),
        "DeleteBackup is throttled below 10 calls a second after a burst above a limit, and still after a pause"
    );
}

#[test]
#[ignore = "takes a minute; .ci/run full runs it"]
fn no_lawful_limiter_is_accused() {
    for (seed, algorithm) in (1..).zip([Bucket, SlidingWindow, FixedWindow]) {
        let service = Limited::new(algorithm, &DOCUMENTED);
        for clock in [Clock::Movable, Clock::Real] {
            assert_is_kept(&service, seed, clock);
            assert_is_kept(&service.clone().slow(), seed + 3, clock);
        }
        assert_is_kept(&service.in_real_time(), seed + 6, Clock::Movable);
    }
    for throttling in [Throttling::Documented, Throttling::Observed] {
        let choices = Choices::typical();
        for program in programs(1, Clock::Movable) {
            let settings = Settings { choices: choices.clone(), throttling };
            let result = run_on(|| Arc::new(ModelTarget::new(settings)), &program);
            assert_eq!(result.verdict, Verdict::Pass, "{throttling:?}: {result:?}");
        }
    }
}

#[test]
#[ignore = "takes a minute; .ci/run full runs it"]
fn each_kind_of_broken_limiter_is_shown() {
    let [create, delete, describe, list, restore, recovery] = DOCUMENTED;
    let kinds = [
        (Spacing, restore, "in a pair of calls"),
        (WholeTokens, list, "come unevenly"),
        (Lockout, create, "above a limit, and still after a pause"),
        (Debt, recovery, "after a burst above a limit"),
        (UntilPause, create, "with short pauses"),
        (SlowRefill, restore, "in bursts a second apart"),
        (LongWindow(60, 120), delete, "are deleted"),
        (LongWindow(60, 300), describe, "half a minute"),
        (LongWindow(3_600, 200), list, "of steady polling"),
        (LongWindow(86_400, 250), create, "hundreds of backups"),
        (RecurringWindow(60), describe, "after a pause of a minute"),
        (RecurringWindow(3_600), list, "after a pause of an hour"),
        (Overflow, create, "after a pause of weeks"),
    ];
    for (seed, (algorithm, limit, trigger)) in (1..).zip(kinds) {
        let program = program(PATTERNS, seed, Clock::Movable);
        let reason = reason(&Limited::new(algorithm, &[limit]), &program, Clock::Movable);
        println!("{algorithm:?}: {reason}");
        assert!(reason.starts_with(limit.0) && reason.contains(trigger), "{algorithm:?}: {reason}");
    }
}

/// A service that never gives back the slot of a request that `leaks`.
fn leaking(operation: &'static str, quota: u64, leaks: fn(&Reply) -> bool) -> Mutant {
    let builder = mutant("slots-are-lost", "").on(operation);
    builder.handles(move |model, call| {
        let lost_count = model.recall("lost").as_u64().unwrap_or(0);
        if lost_count >= quota {
            return Reply::error("LimitExceededException", "too many jobs");
        }
        let reply = model.forward(&call);
        model.remember("lost", lost_count + u64::from(leaks(&reply)));
        reply
    })
}

fn assert_is_refused(service: &Mutant, id: &str, clock: Clock, job: &str) {
    let reason = reason(service, &program(id, 1, clock), clock);
    assert!(reason.contains(job), "{reason}");
}

#[test]
fn a_restore_that_keeps_its_slot_is_shown_on_a_real_clock() {
    let service = leaking(RESTORE_FROM_BACKUP, 50, Reply::is_ok);
    assert_is_refused(&service, RESTORES, Clock::Real, "the 51st restore in a row");
}

#[test]
#[ignore = "takes seconds; .ci/run full runs it"]
fn each_kind_of_lost_slot_is_shown() {
    let to_time = "RestoreTableToPointInTime";
    let export = "ExportTableToPointInTime";
    for (service, id, job) in [
        (leaking(to_time, 50, Reply::is_ok), RESTORES, "restore in a row"),
        (leaking(to_time, 50, |it| !it.is_ok()), RESTORES, "although none is running"),
        (leaking(export, 300, Reply::is_ok), EXPORTS, "the 301st export in a row"),
    ] {
        assert_is_refused(&service, id, Clock::Movable, job);
    }
}

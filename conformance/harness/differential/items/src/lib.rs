//! Compares each response to an item program with that of a reference service.
//!
//! An *item program* is a random sequence of reads, writes and table operations. The search and the shrinker run one
//! with [`ServicePair::run`].

mod allowed;
mod batch;
pub mod coverage;
pub mod difference;
mod essential;
pub mod excused;
pub mod execute;
pub mod intervals;
pub mod known;
mod lag;
pub mod message;
pub mod normalise;
pub mod pages;
mod parts;
mod patience;
pub mod places;
pub mod report;
pub mod results;
mod ruling;
pub mod side;
pub mod steps;
mod symptom;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use lookback_case_format::program::Circumstances;
use lookback_client::retry::{ATTEMPTS_MAX, Backoff, STRIKES_MAX};
use lookback_client::{Operation, Request, Target};
use lookback_engine::pool::TargetFactory;
use lookback_runner::run::{CaseResult, Options, judge_program, wait_for_time_of_day};
use lookback_traffic::program::Program;
use serde_json::json;

use crate::side::{Side, WAIT_MAX};
use execute::{DifferingStep, ProgramResult, execute};
use known::Matchers;
use lag::Lockstep;
use message::EquivalentMessages;

/// The service under test, the reference service, and the settings for comparing them.
#[derive(Clone)]
pub struct ServicePair {
    /// The service under test.
    pub target: TargetFactory,
    /// The reference service, usually the model.
    pub reference: TargetFactory,
    /// Error messages that count as equal although their wording differs.
    pub permitted: Arc<EquivalentMessages>,
    /// The patterns of differences that are already known.
    pub matchers: Arc<Matchers>,
    /// The prefix of all table names.
    pub prefix: String,
    /// Whether to delete the tables of a program when it ends. That is needless if both services are in-process models,
    /// which are dropped with the program.
    pub tears_down: bool,
    /// Whether Lookback advances the target's wall clock, but not its monotonic clock. A token may then not expire on a
    /// correct target, so the steps that depend on such a timer are left out.
    pub has_unmoved_timers: bool,
}

impl ServicePair {
    /// Runs one program. `name` makes its table names unique.
    pub async fn run(&self, program: &Program, name: &str) -> ProgramResult {
        self.run_within(program, name, WAIT_MAX).await
    }

    /// Like [`Self::run`], but waits at most `wait_max` each time, for example for a table to become active.
    pub async fn run_within(&self, program: &Program, name: &str, wait_max: Duration) -> ProgramResult {
        // An attempt is spoilt if a retry may have applied a write twice. This has the index of that write for each
        // such attempt.
        let mut spoilers = Vec::new();
        let mut earlier_differences = Vec::new();
        let mut prefix = format!("{}-{name}", self.prefix);
        loop {
            let attempt = self.attempt(program, &prefix, wait_max, steady_failure(&spoilers));
            let mut result = Box::pin(attempt).await;
            result.add_unrepeated(earlier_differences);
            let Some(write) = result.spoilt_by else {
                return result;
            };
            spoilers.push(write);
            if spoilers.len() == ATTEMPTS_MAX {
                result.indeterminate += 1;
                return result;
            }
            earlier_differences = result.differences;
            prefix = format!("{}-{name}-{}", self.prefix, spoilers.len());
        }
    }

    /// Runs a program once, on tables whose names start with `prefix`.
    async fn attempt(
        &self,
        program: &Program,
        prefix: &str,
        wait_max: Duration,
        steady_failure: Option<usize>,
    ) -> ProgramResult {
        let reference = Side::new((self.reference)(), prefix).with_wait_max(wait_max);
        let target = Side::new((self.target)(), prefix).with_wait_max(wait_max);
        let time_of_day_s = time_of_day_s(target.service(), program);
        for side in [&reference, &target] {
            wait_for_time_of_day(side.service(), time_of_day_s).await;
        }
        // Nothing shows how DynamoDB words most messages, so a run that needs evidence lets a different wording pass.
        let tolerates_wording = self.matchers.gate().needs_evidence;
        let services = Lockstep {
            program,
            equivalent: &self.permitted,
            reference: &reference,
            target: &target,
            has_unmoved_timers: self.has_unmoved_timers,
        };
        let program_result = execute(services, tolerates_wording, steady_failure).await;
        let is_reachable = program_result.lost.is_none();
        if self.tears_down && is_reachable {
            futures::join!(reference.tear_down(), target.tear_down());
        }
        program_result
    }

    /// Runs a case on the target, at its time of day.
    pub async fn run_case(&self, case: &lookback_case_format::program::Program) -> Option<CaseResult> {
        static NUMBER: AtomicUsize = AtomicUsize::new(0);
        let options = Options { prefix: format!("{}-c", self.prefix), ..Options::new() };
        let target = (self.target)();
        wait_for_time_of_day(&*target, case.circumstances.time_of_day_s).await;
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let run = Box::pin(judge_program(&*target, case, number, &options)).await;
        run.ok()
    }

    /// Polls an unreachable target, and returns whether it responded before the attempts ran out.
    pub async fn reconnects(&self) -> bool {
        let target = (self.target)();
        let probe = Request::of(Operation::ListTables, &json!({ "Limit": 1 }));
        Backoff::default().send(target.as_ref(), &probe).await.is_ok()
    }

    /// The position of the entry that matches `difference` in the list of known differences; `None` if the difference
    /// is new.
    pub fn known(&self, difference: &DifferingStep) -> Option<usize> {
        self.matchers.find(&difference.cause, &difference.request)
    }
}

/// When a program begins, if the target's clock can be moved. That follows from its tables, so it stays while its steps
/// are shrunk.
pub fn time_of_day_s(target: &dyn Target, program: &Program) -> Option<u32> {
    let has_movable_clock = target.describe().movable_clock;
    has_movable_clock.then(|| Circumstances::time_of_day_of(&json!(program.tables)))
}

/// The write that has spoilt so many attempts in a row that its failure is no accident. `spoilers` has its index for
/// each attempt.
fn steady_failure(spoilers: &[usize]) -> Option<usize> {
    let [first, others @ ..] = spoilers.last_chunk::<STRIKES_MAX>()?;
    others.iter().all(|it| it == first).then_some(*first)
}

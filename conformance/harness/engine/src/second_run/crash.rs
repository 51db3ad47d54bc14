//! Finds the program that is to blame for a crash of the service.
//!
//! Programs may share a process, so one crash can cut off several of them. Each runs again alone on a fresh process,
//! and fails only if it breaks that process too. A *broken request* is one whose connection was closed without a
//! response. An *outage* is a crash or a failed restart.

use lookback_case_format::program::Program;
use lookback_client::{Request, Target as _, shortened};
use lookback_findings::finding::{Finding, Findings, Got, Harm, Kind, Place, StepId, StepKind, Wanted};
use lookback_launch::started::{BrokenRequest, Instance};
use lookback_runner::run::{CaseResult, PROCESS_ENDED, TargetLost, Verdict};

use crate::pool::Lease;
use crate::run::{Ended, Recorded};
use crate::{Engine, lock};

/// A server may close the connection instead of reading a larger request to its end.
const ORDINARY_BODY_BYTES_MAX: usize = 1 << 20;
const REQUEST_CHARS_MAX: usize = 2_000;
/// How many lines of the output are shown from its start, where a panic has its message, and as many from its end,
/// where a traceback has it.
const OUTPUT_EDGE_LINES: usize = 3;

/// Whether a program has no verdict because its process was broken.
pub(super) fn met_broken_service(result: &CaseResult) -> bool {
    let check_log = &result.check_log;
    result.verdict == Verdict::Indeterminate && (check_log.met_broken_service || check_log.outage.is_some())
}

impl Engine {
    /// Adjusts the result of a program during which the service went down. A failed restart fails the program. A crash
    /// may be the fault of another program, so it leaves the program without a verdict if crashes are isolated later.
    pub(crate) fn with_outage(&self, result: CaseResult) -> CaseResult {
        let Some(failure) = result.check_log.outage.clone() else {
            return result;
        };
        let is_crash = failure.0.iter().any(|it| it.harm() == Some(&Harm::Crash));
        match is_crash && self.policy.isolates_crashes {
            true => result.not_judged(PROCESS_ENDED.to_owned()),
            false => result.failed(failure, None),
        }
    }

    pub(crate) fn note_broken_requests(&self, lease: &Lease<'_>) {
        let broken = lease.instance().map(Instance::take_broken_requests);
        let operations = broken.into_iter().flatten().map(|it| it.request.operation.to_string());
        lock(&self.broken_operations).extend(operations);
    }

    /// Whether there is a crash to isolate.
    pub(super) fn may_have_crashed(&self, all: &[Ended<'_>]) -> bool {
        let had_outage = all.iter().any(|it| it.run.result.check_log.outage.is_some());
        self.policy.isolates_crashes && (had_outage || !lock(&self.broken_operations).is_empty())
    }

    /// Runs a program that has met a crash again, on a process on which nothing else has run.
    pub(super) async fn isolate_crash(&self, program: &Program, first: CaseResult) -> Result<CaseResult, TargetLost> {
        let lease = self.pool.lease_unused().await.ok();
        let Some((lease, instance)) = lease.as_ref().and_then(|it| Some((it, it.instance()?))) else {
            return Ok(first);
        };
        instance.take_broken_requests();
        instance.avoid_keep_alive();
        let second = self.run_on(lease, program, self.new_number(), &self.options, Recorded::Always).await?;
        let of_request = self.crash(instance).filter(|_| second.verdict == Verdict::Indeterminate);
        // A crash that comes by itself, or after a fault, breaks no request.
        let step = |it: &CaseResult| Some(it.check_log.outage.as_ref()?.first()?.step.position.clone());
        let repeated = second.check_log.outage.clone().filter(|_| step(&first) == step(&second));
        Ok(match of_request.or(repeated) {
            Some(failure) => failed(program, second, failure),
            None => second,
        })
    }

    /// The findings for the first broken request on this instance. `None` unless a request of the same operation has
    /// broken before, because a single closed connection may be chance.
    fn crash(&self, instance: &Instance) -> Option<Findings> {
        let broken = instance.take_broken_requests().into_iter().next()?;
        let Request { operation, body, .. } = &broken.request;
        let has_broken_before = !lock(&self.broken_operations).insert(operation.clone().to_string());
        let has_crashed = instance.has_ended();
        if !has_broken_before || !(has_crashed || is_ordinary(&broken.request)) {
            return None;
        }
        let step =
            StepId { kind: StepKind::Crash(operation.clone().to_string()), ..StepId::of_any_call("crash", *operation) };
        let body = shortened(&String::from_utf8_lossy(body), REQUEST_CHARS_MAX);
        let name = &instance.describe().name;
        let crash = Finding {
            step: step.clone(),
            request: Some(format!("{operation} {body}")),
            response: Some(format!("none; {name} printed: {}", output(instance, &broken))),
            ..Finding::new(Place::Status, Wanted::words("a response"), Got::NoResponse { has_crashed })
        };
        // Also report that the case has ended early. Otherwise it would pass under `--tier data`.
        let end = Kind::EarlyEnd(Verdict::Indeterminate);
        let why = match has_crashed {
            true => format!("the service crashes at {operation}"),
            false => format!("the service closes the connection at {operation}"),
        };
        Some(Findings(vec![crash, Finding::unchecked(step, end, why)]))
    }
}

/// Whether every server has to answer the request, if only with an error.
fn is_ordinary(request: &Request) -> bool {
    request.method.is_none()
        && request.path.is_none()
        && request.headers.is_empty()
        && request.body.len() <= ORDINARY_BODY_BYTES_MAX
}

fn output(instance: &Instance, broken: &BrokenRequest) -> String {
    let output = instance.output_since(broken, OUTPUT_EDGE_LINES);
    let lines = Vec::from_iter(output.iter().map(|it| it.trim()));
    if lines.is_empty() { "nothing".to_owned() } else { lines.join(" | ") }
}

fn failed(program: &Program, mut run: CaseResult, failure: Findings) -> CaseResult {
    run.check_log.calls.fatal = failure.first().map(|it| it.operation().to_string());
    match &program.unspecified {
        // In a case about unspecified behaviour, any response is allowed, and a closed connection is only recorded. A
        // crash is still a failure, which expectations can then list.
        Some(why) if run.check_log.outage.is_none() => CaseResult {
            verdict: Verdict::Unspecified,
            reason: Some(format!("{why}; recorded at {}", lookback_findings::words::summary(&failure)).into()),
            ..run
        },
        _ => run.failed(failure, None),
    }
}

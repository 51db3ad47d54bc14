//! Turns a crash into a failure: a request that has broken one instance, and then breaks a fresh one on which nothing else runs.

use std::sync::Arc;
use std::time::{Duration, Instant};

use lookback_client::{Request, Target as _};
use lookback_launch::started::{BrokenRequest, Instance};

use super::Pool;
use crate::case::Case;
use crate::finding::{Finding, Findings, Got, Kind, Place, StepId, StepKind, Wanted};
use crate::pattern::difference::shortened;
use crate::run::schedule::health::met_broken_target;
use crate::run::{CaseResult, TargetLost, Verdict};

/// After this time, no case that waits on a real clock runs again.
const WAITING_BUDGET: Duration = Duration::from_secs(120);
/// A server may close the connection instead of reading a larger request to its end.
const ORDINARY_BODY_BYTES_MAX: usize = 1 << 20;
const REQUEST_CHARS_MAX: usize = 2_000;
/// How many lines of the output are shown from its start, where a panic has its message, and as many from its end, where a
/// traceback has it.
const OUTPUT_EDGE_LINES: usize = 3;

impl<F: FnMut(&CaseResult)> Pool<'_, F> {
    /// Runs each case that met a crash again, alone. Takes those that cause one out of `runs`, and returns their final results.
    pub(super) async fn judge_crashes(
        &self,
        cases: &[&Case],
        runs: &mut Vec<CaseResult>,
    ) -> Result<Vec<CaseResult>, TargetLost> {
        let (started, mut crashes) = (Instant::now(), Vec::new());
        let mut suspects = Vec::from_iter(cases.iter().copied().enumerate());
        suspects.sort_by(|(_, a), (_, b)| a.waits_s().total_cmp(&b.waits_s()));
        for (number, case) in suspects {
            let is_suspect = |run: &CaseResult| {
                run.id == case.id && (run.lost_its_connection() || met_broken_target(run))
            };
            let is_late = !self.has_movable_clock
                && case.waits_s() > 0.0
                && started.elapsed() > WAITING_BUDGET;
            let is_skipped = is_late
                || self.options.is_interrupted()
                || (self.broken_operations.borrow().is_empty()
                    && runs.iter().all(|it| it.trail.outage.is_none()));
            let Some(index) = runs.iter().position(is_suspect).filter(|_| !is_skipped) else {
                continue;
            };
            // Instances may be unable to run side by side.
            for (instance, _) in self.idle.take() {
                instance.stop().await;
            }
            let Some((instance, health)) = self.take().await else {
                break;
            };
            instance.take_broken_requests();
            instance.avoid_keep_alive();
            let (number, slot) = (2 * cases.len() + number, Default::default());
            let run = self
                .run_alone(&instance, &health, case, number, &slot)
                .await?;
            let crash = self
                .crash(&instance)
                .filter(|_| run.verdict == Verdict::Indeterminate);
            self.put_back(instance, health).await;
            let first = runs.remove(index);
            // A crash that comes by itself, or after a fault, breaks no request.
            let step =
                |it: &CaseResult| Some(it.trail.outage.as_ref()?.first()?.step.position.clone());
            let repeated = run
                .trail
                .outage
                .clone()
                .filter(|_| step(&first) == step(&run));
            match crash.or(repeated) {
                Some(failure) => crashes.push(failed(case, run, failure)),
                None => runs.push(run),
            }
        }
        Ok(crashes)
    }

    /// The failure, if the first request that broke on this instance is of an operation that has broken before.
    fn crash(&self, instance: &Arc<Instance>) -> Option<Findings> {
        let broken = instance.take_broken_requests().into_iter().next()?;
        let Request {
            operation, body, ..
        } = &broken.request;
        let has_broken_before = !self
            .broken_operations
            .borrow_mut()
            .insert(operation.clone());
        let has_crashed = instance.has_ended();
        if !has_broken_before || !(has_crashed || is_ordinary(&broken.request)) {
            return None;
        }
        let step = StepId {
            kind: StepKind::Crash(operation.clone()),
            ..StepId::of_any_call("crash", operation)
        };
        let body = shortened(&String::from_utf8_lossy(body), REQUEST_CHARS_MAX);
        let name = &instance.describe().name;
        let crash = Finding {
            step: step.clone(),
            request: Some(format!("{operation} {body}")),
            response: Some(format!(
                "none; {name} printed: {}",
                output(instance, &broken)
            )),
            ..Finding::new(
                Place::Status,
                Wanted::words("a response"),
                Got::NoResponse { has_crashed },
            )
        };
        // Otherwise the case would pass under `--tier data`.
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
    if lines.is_empty() {
        "nothing".to_owned()
    } else {
        lines.join(" | ")
    }
}

fn failed(case: &Case, mut run: CaseResult, failure: Findings) -> CaseResult {
    run.trail.calls.fatal = failure.first().map(|it| it.operation().to_owned());
    match &case.unspecified {
        // No response counts against a service in such a case. A crash does, and as a failure it can be listed in expectations.
        Some(why) if run.trail.outage.is_none() => CaseResult {
            verdict: Verdict::Unspecified,
            reason: Some(format!(
                "{why}; recorded at {}",
                crate::words::summary(&failure)
            )),
            ..run
        },
        _ => run.failed(failure, None),
    }
}

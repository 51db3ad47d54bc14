//! Ends a case when its service goes down, and keeps that as a finding.
//!
//! A service that does not come back from a restart fails the case at once. A crash may have been caused by another
//! case, so it is only stored in the check log until the engine has run this case alone. Both are also *incidents*,
//! which fail the whole run whatever the verdict of the case is.

use std::time::{Duration, Instant};

use lookback_findings::finding::{Findings, Got, Harm, StepId};
use lookback_judge::journal::Stop;
use lookback_judge::journal::mismatches::failure_up_to_step;
use lookback_launch::started::{Instance, Outage, OutageKind};

use crate::run::CaseResult;
use crate::run::observe::env::Env;
use crate::run::observe::session::Session;

/// The reason of a case whose service has gone down.
pub const PROCESS_ENDED: &str = "the service is broken: its process has ended";
/// A crash within this time after an injected disconnect is attributed to that disconnect. A server notices a closed
/// connection only when it writes its response.
const AFTERMATH: Duration = Duration::from_millis(500);

/// Watches the service during one attempt, if Lookback has started it.
#[derive(Clone, Copy)]
pub(super) struct Watch<'a> {
    env: Env<'a>,
    /// The instance, and how many outages it had before.
    instance: Option<(&'a Instance, usize)>,
}

impl<'a> Watch<'a> {
    pub fn begin(env: Env<'a>) -> Self {
        if let Some(instance) = env.instance {
            instance.set_own_restarts(env.program.has_restarts());
        }
        let instance = env.instance.map(|it| (it, it.outage_count()));
        Self { env, instance }
    }

    /// Runs `work`. Returns `None` if the service goes down first.
    pub async fn over<T>(self, work: impl Future<Output = T>) -> Option<T> {
        let Some((instance, count)) = self.instance else {
            return Some(work.await);
        };
        tokio::select! {
            biased;
            result = work => Some(result),
            _ = instance.next_outage(count) => None,
        }
    }

    /// The outage that has ended the steps or has come just after them, and the step that it belongs to.
    pub async fn after_steps(self, session: &Session<'_>, outcome: &Result<(), Stop>) -> Option<(Outage, StepId)> {
        let (instance, count) = self.instance?;
        let is_recent = |(at, _): &&(Instant, StepId)| at.elapsed() < 2 * AFTERMATH;
        let cut = session.calls.last_cut.as_ref().filter(is_recent);
        if let Some((at, _)) = cut {
            tokio::time::sleep(AFTERMATH.saturating_sub(at.elapsed())).await;
        }
        let outage = match outcome {
            Err(Stop::Indeterminate(_) | Stop::TargetLost(_)) => instance.outage_behind_silence(count).await,
            _ => instance.outage_after(count),
        }?;
        let step = match cut {
            Some((_, step)) if outage.kind == OutageKind::Crash => step.clone(),
            _ => session.at.id(),
        };
        Some((outage, step))
    }

    pub fn outage(self) -> Option<Outage> {
        let (instance, count) = self.instance?;
        instance.outage_after(count)
    }

    /// Puts an outage into the check log, with what the steps before it have found.
    pub fn note(self, run: &mut CaseResult, outage: Outage, step: &StepId) {
        if let Some((instance, _)) = self.instance {
            instance.note_case_of_outage(&run.id);
        }
        let (harm, wanted, got) = match outage.kind {
            OutageKind::Crash => (Harm::Crash, "a running service", "a crash".to_owned()),
            OutageKind::FailedRestart(problem) => {
                (Harm::FailedRestart, "a service that serves again", format!("one that {problem}"))
            }
        };
        let mut finding = harm.finding(wanted, Got::Words(got));
        finding.printed = outage.output;
        let mut failure = Findings(vec![finding]).in_step(step);
        (self.env.journal.current()).attach_events(self.env.program, &mut failure.0);
        let failure = failure_up_to_step(self.env.program, step.index, failure, run);
        run.check_log.outage = Some(failure);
    }
}

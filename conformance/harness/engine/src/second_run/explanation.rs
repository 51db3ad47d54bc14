//! Runs a failed program again, alone and with the earlier and concurrent programs of its process, to learn what the
//! failure depends on. That [`Explanation`] determines the [`Ruling`]: whether the failure counts against the service.
//!
//! | further runs show that the failure | explanation | ruling |
//! | --- | --- | --- |
//! | comes again alone | `Always` | stands |
//! | goes away alone, and comes back with some of the other programs | `Beside` | stands |
//! | goes away alone, and the other programs do not reliably bring it back | `Sometimes` | stands |
//! | (nothing: the run alone did not get to the failed check) | `Unknown` | stands |
//! | goes away when the clock is moved with care | `CausedByClock` | withdrawn |
//! | goes away without an earlier write that the service had to reject, which is a failure of its own | `CausedByWrongWrite` | withdrawn |
//! | may be the work of a moved clock, and no run can tell | `ClockInDoubt` | not judged |
//! | happens on the reference model too, so that the fault is Lookback's | `FailsOnModel` | not judged |

use std::sync::Arc;

use lookback_case_format::program::{Circumstances, Program};
use lookback_command::CommandError;
use lookback_findings::finding::{Finding, Findings};
use lookback_findings::verdict::check_log::{CheckId, ClockDoubt};
use lookback_runner::run::{CaseResult, TargetLost};

use crate::Engine;
use crate::pool::Lease;
use crate::run::{Recorded, not_run};

/// How often a program has to pass alone and fail with the other programs, before chance is ruled out.
const ALTERNATIONS: usize = 2;

#[derive(Clone, Debug)]
pub enum Explanation {
    Always,
    /// The fewest other programs that the failure needs.
    Beside(Vec<Arc<Program>>),
    Sometimes,
    Unknown,
    CausedByClock,
    CausedByWrongWrite,
    ClockInDoubt,
    FailsOnModel,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ruling {
    Stands,
    Withdrawn,
    NotJudged,
}

impl Explanation {
    pub fn ruling(&self) -> Ruling {
        match self {
            Self::Always | Self::Beside(_) | Self::Sometimes | Self::Unknown => Ruling::Stands,
            Self::CausedByClock | Self::CausedByWrongWrite => Ruling::Withdrawn,
            Self::ClockInDoubt | Self::FailsOnModel => Ruling::NotJudged,
        }
    }

    /// What a report adds to a failure whose case may pass when the user repeats it.
    pub fn note(&self) -> Option<String> {
        match self {
            Self::Sometimes => Some("it happens only sometimes: the same check passed in a second run".to_owned()),
            Self::Beside(other_programs) => {
                let ids = Vec::from_iter(other_programs.iter().map(|it| it.id.as_str())).join(", ");
                Some(format!("it happens only beside other work: the case passes alone, and fails with {ids}"))
            }
            _ => None,
        }
    }
}

/// How a check that had failed has turned out in a further run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recheck {
    Failed,
    Passed,
    NotMade,
}

impl Recheck {
    pub fn of(check: &CheckId, run: &CaseResult) -> Self {
        let mut findings = run.failure.iter().flat_map(Findings::counted);
        if findings.any(|it| it.tier().is_some() && CheckId::of(it) == *check) {
            return Self::Failed;
        }
        let made = run.check_log.checks.get(check);
        let has_passed = match made {
            Some(made) => !made.has_findings && made.unchecked_keys.is_empty(),
            None => check.is_incidental() && run.check_log.calls.is_complete,
        };
        if has_passed { Self::Passed } else { Self::NotMade }
    }

    /// Combines the rechecks of all checks that failed in `first`: `Passed` if any has passed, else `Failed` if any has
    /// failed again.
    pub(super) fn of_all(first: &CaseResult, run: &CaseResult) -> Self {
        let findings = first.failure.iter().flat_map(Findings::counted);
        let failed = findings.filter(|it| it.tier().is_some());
        let rechecks = Vec::from_iter(failed.map(|it: &Finding| Self::of(&CheckId::of(it), run)));
        let mut by_precedence = [Self::Passed, Self::Failed].into_iter();
        by_precedence.find(|it| rechecks.contains(it)).unwrap_or(Self::NotMade)
    }
}

impl Engine {
    /// Finds out what a program's failure depends on. `other_programs` ran on the same process before or during the
    /// failure, and `recheck` says how the failed check has turned out in a run. Also returns the result of the run
    /// alone.
    ///
    /// # Errors
    /// The service has become unreachable.
    pub async fn explain(
        &self,
        program: &Program,
        other_programs: &[Arc<Program>],
        recheck: impl Fn(&CaseResult) -> Recheck + Sync,
    ) -> Result<(Explanation, CaseResult), TargetLost> {
        let alone = match other_programs {
            [] => self.run_extra(program).await?,
            _ => self.run_on_unused_process(program).await?,
        };
        let explanation = match (recheck(&alone), alone.check_log.clock_doubt) {
            (Recheck::Failed, _) => Explanation::Always,
            (_, Some(ClockDoubt::Open)) => Explanation::ClockInDoubt,
            (Recheck::Passed, Some(ClockDoubt::IsCause)) => Explanation::CausedByClock,
            (Recheck::NotMade, _) => Explanation::Unknown,
            (Recheck::Passed, None) => match self.fewest_other_programs(program, other_programs, &recheck).await? {
                Some(needed) => Explanation::Beside(needed),
                None => Explanation::Sometimes,
            },
        };
        Ok((explanation, alone))
    }

    /// Runs a program once more, without saving the result for `--record` or `--resume`.
    pub(super) async fn run_extra(&self, program: &Program) -> Result<CaseResult, TargetLost> {
        self.run_unrecorded(self.pool.lease().await, program).await
    }

    /// Runs a program once more, on a process that no other program has used, if the pool can provide one.
    ///
    /// # Errors
    /// The service has become unreachable.
    pub async fn run_on_unused_process(&self, program: &Program) -> Result<CaseResult, TargetLost> {
        let lease = self.pool.lease_unused().await;
        self.run_unrecorded(lease, program).await
    }

    async fn run_unrecorded(
        &self,
        lease: Result<Lease<'_>, CommandError>,
        program: &Program,
    ) -> Result<CaseResult, TargetLost> {
        let Ok(lease) = lease else {
            return Ok(not_run(program));
        };
        let (number, options) = (self.new_number(), self.options_without_resume());
        Box::pin(self.run_on(&lease, program, number, &options, Recorded::Never)).await
    }

    /// For a program that has passed alone: reduces `other_programs` to those that make it fail. `None` if they do not
    /// reliably do so.
    async fn fewest_other_programs(
        &self,
        program: &Program,
        other_programs: &[Arc<Program>],
        recheck: &(impl Fn(&CaseResult) -> Recheck + Sync),
    ) -> Result<Option<Vec<Arc<Program>>>, TargetLost> {
        let mut needed = Vec::from_iter(other_programs.iter().filter(|it| !self.waits_long(it)).cloned());
        if needed.is_empty() || self.waits_long(program) || !self.fails_beside(program, &needed, recheck).await? {
            return Ok(None);
        }
        // Usually a single other program is enough, and usually it is the latest.
        for candidate in needed.clone().into_iter().rev() {
            let only = vec![candidate];
            if needed.len() > 1 && self.fails_beside(program, &only, recheck).await? {
                needed = only;
            }
        }
        for position in (0..needed.len()).rev() {
            let mut fewer = needed.clone();
            fewer.remove(position);
            if fewer.len() > 1 && self.fails_beside(program, &fewer, recheck).await? {
                needed = fewer;
            }
        }
        for _ in 0..ALTERNATIONS {
            let fails_alone = self.fails_beside(program, &[], recheck).await?;
            if fails_alone || !self.fails_beside(program, &needed, recheck).await? {
                return Ok(None);
            }
        }
        Ok(Some(needed))
    }

    async fn fails_beside(
        &self,
        program: &Program,
        other_programs: &[Arc<Program>],
        recheck: &(impl Fn(&CaseResult) -> Recheck + Sync),
    ) -> Result<bool, TargetLost> {
        let accompanied = program.under(Circumstances {
            other_programs: [other_programs, &program.circumstances.other_programs].concat(),
            ..program.circumstances.clone()
        });
        let result = self.run_on_unused_process(&accompanied).await?;
        Ok(recheck(&result) == Recheck::Failed)
    }
}

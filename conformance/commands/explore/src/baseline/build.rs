//! Runs samples on one build, for the comparison of a change with its baseline. A *sample* is a recovery program, an item program or a
//! saved case.

use std::sync::atomic::{AtomicU64, Ordering};

use futures::{StreamExt as _, TryStreamExt as _};
use lookback_cases::baseline::Examined;
use lookback_cases::program::Program;
use lookback_cases::run::CaseResult;
use lookback_command::CommandError;
use lookback_gate::baseline::Scope;
use lookback_traffic::program;

use crate::draw::Drawn;
use crate::judge::items::Pair;
use crate::judge::items::execute::ProgramResult;
use crate::run::Explorer;
use crate::run::recovery::Execution;
use crate::settings::Plan;

/// One build of a service.
pub struct Build {
    /// The name of the build in error messages.
    pub name: &'static str,
    pub explorer: Explorer,
    /// This build, paired with the reference service that gives the expected responses to item programs.
    pub pair: Pair,
}

/// A program or saved case that runs on both builds.
#[derive(Clone)]
pub(super) enum Sample {
    /// A recovery program, or a saved case.
    Case {
        case: Box<Program>,
        /// `None` for a saved case.
        program: Option<Drawn>,
    },
    Items {
        program: program::Program,
    },
}

impl Sample {
    pub fn saved(case: Program) -> Self {
        Self::Case {
            case: Box::new(case),
            program: None,
        }
    }

    pub fn of(execution: &Execution) -> Self {
        Self::Case {
            case: Box::new(execution.case.clone()),
            program: Some(execution.program.clone()),
        }
    }

    pub fn drawn(program: Drawn) -> Self {
        Self::Case {
            case: Box::new(program.runnable(0)),
            program: Some(program),
        }
    }

    pub fn recovery_program(&self) -> Option<&Drawn> {
        match self {
            Self::Case { program, .. } => program.as_ref(),
            Self::Items { .. } => None,
        }
    }

    /// The sample, truncated after `step`. A saved case is not truncated, nor is a program that would become invalid.
    pub fn up_to(&self, step: Option<usize>) -> Self {
        match self {
            Self::Case { program: None, .. } => self.clone(),
            Self::Case {
                program: Some(whole),
                ..
            } => {
                let program = whole.ending_at(step);
                match program.runnable_if_valid() {
                    Some(case) => Self::Case {
                        case: Box::new(case),
                        program: Some(program),
                    },
                    None => self.clone(),
                }
            }
            Self::Items { program } => {
                let mut program = program.clone();
                if let Some(step) = step {
                    // `step` also counts one CreateTable request per table.
                    program
                        .steps
                        .truncate((step + 1).saturating_sub(program.tables.len()));
                }
                Self::Items { program }
            }
        }
    }
}

/// A sample that is to run.
#[derive(Clone, Copy)]
pub(super) struct Job<'a> {
    pub sample: &'a Sample,
    /// Replaces `--max-wait` for a case.
    pub wait_s_max: Option<u64>,
}

impl<'a> Job<'a> {
    pub fn of(sample: &'a Sample) -> Self {
        Self {
            sample,
            wait_s_max: None,
        }
    }
}

/// The result of a sample on one build.
pub(super) enum Run {
    Case(Box<Examined>),
    Items(Box<ProgramResult>),
}

impl Run {
    pub fn of_case(run: CaseResult) -> Self {
        Self::Case(Box::new(Examined::new(run)))
    }
}

impl Build {
    fn error(&self, why: impl std::fmt::Display) -> CommandError {
        CommandError(format!("{}: {why}", self.name))
    }

    /// The same build in a new process, if Lookback starts it. Reruns use this so that behaviour which varies between processes is not
    /// mistaken for a difference between the builds.
    pub(super) async fn renewed(&self, scope: Scope) -> Result<Self, CommandError> {
        let explorer = self
            .explorer
            .renewed(scope)
            .await
            .map_err(|why| self.error(why))?;
        Ok(Self {
            name: self.name,
            explorer,
            pair: self.pair.clone(),
        })
    }

    /// How many samples run at once.
    pub(super) fn jobs(&self) -> usize {
        let processes = self.explorer.instances.count_max;
        processes.unwrap_or(self.explorer.settings().jobs).max(1)
    }

    /// How many item programs run at once.
    pub(super) fn item_jobs(&self, plan: &Plan) -> usize {
        self.explorer
            .instances
            .count_max
            .unwrap_or(plan.jobs)
            .max(1)
    }

    pub(super) async fn run(&self, sample: &Sample) -> Result<Run, CommandError> {
        self.run_job(Job::of(sample)).await
    }

    /// The results, in the order of the samples.
    pub(super) async fn run_each(&self, samples: &[Sample]) -> Result<Vec<Run>, CommandError> {
        let jobs: Vec<Job<'_>> = samples.iter().map(Job::of).collect();
        self.run_jobs(&jobs).await
    }

    /// The results, in the order of the jobs.
    pub(super) async fn run_jobs(&self, jobs: &[Job<'_>]) -> Result<Vec<Run>, CommandError> {
        let runs = jobs.iter().map(|job| self.run_job(*job));
        futures::stream::iter(runs)
            .buffered(self.jobs())
            .try_collect()
            .await
    }

    pub(super) async fn run_job(&self, job: Job<'_>) -> Result<Run, CommandError> {
        match job.sample {
            Sample::Case { case, .. } => {
                let wait_s_max = job
                    .wait_s_max
                    .unwrap_or(self.explorer.settings().wait_s_max);
                let runs = self
                    .explorer
                    .run_cases(std::slice::from_ref(case), wait_s_max);
                match Box::pin(runs).await.map_err(|why| self.error(why))?.pop() {
                    Some(run) => Ok(Run::of_case(run)),
                    None => Err(self.error("a case has no result")),
                }
            }
            Sample::Items { program } => Ok(Run::Items(Box::new(self.run_items(program).await?))),
        }
    }

    /// Runs an item program. If the build becomes unreachable and then responds again, the result is marked as indeterminate.
    pub(super) async fn run_items(
        &self,
        program: &program::Program,
    ) -> Result<ProgramResult, CommandError> {
        // Table names have a fixed length, so that sizes which include the name are equal on both builds.
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let name = format!("b{:07}", NEXT_ID.fetch_add(1, Ordering::Relaxed));
        let lease = self.explorer.instances.lease().await;
        let lease = lease.map_err(|it| self.error(it))?;
        let pair = Pair {
            target: lease.factory(),
            ..self.pair.clone()
        };
        let wait_max = std::time::Duration::from_secs(self.explorer.settings().wait_s_max);
        let mut result = Box::pin(pair.run_within(program, &name, wait_max)).await;
        if let Some(why) = result.lost.take() {
            if !pair.reconnects().await {
                return Err(self.error(why));
            }
            result.indeterminate += 1;
        }
        Ok(result)
    }
}

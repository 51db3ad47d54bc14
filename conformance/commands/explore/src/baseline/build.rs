//! Runs either kind of program on one build.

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
    /// What an error calls it.
    pub name: &'static str,
    pub explorer: Explorer,
    /// The build and the reference of item programs.
    pub pair: Pair,
}

/// What both builds are sent.
#[derive(Clone)]
pub(super) enum Sample {
    /// A recovery program, or without one a saved case.
    Case {
        case: Box<Program>,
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

    /// The sample without what follows a step.
    pub fn up_to(&self, step: Option<usize>) -> Self {
        let cut = self.recovery_program().and_then(|whole| {
            let program = whole.ending_at(step);
            Some(Self::Case {
                case: Box::new(program.runnable_if_valid()?),
                program: Some(program),
            })
        });
        let mut sample = cut.unwrap_or_else(|| self.clone());
        if let (Self::Items { program, .. }, Some(step)) = (&mut sample, step) {
            let count = (step + 1).saturating_sub(program.tables.len());
            program.steps.truncate(count);
        }
        sample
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

    /// The build in a new process, if Lookback starts it. What varies from one process to the next is then chance too.
    pub(super) async fn renewed(&self, scope: Scope) -> Result<Self, CommandError> {
        Ok(Self {
            name: self.name,
            explorer: self
                .explorer
                .renewed(scope == Scope::Alone)
                .await
                .map_err(|it| self.error(it))?,
            pair: self.pair.clone(),
        })
    }

    /// How many samples run at once.
    pub(super) fn jobs(&self) -> usize {
        let processes = self.explorer.instances.count_max;
        processes.unwrap_or(self.explorer.settings().jobs).max(1)
    }

    pub(super) fn item_jobs(&self, plan: &Plan) -> usize {
        self.explorer
            .instances
            .count_max
            .unwrap_or(plan.jobs)
            .max(1)
    }

    pub(super) async fn run(&self, samples: &[Sample]) -> Result<Vec<Run>, CommandError> {
        self.run_all(&Vec::from_iter(samples.iter().map(|it| (it, None))))
            .await
    }

    /// The results, in the order of the samples. The limit beside a sample replaces `--max-wait` for a case.
    pub(super) async fn run_all(
        &self,
        samples: &[(&Sample, Option<u64>)],
    ) -> Result<Vec<Run>, CommandError> {
        let runs = samples.iter().map(|(sample, wait_s_max)| async move {
            let wait_s_max = wait_s_max.unwrap_or(self.explorer.settings().wait_s_max);
            match sample {
                Sample::Case { case, .. } => {
                    let cases = std::slice::from_ref(&**case);
                    let runs = self.explorer.run_cases(cases, wait_s_max, |_| {}).await;
                    let run = runs.map_err(|it| self.error(it))?.pop();
                    run.map(Run::of_case)
                        .ok_or_else(|| self.error("a case has no result"))
                }
                Sample::Items { program, .. } => {
                    Ok(Run::Items(Box::new(self.run_items(program).await?)))
                }
            }
        });
        futures::stream::iter(runs)
            .buffered(self.jobs())
            .try_collect()
            .await
    }

    pub(super) async fn run_items(
        &self,
        program: &program::Program,
    ) -> Result<ProgramResult, CommandError> {
        // A name of fixed length, so that no size differs between the builds.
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

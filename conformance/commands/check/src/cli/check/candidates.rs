//! Runs the shrinker's *candidates*, the shortened versions of a failing case, on the service. This serves `--pytest`
//! and the reasons of broken promises.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use lookback_case_format::program::Program;
use lookback_client::Target;
use lookback_command::{CommandError, listen};
use lookback_engine::pool::Pool;
use lookback_reporting::losses::LossRecord;
use lookback_runner::run::{CaseResult, Options, judge_program};
use lookback_setup::owned::{Completion, supervise};
use lookback_setup::setup::TargetSetup;

use super::CheckCommand;

pub(super) struct CandidateRunner<'a> {
    options: &'a Options,
    pub pool: Pool,
    pub has_movable_clock: bool,
    last_number: AtomicUsize,
}

impl CandidateRunner<'_> {
    /// Runs a candidate at the time of day at which its case has failed.
    pub async fn run(&self, program: Program, time_of_day_s: Option<u32>) -> Option<CaseResult> {
        let lease = self.pool.lease().await.ok()?;
        lease.wait_until(time_of_day_s).await;
        let number = self.last_number.fetch_add(1, Ordering::Relaxed) + 1;
        let result = judge_program(lease.seat().target, &program, number, self.options);
        Box::pin(result).await.ok()
    }

    pub fn is_interrupted(&self) -> bool {
        self.options.is_interrupted()
    }
}

impl CheckCommand<'_> {
    /// Does `work` on the service, and cleans up after it. Its result is `None` after a second signal.
    pub(super) async fn with_candidate_runner<T>(
        &self,
        setup: &TargetSetup,
        work: impl AsyncFnOnce(&CandidateRunner<'_>) -> T,
    ) -> Result<(Option<T>, Completion), CommandError> {
        // A candidate only repeats a failure that the run has already counted.
        let losses = LossRecord::default();
        let options = &self.args.separate_options(self.corpus, setup, &losses)?;
        let owned = setup.own(&self.args.aws, &self.args.at, &options.prefix).map(|it| it.announced());
        let guarded = owned.as_ref().map(|it| it.target.clone() as Arc<dyn Target>);
        let pool = super::execute::pool(self.args, setup, guarded, 1);
        // A candidate has to fail by its own calls, so no other case may have used the process.
        pool.stop_available().await;
        let service = CandidateRunner {
            options,
            pool,
            has_movable_clock: setup.description.movable_clock,
            last_number: AtomicUsize::new(0),
        };
        let (mut signals, shared) = (listen()?, options.shared.clone());
        let interrupt = tokio::spawn(async move {
            signals.next().await;
            shared.interrupted.store(true, Ordering::Relaxed);
        });
        let work = Box::pin(work(&service));
        let (result, mut completion) = supervise(&Vec::from_iter(&owned), listen()?, work).await?;
        interrupt.abort();
        completion.interrupted |= service.is_interrupted();
        Ok((result, completion))
    }
}

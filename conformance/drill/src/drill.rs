//! Runs a restore drill: restores a table into a temporary copy, checks the copy, and deletes it.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use lookback_client::Answer;
use lookback_command::CommandError;
use lookback_runner::aws::clean::CleanupReport;
use lookback_verify_export::Cancel;
use lookback_verify_export::table::TableScan;
use serde_json::Value;
use tokio::runtime::Handle;

use crate::cleanup::{Folder, Resources};
use crate::indexes::{self, ExpectedIndexes};
use crate::lookups::ItemSample;
use crate::plan::{ComparedWith, Plan};
use crate::report::{Check, Report, Status};
use crate::{data, exports, heartbeat, restore, settings};

/// A drill's progress: the description of the current step, and a counter of the items that the step has read.
#[derive(Debug, Default)]
pub struct Progress(Mutex<(String, Arc<AtomicU64>)>);

impl Progress {
    pub(crate) fn set(&self, step: &str) {
        self.set_with_counter(step, &Arc::default());
    }

    pub(crate) fn set_with_counter(&self, step: &str, items: &Arc<AtomicU64>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) =
            (step.to_owned(), Arc::clone(items));
    }

    /// The current step, and how many items it has read.
    pub fn get(&self) -> (String, u64) {
        let state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        (state.0.clone(), state.1.load(Ordering::Relaxed))
    }
}

/// One drill. Call [`Drill::run`], and then always [`Drill::clean_up`].
pub struct Drill {
    pub(crate) plan: Plan,
    /// The current step, for a progress display.
    pub progress: Progress,
    pub(crate) cancel: Cancel,
    /// What the clean-up must delete. Locked while a restore or export request is in flight, so that none is missed.
    resources: Arc<tokio::sync::Mutex<Resources>>,
}

/// Runs blocking work outside the runtime's worker threads.
pub(crate) async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce(&Handle) -> Result<T, CommandError> + Send + 'static,
) -> Result<T, CommandError> {
    let result = tokio::task::spawn_blocking(|| work(&Handle::current())).await;
    result.map_err(|error| CommandError(format!("the comparison ended early: {error}")))?
}

impl Drill {
    /// A drill that has not started.
    pub fn new(plan: Plan) -> Self {
        Self {
            plan,
            progress: Progress::default(),
            cancel: Cancel::default(),
            resources: Arc::default(),
        }
    }

    /// Restores and compares, until that is done or `interrupt` completes. Nothing is deleted yet, so [`Report::left`] lists
    /// everything that was created.
    pub async fn run(&self, interrupt: impl Future<Output = ()>) -> Report {
        let mut report = Report::new(&self.plan);
        let result = tokio::select! {
            result = self.run_steps(&mut report) => result,
            () = interrupt => Err(CommandError("interrupted".to_owned())),
        };
        self.cancel.cancel();
        if let Err(error) = result {
            report
                .checks
                .push(Check::new("drill", Status::Error, error.0));
        }
        report.left = self.resources.lock().await.labels(self.plan.name());
        report
    }

    /// Deletes the copy and the exported files. A restore or an export that is under way has to end first.
    pub async fn clean_up(&self, report: &mut Report) {
        self.progress.set("deleting what the drill created");
        let mut cleanup = CleanupReport::default();
        self.resources
            .lock()
            .await
            .delete(&self.plan.service, &mut cleanup)
            .await;
        report.checks.push(match cleanup.left.is_empty() {
            true => Check::new(
                "clean-up",
                Status::Passed,
                "everything that the drill created is deleted",
            ),
            false => Check::new("clean-up", Status::Error, "something could not be deleted"),
        });
        report.left = cleanup.left;
    }

    /// Sends a restore or export request, in a task that outlives an interrupt, and records what it creates for the clean-up.
    pub(crate) async fn create_resource(
        &self,
        operation: &'static str,
        request: Value,
    ) -> Result<Answer, CommandError> {
        let (service, mut resources) = (
            self.plan.service.clone(),
            Arc::clone(&self.resources).lock_owned().await,
        );
        let task = tokio::spawn(async move {
            let answer = service.send(operation, &request).await;
            if operation.starts_with("Restore") {
                resources.has_copy = true;
            } else {
                resources.folders.insert(Folder::of(&request));
                resources.has_unknown_export |=
                    answer.as_ref().map_or(true, Answer::is_server_error);
                let arn = answer
                    .as_ref()
                    .ok()
                    .and_then(|answer| answer.at("/ExportDescription/ExportArn")?.as_str());
                resources.exports.extend(arn.map(str::to_owned));
            }
            answer
        });
        task.await
            .map_err(|error| CommandError(error.to_string()))?
    }

    async fn run_steps(&self, report: &mut Report) -> Result<(), CommandError> {
        let plan = &self.plan;
        self.progress.set("restoring");
        let started_s = restore::start(self).await?;
        // The export runs concurrently with the restore, unless the instant cannot be exported yet: waiting for that would
        // distort the measured restore time.
        let export_arn = match &plan.compared_with {
            ComparedWith::NewExport(bucket)
                if plan
                    .recovery_window
                    .is_some_and(|window| window.latest_us >= plan.instant_us) =>
            {
                Some(exports::start_full(self, bucket).await)
            }
            _ => None,
        };
        let copy = restore::wait(self, started_s, report).await?;
        tokio::select! {
            biased;
            never = heartbeat::send_periodically(&plan.service, &copy, plan.options.heartbeat_period) => match never {},
            result = self.check_copy(&copy, export_arn, report) => result,
        }
    }

    async fn check_copy(
        &self,
        copy: &Value,
        export_arn: Option<Result<String, CommandError>>,
        report: &mut Report,
    ) -> Result<(), CommandError> {
        let plan = &self.plan;
        self.progress.set("comparing the settings");
        report
            .checks
            .push(indexes::check_schema(&plan.source_description, copy));
        report.settings = settings::compare(plan, copy).await;
        let scan = TableScan::open(
            Arc::clone(&plan.service.target),
            plan.name(),
            plan.options.segments,
        )
        .await?;
        // The Scan that compares the data also computes the expected index contents and samples keys to look up.
        let observers = Arc::new((
            ExpectedIndexes::of(copy, &scan.key),
            ItemSample::new(&scan.key),
        ));
        let (mut observed_scan, shared_observers) = (scan.clone(), Arc::clone(&observers));
        observed_scan.observer = Some(Arc::new(move |item| {
            shared_observers.0.add(item);
            shared_observers.1.add(item);
        }));
        data::compare(self, observed_scan, export_arn.transpose()?, report).await?;
        let (indexes, sample) = &*observers;
        indexes.check(self, &scan, &mut report.checks).await?;
        self.progress.set("looking up a sample of keys");
        report
            .checks
            .extend(sample.check(&plan.service, &scan).await?);
        Ok(())
    }
}

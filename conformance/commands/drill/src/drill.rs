//! Runs a restore drill: restores a table into a temporary copy, checks the copy, and deletes it.

use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::FutureExt;
use lookback_account::clean::CleanupReport;
use lookback_client::Answer;
use lookback_client::ledger::Resource;
use lookback_command::CommandError;
use lookback_verifier::Cancel;
use lookback_verifier::table::TableScan;
use serde_json::Value;
use tokio::runtime::Handle;
use tokio::sync::OwnedMutexGuard;

use crate::cleanup::{self, s3_error};
use crate::indexes::{self, ExpectedIndexes};
use crate::lookups::ItemSample;
use crate::options::Bucket;
use crate::plan::{ComparedWith, Plan};
use crate::report::{Check, Report, Status};
use crate::service::Service;
use crate::{data, exports, heartbeat, preflight, restore, settings};

/// How long the threads of a cancelled comparison get to end.
const CANCEL_WAIT_MAX: Duration = Duration::from_secs(10);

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
    /// Each blocking task holds it for reading.
    blocking_work: Arc<tokio::sync::RwLock<()>>,
    /// Whether an export request got no response or a server error, so that an export with an unknown ARN may be running.
    /// Locked while a request that leads to files is in flight, so that the clean-up misses none.
    has_unknown_export: Arc<tokio::sync::Mutex<bool>>,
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
        let (mut ledger, exports) = (plan.service.target.ledger(), plan.checkpoint.get().exports);
        if plan.checkpoint.is_resumed && plan.options.copy.is_none() {
            ledger.note_possible(plan.service.copy());
        }
        if let Some(bucket) = &plan.options.bucket
            && (plan.checkpoint.is_resumed || !exports.is_empty())
        {
            ledger.adopt(plan.folder(bucket).resource());
        }
        for arn in exports.into_values() {
            ledger.adopt(Resource::RunningExport(arn));
        }
        drop(ledger);
        Self {
            plan,
            progress: Progress::default(),
            cancel: Cancel::default(),
            blocking_work: Arc::default(),
            has_unknown_export: Arc::default(),
        }
    }

    /// Restores and compares, until that is done or `interrupt` completes. Nothing is deleted yet, so [`Report::left`] lists
    /// everything that was created.
    pub async fn run(&self, interrupt: impl Future<Output = ()>) -> Report {
        let mut report = Report::new(&self.plan);
        let result = tokio::select! {
            // A panic has printed its message, and must not prevent the clean-up.
            result = AssertUnwindSafe(self.run_steps(&mut report)).catch_unwind() => {
                result.unwrap_or_else(|_| Err(CommandError("ended by a defect of Lookback".to_owned())))
            }
            () = interrupt => Err(CommandError("interrupted".to_owned())),
        };
        self.cancel.cancel();
        // Threads that still use the runtime would panic when it shuts down.
        drop(tokio::time::timeout(CANCEL_WAIT_MAX, self.blocking_work.write()).await);
        if let Err(error) = result {
            report
                .checks
                .push(Check::new("drill", Status::Error, error.0));
        }
        report.left = cleanup::labels(&self.plan.service);
        report
    }

    /// Deletes the copy and the exported files. A restore or an export that is under way has to end first.
    pub async fn clean_up(&self, report: &mut Report) {
        self.progress.set("deleting what the drill created");
        let mut cleanup = CleanupReport::default();
        // If the clean-up is cut short, a resumed drill must not rely on half-deleted exports.
        let checkpoint = &self.plan.checkpoint;
        drop(checkpoint.save(|state| state.round = state.round.wrapping_add(1)));
        let has_unknown_export = *self.has_unknown_export.lock().await;
        let versioned = cleanup::delete(&self.plan.service, &mut cleanup).await;
        if let Some(bucket) = self
            .plan
            .options
            .bucket
            .as_ref()
            .filter(|_| has_unknown_export)
        {
            let folder = self.plan.folder(bucket).resource();
            cleanup.left.push(format!(
                "{folder}: an export whose response was lost may still write there"
            ));
        }
        if cleanup.left.is_empty()
            && let Err(error) = checkpoint.discard()
        {
            cleanup.left.push(format!("the file of --resume: {error}"));
        }
        let (status, detail) = match versioned.first() {
            _ if !cleanup.left.is_empty() => {
                (Status::Error, "something could not be deleted".to_owned())
            }
            Some(caveat) => (
                Status::Passed,
                format!("the copy and the files are deleted, but {caveat}"),
            ),
            None => (
                Status::Passed,
                "everything that the drill created is deleted".to_owned(),
            ),
        };
        report.checks.push(Check::new("clean-up", status, detail));
        report.left = cleanup.left;
    }

    /// Runs blocking work whose end [`Self::run`] waits for.
    pub(crate) async fn run_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Handle) -> Result<T, CommandError> + Send + 'static,
    ) -> Result<T, CommandError> {
        let running = Arc::clone(&self.blocking_work).read_owned().await;
        run_blocking(move |runtime| {
            let _running = running;
            work(runtime)
        })
        .await
    }

    /// Enters the drill's folder into the ledger, and runs `request` in a task that outlives an interrupt.
    async fn request_files<T: Send + 'static, F>(
        &self,
        bucket: &Bucket,
        request: impl FnOnce(Service, OwnedMutexGuard<bool>) -> F,
    ) -> Result<T, CommandError>
    where
        F: Future<Output = Result<T, CommandError>> + Send + 'static,
    {
        let (service, lock) = (
            self.plan.service.clone(),
            Arc::clone(&self.has_unknown_export),
        );
        let lock = lock.lock_owned().await;
        service
            .target
            .ledger()
            .adopt(self.plan.folder(bucket).resource());
        let result = tokio::spawn(request(service, lock)).await;
        result.map_err(|error| CommandError(error.to_string()))?
    }

    /// Writes a file into the drill's folder.
    pub(crate) async fn write_file(
        &self,
        bucket: &Bucket,
        name: &str,
        text: String,
    ) -> Result<(), CommandError> {
        let (folder, kms_key) = (
            self.plan.folder(bucket),
            self.plan.options.export_kms_key.clone(),
        );
        let key = format!("{}{name}", folder.prefix);
        self.request_files(bucket, |service, lock| async move {
            let _lock = lock;
            let written = service.s3(|s3| {
                s3.put_encrypted(
                    &folder.bucket,
                    &key,
                    text.clone().into(),
                    kms_key.as_deref(),
                )
            });
            written.await.map_err(s3_error)
        })
        .await
    }

    /// Requests an export, and enters it into the ledger.
    pub(crate) async fn request_export(
        &self,
        bucket: &Bucket,
        request: Value,
    ) -> Result<Answer, CommandError> {
        self.request_files(bucket, |service, mut has_unknown_export| async move {
            let answer = service.send(exports::OPERATION, &request).await;
            *has_unknown_export |= match &answer {
                Ok(answer) => answer.is_server_error(),
                Err(error) => !error.0.contains("AccessDenied"),
            };
            let arn = answer
                .iter()
                .find_map(|it| it.at("/ExportDescription/ExportArn")?.as_str());
            if let Some(arn) = arn {
                service
                    .target
                    .ledger()
                    .adopt(Resource::RunningExport(arn.to_owned()));
            }
            answer
        })
        .await
    }

    async fn run_steps(&self, report: &mut Report) -> Result<(), CommandError> {
        let plan = &self.plan;
        if !plan.options.skips_preflight {
            self.progress.set("checking disk space and permissions");
            preflight::check(self).await?;
        }
        if plan.options.copy.is_some() {
            self.progress.set("waiting for the copy");
            plan.checkpoint.save(|_| {})?;
            report.not_proved.push(
                "How long the restore took, and that nothing has written to the copy since."
                    .to_owned(),
            );
            let copy = restore::wait_for_given_copy(self).await?;
            return self.check_copy_with_heartbeat(&copy, None, report).await;
        }
        self.progress.set("restoring");
        if !plan.checkpoint.is_resumed {
            restore::start(self).await?;
        }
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
        let copy = restore::wait(self, report).await?;
        self.check_copy_with_heartbeat(&copy, export_arn, report)
            .await
    }

    async fn check_copy_with_heartbeat(
        &self,
        copy: &Value,
        export_arn: Option<Result<String, CommandError>>,
        report: &mut Report,
    ) -> Result<(), CommandError> {
        tokio::select! {
            biased;
            never = heartbeat::send_periodically(self, copy) => match never {},
            result = self.check_copy(copy, export_arn, report) => result,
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
        let is_source_later = plan.options.copy.is_some() && plan.backup_arn().is_none();
        report.checks.push(indexes::check_schema(
            &plan.source_description,
            copy,
            is_source_later,
        ));
        report.settings = settings::compare(plan, copy).await;
        report
            .not_proved
            .extend(settings::not_proved(plan, copy, &report.settings));
        let scan = TableScan::of(
            plan.service.target.clone(),
            plan.copy_name(),
            copy,
            plan.options.segments,
        )?;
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

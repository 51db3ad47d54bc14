//! Tracks a drill's work in progress: its current step, its threads, and its requests that create files in S3. The
//! threads and requests have to end before the clean-up, or files could appear after it. Created resources go into the
//! *ledger*, the list of what the clean-up deletes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use lookback_client::Answer;
use lookback_client::ledger::Resource;
use lookback_command::CommandError;
use lookback_export_files::Cancel;
use lookback_export_files::progress::items_text;
use lookback_export_files::table::TableScan;
use serde_json::Value;
use tokio::runtime::Handle;
use tokio::sync::OwnedMutexGuard;

use crate::folder::s3_error;
use crate::options::Bucket;
use crate::plan::Plan;
use crate::service::Service;
use crate::verifier::run_blocking;

pub const EXPORT: &str = "ExportTableToPointInTime";
/// How long the threads of a cancelled comparison get to end.
const CANCEL_WAIT_MAX: Duration = Duration::from_secs(10);

/// A drill's progress: the current step, and how many items it has read.
#[derive(Debug, Default)]
pub struct Progress(Arc<Mutex<Step>>);

#[derive(Debug, Default)]
struct Step {
    description: String,
    items_read: Arc<AtomicU64>,
    items_estimate: Arc<AtomicU64>,
    /// When the step began to read items.
    begun: Option<Instant>,
}

impl Progress {
    /// Another handle to the same progress.
    pub(crate) fn share(&self) -> Self {
        Self(Arc::clone(&self.0))
    }

    fn step(&self) -> MutexGuard<'_, Step> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set(&self, description: &str) {
        *self.step() = Step { description: description.to_owned(), ..Step::default() };
    }

    pub(crate) fn set_with_scan(&self, description: &str, scan: &TableScan) {
        *self.step() = Step {
            description: description.to_owned(),
            items_read: Arc::clone(&scan.items_read),
            items_estimate: Arc::clone(&scan.items_estimate),
            begun: Some(Instant::now()),
        };
    }

    /// The current step, and how many items it has read.
    pub fn get(&self) -> (String, u64) {
        let step = self.step();
        (step.description.clone(), step.items_read.load(Ordering::Relaxed))
    }

    /// How many items the current step has read of how many, if it reads any.
    pub fn items_text(&self) -> Option<String> {
        let step = self.step();
        let [read, estimate] = [&step.items_read, &step.items_estimate].map(|it| it.load(Ordering::Relaxed));
        let elapsed = step.begun.filter(|_| read > 0 || estimate > 0)?.elapsed();
        Some(items_text(read, estimate, elapsed))
    }
}

/// A plan that is being carried out, with its threads and its requests that create files in S3.
pub struct Work {
    pub plan: Plan,
    pub progress: Progress,
    pub cancel: Cancel,
    /// Each blocking task holds a read lock, so taking the write lock waits for all of them.
    blocking_work: Arc<tokio::sync::RwLock<()>>,
    /// Whether an export request got no response or a server error, so that an export with an unknown ARN may be
    /// running. Locked while a request that creates files is in flight, so that the clean-up misses none.
    has_unknown_export: Arc<tokio::sync::Mutex<bool>>,
}

impl Work {
    /// Enters what earlier invocations may have created into the ledger.
    pub fn new(plan: Plan) -> Self {
        if plan.has_predecessor {
            if plan.checkpoint.is_resumed && plan.options.copy.is_none() {
                plan.copy_service.note_possible_copy();
            }
            let mut ledger = plan.service.target.ledger();
            if let Some(bucket) = &plan.options.bucket {
                ledger.adopt(plan.folder(bucket).resource());
            }
            for arn in plan.checkpoint.get().exports.into_values() {
                ledger.adopt(Resource::RunningExport(arn));
            }
        }
        Self {
            plan,
            progress: Progress::default(),
            cancel: Cancel::default(),
            blocking_work: Arc::default(),
            has_unknown_export: Arc::default(),
        }
    }

    /// Ends the threads, which would panic if they still used the runtime when it shuts down.
    pub async fn stop(&self) {
        self.cancel.cancel();
        drop(tokio::time::timeout(CANCEL_WAIT_MAX, self.blocking_work.write()).await);
    }

    /// Waits for the requests that create files, and returns whether an export with an unknown ARN may be running.
    pub async fn has_unknown_export(&self) -> bool {
        *self.has_unknown_export.lock().await
    }

    /// Runs blocking work whose end [`Self::stop`] waits for.
    pub async fn run_blocking<T: Send + 'static>(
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
        let (service, lock) = (self.plan.service.clone(), Arc::clone(&self.has_unknown_export));
        let lock = lock.lock_owned().await;
        service.adopt(self.plan.folder(bucket).resource());
        let result = tokio::spawn(request(service, lock)).await;
        result.map_err(|error| CommandError(error.to_string()))?
    }

    /// Writes a file into the drill's folder.
    pub async fn write_file(&self, bucket: &Bucket, name: &str, text: String) -> Result<(), CommandError> {
        let (folder, kms_key) = (self.plan.folder(bucket), self.plan.options.export_kms_key.clone());
        let key = format!("{}{name}", folder.prefix);
        self.request_files(bucket, |service, lock| async move {
            let _lock = lock;
            let written =
                service.s3(|s3| s3.put_encrypted(&folder.bucket, &key, text.clone().into(), kms_key.as_deref()));
            written.await.map_err(s3_error)
        })
        .await
    }

    /// Requests an export, and enters it into the ledger.
    pub async fn request_export(&self, bucket: &Bucket, request: Value) -> Result<Answer, CommandError> {
        self.request_files(bucket, |service, mut has_unknown_export| async move {
            let answer = service.send(EXPORT, &request).await;
            *has_unknown_export |= match &answer {
                Ok(answer) => answer.is_server_error(),
                Err(error) => !error.0.contains("AccessDenied"),
            };
            let arn = answer.iter().find_map(|it| it.at("/ExportDescription/ExportArn")?.as_str());
            if let Some(arn) = arn {
                service.adopt(Resource::RunningExport(arn.to_owned()));
            }
            answer
        })
        .await
    }
}

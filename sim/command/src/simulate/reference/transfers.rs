//! Writes the exports and reads the imports of the model, in the background and across crashes.
//!
//! A job stays in a durable queue until the model knows its result. A restart takes up each one again: an export
//! uploads all its objects once more, and an import goes on with the first object that it has not loaded.

use std::cell::{Cell, RefCell};
use std::io::{self, Write};
use std::rc::Rc;

use futures::future::{AbortHandle, abortable};
use lookback_formats::import::ImportSource;
use lookback_formats::{ExportPlan, Sink, write_export};
use lookback_protocol::time::{MILLISECOND_US, SECOND_US};
use lookback_protocol::wire::import::ImportTableDescription;
use lookback_reference::{BegunExport, DueExport, ExportProgress, Failure, PartialExport, Service};
use lookback_sim::{Bucket, RunContext, S3Error, time};

use super::bugs::TransferBug as Bug;

const S3_ATTEMPTS: u32 = 3;
const S3_TIMEOUT_US: i64 = 30 * SECOND_US;
/// How late a timer may fire before [`Bug::LateTimerIsDropped`] drops it. No step or drift of the clock makes it so
/// late.
const MISFIRE_US: i64 = 15 * SECOND_US;

/// The objects of an export, in the order of their uploads.
#[derive(Default)]
struct Files(Vec<(String, Vec<u8>)>);

enum Job {
    /// Writes the empty `_started` object.
    Marker(BegunExport),
    /// Collects the records of an export, between other requests.
    Gather(RefCell<Option<PartialExport>>),
    Upload {
        arn: String,
        files: Files,
    },
    Import(Box<Import>),
}

struct Import {
    description: ImportTableDescription,
    /// The number of objects that are loaded, and their uncompressed bytes.
    progress: Cell<(usize, u64)>,
}

pub struct Transfers {
    pub bucket: Bucket,
    service: Rc<RefCell<Service>>,
    items_per_step: usize,
    bug: Option<Bug>,
    queue: RefCell<Vec<Rc<Job>>>,
    /// The running jobs, which a crash ends.
    tasks: RefCell<Vec<AbortHandle>>,
    timer: RefCell<Option<AbortHandle>>,
}

fn start(task: impl Future<Output = ()> + 'static) -> AbortHandle {
    let (task, handle) = abortable(task);
    time::spawn(async { task.await.unwrap_or_default() });
    handle
}

impl Transfers {
    pub fn new(
        context: &RunContext,
        service: &Rc<RefCell<Service>>,
        items_per_step: usize,
        bug: Option<Bug>,
    ) -> Rc<Self> {
        Rc::new(Self {
            bucket: Bucket::new(context),
            service: Rc::clone(service),
            items_per_step,
            bug,
            queue: RefCell::default(),
            tasks: RefCell::default(),
            timer: RefCell::default(),
        })
    }

    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// A mutant may have moved the model's clock, so work can be due before its timer fires.
    pub fn after_call(self: &Rc<Self>, starts_transfer: bool) {
        let is_due = self.bug.is_none() && self.service.borrow().files_due(time::now_us());
        if starts_transfer || is_due {
            self.start_due_jobs();
        }
    }

    pub fn crash(&self) {
        for task in self.tasks.take().into_iter().chain(self.timer.take()) {
            task.abort();
        }
    }

    pub fn restart(self: &Rc<Self>) {
        let jobs = match self.has(Bug::SecondCrashLosesAJob) {
            true => self.queue.take(),
            false => self.queue.borrow().clone(),
        };
        for job in jobs {
            match (&*job, self.bug) {
                (Job::Upload { .. }, Some(Bug::RestartForgetsUploads)) => continue,
                (Job::Upload { arn, .. }, Some(Bug::RestartCompletesUploads)) => {
                    self.service.borrow_mut().export_written(arn, Ok(()));
                    continue;
                }
                (Job::Import(import), Some(Bug::RestartRepeatsImports)) => import.progress.set((0, 0)),
                _ => {}
            }
            self.run(job);
        }
        self.start_due_jobs();
    }

    /// Queues and starts what is due, and sets the timer for what comes next.
    fn start_due_jobs(self: &Rc<Self>) {
        let (now_us, mut service) = (time::now_us(), self.service.borrow_mut());
        while let Some(export) = service.next_begun_export() {
            self.add(Job::Marker(export));
        }
        while let Some(partial) = service.begin_due_export(now_us) {
            self.add(Job::Gather(RefCell::new(Some(partial))));
        }
        while let Some(import) = service.next_due_import(now_us) {
            let (description, progress) = (import.description, Cell::default());
            if service.open_import(description.import_arn.as_deref().unwrap_or_default()) {
                self.add(Job::Import(Box::new(Import { description, progress })));
            }
        }
        let times_us = service.pending_transfers().map(|it| it.due_us);
        let due_us = times_us.filter(|it| *it > service.latest_us(now_us)).min();
        let timer = due_us.map(|due_us| start(Rc::clone(self).wake_at(due_us)));
        if let Some(earlier) = self.timer.replace(timer) {
            earlier.abort();
        }
    }

    async fn wake_at(self: Rc<Self>, due_us: i64) {
        time::sleep_us(due_us - time::now_us()).await;
        let late_us = time::now_us() - due_us;
        let is_dropped = match self.bug {
            Some(Bug::LateTimerIsDropped) => late_us > MISFIRE_US,
            Some(Bug::EarlyTimerIsDropped) => (1..SECOND_US).contains(&-late_us),
            _ => false,
        };
        if !is_dropped {
            self.start_due_jobs();
        }
    }

    fn add(self: &Rc<Self>, job: Job) {
        let job = Rc::new(job);
        self.queue.borrow_mut().push(Rc::clone(&job));
        self.run(job);
    }

    fn run(self: &Rc<Self>, job: Rc<Job>) {
        let this = Rc::clone(self);
        self.tasks.borrow_mut().push(start(async move {
            match &*job {
                Job::Marker(export) => {
                    let written = this.upload(&export.started, &[]).await;
                    this.service.borrow_mut().export_begun(&export.arn, written);
                }
                Job::Gather(partial) => this.gather(partial).await,
                Job::Upload { arn, files } => {
                    let written = this.upload_all(files).await;
                    this.service.borrow_mut().export_written(arn, written);
                }
                Job::Import(import) => {
                    let arn = import.description.import_arn.as_deref().unwrap_or_default();
                    let read = this.import(arn, import).await;
                    this.service.borrow_mut().import_ended(arn, read);
                }
            }
            this.queue.borrow_mut().retain(|it| !Rc::ptr_eq(it, &job));
        }));
    }

    async fn gather(self: &Rc<Self>, slot: &RefCell<Option<PartialExport>>) {
        while let Some(partial) = slot.take() {
            let progress = self.service.borrow_mut().gather_export(partial, self.items_per_step);
            match progress {
                ExportProgress::Part(partial) => {
                    slot.replace(Some(partial));
                    time::sleep_us(MILLISECOND_US).await;
                }
                ExportProgress::Whole(export) => {
                    let arn = export.description.export_arn.clone().unwrap_or_default();
                    match files_of(&export) {
                        Ok(files) => self.add(Job::Upload { arn, files }),
                        Err(error) => self.service.borrow_mut().export_written(&arn, Err(internal(error))),
                    }
                }
                ExportProgress::Gone => {}
            }
        }
    }

    async fn upload_all(&self, Files(files): &Files) -> Result<(), Failure> {
        for (key, bytes) in files {
            self.upload(key, bytes).await?;
        }
        Ok(())
    }

    async fn upload(&self, key: &str, bytes: &[u8]) -> Result<(), Failure> {
        let put = async || {
            if self.has(Bug::RetryKeepsHalfAnObject) && self.bucket.object(key).is_some() {
                return Ok(());
            }
            let result = self.bucket.put(key, bytes).await;
            result.or_else(|error| self.has(Bug::FailedUploadIsIgnored).then_some(()).ok_or(error))
        };
        self.with_retries(put).await
    }

    /// Feeds the objects under the import's prefix to the model. Returns the number of uncompressed bytes read.
    async fn import(&self, arn: &str, import: &Import) -> Result<u64, Failure> {
        let source = ImportSource::of(&import.description).map_err(internal)?;
        let location = import.description.s3_bucket_source.as_ref();
        let prefix = location.and_then(|it| it.s3_key_prefix.as_deref()).unwrap_or_default();
        let keys = self.with_retries(async || self.bucket.list(prefix).await).await?;
        for key in keys.iter().skip(import.progress.get().0) {
            let get = async || match self.bucket.get(key).await {
                Err(S3Error) if self.has(Bug::UnreadableObjectIsSkipped) => Ok(None),
                result => result,
            };
            let mut bytes = 0;
            if let Some(object) = self.with_retries(get).await? {
                let (mut items, mut service) = (source.read(&*object), self.service.borrow_mut());
                while let Some(first) = items.next() {
                    let others = items.by_ref().take(self.items_per_step - 1);
                    service.import_items(arn, std::iter::once(first).chain(others));
                }
                bytes = items.bytes();
            }
            import.progress.update(|(objects, earlier_bytes)| (objects + 1, earlier_bytes + bytes));
        }
        Ok(import.progress.get().1)
    }

    async fn with_retries<T>(&self, call: impl AsyncFn() -> Result<T, S3Error>) -> Result<T, Failure> {
        for _ in 0..S3_ATTEMPTS {
            let result = match self.has(Bug::S3CallsHaveNoTimeout) {
                true => Some(call().await),
                false => time::within_us(S3_TIMEOUT_US, call()).await,
            };
            match result {
                Some(Ok(value)) => return Ok(value),
                _ => time::sleep_us(SECOND_US).await,
            }
        }
        Err(Failure::new("S3Unavailable", format!("S3 has failed {S3_ATTEMPTS} times")))
    }
}

fn internal(error: impl std::fmt::Display) -> Failure {
    Failure::new("InternalServerError", error.to_string())
}

fn files_of(export: &DueExport) -> io::Result<Files> {
    let plan = ExportPlan::new(&export.description, &export.key).map_err(io::Error::other)?;
    let mut files = Files::default();
    write_export(&plan, export, &mut files)?;
    Ok(files)
}

impl Sink for Files {
    fn put(&mut self, key: &str, write: &mut dyn FnMut(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
        let mut bytes = Vec::new();
        write(&mut bytes)?;
        self.0.push((key.to_owned(), bytes));
        Ok(())
    }
}

//! Shares the model between requests and long-running work.
//!
//! Transfers (exports and imports) run one at a time on a worker thread. Restores and index backfills are copied by a
//! background task, or by a request that needs the table. All this work locks the model for one batch at a time. The
//! lock is fair, so other requests run between batches.
//!
//! A request that moves the clock waits for all due exports and imports. On the real clock, the only other requests
//! that wait for them are `Describe*` calls. On the other clocks, an S3 request also waits for those in its bucket. No
//! such wait exceeds 50 seconds, after which the work continues in the background.
//!
//! A few steps are not batched, and delay all requests: enabling time to live, expiring many items at once, the first
//! parallel Scan of a table, and restoring or exporting items that have since been deleted. With `--clock auto`, reads
//! during an import can make later timestamps differ between runs, while `--clock manual` repeats exactly.

use std::sync::{Arc, Weak};
use std::time::Duration;

use lookback_reference::{PendingTransfer, Service};
use tokio::runtime::Handle;
use tokio::sync::{Mutex, Notify, OwnedMutexGuard};
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::{Instant, MissedTickBehavior, interval, timeout_at};

use super::backend::Backend;
use super::clock::Clock;
use super::dependencies::Dependencies;
use crate::storage::{ModelHandle, Store, run_due_transfers};

/// Interval between checks for background work.
const BACKGROUND_INTERVAL: Duration = Duration::from_millis(100);
/// The longest wait for a transfer, below the usual client timeout of a minute. The transfer continues afterwards.
const TRANSFER_WAIT_MAX: Duration = Duration::from_secs(50);
/// Attempts to take the lock before sleeping. The lock is usually held for less time than sleeping and waking up take.
const LOCK_SPINS: usize = 200;

/// The state behind the lock.
pub(crate) struct Model {
    pub clock: Clock,
    /// Its `files()` returns the underlying [`Service`], or `None` for a test double.
    pub backend: Box<dyn Backend>,
    is_worker_running: bool,
}

impl Model {
    pub fn run_due_jobs(&mut self) {
        if let Some(service) = self.backend.files() {
            service.run_due_jobs(self.clock.now_us());
        }
        self.log_remarks();
    }

    pub fn log_remarks(&mut self) {
        for remark in self.backend.files().into_iter().flat_map(Service::take_new_remarks) {
            tracing::info!("{remark}");
        }
    }
}

/// Owns the model's lock and the transfer worker.
pub(crate) struct Scheduler {
    model: Arc<Mutex<Model>>,
    pub store: Arc<Store>,
    /// Signalled after each step of the worker.
    progress: Notify,
}

impl ModelHandle for Scheduler {
    fn enter<R>(&self, work: impl FnOnce(&mut Service, i64) -> R) -> Option<R> {
        let mut model = self.model.blocking_lock();
        let now_us = model.clock.now_us();
        let result = model.backend.files().map(|service| work(service, now_us));
        drop(model);
        self.progress.notify_waiters();
        result
    }
}

impl Scheduler {
    pub fn new(clock: Clock, backend: Box<dyn Backend>, store: Arc<Store>) -> Arc<Self> {
        let model = Model { clock, backend, is_worker_running: false };
        Arc::new(Self { model: Arc::new(Mutex::new(model)), store, progress: Notify::new() })
    }

    /// Locks the model without waiting for unfinished work.
    pub async fn lock(&self) -> OwnedMutexGuard<Model> {
        for _ in 0..LOCK_SPINS {
            if let Ok(model) = Arc::clone(&self.model).try_lock_owned() {
                return model;
            }
            std::hint::spin_loop();
        }
        Arc::clone(&self.model).lock_owned().await
    }

    /// Locks the model once the restores and index backfills that a request depends on are complete. With
    /// `waits_for_transfers`, first waits (up to [`TRANSFER_WAIT_MAX`]) for the due exports and imports that it could
    /// observe.
    ///
    /// The request must be served at the returned clock reading (in microseconds): at any later time, another restore
    /// may be due.
    pub(super) async fn lock_for_request(
        self: &Arc<Self>,
        request: &Dependencies<'_>,
        waits_for_transfers: bool,
    ) -> (OwnedMutexGuard<Model>, i64) {
        loop {
            let (mut model, now_us) = self
                .lock_after_waiting_while(|service, now_us| {
                    let blocks_request =
                        |transfer: PendingTransfer<'_>| transfer.due_us <= now_us && request.observes(&transfer);
                    waits_for_transfers && service.pending_transfers().any(blocks_request)
                })
                .await;
            let service = model.backend.files();
            if !service.is_some_and(|service| request.prepare_tables(service, now_us)) {
                return (model, now_us);
            }
            drop(model);
            yield_now().await;
        }
    }

    /// Waits until all due transfers are complete, for at most [`TRANSFER_WAIT_MAX`].
    pub async fn wait_for_all_transfers(self: &Arc<Self>) {
        self.lock_after_waiting_while(|_, _| true).await;
    }

    /// Waits until the worker has nothing left to do in a bucket, for at most [`TRANSFER_WAIT_MAX`].
    pub async fn wait_for_bucket(self: &Arc<Self>, bucket: &str) {
        // An export that is not due yet counts too, because its `_started` marker object may not be written yet.
        self.lock_after_waiting_while(|service, _| {
            service.pending_transfers().any(|transfer| transfer.bucket == bucket)
        })
        .await;
    }

    /// Locks the model and reads the clock, after waiting until the export and import worker is idle or `must_wait`
    /// returns false, for at most [`TRANSFER_WAIT_MAX`]. Starts the worker if it has work.
    async fn lock_after_waiting_while(
        self: &Arc<Self>,
        must_wait: impl Fn(&Service, i64) -> bool,
    ) -> (OwnedMutexGuard<Model>, i64) {
        let mut deadline = None;
        loop {
            let mut model = self.lock().await;
            let now_us = model.clock.now_us();
            self.start_worker(&mut model, now_us);
            let should_wait = model.is_worker_running
                && deadline.is_none_or(|deadline| Instant::now() < deadline)
                && model.backend.files().is_some_and(|service| must_wait(service, now_us));
            if !should_wait {
                return (model, now_us);
            }
            // Subscribe before unlocking, so that no signal is missed.
            let progress = self.progress.notified();
            drop(model);
            let deadline = deadline.get_or_insert_with(|| Instant::now() + TRANSFER_WAIT_MAX);
            let _ = timeout_at(*deadline, progress).await;
        }
    }

    /// Starts the worker if it is idle and has work. Returns whether it was started.
    pub fn start_worker(self: &Arc<Self>, model: &mut Model, now_us: i64) -> bool {
        let service = model.backend.files();
        if model.is_worker_running || !service.is_some_and(|service| service.files_due(now_us)) {
            return false;
        }
        model.is_worker_running = true;
        let (scheduler, worker) = (Arc::clone(self), Arc::clone(self));
        tokio::spawn(async move {
            let work = spawn_blocking(move || run_due_transfers(&*worker, &worker.store, &Handle::current()));
            if let Err(error) = work.await
                && error.is_panic()
            {
                tracing::error!(%error, "an export or an import panicked; this is a defect of Lookback");
            }
            scheduler.lock().await.is_worker_running = false;
            scheduler.progress.notify_waiters();
        });
        true
    }

    /// Starts due transfers and does one batch of the model's background work. Returns whether more remains.
    async fn background_step(self: &Arc<Self>) -> bool {
        let (mut model, _) = self.lock_after_waiting_while(|_, _| false).await;
        // A request to DynamoDB may have run the jobs that were due.
        model.log_remarks();
        model.backend.files().is_some_and(Service::work_ahead)
    }
}

/// Does background work until the scheduler is dropped.
pub(super) async fn run_background_work(scheduler: Weak<Scheduler>) {
    let mut ticks = interval(BACKGROUND_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let Some(scheduler) = scheduler.upgrade() else {
            return;
        };
        while scheduler.background_step().await {
            yield_now().await;
        }
    }
}

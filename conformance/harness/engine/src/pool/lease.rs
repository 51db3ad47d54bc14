//! A program's use of one process from the [`Pool`]. Before the program gets the process, the lease starts or replaces
//! it if necessary. Dropping the lease gives the process back.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::future::BoxFuture;
use lookback_case_format::program::{Circumstances, Program};
use lookback_client::wrapper::Wrapper;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_launch::started::Instance;
use lookback_runner::run::{Seat, Slot, time_of_day_s, wait_for_time_of_day};

use super::process::Process;
use super::{Pool, TargetFactory, Wanted};
use crate::health::Health;

/// The right to use a process, until it is dropped.
pub struct Lease<'a> {
    pool: &'a Pool,
    process: Arc<Process>,
    /// False while `process` is only a placeholder for one that has yet to be started.
    has_process: bool,
    target: Arc<dyn Target>,
    slot: Slot,
}

impl<'a> Lease<'a> {
    pub(super) fn new(pool: &'a Pool, slot: Slot) -> Self {
        let available = {
            let mut state = pool.state();
            state.lent_count += 1;
            match pool.is_shared() {
                true => state.available.last().cloned(),
                false => state.available.pop(),
            }
        };
        let has_process = available.is_some();
        let process = available.unwrap_or_else(|| Process::new(None));
        let target = factory(pool, &process)();
        Self { pool, process, has_process, target, slot }
    }

    /// Starts a process if the lease has none, or if its process has to be replaced. Returns whether the lease has a
    /// process afterwards.
    pub(super) async fn make_usable(&mut self, wanted: Wanted) -> bool {
        if self.pool.keeps_ports && self.has_process {
            self.revive().await;
        }
        if !self.has_process || self.should_replace(wanted).await {
            self.retire().await;
            if let Some(started) = self.pool.start(self.has_process).await {
                self.hold(started);
            }
        }
        if self.has_process {
            self.process.is_used.store(true, Ordering::Relaxed);
            self.health().choose_probes(&*self.target).await;
        }
        self.has_process
    }

    /// In a pool that keeps its ports: restarts the process if it has ended, and forgets that it was found broken.
    async fn revive(&mut self) {
        if let Some(instance) = self.instance() {
            instance.revive().await;
        }
        if self.health().is_broken() && !self.process.has_ended() {
            let revived = Process::new(self.process.instance.clone());
            let is_spent = self.process.is_spent.load(Ordering::Relaxed);
            revived.is_spent.store(is_spent, Ordering::Relaxed);
            self.hold(revived);
        }
    }

    async fn should_replace(&self, wanted: Wanted) -> bool {
        let (pool, process) = (self.pool, &self.process);
        let Some(instance) = self.instance() else {
            return false;
        };
        let is_too_used = wanted == Wanted::Unused && process.is_used.load(Ordering::Relaxed);
        if process.is_fit() && !is_too_used {
            return false;
        }
        if process.has_ended() {
            return true;
        }
        if !pool.keeps_ports {
            return !pool.is_shared() || pool.state().lent_count == 1;
        }
        // The old process keeps running, so its successor needs a separate store.
        let may_grow = !pool.is_shared() && !pool.state().cannot_grow;
        may_grow && pool.are_independent(instance).await
    }

    /// Ends the use of a process that is about to be replaced. One that keeps its ports stays as a fallback.
    async fn retire(&mut self) {
        let Some(instance) = self.process.instance.clone() else {
            return;
        };
        if self.pool.keeps_ports && !instance.has_ended() {
            // This is the last chance to learn whether its results can be trusted.
            drop(self.pool.prove_clock(&instance).await);
            return;
        }
        instance.stop().await;
        self.has_process = false;
        if self.pool.is_shared() {
            self.pool.state().available.clear();
        }
    }

    fn hold(&mut self, process: Arc<Process>) {
        if self.pool.is_shared() {
            self.pool.state().available = vec![process.clone()];
        }
        self.target = factory(self.pool, &process)();
        self.process = process;
        self.has_process = true;
    }

    /// The process, if Lookback has started it.
    pub fn instance(&self) -> Option<&Instance> {
        self.process.instance.as_deref()
    }

    /// Creates targets that send their requests to the process.
    pub fn factory(&self) -> TargetFactory {
        factory(self.pool, &self.process)
    }

    pub fn seat(&self) -> Seat<'_> {
        Seat { target: &*self.target, instance: self.instance(), slot: &self.slot }
    }

    pub(crate) fn health(&self) -> &Health {
        &self.process.health
    }

    /// Marks the process as no longer trustworthy, so that the pool replaces it.
    pub(crate) fn spend(&self) {
        self.process.is_spent.store(true, Ordering::Relaxed);
    }

    /// Notes that a program begins on the process, so that another program's failure can be reproduced together with
    /// it.
    pub(crate) fn log(&self, program: &Program, time_of_day_s: Option<u32>) -> Arc<Program> {
        let circumstances = Circumstances { time_of_day_s, ..Circumstances::default() };
        let logged = Arc::new(program.under(circumstances));
        self.process.log(logged.clone());
        logged
    }

    pub(crate) fn other_programs_of(&self, logged: &Arc<Program>) -> Vec<Arc<Program>> {
        // A target without a URL is an in-process model. Each program gets a new one, so no other program can affect
        // it.
        match self.target.describe().url {
            Some(_) => self.process.other_programs_of(logged),
            None => Vec::new(),
        }
    }

    /// The seconds since midnight (UTC) on a movable clock.
    pub(crate) async fn time_of_day_s(&self) -> Option<u32> {
        time_of_day_s(&*self.target).await
    }

    /// Advances a movable clock to this time of day.
    pub async fn wait_until(&self, time_of_day_s: Option<u32>) {
        wait_for_time_of_day(&*self.target, time_of_day_s).await;
    }
}

impl Drop for Lease<'_> {
    fn drop(&mut self) {
        let mut state = self.pool.state();
        state.lent_count -= 1;
        if self.has_process && !self.pool.is_shared() {
            state.available.push(self.process.clone());
        }
        self.pool.returned.notify_one();
    }
}

fn factory(pool: &Pool, process: &Process) -> TargetFactory {
    let uncounted: TargetFactory = match process.instance.clone() {
        Some(instance) => Arc::new(move || instance.clone()),
        None => pool.first.clone(),
    };
    let request_count = pool.request_count.clone();
    Arc::new(move || Arc::new(Counted { target: uncounted(), request_count: request_count.clone() }))
}

/// A target that counts its requests.
struct Counted {
    target: Arc<dyn Target>,
    request_count: Arc<AtomicU64>,
}

impl Wrapper for Counted {
    fn inner(&self) -> &dyn Target {
        &*self.target
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        self.request_count.fetch_add(1, Ordering::Relaxed);
        self.target.call(request)
    }
}

lookback_client::target_from_wrapper!(Counted);

//! Decides when restores run, and which times they target.
//!
//! Some restores are *barriers*: afterwards, a correct database may refuse to restore to any time before the barrier
//! ended. An in-place restore discards the interval that it rewinds. YugabyteDB also cannot read at a time before its
//! last DDL statement, such as the creation of a clone, or rewind to a time during such a statement. A run with
//! barriers restores sequentially, and postpones the later target times and the end of the load.

use std::collections::{BTreeSet, VecDeque};
use std::sync::atomic::{AtomicI64, Ordering};

use futures::future::join_all;
use lookback_checker::Contract;
use lookback_checker::contract::Promise;
use lookback_workload::time::Time;
use tokio::sync::{Mutex, watch};

use crate::artefact::{Driver, FIRST_CLIENT, PlannedRestore, plan_restores};
use crate::client;
use crate::failure::Failure;
use crate::run::Plan;
use crate::store::connect;

/// The number of the client that reads whole tables.
const SCAN_CLIENT_ID: u32 = FIRST_CLIENT - 1;
/// The delay between a restore's target time and the table scan that follows it. It covers the error of the clock
/// estimate.
const SCAN_DELAY_US: i64 = 2_000;
/// The minimum gap between a barrier and the next target time, in addition to the maximum clock skew. It is needed
/// because the server's clock is only estimated.
const BARRIER_MARGIN_US: i64 = 100_000;

/// The restores of one run.
pub struct Schedule<'a> {
    pub plan: &'a Plan,
    pub driver: &'a Driver,
    pub time: &'a Time,
    /// When the profile's `prepare` commands ended, on the clock `time`. The load's duration counts from then.
    pub ready_us: i64,
    /// When the clients stop; the schedule sets it.
    pub until_us: &'a AtomicI64,
    /// True once the last write is done.
    pub load_finished: &'a watch::Sender<bool>,
}

/// Whether, after a restore of this kind, the database may refuse to restore to an earlier time.
fn is_barrier(contract: &Contract, kind: &str) -> bool {
    let uses_time_travel_reads = |guarantees: &Promise| guarantees.clauses.iter().any(|it| it == "yb_read_time");
    let has_time_travel_reads = contract.artefacts.values().any(uses_time_travel_reads);
    contract.promise(kind).is_some_and(|it| it.in_place || (has_time_travel_reads && !uses_time_travel_reads(it)))
}

impl Schedule<'_> {
    /// Runs all restores. It fails only if a copy can harm its source.
    pub async fn run(&self) -> Result<(), Failure> {
        let Plan { seed, profile, contract, .. } = self.plan;
        let restores = plan_restores(*seed, profile);
        let barriers: Vec<bool> = profile.artefacts.iter().map(|it| is_barrier(contract, &it.kind)).collect();
        if barriers.contains(&true) && !restores.is_empty() {
            return self.run_sequentially(&restores, &barriers).await;
        }
        self.until_us.store(self.due_us(1.0), Ordering::Relaxed);
        // `at` is a fraction of the load's duration; 1 means after the last write.
        let targets_us: Vec<i64> = restores.iter().filter(|it| it.at < 1.0).map(|it| self.due_us(it.at)).collect();
        let jobs = (0..profile.jobs.max(1)).take(restores.len());
        let (queue, isolated_kinds) = (Mutex::new(restores.into()), Mutex::default());
        let workers = join_all(jobs.map(|job| self.run_worker(job, &queue, &isolated_kinds)));
        let (results, ()) = tokio::join!(workers, self.scan_after(&targets_us));
        results.into_iter().collect()
    }

    /// The time at which this fraction of the load's duration has passed.
    fn due_us(&self, fraction: f64) -> i64 {
        self.ready_us + (self.plan.seconds * 1e6 * fraction) as i64
    }

    /// Runs restores from `queue` until it is empty. `isolated_kinds` holds the kinds of backup for which a restored
    /// copy has been found not to harm its source.
    async fn run_worker(
        &self,
        job: u32,
        queue: &Mutex<VecDeque<PlannedRestore>>,
        isolated_kinds: &Mutex<BTreeSet<usize>>,
    ) -> Result<(), Failure> {
        loop {
            let Some(planned) = queue.lock().await.pop_front() else {
                return Ok(());
            };
            let at_us = if planned.at < 1.0 { self.due_us(planned.at) } else { self.after_load_us().await };
            self.time.sleep_until(at_us).await;
            // Nothing else starts during the first restore of a kind, so a harmful profile starts only one copy.
            let first_restore_guard = Some(isolated_kinds.lock().await).filter(|it| !it.contains(&planned.kind));
            if self.may_start(&planned)
                && self.driver.attempt(FIRST_CLIENT + job, &planned, at_us, self.time).await?
                && let Some(mut isolated_kinds) = first_restore_guard
            {
                isolated_kinds.insert(planned.kind);
            }
        }
    }

    /// Runs the restores one at a time, and delays the target times that follow a barrier (see the module's comment).
    /// `barriers` says for each kind of backup, by index, whether its restores are barriers.
    async fn run_sequentially(&self, restores: &[PlannedRestore], barriers: &[bool]) -> Result<(), Failure> {
        let skew_us = self.plan.contract.skew_us;
        let (mut barrier_end_us, mut delay_us) = (self.ready_us, 0);
        for planned in restores {
            let earliest_us = barrier_end_us + skew_us + BARRIER_MARGIN_US;
            let due_us = self.due_us(planned.at);
            delay_us = delay_us.max(earliest_us - due_us);
            let mut at_us = due_us + delay_us;
            if planned.at >= 1.0 {
                self.until_us.fetch_min(at_us, Ordering::Relaxed);
                at_us = self.after_load_us().await.max(earliest_us);
            }
            if !self.may_start(planned) {
                continue;
            }
            self.scan_after(&[at_us]).await;
            // After the maximum clock skew, the target time is in the past on every node. After twice the skew, the
            // checker can detect a restore that returns the current state instead.
            self.time.sleep_until(at_us + 2 * skew_us).await;
            self.driver.attempt(FIRST_CLIENT, planned, at_us, self.time).await?;
            if barriers.get(planned.kind) == Some(&true) {
                barrier_end_us = self.time.now_us();
            }
        }
        Ok(())
    }

    /// Waits for the last write, and returns the current time.
    async fn after_load_us(&self) -> i64 {
        // The wait cannot fail while the sender is borrowed.
        let _ = self.load_finished.subscribe().wait_for(|load_finished| *load_finished).await;
        self.time.now_us()
    }

    /// Whether the run is still going and its deadline has not passed. A restore that is too late is recorded as
    /// inconclusive.
    fn may_start(&self, planned: &PlannedRestore) -> bool {
        if self.time.is_stopped() {
            return false;
        }
        let is_late = self.time.now_us() > self.due_us(1.0) + (self.plan.wait_s_max * 1e6) as i64;
        if is_late {
            self.driver.left_out(planned);
        }
        !is_late
    }

    /// Scans all tables just after each target time, so that the restore can be compared with what readers saw.
    async fn scan_after(&self, targets_us: &[i64]) {
        let store = &self.driver.store;
        let clients = join_all(store.urls.iter().map(|url| connect(url))).await;
        for at_us in targets_us {
            self.time.sleep_until(at_us + SCAN_DELAY_US).await;
            if self.time.is_stopped() {
                return;
            }
            for (client, tables) in clients.iter().zip(store.databases()) {
                for name in tables.into_iter().filter_map(|table| store.names.get(table)) {
                    if let Some(client) = client.as_ref().ok().filter(|it| !it.is_closed()) {
                        client::scan(SCAN_CLIENT_ID, client, name, &self.driver.recorder).await;
                    }
                }
            }
        }
    }
}

//! Limits the number of cases that run concurrently.
//!
//! A case releases its slot while it only waits, so that waits overlap. Afterwards it must continue promptly, or the
//! wait would be longer than the case specifies. So it goes ahead of all unstarted cases, and may borrow the slot of a
//! case that is polling.
//!
//! A case that has to [run alone](Slot::run_alone) does so while all others wait, and they continue only after it.

use std::pin::pin;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use lookback_findings::sync::lock;
use tokio::sync::{OwnedMutexGuard, OwnedSemaphorePermit, Semaphore, watch};

/// After this time, a poll or a clean-up is assumed to be waiting for the service, and lends its concurrency slot to
/// another case.
pub const LEND_SLOT_AFTER: Duration = Duration::from_secs(2);

pub struct Slots {
    count: usize,
    pool: Arc<Pool>,
    /// Makes unstarted cases queue in FIFO order.
    admission: tokio::sync::Mutex<()>,
}

#[derive(Debug)]
struct Pool {
    /// One permit for each case that may send requests at full speed.
    permits: Arc<Semaphore>,
    /// The number of cases that hold, have lent or are queueing for a permit.
    active: watch::Sender<usize>,
    /// Held by the case that runs alone. Every other case has to lock it briefly before it becomes active.
    gate: Arc<tokio::sync::Mutex<()>>,
    /// Held by the case that runs alone, or is the next to do so. A further such case then queues behind the cases that
    /// wait at the `gate`.
    turn_alone: Arc<tokio::sync::Mutex<()>>,
}

impl Slots {
    pub fn new(count: usize) -> Self {
        let count = count.max(1);
        let pool = Pool {
            permits: Arc::new(Semaphore::new(count)),
            active: watch::Sender::new(0),
            gate: Arc::default(),
            turn_alone: Arc::default(),
        };
        Self { count, pool: Arc::new(pool), admission: tokio::sync::Mutex::new(()) }
    }

    /// Waits until a new case may start.
    pub async fn acquire_new(&self) -> Slot {
        let _first_in_line = self.admission.lock().await;
        // The sender lives as long as `self`.
        drop(self.pool.active.subscribe().wait_for(|active| *active < self.count).await);
        let slot = Slot { pool: Some(self.pool.clone()), state: Mutex::default(), alone: OnceLock::new() };
        slot.acquire().await;
        slot
    }
}

/// The permission of one case to run. `Slot::default()` belongs to no pool and never blocks.
#[derive(Debug, Default)]
pub struct Slot {
    pool: Option<Arc<Pool>>,
    state: Mutex<State>,
    /// The locks of a case that runs alone. It keeps them during its own waits.
    alone: OnceLock<[OwnedMutexGuard<()>; 2]>,
}

#[derive(Debug, Default)]
struct State {
    /// Whether the case is counted in `Pool::active`.
    is_active: bool,
    permit: Option<OwnedSemaphorePermit>,
}

impl Slot {
    /// Frees the slot for any other case, including an unstarted one.
    pub fn release(&self) {
        let state = std::mem::take(&mut *lock(&self.state));
        if let (Some(pool), true) = (&self.pool, state.is_active) {
            pool.active.send_modify(|active| *active -= 1);
        }
    }

    /// Gives the permit to a case that has finished waiting. This case still counts as active, so no new case starts.
    pub fn lend(&self) {
        lock(&self.state).permit = None;
    }

    /// Runs `work`, and lends the slot if it takes longer than [`LEND_SLOT_AFTER`].
    pub async fn lend_if_slow<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        if self.pool.is_some()
            && let Ok(result) = tokio::time::timeout(LEND_SLOT_AFTER, &mut work).await
        {
            return result;
        }
        self.lend();
        work.await
    }

    /// The pool in which the case has to take turns with others.
    fn shared_pool(&self) -> Option<&Pool> {
        self.pool.as_deref().filter(|_| self.alone.get().is_none())
    }

    /// Waits until no other case is active, and keeps it so until this slot is dropped.
    pub async fn run_alone(&self) {
        let Some(pool) = self.shared_pool() else {
            return;
        };
        self.release();
        let turn = pool.turn_alone.clone().lock_owned().await;
        let mut active = pool.active.subscribe();
        // The sender lives as long as `pool`.
        while active.wait_for(|count| *count == 0).await.is_ok() {
            let gate = pool.gate.clone().lock_owned().await;
            if *active.borrow() == 0 {
                self.alone.get_or_init(|| [gate, turn]);
                return;
            }
        }
    }

    /// Waits until the case may continue.
    pub async fn acquire(&self) {
        let Some(pool) = self.shared_pool() else {
            return;
        };
        if lock(&self.state).is_active {
            return;
        }
        let gate = pool.gate.lock().await;
        if std::mem::replace(&mut lock(&self.state).is_active, true) {
            return;
        }
        pool.active.send_modify(|active| *active += 1);
        drop(gate);
        // The semaphore is never closed.
        let permit = pool.permits.clone().acquire_owned().await.ok();
        lock(&self.state).permit = permit;
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.release();
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn cases_run_alone_while_the_others_wait_and_delay_those_by_one_case_at_most() {
        let (slots, start) = (Slots::new(8), Instant::now());
        let sleep_s = |seconds| sleep(Duration::from_secs(seconds));
        let waiting = async {
            let slot = slots.acquire_new().await;
            sleep_s(3).await;
            slot.release();
            sleep_s(61).await;
            slot.acquire().await;
            let continued_s = start.elapsed().as_secs();
            sleep_s(1).await;
            continued_s
        };
        let alone = async || {
            let slot = slots.acquire_new().await;
            slot.run_alone().await;
            let began_s = start.elapsed().as_secs();
            slot.release();
            sleep_s(40).await;
            slot.acquire().await;
            began_s
        };
        let (continued_s, first_s, second_s, third_s) = tokio::join!(biased; waiting, alone(), alone(), alone());
        assert_eq!([first_s, second_s, continued_s, third_s], [3, 43, 83, 84]);
    }
}

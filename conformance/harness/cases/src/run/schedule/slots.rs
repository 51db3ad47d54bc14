//! Limits the number of cases that run concurrently.
//!
//! A case releases its slot while it only waits, so that waits overlap. Afterwards it must continue promptly, or the wait would
//! be longer than the case specifies. So it goes ahead of all unstarted cases, and may borrow the slot of a case that is polling.

use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::sync::lock;

use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

/// After this time, a poll or a clean-up is assumed to be waiting for the service, and lends its concurrency slot to another
/// case.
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
}

impl Slots {
    pub fn new(count: usize) -> Self {
        let count = count.max(1);
        let pool = Pool {
            permits: Arc::new(Semaphore::new(count)),
            active: watch::Sender::new(0),
        };
        Self {
            count,
            pool: Arc::new(pool),
            admission: tokio::sync::Mutex::new(()),
        }
    }

    /// Waits until a new case may start.
    pub async fn acquire_new(&self) -> Slot {
        let _first_in_line = self.admission.lock().await;
        // The sender lives as long as `self`.
        drop(
            self.pool
                .active
                .subscribe()
                .wait_for(|active| *active < self.count)
                .await,
        );
        let slot = Slot {
            pool: Some(self.pool.clone()),
            state: Mutex::default(),
        };
        slot.acquire().await;
        slot
    }
}

/// The permission of one case to run. `Slot::default()` belongs to no pool and never blocks.
#[derive(Debug, Default)]
pub struct Slot {
    pool: Option<Arc<Pool>>,
    state: Mutex<State>,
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

    /// Waits until the case may continue.
    pub async fn acquire(&self) {
        let Some(pool) = &self.pool else { return };
        if std::mem::replace(&mut lock(&self.state).is_active, true) {
            return;
        }
        pool.active.send_modify(|active| *active += 1);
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

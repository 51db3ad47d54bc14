//! Limits the number of cases that run concurrently.
//!
//! A case releases its slot while it only waits, so that waits overlap. Afterwards it has priority over cases that have not
//! started: otherwise its next wait would begin only at the end of the run.

use std::sync::Arc;

use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};

/// The slots of one run.
pub(super) struct Slots {
    permits: Arc<Semaphore>,
    /// Cases that have not started queue here, so that at most one of them is ahead of a resumed case in the queue for permits.
    admission: Mutex<()>,
}

impl Slots {
    pub fn new(count: usize) -> Self {
        Self {
            permits: Arc::new(Semaphore::new(count.max(1))),
            admission: Mutex::new(()),
        }
    }

    /// Waits until a new case may start.
    pub async fn admit(&self) -> Slot {
        let _first_in_line = self.admission.lock().await;
        let slot = Slot {
            permits: Some(self.permits.clone()),
            ..Slot::default()
        };
        slot.acquire().await;
        slot
    }
}

/// The permission of one case to run. The default belongs to no run and never blocks.
#[derive(Debug, Default)]
pub(super) struct Slot {
    permits: Option<Arc<Semaphore>>,
    held: Mutex<Option<OwnedSemaphorePermit>>,
}

impl Slot {
    /// Lets another case run.
    pub async fn release(&self) {
        *self.held.lock().await = None;
    }

    /// Waits until the case may continue.
    pub async fn acquire(&self) {
        let mut held = self.held.lock().await;
        if let (Some(permits), None) = (&self.permits, &*held) {
            // The semaphore is never closed.
            *held = permits.clone().acquire_owned().await.ok();
        }
    }
}

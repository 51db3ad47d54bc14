//! Restarts a service in this process before the same requests as `check --persistent` does.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use lookback_client::fault::Shutdown;
use lookback_client::wrapper::{Pending, Wrapper};
use lookback_client::{RawAnswer, Request, Target};
use lookback_launch::unproved::UnprovedChanges;

/// It serves one case.
pub struct Restarted {
    service: Arc<dyn Target>,
    unproved: Mutex<UnprovedChanges>,
    was_restarted: AtomicBool,
}

impl Restarted {
    pub fn new(service: Arc<dyn Target>) -> Self {
        Self { service, unproved: Mutex::default(), was_restarted: AtomicBool::new(false) }
    }
}

impl Wrapper for Restarted {
    fn inner(&self) -> &dyn Target {
        &*self.service
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        Box::pin(async move {
            let unproved = *self.unproved.lock().unwrap();
            let was_restarted = self.was_restarted.load(Ordering::Relaxed);
            if unproved.need_restart_before(request.operation.name(), was_restarted) {
                let restart = self.service.stop_and_start(Shutdown::Kill).unwrap();
                restart.await.unwrap();
                *self.unproved.lock().unwrap() = UnprovedChanges::default();
                self.was_restarted.store(true, Ordering::Relaxed);
            }
            self.unproved.lock().unwrap().note_call(request.operation.name());
            self.service.call(request).await
        })
    }
}

lookback_client::target_from_wrapper!(Restarted);

//! Brings posted faults, and those of a scenario, to the jobs that backup plans start.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use lookback_faults::Plan;
use lookback_reference::JobFaults;

use super::State;
use crate::scenario::Session;

/// The server shares them with its model.
#[derive(Debug, Default)]
pub(super) struct FaultSources {
    plan: Mutex<Plan>,
    pub session: OnceLock<Arc<Session>>,
}

impl FaultSources {
    pub fn plan(&self) -> MutexGuard<'_, Plan> {
        self.plan.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl JobFaults for FaultSources {
    fn fails(&self, operation: &str, series: &str) -> bool {
        // Both count every job.
        let is_posted = self.plan().fails_next_job(operation);
        self.session.get().is_some_and(|it| it.fails_job(operation, series)) || is_posted
    }
}

impl State {
    /// Runs the jobs of the past, so that a change of the faults does not reach back to them.
    pub(super) async fn settle_jobs(&self) {
        let mut model = self.scheduler.lock().await;
        if let Some(session) = self.session.as_ref().filter(|it| it.has_plans()) {
            session.add_elapsed_time(&mut model);
        }
        model.run_due_jobs();
    }
}

//! Stops an instance permanently, and logs an incident if the service aborts while it shuts down.

use std::sync::{Arc, Weak};
use std::time::Duration;

use lookback_command::is_interrupted;
use lookback_reporting::incidents::IncidentLog;
use tokio::time::{Instant, sleep};

use super::recipe::Running;
use super::{History, Instance, POLL_INTERVAL, lock};

/// How long a service may be silent after Ctrl-C. One that answers gets its whole clean-up.
const SILENCE_AFTER_INTERRUPT_MAX: Duration = Duration::from_secs(3);

impl Running {
    /// Stops the process unless it has ended, and waits for that.
    pub(super) fn stop(mut self, incidents: &IncidentLog) {
        // Whoever interrupts Lookback may signal the service too, and a crash has its own entry.
        if let Some(abort) = self.process.stop()
            && self.crash.is_none()
            && !is_interrupted()
        {
            incidents.add(abort);
        }
    }
}

impl History {
    /// Stops the instances that are in use, and waits for those that were dropped.
    pub(in crate::started) async fn stop_all(&self) {
        let instances = self.instances();
        futures::future::join_all(instances.iter().map(|it| async {
            it.look_for_crash().await;
            it.stop().await;
        }))
        .await;
        let stops = std::mem::take(&mut *lock(&self.stops));
        futures::future::join_all(stops).await;
    }
}

impl Instance {
    /// Stops the process, and waits for its end.
    pub async fn stop(&self) {
        if let Some(running) = self.take_process() {
            let incidents = self.history.incidents.clone();
            let _ = tokio::task::spawn_blocking(move || running.stop(&incidents)).await;
        }
    }

    fn take_process(&self) -> Option<Running> {
        self.log_crash();
        let running = lock(&self.running).take();
        self.recipe.link.close_connections();
        running
    }

    /// After Ctrl-C, stops the instance once it has fallen silent. That ends every request to it, each of which a
    /// frozen service would hold until its time limit.
    pub(super) fn stop_if_silent_after_interrupt(self: &Arc<Self>) {
        let weak = Arc::downgrade(self);
        tokio::spawn(async move {
            if let Some(instance) = until_silent(&weak).await {
                let _ = instance.failed_start.set("interrupted".to_owned());
                instance.recipe.link.give_up(SILENCE_AFTER_INTERRUPT_MAX);
                instance.stop().await;
            }
        });
    }
}

/// `None` if the instance is dropped first.
async fn until_silent(weak: &Weak<Instance>) -> Option<Arc<Instance>> {
    loop {
        sleep(4 * POLL_INTERVAL).await;
        let instance = weak.upgrade()?;
        let is_running = instance.process_id().is_some();
        let mut silent_since = lock(&instance.silent_since);
        // Without a process, a restart is under way, which has its own time limit.
        if !is_interrupted() || !is_running {
            *silent_since = None;
        } else if silent_since.get_or_insert_with(Instant::now).elapsed() > SILENCE_AFTER_INTERRUPT_MAX {
            return Some(instance.clone());
        }
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        let (running, clock) = (self.take_process(), self.recipe.clock.take());
        // A service may take seconds to stop, which must not delay the cases on other instances. The runtime waits for
        // it.
        if let (Some(running), Ok(runtime)) = (running, tokio::runtime::Handle::try_current()) {
            let incidents = self.history.incidents.clone();
            let stop = runtime.spawn_blocking(move || {
                running.stop(&incidents);
                drop(clock);
            });
            let mut stops = lock(&self.history.stops);
            stops.retain(|it| !it.is_finished());
            stops.push(stop);
        }
    }
}

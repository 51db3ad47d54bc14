//! Counts requests in flight, so that the end of a run can wait for them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::task::JoinHandle;

use crate::Unreachable;

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The number of requests in flight.
#[derive(Debug, Default)]
pub struct InFlight(Arc<AtomicUsize>);

/// Counts a request as in flight until dropped, so a cancelled request is released too.
#[derive(Debug)]
#[must_use]
pub struct InFlightGuard(Arc<AtomicUsize>);

impl InFlight {
    /// Counts one more request.
    pub fn enter(&self) -> InFlightGuard {
        self.0.fetch_add(1, Ordering::SeqCst);
        InFlightGuard(Arc::clone(&self.0))
    }

    /// How many requests are in flight.
    pub fn count(&self) -> usize {
        self.0.load(Ordering::SeqCst)
    }

    /// Waits until no request is in flight, for at most `limit`.
    pub async fn wait_until_idle(&self, limit: Duration) {
        let idle = async {
            while self.count() > 0 {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        let _ = tokio::time::timeout(limit, idle).await;
    }
}

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

/// The result of a call that has a task of its own. A panic there is Lookback's defect, and must not pass for a broken
/// connection.
pub(crate) async fn response_of<T>(call: JoinHandle<Result<T, Unreachable>>) -> Result<T, Unreachable> {
    call.await.unwrap_or_else(|error| match error.try_into_panic() {
        Ok(panic) => std::panic::resume_unwind(panic),
        Err(cancelled) => Err(Unreachable::Broken(cancelled.to_string())),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_wait_ends_at_its_limit_or_with_the_last_request() {
        let in_flight = InFlight::default();
        let guard = in_flight.enter();
        in_flight.wait_until_idle(Duration::from_millis(1)).await;
        assert_eq!(in_flight.count(), 1);
        tokio::spawn(async move { drop(guard) });
        in_flight.wait_until_idle(Duration::from_secs(60)).await;
        assert_eq!(in_flight.count(), 0);
    }
}

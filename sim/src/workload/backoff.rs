//! Exponential backoff for polling.

use crate::runtime;

const INITIAL_INTERVAL_US: i64 = 100_000;
const INTERVAL_US_MAX: i64 = 2_000_000;

/// Polling intervals that grow by a quarter each time.
#[derive(Debug)]
pub struct Backoff {
    next_us: i64,
}

impl Backoff {
    /// Starts with the shortest interval.
    pub fn new() -> Self {
        Self { next_us: INITIAL_INTERVAL_US }
    }

    /// Waits until the next poll.
    pub async fn wait(&mut self) {
        let us = self.next_us;
        self.next_us = (us + us / 4).min(INTERVAL_US_MAX);
        runtime::sleep_us(us).await;
    }
}

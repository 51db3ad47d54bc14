//! Released method names that have been replaced. The former type names are in `lookback_runner`, where they were released.

use std::time::{Duration, Instant};

use crate::clock::MovableClock;
use crate::http::HttpClient;
use crate::pace::Pacer;
use crate::{Caller, RateLimitedTarget, Unreachable};

impl HttpClient {
    /// A new client. It works for any URL.
    #[deprecated(note = "use `HttpClient::default`")]
    pub fn new(_url: &str) -> Self {
        Self::default()
    }
}

impl MovableClock {
    /// The former name of `self_test`.
    #[deprecated(note = "use `self_test`")]
    pub async fn rehearse(&self) -> Result<(), Unreachable> {
        self.self_test().await
    }
}

impl RateLimitedTarget {
    /// The former name of `wait_until_idle`.
    #[deprecated(note = "use `wait_until_idle`")]
    pub async fn quiet(&self, limit: Duration) {
        self.wait_until_idle(limit).await
    }
}

impl Pacer {
    /// The former name of `reserve`.
    #[deprecated(note = "use `reserve`")]
    pub fn turn(&self, caller: Caller, operation: &str, now: Instant) -> Duration {
        self.reserve(caller, operation, now)
    }

    /// The former name of `delay_until`.
    #[deprecated(note = "use `delay_until`")]
    pub fn hold(&self, caller: Caller, operation: &str, until: Instant) {
        self.delay_until(caller, operation, until)
    }
}

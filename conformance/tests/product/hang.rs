//! The time limit of every wait in a test.

use std::time::{Duration, Instant};

/// Ends a wait that would last for ever. No machine is so slow that it matters otherwise.
pub const HANG_LIMIT: Duration = Duration::from_secs(900);

/// Polls until `condition` holds.
#[track_caller]
pub fn wait_until(mut condition: impl FnMut() -> bool) {
    let started = Instant::now();
    while !condition() {
        assert!(started.elapsed() < HANG_LIMIT, "the condition never holds");
        std::thread::sleep(Duration::from_millis(20));
    }
}

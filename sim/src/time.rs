//! Time and tasks of the simulated world, for stores that do not use madsim's own.

use std::future::Future;

use crate::runtime;

pub use crate::runtime::EPOCH_US;

/// The simulated time, without clock skew, in microseconds since the Unix epoch.
pub fn now_us() -> i64 {
    runtime::now_us()
}

/// Sleeps for `us` microseconds of simulated time, unaffected by clock skew.
pub async fn sleep_us(us: i64) {
    runtime::sleep_us(us).await;
}

/// Starts a task. It ends with the run.
pub fn spawn(future: impl Future<Output = ()> + 'static) {
    runtime::spawn(future);
}

//! The interface between the HTTP layer and the model, the in-memory DynamoDB implementation.

use lookback_reference::{Answer, Caller, Service};

/// Serves operations, one at a time.
pub trait Backend: Send + 'static {
    /// Responds to one request at `now_us` (microseconds since the Unix epoch; it may repeat and never
    /// goes back). `target` is the X-Amz-Target header as received, `body` the raw bytes.
    fn answer(&mut self, now_us: i64, caller: &Caller, target: Option<&str>, body: &[u8]) -> Answer;

    /// The next instant after `now_us` at which something that is pending (CREATING, DELETING, ...) changes
    /// by itself, or `None` if nothing is pending. With `--clock auto`, a poll makes the clock jump there.
    fn next_due(&self, now_us: i64) -> Option<i64>;

    /// The underlying reference model, if there is one. The server uses it to write export files, read import files and
    /// do background work.
    fn files(&mut self) -> Option<&mut Service> {
        None
    }
}

impl Backend for Service {
    fn answer(&mut self, now_us: i64, caller: &Caller, target: Option<&str>, body: &[u8]) -> Answer {
        Service::answer(self, now_us, caller, target, body)
    }

    fn next_due(&self, now_us: i64) -> Option<i64> {
        Service::next_due(self, now_us)
    }

    fn files(&mut self) -> Option<&mut Service> {
        Some(self)
    }
}

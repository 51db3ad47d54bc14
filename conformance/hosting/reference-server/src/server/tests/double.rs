//! A test double for the model. It echoes requests, except for these made-up operations: `Empty` (no body), `Refuse`
//! (HTTP 400), `Panic`, `Nonsense` (an invalid status code), `Slow` (blocks on a gate) and `Begin` (starts work that is
//! due later).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};

use lookback_reference::{Answer, Caller};
use serde_json::json;

use crate::server::backend::Backend;

/// How long the work that `Begin` starts stays pending, in microseconds.
pub const PENDING_US: i64 = 50_000;

/// Blocks `Slow` operations until it is opened. Holds the number of started operations and whether the gate is open.
#[derive(Clone, Default)]
pub struct Gate(Arc<(AtomicU32, AtomicBool)>);

impl Gate {
    /// The number of `Slow` operations that have started.
    pub fn started_count(&self) -> u32 {
        self.0.0.load(Ordering::SeqCst)
    }

    /// Waits until `count` operations have started.
    pub async fn wait_until_started(&self, count: u32) {
        while self.started_count() < count {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    /// Unblocks all operations.
    pub fn open(&self) {
        self.0.1.store(true, Ordering::SeqCst);
    }

    /// Blocks until the gate opens. Returns false on a timeout.
    fn wait(&self) -> bool {
        self.0.0.fetch_add(1, Ordering::SeqCst);
        let started_at = Instant::now();
        while !self.0.1.load(Ordering::SeqCst) {
            if started_at.elapsed() > super::HANG_LIMIT {
                return false;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        true
    }
}

/// A test double for the model, which echoes requests.
#[derive(Default)]
pub struct Double {
    pub gate: Gate,
    /// When the work started by `Begin` is due.
    due_at_us: Option<i64>,
}

impl Backend for Double {
    fn answer(&mut self, now_us: i64, caller: &Caller, target: Option<&str>, body: &[u8]) -> Answer {
        let operation = target.and_then(|target| target.strip_prefix("DynamoDB_20120810."));
        let answer =
            |status, body: serde_json::Value| Answer { status, body: body.to_string().into_bytes(), clause: None };
        match operation {
            Some("Empty") => Answer { status: 200, body: Vec::new(), clause: None },
            Some("Refuse") => answer(400, json!({"__type": "x#ValidationException", "message": "no"})),
            Some("Panic") => panic!("the Panic operation always panics"),
            Some("Nonsense") => Answer { status: 7, body: Vec::new(), clause: None },
            Some("Slow") => answer(200, json!({ "gate_opened": self.gate.wait() })),
            Some("Begin") => {
                self.due_at_us = Some(now_us + PENDING_US);
                answer(200, json!({}))
            }
            _ => answer(
                200,
                json!({
                    "now_us": now_us,
                    "account": caller.account,
                    "region": caller.region,
                    "target": target,
                    "bytes": body.len(),
                    "pending": self.next_due(now_us).is_some(),
                }),
            ),
        }
    }

    fn next_due(&self, now_us: i64) -> Option<i64> {
        self.due_at_us.filter(|due_us| *due_us > now_us)
    }
}

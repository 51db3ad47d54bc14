//! Polls the target until a table or backup reaches a state. A movable clock allows longer waits than a real one.
//!
//! A clock is *movable* if the run can advance it, so that waiting takes almost no real time.

use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_protocol::time::SECOND_US;
use serde_json::{Value, json};

use super::{AdminError, Driver};
use lookback_runner::run::Answer;

/// The first and the longest polling interval on a real clock, in seconds.
const POLL_INTERVALS_REAL_S: (f64, f64) = (0.25, 5.0);
/// The first and the longest polling interval on a movable clock, in seconds.
const POLL_INTERVALS_MOVABLE_S: (f64, f64) = (0.25, 20.0);
/// How long a new backup may be missing from responses on a real clock, in seconds. DynamoDB takes up to 10 s
/// (SYSTEM-BACKUP-001).
const VISIBILITY_TIMEOUT_REAL_S: i64 = 60;
/// Like [`VISIBILITY_TIMEOUT_REAL_S`], on a movable clock.
const VISIBILITY_TIMEOUT_MOVABLE_S: i64 = 600;

impl Driver {
    /// Fails once the deadline has passed or the run is over.
    pub(super) fn check_deadline(&self, operation: &str) -> Result<(), AdminError> {
        let time = &self.caller.time;
        if time.is_stopped() || time.now_us() >= self.deadline_us.load(Ordering::Relaxed) {
            return Err(AdminError::Inconclusive(format!(
                "{operation}: not done in time"
            )));
        }
        Ok(())
    }

    /// The time by which DescribeBackup and ListBackups must return a backup that exists now, on the recorder's clock.
    pub(super) fn visibility_deadline_us(&self) -> i64 {
        let time = &self.caller.time;
        let timeout_s = if time.is_movable() {
            VISIBILITY_TIMEOUT_MOVABLE_S
        } else {
            VISIBILITY_TIMEOUT_REAL_S
        };
        time.now_us() + timeout_s * SECOND_US
    }

    /// Polls until `try_finish` returns a value. Fails if the operation is unsupported, the deadline passes or the run stops.
    pub(super) async fn poll<T>(
        &self,
        operation: &str,
        body: &Value,
        mut try_finish: impl FnMut(Result<&Answer, &AdminError>) -> Option<T>,
    ) -> Result<T, AdminError> {
        let time = &self.caller.time;
        let (mut pause_s, pause_s_max) = if time.is_movable() {
            POLL_INTERVALS_MOVABLE_S
        } else {
            POLL_INTERVALS_REAL_S
        };
        loop {
            let answer = self.request_unrecorded(operation, body).await;
            if let Some(found) = try_finish(answer.as_ref()) {
                return Ok(found);
            }
            if let Err(failure @ AdminError::Unsupported(_)) = answer {
                return Err(failure);
            }
            self.check_deadline(operation)?;
            time.sleep(Duration::from_secs_f64(pause_s)).await;
            pause_s = (pause_s * 1.5).min(pause_s_max);
        }
    }

    /// Waits until a table and its global indexes are ACTIVE, and returns its description.
    pub(super) async fn wait_until_active(&self, table: &str) -> Result<Value, AdminError> {
        let body = json!({ "TableName": table });
        self.poll("DescribeTable", &body, |answer| {
            let table = answer.ok()?.at("/Table")?;
            let status = table.get("TableStatus").and_then(Value::as_str);
            let global_indexes = table
                .get("GlobalSecondaryIndexes")
                .and_then(Value::as_array);
            let is_active = |index: &Value| {
                let status = index.get("IndexStatus").and_then(Value::as_str);
                status.is_none_or(|status| status == "ACTIVE")
            };
            let are_indexes_active =
                global_indexes.is_none_or(|indexes| indexes.iter().all(is_active));
            (status == Some("ACTIVE") && are_indexes_active).then(|| table.clone())
        })
        .await
    }

    /// Waits until a table is gone.
    pub(super) async fn wait_until_deleted(&self, table: &str) -> Result<(), AdminError> {
        let body = json!({ "TableName": table });
        self.poll("DescribeTable", &body, |answer| match answer {
            Err(error) if error.is_rejection("ResourceNotFoundException") => Some(()),
            _ => None,
        })
        .await
    }
}

//! Estimates the offset between the database server's clock and the local clock that timestamps the recorded calls.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use lookback_workload::estimate::{ClockReading, Estimator};
use lookback_workload::recorder::Recorder;
use lookback_workload::time::Time;
use tokio_postgres::Client;

use crate::store::connect;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Uses `clock_timestamp()`, because `now()` is the start of the transaction.
const CURRENT_TIME_QUERY: &str = "SELECT (extract(epoch FROM clock_timestamp()) * 1000000)::bigint";

/// An estimate of the server's clock.
#[derive(Debug, Default)]
pub struct Clock(Mutex<Estimator>);

impl Clock {
    /// Polls the server's clock until the run stops.
    pub async fn watch(&self, url: &str, recorder: &Recorder, time: &Time) {
        let mut client = None;
        while !time.is_stopped() {
            if client.as_ref().is_none_or(Client::is_closed) {
                client = connect(url).await.ok();
            }
            if let Some(client) = &client {
                self.ask(client, recorder, time).await;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Reads the server's clock once and updates the estimate. Returns false if the query fails.
    pub async fn ask(&self, client: &Client, recorder: &Recorder, time: &Time) -> bool {
        let called_us = time.now_us();
        let Ok(row) = client.query_one(CURRENT_TIME_QUERY, &[]).await else {
            return false;
        };
        let reading = ClockReading {
            called_us,
            returned_us: time.now_us(),
            // The time that the server reported.
            told_us: row.get(0),
            unit_us: 1,
            // Unlike a backup's creation time, this reading is not itself under test.
            doubted: false,
        };
        let mut estimator = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(bounds) = estimator.add(time.real_us(), reading) {
            recorder.estimate(bounds);
        }
        true
    }

    /// Converts the recorder's time to the server's, in microseconds since the Unix epoch.
    pub(crate) fn on_server_us(&self, at_us: i64, time: &Time) -> Option<i64> {
        let mut estimator = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (low_us, high_us) = estimator.bounds(time.real_us())?;
        Some(at_us + low_us + (high_us - low_us) / 2)
    }
}

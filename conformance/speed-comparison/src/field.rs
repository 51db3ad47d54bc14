//! The services of a comparison, each with its tables and connections.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::call::{Caller, Failure};
use crate::item;
use crate::load::{self, Pool};
use crate::service::Service;
use crate::wire;
use crate::work::{BATCH, fill};

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::Player;

/// How long a table may take to become ACTIVE, or to disappear after its deletion.
const TIMEOUT: Duration = Duration::from_secs(20);
/// The interval between status polls.
pub const POLL: Duration = Duration::from_millis(2);
/// The number of connections that fill a table.
const FILL_CONNECTIONS: usize = 8;

/// A service under comparison, with the tables created in it.
#[derive(Debug)]
pub struct Participant {
    /// The service.
    pub service: Service,
    /// The connections that generate load.
    pub pool: Pool,
    /// A separate connection for setup calls and individually timed operations.
    pub caller: Caller,
    /// Whether point-in-time recovery was enabled successfully on this service.
    pub recovers: bool,
    /// Maps the intended item count of each table to the number actually written, which is lower if filling timed out.
    pub sizes: BTreeMap<usize, usize>,
    /// Why filling a table failed, by its intended item count.
    pub(crate) fill_failures: BTreeMap<usize, Failure>,
    /// The operations that timed out, with the number of connections at which they did.
    pub(crate) timed_out_workloads: BTreeMap<&'static str, usize>,
    /// The prefix of its table names.
    prefix: String,
    /// The tables to delete at the end.
    tables: Vec<String>,
}

impl Participant {
    /// A participant without tables.
    pub fn new(service: Service, prefix: &str) -> Self {
        Self {
            caller: Caller::new(&service),
            service,
            pool: Pool::default(),
            recovers: false,
            sizes: BTreeMap::new(),
            fill_failures: BTreeMap::new(),
            timed_out_workloads: BTreeMap::new(),
            prefix: prefix.to_owned(),
            tables: Vec::new(),
        }
    }

    /// The full name of a table: `name` with this run's prefix.
    pub fn table(&self, name: &str) -> String {
        format!("{}-{name}", self.prefix)
    }

    /// Creates a table and waits until it is ACTIVE.
    ///
    /// # Errors
    /// The creation fails or times out.
    pub async fn create(&mut self, name: &str) -> Result<(), Failure> {
        let name = self.table(name);
        self.caller.call("CreateTable", &item::table(&name)).await?;
        self.track_table(&name);
        self.wait_until_active(&name).await
    }

    /// Registers a table for deletion at the end.
    pub fn track_table(&mut self, name: &str) {
        self.tables.push(name.to_owned());
    }

    /// Waits until a table is ACTIVE.
    ///
    /// # Errors
    /// The wait times out, or DescribeTable fails.
    pub async fn wait_until_active(&mut self, name: &str) -> Result<(), Failure> {
        let started = Instant::now();
        loop {
            let body = json!({"TableName": name});
            let description = self.caller.call("DescribeTable", &body).await?;
            match description
                .pointer("/Table/TableStatus")
                .and_then(|value| value.as_str())
            {
                Some("ACTIVE") => return Ok(()),
                status if started.elapsed() > TIMEOUT => {
                    let status = status.unwrap_or("without a status").to_owned();
                    let waited_s = TIMEOUT.as_secs();
                    return Err(Failure::Other(format!(
                        "the table is {status} after {waited_s} s"
                    )));
                }
                _ => tokio::time::sleep(POLL).await,
            }
        }
    }

    /// Writes the items numbered `from..to`, and returns how many were written. Stops early once the time `limit` has passed.
    /// `version` is stored in each item, so that overwriting an item changes it.
    ///
    /// # Errors
    /// A write failed.
    pub async fn fill(
        &mut self,
        name: &str,
        (from, to): (usize, usize),
        version: usize,
        limit: Duration,
    ) -> Result<usize, Failure> {
        /// Bounds the memory of prepared requests.
        const PREPARED_BATCHES_MAX: usize = 64;
        let (name, host) = (self.table(name), self.service.host());
        let started = Instant::now();
        let mut next_item = from;
        while next_item < to && started.elapsed() < limit {
            let end = to.min(next_item + PREPARED_BATCHES_MAX * BATCH);
            let batches = (next_item..end).step_by(BATCH);
            // `fill` builds one BatchWriteItem request of `BATCH` items.
            let bodies = batches.map(|first| fill(&name, first, version).to_string());
            let requests: Vec<Vec<u8>> = bodies
                .map(|body| wire::operation(&host, "BatchWriteItem", body.as_bytes()))
                .collect();
            load::once(&self.service, &mut self.pool, &requests, FILL_CONNECTIONS)
                .await
                .map_err(|error| Failure::Other(format!("BatchWriteItem: {error}")))?;
            next_item = end;
        }
        Ok(next_item - from)
    }

    /// Switches point-in-time recovery on.
    ///
    /// # Errors
    /// The service does not enable it.
    pub async fn enable_recovery(&mut self, name: &str) -> Result<(), Failure> {
        let specification = json!({"PointInTimeRecoveryEnabled": true});
        let body = json!({"TableName": self.table(name), "PointInTimeRecoverySpecification": specification});
        let updated = self.caller.call("UpdateContinuousBackups", &body).await?;
        let status_pointer = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/PointInTimeRecoveryStatus";
        match updated
            .pointer(status_pointer)
            .and_then(|value| value.as_str())
        {
            Some("ENABLED") => {
                self.recovers = true;
                Ok(())
            }
            _ => Err(Failure::Other("recovery stays off".to_owned())),
        }
    }

    /// Deletes a table, ignoring errors.
    pub async fn delete(&mut self, name: &str) {
        let _ = self
            .caller
            .call("DeleteTable", &json!({"TableName": name}))
            .await;
        self.tables.retain(|table| table != name);
    }

    /// Waits until a table is no longer there, so that its name can be used again. Any failure of DescribeTable ends the
    /// wait, and so does a timeout; neither is reported.
    pub async fn wait_until_deleted(&mut self, name: &str) {
        let started = Instant::now();
        while started.elapsed() < TIMEOUT {
            let body = json!({"TableName": name});
            if self.caller.call("DescribeTable", &body).await.is_err() {
                return;
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Deletes the remaining tables, unless the service is about to be stopped anyway.
    pub async fn clean_up(&mut self) {
        if self.service.process.is_none() {
            for name in std::mem::take(&mut self.tables) {
                self.delete(&name).await;
            }
        }
    }
}

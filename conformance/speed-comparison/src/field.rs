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

/// How long a table may take to become ACTIVE.
const PATIENCE: Duration = Duration::from_secs(20);
/// How often a status is asked for.
pub const POLL: Duration = Duration::from_millis(2);
/// Connections that fill a table.
const FILLERS: usize = 8;

/// One service with what was made in it.
#[derive(Debug)]
pub struct Player {
    /// The service.
    pub service: Service,
    /// Its connections.
    pub pool: Pool,
    /// For single calls.
    pub caller: Caller,
    /// Whether it has point-in-time recovery.
    pub recovers: bool,
    /// How many items each table holds that was to have so many.
    pub sizes: BTreeMap<usize, usize>,
    /// The operations that it answered too late, with the number of connections at which it did.
    pub(crate) overloaded: BTreeMap<&'static str, usize>,
    /// What its tables' names begin with.
    prefix: String,
    /// The tables that are there.
    tables: Vec<String>,
}

impl Player {
    /// A service that holds nothing of this comparison yet.
    pub fn new(service: Service, prefix: &str) -> Self {
        Self {
            caller: Caller::new(&service),
            service,
            pool: Pool::default(),
            recovers: false,
            sizes: BTreeMap::new(),
            overloaded: BTreeMap::new(),
            prefix: prefix.to_owned(),
            tables: Vec::new(),
        }
    }

    /// The full name of a table.
    pub fn table(&self, name: &str) -> String {
        format!("{}-{name}", self.prefix)
    }

    /// Makes a table and waits until it can be used.
    ///
    /// # Errors
    /// It was not made.
    pub async fn create(&mut self, name: &str) -> Result<(), Failure> {
        let name = self.table(name);
        self.caller.call("CreateTable", &item::table(&name)).await?;
        self.made(&name);
        self.active(&name).await
    }

    /// There is a table more, to be deleted at the end.
    pub fn made(&mut self, name: &str) {
        self.tables.push(name.to_owned());
    }

    /// Waits until a table is ACTIVE.
    ///
    /// # Errors
    /// It takes too long, or cannot be described.
    pub async fn active(&mut self, name: &str) -> Result<(), Failure> {
        let asked = Instant::now();
        loop {
            let body = json!({"TableName": name});
            let described = self.caller.call("DescribeTable", &body).await?;
            match described
                .pointer("/Table/TableStatus")
                .and_then(|it| it.as_str())
            {
                Some("ACTIVE") => return Ok(()),
                status if asked.elapsed() > PATIENCE => {
                    let status = status.unwrap_or("without a status").to_owned();
                    let waited_s = PATIENCE.as_secs();
                    return Err(Failure::Other(format!(
                        "the table is {status} after {waited_s} s"
                    )));
                }
                _ => tokio::time::sleep(POLL).await,
            }
        }
    }

    /// Writes the items from `from` up to `to` into a table, for as long as `limit` at most; gives how many were written.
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
        /// How many batches are made at once: they take memory.
        const MADE: usize = 64;
        let (name, host) = (self.table(name), self.service.host());
        let begun = Instant::now();
        let mut at = from;
        while at < to && begun.elapsed() < limit {
            let end = to.min(at + MADE * BATCH);
            let batches = (at..end).step_by(BATCH);
            let bodies = batches.map(|at| fill(&name, at, version).to_string());
            let requests: Vec<Vec<u8>> = bodies
                .map(|body| wire::operation(&host, "BatchWriteItem", body.as_bytes()))
                .collect();
            load::once(&self.service, &mut self.pool, &requests, FILLERS)
                .await
                .map_err(|why| Failure::Other(format!("BatchWriteItem: {why}")))?;
            at = end;
        }
        Ok(at - from)
    }

    /// Switches point-in-time recovery on.
    ///
    /// # Errors
    /// The service does not do so.
    pub async fn recover(&mut self, name: &str) -> Result<(), Failure> {
        let specification = json!({"PointInTimeRecoveryEnabled": true});
        let body = json!({"TableName": self.table(name), "PointInTimeRecoverySpecification": specification});
        let updated = self.caller.call("UpdateContinuousBackups", &body).await?;
        let status = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/PointInTimeRecoveryStatus";
        match updated.pointer(status).and_then(|it| it.as_str()) {
            Some("ENABLED") => {
                self.recovers = true;
                Ok(())
            }
            _ => Err(Failure::Other("recovery stays off".to_owned())),
        }
    }

    /// Deletes a table; whether it was there does not matter.
    pub async fn delete(&mut self, name: &str) {
        let _ = self
            .caller
            .call("DeleteTable", &json!({"TableName": name}))
            .await;
        self.tables.retain(|table| table != name);
    }

    /// Waits until a table is no longer there, so that its name can be used again.
    pub async fn gone(&mut self, name: &str) {
        let asked = Instant::now();
        while asked.elapsed() < PATIENCE {
            let body = json!({"TableName": name});
            if self.caller.call("DescribeTable", &body).await.is_err() {
                return;
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Deletes what is left in a service that goes on running.
    pub async fn leave(&mut self) {
        if self.service.process.is_none() {
            for name in std::mem::take(&mut self.tables) {
                self.delete(&name).await;
            }
        }
    }
}

//! A [`Participant`] is one service in a benchmark, with its connections and the tables that the benchmark creates,
//! fills and deletes there.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use lookback_account::names::clock_rules;
use lookback_client::clock::shared::ClockUse;
use lookback_client::endpoint::Endpoint;
use lookback_client::ledger::{Ledger, Resource};
use lookback_client::retry::Backoff;
use lookback_client::wait::Wait;
use lookback_client::{ConnectOptions, Identities, Request, Target as _};
use serde_json::{Value, json};

use crate::call::{Caller, Failure};
use crate::item;
use crate::load::{self, Pool};
use crate::service::Service;
use crate::wire;
use crate::work::{BATCH, fill};

/// How long a table, backup, restore or export may take.
const TIMEOUT: Duration = Duration::from_secs(20);
/// How long the clean-up waits for a table or backup that is still in use.
const CLEAN_UP_TIMEOUT: Duration = Duration::from_secs(600);
/// The access key that every request names. Emulators derive the account from it.
pub const ACCESS_KEY: &str = "lookback";
/// The interval between status polls.
pub(crate) const POLL: Duration = Duration::from_millis(2);
/// The number of connections that fill a table.
const FILL_CONNECTIONS: usize = 8;
/// How long it may take to fill a table that every service has to hold whole.
pub(crate) const SMALL_FILL_TIMEOUT: Duration = Duration::from_secs(60);

/// A service under comparison, with the tables created in it.
pub struct Participant {
    pub service: Service,
    /// The connections that generate load.
    pub pool: Pool,
    /// A separate connection for setup calls and individually timed operations.
    pub caller: Caller,
    /// Set by the first call of [`Self::endpoint`].
    endpoint: Option<Arc<Endpoint>>,
    /// Whether point-in-time recovery was enabled successfully on this service.
    pub recovers: bool,
    /// Maps the intended item count of each table to the number actually written, which is lower if filling timed out.
    pub sizes: BTreeMap<usize, usize>,
    /// Why filling a table failed, by its intended item count.
    pub(crate) fill_failures: BTreeMap<usize, Failure>,
    /// Why the table with an index is not ready.
    pub(crate) index_failure: Option<Failure>,
    /// The operations that timed out, with the number of connections at which they did.
    pub(crate) timed_out_workloads: BTreeMap<&'static str, usize>,
    /// The prefix of its table names.
    prefix: String,
    /// What to delete at the end.
    pub ledger: Ledger,
    /// The number of restores so far. Each has a name of its own, because an earlier one may still be running.
    pub(crate) restores: usize,
    /// The restored tables that may still be DELETING, the oldest first.
    pub(crate) deleting: VecDeque<String>,
    /// How many restored tables may be DELETING before a restore waits for the oldest to be gone.
    pub(crate) deleting_max: usize,
}

/// A wait in real time whose pauses are short enough for a measurement.
pub(crate) fn timed_wait() -> Wait {
    Wait::new(TIMEOUT).with_pauses(POLL, 0.0, POLL)
}

impl Participant {
    /// A participant without tables.
    pub fn new(service: Service, prefix: &str) -> Self {
        Self {
            caller: Caller::new(&service),
            service,
            pool: Pool::default(),
            endpoint: None,
            recovers: false,
            sizes: BTreeMap::new(),
            fill_failures: BTreeMap::new(),
            index_failure: None,
            timed_out_workloads: BTreeMap::new(),
            prefix: prefix.to_owned(),
            ledger: Ledger::new(prefix),
            restores: 0,
            deleting: VecDeque::new(),
            deleting_max: 0,
        }
    }

    /// A participant whose names begin with `run_prefix`.
    pub(crate) fn of_run(service: Service, run_prefix: &str) -> Self {
        // `lookback sweep` recognises a run's names by the number after the prefix.
        Self::new(service, &format!("{run_prefix}-0"))
    }

    /// Advances the clock, if the service offers that, because the latest restorable time lags by some minutes.
    pub(crate) async fn pass_the_lag(&mut self) {
        self.advance_clock(600).await;
    }

    /// Runs a slice of load on the connections of this participant.
    pub(crate) async fn run_load(&mut self, requests: &[Vec<u8>], connections: usize, time: Duration) -> load::Slice {
        load::run(&self.service, &mut self.pool, requests, connections, time).await
    }

    /// Does nothing if the service has no clock that may be moved.
    async fn advance_clock(&mut self, seconds: u64) {
        if let Ok(endpoint) = self.endpoint().await
            && endpoint.describe().movable_clock
        {
            let _ = endpoint.wait(Duration::from_secs(seconds)).await;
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
        let definition = match name {
            item::INDEXED_TABLE => item::indexed_table,
            _ => item::table,
        };
        let name = self.table(name);
        self.call_creating("CreateTable", &definition(&name)).await?;
        // On a manual clock, the table would stay CREATING.
        self.advance_clock(30).await;
        self.wait_until_active(&name).await
    }

    /// Calls an operation that creates something. The clean-up ledger notes it first, because the call may fail or be
    /// cancelled.
    pub(crate) async fn call_creating(&mut self, operation: &str, body: &Value) -> Result<Value, Failure> {
        self.ledger.note(&Request::of(operation, body), None);
        self.caller.call(operation, body).await
    }

    /// Connects Lookback's general-purpose client to the service, for calls that are not timed.
    pub(crate) async fn endpoint(&mut self) -> Result<Arc<Endpoint>, Failure> {
        if let Some(endpoint) = &self.endpoint {
            return Ok(endpoint.clone());
        }
        let is_shared = self.service.process.is_none();
        let options = ConnectOptions {
            identities: Identities::new(ACCESS_KEY, ACCESS_KEY, "us-east-1"),
            clock_rules: is_shared.then(|| clock_rules(ClockUse::Measure)),
            ..ConnectOptions::default()
        };
        let url = format!("http://{}", self.service.host());
        let connected = options.connect(&url, &self.service.name).await;
        let endpoint = connected.map_err(|error| Failure::Other(error.to_string()))?;
        Ok(self.endpoint.insert(Arc::new(endpoint)).clone())
    }

    /// Tries once to delete something. If that fails, it stays in the ledger for [`Self::clean_up`].
    pub(crate) async fn remove(&mut self, resource: &Resource) {
        if let Ok(endpoint) = self.endpoint().await {
            self.ledger.remove(&*endpoint, resource, &Backoff::default()).await;
        }
    }

    /// Waits until a table is ACTIVE.
    ///
    /// # Errors
    /// The wait times out, or DescribeTable fails.
    pub async fn wait_until_active(&mut self, name: &str) -> Result<(), Failure> {
        let body = json!({"TableName": name});
        let poll = ("DescribeTable", &body, "/Table/TableStatus");
        crate::artefacts::wait_for_status(&mut self.caller, poll, "ACTIVE").await
    }

    /// Writes the items numbered `from..to`, and returns how many were written. Stops early once the time `limit` has
    /// passed. `version` is stored in each item, so that overwriting an item changes it.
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
            let bodies = batches.map(|first| fill(&name, first, version).to_string());
            let requests: Vec<Vec<u8>> =
                bodies.map(|body| wire::operation(&host, "BatchWriteItem", body.as_bytes())).collect();
            load::once(&self.service, &mut self.pool, &requests, FILL_CONNECTIONS)
                .await
                .map_err(|error| Failure::Other(format!("BatchWriteItem: {error}")))?;
            next_item = end;
        }
        Ok(next_item - from)
    }

    /// Writes all items of a table, or fails.
    pub(crate) async fn fill_whole(&mut self, name: &str, size: usize) -> Result<(), Failure> {
        match self.fill(name, (0, size), 0, SMALL_FILL_TIMEOUT).await? {
            items if items == size => Ok(()),
            items => Err(Failure::Other(format!(
                "only {items} of {size} items were written in {} s",
                SMALL_FILL_TIMEOUT.as_secs()
            ))),
        }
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
        match updated.pointer(status_pointer).and_then(|value| value.as_str()) {
            Some("ENABLED") => {
                self.recovers = true;
                Ok(())
            }
            _ => Err(Failure::Other("recovery stays off".to_owned())),
        }
    }

    /// Deletes a table of this run. If that fails, [`Self::clean_up`] tries again.
    pub async fn delete(&mut self, name: &str) {
        self.remove(&table(name)).await;
    }

    /// Waits until a table is no longer there, so that its deletion does not slow the next measurement. Any failure of
    /// DescribeTable ends the wait, and so does a timeout.
    pub async fn wait_until_deleted(&mut self, name: &str) {
        let (body, mut wait) = (json!({"TableName": name}), timed_wait());
        while self.caller.call("DescribeTable", &body).await.is_ok() && wait.sleep().await.is_ok() {}
    }

    /// Deletes what the run has created, unless the service is about to be stopped anyway, and prints what is left.
    pub async fn clean_up(&mut self) {
        if self.service.process.is_some() {
            return;
        }
        let leftovers = match self.endpoint().await {
            Ok(endpoint) => {
                let (mut wait, backoff) = (Wait::new(CLEAN_UP_TIMEOUT), Backoff::default());
                self.ledger.clean_up(&*endpoint, &mut wait, &backoff, |_| {}).await.leftovers()
            }
            Err(why) => self.ledger.remaining().map(|it| format!("{it}: {why}")).collect(),
        };
        for line in leftovers {
            lookback_command::print_diagnostic(&format!("left: {line}"));
        }
    }
}

fn table(name: &str) -> Resource {
    Resource::Table(Default::default(), name.to_owned())
}

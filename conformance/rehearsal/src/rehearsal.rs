//! [`Rehearsal`], the handle to an in-process DynamoDB model that SDK clients connect to.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use aws_sdk_dynamodb::config::{
    self, BehaviorVersion, Credentials, Region, SharedAsyncSleep, StalledStreamProtectionConfig,
};
use aws_sdk_dynamodb::{Client, Config};
use aws_smithy_async::rt::sleep::AsyncSleep;
use aws_smithy_async::time::SharedTimeSource;
use aws_smithy_runtime::client::retries::RetryPartition;
use lookback_faults::{Call, Fault, Rule, When};
use lookback_reference::Choices;

use crate::backend::Backend;
use crate::clock::to_system_time;
use crate::connector::http_client;
use crate::seeding::SeedSdkRng;
use crate::setup::Setup;
use crate::transcript::Exchange;

const ACCOUNT: &str = "111122223333";
const REGION: &str = "us-east-1";

/// An isolated service with its clock, for any number of clients. Clones share the service and the clock.
#[derive(Clone, Debug)]
pub struct Rehearsal {
    backend: Arc<Backend>,
}

impl Default for Rehearsal {
    fn default() -> Self {
        Self::new()
    }
}

impl Rehearsal {
    /// A service with short delays, whose backups hold the exact state at the time of the request ([`Choices::exact`]).
    pub fn new() -> Self {
        Setup::default().begin()
    }

    /// A service that uses `choices` wherever DynamoDB's documentation allows several behaviours.
    pub fn with(choices: Choices) -> Self {
        Setup::default().choices(choices).begin()
    }

    /// A builder for setting the clock, the start time, throttling and recording.
    pub fn setup() -> Setup {
        Setup::default()
    }

    pub(crate) fn from_backend(backend: Arc<Backend>) -> Self {
        Self { backend }
    }

    /// A client of account 111122223333 in us-east-1.
    pub fn client(&self) -> Client {
        self.client_of(ACCOUNT, REGION)
    }

    /// A client for an account and region. Each pair has separate tables and backups. If `account` is not twelve
    /// digits, it is treated as an access key and hashed to an account id.
    pub fn client_of(&self, account: &str, region: &str) -> Client {
        let credentials = Credentials::new(account, "rehearsal", None, None, "rehearsal");
        let config = Config::builder()
            .behavior_version(BehaviorVersion::latest())
            .credentials_provider(credentials)
            .region(Region::new(region.to_owned()));
        Client::from_conf(self.bind(config).build())
    }

    /// Connects an SDK configuration to this rehearsal. Sets the connector, timer, time source and retry quota, and
    /// seeds the SDK's randomness. Keeps the region, credentials (the access key selects the account), retries,
    /// timeouts and interceptors.
    pub fn bind(&self, config: config::Builder) -> config::Builder {
        config
            .http_client(http_client(Arc::clone(&self.backend)))
            .sleep_impl(SharedAsyncSleep::new(self.backend.time.clone()))
            .time_source(SharedTimeSource::new(self.backend.time.clone()))
            // By default, the SDK's retry quota is shared by all clients of a process.
            .retry_partition(RetryPartition::custom("rehearsal").build())
            .interceptor(SeedSdkRng(Arc::clone(&self.backend)))
            .stalled_stream_protection(StalledStreamProtectionConfig::disabled())
    }

    /// The service's current time.
    pub fn now(&self) -> SystemTime {
        to_system_time(self.backend.time.now_us())
    }

    /// Advances the time, at most to the end of the year 9998. With [`Clock::own`](crate::Clock::own), this wakes the
    /// tasks that are due. With other clocks, the time that the service and the SDK read moves, but sleeping tasks wake
    /// no earlier.
    pub fn advance(&self, duration: Duration) {
        self.backend.time.advance(duration);
    }

    /// Sleeps on the rehearsal's clock, for example between polls.
    pub async fn sleep(&self, duration: Duration) {
        self.backend.time.sleep(duration).await;
    }

    /// Injects a fault into the `nth` call of an operation such as `PutItem`, where 1 is the next. Retries count as
    /// calls.
    pub fn fail_nth(&self, operation: &str, nth: u64, fault: Fault) {
        self.backend.state().faults.add(Rule { operation: Some(operation.to_owned()), when: When::Nth(nth), fault });
    }

    /// Lets `hook` choose a fault for each later call. It runs while the service is locked, so it must not use this
    /// rehearsal.
    pub fn fail_when(&self, hook: impl FnMut(&Call<'_>) -> Option<Fault> + Send + 'static) {
        self.backend.state().faults.hook(hook);
    }

    /// The number of calls so far, including lost requests.
    pub fn calls(&self) -> u64 {
        self.backend.state().calls
    }

    /// All requests and responses so far. Empty unless [recording](Setup::recorded) is enabled.
    pub fn transcript(&self) -> Vec<Exchange> {
        self.backend.state().transcript.clone().unwrap_or_default()
    }
}

//! A stand-in for DynamoDB: the reference model, in real time until a test speeds up its clock.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use lookback_client::credentials::{Credentials, SharedCredentialsProvider};
use lookback_client::endpoint::Endpoint;
use lookback_client::{Caller as ClientCaller, Request, Target};
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_reference::{Answer, Choices, Service, Settings, Throttling};
use lookback_reference_server::server::Running as RunningServer;
use lookback_runner::run::Answer as ClientAnswer;
use serde_json::{Value, json};

use crate::all::stand_in::command::{CommandOutput, Running};
use crate::hang::HANG_LIMIT;
use crate::hooks::modified_backend::{Call, ModifiedBackend};

/// The factor of the accelerated clock: a restore of 200 s takes half a second.
const SPEEDUP: i64 = 400;
/// With [`Throttling::Observed`], every n-th request is throttled if its operation is rate-limited, regardless of the
/// rate.
const THROTTLE_EVERY: u64 = 9;

/// The state shared between the service and the test.
#[derive(Default)]
struct Shared {
    requests: AtomicU64,
    throttled: AtomicU64,
    restores: AtomicU64,
    accelerated: AtomicBool,
}

/// The state of the hook that adds periodic throttles to the model.
struct ThrottlingModel {
    throttles_periodically: bool,
    shared: Arc<Shared>,
    /// The last request's time on the server's real clock, and on the model's possibly accelerated one.
    last_us: (i64, i64),
}

impl ThrottlingModel {
    /// Converts the server's clock into the model's time, which may run faster.
    fn now_us(&mut self, clock_us: i64) -> i64 {
        let speed = if self.shared.accelerated.load(Ordering::SeqCst) { SPEEDUP } else { 1 };
        let elapsed_us = (clock_us - self.last_us.0).max(0) * speed;
        self.last_us = (clock_us, self.last_us.1 + elapsed_us);
        self.last_us.1
    }

    fn answer(&mut self, mut call: Call<'_>) -> Answer {
        call.now_us = self.now_us(call.now_us);
        let number = self.shared.requests.fetch_add(1, Ordering::SeqCst);
        let operation = call.operation;
        let answer =
            if self.throttles_periodically && number.is_multiple_of(THROTTLE_EVERY) && may_be_throttled(operation) {
                Answer::of_error(&ServiceError::new(ErrorCode::ThrottlingException, "Rate exceeded"))
            } else {
                call.forward()
            };
        if String::from_utf8_lossy(&answer.body).contains("Rate exceeded") {
            self.shared.throttled.fetch_add(1, Ordering::SeqCst);
        }
        if operation.contains("RestoreTableFromBackup") && answer.status == 200 {
            self.shared.restores.fetch_add(1, Ordering::SeqCst);
        }
        answer
    }
}

fn may_be_throttled(operation: &str) -> bool {
    ["Backup", "Tags", "TagResource", "UntagResource", "TimeToLive", "RestoreTable"]
        .iter()
        .any(|name_fragment| operation.contains(name_fragment))
}

/// A reference server that substitutes for DynamoDB in tests of `--aws`.
pub struct StandIn {
    server: RunningServer,
    shared: Arc<Shared>,
}

impl StandIn {
    /// Starts a server with the timing recorded on real DynamoDB, where a restore takes 200 seconds.
    pub async fn start(throttling: Throttling) -> Self {
        let shared = Arc::new(Shared::default());
        let start_us = 1_790_000_000_000_000;
        let choices = Choices::typical();
        let model = Service::new(Settings { choices, throttling });
        let mut hook = ThrottlingModel {
            throttles_periodically: throttling == Throttling::Observed,
            shared: shared.clone(),
            last_us: (start_us, start_us),
        };
        let backend = ModifiedBackend::new(model, move |call| hook.answer(call));
        assert_eq!(Choices::typical().typical_restore_us, 200_000_000);
        // Background work would reach the model with the server's time, which is not accelerated.
        let server = backend.serve_without_background_work(Some(start_us)).await;
        Self { server, shared }
    }

    pub fn url(&self) -> String {
        self.server.url()
    }

    /// Accelerates the service's clock from now on.
    pub fn speed_up(&self) {
        self.shared.accelerated.store(true, Ordering::SeqCst);
    }

    /// The number of requests received.
    pub fn requests(&self) -> u64 {
        self.shared.requests.load(Ordering::SeqCst)
    }

    /// The number of requests that were throttled.
    pub fn throttled(&self) -> u64 {
        self.shared.throttled.load(Ordering::SeqCst)
    }

    /// Waits until the given number of requests has been received.
    pub async fn wait_for_requests(&self, requests: u64, running: &mut Running) {
        self.wait_until(running, || self.requests() >= requests).await;
    }

    /// Waits until a table is being restored.
    pub async fn wait_until_restoring(&self, running: &mut Running) {
        self.wait_until(running, || self.shared.restores.load(Ordering::SeqCst) > 0).await;
    }

    async fn wait_until(&self, running: &mut Running, condition: impl Fn() -> bool) {
        let started = Instant::now();
        while !condition() {
            assert!(!running.has_exited(), "the run ended after {} requests", self.requests());
            assert!(started.elapsed() < HANG_LIMIT, "timed out after {} requests", self.requests());
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    fn endpoint(&self) -> Endpoint {
        let keys = Credentials::new("111122223333", "x", None, None, "test");
        let keys = SharedCredentialsProvider::new(keys);
        Endpoint::aws(keys, "us-east-1", Some(&self.url()))
    }

    /// Creates a table and returns its name.
    pub async fn create_table(&self, name: &str) -> String {
        let body = json!({
            "TableName": name,
            "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
            "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
        });
        let answer = send(&self.endpoint(), ClientCaller::Own, "CreateTable", &body).await;
        assert!(answer.is_ok(), "{}", answer.outline());
        name.to_owned()
    }

    /// Asserts that a command has left no resources behind.
    pub async fn assert_no_leftovers(&self, output: &CommandOutput) {
        assert_eq!(self.leftovers().await, Vec::<String>::new(), "{}", output.text);
    }

    /// Every table and USER backup, in both regions that cases use.
    pub async fn leftovers(&self) -> Vec<String> {
        let endpoint = self.endpoint();
        let mut leftovers = Vec::new();
        for caller in [ClientCaller::Own, ClientCaller::OtherRegion] {
            for name in list(&endpoint, caller, "ListTables", "TableNames").await {
                let name = json!({ "TableName": name });
                let table = send(&endpoint, caller, "DescribeTable", &name).await;
                let status = table.at("/Table/TableStatus").and_then(Value::as_str);
                let name = name["TableName"].as_str().unwrap();
                leftovers.push(format!("{name} {}", status.unwrap_or("GONE")));
            }
            let backups = list(&endpoint, caller, "ListBackups", "BackupSummaries").await;
            leftovers.extend(backups.iter().map(|it| it["BackupArn"].to_string()));
        }
        leftovers
    }
}

/// The elements that a List operation returns. ListBackups defaults to USER backups.
async fn list(target: &dyn Target, caller: ClientCaller, operation: &str, member: &str) -> Vec<Value> {
    let listed = send(target, caller, operation, &json!({})).await;
    let listed = listed.at(&format!("/{member}")).and_then(Value::as_array);
    listed.unwrap().clone()
}

async fn send(target: &dyn Target, caller: ClientCaller, operation: &str, body: &Value) -> ClientAnswer {
    let request = Request { caller, ..Request::of(operation, body) };
    loop {
        let answer = ClientAnswer::new(target.call(&request).await.unwrap());
        if !answer.is_throttle() {
            return answer;
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
}

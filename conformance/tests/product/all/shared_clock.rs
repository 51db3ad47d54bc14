//! The clock of an `--endpoint` is moved only if nothing of others could expire, and a run stops if someone else moves
//! it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use lookback_case_format::case::TableSpec;
use lookback_client::endpoint::Endpoint;
use lookback_client::{Identities, Request, Target as _};
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running, Server};
use serde_json::{Value, json};

use crate::hooks::proxy::{self, Incoming, relay};
use crate::program::{CommandOutput, lookback};

const LONG_CASE: &str = "check --case system-backup/gone-after-36-days";
const TESTS: [&str; 3] =
    [LONG_CASE, "explore --focus recovery --steps 5 --small-data", "soak --seconds 30 --clients 1 --profile steady"];

/// Another user of a server.
struct User(Endpoint);

impl User {
    async fn of(server: &Running, access_key: &str, region: &str) -> Self {
        let identities = Identities::new(access_key, "x", region);
        Self(Endpoint::connect(&server.url(), "", identities, None).await.unwrap())
    }

    async fn call(&self, operation: &str, body: &Value) -> Value {
        let answer = self.0.call(&Request::of(operation, body)).await.unwrap();
        assert_eq!(answer.status, 200, "{operation}");
        serde_json::from_slice(&answer.body).unwrap()
    }

    async fn pass(&self, seconds: u64) {
        self.0.wait(Duration::from_secs(seconds)).await.unwrap();
    }

    /// Creates the table `mine`, and applies these operations to it.
    async fn create(&self, operations: &[&str]) {
        let table: TableSpec = serde_json::from_value(json!({})).unwrap();
        self.call("CreateTable", &table.create_body("mine")).await;
        let body = json!({
            "TableName": "mine",
            "BackupName": "mine",
            "TimeToLiveSpecification": { "Enabled": true, "AttributeName": "until" },
            "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true },
        });
        for operation in operations {
            self.pass(60).await;
            self.call(operation, &body).await;
        }
        self.pass(600).await;
    }
}

fn config(clock: ClockKind) -> Config {
    Config { clock, ..Config::default() }
}

async fn run(server: &Running, line: &str) -> CommandOutput {
    run_at(&server.url(), line).await
}

async fn run_at(url: &str, line: &str) -> CommandOutput {
    let line = format!("{line} --endpoint {url}");
    let run = move || lookback(&Vec::from_iter(line.split(' ')));
    tokio::task::spawn_blocking(run).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_test_leaves_the_clock_alone_where_something_could_expire() {
    let recovery = "UpdateContinuousBackups";
    for (access_key, region, operations, named) in [
        ("111122223333", "us-east-1", &["UpdateTimeToLive"][..], "the items of the table mine"),
        ("alice", "us-east-1", &[recovery], "the history of the table mine"),
        ("111122223333", "eu-north-1", &[recovery, "DeleteTable"], "the backup mine"),
    ] {
        let server = Server::start(config(ClockKind::Manual)).await.unwrap();
        let user = User::of(&server, access_key, region).await;
        user.create(operations).await;
        let before_s = user.0.now().await.unwrap();
        for line in TESTS {
            let output = run(&server, line).await;
            assert_eq!(output.status, Some(2), "{line}: {}", output.err);
            assert!(output.err.contains(named), "{line}: {}", output.err);
        }
        assert_eq!(user.0.now().await.unwrap().to_bits(), before_s.to_bits());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_cannot_expire_and_what_runs_have_left_are_no_obstacle() {
    let server = Server::start(config(ClockKind::Auto)).await.unwrap();
    let user = User::of(&server, "111122223333", "us-east-1").await;
    user.create(&["CreateBackup"]).await;
    for line in ["check --case system-backup/deleting-the-table-makes-one", LONG_CASE] {
        let output = run(&server, line).await;
        assert_eq!(output.status, Some(0), "{line}: {}", output.err);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_that_can_wait_in_real_time_does_so() {
    let server = Server::start(config(ClockKind::Manual)).await.unwrap();
    let user = User::of(&server, "111122223333", "us-east-1").await;
    user.create(&["UpdateContinuousBackups", "UpdateTimeToLive"]).await;
    let before_s = user.0.now().await.unwrap();
    for (line, status) in [
        ("check --case wire/unknown-operation --lacks movable-clock", 0),
        ("drill --table mine --dry-run", 3),
        ("sweep", 0),
    ] {
        let output = run(&server, line).await;
        assert_eq!(output.status, Some(status), "{line}: {}", output.err);
    }
    assert_eq!(user.0.now().await.unwrap().to_bits(), before_s.to_bits());
}

/// What another user does before the first call of an operation.
struct Meanwhile {
    operation: &'static str,
    act: fn(&User) -> BoxFuture<'_, ()>,
    user: OnceLock<User>,
    has_acted: AtomicBool,
}

/// Runs a command through a proxy, beside a user whose table `mine` has the `setup`. Returns its output and that user.
async fn run_beside(
    line: &str,
    setup: Option<&[&str]>,
    (operation, act): (&'static str, fn(&User) -> BoxFuture<'_, ()>),
) -> (CommandOutput, Arc<Meanwhile>, Running) {
    let state = Arc::new(Meanwhile { operation, act, user: OnceLock::new(), has_acted: AtomicBool::new(false) });
    let hook = |state: Arc<Meanwhile>, incoming: Incoming| async move {
        if incoming.operation() == Some(state.operation) && !state.has_acted.swap(true, Ordering::SeqCst) {
            (state.act)(state.user.get().unwrap()).await;
        }
        relay(incoming.forward(incoming.headers()).await.unwrap())
    };
    let (server, url) = proxy::start(config(ClockKind::Real), state.clone(), hook).await;
    let user = User::of(&server, "111122223333", "us-east-1").await;
    if let Some(operations) = setup {
        user.create(operations).await;
    }
    assert!(state.user.set(user).is_ok());
    (run_at(&url, line).await, state, server)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_stops_and_cleans_up_if_someone_else_moves_the_clock() {
    let recovery = Some(&["UpdateContinuousBackups"][..]);
    for (line, setup, operation) in [
        ("check --case system-backup/there-after-34-days", None, "UpdateContinuousBackups"),
        (TESTS[1], None, "PutItem"),
        (TESTS[2], None, "PutItem"),
        ("bench --only CreateBackup --minutes 0.001", None, "BatchWriteItem"),
        ("drill --table mine", recovery, "RestoreTableToPointInTime"),
    ] {
        let act: fn(&User) -> BoxFuture<'_, ()> = |user| Box::pin(user.pass(3 * 86_400));
        let (output, state, _server) = run_beside(line, setup, (operation, act)).await;
        assert_eq!(output.status, Some(2), "{line}: {}{}", output.out, output.err);
        assert!(output.err.contains("someone else has moved"), "{line}: {}", output.err);
        assert!(!output.out.contains("FAIL"), "{line}: {}", output.out);
        let user = state.user.get().unwrap();
        user.pass(600).await;
        let tables = user.call("ListTables", &json!({})).await.to_string();
        assert!(!tables.contains("lb-"), "{line}: {tables}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_that_appears_during_a_run_is_spared_too() {
    // It is created without a move of the clock, which would stop the run by itself.
    let act: fn(&User) -> BoxFuture<'_, ()> = |user| {
        Box::pin(async {
            let table: TableSpec = serde_json::from_value(json!({})).unwrap();
            user.call("CreateTable", &table.create_body("mine")).await;
            let expiry = json!({ "TableName": "mine", "TimeToLiveSpecification": { "Enabled": true, "AttributeName": "until" } });
            let request = Request::of("UpdateTimeToLive", &expiry);
            while user.0.call(&request).await.unwrap().status != 200 {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        })
    };
    let (output, ..) = run_beside(LONG_CASE, None, ("UpdateContinuousBackups", act)).await;
    assert_eq!(output.status, Some(2), "{}{}", output.out, output.err);
    assert!(output.err.contains("the items of the table mine"), "{}", output.err);
}

//! `lookback drill --aws --bucket` as a process: its permissions, signals and expiring credentials.

use lookback_client::clock::{self, MovableClock};
use lookback_client::endpoint::Endpoint;
use lookback_client::{Answer, Request, Target};
use lookback_reference::Settings;
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::all::stand_in::command::{CommandOutput, Running};
use crate::all::stand_in::gateway::{ACCOUNT, Gateway, PausedRequest};
use crate::all::stand_in::policy;
use crate::hang::HANG_LIMIT;
use crate::hooks::proxy::edit_json;

/// The command line of every drill in these tests.
pub const DRILL: &str = "drill --table orders --bucket drills";

pub const DENIED: &str =
    "User: drill is not authorized to perform this with an explicit deny in a service control policy";

fn is_of_copy(body: &Value) -> bool {
    body["TableName"].as_str().is_some_and(|name| name.contains("-drill-"))
}

/// An account with the table `orders` and the bucket `drills`, as in the IAM policy of docs/policies/drill-policy.json.
pub struct Account {
    pub gateway: Gateway,
    pub clock: MovableClock,
}

impl Account {
    pub async fn start() -> Self {
        let gateway = Gateway::start("eu-west-1", Settings::default()).await;
        let clock = MovableClock::probe(&(gateway.server.url() + clock::PATH)).await;
        let account = Self { gateway, clock: clock.unwrap() };
        let table = json!({
            "TableName": "orders",
            "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{ "AttributeName": "id", "AttributeType": "S" }],
            "KeySchema": [{ "AttributeName": "id", "KeyType": "HASH" }],
        });
        let recovery = json!({
            "TableName": "orders",
            "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true },
        });
        let item = json!({ "TableName": "orders", "Item": { "id": { "S": "1" } } });
        for (operation, body) in [("CreateTable", table), ("UpdateContinuousBackups", recovery), ("PutItem", item)] {
            account.call(operation, &body).await;
            account.clock.advance(3_600.0).await.unwrap();
        }
        let client = account.client();
        client.buckets().unwrap().create("drills").await.unwrap();
        account
    }

    /// A client that bypasses the gateway and its log.
    fn client(&self) -> Endpoint {
        self.gateway.client(&self.gateway.server.url())
    }

    pub async fn call(&self, operation: &str, body: &Value) -> Answer {
        let request = Request::of(operation, body);
        let answer = Answer::new(self.client().call(&request).await.unwrap());
        assert!(answer.is_ok(), "{}", answer.outline());
        answer
    }

    pub async fn drill(&self, options: &str) -> CommandOutput {
        let mut output = self.gateway.lookback(&format!("{DRILL} {options}")).wait_for_exit().await;
        output.text = Vec::from_iter(output.text.split_whitespace()).join(" ");
        output
    }

    /// Adds members to the descriptions of the source table and of the copy.
    pub fn describe_with(&self, source: Value, copy: Value) {
        self.gateway.after(move |operation, body, answer| {
            if operation == "DescribeTable" && answer.status == 200 {
                let members = if is_of_copy(body) { &copy } else { &source };
                edit_json(answer, |it| {
                    it["Table"].as_object_mut().unwrap().extend(members.as_object().unwrap().clone())
                });
            }
        });
    }

    /// The bodies of the requests whose operation starts with `start`.
    pub fn requests(&self, start: &str) -> Vec<Value> {
        let calls = self.gateway.log().calls.clone();
        calls.into_iter().filter(|it| it.0.starts_with(start)).map(|it| it.1).collect()
    }

    /// An instant half an hour ago, in seconds.
    pub async fn earlier_s(&self) -> u64 {
        self.clock.now().await.unwrap() as u64 - 1_800
    }

    /// Starts a drill with further options, and returns once the gateway has paused its first request for `operation`.
    pub async fn start_drill_paused_at(&self, options: &str, operation: &'static str) -> (Running, PausedRequest) {
        let arrived = self.gateway.pause(operation);
        let running = self.gateway.lookback(&format!("{DRILL} {options}")).start();
        let request = timeout(HANG_LIMIT, arrived).await;
        (running, request.unwrap().unwrap())
    }

    /// The number of tables other than the source, and of objects in the bucket.
    pub async fn leftovers(&self) -> (usize, usize) {
        let listed = self.call("ListTables", &json!({})).await;
        let tables = listed.at("/TableNames").unwrap().as_array().unwrap();
        assert!(tables.contains(&json!("orders")));
        let client = self.client();
        let objects = client.buckets().unwrap().list("drills", "").await.unwrap();
        (tables.len() - 1, objects.len())
    }

    /// Asserts that no restored table or export file is left, and that the documented policy has allowed every request.
    pub async fn assert_clean(&self) {
        assert_eq!(self.leftovers().await, (0, 0));
        assert_eq!(policy::denied_by_drill_policy(&self.gateway.log().accesses), []);
    }

    /// Asserts that a drill has left a table and files, and that the command which it printed deletes them.
    async fn assert_printed_cleanup_works(&self, drill: &CommandOutput) {
        let (tables, objects) = self.leftovers().await;
        assert!(tables == 1 && objects > 0, "{}", drill.text);
        let mut lines = drill.text.lines();
        let arguments = lines.find_map(|line| line.split_once("clean up with: lookback "));
        let arguments = Vec::from_iter(arguments.unwrap().1.split(' '));
        let mut sweep = crate::all::stand_in::command::isolated_lookback(&arguments);
        sweep.env("AWS_ACCESS_KEY_ID", ACCOUNT);
        sweep.wait_for_exit().await.assert_exit(0, &["0 left"]);
        self.assert_clean().await;
    }
}

#[tokio::test]
async fn a_drill_passes_within_the_documented_policy() {
    let account = Account::start().await;
    let output = account.gateway.lookback(DRILL).wait_for_exit().await;
    output.assert_exit(0, &["equals the export of the same instant"]);
    account.assert_clean().await;
}

#[tokio::test]
async fn a_drill_cleans_up_with_closed_output_and_after_a_hang_up() {
    let account = Account::start().await;
    // Under `nohup`, which the tests inherit, a hang-up changes nothing.
    for (signal, statuses) in [(Some("INT"), [130, 130]), (None, [0, 0]), (Some("HUP"), [130, 0])] {
        let (drill, paused_scan) = account.start_drill_paused_at("", "Scan").await;
        let status = drill.exit_status_unheard(signal, || drop(paused_scan)).await;
        assert!(status.is_some_and(|it| statuses.contains(&it)), "{signal:?}: {status:?}");
        account.assert_clean().await;
    }
}

#[tokio::test]
async fn one_interrupt_does_not_stop_the_clean_up() {
    let account = Account::start().await;
    let (mut drill, paused_deletion) = account.start_drill_paused_at("--no-preflight", "DeleteTable").await;
    drill.signal("INT");
    drill.wait_for_stderr("interrupted: cleaning up").await;
    drop(paused_deletion);
    drill.wait_for_exit().await.assert_exit(130, &["created is deleted"]);
    account.assert_clean().await;
}

#[tokio::test]
async fn a_second_interrupt_stops_the_clean_up_and_says_what_is_left() {
    let account = Account::start().await;
    let (mut drill, _paused_deletion) = account.start_drill_paused_at("--no-preflight", "DeleteTable").await;
    drill.signal("INT");
    drill.wait_for_stderr("interrupted: cleaning up").await;
    drill.signal("INT");
    let output = drill.wait_for_exit().await;
    output.assert_exit(130, &["to delete what is left: lookback sweep --aws"]);
    assert_eq!(account.leftovers().await.0, 1);
}

#[tokio::test]
#[ignore = "a sweep watches the copy for 45 s; .ci/run full runs it"]
async fn the_printed_sweep_cleans_up_after_a_kill() {
    let account = Account::start().await;
    let (drill, _paused_lookup) = account.start_drill_paused_at("", "GetItem").await;
    drill.signal("KILL");
    account.assert_printed_cleanup_works(&drill.wait_for_exit().await).await;
}

#[tokio::test]
#[ignore = "a sweep watches the copy for 45 s; .ci/run full runs it"]
async fn the_printed_sweep_cleans_up_after_expired_credentials() {
    let account = Account::start().await;
    let (drill, paused_lookup) = account.start_drill_paused_at("", "GetItem").await;
    account.gateway.log().requests_per_token_max = Some(0);
    drop(paused_lookup);
    let output = drill.wait_for_exit().await;
    output.assert_exit(2, &["ExpiredToken", "to delete what is left"]);
    account.gateway.log().requests_per_token_max = None;
    account.assert_printed_cleanup_works(&output).await;
}

#[tokio::test]
async fn a_killed_or_interrupted_drill_is_resumed_with_its_copy_and_its_export() {
    let (account, folder) = (Account::start().await, tempfile::tempdir().unwrap());
    let file = folder.path().join("drill.json");
    let resume = format!("--resume {}", file.display());
    for (operation, signal) in [("ExportTableToPointInTime", "KILL"), ("Scan", "INT")] {
        let (drill, _paused) = account.start_drill_paused_at(&resume, operation).await;
        account.drill(&resume).await.assert_exit(2, &["another drill is using it"]);
        drill.signal(signal);
        let output = drill.wait_for_exit().await;
        assert!(!output.text.contains("panicked"), "{}", output.text);
        // A later write moves the latest restorable instant, which the resumed drill must not follow.
        account.call("PutItem", &json!({ "TableName": "orders", "Item": { "id": { "S": signal } } })).await;
        account.clock.advance(600.0).await.unwrap();
    }
    account
        .drill(&format!("{resume} --at {}", account.earlier_s().await))
        .await
        .assert_exit(2, &["is of another drill", "has not deleted the table lb-r"]);
    account.drill(&resume).await.assert_exit(0, &["the copy (1 item) equals"]);
    assert_eq!(account.requests("Restore").len(), 1);
    let exports = account.call("ListExports", &json!({})).await;
    assert_eq!(exports.at("/ExportSummaries").unwrap().as_array().unwrap().len(), 1);
    assert_eq!(folder.path().read_dir().unwrap().count(), 0);
    account.assert_clean().await;
}

#[tokio::test]
async fn a_failure_is_printed_and_written_before_the_clean_up_and_survives_a_kill_in_it() {
    let (account, folder) = (Account::start().await, tempfile::tempdir().unwrap());
    let [state, report] = ["state", "report"].map(|name| folder.path().join(name));
    let options = format!("--no-preflight --resume {} --json {}", state.display(), report.display());
    account.describe_with(json!({ "LocalSecondaryIndexes": [{ "IndexName": "lost" }] }), json!({}));
    let (drill, _paused) = account.start_drill_paused_at(&options, "DeleteTable").await;
    drill.signal("KILL");
    let output = drill.wait_for_exit().await;
    assert!(output.text.contains("FAILED"), "{}", output.text);
    let report = std::fs::read_to_string(report).unwrap();
    assert!(report.contains(r#""verdict": "failed""#), "{report}");
    account.describe_with(json!({}), json!({}));
    account.drill(&options).await.assert_exit(1, &["FAILED: schema"]);
    account.assert_clean().await;
}

#[tokio::test]
async fn a_sweep_deletes_a_kept_copy_only_by_its_name_and_before_it_searches_the_exports() {
    let account = Account::start().await;
    account.drill("--keep").await.assert_exit(0, &[]);
    let copy = account.requests("Restore")[0]["TargetTableName"].as_str().unwrap().to_owned();
    let arn = format!("arn:aws:dynamodb:eu-west-1:{ACCOUNT}:table/{copy}");
    // A heartbeat that is long past spares the sweep its watch.
    let tags = json!([{ "Key": "lookback-drill-heartbeat", "Value": "1" }]);
    account.call("TagResource", &json!({ "ResourceArn": arn, "Tags": tags })).await;
    let sweep = |options: &str| account.gateway.lookback(&format!("sweep --older-than 0s {options}")).wait_for_exit();
    sweep("").await.assert_exit(0, &["ran with --keep", "0 deleted"]);
    assert_eq!(account.leftovers().await.0, 1);

    account.gateway.after(|operation, _, answer| {
        let old = json!({ "ExportArn": "arn:aws:dynamodb:eu-west-1:1:table/events/export/01767225600000-0a1b2c3d" });
        if operation == "ListExports" {
            edit_json(answer, |it| it["ExportSummaries"].as_array_mut().unwrap().extend(vec![old; 20]));
        }
    });
    account.gateway.log().calls.clear();
    sweep(&format!("--prefix {copy}")).await.assert_exit(0, &["2 deleted, 0 left"]);
    let calls = account.gateway.log().calls.clone();
    let first = |operation: &str| calls.iter().position(|it| it.0 == operation).unwrap();
    assert!(first("DeleteTable") < first("ListExports"));
    assert!(account.requests("DescribeExport").iter().all(|it| !it.to_string().contains("events")));
    account.assert_clean().await;
}

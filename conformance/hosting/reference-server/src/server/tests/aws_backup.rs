//! AWS Backup over HTTP. "Rule N" cites `corpus/aws-backup.md`.

use std::num::NonZeroUsize;

use lookback_faults::{Fault, PlacedFault};
use lookback_reference::{Choices, Settings};
use serde_json::{Value, json};

use super::client::{Client, RawResponse, authorization, operation, request, round_trip};
use super::notes;
use crate::scenario::{Mark, Scenario, Session};
use crate::server::clock::ClockKind;
use crate::server::{Accounts, Config, Running, Server, new_service};

const ORDERS: &str = "arn:aws:dynamodb:us-east-1:111122223333:table/orders";
const DAY_S: u32 = 86_400;

struct Shop(Running);

fn rest(line: &str, body: &Value) -> Vec<u8> {
    let signed = authorization("k", "us-east-1").replace("dynamodb", "backup");
    let body = if body.is_null() { String::new() } else { body.to_string() };
    request(line, &[("authorization", &signed)], body.as_bytes())
}

fn backup_job() -> Value {
    json!({"BackupVaultName": "main", "ResourceArn": ORDERS, "IamRoleArn": "role"})
}

fn encoded(arn: &str) -> String {
    arn.replace(':', "%3A").replace('/', "%2F")
}

impl Shop {
    /// The vault `main`, and the table `orders` with three items, of which a restore copies one at a time.
    async fn open(choices: Choices, clock: ClockKind) -> Self {
        let accounts = Accounts { single_account: true, ..Accounts::default() };
        let config = Config { clock, accounts, ..Config::default() };
        let service = new_service(Settings { choices, ..Settings::default() });
        let service = Box::new(service.with_items_per_step(NonZeroUsize::MIN));
        Self::on(Server::start_with(config, service).await.unwrap()).await
    }

    async fn on(server: Running) -> Self {
        let shop = Self(server);
        let table = json!({
            "TableName": "orders", "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        });
        shop.dynamodb("CreateTable", table).await;
        shop.advance(60).await;
        for id in ["a", "b", "c"] {
            shop.dynamodb("PutItem", json!({"TableName": "orders", "Item": {"id": {"S": id}}})).await;
        }
        shop.advance(61).await;
        shop.ok("PUT /backup-vaults/main", Value::Null).await;
        shop
    }

    async fn dynamodb(&self, name: &str, input: Value) -> Value {
        round_trip(self.0.addr(), &operation(name, input.to_string().as_bytes())).await.json()
    }

    async fn advance(&self, seconds: u32) {
        self.ok("POST /_lookback/clock", json!({"advance_s": seconds})).await;
    }

    async fn fault(&self, operation: &str, kind: &str) {
        self.ok("POST /_lookback/faults", json!([{"operation": operation, "nth": 1, "kind": kind}])).await;
    }

    async fn send(&self, line: &str, body: Value) -> RawResponse {
        round_trip(self.0.addr(), &rest(line, &body)).await
    }

    async fn ok(&self, line: &str, body: Value) -> Value {
        let response = self.send(line, body).await;
        assert_eq!(response.status, 200, "{line}: {}", response.text());
        response.json()
    }

    /// Declares a daily plan with a copy, which first fires in 12 hours.
    async fn plan(&self, name: &str, resource: &str) -> String {
        let now = self.ok("GET /_lookback/clock", Value::Null).await;
        let hour = (now["now"].as_f64().unwrap() as u64 / 3_600 + 12) % 24;
        let rule = json!({
            "RuleName": "daily", "TargetBackupVaultName": "main", "ScheduleExpression": format!("cron(0 {hour} * * ? *)"),
            "CopyActions": [{"DestinationBackupVaultArn": "arn:aws:backup:us-east-1:111122223333:backup-vault:main"}],
        });
        let plan = json!({"BackupPlan": {"BackupPlanName": name, "Rules": [rule]}});
        let plan = self.ok("PUT /backup/plans", plan).await;
        let path = format!("/backup/plans/{}", plan["BackupPlanId"].as_str().unwrap());
        let selection =
            json!({"BackupSelection": {"SelectionName": "all", "IamRoleArn": "role", "Resources": [resource]}});
        self.ok(&format!("PUT {path}/selections"), selection).await;
        path
    }

    /// The first letter of the state of each `Backup` or `Copy` job, oldest first.
    async fn states(&self, kind: &str) -> String {
        let line = format!("GET /{}-jobs/", kind.to_lowercase());
        let page = self.ok(&line, Value::Null).await;
        let jobs = page[format!("{kind}Jobs")].as_array().unwrap().iter().rev();
        jobs.map(|it| &it["State"].as_str().unwrap()[..1]).collect()
    }

    /// Starts a backup job, and returns the line that describes it and the ARN of its point.
    async fn back_up(&self) -> (String, String) {
        let started = self.ok("PUT /backup-jobs", backup_job()).await;
        let text = |member: &str| started[member].as_str().unwrap().to_owned();
        (format!("GET /backup-jobs/{}", text("BackupJobId")), text("RecoveryPointArn"))
    }
}

#[tokio::test]
async fn rule_1_a_point_is_found_by_its_encoded_arn_and_restored_whole() {
    let shop = Shop::open(Choices::exact(), ClockKind::Manual).await;
    let (_, point) = shop.back_up().await;
    shop.advance(1).await;
    for end in ["", "/", "/?maxResults=1"] {
        let line = format!("GET /resources/{}/recovery-points{end}", encoded(ORDERS));
        assert_eq!(shop.ok(&line, Value::Null).await["RecoveryPoints"][0]["RecoveryPointArn"], point);
    }
    let line = format!("GET /backup-vaults/main/recovery-points/{}", encoded(&point));
    assert_eq!(shop.ok(&line, Value::Null).await["ResourceArn"], ORDERS);
    let restore = json!({"RecoveryPointArn": point, "IamRoleArn": "role", "Metadata": {"targetTableName": "copy"}});
    let started = shop.ok("PUT /restore-jobs", restore).await;
    // The Scan is the first request after the job has started, and after it has ended.
    shop.advance(60).await;
    assert_eq!(shop.dynamodb("Scan", json!({"TableName": "copy"})).await["Count"], 3);
    let line = format!("PUT /restore-jobs/{}/validations", started["RestoreJobId"].as_str().unwrap());
    let mut client = Client::connect(shop.0.addr()).await;
    client.send(&rest(&line, &json!({"ValidationStatus": "SUCCESSFUL"}))).await;
    assert_eq!(client.receive().await.unwrap().status, 204);
}

#[tokio::test]
async fn rules_3_8_an_error_is_named_in_a_header_also_under_a_fault() {
    let shop = Shop::open(Choices::exact(), ClockKind::Manual).await;
    for (line, fault, status, name) in [
        ("GET /restore-jobs/1", "", 400, "ResourceNotFoundException"),
        ("GET /backup-vaults/absent", "", 403, "AccessDeniedException"),
        ("GET /backup-vaults/?maxResults=many", "", 400, "SerializationException"),
        ("GET /legal-holds/", "", 400, "UnknownOperationException"),
        ("GET /backup-vaults/", "throttle", 400, "ThrottlingException"),
        ("GET /backup-vaults/", "server_error", 500, "ServiceUnavailableException"),
    ] {
        if !fault.is_empty() {
            shop.fault("ListBackupVaults", fault).await;
        }
        let response = shop.send(line, Value::Null).await;
        assert_eq!((response.status, response.header("x-amzn-errortype")), (status, Some(name)));
        let body = response.json();
        assert!(body["Message"].is_string() && body.get("__type").is_none(), "{body}");
    }
}

#[tokio::test]
async fn faults_fail_a_job_lose_its_response_and_shorten_a_page() {
    let shop = Shop::open(Choices::exact(), ClockKind::Auto).await;
    shop.fault("StartBackupJob", "fail_job").await;
    let (job, _) = shop.back_up().await;
    assert_eq!(shop.ok(&job, Value::Null).await["State"], "FAILED");
    shop.fault("StartBackupJob", "lose_answer").await;
    let mut client = Client::connect(shop.0.addr()).await;
    client.send(&rest("PUT /backup-jobs", &backup_job())).await;
    assert!(client.receive().await.is_none());
    shop.fault("ListBackupJobs", "short_page").await;
    for count in [1, 2] {
        let page = shop.ok("GET /backup-jobs/", Value::Null).await;
        assert_eq!(page["BackupJobs"].as_array().unwrap().len(), count);
        assert_eq!(page["NextToken"].is_null(), count == 2);
    }
}

#[tokio::test]
async fn polls_take_the_automatic_clock_through_a_job_that_starts_hours_late() {
    let choices = Choices { takes_longest: true, ..Choices::adversarial(1) };
    let shop = Shop::open(choices, ClockKind::Auto).await;
    let (job, _) = shop.back_up().await;
    let mut polls = 1;
    while shop.ok(&job, Value::Null).await["State"] != "COMPLETED" {
        polls += 1;
        assert!(polls < 20);
    }
    assert!(polls >= 8, "a poll moves the clock by an hour at most, not {polls} polls by nine");
}

#[tokio::test]
async fn a_plan_fires_only_when_the_clock_is_moved_and_not_without_limit() {
    let shop = Shop::open(Choices::exact(), ClockKind::Auto).await;
    let copy = json!({"DestinationBackupVaultArn": "arn:aws:backup:us-east-1:111122223333:backup-vault:main"});
    let rule = json!({"RuleName": "hourly", "TargetBackupVaultName": "main", "ScheduleExpression": "cron(0 * * * ? *)", "CopyActions": vec![copy; 49]});
    let plan = shop.ok("PUT /backup/plans", json!({"BackupPlan": {"BackupPlanName": "often", "Rules": [rule]}})).await;
    let selection = json!({"BackupSelection": {"SelectionName": "all", "IamRoleArn": "role", "Resources": ["*"]}});
    shop.ok(&format!("PUT /backup/plans/{}/selections", plan["BackupPlanId"].as_str().unwrap()), selection).await;
    let tags = format!("/tags/{}", encoded(plan["BackupPlanArn"].as_str().unwrap()));
    shop.ok(&format!("POST {tags}"), json!({"Tags": {"team": "shop"}})).await;
    assert_eq!(shop.ok(&format!("GET {tags}/"), Value::Null).await["Tags"]["team"], "shop");
    let refused = shop.send("POST /_lookback/clock", json!({"advance_s": 2 * 365 * 86_400})).await;
    assert_eq!(refused.status, 400);
    assert!(refused.text().contains("more than 500000 jobs"), "{}", refused.text());
    for job_count in [0, 1] {
        let jobs = shop.ok("GET /backup-jobs/", Value::Null).await;
        assert_eq!(jobs["BackupJobs"].as_array().unwrap().len(), job_count);
        shop.advance(3_600).await;
    }
}

#[tokio::test]
async fn a_fault_fails_the_jobs_that_a_plan_starts_while_it_is_posted() {
    let shop = Shop::open(Choices::exact(), ClockKind::Manual).await;
    shop.plan("nightly", "*").await;
    shop.advance(DAY_S).await;
    let faults = json!([{"nth": 1, "kind": "throttle"}, {"rate": 1.0, "kind": "fail_job"}]);
    shop.ok("POST /_lookback/faults", faults.clone()).await;
    shop.advance(2 * DAY_S).await;
    let left = shop.ok("GET /_lookback/faults", Value::Null).await;
    assert_eq!(left["faults"][0], faults[0], "a job is no call");
    shop.ok("DELETE /_lookback/faults", Value::Null).await;
    assert_eq!(shop.states("Backup").await, "CFF");
    shop.fault("ScheduledCopyJob", "fail_job").await;
    shop.advance(2 * DAY_S).await;
    assert_eq!(shop.states("Copy").await, "CFC");
    let idle = json!([{"operation": "ScheduledBackupJob", "nth": 1, "kind": "throttle"}]);
    assert_eq!(shop.send("POST /_lookback/faults", idle).await.status, 400);
}

#[tokio::test]
async fn a_replay_counts_the_jobs_of_plans_apart_from_calls() {
    let mut scenario = Scenario::empty(1);
    for (operation, nth) in [("StartBackupJob", 1), ("ScheduledBackupJob", 2)] {
        scenario.faults.push(PlacedFault::new(operation, nth, Fault::FailJob));
    }
    let session = Session::replay(&scenario);
    let shop = Shop::on(session.serve(ClockKind::Manual).await.unwrap()).await;
    shop.plan("nightly", "*").await;
    shop.advance(3 * DAY_S).await;
    shop.back_up().await;
    assert_eq!(shop.states("Backup").await, "CFCF");
}

#[tokio::test]
async fn a_seed_fails_one_night_of_a_table_but_not_its_first_nor_one_of_a_set_up() {
    for set_up_days in [0, 3] {
        let mut failed_count = 0;
        for seed in 1..=5 {
            let session = Session::random(seed, &[]);
            session.mark(Mark::Stop);
            let shop = Shop::on(session.serve(ClockKind::Manual).await.unwrap()).await;
            shop.plan("nightly", "*").await;
            shop.advance(set_up_days * DAY_S).await;
            shop.ok("POST /_lookback/faults/start", Value::Null).await;
            shop.advance(5 * DAY_S).await;
            let mut faults = session.activity().scenario.faults;
            faults.retain(|it| it.operation == "ScheduledBackupJob");
            assert!(faults.len() <= 1, "{faults:?}");
            assert!(faults.iter().all(|it| it.nth > set_up_days.max(1).into()));
            failed_count += faults.len();
        }
        assert!(failed_count > 0);
    }
}

#[tokio::test]
async fn rule_68_the_notifications_of_a_vault_are_stored() {
    let shop = Shop::open(Choices::exact(), ClockKind::Manual).await;
    let line = |method| format!("{method} /backup-vaults/main/notification-configuration");
    let of = |topic, event| json!({"SNSTopicArn": topic, "BackupVaultEvents": [event]});
    let (topic, event) = ("arn:aws:sns:us-east-1:111122223333:alarms", "COPY_JOB_FAILED");
    shop.ok(&line("PUT"), of(topic, event)).await;
    assert_eq!(shop.send(&line("PUT"), of("alarms", event)).await.status, 400);
    let read = shop.ok(&line("GET"), Value::Null).await;
    assert_eq!(read["SNSTopicArn"], topic);
    assert_eq!(read["BackupVaultEvents"], json!([event]));
    for _ in 0..2 {
        shop.ok(&line("DELETE"), Value::Null).await;
    }
    let gone = shop.send(&line("GET"), Value::Null).await;
    assert_eq!(gone.header("x-amzn-errortype"), Some("ResourceNotFoundException"));
}

#[tokio::test]
async fn the_server_says_once_why_each_plan_has_left_no_point() {
    notes::collect();
    let shop = Shop::open(Choices::exact(), ClockKind::Manual).await;
    for number in 0..7 {
        shop.plan(&format!("{number}-idle"), "*").await;
    }
    let settings = json!({"ResourceTypeOptInPreference": {"DynamoDB": false}});
    shop.ok("PUT /account-settings", settings).await;
    for _ in 0..2 {
        shop.advance(2 * DAY_S).await;
        assert_eq!(notes::count("-idle fired, but its selections took no table"), 7);
        assert_eq!(notes::count("-idle left tables out, because us-east-1 has not opted in"), 7);
    }
    let rule =
        json!({"RuleName": "leap", "TargetBackupVaultName": "main", "ScheduleExpression": "cron(0 5 30 2 ? 2030)"});
    shop.ok("PUT /backup/plans", json!({"BackupPlan": {"BackupPlanName": "late", "Rules": [rule]}})).await;
    assert_eq!(notes::count("the rule leap of the plan late never fires"), 1);
}

#[tokio::test]
async fn rule_70_a_plan_previews_its_runs_and_its_versions_outlive_it() {
    let shop = Shop::open(Choices::exact(), ClockKind::Manual).await;
    let get = async |path: &str| shop.ok(&format!("GET {path}"), Value::Null).await;
    let rule = |hour| json!({"RuleName": format!("r{hour}"), "TargetBackupVaultName": "main", "ScheduleExpression": format!("cron(0 {hour} * * ? *)")});
    let plan = |name| json!({"BackupPlan": {"BackupPlanName": name, "Rules": [rule(0), rule(12)]}});
    let first = shop.ok("PUT /backup/plans", plan("first")).await;
    let path = format!("/backup/plans/{}", first["BackupPlanId"].as_str().unwrap());
    let runs = get(&format!("{path}?MaxScheduledRunsPreview=3")).await["ScheduledRunsPreview"].take();
    let time = |run: &Value| run["ExecutionTime"].as_f64().unwrap();
    let offsets = runs.as_array().unwrap().iter().map(|it| time(it) - time(&runs[0]));
    assert_eq!(Vec::from_iter(offsets), [0.0, 43_200.0, 86_400.0]);

    shop.ok(&format!("POST {path}"), plan("second")).await;
    let versions = get(&format!("{path}/versions/")).await["BackupPlanVersionsList"].take();
    assert_eq!([0, 1].map(|it| versions[it]["DeletionDate"].is_null()), [true, false]);
    shop.ok(&format!("DELETE {path}"), Value::Null).await;
    let old = get(&format!("{path}?versionId={}", first["VersionId"].as_str().unwrap())).await;
    assert_eq!(old["BackupPlan"]["BackupPlanName"], "first");
    assert_eq!(get("/backup/plans").await["BackupPlansList"], json!([]));
    let all = get("/backup/plans?includeDeleted=true").await;
    assert!(all["BackupPlansList"][0]["DeletionDate"].is_number());
}

#[tokio::test]
async fn rule_71_a_protected_table_is_listed_once_with_its_latest_point() {
    let shop = Shop::open(Choices::exact(), ClockKind::Manual).await;
    let one = format!("GET /resources/{}", encoded(ORDERS));
    assert_eq!(shop.send(&one, Value::Null).await.status, 400);
    for _ in 0..2 {
        let (_, point) = shop.back_up().await;
        shop.advance(60).await;
        let described = shop.ok(&one, Value::Null).await;
        assert_eq!(described["LastRecoveryPointArn"], point);
        for line in ["GET /resources/", "GET /backup-vaults/main/resources/"] {
            assert_eq!(shop.ok(line, Value::Null).await["Results"], json!([described]));
        }
    }
}

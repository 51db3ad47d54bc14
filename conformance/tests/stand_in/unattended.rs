//! `lookback drill --aws` against answers that real AWS gives and the reference server does not, and against faults.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::command::{CommandOutput, isolated_lookback};
use crate::drill::{Account, DRILL};
use crate::gateway::{ACCOUNT, Reply};
use crate::hooks::proxy::edit_json;

const DENIED: &str = "User: drill is not authorized to perform this with an explicit deny in a service control policy";

fn is_of_copy(body: &Value) -> bool {
    body["TableName"]
        .as_str()
        .is_some_and(|name| name.contains("-drill-"))
}

impl Account {
    async fn drill(&self, options: &str) -> CommandOutput {
        let mut output = self
            .gateway
            .lookback(&format!("{DRILL} {options}"))
            .wait_for_exit()
            .await;
        output.text = Vec::from_iter(output.text.split_whitespace()).join(" ");
        output
    }

    /// Adds members to the descriptions of the source table and of the copy.
    fn describe_with(&self, source: Value, copy: Value) {
        self.gateway.after(move |operation, body, answer| {
            if operation == "DescribeTable" && answer.status == 200 {
                let members = if is_of_copy(body) { &copy } else { &source };
                edit_json(answer, |it| {
                    it["Table"]
                        .as_object_mut()
                        .unwrap()
                        .extend(members.as_object().unwrap().clone())
                });
            }
        });
    }

    /// Gives every request this reply for a while, from the first one whose operation starts with `start`.
    fn fail_from(&self, start: &'static str, duration: Duration, reply: Reply) {
        let mut began = None;
        self.gateway.before(move |operation, _| {
            began = began.or_else(|| operation.starts_with(start).then(Instant::now));
            began
                .filter(|it| it.elapsed() < duration)
                .map(|_| reply.clone())
        });
    }

    /// The bodies of the requests whose operation starts with `start`.
    pub fn requests(&self, start: &str) -> Vec<Value> {
        let calls = self.gateway.log().calls.clone();
        calls
            .into_iter()
            .filter(|it| it.0.starts_with(start))
            .map(|it| it.1)
            .collect()
    }

    /// An instant half an hour ago, in seconds.
    async fn earlier_s(&self) -> u64 {
        self.clock.now().await.unwrap() as u64 - 1_800
    }
}

#[tokio::test]
async fn a_vector_index_must_be_restored_and_ready_and_its_content_is_not_proved() {
    let index = |status: &str, dimensions: u32| {
        json!({ "VectorIndexes": [{
            "IndexName": "near", "IndexStatus": status, "Dimensions": dimensions, "VectorAttribute": { "AttributeName": "e" },
        }] })
    };
    let account = Account::start().await;
    for (copy, options, status, printed) in [
        (json!({}), "", 1, "the index near is missing or differs"),
        (
            index("ACTIVE", 4),
            "",
            1,
            "the index near is missing or differs",
        ),
        (
            index("CREATING", 8),
            "--max-restore-time 3s",
            1,
            "time: not ready after",
        ),
        (
            index("ACTIVE", 8),
            "",
            0,
            "vector indexes, which cannot be scanned: near.",
        ),
    ] {
        account.describe_with(index("ACTIVE", 8), copy);
        account.drill(options).await.assert_exit(status, &[printed]);
    }
    account.assert_clean().await;
}

#[tokio::test]
async fn unknown_members_are_not_proved_and_the_report_names_the_account() {
    let account = Account::start().await;
    account.describe_with(json!({ "NewFeature": { "Enabled": true } }), json!({}));
    let location = format!("region eu-west-1, account {ACCOUNT}");
    account
        .drill("")
        .await
        .assert_exit(0, &["does not compare: NewFeature.", &location]);
}

#[tokio::test]
async fn an_outage_of_eight_seconds_is_waited_out() {
    let account = Account::start().await;
    account.fail_from("Scan", Duration::from_secs(8), Reply::Reset);
    account.drill("").await.assert_exit(0, &[]);
    account.assert_clean().await;
}

#[tokio::test]
async fn a_second_of_server_errors_or_resets_is_waited_out() {
    let account = Account::start().await;
    let server_error = Reply::error(500, "InternalServerError", "");
    for (start, reply) in [
        ("Scan", server_error),
        ("DELETE /drills/lb-", Reply::Reset),
        ("DeleteTable", Reply::Reset),
    ] {
        account.fail_from(start, Duration::from_secs(1), reply);
        account.drill("--no-preflight").await.assert_exit(0, &[]);
    }
    account.assert_clean().await;
}

#[tokio::test]
#[ignore = "a download takes 50 s; .ci/run full runs it"]
async fn a_download_that_breaks_off_late_is_continued() {
    let (account, mut downloads) = (Account::start().await, 0);
    account.gateway.after(move |operation, _, answer| {
        downloads += u32::from(operation.ends_with(".gz") && operation.starts_with("GET"));
        // The first download is only a sample, whose errors are ignored.
        if downloads == 2 && operation.ends_with(".gz") {
            answer.body.truncate(5);
        }
    });
    let started = Instant::now();
    account.drill("").await.assert_exit(0, &[]);
    assert!(started.elapsed() > Duration::from_secs(50));
}

#[tokio::test]
async fn an_empty_last_evaluated_key_ends_a_scan() {
    let account = Account::start().await;
    account.gateway.after(|operation, _, answer| {
        if operation == "Scan" {
            edit_json(answer, |it| it["LastEvaluatedKey"] = json!({}));
        }
    });
    account
        .drill("")
        .await
        .assert_exit(0, &["the copy (1 item) equals"]);
    assert_eq!(account.requests("Scan").len(), 4, "one for each segment");
}

#[tokio::test]
async fn a_missing_right_or_a_small_disk_ends_the_drill_before_the_restore() {
    let account = Account::start().await;
    let s3_denial = Reply::Answer(
        403,
        "<Error><Code>AccessDenied</Code><Message>no</Message></Error>".to_owned(),
    );
    for (start, reply, printed) in [
        (
            "DeleteTable",
            Reply::error(400, "AccessDeniedException", DENIED),
            "could not delete its copy",
        ),
        ("PUT", s3_denial.clone(), "takes no writes: HTTP 403"),
        ("DELETE", s3_denial, "takes no deletions: HTTP 403"),
    ] {
        account
            .gateway
            .before(move |operation, _| operation.starts_with(start).then(|| reply.clone()));
        let output = account.drill("").await;
        output.assert_exit(2, &[printed, "created is deleted"]);
        assert!(!output.text.contains("<Error"), "{}", output.text);
    }
    account.describe_with(json!({ "ItemCount": 1_u64 << 50 }), json!({}));
    account
        .drill("--dry-run")
        .await
        .assert_exit(0, &["temporary files need about 160.00 PiB"]);
    account
        .drill("")
        .await
        .assert_exit(2, &["free; give --temp-dir or --shard"]);
    assert!(account.requests("Restore").is_empty());
    account.assert_clean().await;
}

#[tokio::test]
async fn an_export_that_its_bucket_denies_leaves_nothing() {
    let account = Account::start().await;
    account.gateway.after(|operation, _, answer| {
        if operation == "DescribeExport" {
            edit_json(answer, |it| {
                let export = &mut it["ExportDescription"];
                if export["ExportStatus"] == "COMPLETED" {
                    (export["ExportStatus"], export["FailureMessage"]) =
                        (json!("FAILED"), json!(DENIED));
                }
            });
        }
    });
    account
        .drill("")
        .await
        .assert_exit(2, &["the export is FAILED", "created is deleted"]);
    let sweep = account
        .gateway
        .lookback("sweep --older-than 0s")
        .wait_for_exit()
        .await;
    assert!(
        !sweep.text.contains("cannot be described"),
        "{}",
        sweep.text
    );
    account.assert_clean().await;
}

#[tokio::test]
async fn a_restore_or_an_export_that_exceeds_a_quota_is_requested_again() {
    let account = Account::start().await;
    let mut limited = vec!["RestoreTableToPointInTime", "ExportTableToPointInTime"];
    account.gateway.before(move |operation, _| {
        limited.remove(limited.iter().position(|it| *it == operation)?);
        Some(Reply::error(
            400,
            "LimitExceededException",
            "Subscriber limit exceeded",
        ))
    });
    account.drill("").await.assert_exit(0, &[]);
    account.assert_clean().await;
}

#[tokio::test]
async fn the_copy_gets_no_idle_write_capacity_and_the_estimate_uses_the_plans_duration() {
    let account = Account::start().await;
    let capacity = json!({ "ReadCapacityUnits": 25_000, "WriteCapacityUnits": 25_000 });
    account.describe_with(
        json!({ "TableSizeBytes": 50_u64 << 30, "ProvisionedThroughput": capacity }),
        json!({}),
    );
    let plan = account
        .gateway
        .lookback("drill --table orders --dry-run")
        .wait_for_exit()
        .await;
    plan.assert_exit(0, &["takes about 7h 16m", "9.3 hours of the copy $0.16"]);
    account.drill("").await.assert_exit(0, &["on demand"]);
    let capped = json!({ "TableSizeBytes": 100_u64 << 30, "OnDemandThroughput": { "MaxReadRequestUnits": 100 } });
    account.describe_with(capped, json!({}));
    account
        .drill("")
        .await
        .assert_exit(0, &["with a higher limit on reads"]);
    let restores = account.requests("Restore");
    assert_eq!(restores[0]["BillingModeOverride"], "PAY_PER_REQUEST");
    assert_eq!(
        restores[1]["OnDemandThroughputOverride"]["MaxReadRequestUnits"],
        12_000
    );
}

#[tokio::test]
async fn the_plan_says_where_the_copy_is_less_protected_and_an_export_takes_a_key() {
    let account = Account::start().await;
    let policy = Reply::Answer(200, json!({ "Policy": "{}" }).to_string());
    account
        .gateway
        .before(move |operation, _| (operation == "GetResourcePolicy").then(|| policy.clone()));
    account.describe_with(
        json!({ "SSEDescription": { "KMSMasterKeyArn": "arn:key" } }),
        json!({}),
    );
    let gaps = [
        "NOT with the table's KMS key arn:key",
        "resource policy does not cover the copy",
    ];
    account.drill("--dry-run").await.assert_exit(0, &gaps);
    account
        .drill("--export-kms-key 0a1b2c3d-0a1b-4a1b-8a1b-0a1b2c3d0a1b")
        .await
        .assert_exit(0, &["with the KMS key 0a1b2c3d"]);
    let (export, probe) = (&account.requests("Export")[0], &account.requests("PUT")[0]);
    assert_eq!(
        [&export["S3SseAlgorithm"], &export["S3SseKmsKeyId"]],
        ["KMS", "0a1b2c3d-0a1b-4a1b-8a1b-0a1b2c3d0a1b"]
    );
    assert_eq!(
        probe["x-amz-server-side-encryption-aws-kms-key-id"],
        "0a1b2c3d-0a1b-4a1b-8a1b-0a1b2c3d0a1b"
    );
}

#[tokio::test]
async fn a_versioned_bucket_is_not_reported_as_emptied() {
    let account = Account::start().await;
    account.gateway.after(|operation, _, answer| {
        if operation.starts_with("DELETE") {
            answer
                .headers
                .push(("x-amz-delete-marker".to_owned(), "true".to_owned()));
        }
    });
    let printed = [
        "warning: the bucket drills is versioned",
        "stay as old versions",
    ];
    account.drill("").await.assert_exit(0, &printed);
}

#[tokio::test]
async fn a_copy_that_something_else_restored_is_judged_and_only_read() {
    let account = Account::start().await;
    let at_s = account.earlier_s().await;
    let restore = json!({ "SourceTableName": "orders", "TargetTableName": "theirs", "RestoreDateTime": at_s });
    account.call("RestoreTableToPointInTime", &restore).await;
    let options = format!("--copy theirs --at {at_s}");
    account
        .drill(&options)
        .await
        .assert_exit(0, &["passed: orders restores", "How long the restore took"]);
    account
        .call(
            "DeleteItem",
            &json!({ "TableName": "theirs", "Key": { "id": { "S": "1" } } }),
        )
        .await;
    account.drill(&options).await.assert_exit(1, &["1 wrong"]);
    for (options, printed) in [
        ("--copy theirs", "by --at TIME"),
        ("--copy orders", "is the source table"),
        ("--copy absent", "no table absent"),
    ] {
        account.drill(options).await.assert_exit(2, &[printed]);
    }
    for change in ["Restore", "Delete", "Tag", "Update", "Put"] {
        assert!(account.requests(change).is_empty(), "{change}");
    }
    assert_eq!(account.leftovers().await, (1, 0));
}

#[tokio::test]
async fn a_killed_or_interrupted_drill_is_resumed_with_its_copy_and_its_export() {
    let (account, folder) = (Account::start().await, tempfile::tempdir().unwrap());
    let file = folder.path().join("drill.json");
    let resume = format!("--resume {}", file.display());
    for (operation, signal) in [("ExportTableToPointInTime", "KILL"), ("Scan", "INT")] {
        let (drill, _paused) = account.start_drill_paused_at(&resume, operation).await;
        account
            .drill(&resume)
            .await
            .assert_exit(2, &["another drill is using it"]);
        drill.signal(signal);
        let output = drill.wait_for_exit().await;
        assert!(!output.text.contains("panicked"), "{}", output.text);
        // A later write moves the latest restorable instant, which the resumed drill must not follow.
        account
            .call(
                "PutItem",
                &json!({ "TableName": "orders", "Item": { "id": { "S": signal } } }),
            )
            .await;
        account.clock.advance(600.0).await.unwrap();
    }
    account
        .drill(&format!("{resume} --at {}", account.earlier_s().await))
        .await
        .assert_exit(2, &["is of another drill"]);
    account
        .drill(&resume)
        .await
        .assert_exit(0, &["the copy (1 item) equals"]);
    assert_eq!(account.requests("Restore").len(), 1);
    let exports = account.call("ListExports", &json!({})).await;
    assert_eq!(
        exports
            .at("/ExportSummaries")
            .unwrap()
            .as_array()
            .unwrap()
            .len(),
        1
    );
    assert!(!file.exists());
    account.assert_clean().await;
}

#[tokio::test]
async fn a_sweep_deletes_a_kept_copy_only_by_its_name_and_before_it_searches_the_exports() {
    let account = Account::start().await;
    account.drill("--keep").await.assert_exit(0, &[]);
    let copy = account.requests("Restore")[0]["TargetTableName"]
        .as_str()
        .unwrap()
        .to_owned();
    let arn = format!("arn:aws:dynamodb:eu-west-1:{ACCOUNT}:table/{copy}");
    // A heartbeat that is long past spares the sweep its watch.
    let tags = json!([{ "Key": "lookback-drill-heartbeat", "Value": "1" }]);
    account
        .call("TagResource", &json!({ "ResourceArn": arn, "Tags": tags }))
        .await;
    let sweep = |options: &str| {
        account
            .gateway
            .lookback(&format!("sweep --older-than 0s {options}"))
            .wait_for_exit()
    };
    sweep("")
        .await
        .assert_exit(0, &["ran with --keep", "0 deleted"]);
    assert_eq!(account.leftovers().await.0, 1);

    account.gateway.after(|operation, _, answer| {
        let old = json!({ "ExportArn": "arn:aws:dynamodb:eu-west-1:1:table/events/export/01767225600000-0a1b2c3d" });
        if operation == "ListExports" {
            edit_json(answer, |it| it["ExportSummaries"].as_array_mut().unwrap().extend(vec![old; 20]));
        }
    });
    account.gateway.log().calls.clear();
    sweep(&format!("--prefix {copy}"))
        .await
        .assert_exit(0, &["2 deleted, 0 left"]);
    let calls = account.gateway.log().calls.clone();
    let first = |operation: &str| calls.iter().position(|it| it.0 == operation).unwrap();
    assert!(first("DeleteTable") < first("ListExports"));
    assert!(
        account
            .requests("DescribeExport")
            .iter()
            .all(|it| !it.to_string().contains("events"))
    );
    account.assert_clean().await;
}

#[tokio::test]
async fn quotas_are_checked_before_the_restore_as_far_as_dynamodb_reports_them() {
    let account = Account::start().await;
    let capacity = json!({ "ReadCapacityUnits": 30_000, "WriteCapacityUnits": 1 });
    account.describe_with(json!({ "ProvisionedThroughput": capacity }), json!({}));
    for (read_units_max, running, options, status, printed) in [
        (
            Some(60_000),
            299,
            "--dry-run",
            0,
            "fit into the account's capacity",
        ),
        (
            Some(60_000),
            301,
            "--dry-run",
            0,
            "at least 301 exports running",
        ),
        (None, 0, "--dry-run", 0, "capacity could not be read"),
        (
            Some(60_000),
            300,
            "",
            2,
            "nothing was restored or exported, because running exports",
        ),
        (
            Some(59_999),
            301,
            "",
            0,
            "on demand, because of the account's quota",
        ),
    ] {
        account.gateway.before(move |operation, body| {
            let answer = match (operation, read_units_max) {
                ("DescribeLimits", None) => return Some(Reply::error(400, "AccessDeniedException", DENIED)),
                ("DescribeLimits", _) => json!({ "AccountMaxReadCapacityUnits": read_units_max, "AccountMaxWriteCapacityUnits": 2 }),
                // The listing has no end.
                ("ListExports", _) => {
                    let first: u32 = body["NextToken"].as_str().map_or(0, |it| it.parse().unwrap());
                    let export = |number| json!({ "ExportStatus": if number < running { "IN_PROGRESS" } else { "COMPLETED" } });
                    json!({ "ExportSummaries": Vec::from_iter((first..first + 25).map(export)), "NextToken": (first + 25).to_string() })
                }
                _ => return None,
            };
            Some(Reply::Answer(200, answer.to_string()))
        });
        let output = account.drill(options).await;
        output.assert_exit(status, &[printed, "not checked: the quotas on tables"]);
    }
    let restores = account.requests("Restore");
    assert!(restores.len() == 1 && restores[0]["BillingModeOverride"] == "PAY_PER_REQUEST");
    // The policy is compared with the calls that reach the server.
    account.gateway.before(|_, _| None);
    account
        .drill("--dry-run")
        .await
        .assert_exit(0, &["at least 0 exports"]);
    account.assert_clean().await;
}

#[tokio::test]
async fn the_join_passes_only_if_every_shard_of_that_instant_ran_and_passed() {
    let (account, folder) = (Account::start().await, tempfile::tempdir().unwrap());
    let at_s = account.earlier_s().await;
    let restore = json!({ "SourceTableName": "orders", "TargetTableName": "theirs", "RestoreDateTime": at_s });
    account.call("RestoreTableToPointInTime", &restore).await;
    let path = |name: &str| folder.path().join(name).display().to_string();
    let job = async |name: &str, shard: &str, at_s: u64| {
        let options = format!(
            "--copy theirs --at {at_s} --shard {shard} --json {}",
            path(name)
        );
        account.drill(&options).await.status
    };
    let passing = tokio::join!(
        job("0", "0/2", at_s),
        job("1", "1/2", at_s),
        job("older", "1/2", at_s - 1),
        job("third", "1/3", at_s)
    );
    assert_eq!(passing, (0, 0, 0, 0));
    let changed =
        json!({ "TableName": "theirs", "Item": { "id": { "S": "1" }, "wrong": { "N": "1" } } });
    account.call("PutItem", &changed).await;
    tokio::join!(job("wrong-0", "0/2", at_s), job("wrong-1", "1/2", at_s));
    std::fs::write(path("foreign"), "{}").unwrap();
    let at = format!("--table orders --at {at_s}");
    for (subject, names, status, printed) in [
        (
            at.as_str(),
            "1 0",
            0,
            "passed: 2 of 2 shards passed; 1 key compared",
        ),
        (&at, "wrong-0 wrong-1", 1, "FAILED: 1 of 2 shards passed"),
        (&at, "0", 2, "shard 1/2: no report"),
        (&at, "0 0", 2, "repeats shard 0/2"),
        (&at, "0 older", 2, "older is of another drill: its instant"),
        (&at, "0 third", 2, "third is of shard 1/3"),
        (&at, "0 foreign", 2, "foreign is no report"),
        (&at, "0 absent", 2, "absent cannot be read"),
        (&at.replace("orders", "other"), "0 1", 2, "its table"),
        ("--table orders", "0 1", 2, "needs the --at or --backup"),
    ] {
        let mut join = isolated_lookback(&["drill"]);
        join.args(&Vec::from_iter(subject.split(' '))).arg("--join");
        names
            .split(' ')
            .fold(&mut join, |join, name| join.arg(path(name)));
        join.wait_for_exit().await.assert_exit(status, &[printed]);
    }
}

#[tokio::test]
async fn a_given_copy_is_neither_accused_of_later_changes_nor_given_more_time_than_it_has() {
    let account = Account::start().await;
    let item = |id: &str| json!({ "TableName": "orders", "Item": { "id": { "S": id } } });
    let at_s = account.clock.now().await.unwrap() as u64;
    account.clock.advance(20.0).await.unwrap();
    account.call("PutItem", &item("late")).await;
    account.clock.advance(3_600.0).await.unwrap();
    let restore = json!({ "SourceTableName": "orders", "TargetTableName": "theirs", "RestoreDateTime": at_s + 45 });
    account.call("RestoreTableToPointInTime", &restore).await;
    account.clock.advance(3_600.0).await.unwrap();
    let options = |at_s: u64, more: &str| format!("--copy theirs --at {at_s} {more}");
    let [wide, narrow, future] = [
        options(at_s, ""),
        options(at_s, "--point-in-time"),
        options(at_s + 86_400, "--max-wait 1"),
    ];
    let (wide, narrow, future) = tokio::join!(
        account.drill(&wide),
        account.drill(&narrow),
        account.drill(&future)
    );
    wide.assert_exit(0, &["with 1 key as of another instant of the band"]);
    narrow.assert_exit(1, &["1 wrong"]);
    future.assert_exit(2, &["is in the future"]);

    let options = options(at_s + 1_800, "");
    account.gateway.after(|operation, body, answer| {
        if operation == "DescribeTable" && body["TableName"] == "orders" {
            edit_json(answer, |it| {
                it["Table"]["GlobalSecondaryIndexes"] = json!([{ "IndexName": "later" }])
            });
        }
    });
    account
        .drill(&options)
        .await
        .assert_exit(3, &["may have got it after the instant"]);
    account.gateway.after(|_, _, _| {});
    let expiry = json!({ "TableName": "theirs", "TimeToLiveSpecification": { "Enabled": true, "AttributeName": "expires" } });
    account.call("UpdateTimeToLive", &expiry).await;
    account
        .call(
            "DeleteItem",
            &json!({ "TableName": "theirs", "Key": { "id": { "S": "1" } } }),
        )
        .await;
    account.clock.advance(3_600.0).await.unwrap();
    account
        .drill(&options)
        .await
        .assert_exit(3, &["the copy's time to live is on"]);
}

#[tokio::test]
async fn an_export_of_another_table_or_instant_or_of_both_sides_proves_nothing() {
    let account = Account::start().await;
    let at_s = account.earlier_s().await;
    let arn = format!("arn:aws:dynamodb:eu-west-1:{ACCOUNT}:table/orders");
    account.call("ExportTableToPointInTime", &json!({ "TableArn": arn, "S3Bucket": "drills", "ExportTime": at_s, "ClientToken": "once" })).await;
    let restore =
        json!({ "SourceTableName": "orders", "TargetTableName": "twin", "RestoreDateTime": at_s });
    account.call("RestoreTableToPointInTime", &restore).await;
    account.clock.advance(3_600.0).await.unwrap();
    for (table, copy, at_s, status, printed) in [
        ("orders", "twin", at_s, 0, "passed: orders"),
        ("orders", "twin", at_s + 600, 3, "--at"),
        ("twin", "orders", at_s, 3, "UNPROVED: twin"),
    ] {
        let line = format!("drill --table {table} --copy {copy} --at {at_s} --export s3://drills");
        account
            .gateway
            .lookback(&line)
            .wait_for_exit()
            .await
            .assert_exit(status, &[printed]);
    }
    for (line, status, printed) in [
        (
            "verify-export s3://drills --against s3://drills/AWSDynamoDB --region eu-west-1",
            0,
            "both sides are the same export",
        ),
        (
            "verify-export dynamodb://orders --against dynamodb://twin",
            2,
            "there is no profile typo",
        ),
    ] {
        let mut command = isolated_lookback(&Vec::from_iter(line.split(' ')));
        command
            .env("AWS_ENDPOINT_URL", &account.gateway.url)
            .env("AWS_ACCESS_KEY_ID", ACCOUNT)
            .env("AWS_PROFILE", "typo");
        command
            .wait_for_exit()
            .await
            .assert_exit(status, &[printed]);
    }
}

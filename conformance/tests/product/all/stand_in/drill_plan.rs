//! What `lookback drill --aws` checks and plans before it restores: rights, disk space, quotas, capacity and
//! encryption.

use serde_json::json;

use crate::all::stand_in::drill::{Account, DENIED};
use crate::all::stand_in::gateway::Reply;

#[tokio::test]
async fn a_missing_right_or_a_small_disk_ends_the_drill_before_the_restore() {
    let account = Account::start().await;
    let s3_denial = Reply::Answer(403, "<Error><Code>AccessDenied</Code><Message>no</Message></Error>".to_owned());
    for (start, reply, printed) in [
        ("DeleteTable", Reply::error(400, "AccessDeniedException", DENIED), "could not delete its copy"),
        ("PUT", s3_denial.clone(), "takes no writes: HTTP 403"),
        ("DELETE", s3_denial, "takes no deletions: HTTP 403"),
    ] {
        account.gateway.before(move |operation, _| operation.starts_with(start).then(|| reply.clone()));
        let output = account.drill("").await;
        output.assert_exit(2, &[printed, "created is deleted"]);
        assert!(!output.text.contains("<Error"), "{}", output.text);
    }
    account.describe_with(json!({ "ItemCount": 1_u64 << 50 }), json!({}));
    account.drill("--dry-run").await.assert_exit(3, &["temporary files need about 160.00 PiB"]);
    account.drill("").await.assert_exit(2, &["free; give --temp-dir or --shard"]);
    assert!(account.requests("Restore").is_empty());
    account.assert_clean().await;
}

#[tokio::test]
async fn the_copy_gets_no_idle_write_capacity_and_the_estimate_uses_the_plans_duration() {
    let account = Account::start().await;
    let capacity = json!({ "ReadCapacityUnits": 25_000, "WriteCapacityUnits": 25_000 });
    account.describe_with(json!({ "TableSizeBytes": 50_u64 << 30, "ProvisionedThroughput": capacity }), json!({}));
    let plan = account.gateway.lookback("drill --table orders --dry-run").wait_for_exit().await;
    plan.assert_exit(3, &["takes about 7h 16m", "9.3 hours of the copy $0.16"]);
    account.drill("").await.assert_exit(0, &["on demand"]);
    let capped = json!({ "TableSizeBytes": 100_u64 << 30, "OnDemandThroughput": { "MaxReadRequestUnits": 100 } });
    account.describe_with(capped, json!({}));
    account.drill("").await.assert_exit(0, &["with a higher limit on reads"]);
    let restores = account.requests("Restore");
    assert_eq!(restores[0]["BillingModeOverride"], "PAY_PER_REQUEST");
    assert_eq!(restores[1]["OnDemandThroughputOverride"]["MaxReadRequestUnits"], 12_000);
}

#[tokio::test]
async fn the_plan_says_where_the_copy_is_less_protected_and_an_export_takes_a_key() {
    let account = Account::start().await;
    let policy = Reply::Answer(200, json!({ "Policy": "{}" }).to_string());
    account.gateway.before(move |operation, _| (operation == "GetResourcePolicy").then(|| policy.clone()));
    account.describe_with(json!({ "SSEDescription": { "KMSMasterKeyArn": "arn:key" } }), json!({}));
    let gaps = ["NOT with the table's KMS key arn:key", "resource policy does not cover the copy"];
    account.drill("--dry-run").await.assert_exit(3, &gaps);
    account
        .drill("--export-kms-key 0a1b2c3d-0a1b-4a1b-8a1b-0a1b2c3d0a1b")
        .await
        .assert_exit(0, &["with the KMS key 0a1b2c3d"]);
    let (export, probe) = (&account.requests("Export")[0], &account.requests("PUT")[0]);
    assert_eq!([&export["S3SseAlgorithm"], &export["S3SseKmsKeyId"]], ["KMS", "0a1b2c3d-0a1b-4a1b-8a1b-0a1b2c3d0a1b"]);
    assert_eq!(probe["x-amz-server-side-encryption-aws-kms-key-id"], "0a1b2c3d-0a1b-4a1b-8a1b-0a1b2c3d0a1b");
}

#[tokio::test]
async fn quotas_are_checked_before_the_restore_as_far_as_dynamodb_reports_them() {
    let account = Account::start().await;
    let capacity = json!({ "ReadCapacityUnits": 30_000, "WriteCapacityUnits": 1 });
    account.describe_with(json!({ "ProvisionedThroughput": capacity }), json!({}));
    for (read_units_max, running, options, status, printed) in [
        (Some(60_000), 299, "--dry-run", 3, "fit into the account's capacity"),
        (Some(60_000), 301, "--dry-run", 3, "at least 301 exports running"),
        (None, 0, "--dry-run", 3, "capacity could not be read"),
        (Some(60_000), 300, "", 2, "nothing was restored or exported, because running exports"),
        (Some(59_999), 301, "", 0, "on demand, because of the account's quota"),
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
    account.drill("--dry-run").await.assert_exit(3, &["at least 0 exports"]);
    account.assert_clean().await;
}

//! `lookback drill --aws` against responses that real AWS gives and the reference server does not, and against faults.

use std::time::{Duration, Instant};

use serde_json::json;

use crate::all::stand_in::drill::{Account, DENIED};
use crate::all::stand_in::gateway::{ACCOUNT, Reply};
use crate::hooks::proxy::edit_json;

impl Account {
    /// Gives every request this reply for a while, from the first one whose operation starts with `start`.
    fn fail_from(&self, start: &'static str, duration: Duration, reply: Reply) {
        let mut began = None;
        self.gateway.before(move |operation, _| {
            began = began.or_else(|| operation.starts_with(start).then(Instant::now));
            began.filter(|it| it.elapsed() < duration).map(|_| reply.clone())
        });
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
        (index("ACTIVE", 4), "", 1, "the index near is missing or differs"),
        (index("CREATING", 8), "--max-restore-time 3s", 1, "time: not ready after"),
        (index("ACTIVE", 8), "", 0, "vector indexes, which cannot be scanned: near."),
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
    account.drill("").await.assert_exit(0, &["does not compare: NewFeature.", &location]);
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
    for (start, reply) in [("Scan", server_error), ("DELETE /drills/lb-", Reply::Reset), ("DeleteTable", Reply::Reset)]
    {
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
    account.drill("").await.assert_exit(0, &["the copy (1 item) equals"]);
    assert_eq!(account.requests("Scan").len(), 4, "one for each segment");
}

#[tokio::test]
async fn an_export_that_its_bucket_denies_leaves_nothing() {
    let account = Account::start().await;
    account.gateway.after(|operation, _, answer| {
        if operation == "DescribeExport" {
            edit_json(answer, |it| {
                let export = &mut it["ExportDescription"];
                if export["ExportStatus"] == "COMPLETED" {
                    (export["ExportStatus"], export["FailureMessage"]) = (json!("FAILED"), json!(DENIED));
                }
            });
        }
    });
    account.drill("").await.assert_exit(2, &["the export is FAILED", "created is deleted"]);
    let sweep = account.gateway.lookback("sweep --older-than 0s").wait_for_exit().await;
    assert!(!sweep.text.contains("cannot be described"), "{}", sweep.text);
    account.assert_clean().await;
}

#[tokio::test]
async fn a_restore_or_an_export_that_exceeds_a_quota_is_requested_again() {
    let account = Account::start().await;
    let mut limited = vec!["RestoreTableToPointInTime", "ExportTableToPointInTime"];
    account.gateway.before(move |operation, _| {
        limited.remove(limited.iter().position(|it| *it == operation)?);
        Some(Reply::error(400, "LimitExceededException", "Subscriber limit exceeded"))
    });
    account.drill("").await.assert_exit(0, &[]);
    account.assert_clean().await;
}

#[tokio::test]
async fn a_versioned_bucket_is_not_reported_as_emptied() {
    let account = Account::start().await;
    account.gateway.after(|operation, _, answer| {
        if operation.starts_with("DELETE") {
            answer.headers.push(("x-amz-delete-marker".to_owned(), "true".to_owned()));
        }
    });
    let printed = ["warning: the bucket drills is versioned", "stay as old versions"];
    account.drill("").await.assert_exit(0, &printed);
}

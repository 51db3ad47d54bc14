use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::*;
use crate::retry::Backoff;
use crate::scripted::{Reply, Scripted, error};
use crate::wait::Wait;
use crate::{Target, Unreachable};

fn lost() -> Reply {
    Err(Unreachable::Broken("reset".to_owned()))
}

fn ok(body: Value) -> Reply {
    Ok((200, body))
}

fn guarded(script: impl FnMut(&str, &Value) -> Reply + Send + 'static) -> (Arc<Scripted>, GuardedTarget) {
    let service = Arc::new(Scripted::new(script));
    (service.clone(), GuardedTarget::new(service, Ledger::new("lb-1")))
}

async fn clean_up(target: &GuardedTarget) -> Cleanup {
    let (mut ledger, mut wait) = (target.ledger().clone(), Wait::of_seconds(600.0));
    ledger.clean_up(target, &mut wait, &Backoff::default(), |_| {}).await
}

#[tokio::test]
async fn only_a_prefix_or_a_success_makes_a_table_the_runs() {
    for (name, reply, is_own) in [
        ("lb-1-t", lost(), true),
        ("lb-1-t", Err(Unreachable::Clock("moved".to_owned())), true),
        ("lb-1-t", error(500, "InternalServerError", ""), true),
        ("lb-1-t", error(400, "ValidationException", ""), false),
        ("lb-12-t", lost(), false),
        ("orders", lost(), false),
        ("orders", error(500, "InternalServerError", ""), false),
        ("orders", ok(json!({})), true),
    ] {
        let (_, target) = guarded(move |operation, _| match operation {
            "DescribeTable" => error(400, "ResourceNotFoundException", ""),
            _ => reply.clone(),
        });
        drop(target.call(&Request::of("CreateTable", &json!({ "TableName": name }))).await);
        assert_eq!(target.ledger().remaining().count(), usize::from(is_own), "{name}");
    }
}

#[tokio::test]
async fn a_request_that_would_harm_something_foreign_is_not_sent() {
    let arn = "arn:aws:dynamodb:us-east-1:111122223333:table";
    for (operation, member, name, is_sent) in [
        ("DeleteTable", "TableName", "orders".to_owned(), false),
        ("DeleteTable", "TableName", format!("{arn}/orders"), false),
        ("UpdateTable", "TableName", "lb-12-t".to_owned(), false),
        ("DeleteItem", "TableName", "orders".to_owned(), false),
        ("PutItem", "TableName", "lb-1-t".to_owned(), true),
        ("GetItem", "TableName", "orders".to_owned(), true),
        ("UpdateContinuousBackups", "TableName", "orders".to_owned(), false),
        ("DeleteResourcePolicy", "ResourceArn", format!("{arn}/orders"), false),
        ("DeleteBackup", "BackupArn", format!("{arn}/orders/backup/1"), false),
        ("DeleteBackup", "BackupArn", format!("{arn}/lb-1-t/backup/1"), true),
        ("DeleteTable", "TableName", format!("{arn}/lb-1-t"), true),
        ("DeleteTable", "TableName", "missing".to_owned(), true),
    ] {
        let (service, target) = guarded(|_, body| match body["TableName"] == "missing" {
            true => error(400, "ResourceNotFoundException", ""),
            false => ok(json!({})),
        });
        let answer = target.call(&Request::of(operation, &json!({ member: name }))).await;
        assert_eq!(service.operations().contains(&operation.to_owned()), is_sent, "{operation} {name}");
        assert_eq!(answer.is_ok(), is_sent);
    }
}

#[tokio::test(start_paused = true)]
async fn a_table_that_cannot_be_described_is_looked_for_in_the_listing() {
    for (listing, is_sent) in [
        (ok(json!({ "TableNames": ["other"] })), true),
        (ok(json!({ "TableNames": ["orders"] })), false),
        (error(500, "InternalFailure", ""), false),
    ] {
        let (_, target) = guarded(move |operation, _| match operation {
            "DescribeTable" => error(500, "InternalFailure", ""),
            "ListTables" => listing.clone(),
            _ => ok(json!({})),
        });
        let request = Request::of("DeleteTable", &json!({ "TableName": "orders" }));
        assert_eq!(target.call(&request).await.is_ok(), is_sent);
    }
}

#[tokio::test]
async fn what_a_lenient_service_could_apply_to_a_foreign_table_is_not_sent() {
    let of =
        |operation: &str, body: &str| Request { body: body.to_owned().into(), ..Request::of(operation, &json!({})) };
    let statement = |table: &str| {
        let text = json!({ "Statement": format!("DELETE FROM \"{table}\" WHERE id = 1") });
        of("BatchExecuteStatement", &format!(r#"{{"Statements": [{text}]}}"#))
    };
    let at_path = |method: &str| Request {
        method: Some(method.to_owned()),
        path: Some("/drills/payroll".to_owned()),
        ..of("ListTables", "{}")
    };
    let tagging = r#"{"ResourceArn": "arn:aws:dynamodb:us-east-1:1:table/orders"}"#;
    for (request, is_sent) in [
        (statement("lb-1-t"), true),
        (statement("orders"), false),
        (at_path("GET"), true),
        (at_path("DELETE"), false),
        (of("DeleteTable", r#"{"tablename": "orders"}"#), false),
        (of("DeleteTable", r#"{"TableName": ["orders"]}"#), false),
        (of("DeleteTable", "{'TableName': 'orders'}"), false),
        (of("CreateTable", r#"{"TableName": "orders"}"#), false),
        (of("TagResource", tagging), false),
        (of("TruncateTable", r#"{"Name": "orders"}"#), false),
        (of("Nonsense", "{}"), true),
        (of("PutItem", r#"{"TableName": "lb-1-t", "It"#), true),
        (of("PutItem", r#"{"TableName": "\u006frders", "It"#), false),
        (of("DeleteBackup", r#"{"BackupArn": "arn"#), false),
        (of("BatchWriteItem", r#"{"RequestItems": ["a"]}"#), true),
        (of("BatchWriteItem", r#"{"RequestItems": ["orders"]}"#), false),
    ] {
        // This service describes no table by its ARN.
        let (_, target) = guarded(|_, body| match body["TableName"].as_str() {
            Some(name) if name.starts_with("arn") => error(400, "ValidationException", ""),
            _ => ok(json!({ "TableNames": ["orders"] })),
        });
        assert_eq!(target.call(&request).await.is_ok(), is_sent, "{request:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_clean_up_waits_for_a_busy_table_and_then_says_how_long() {
    for (busy_s, leftovers) in
        [(400, vec![]), (700, vec!["table lb-1-t: HTTP 400 ResourceInUseException: m, after 600 s of real time"])]
    {
        let end = Instant::now() + Duration::from_secs(busy_s);
        let (_, target) = guarded(move |_, _| match Instant::now() < end {
            true => error(400, "ResourceInUseException", "m"),
            false => ok(json!({})),
        });
        target.ledger().note_possible(Resource::Table(Caller::Own, "lb-1-t".to_owned()));
        assert_eq!(clean_up(&target).await.leftovers(), leftovers);
        assert_eq!(target.ledger().remaining().count(), leftovers.len());
    }
}

#[tokio::test]
async fn after_a_lost_backup_of_a_foreign_table_only_the_runs_backup_is_deleted() {
    let backup = |name: &str| json!({ "TableName": "orders", "BackupName": name, "BackupArn": name });
    let (service, target) = guarded(move |operation, body| match operation {
        "CreateBackup" => lost(),
        "ListBackups" => ok(json!({ "BackupSummaries": [backup("nightly"), backup("lb-1-b")] })),
        _ => {
            assert_eq!(body["BackupArn"], "lb-1-b");
            ok(json!({ "BackupDescription": { "BackupDetails": { "BackupName": "lb-1-b" } } }))
        }
    });
    let request = Request::of("CreateBackup", &json!({ "TableName": "orders", "BackupName": "lb-1-b" }));
    drop(target.call(&request).await);
    assert_eq!(clean_up(&target).await.leftovers(), [""; 0]);
    assert_eq!(service.operations().last().unwrap(), "DeleteBackup");
}

#[tokio::test]
async fn a_batch_or_a_transaction_is_not_sent_if_it_writes_to_one_foreign_table() {
    let action = |kind: &str, table: &str| json!({ kind: { "TableName": table } });
    let transaction = |kind| json!({ "TransactItems": [action("Put", "lb-1-t"), action(kind, "orders")] });
    for (operation, body, is_sent) in [
        ("BatchWriteItem", json!({ "RequestItems": { "lb-1-t": [], "orders": [] } }), false),
        ("TransactWriteItems", transaction("Delete"), false),
        ("TransactWriteItems", transaction("ConditionCheck"), true),
    ] {
        let (_, target) = guarded(|_, _| ok(json!({})));
        assert_eq!(target.call(&Request::of(operation, &body)).await.is_ok(), is_sent, "{body}");
    }
}

#[tokio::test]
async fn a_lost_backup_that_cannot_be_recognised_is_reported() {
    let (service, target) = guarded(|_, _| lost());
    let body = json!({ "TableName": "orders", "BackupName": "nightly" });
    drop(target.call(&Request::of("CreateBackup", &body)).await);
    let leftovers = clean_up(&target).await.leftovers();
    assert!(leftovers[0].starts_with("backups of table orders: an answer was lost"), "{leftovers:?}");
    assert_eq!(service.operations(), ["CreateBackup"]);
}

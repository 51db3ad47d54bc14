//! Which waits a written test keeps, and what it asserts beyond its failure.

use serde_json::{Value, json};

use super::{Defect, of_catalogue, own, retain_items, shrunk};

const EMPTY_RESTORE: Defect = |_, _, restores, body| retain_items(body, |_| restores == 0);

#[tokio::test]
async fn a_restore_waits_until_its_instant_is_restorable_unless_the_window_is_stuck() {
    let (item, on) = (json!({ "pk": { "S": "a" } }), json!({ "PointInTimeRecoveryEnabled": true }));
    let restore = json!({ "SourceTableName": "${t}", "TargetTableName": "${case}-copy", "RestoreDateTime": "${then}" });
    let case = own(vec![
        json!({ "call": "UpdateContinuousBackups", "in": { "TableName": "${t}", "PointInTimeRecoverySpecification": on } }),
        json!({ "call": "PutItem", "in": { "TableName": "${t}", "Item": item } }),
        json!({ "wait_s": 5 }),
        json!({ "let": { "then": "${now}" } }),
        json!({ "wait_s": "lag" }),
        json!({ "call": "RestoreTableToPointInTime", "in": restore }),
        json!({ "table": "${case}-copy", "becomes": "ACTIVE", "within_s": 1800 }),
        json!({ "items": "${case}-copy", "are": [item] }),
    ]);
    let moving = shrunk(&case, EMPTY_RESTORE).await.unwrap();
    assert!(moving.outline().contains("wait_until_restorable(ddb, table)\n    ddb.restore_table"));
    assert!(moving.calls().to_string().contains(r#"{"wait_s":"lag"}"#));
    let stuck = shrunk(&case, |operation, input, restores, body| {
        EMPTY_RESTORE(operation, input, restores, body);
        let latest = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/LatestRestorableDateTime";
        body.pointer_mut(latest).into_iter().for_each(|it| *it = json!(0));
    });
    let body = stuck.await.unwrap().outline();
    assert!(body.contains("margin(660)") && !body.contains("wait_until_restorable"));
}

#[tokio::test]
async fn a_wait_that_the_defect_needs_is_not_cut_and_skips_the_test_at_once() {
    let arn = json!({ "arn": "/BackupDetails/BackupArn" });
    let case = own(vec![
        json!({ "call": "CreateBackup", "in": { "TableName": "${t}", "BackupName": "${case}" }, "bind": arn }),
        json!({ "wait_s": 900 }),
        json!({ "call": "CreateBackup", "in": { "TableName": "${t}", "BackupName": "${case}" } }),
        json!({ "call": "ListBackups", "in": { "TableName": "${t}" }, "expect": { "body": { "BackupSummaries": { "$length": 2 } } } }),
    ]);
    let forgets_old_backups: Defect = |_, _, _, body| {
        let time = |it: &Value| it["BackupCreationDateTime"].as_f64().unwrap();
        if let Some(Value::Array(backups)) = body.get_mut("BackupSummaries") {
            let newest = backups.iter().map(time).fold(0.0, f64::max);
            backups.retain(|it| newest - time(it) < 600.0);
        }
    };
    let body = shrunk(&case, forgets_old_backups).await.unwrap().outline();
    assert!(body.starts_with("    if not has_full_waits():\n        pytest.skip(\"needs 11 minutes"));
    assert!(body.contains("wait(660)"));
}

#[tokio::test]
async fn a_rejected_import_has_to_keep_the_option_that_was_rejected() {
    let rejects_zstd: Defect = |_, input, _, body| {
        if input["InputCompressionType"] == "ZSTD" {
            *body = json!({ "__type": "x#ValidationException", "message": "no" });
        }
    };
    let shrunk = shrunk(&of_catalogue("import/compressed-with-zstd"), rejects_zstd).await.unwrap();
    assert!(shrunk.outline().contains(r#".get("InputCompressionType") == "ZSTD""#));
}

//! What a report shows as the service's response is its response, and what it gives as a reason or a demand is one.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::response::Response;
use lookback_reference_server::server::Config;
use lookback_reference_server::server::clock::ClockKind;
use serde_json::{Value, json};

use crate::hooks::proxy::{self, Incoming, edit_json};
use crate::program::lookback;

type Edit = fn(&mut Value);

/// The report of failing cases on a service that edits its responses to one operation.
async fn report(operation: &'static str, edit: Edit, options: &'static str) -> String {
    let hook = |state: Arc<(&'static str, Edit)>, request: Incoming| async move {
        let mut answer = request.forward(request.headers()).await.unwrap();
        if request.operation() == Some(state.0) {
            edit_json(&mut answer, state.1);
        }
        let response: Response = proxy::relay(answer);
        response
    };
    let config = Config { clock: ClockKind::Manual, ..Config::default() };
    let (_server, url) = proxy::start(config, Arc::new((operation, edit)), hook).await;
    let words = format!("check --endpoint {url} {options} --verbose");
    let run = move || lookback(&Vec::from_iter(words.split(' ')));
    let output = tokio::task::spawn_blocking(run).await.unwrap();
    assert!(output.out.to_lowercase().contains("fail  "), "{}{}", output.out, output.err);
    output.out
}

#[tokio::test]
async fn an_import_that_has_to_fail_is_no_reason() {
    let loses_items: Edit = |body| body["Items"] = json!([]);
    let text = report("Scan", loses_items, "--case import/each-kind-of-wrong-item").await;
    assert!(!text.contains("as FAILED"), "{text}");
}

#[tokio::test]
async fn the_files_of_an_export_are_no_response() {
    let renames: Edit = |body| body["Table"]["TableId"] = json!("another");
    let text = report("DescribeTable", renames, "--case export-format/members-of-a-full-summary").await;
    assert!(!text.contains("HTTP 200 {\"data\"") && text.contains("read from S3"), "{text}");
}

#[tokio::test]
async fn an_allowed_error_is_named_once() {
    // The second restore is the one of a missing backup.
    static RESTORES: AtomicUsize = AtomicUsize::new(0);
    let errs: Edit = |body| {
        if RESTORES.fetch_add(1, Ordering::Relaxed) % 2 == 1 {
            body["__type"] = json!("x#BackupNotFoundException");
        }
    };
    let text = report("RestoreTableFromBackup", errs, "--case restore/shape-before-backup").await;
    assert!(!text.contains("or ValidationException"), "{text}");
}

#[tokio::test]
async fn a_failed_export_gives_its_reason() {
    let fails: Edit = |body| {
        body["ExportDescription"]["ExportStatus"] = json!("FAILED");
        body["ExportDescription"]["FailureMessage"] = json!("the disk is full");
    };
    let text = report("DescribeExport", fails, "--case export-full/item-count").await;
    assert!(text.contains("reports FAILED: the disk is full"), "{text}");
}

#[tokio::test]
async fn a_case_is_shown_with_what_demands_it() {
    let fails: Edit = |body| body["ImportTableDescription"]["ErrorCount"] = json!(1);
    let text = report("DescribeImport", fails, "--case import/several-items-without-line-feeds").await;
    assert!(text.contains("if no line feed separates them"), "{text}");
    let drops_table: Edit = |body| body["BackupDescription"]["SourceTableDetails"] = json!({});
    let text = report("DescribeBackup", drops_table, "--filter backup-describe/*").await;
    assert!(text.contains("DynamoDB's behaviour, "), "{text}");
}

//! A case that can have no verdict on any service never leaves a run green.

use lookback_client::Identities;
use lookback_in_process::reference;
use lookback_reference::Settings;
use serde_json::json;

use crate::orders::OrdersFixture;
use crate::program::lookback;

#[tokio::test(flavor = "multi_thread")]
async fn no_update_accepts_a_case_that_checks_nothing_or_that_the_guard_stops() {
    let started = reference::start(Settings::default(), Identities::default()).await.unwrap();
    let orders = OrdersFixture::create_on(started.endpoint).await;
    // A run does not move a clock that could expire the history of a foreign table.
    let off = json!({ "PointInTimeRecoveryEnabled": false });
    let request = json!({ "TableName": "orders", "PointInTimeRecoverySpecification": off });
    orders.call_ok("UpdateContinuousBackups", request).await;
    let (url, folder) = (started.running.url(), tempfile::tempdir().unwrap());
    let paths = ["my.case.json", "known.json"].map(|name| folder.path().join(name));
    let [case, known] = paths.each_ref().map(|it| it.to_str().unwrap());
    for (steps, advice) in [
        (json!([{ "wait_s": 1 }]), "no step checks anything"),
        (json!([{ "call": "ListTables", "observe": true }]), "no step checks anything"),
        (json!([{ "items": "${t}", "contain": [] }]), "no step checks anything"),
        (json!([{ "items": "${t}", "lack": [{ "pk": "a" }] }]), "pk has no type"),
        (json!([{ "call": "DeleteTable", "in": { "TableName": "orders" } }]), "may change only what it creates"),
    ] {
        let text = json!({ "title": "t", "clauses": ["WIRE-001"], "tables": { "t": {} }, "steps": steps });
        std::fs::write(case, text.to_string()).unwrap();
        let check = ["check", "--endpoint", &url, "--expectations", known];
        let cases = ["--case-file", case, "--case", "backup-create/second-backup-is-full-again"];
        for update in [&["--update-expectations"][..], &[]] {
            let output = tokio::task::block_in_place(|| lookback(&[&check[..], &cases, update].concat()));
            assert_eq!(output.status, Some(3), "{steps}: {}{}", output.out, output.err);
            assert!(output.out.contains(advice), "{}", output.out);
        }
    }
}

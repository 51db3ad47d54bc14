//! `check` repeats a case that was saved for a flaky failure, and a pass in a second run erases no failure.

use lookback_reference::{Service, Settings};
use lookback_reference_server::server::{Config, Server};
use serde_json::json;

use crate::hooks::modified_backend::{ModifiedBackend, response};
use crate::program::lookback;

#[tokio::test(flavor = "multi_thread")]
async fn a_saved_case_passes_only_after_all_its_runs() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("flaky.json");
    let key = json!({ "pk": { "S": "flaky" } });
    let case = json!({
        "title": "t",
        "clauses": ["ITEM-024"],
        "found": { "causes": ["a lost item"], "tier": "data", "shrunk": true, "runs": 3 },
        "tables": { "t": {} },
        "steps": [
            { "call": "PutItem", "in": { "TableName": "${t}", "Item": key } },
            { "items": "${t}", "are": [key] },
        ],
    });
    std::fs::write(&path, case.to_string()).unwrap();
    for (lost_write, status) in [(2, 1), (3, 1), (4, 0)] {
        let (service, key, mut count) = (Service::new(Settings::default()), key.clone(), 0);
        let backend = ModifiedBackend::new(service, move |call| {
            let is_of_case = call.input.get("Item") == Some(&key);
            count += usize::from(is_of_case);
            match is_of_case && count == lost_write {
                true => response(200, &json!({})),
                false => call.forward(),
            }
        });
        let server = Server::start_with(Config::default(), Box::new(backend)).await.unwrap();
        let (url, path) = (server.url(), path.to_str().unwrap());
        let check = ["check", "--endpoint", &url, "--case-file", path];
        let output = tokio::task::block_in_place(|| lookback(&check));
        assert_eq!(output.status, Some(status), "{}{}", output.out, output.err);
        server.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn system_backups_that_go_with_the_oldest_break_their_promise() {
    const RETENTION_US: i64 = 35 * 86_400_000_000;
    // A case loses its backup when that of an earlier case expires. Alone, it keeps it.
    let mut oldest_us = None;
    let backend = ModifiedBackend::new(Service::new(Settings::default()), move |call| {
        if call.operation == "DeleteTable" {
            oldest_us.get_or_insert(call.now_us);
        }
        let is_of_backup = call.operation == "DescribeBackup";
        let expired = oldest_us.take_if(|it| is_of_backup && call.now_us > *it + RETENTION_US);
        match expired {
            Some(_) => response(400, &json!({ "__type": "x#BackupNotFoundException" })),
            None => call.forward(),
        }
    });
    let server = Server::start_with(Config::default(), Box::new(backend)).await.unwrap();
    let url = server.url();
    let check = ["check", "--endpoint", &url, "--profile", "promises", "--filter", "system-backup/*"];
    let output = tokio::task::block_in_place(|| lookback(&check));
    assert_eq!(output.status, Some(1), "{}{}", output.out, output.err);
    let row = output.out.lines().find(|it| it.contains("leaves a SYSTEM backup")).unwrap();
    assert!(row.contains("broken"), "{}", output.out);
    server.shutdown().await;
}

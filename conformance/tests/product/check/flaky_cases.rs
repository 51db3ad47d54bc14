//! `check` repeats a case that was saved for a flaky failure.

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
        let server = Server::start_with(Config::default(), Box::new(backend))
            .await
            .unwrap();
        let (url, path) = (server.url(), path.to_str().unwrap());
        let check = ["check", "--endpoint", &url, "--case-file", path];
        let output = tokio::task::block_in_place(|| lookback(&check));
        assert_eq!(output.status, Some(status), "{}{}", output.out, output.err);
        server.shutdown().await;
    }
}

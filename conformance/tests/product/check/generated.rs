//! Generated programs decide the promises that the cases leave standing.

use std::collections::BTreeSet;

use lookback_reference::{Answer, Settings};
use lookback_reference_server::server::{Config, Server, new_service};
use serde_json::{Value, json};

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};
use crate::program::{program, run_to_end};

pub struct Checked {
    pub status: Option<i32>,
    pub text: String,
    pub report: Value,
}

impl Checked {
    pub fn row(&self, id: &str) -> &Value {
        let mut rows = self.report["promises"].as_array().unwrap().iter();
        rows.find(|it| it["id"] == id).unwrap()
    }
}

pub async fn check(hook: impl FnMut(Call<'_>) -> Answer + Send + 'static, options: &str) -> Checked {
    let backend = ModifiedBackend::new(new_service(Settings::default()), hook);
    let server = Server::start_with(Config::default(), Box::new(backend));
    let server = server.await.unwrap();
    let (folder, url) = (tempfile::tempdir().unwrap(), server.url());
    let line = format!("check --endpoint {url} --profile promises --json r.json {options}");
    let run = || run_to_end(program().current_dir(&folder).args(line.split(' ')));
    let output = tokio::task::block_in_place(run);
    server.shutdown().await;
    let report = std::fs::read_to_string(folder.path().join("r.json"));
    Checked { status: output.status, report: report.expect(&output.err).parse().unwrap(), text: output.out }
}

/// No case restores a restored table to a point in time.
fn without_history_of_copies() -> impl FnMut(Call<'_>) -> Answer + Send {
    let mut copies = BTreeSet::new();
    move |call| {
        let source = call.input["SourceTableName"].as_str();
        let source = source.or(call.input["SourceTableArn"].as_str());
        let name = source.and_then(|it| it.rsplit('/').next());
        if name.is_some_and(|it| copies.contains(it)) {
            return response(400, &json!({ "__type": "x#ValidationException" }));
        }
        if let Some(target) = call.input["TargetTableName"].as_str() {
            copies.insert(target.to_owned());
        }
        call.forward()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_defect_that_no_case_shows_breaks_its_row_and_names_its_trigger() {
    let checked = check(without_history_of_copies(), "--filter pitr-restore/").await;
    let row = checked.row("point-in-time-recovery");
    assert_eq!(checked.status, Some(1), "{}", checked.text);
    let reason = row["reason"].as_str().unwrap();
    assert!(reason.starts_with("when a restored table is used further"), "{reason}");
    assert!(reason.ends_with("rejects a valid request (HTTP 400 ValidationException)"), "{reason}");
    assert!(checked.text.contains(", shrunk to "), "{}", checked.text);

    let selector = format!("--case {}", row["case"].as_str().unwrap());
    let again = check(without_history_of_copies(), &selector).await;
    assert_eq!(again.status, Some(1), "{}", again.text);
    assert!(again.text.contains(", shrunk to "), "{}", again.text);
    let repaired = check(|call| call.forward(), &selector).await;
    assert_eq!(repaired.status, Some(0), "{}", repaired.text);
}

#[test]
fn a_seed_is_refused_where_it_would_change_nothing() {
    let line = "check --endpoint http://127.0.0.1:9 --profile smoke --seed 1";
    let output = run_to_end(program().args(line.split(' ')));
    assert_eq!(output.status, Some(2));
    assert!(output.err.contains("--profile promises"), "{}", output.err);
}

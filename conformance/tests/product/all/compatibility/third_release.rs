//! Files that the third release (commit 08a0cc1c) wrote can still be read. They are in the folder `08a0cc1c`.

use std::path::{Path, PathBuf};

use lookback_bench as bench;
use lookback_cases::case;
use lookback_cases::expectations::Expectations;
use lookback_cases::resume::file::StateFile;
use lookback_check::report;
use lookback_client::endpoint::Endpoint;
use lookback_client::{Identities, Target as _};
use lookback_explore as explore;
use lookback_reference_server::scenario::Scenario;
use lookback_reference_server::server::{Config, Server};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::all::compatibility::second_release::{assert_kept, lookback_in};

fn path(name: &str) -> PathBuf {
    super::folder().join("08a0cc1c").join(name)
}

fn text(name: &str) -> String {
    std::fs::read_to_string(path(name)).unwrap()
}

fn value(name: &str) -> Value {
    text(name).parse().unwrap()
}

/// A copy of the folder, for what writes beside the files that it reads.
fn copy() -> TempDir {
    fn copy_into(from: &Path, to: &Path) {
        std::fs::create_dir_all(to).unwrap();
        for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
            match entry.path().is_dir() {
                true => copy_into(&entry.path(), &to.join(entry.file_name())),
                false => drop(std::fs::copy(entry.path(), to.join(entry.file_name())).unwrap()),
            }
        }
    }
    let folder = tempfile::tempdir().unwrap();
    copy_into(&path(""), folder.path());
    folder
}

#[test]
fn reports_expectations_cases_and_saved_failures_are_read_whole() {
    let check_report: report::Report = lookback_files::read(&text("report.json"), 1).unwrap();
    let expectations = Expectations::read(&path("expectations.json"))
        .unwrap()
        .unwrap();
    let exploration =
        explore::judge::exploration::Exploration::read(&path("explored.json")).unwrap();
    let causes =
        explore::judge::expectations::Expectations::read(&path("explore-expectations.json"))
            .unwrap();
    let bench_report = bench::report::Report::read(&text("bench.json")).unwrap();
    let folder = copy();
    let saved_again = folder.path().join("again.json");
    Scenario::load(&path("rehearsal.json"))
        .unwrap()
        .save(&saved_again)
        .unwrap();
    for (name, read) in [
        ("report.json", report::json::text(&check_report)),
        ("expectations.json", expectations.text()),
        ("explored.json", exploration.json()),
        ("explore-expectations.json", causes.text()),
        ("bench.json", json!(bench_report).to_string()),
        (
            "rehearsal.json",
            std::fs::read_to_string(saved_again).unwrap(),
        ),
    ] {
        assert_kept(&value(name), &read.parse().unwrap(), name);
    }
    let case = case::load::parse("g/n", "case.json", &text("case.json")).unwrap();
    assert_eq!(case.source, value("case.json"));
    let state = StateFile::lock(&folder.path().join("resume.json"))
        .unwrap()
        .read();
    assert_kept(
        &value("resume.json")["state"],
        &json!(state.unwrap().unwrap()),
        "state",
    );
}

#[test]
fn a_history_a_recording_and_stored_parts_are_judged_again() {
    let folder = copy();
    let mut history =
        flate2::read::GzDecoder::new(std::fs::File::open(path("history.jsonl.gz")).unwrap());
    let mut unpacked = std::fs::File::create(folder.path().join("history.jsonl")).unwrap();
    std::io::copy(&mut history, &mut unpacked).unwrap();
    for line in [
        "history check history.jsonl",
        "check --replay recording.jsonl",
        "verify-export s3/drills --against s3/drills --parts parts",
    ] {
        let (status, output) = lookback_in(folder.path(), line);
        assert_eq!(status, 0, "{line}: {output}");
    }
    let (status, output) = lookback_in(
        folder.path(),
        "soak --seed 1 --clients 1 --seconds 0.1 --profile saved-soak.json --json now.json",
    );
    assert!(matches!(status, 0 | 3), "{output}");
    // No command reads the report of a soak.
    let now = std::fs::read_to_string(folder.path().join("now.json")).unwrap();
    let now: Value = now.parse().unwrap();
    let old = value("soak.json");
    let mut members = old.as_object().unwrap().keys();
    assert_eq!(members.find(|name| now.get(name).is_none()), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_of_buckets_is_served_and_a_drill_reports_the_same_members() {
    let folder = copy();
    let s3 = format!("file:{}", folder.path().join("s3").display())
        .parse()
        .unwrap();
    let server = Server::start(Config {
        s3,
        ..Config::default()
    })
    .await
    .unwrap();
    let endpoint = Endpoint::connect(&server.url(), "server", Identities::default(), None)
        .await
        .unwrap();
    assert_eq!(
        endpoint
            .buckets()
            .unwrap()
            .list("drills", "")
            .await
            .unwrap()
            .len(),
        9
    );

    // No command reads a drill's report, but schedulers do: each of its members is still there, with a value of the same type.
    let table: case::TableSpec = serde_json::from_value(json!({})).unwrap();
    let recovery = json!({ "PointInTimeRecoveryEnabled": true });
    for (operation, body) in [
        ("CreateTable", table.create_body("orders")),
        (
            "UpdateContinuousBackups",
            json!({ "TableName": "orders", "PointInTimeRecoverySpecification": recovery }),
        ),
        (
            "PutItem",
            json!({ "TableName": "orders", "Item": { "pk": { "S": "a" } } }),
        ),
    ] {
        let answer = endpoint
            .call(&lookback_client::Request::of(operation, &body))
            .await;
        assert_eq!(answer.unwrap().status, 200, "{operation}");
        endpoint
            .wait(std::time::Duration::from_secs(3_600))
            .await
            .unwrap();
    }
    let line = format!(
        "drill --endpoint {} --table orders --bucket drills --json now.json",
        server.url()
    );
    let (status, output) = tokio::task::block_in_place(|| lookback_in(folder.path(), &line));
    assert_eq!(status, 0, "{output}");
    let now = std::fs::read_to_string(folder.path().join("now.json")).unwrap();
    assert_same_members(&value("drill.json"), &now.parse().unwrap(), "");
}

fn assert_same_members(old: &Value, new: &Value, path: &str) {
    assert_eq!(
        std::mem::discriminant(old),
        std::mem::discriminant(new),
        "{path}"
    );
    for (name, old) in old.as_object().into_iter().flatten() {
        assert_same_members(old, &new[name], &format!("{path}/{name}"));
    }
    if let Some((old, new)) = old.get(0).zip(new.get(0)) {
        assert_same_members(old, new, &format!("{path}/0"));
    }
}

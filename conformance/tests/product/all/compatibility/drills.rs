//! The drills of earlier releases go on, their reports keep their members, and their folders of buckets are served.

use std::time::Duration;

use lookback_case_format::case::TableSpec;
use lookback_client::endpoint::Endpoint;
use lookback_client::{Identities, Request, Target as _};
use lookback_reference_server::server::{Config, Server};
use serde_json::{Value, json};

use super::{lookback_in, unpacked, value};

/// Creates the table `orders` with one item, and lets more than an hour of its history pass.
async fn with_orders(url: &str) -> Endpoint {
    let endpoint = Endpoint::connect(url, "server", Identities::default(), None).await;
    let endpoint = endpoint.unwrap();
    let table: TableSpec = serde_json::from_value(json!({})).unwrap();
    let recovery =
        json!({ "TableName": "orders", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
    let item = json!({ "TableName": "orders", "Item": { "pk": { "S": "a" } } });
    for (operation, body, then_s) in [
        ("CreateTable", table.create_body("orders"), 60),
        ("UpdateContinuousBackups", recovery, 1),
        ("PutItem", item, 3_900),
    ] {
        let answer = endpoint.call(&Request::of(operation, &body)).await;
        assert_eq!(answer.unwrap().status, 200, "{operation}");
        endpoint.wait(Duration::from_secs(then_s)).await.unwrap();
    }
    endpoint
}

/// The file's server is gone, so the plan is all that can be shown: it goes on with the file's copy.
#[tokio::test(flavor = "multi_thread")]
async fn a_drill_is_resumed() {
    for release in ["07437955", "0be33f6e", "be526b03", "dfaa9eaf"] {
        let folder = unpacked(release);
        let state = value(&folder.path().join("drill-resume.json"));
        let config =
            Config { start_us: state["instant_us"].as_i64().map(|it| it - 3_600_000_000), ..Config::default() };
        let server = Server::start(config).await.unwrap();
        let url = server.url();
        let endpoint = with_orders(&url).await;
        endpoint.buckets().unwrap().create("drills").await.unwrap();
        let line = format!(
            "drill --endpoint {url} --region us-east-1 --table orders --bucket drills --resume drill-resume.json --dry-run"
        );
        let output = tokio::task::block_in_place(|| lookback_in(folder.path(), &line, &[3]));
        assert!(output.contains(state["name"].as_str().unwrap()), "{output}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_of_buckets_is_served_and_a_drill_reports_the_same_members() {
    for release in ["08a0cc1c", "be526b03", "dfaa9eaf"] {
        let folder = unpacked(release);
        let s3 = format!("file:{}", folder.path().join("s3").display());
        let config = Config { s3: s3.parse().unwrap(), ..Config::default() };
        let server = Server::start(config).await.unwrap();
        let url = server.url();
        let endpoint = with_orders(&url).await;
        let objects = endpoint.buckets().unwrap().list("drills", "").await;
        assert_eq!(objects.unwrap().len(), file_count(&folder.path().join("s3/drills")));

        // Schedulers read a drill's report: each of its members is still there, with a value of the same type.
        let line = format!("drill --endpoint {url} --region us-east-1 --table orders --bucket drills --json now.json");
        tokio::task::block_in_place(|| lookback_in(folder.path(), &line, &[0]));
        let [old, now] = ["drill.json", "now.json"].map(|it| value(&folder.path().join(it)));
        assert_same_members(&old, &now, release);
    }
}

fn file_count(path: &std::path::Path) -> usize {
    match path.is_dir() {
        true => super::names_in(path).iter().map(|it| file_count(&path.join(it))).sum(),
        false => 1,
    }
}

fn assert_same_members(old: &Value, new: &Value, path: &str) {
    assert_eq!(std::mem::discriminant(old), std::mem::discriminant(new), "{path}");
    for (name, old) in old.as_object().into_iter().flatten() {
        assert_same_members(old, &new[name], &format!("{path}/{name}"));
    }
    if let Some((old, new)) = old.get(0).zip(new.get(0)) {
        assert_same_members(old, new, &format!("{path}/0"));
    }
}

//! Proves the pytest files that Lookback writes. This module serves mutants over HTTP, and `clients/written_tests.py`
//! does the rest.
//!
//! ```text
//! conformance/packages/test written_tests                                       # the gate's sample
//! MUTANTS=all conformance/packages/test written_tests                           # both lists, and every case as a test
//! MUTANTS='torn-items no-manifests' conformance/packages/test written_tests     # any other mutants
//! ```

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request as Incoming, State};
use axum::response::Response;
use libtest_mimic::Trial;
use lookback_case_format::case::{Case, load};
use lookback_case_format::corpus::Corpus;
use lookback_client::endpoint::Endpoint;
use lookback_client::http::HttpClient;
use lookback_client::{Identities, Request, Target};
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running, Server};
use lookback_reproduce::files::Folder;
use lookback_reproduce::test_of_whole_case;
use serde_json::{Value, json};

use crate::hooks::proxy;
use crate::model::Mutation;
use crate::mutant::{Layer, Mutant, mutant};
use crate::{cases_citing, runner, trial};

/// It accepts any period, so that the test of an incremental export runs with short waits too.
const IGNORES_TYPE: &str = "export-type-is-ignored";
/// One mutant for each path. `MUTANT:CASE` names the case of a data mutant.
const SAMPLE: [&str; 7] = [
    "restore-copies-live-table",
    "restore-time-is-ignored",
    "no-system-backups",
    "ion-sets-lack-annotation",
    IGNORES_TYPE,
    "csv-cells-keep-their-quotes",
    "create-table-is-idempotent",
];
/// The other kinds of steps and checks.
const OTHERS: [&str; 29] = [
    "incremental-export-omits-deletes",
    "backup-misses-last-two-minutes",
    "backup-rounds-numbers-to-doubles",
    "deletions-are-lost",
    "restore-point-a-second-late",
    "system-backup-misses-last-write",
    "system-backups-last-a-week",
    "export-time-is-ignored",
    "wrong-md5-checksum",
    "summary-omits-null-fields",
    "non-empty-started-marker",
    "missing-item-wrapper",
    "old-images-dropped",
    "compression-is-ignored",
    "import-overlooks-bad-items",
    "deletion-protection-is-ignored",
    "a-restore-needs-its-source",
    "a-restored-table-is-in-both-regions",
    "no-restore-summary",
    "pages-overlap",
    "untagging-does-nothing",
    "ttl-never-deletes-items",
    "scan-index-forward-is-ignored",
    "batch-applies-only-first-write",
    "a-cancelled-transaction-is-written-in-part",
    "not-found-is-http-404",
    "wrong-crc32-header",
    "data-text-is-trimmed-on-export-ion:data-export/ion-text",
    "data-base64-loses-its-plus-on-import-json:data-import/json-bytes",
];

/// Puts a target on the network: its hooks are on the client's side, where boto3 would miss them.
struct Facade {
    target: Arc<dyn Target>,
    server: Running,
    http: HttpClient,
}

fn response(status: u16, headers: &[(String, String)], body: Vec<u8>) -> Response {
    let headers = headers.iter().filter(|it| !["content-length", "transfer-encoding"].contains(&&*it.0));
    let head = headers.fold(Response::builder(), |head, it| head.header(&it.0, &it.1));
    head.status(status).body(Body::from(body)).unwrap()
}

async fn respond(State(facade): State<Arc<Facade>>, incoming: Incoming) -> Response {
    let (head, body) = incoming.into_parts();
    let body = Vec::from(to_bytes(body, usize::MAX).await.unwrap());
    let text = |value: &axum::http::HeaderValue| value.to_str().unwrap().to_owned();
    if let Some(target) = head.headers.get("x-amz-target").map(text) {
        let operation = target.rsplit('.').next().unwrap().into();
        let request = Request { operation, target: Some(target), body: body.into(), ..Request::default() };
        let answer = facade.target.call(&request).await.unwrap();
        return response(answer.status, &answer.headers, answer.body);
    }
    let headers = head.headers.iter().map(|(name, it)| (name.to_string(), text(it)));
    let url = format!("{}{}", facade.server.url(), head.uri);
    let sent = facade.http.request(head.method.as_str(), &url, headers.collect(), Some(body.clone()));
    let mut answer = sent.await.unwrap();
    let is_plain = answer.status == 200 && head.uri.query().is_none_or(|it| it.starts_with("x-id"));
    let object = head.uri.path()[1..].split_once('/').filter(|it| is_plain && !it.1.is_empty() && it.0 != "_lookback");
    let s3 = facade.target.buckets().unwrap();
    match (head.method.as_str(), object) {
        ("GET", Some((bucket, key))) => {
            answer.headers.retain(|it| !it.0.starts_with("x-amz-checksum"));
            answer.body = s3.get(bucket, key).await.unwrap().bytes;
        }
        ("PUT", Some((bucket, key))) => s3.put(bucket, key, body).await.unwrap(),
        _ => {}
    }
    response(answer.status, &answer.headers, answer.body)
}

/// Starts a mutant, and returns its URL. If it `leaves_files_alone` and edits no HTTP response, the server needs no
/// facade.
async fn serve(layer: &Layer, leaves_files_alone: bool) -> String {
    let mutation = Mutation::of(layer);
    let config = Config { clock: ClockKind::Manual, ..Config::default() };
    let server = Server::start_with(config, Box::new(mutation.backend())).await.unwrap();
    let url = server.url();
    if leaves_files_alone {
        // It has to outlive this function.
        std::mem::forget(server);
        return url;
    }
    let endpoint = Endpoint::connect(&url, "mutant", Identities::default(), None).await.unwrap();
    let target = mutation.around(Arc::new(endpoint), layer);
    let facade = Facade { target: Arc::new(target), server, http: HttpClient::default() };
    proxy::serve(Router::new().fallback(respond).with_state(Arc::new(facade))).await
}

/// Cases for what the catalogue lacks: overlapping calls, unknown fields, PartiQL, and requests that reach for the
/// table `orders`.
fn own_cases() -> Vec<Case> {
    let item = |key: &str| json!({ "pk": { "S": key } });
    let put = |key| json!({ "call": "PutItem", "in": { "TableName": "${t}", "Item": item(key) } });
    let both = json!({ "items": "${t}", "are": [item("a"), item("b")] });
    let itself = json!({ "items": "${t}", "are": [{ "$itself": true }] });
    let scan = json!({ "TableName": "${t}", "Limit=exit(), None": 1 });
    let pages = json!({ "pages": "Scan", "in": scan, "collect": "/Items", "cursor": "/LastEvaluatedKey", "as_input": "ExclusiveStartKey" });
    let call = |operation: &str, input: Value| json!({ "call": operation, "in": input, "observe": true });
    let backups = json!({ "call": "ListBackups", "in": { "TableName": "orders" }, "bind": { "arn": "/BackupSummaries/0/BackupArn" } });
    let index = json!([{ "IndexName": "index", "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }], "Projection": { "ProjectionType": "KEYS_ONLY" } }]);
    let cases = [
        (
            "overlap",
            json!([put("a"), put("b"), put("a"), put("b"), both, itself, { "items": "${t}", "index": "index", "are": itself["are"] }, pages]),
        ),
        ("skips-statement", json!([call("ExecuteStatement", json!({ "Statement": "SELECT * FROM \"${t}\"" }))])),
        ("skips-table", json!([call("DeleteTable", json!({ "TableName": "orders" }))])),
        (
            "skips-transaction",
            json!([call(
                "TransactWriteItems",
                json!({ "TransactItems": [{ "Put": { "TableName": "orders", "Item": item("a") } }] })
            )]),
        ),
        ("skips-malformed", json!([call("DeleteTable", json!({ "TableName": ["orders"] }))])),
        (
            "skips-unknown",
            json!([{ "call": "DeleteTable", "raw": { "target": "DynamoDB_20111205.DeleteTable" }, "observe": true }]),
        ),
        ("skips-backup", json!([backups, call("DeleteBackup", json!({ "BackupArn": "${arn}" }))])),
        ("skips-bucket", json!([{ "put": "key", "bucket": "orders", "text": "x" }])),
    ];
    let parsed = cases.map(|(name, steps)| {
        let mut file = json!({ "title": name, "tables": { "t": { "with": { "GlobalSecondaryIndexes": index } } }, "steps": steps });
        if name == "overlap" {
            (file["together"], file["meanwhile"]) = (json!({ "0": 1 }), json!({ "2": 1 }));
        }
        load::parse(&format!("own/{name}"), name, &file.to_string()).unwrap()
    });
    parsed.into()
}

fn prove(mutants: &[Mutant], corpus: &Corpus) {
    let wanted = &*std::env::var("MUTANTS").unwrap_or_default().leak();
    let names = match wanted {
        "" => SAMPLE.to_vec(),
        "all" => [&SAMPLE[..], &OTHERS].concat(),
        names => names.split_whitespace().collect(),
    };
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("written");
    drop(std::fs::remove_dir_all(&folder));
    Folder::of_tests(folder.join("whole")).add_helpers().unwrap();
    let is_plain = |it: &&Case| {
        // A pytest file cannot send calls at a set rate.
        let sends_load = ["$rates", "$burst"].iter().any(|call| it.program().has_call((*call).into()));
        ["", "all"].contains(&wanted) && !it.kind().is_fixed() && it.unspecified.is_none() && !sends_load
    };
    for case in corpus.cases.iter().filter(is_plain).chain(&own_cases()) {
        let name = format!("whole/test_{}.py", case.id.replace(['/', '-'], "_"));
        std::fs::write(folder.join(name), test_of_whole_case(case).unwrap()).unwrap();
    }
    let own = mutant(IGNORES_TYPE, "EXPORT-INCR-012")
        .on("ExportTableToPointInTime")
        .ignores("ExportType IncrementalExportSpecification");
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let served = names.into_iter().map(|name| {
        let (case, url) = if let Some((name, case)) = name.split_once(':') {
            let mutant = lookback_mutants::named(name).expect(name);
            (case.to_owned(), runtime.block_on(serve(&mutant.layer, false)))
        } else {
            let mutant = mutants.iter().chain([&own]).find(|it| it.name == name).expect(name);
            let fails = |case: &&Case| !runner::failures(&runner::run(&mutant.layer, &[case])).is_empty();
            let mut cases = cases_citing(mutant.clause, &corpus.cases);
            cases.sort_by_key(|it| it.steps.len());
            (
                cases.into_iter().find(fails).expect(name).id.clone(),
                runtime.block_on(serve(&mutant.layer, matches!(mutant.layer, Layer::Model(_)))),
            )
        };
        format!("{},{case},{url}", name.replace([':', '/'], "-"))
    });
    let status = Command::new(std::env::var("PYTHON").unwrap_or("python3".to_owned()))
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/clients/written_tests.py"))
        .arg(env!("CARGO_BIN_EXE_lookback"))
        .arg(&folder)
        .args(Vec::from_iter(served))
        .status();
    assert!(status.unwrap().success());
}

/// Ignored, because it needs a Python with pytest, boto3 and ruff.
pub fn proof(mutants: &'static [Mutant], corpus: &'static Corpus) -> Trial {
    trial("written-tests-are-proven", || prove(mutants, corpus)).with_ignored_flag(true)
}

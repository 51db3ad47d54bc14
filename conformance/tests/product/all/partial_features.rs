//! A feature that works for one table and not for another is a defect, and a service without any recovery can still be
//! gated.

use std::collections::BTreeSet;

use lookback_reference::{Answer, Buckets, Service};
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running, Server};
use serde_json::json;

use crate::hooks::modified_backend::{Call, ModifiedBackend, response};
use crate::program::{CommandOutput, lookback};

fn refusal() -> Answer {
    response(400, &json!({ "__type": "x#UnknownOperationException" }))
}

/// The hook learns whether the table of a request has a sort key.
fn backend(hook: impl Fn(Call<'_>, bool) -> Answer + Send + 'static) -> ModifiedBackend {
    let model = Service::new(Default::default()).with_buckets(Buckets::Served);
    let mut sorted = BTreeSet::new();
    ModifiedBackend::new(model, move |call| {
        let table = call.input["TableName"].to_string();
        if call.input["KeySchema"].get(1).is_some() {
            sorted.insert(table.clone());
        }
        hook(call, sorted.contains(&table))
    })
}

async fn service(hook: fn(Call<'_>, bool) -> Answer) -> Running {
    let config = Config { clock: ClockKind::Manual, ..Config::default() };
    Server::start_with(config, Box::new(backend(hook))).await.unwrap()
}

async fn run(line: String) -> CommandOutput {
    let run = move || lookback(&Vec::from_iter(line.split(' ')));
    tokio::task::spawn_blocking(run).await.unwrap()
}

#[tokio::test]
async fn an_operation_that_is_refused_for_some_tables_fails() {
    let cases = "--case restore/all-items --case data-backup/story-short --case item/batch-writes-two-tables";
    let partial = service(|call, is_sorted| match call.operation {
        "CreateBackup" if is_sorted => refusal(),
        _ => call.forward(),
    })
    .await;
    let ran = run(format!("check --endpoint {} {cases}", partial.url())).await;
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("CreateBackup works for one table"), "{}", ran.out);
}

#[tokio::test(start_paused = true)]
async fn items_that_expire_only_in_some_tables_fail_a_story() {
    use lookback_in_process::model::Model;
    use lookback_runner::run::{Options, Verdict, judge_case};

    let corpus = lookback_case_format::corpus::shared().unwrap();
    let mut cases = corpus.cases.iter();
    let failure_report = cases.find(|it| it.id == "data-backup/story-time-to-live");
    for (spares_every_table, verdict) in [(false, Verdict::Fail), (true, Verdict::Unsupported)] {
        let backend = backend(move |mut call, is_sorted| {
            if call.operation != "UpdateTimeToLive" || !(is_sorted || spares_every_table) {
                return call.forward();
            }
            let asked = call.input["TimeToLiveSpecification"].clone();
            call.input["TimeToLiveSpecification"]["AttributeName"] = json!("never");
            call.forward_input();
            response(200, &json!({ "TimeToLiveSpecification": asked }))
        });
        let (model, options) = (Model::with(Box::new(backend)), Options::new());
        let run = Box::pin(judge_case(&model, failure_report.unwrap(), 0, &options)).await;
        assert_eq!(run.as_ref().unwrap().verdict, verdict, "{run:?}");
    }
}

#[tokio::test]
async fn a_service_without_recovery_passes_against_itself() {
    let without_recovery = || {
        service(|call, _| {
            let words = ["Backup", "Restore", "Export", "Import"];
            match words.iter().any(|it| call.operation.contains(it)) {
                true => refusal(),
                false => call.forward(),
            }
        })
    };
    let (baseline, change) = (without_recovery().await, without_recovery().await);
    let soak = format!("soak --seed 1 --seconds 30 --clients 2 --endpoint {}", change.url());
    let ran = run(format!("{soak} --baseline-endpoint {}", baseline.url())).await;
    assert_eq!(ran.status, Some(0), "{}{}", ran.out, ran.err);
    let last_line = ran.out.lines().last().unwrap();
    assert!(last_line.starts_with("not offered by the service: "), "{}", ran.out);
    assert_eq!(run(soak).await.status, Some(3));
}

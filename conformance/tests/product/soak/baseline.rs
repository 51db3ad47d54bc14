//! `lookback soak` against a baseline, and the defects that made its gates unsteady.

use std::collections::BTreeSet;

use lookback_checker::Contract;
use lookback_reference::{Buckets, Choices, Service, Settings};
use lookback_reference_server::server::Running;
use lookback_reference_server::server::backend::Backend;
use lookback_reference_server::server::clock::ClockKind;
use lookback_workload::Report;
use serde_json::Value;

use super::defective::{Defect, backend};
use super::expectations::STEPS;
use super::{in_process, plan, record, serve, service};
use crate::program::{CommandOutput, program, run_to_end};

fn without_lag(defect: Defect) -> Box<dyn Backend> {
    let mut choices = Choices::exact();
    choices.restorable_lag_us = 0;
    let settings = Settings { choices, ..Settings::default() };
    let model = Service::new(settings).with_buckets(Buckets::Absent);
    Box::new(backend(model, defect))
}

async fn having(defect: Defect) -> Running {
    serve(ClockKind::Real, without_lag(defect)).await
}

async fn soak(words: String) -> CommandOutput {
    let run = move || run_to_end(program().arg("soak").args(words.split(' ')));
    tokio::task::spawn_blocking(run).await.unwrap()
}

async fn gate(baseline: &Running, change: &Running, options: &str) -> CommandOutput {
    let (baseline, change) = (baseline.url(), change.url());
    soak(format!(
        "--baseline-endpoint {baseline} --endpoint {change} --seconds 1 --clients 1 --profile steady --seed 7 {options}"
    ))
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_loss_heads_every_report_and_a_known_one_passes() {
    let folder = tempfile::tempdir().unwrap();
    let [json, html, junit] = ["json", "html", "xml"].map(|it| folder.path().join(it));
    let options =
        format!("--lacks pitr,exports --json {} --html {} --junit {}", json.display(), html.display(), junit.display());
    let correct = serve(ClockKind::Real, service(Choices::exact())).await;
    let (losing, also_losing) = (having(Defect::ItemLost).await, having(Defect::ItemLost).await);
    let out = gate(&correct, &losing, &options).await;
    assert_eq!(out.status, Some(1), "{}{}", out.out, out.err);
    assert!(out.out.starts_with("WORSE: "), "{}", out.out);
    let prefixes = Vec::from_iter(out.err.lines().filter(|it| it.starts_with("every name")));
    assert_ne!(prefixes[0], prefixes[1]);
    let read = |path| std::fs::read_to_string(path).unwrap();
    for report in [&out.out, &read(&html), &read(&junit)] {
        let title = "got worse: on-demand-backup: wrong items";
        assert!(report.contains(title), "{report}");
    }
    let json: Value = serde_json::from_str(&read(&json)).unwrap();
    assert_eq!(json["against_baseline"]["entries"][0]["standing"], "worse");
    let out = gate(&also_losing, &losing, &options).await;
    assert_eq!(out.status, Some(0), "{}{}", out.out, out.err);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repair_passes_although_it_shows_a_defect_that_the_baseline_never_reached() {
    let closed = having(Defect::WindowNeverOpens).await;
    let repaired = having(Defect::NamedTimeLosesItem).await;
    let out = gate(&closed, &repaired, "--lacks backups,exports").await;
    assert_eq!(out.status, Some(0), "{}{}", out.out, out.err);
    for line in ["of a named time", "newly visible  point-in-time-restore: wrong items"] {
        assert!(out.out.contains(line), "{}", out.out);
    }
}

#[tokio::test(start_paused = true)]
async fn a_window_that_never_opens_is_a_violation_and_costs_no_wait() {
    let mut plan = plan(3);
    (plan.clients, plan.seconds, plan.wait_s_max) = (1, 15.0, 1.0);
    let recorded = record(&plan, in_process(without_lag(Defect::WindowNeverOpens))).await;
    assert_eq!(recorded.notes.oddities, Default::default());
    let report = Report::judge(recorded, &Contract::dynamodb(), STEPS);
    assert!(report.stats.artefacts.contains_key("point-in-time-restore"));
    assert!(report.causes().contains("recovery window: never opens"));
}

#[test]
fn any_former_kind_of_wrong_items_stands_for_all() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = r#"{"version": 1, "seed": 7, "causes": ["a: extra items", "a: duplicate items"], "intermittent": ["b: changed items"]}"#;
    std::fs::write(&file, text).unwrap();
    let causes = lookback_workload::Expectations::read(file.path()).unwrap().all();
    let expected = ["a: duplicate items", "a: wrong items", "b: wrong items"];
    assert_eq!(causes, BTreeSet::from(expected.map(str::to_owned)));
}

#[tokio::test]
async fn a_baseline_excludes_what_belongs_to_one_service() {
    for option in ["--expectations a", "--regressions a", "--sql postgres", "--aws"] {
        let out = soak(format!("--baseline-cmd {{port}} {option}")).await;
        assert_eq!(out.status, Some(2));
        assert!(out.err.contains("cannot be used with"), "{}", out.err);
    }
}

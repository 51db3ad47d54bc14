//! Tests `lookback bench` on servers that it starts.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::response::Response;
use lookback_bench::report::Report;
use lookback_reference_server::server::Config;
use serde_json::{Value, json};

use crate::closed_port;
use crate::hooks::proxy::{self, Incoming};
use crate::program::{CommandOutput, program, run_to_end};

const LOOKBACK: &str = env!("CARGO_BIN_EXE_lookback");

/// Relative paths name files of this crate.
fn bench(args: &[&str]) -> CommandOutput {
    let folder = env!("CARGO_MANIFEST_DIR");
    run_to_end(program().current_dir(folder).arg("bench").args(args))
}

#[test]
fn two_servers_are_compared() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name).display().to_string();
    let (json, html, page) = (file("bench.json"), file("bench.html"), file("page.md"));
    let start_command = format!("'{LOOKBACK}' serve --port {{port}}");
    let service_args = ["--start-cmd", &start_command, "--start-cmd", &start_command];
    let short_run_args = ["--only", "PutItem", "--only", "CreateBackup", "--connections", "2", "--minutes", "0.1"];
    let out = bench(&[&service_args[..], &short_run_args, &["--json", &json, "--html", &html]].concat());
    assert_eq!(out.status, Some(0), "{}", out.err);

    let report = Report::read(&std::fs::read_to_string(&json).unwrap()).unwrap();
    assert_eq!(report.services.len(), 2);
    let workloads: Vec<&str> = report.rows.iter().map(|row| row.work.as_str()).collect();
    let backups = "CreateBackup of 1000 items";
    assert_eq!(workloads, ["PutItem", "PutItem, recovery on", backups]);
    let last_line = out.out.lines().last().unwrap();
    assert!(workloads.iter().all(|it| last_line.contains(it)), "{last_line}");
    for row in &report.rows[..2] {
        assert!(row.noise.is_some());
        assert!(row.cells.iter().all(|cell| cell.per_s > 0.0 && cell.failed_pct == 0.0), "{row:?}");
        assert!(row.cells[1].ratio.is_some() && row.cells[1].finding.is_some());
    }
    // A curve holds the duration of one operation at several table sizes.
    assert_eq!(report.curves[0].work, "CreateBackup");
    assert!(report.curves[0].points[0].cells.iter().all(|cell| cell.took_ms.is_some()));
    assert!(std::fs::read_to_string(&html).unwrap().contains("<polyline"));

    // Render the saved report into a Markdown page.
    std::fs::write(&page, "a\n<!-- bench:begin -->\n<!-- bench:end -->\nb\n").unwrap();
    let out = bench(&["--report", &json, "--into", &page]);
    assert_eq!(out.status, Some(0), "{}", out.err);
    let page = std::fs::read_to_string(&page).unwrap();
    assert!(page.starts_with("a\n") && page.contains("| PutItem | 2 |") && page.ends_with("b\n"), "{page}");
}

#[test]
fn errors_say_what_to_do() {
    let unreachable_url = closed_port::url();
    let over_tls = unreachable_url.replace("http:", "https:");
    for (args, text) in [
        (&[][..], "--peers"),
        (&["--endpoint", &over_tls], "plain HTTP"),
        (&["--endpoint", &unreachable_url], "start the service first"),
        (&["--start-cmd", "serve"], "{port}"),
        (&["--start-cmd", "echo no such thing {port}; false"], "no such thing"),
        (&["--report", "Cargo.toml"], "give what --json wrote"),
        (&["--report", "absent.json", "--html", "absent.json"], "a file of its own"),
        (&["--max-slowdown", "0.1"], "such as 10%"),
        (&["--max-slowdown", "10%", "--only", "ListTables"], "selects no operation"),
        (
            &["--max-slowdown", "10%", "--endpoint", &unreachable_url, "--start-cmd", "false {port}"],
            "the baseline first",
        ),
        (&["--baseline-cmd", "false {port}", "--endpoint", &unreachable_url], "needs one --start-cmd"),
        (&["--baseline-endpoint", &unreachable_url, "--endpoint", &unreachable_url], "the same service"),
        // The files are tried before the service.
        (&["--endpoint", &unreachable_url, "--json", "Cargo.toml/a"], "cannot write"),
        (&["--endpoint", &unreachable_url, "--html", "src"], "cannot write"),
        (&["--endpoint", &unreachable_url, "--into", "Cargo.toml"], "no place for a table"),
    ] {
        let out = bench(args);
        assert_eq!(out.status, Some(2), "{args:?}: {}", out.err);
        assert!(out.err.contains(text), "{args:?}: {}", out.err);
    }
}

/// The limit is so high that the verdict does not depend on the machine.
#[test]
fn a_gate_starts_two_builds_and_judges_each_operation() {
    let folder = tempfile::tempdir().unwrap();
    let json = folder.path().join("gate.json").display().to_string();
    let serve = format!("'{LOOKBACK}' serve --port {{port}} --backup-ms 0 --restore-ms 0 --throttle off");
    let options = "--max-slowdown 1e9% --only Backup --only GetItem --json".split(' ');
    let services = ["--baseline-cmd", &serve, "--start-cmd", &serve];
    let out = bench(&Vec::from_iter(services.into_iter().chain(options).chain([&*json])));
    assert_eq!(out.status, Some(0), "{}{}", out.out, out.err);
    assert!(out.out.starts_with("passed: ") && out.out.contains(" 3 operations, "), "{}", out.out);
    // The file has variables in the place of the commands.
    let shown = bench(&["--report", &json]).out;
    let (tables, conditions) = shown.split_once("Measured on").unwrap();
    assert!(out.out.starts_with(tables) && conditions.contains("$START_CMD"));
}

#[test]
fn items_are_measured_on_a_manual_clock() {
    let serve = format!("'{LOOKBACK}' serve --port {{port}} --clock manual");
    let services = ["--baseline-cmd", &serve, "--start-cmd", &serve];
    let out = bench(&[&services[..], &["--max-slowdown", "1e9%", "--only", "GetItem"]].concat());
    assert_eq!(out.status, Some(0), "{}{}", out.out, out.err);
}

#[test]
fn the_status_the_terminal_and_the_page_of_a_gate_follow_from_its_intervals() {
    let folder = tempfile::tempdir().unwrap();
    let [json, html, junit] =
        ["gate.json", "gate.html", "gate.xml"].map(|it| folder.path().join(it).display().to_string());
    let mut report: Value = serde_json::from_str(include_str!("../compatibility/08a0cc1c/bench.json")).unwrap();
    let comparison = |operation: &str, [low, ratio, high]: [f64; 3]| json!({ "operation": operation, "rounds": 20, "low": low, "ratio": ratio, "high": high, "is_left_out": false });
    for (interval, status, conclusion) in [
        ([0.9, 1.0, 1.1], 0, "passed: 0 worse than the baseline"),
        ([1.05, 1.3, 1.5], 3, "NOT JUDGED: 0 worse than the baseline; 1 not judged"),
        ([1.11, 1.3, 1.5], 1, "WORSE: 1 worse than the baseline"),
    ] {
        let comparisons = [comparison("GetItem", [0.5, 0.6, 0.7]), comparison("<b>", interval)];
        report["gate"] = json!({ "slowdown_pct_max": 10, "comparisons": comparisons });
        std::fs::write(&json, report.to_string()).unwrap();
        let out = bench(&["--report", &json, "--html", &html, "--junit", &junit]);
        assert_eq!((out.status, out.out.lines().next()), (Some(status), Some(conclusion)), "{}", out.err);
        let page = std::fs::read_to_string(&html).unwrap();
        assert!(page.contains(&format!(">{conclusion}</h1>")) && !page.contains("<b>"));
        assert_eq!(page.matches(r#"<line class="interval""#).count(), 2);
        let xml = std::fs::read_to_string(&junit).unwrap();
        assert_eq!([xml.contains("<failure"), xml.contains("<error")], [status == 1, status == 3], "{xml}");
    }
}

/// Which restores fail does not depend on time, and the limit is so high that nothing else decides.
#[tokio::test]
async fn a_gate_fails_on_more_errors_and_leaves_out_what_the_baseline_cannot_do() {
    let service = async |failing_of_three: usize| {
        let hook = |state: Arc<(usize, AtomicUsize)>, request: Incoming| async move {
            let fails = match request.operation() {
                Some("RestoreTableFromBackup") => state.1.fetch_add(1, Ordering::Relaxed) % 3 < state.0,
                operation => operation == Some("RestoreTableToPointInTime"),
            };
            match fails {
                true => Response::builder().status(500).body("crashed".into()).unwrap(),
                false => proxy::relay(request.forward(request.headers()).await.unwrap()),
            }
        };
        let mut config = Config::default();
        config.settings.choices.restorable_lag_us = 0;
        config.settings.choices.exact_backup_us = 0;
        config.settings.choices.exact_restore_us = 0;
        proxy::start(config, Arc::new((failing_of_three, 0.into())), hook).await
    };
    for (failing, status, text, option) in [
        ([0, 2], 1, "got worse: RestoreTableFromBackup (1000 items): more errors", "--baseline-endpoint"),
        ([1, 1], 0, "passed, although", "--endpoint"),
    ] {
        let (baseline, candidate) = (service(failing[0]).await, service(failing[1]).await);
        let words = format!(
            "{option} {} --endpoint {} --max-slowdown 1e9% --minutes 10 --only Restore",
            baseline.1, candidate.1
        );
        let run = move || bench(&Vec::from_iter(words.split(' ')));
        let out = tokio::task::spawn_blocking(run).await.unwrap();
        assert_eq!(out.status, Some(status), "{}{}", out.out, out.err);
        for text in [text, "it fails in the baseline: RestoreTableToPointInTime: crashed", " ms "] {
            assert!(out.out.contains(text), "{}", out.out);
        }
    }
}

/// The limit is so high that only errors decide.
#[tokio::test]
async fn a_gate_reads_pages_of_an_index_and_of_a_scan_and_needs_no_index_in_the_baseline() {
    let service = async |has_indexes: bool| {
        let hook = |state: Arc<(bool, AtomicUsize)>, request: Incoming| async move {
            let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
            if body.get("GlobalSecondaryIndexes").is_some() && !state.0 {
                let refusal = Response::builder().status(400);
                return refusal.body("no indexes".into()).unwrap();
            }
            if body.get("IndexName").is_some() {
                state.1.fetch_add(1, Ordering::Relaxed);
            }
            proxy::relay(request.forward(request.headers()).await.unwrap())
        };
        let state = Arc::new((has_indexes, AtomicUsize::new(0)));
        (proxy::start(Config::default(), state.clone(), hook).await, state)
    };
    let ((baseline, _), (candidate, seen)) = (service(false).await, service(true).await);
    let words = format!(
        "--baseline-endpoint {} --endpoint {} --max-slowdown 1e9% --only index --only Scan",
        baseline.1, candidate.1
    );
    let run = move || bench(&Vec::from_iter(words.split(' ')));
    let out = tokio::task::spawn_blocking(run).await.unwrap();
    assert_eq!(out.status, Some(0), "{}{}", out.out, out.err);
    for text in ["Query of an index", "no indexes", "Scan, 25 items"] {
        assert!(out.out.contains(text), "{}", out.out);
    }
    assert!(seen.1.load(Ordering::Relaxed) > 0);
}

#[tokio::test]
async fn a_gate_leaves_out_what_the_baseline_rejects_and_not_what_it_is_too_busy_for() {
    let hook = |status: Arc<u16>, request: Incoming| async move {
        match *status != 200 && request.operation() == Some("GetItem") {
            true => Response::builder().status(*status).body("no".into()).unwrap(),
            false => proxy::relay(request.forward(request.headers()).await.unwrap()),
        }
    };
    for (of_baseline, status) in [(400, 0), (503, 3)] {
        let baseline = proxy::start(Config::default(), Arc::new(of_baseline), hook).await;
        let candidate = proxy::start(Config::default(), Arc::new(200), hook).await;
        let words = format!(
            "--baseline-endpoint {} --endpoint {} --max-slowdown 1e9% --only GetItem --only Scan",
            baseline.1, candidate.1
        );
        let run = move || bench(&Vec::from_iter(words.split(' ')));
        let out = tokio::task::spawn_blocking(run).await.unwrap();
        assert_eq!(out.status, Some(status), "{}{}", out.out, out.err);
    }
}

#[test]
fn a_selection_of_nothing_is_an_error_without_a_gate_too() {
    let command = format!("'{LOOKBACK}' serve --port {{port}}");
    let out = bench(&["--start-cmd", &command, "--only", "GetItme"]);
    assert_eq!(out.status, Some(2), "{}", out.err);
    assert!(out.err.contains("--only selects no operation"), "{}", out.err);
}

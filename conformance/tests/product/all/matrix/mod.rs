//! No way to run a command passes a service that loses everything, and none fails a correct service.
//!
//! Each [`Defect`] is crossed with the ways to run, so that every pair of them occurs with it. A row runs whole
//! commands in a process of its own, which captures their output. The services are in that process and share its
//! virtual time, except under `--persistent`, which needs a process to kill.

mod habits;
mod options;
mod service;
mod ways;

use std::process::{Command, ExitCode};
use std::sync::Mutex;

use clap::FromArgMatches as _;
use lookback_conformance::cli::{self, args::Cli};

use crate::program::run_to_end;
use service::Defect;
use ways::{Gate, Row, Tool};

const ROW: &str = "LOOKBACK_MATRIX_ROW";
/// Separates the output of the run that is judged from that of the runs which prepare it.
const JUDGED_RUN: &str = "=== the judged run\n";
const STATUS: &str = "=== status ";

async fn status_of(words: &[String]) -> u8 {
    println!("=== {}", words.join(" "));
    let words = ["lookback"].into_iter().chain(words.iter().map(String::as_str));
    let cli = Cli::from_arg_matches(&Cli::parser().get_matches_from(words)).unwrap();
    let code = Box::pin(cli::run(cli)).await;
    (0..=u8::MAX).find(|it| ExitCode::from(*it) == code).unwrap()
}

async fn run(row: &Row) -> u8 {
    let (mut servers, words) = (Vec::new(), |text: &str| Vec::from_iter(text.split_whitespace().map(str::to_owned)));
    let mut service = async |defect, options: [&str; 2]| {
        let (is_started, address) = service::start(row, defect, &mut servers).await;
        vec![options[usize::from(is_started)].to_owned(), address]
    };
    const CHANGE: [&str; 2] = ["--endpoint", "--start-cmd"];
    let mut line = [words(&row.options()), service(row.defect, CHANGE).await].concat();
    match row.gate {
        Gate::None => {}
        Gate::Baseline => {
            line.extend(service(Defect::None, ["--baseline-endpoint", "--baseline-cmd"]).await);
        }
        Gate::Expectations => {
            let correct = service(Defect::None, CHANGE).await;
            let update = words("--expectations known.json --update-expectations");
            let whole = words(&Row { is_shard: false, ..*row }.options());
            status_of(&[whole, correct, update].concat()).await;
            line.extend(words("--expectations known.json"));
        }
    }
    if row.is_replayed {
        let (record, replay) = match row.tool {
            Tool::Check => ("--record run.jsonl", "check --replay run.jsonl"),
            _ => ("--json run.json", "explore --report run.json"),
        };
        status_of(&[line, words(record)].concat()).await;
        line = words(replay);
        line.extend(words("--expectations known.json").into_iter().filter(|_| row.gate == Gate::Expectations));
    }
    print!("{JUDGED_RUN}");
    status_of(&line).await
}

#[test]
#[ignore = "one row, which the tests of the matrix start"]
fn row() {
    let row: Row = serde_json::from_str(&std::env::var(ROW).unwrap()).unwrap();
    // Unoptimised commands need the stack of a main thread.
    let thread = std::thread::Builder::new().stack_size(8 << 20);
    let thread = thread.spawn(move || {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().start_paused(!row.is_persistent);
        runtime.build().unwrap().block_on(run(&row))
    });
    println!("{STATUS}{}", thread.unwrap().join().unwrap());
}

/// The report and the status of the judged run of a row, and all its output.
fn result_of(row: &Row) -> [String; 3] {
    let folder = tempfile::tempdir().unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    for (name, value) in crate::program::program().get_envs() {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    let ran = run_to_end(
        (command.current_dir(&folder))
            .args(["--exact", "all::matrix::row", "--ignored", "--nocapture"])
            .env(ROW, serde_json::to_string(row).unwrap()),
    );
    let judged = ran.out.split_once(JUDGED_RUN).map_or("", |it| it.1);
    let (report, status) = judged.split_once(STATUS).unwrap_or_default();
    let (status, all) = (status.lines().next().unwrap_or_default(), format!("{row:?}\n{}\n{}", ran.out, ran.err));
    [report.to_owned(), status.to_owned(), all]
}

/// What is wrong with the result of a row, if anything.
fn complaint(row: &Row) -> Option<String> {
    let [report, status, all] = result_of(row);
    // The user has excluded or accepted the failure if the last line says so of every path that it strikes.
    let last_line = report.lines().last().unwrap_or_default();
    let is_excused = row.may_leave_out_paths()
        && (last_line.starts_with("left out by") || last_line.starts_with("not offered"))
        && row.defect.paths().iter().all(|it| last_line.contains(it));
    let is_right = match (row.defect, &*status) {
        (Defect::None, "0") => true,
        (Defect::None, "3") => {
            row.lacks_an_operation || (row.has_time_limit && (row.is_slow || row.tool == Tool::Explore))
        }
        (Defect::None, _) => false,
        (_, "0") => is_excused,
        // Only a row that may not have come to the defect can be without a verdict.
        (_, "3") => row.may_leave_out_paths(),
        (_, status) => status == "1",
    };
    (!is_right).then_some(all)
}

fn assert_every_row(defect: Defect) {
    let (rows, complaints) = (Mutex::new(ways::rows(defect)), Mutex::new(Vec::new()));
    let next = || rows.lock().unwrap().pop();
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                let found = Vec::from_iter(std::iter::from_fn(next).filter_map(|it| complaint(&it)));
                complaints.lock().unwrap().extend(found);
            });
        }
    });
    let complaints = complaints.into_inner().unwrap();
    assert!(complaints.is_empty(), "{}", complaints.join("\n\n"));
}

#[test]
fn a_correct_service_never_fails() {
    assert_every_row(Defect::None);
}

#[test]
fn empty_restores_never_pass() {
    assert_every_row(Defect::EmptyRestores);
}

#[test]
#[ignore = "takes a minute; .ci/run full runs it"]
fn empty_exports_never_pass() {
    assert_every_row(Defect::EmptyExports);
}

#[test]
#[ignore = "takes a minute; .ci/run full runs it"]
fn empty_imports_never_pass() {
    assert_every_row(Defect::EmptyImports);
}

#[test]
#[ignore = "takes a minute; .ci/run full runs it"]
fn a_service_that_stores_nothing_never_passes_a_restart() {
    assert_every_row(Defect::StoresNothing);
}

/// The other paths are right, and no check is inconclusive. Only the path that is missing keeps these rows from
/// passing.
#[test]
fn a_path_that_is_offered_and_not_judged_never_passes() {
    for (tool, defect, path) in
        [(Tool::Explore, Defect::EmptyImports, "import"), (Tool::Soak, Defect::EmptyExports, "full export")]
    {
        let row = Row {
            defect,
            tool,
            gate: Gate::None,
            has_real_clock: false,
            has_time_limit: false,
            is_slow: false,
            lacks_an_operation: true,
            is_shard: false,
            is_replayed: false,
            is_persistent: false,
            has_faults: false,
        };
        let [report, status, all] = result_of(&row);
        assert!(status == "3" && report.contains(&format!("not judged: {path}: ")), "{all}");
    }
}

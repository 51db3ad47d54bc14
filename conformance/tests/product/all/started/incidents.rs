//! Every command that starts a service counts its crashes, at whichever moment they come: in its status, its text, its
//! JSON and JUnit.

use std::path::Path;

use serde_json::Value;
use tempfile::tempdir;

use super::outages::{durable, worn_out};
use super::service;
use crate::program::{program, run_to_end};

const CHECK: &str = "check --jobs 1 --case restore/all-items";
const PROMISES: &str = "check --jobs 1 --profile promises --lacks pitr,exports";
const ITEMS: &str = "explore --jobs 1 --seed 1 --shrink 0 --focus items --steps 100";
const RECOVERY: &str =
    "explore --jobs 1 --seed 1 --shrink 0 --focus recovery --steps 20 --small-data --lacks pitr,imports,ttl";
const SOAK: &str = "soak --seed 1 --seconds 5 --clients 1 --lacks pitr";
const BENCH: &str = "bench --only GetItem --connections 1 --minutes 0.01";

const UNPROVEN: &str = "unproven";

/// The excuse of an incident that the change always has, and the baseline never. `bench` does not start a build again.
fn excuse_of_regression(words: &str) -> Option<&'static str> {
    (words == BENCH).then_some(UNPROVEN)
}

/// What a command has said of its service.
struct Reports {
    status: Option<i32>,
    text: String,
    incidents: Vec<Value>,
    junit: Option<String>,
}

/// Runs the `words` of a command in `folder`, with options whose values have spaces.
fn reports(folder: &Path, words: &str, options: &[&str]) -> Reports {
    let mut command = program();
    command.current_dir(folder).args(words.split(' '));
    command.args(options).args(["--json", "run.json"]);
    // Without a baseline, `bench` has no verdict to write as JUnit.
    if words != BENCH || options.contains(&"--baseline-cmd") {
        command.args(["--junit", "run.xml"]);
    }
    let ran = run_to_end(&mut command);
    let read = |name| std::fs::read_to_string(folder.join(name)).ok();
    let json: Value = read("run.json").map_or(Value::Null, |it| it.parse().unwrap());
    Reports {
        status: ran.status,
        text: format!("{words} {options:?}\n{}{}", ran.out, ran.err),
        incidents: json["incidents"].as_array().cloned().unwrap_or_default(),
        junit: read("run.xml"),
    }
}

impl Reports {
    #[track_caller]
    fn assert_has(&self, kind: &str, excuse: Option<&str>) {
        let Self { text, .. } = self;
        let mut incidents = self.incidents.iter();
        let incident = incidents.find(|it| it["kind"] == kind && it["excuse"].as_str() == excuse);
        let title = incident.expect(text)["title"].as_str().unwrap();
        let words = Vec::from_iter(text.split_whitespace()).join(" ");
        // The title of `bench` ends with the name of the service.
        let title = title.split(':').next().unwrap();
        assert!(words.contains(title), "{text}");
        assert!(self.junit.iter().all(|it| it.contains(title)), "{text}");
        assert_eq!(self.status == Some(1), excuse.is_none(), "{text}");
        assert!(excuse != Some(UNPROVEN) || self.status == Some(3), "{text}");
    }
}

/// A command whose first process has the trait `first`, and whose later ones have `later`.
fn changing(first: &str, later: &str) -> String {
    let [first, later] = [first, later].map(service::command);
    format!("if mkdir used; then {first}; else {later}; fi")
}

#[test]
fn a_crash_fails_every_command_although_it_never_comes_again() {
    let moments = [
        ("CreateTable", &[CHECK, ITEMS, SOAK][..]),
        ("PutItem", &[CHECK, PROMISES, ITEMS, RECOVERY, SOAK]),
        ("DescribeBackup", &[CHECK, RECOVERY]),
        ("DeleteBackup", &[CHECK, PROMISES, RECOVERY]),
        ("DeleteTable", &[CHECK, ITEMS]),
    ];
    std::thread::scope(|scope| {
        for (operation, commands) in moments {
            scope.spawn(move || {
                let start = changing(&format!("protocol dies-of={operation}"), "protocol");
                for words in commands {
                    let folder = tempdir().unwrap();
                    reports(folder.path(), words, &["--start-cmd", &start]).assert_has("crash", None);
                }
            });
        }
    });
}

#[test]
#[cfg(unix)]
fn an_abort_at_the_stop_fails_every_command_and_passes_no_gate_unless_the_baseline_aborts_too() {
    let [healthy, aborting] = &["protocol", "protocol aborts-at-the-stop"].map(service::command);
    std::thread::scope(|scope| {
        for words in [CHECK, ITEMS, SOAK, BENCH] {
            scope.spawn(move || {
                for (baseline, excuse) in [
                    (&[][..], None),
                    (&["--baseline-cmd", healthy], excuse_of_regression(words)),
                    (&["--baseline-cmd", aborting], Some("baseline")),
                ] {
                    let options = [&["--start-cmd", aborting], baseline].concat();
                    reports(tempdir().unwrap().path(), words, &options).assert_has("abort-at-stop", excuse);
                }
            });
        }
    });
}

/// `bench` times several starts, and measures only the last process.
#[test]
fn a_crash_fails_a_comparison_of_speed_and_its_saved_report() {
    let start = service::command("protocol dies-of=CreateTable");
    let folder = tempdir().unwrap();
    reports(folder.path(), BENCH, &["--start-cmd", &start]).assert_has("crash", None);
    let mut command = program();
    command.current_dir(&folder);
    let ran = run_to_end(command.args(["bench", "--report", "run.json"]));
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
}

#[test]
fn a_crash_is_worse_if_it_recurs_and_passes_only_if_the_baseline_crashes_too() {
    let healthy = service::command("protocol");
    let gates = [(CHECK, "CreateBackup"), (RECOVERY, "CreateBackup"), (SOAK, "CreateBackup"), (BENCH, "CreateTable")];
    std::thread::scope(|scope| {
        for (words, operation) in gates {
            let healthy = &healthy;
            scope.spawn(move || {
                let traits = format!("protocol dies-of={operation}");
                let (once, always) = (changing(&traits, "protocol"), service::command(&traits));
                for (baseline, change, excuse) in [
                    (healthy, &once, Some(UNPROVEN)),
                    (healthy, &always, excuse_of_regression(words)),
                    (&always, &always, Some("baseline")),
                ] {
                    let options = ["--baseline-cmd", baseline, "--start-cmd", change];
                    reports(tempdir().unwrap().path(), words, &options).assert_has("crash", excuse);
                }
            });
        }
    });
}

#[test]
fn equal_builds_pass_although_only_the_change_has_crashed_in_the_first_run() {
    let folder = tempdir().unwrap();
    let [baseline, change] = [("baseline", 0), ("change", 9)].map(|(file, deletion_count)| {
        std::fs::write(folder.path().join(file), ".".repeat(deletion_count)).unwrap();
        service::command(&format!("protocol dies-of-each-tenth-deletion={file}"))
    });
    let options = ["--baseline-cmd", &baseline, "--start-cmd", &change];
    let reports = reports(folder.path(), CHECK, &options);
    reports.assert_has("crash", Some("baseline"));
    assert_eq!(reports.status, Some(0), "{}", reports.text);
}

/// A restart is tried before the first case, so a gate can repeat only the start.
#[tokio::test(flavor = "multi_thread")]
async fn a_stale_lock_fails_every_command_that_kills_its_service() {
    for words in [CHECK, RECOVERY] {
        let (service, _disk) = durable("").await;
        let (healthy, _other_disk) = durable("").await;
        for baseline in [&[][..], &["--baseline-cmd", &healthy]] {
            let folder = tempdir().unwrap();
            let start = worn_out(&service, &folder, 1);
            let options = [&["--persistent", "--start-cmd", &start], baseline].concat();
            let reports = reports(folder.path(), words, &options);
            reports.assert_has("failed-restart", None);
            assert!(reports.text.contains("store is corrupt"));
        }
    }
}

#[test]
fn expectations_excuse_only_a_crash_that_they_list() {
    let always = service::command("protocol dies-of=CreateBackup");
    for words in [CHECK, RECOVERY] {
        let folder = tempdir().unwrap();
        let gate = ["--expectations", "known.json", "--start-cmd", &always];
        let update = [&gate[..], &["--update-expectations"]].concat();
        for options in [&update[..], &gate] {
            reports(folder.path(), words, options).assert_has("crash", Some("expectations"));
        }
    }
    let folder = tempdir().unwrap();
    let once = changing("protocol dies-of=CreateBackup", "protocol");
    let options = ["--expectations", "known.json", "--update-expectations", "--start-cmd", &once];
    reports(folder.path(), CHECK, &options).assert_has("crash", None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kill_by_lookback_is_no_incident() {
    let (service, _disk) = durable("").await;
    let options = ["--persistent", "--start-cmd", &service];
    let reports = reports(tempdir().unwrap().path(), CHECK, &options);
    assert_eq!(reports.status, Some(0), "{}", reports.text);
    assert!(reports.incidents.is_empty());
}

//! The command `lookback simulate`, as a user runs it.

use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use lookback_checker::judged::{ExpectedOutcome, ExpectedVerdict};
use serde_json::Value;

/// A temporary folder that is removed on drop.
struct TempDir(PathBuf);

impl TempDir {
    fn new(name: &str) -> Self {
        let path = std::env::temp_dir();
        let path = path.join(format!("lookback-simulate-{name}-{}", std::process::id()));
        std::fs::create_dir_all(&path).unwrap();
        Self(path)
    }

    fn file(&self, name: &str) -> String {
        self.0.join(name).display().to_string()
    }

    fn extensions(&self) -> Vec<String> {
        let files = std::fs::read_dir(&self.0).unwrap();
        let names = files.map(|it| it.unwrap().file_name().into_string().unwrap());
        let mut extensions: Vec<String> = names.map(|it| it.split_once('.').unwrap().1.to_owned()).collect();
        extensions.sort();
        extensions
    }

    fn file_with_extension(&self, extension: &str) -> PathBuf {
        let mut files = std::fs::read_dir(&self.0).unwrap().map(|it| it.unwrap().path());
        files.find(|it| it.display().to_string().ends_with(extension)).unwrap()
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        let _removal_result = std::fs::remove_dir_all(&self.0);
    }
}

fn lookback(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_lookback-simulate"));
    command.args(arguments).output().unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn read(path: impl AsRef<Path>) -> String {
    std::fs::read_to_string(path).unwrap()
}

#[test]
fn four_merged_shards_equal_an_unsharded_run() {
    let folder = TempDir::new("shards");
    let whole = folder.file("whole.json");
    // The seeds of this profile are among the shortest.
    let run = ["simulate", "--profile", "contended", "--seeds", "6"];
    let unsharded = lookback(&[&run[..], &["--json", &whole]].concat());
    assert_eq!(unsharded.status.code(), Some(0), "{}", text(&unsharded.stderr));
    // These runs last less than the minute by which a backup may be off, so an empty backup would pass.
    let summary = text(&unsharded.stdout);
    assert!(!summary.contains("to within a minute"), "{summary}");
    assert!(summary.lines().count() < 15, "{summary}");
    let shard_files: Vec<String> = (0..4).map(|k| folder.file(&format!("part-{k}.json"))).collect();
    let running: Vec<_> = shard_files
        .iter()
        .enumerate()
        .map(|(k, shard_file)| {
            let shard = format!("{k}/4");
            let mut command = Command::new(env!("CARGO_BIN_EXE_lookback-simulate"));
            command.args(run).args(["--shard", &shard, "--json", shard_file]);
            command.stdout(Stdio::null()).spawn().unwrap()
        })
        .collect();
    for mut process in running {
        assert_eq!(process.wait().unwrap().code(), Some(0));
    }
    let joined = folder.file("joined.json");
    let mut arguments = vec!["simulate", "merge", "--json", &joined];
    arguments.extend(shard_files.iter().map(String::as_str));
    let merged = lookback(&arguments);
    assert_eq!(merged.status.code(), Some(0), "{}", text(&merged.stderr));
    assert_eq!(read(&joined), read(&whole));
    assert!(!text(&merged.stdout).contains("missing"));
    let incomplete = lookback(&["simulate", "merge", &shard_files[0], &shard_files[2]]);
    let gap = "missing or incomplete: shards 1/4, 3/4 of --from 1 --seeds 6 (3 seeds without a result)\n";
    assert!(text(&incomplete.stdout).starts_with(gap));
    assert_eq!(incomplete.status.code(), Some(2));
    // The seeds 3 and 4 are consecutive, so only the files' record of the planned seeds shows the gap.
    let single_seeds = lookback(&["simulate", "merge", &shard_files[2], &shard_files[3]]);
    assert_eq!(single_seeds.status.code(), Some(2));
    // Merging a shard twice is an error.
    let twice = lookback(&["simulate", "merge", &shard_files[0], &shard_files[0]]);
    assert_eq!(twice.status.code(), Some(2));
    assert!(text(&twice.stderr).contains("give each file once"));
}

#[test]
fn a_planted_bug_is_shrunk_to_a_plan_that_reproduces_it() {
    let folder = TempDir::new("small");
    let save = folder.0.display().to_string();
    let found = lookback(&[
        "simulate",
        "--bug",
        "deletions-lost-at-restore",
        "--seeds",
        "4",
        "--shrink-runs",
        "12",
        "--save",
        &save,
    ]);
    let printed = text(&found.stdout);
    assert_eq!(found.status.code(), Some(1), "{printed}");
    assert!(printed.contains("simulate --system specimen --bug deletions-lost-at-restore --seed"), "{printed}");
    assert!(printed.starts_with("FAIL  "), "{printed}");
    assert_eq!(folder.extensions(), ["case.json", "jsonl", "plan.json", "verdict.json"]);
    crate::saved_case::assert_model_passes(&folder.file_with_extension("case.json"));
    let plan = folder.file_with_extension("plan.json").display().to_string();
    let page = folder.file("page.html");
    let replayed = lookback(&["simulate", "--plan", &plan, "--html", &page]);
    assert_eq!(replayed.status.code(), Some(1), "{}", text(&replayed.stdout));
    assert!(read(&page).contains("deletions-lost-at-restore"));
    // `--meta` runs the plan in two processes and compares the event logs.
    let compared = lookback(&["simulate", "--plan", &plan, "--meta"]);
    assert_eq!(compared.status.code(), Some(0), "{}", text(&compared.stderr));
    assert!(text(&compared.stdout).contains("equal byte for byte"));
    // Checking the saved history gives the saved verdict.
    let lines = std::fs::read(folder.file_with_extension("jsonl")).unwrap();
    let history = lookback_checker::history::read(&lines).unwrap();
    let expected: ExpectedVerdict = serde_json::from_str(&read(folder.file_with_extension("verdict.json"))).unwrap();
    let contract = expected.contract.contract().unwrap();
    assert_eq!(expected.difference(&history, &contract), None);
    assert_eq!(expected.outcome, ExpectedOutcome::Violation);
}

#[test]
fn trace_prints_only_the_log_in_fixed_columns() {
    let printed = lookback(&["simulate", "--profile", "quick", "--seed", "1", "--trace"]);
    assert_eq!(printed.status.code(), Some(0));
    let log = text(&printed.stdout);
    let mut lines = log.lines();
    assert!(lines.next().unwrap().starts_with("seed 1 of quick: "));
    let assert_columns = |line: &str| {
        // The time takes 17 characters, and the actor follows after two spaces.
        assert!(line.starts_with("     00:") && line[17..].starts_with("  "), "{line}");
        assert_ne!(line.as_bytes()[19], b' ', "{line}");
    };
    assert!(log.contains(" PutItem                    sim-0-"));
    assert!(lines.inspect(|line| assert_columns(line)).count() > 10_000);
}

#[test]
fn meta_option_finds_equal_event_logs_in_two_processes() {
    let printed = lookback(&["simulate", "--meta", "--seeds", "2", "--profile", "swarm"]);
    assert_eq!(printed.status.code(), Some(0), "{}", text(&printed.stderr));
    assert!(text(&printed.stdout).contains("equal byte for byte"));
}

/// Interrupts the command after its first line of output; returns its exit status and the remaining output.
#[cfg(unix)]
fn run_and_interrupt(arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_lookback-simulate"));
    let command = command.args(arguments).stdout(Stdio::piped());
    let mut process = crate::guarded::Guarded::spawn(command.stderr(Stdio::null()));
    let mut printed = BufReader::new(process.child().stdout.take().unwrap());
    printed.read_line(&mut String::new()).unwrap();
    process.interrupt();
    let mut rest = String::new();
    printed.read_to_string(&mut rest).unwrap();
    (process.output().status.code(), rest)
}

#[cfg(unix)]
#[test]
fn an_interrupted_run_of_many_seeds_reports_partial_results() {
    let folder = TempDir::new("interrupted");
    let file = folder.file("part.json");
    // `--bug` plants a bug. Most seeds fail with this one, so the first line comes quickly.
    let (status, printed) = run_and_interrupt(&[
        "simulate",
        "--bug",
        "restore-without-the-log",
        "--seeds",
        "100000",
        "--jobs",
        "2",
        "--json",
        &file,
    ]);
    assert_eq!(status, Some(130), "{printed}");
    assert!(printed.contains("interrupted after "), "{printed}");
    assert!(printed.contains(" of 100000 seeds"), "{printed}");
    // Nothing is shrunk after an interrupt.
    assert!(!printed.contains("--plan"), "{printed}");
    let written: Value = serde_json::from_str(&read(&file)).unwrap();
    let done = written["seeds"].as_object().unwrap().len();
    assert!((1..1_000).contains(&done), "{done}");
    assert_eq!(written["interrupted"], serde_json::json!({ "after": done, "of": 100_000 }));
    // The merged result is marked as incomplete, too.
    let merged = lookback(&["simulate", "merge", &file]);
    assert_eq!(merged.status.code(), Some(1));
    assert!(text(&merged.stdout).contains("interrupted after "));
}

#[test]
fn usage_errors_are_one_line_long() {
    let usage_error = |arguments: &[&str]| {
        let output = lookback(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        let text = text(&output.stderr);
        assert_eq!(text.lines().count(), 1, "{text}");
        text
    };
    assert!(usage_error(&["simulate", "--profile", "none"]).contains("swarm"));
    assert!(usage_error(&["simulate", "--bug", "none"]).contains("no-sync"));
    assert!(usage_error(&["simulate", "--shard", "4/4"]).contains("0/4"));
    assert!(usage_error(&["simulate", "--plan", "no/such/file"]).contains("no/such/file"));
    assert!(usage_error(&["simulate", "--trace"]).contains("--seed"));
    assert!(usage_error(&["simulate", "merge", "Cargo.toml"]).contains("Cargo.toml"));
}

/// Merges one format 1 file of passing results for each list of seeds.
fn merge_seeds(folder: &TempDir, files: &[&[u64]]) -> Output {
    let mut paths = Vec::new();
    for (number, seeds) in files.iter().enumerate() {
        let profile = "quick".to_owned();
        let mut results = lookback_sim::Campaign::new(lookback_sim::campaign::Kind { profile, mutant: None });
        for seed in *seeds {
            results.seeds.entry(*seed).or_default().artefacts = 1;
        }
        let path = folder.file(&format!("{number}.json"));
        std::fs::write(&path, results.to_json()).unwrap();
        paths.push(path);
    }
    let mut arguments = vec!["simulate", "merge"];
    arguments.extend(paths.iter().map(String::as_str));
    lookback(&arguments)
}

#[test]
fn in_format_1_a_missing_shard_fails_the_merge_but_separate_ranges_pass() {
    let folder = TempDir::new("gaps");
    let status = |files: &[&[u64]]| merge_seeds(&folder, files).status.code();
    assert_eq!(status(&[&[1, 4], &[2, 5]]), Some(2));
    assert_eq!(status(&[&[1, 3, 5]]), Some(2));
    assert!(text(&merge_seeds(&folder, &[&[1, 3, 5]]).stdout).starts_with("a shard is missing"));
    assert_eq!(status(&[&[1, 2, 3], &[101, 102], &[200]]), Some(0));
    assert_eq!(status(&[&[1, 3], &[2, 4], &[101, 103], &[102]]), Some(0));
    // An earlier merge of separate ranges.
    assert_eq!(status(&[&[1, 2, 101, 102]]), Some(0));
}

#[test]
fn no_seed_at_all_is_an_error_except_in_one_shard_of_a_campaign() {
    let surplus_shard = lookback(&["simulate", "--seeds", "3", "--shard", "3/4"]);
    assert_eq!(surplus_shard.status.code(), Some(0));
    assert!(text(&surplus_shard.stdout).ends_with("nothing was checked\n"));
    let folder = TempDir::new("empty");
    for output in
        [lookback(&["simulate", "--seeds", "3", "--shard", "3/4", "--meta"]), merge_seeds(&folder, &[&[], &[]])]
    {
        assert_eq!(output.status.code(), Some(2));
        assert!(text(&output.stderr).contains("no seed: give"));
    }
    assert_eq!(merge_seeds(&folder, &[&[], &[1]]).status.code(), Some(0));
}

//! No file has a value of a start command or the password of a URL, and the printed commands still work.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::{REPORTS, serve};
use crate::program::{CommandOutput, program, run_to_end};

/// Each has the word `hidden`, under a name that gives nothing away.
const VALUES: &str = r#"a=hidden B='{"c":"hidden"}' D='X-Api-Key: hidden' E=hidden-111"#;
const CASE: &str = "check --case restore/answer-says-creating";

fn run(folder: &Path, line: &str, commands: &[(&str, &str)]) -> CommandOutput {
    let mut command = program();
    command.current_dir(folder).args(line.split(' '));
    command.args(commands.iter().flat_map(|it| [it.0, it.1]));
    command.env("GITHUB_ACTIONS", "true");
    run_to_end(command.env("GITHUB_STEP_SUMMARY", "summary.md"))
}

fn assert_no_file_has_one(folder: &Path, line: &str) {
    for file in fs::read_dir(folder).unwrap() {
        let text = fs::read_to_string(file.unwrap().path()).unwrap();
        // Style sheets have the word too.
        let text = text.split_once("</style>").map_or(&*text, |it| it.1);
        let found = ["=hidden", "hidden-111", "Key: hidden", "hidden\\\"", "hidden&quot;}"];
        assert!(!found.iter().any(|it| text.contains(it)), "{line}: {text}");
    }
}

#[test]
fn no_file_has_a_value_of_a_start_command() {
    let working = format!("{VALUES} {}", serve(""));
    // This service prints its environment, and ends.
    let talkative = format!("{VALUES} env; false {{port}}");
    let soak = "soak --seconds 0.1 --clients 1 --profile steady --lacks pitr";
    let gate = [("--start-cmd", &*working), ("--baseline-cmd", &working)];
    for (line, commands) in [
        (&*format!("{CASE} --record r.jsonl"), &gate[..1]),
        (CASE, &gate),
        ("explore --focus items --steps 1", &gate),
        (&format!("{soak} --history h.jsonl"), &gate),
        (soak, &[("--start-cmd", &talkative)]),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let output = run(folder.path(), &format!("{line} {REPORTS}"), commands);
        assert!(folder.path().join("r.xml").exists(), "{line}: {}", output.err);
        assert_no_file_has_one(folder.path(), line);
    }
}

#[test]
fn the_password_of_a_url_is_neither_printed_nor_written() {
    let folder = tempfile::tempdir().unwrap();
    let url = crate::closed_port::url().replace("//", "//me:hidden-111@");
    for line in [
        format!("{CASE} {REPORTS} --endpoint ftp://me:hidden-111@host"),
        format!("soak {REPORTS} --endpoint {url}"),
        format!("check --explain restore/all-items --endpoint {url}"),
    ] {
        let output = run(folder.path(), &line, &[]);
        assert!(!(output.out + &output.err).contains("hidden"), "{line}");
        assert_no_file_has_one(folder.path(), &line);
    }
}

#[test]
fn the_commands_of_the_terminal_and_of_a_file_work() {
    let folder = tempfile::tempdir().unwrap();
    let case =
        r#"{"title": "t", "clauses": ["WIRE-001"], "steps": [{"call": "ListTables", "expect": {"error": "X"}}]}"#;
    fs::write(folder.path().join("wrong.json"), case).unwrap();
    let start = format!("{VALUES}; [ \"$a\" = hidden ] && exec {}", serve(""));
    let line = "check --case-file wrong.json --json r.json";
    let out = run(folder.path(), line, &[("--start-cmd", &start)]).out;
    let printed = out.lines().find(|it| it.trim_start().starts_with("repeat"));
    let report = fs::read_to_string(folder.path().join("r.json")).unwrap();
    let report: serde_json::Value = report.parse().unwrap();
    let written = report["cases"][0]["repeat"].as_str().unwrap();
    for (repeat, variable) in [(printed.unwrap(), ""), (written, &start)] {
        let script = format!("\"$0\" check {}", repeat.split_once(" check ").unwrap().1);
        let mut shell = Command::new("sh");
        shell.current_dir(folder.path()).env("START_CMD", variable);
        shell.env("AWS_EC2_METADATA_DISABLED", "true").env_remove("GITHUB_ACTIONS");
        let output = run_to_end(shell.args(["-c", &script, env!("CARGO_BIN_EXE_lookback")]));
        assert_eq!(output.status, Some(1), "{repeat}: {}", output.err);
    }
}

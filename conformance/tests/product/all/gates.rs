//! `check`, `explore` and `soak` treat `--expectations`, `--update-expectations` and `--junit` alike.

use std::fs;
use std::path::Path;

use crate::program::{CommandOutput, program, run_to_end};

const CHECK: &str = "check --in-process --case restore/answer-says-creating";
const EXPLORE: &str = "explore --endpoint model --focus recovery --steps 1 --small-data --seed 7";
const SOAK: &str = "soak --seconds 1 --clients 1 --profile steady --lacks pitr";
const GATE: &str = "--expectations known.json --junit run.xml";

fn run(folder: &Path, line: &str) -> CommandOutput {
    run_to_end(program().current_dir(folder).args(line.split(' ')))
}

#[test]
fn files_are_tried_before_the_work() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("file"), "").unwrap();
    // `check` has tests of its own, and takes seconds to load its cases.
    for command in [EXPLORE, SOAK] {
        for (options, message) in [
            ("--junit file/a", "cannot write"),
            ("--json file/a", "cannot write"),
            ("--update-expectations --expectations file/a", "cannot write"),
            ("--expectations a", "--update-expectations makes one"),
            ("--junit a --json a", "a file of its own"),
        ] {
            let CommandOutput { status, out, err } = run(folder.path(), &format!("{command} {options}"));
            assert_eq!((status, &*out), (Some(2), ""), "{command} {options}");
            assert!(err.contains(message), "{command} {options}: {err}");
        }
    }
}

#[test]
fn an_update_ends_with_the_same_lines() {
    for command in [CHECK, EXPLORE, &format!("{SOAK} --seed 7")] {
        let folder = tempfile::tempdir().unwrap();
        let out = run(folder.path(), &format!("{command} {GATE} --update-expectations")).out;
        let lines = out.lines().rev();
        let mut lines = lines.skip_while(|it| it.contains("left out by ") || it.starts_with("not offered by "));
        for start in ["wrote run.xml", "wrote known.json: ", "result      nothing unexpected"] {
            assert!(lines.next().unwrap().starts_with(start), "{out}");
        }
        let xml = fs::read_to_string(folder.path().join("run.xml")).unwrap();
        assert!(!xml.contains("<failure") && !xml.contains("<error"), "{xml}");
    }
}

#[test]
fn a_run_that_does_not_pass_has_no_passing_junit_report() {
    let folder = tempfile::tempdir().unwrap();
    let read = |name| fs::read_to_string(folder.path().join(name)).unwrap();
    let release = env!("CARGO_PKG_VERSION");
    let known = format!(r#"{{ "version": 2, "release": "{release}", "seed": 7, "causes": [] }}"#);
    fs::write(folder.path().join("known.json"), &known).unwrap();
    let CommandOutput { status, out, .. } = run(folder.path(), &format!("{SOAK} {GATE}"));
    assert_eq!(status, Some(1), "{out}");
    assert!(out.contains("seed 7:") && out.contains("unexpected  pitr: not offered\n"), "{out}");
    assert!(read("run.xml").contains(r#"<failure message="pitr: not offered""#));

    let url = crate::closed_port::url();
    let unreachable = format!("{SOAK} {GATE} --update-expectations --endpoint {url}");
    assert_eq!(run(folder.path(), &unreachable).status, Some(2));
    assert!(read("run.xml").contains("<error"));
    assert_eq!(read("known.json"), known);
}

#[test]
fn soak_prints_the_command_that_updates_the_file_of_another_release() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("known.json");
    fs::write(&file, r#"{ "seed": 7, "causes": [], "intermittent": ["a: b"] }"#).unwrap();
    let CommandOutput { status, out, .. } = run(folder.path(), &format!("{SOAK} {GATE}"));
    assert_eq!(status, Some(3), "{out}");
    assert!(out.contains("not judged  pitr: not offered\n"), "{out}");

    let update = out.lines().find_map(|it| it.strip_prefix("update      lookback "));
    run(folder.path(), update.unwrap());
    let text = fs::read_to_string(file).unwrap();
    for kept in [env!("CARGO_PKG_VERSION"), "pitr: not offered", "a: b"] {
        assert!(text.contains(kept), "{text}");
    }
}

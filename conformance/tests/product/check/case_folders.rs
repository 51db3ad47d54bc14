//! `--case-file FOLDER` on what people's folders hold.

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{CommandOutput, program, run_to_end};

fn case(body: Value) -> String {
    json!({ "title": "t", "clauses": ["WIRE-001"], "steps": [{ "call": "ListTables", "expect": { "body": body } }] })
        .to_string()
}

fn failing() -> String {
    case(json!({ "Owner": 1 }))
}

/// Has the folder `cases`, with these files and the passing `good.json`.
fn folder(files: &[(&str, &str)]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files.iter().chain([&("good.json", &*case(json!({})))]) {
        lookback_command::write(&folder.path().join("cases").join(name), text).unwrap();
    }
    folder
}

fn run(folder: &TempDir, words: &str) -> CommandOutput {
    run_to_end(program().current_dir(folder).args(shlex::split(words).unwrap()))
}

const CHECK: &str = "check --in-process --case-file cases --json report.json";

fn reported(folder: &TempDir, member: &str) -> Vec<String> {
    let report = std::fs::read(folder.path().join("report.json")).unwrap();
    let report: Value = serde_json::from_slice(&report).unwrap();
    let cases = report["cases"].as_array().unwrap().iter();
    cases.map(|it| it[member].as_str().unwrap_or_default().to_owned()).collect()
}

#[test]
fn subfolders_and_capital_endings_run_under_ids_of_their_own() {
    let folder = folder(&[("backup/good.json", &failing()), ("upper.JSON", &failing())]);
    assert_eq!(run(&folder, CHECK).status, Some(1));
    assert_eq!(reported(&folder, "id"), ["file/backup/good", "file/good", "file/upper.JSON"]);
    let repeat = &reported(&folder, "repeat")[0];
    let repeat = &repeat[repeat.find(" check ").unwrap()..];
    assert_eq!(run(&folder, &format!("{repeat} --json report.json")).status, Some(1));
    assert_eq!(reported(&folder, "id"), ["file/backup/good"]);
    let explained = run(&folder, "check --case-file cases --explain file/backup/good");
    assert!(explained.out.contains("Owner"), "{}{}", explained.out, explained.err);
}

#[test]
fn what_is_no_case_is_named_and_left_out() {
    let wrong = failing();
    let files = [
        ("good.json~", &*wrong),
        ("later.json.disabled", &wrong),
        ("._good.json", "\0"),
        (".history/good.json", &wrong),
        ("README.md", &format!("An example: {wrong}")),
        ("case.schema.json", include_str!("../../../../corpus/case.schema.json")),
        ("data/items.json", r#"[{"pk": 1}]"#),
    ];
    let folder = folder(&files);
    let output = run(&folder, CHECK);
    assert_eq!(output.status, Some(0), "{}", output.err);
    for (name, _) in files {
        let name = name.split('/').next().unwrap();
        assert!(output.err.contains(name), "{name}: {}", output.err);
    }
}

#[test]
fn a_case_that_cannot_be_read_is_an_error() {
    for (name, text) in [
        ("a.jsonc", &*format!("// why\n{}", failing())),
        ("a.yaml", "clauses: [WIRE-001]\nsteps: []\n"),
        ("more/a.json", r#"{"title": "t", "step": []}"#),
        ("more/a.json", "{"),
    ] {
        let output = run(&folder(&[(name, text)]), CHECK);
        assert_eq!(output.status, Some(2), "{name}: {}", output.err);
    }
}

#[test]
#[cfg(unix)]
fn links_are_followed_but_not_in_circles() {
    let folder = folder(&[("../shared/a.json", &failing())]);
    let link = |to, name| std::os::unix::fs::symlink(to, folder.path().join("cases").join(name)).unwrap();
    link("../shared", "linked");
    link("..", "up");
    link("editor@host.1", ".#good.json");
    assert_eq!(run(&folder, CHECK).status, Some(1));
    assert_eq!(reported(&folder, "id"), ["file/good", "file/linked/a"]);
    link("../moved", "more");
    assert_eq!(run(&folder, CHECK).status, Some(2));
}

#[test]
fn a_filter_that_matches_nothing_is_an_error_beside_one_that_does() {
    let words = "check --in-process --filter restore/all-items --filter restroe/*";
    let output = run(&folder(&[]), words);
    assert_eq!(output.status, Some(2), "{}", output.err);
    assert!(output.err.contains("--filter restroe/*"), "{}", output.err);
}

#[test]
fn only_the_option_replaces_the_catalogue_and_its_folder_is_read_whole() {
    let folder = tempfile::tempdir().unwrap();
    let clauses = include_str!("../../../../corpus/clauses/WIRE.json");
    let files = [("clauses/WIRE.json", clauses), ("cases/wire/upper.JSON", &failing()), ("cases/wire/a.yaml", "")];
    for (name, text) in files {
        lookback_command::write(&folder.path().join("corpus").join(name), text).unwrap();
    }
    let CommandOutput { out, err, .. } = run(&folder, "cases");
    assert!(!out.contains("wire/upper") && out.contains("restore/all-items"), "{out}{err}");
    let CommandOutput { out, err, .. } = run(&folder, "cases --corpus corpus");
    assert!(out.contains("wire/upper"), "{out}{err}");
    assert!(err.contains("leaves out wire/a.yaml"), "{err}");
}

#[test]
fn a_missing_folder_of_regressions_is_named() {
    let output = run(&folder(&[]), "explore --endpoint model --focus items --steps 1 --regressions csaes");
    assert!(output.err.contains("csaes does not exist"), "{}", output.err);
}

#[test]
fn a_misnamed_case_in_utf_16_is_an_error() {
    let folder = folder(&[]);
    let text = format!("\u{feff}{}", failing());
    let bytes = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    std::fs::write(folder.path().join("cases/wide.json.txt"), bytes).unwrap();
    assert_eq!(run(&folder, CHECK).status, Some(2));
}

#[test]
fn an_own_case_needs_no_clause_and_is_doubted_if_the_model_fails_it() {
    let mut case: Value = serde_json::from_str(&failing()).unwrap();
    case.as_object_mut().unwrap().remove("clauses");
    let ran = run(&folder(&[("own.json", &case.to_string())]), CHECK);
    assert_eq!(ran.status, Some(1), "{}", ran.err);
    assert!(ran.out.contains("probably wrong"), "{}", ran.out);
}

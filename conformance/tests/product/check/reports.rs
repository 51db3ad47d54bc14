//! Tests `check`, `compare` and `triage` on a user's own cases: their outcomes, the grouping of failures by cause, and
//! the printed commands that reproduce a failure.

use std::fs;

use serde_json::{Value, json};

use crate::program::{CommandOutput, program, run_to_end};

/// A folder with four cases: `good` passes, `open` has unspecified behaviour, and `one` and `two`
/// fail for the same cause.
struct CaseFolder(tempfile::TempDir);

impl CaseFolder {
    fn new() -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        // A corpus with a single clause loads much faster than the built-in one.
        let clause =
            json!({ "id": "A-001", "statement": "s", "strength": "documented", "observe": { "how": "instant" } });
        folder.write("corpus/clauses/A.json", &json!({ "group": "A", "clauses": [clause] }).to_string());
        let case = |body: Value| json!({ "title": "t", "clauses": ["A-001"], "steps": [{ "call": "ListTables", "expect": { "body": body } }] });
        let mut unspecified_case = case(json!({}));
        unspecified_case["unspecified"] = json!("no source says");
        folder.write("corpus/cases/a/good.json", &case(json!({})).to_string());
        folder.write("corpus/cases/a/open.json", &unspecified_case.to_string());
        folder.write("one.json", &case(json!({ "Owner": 1 })).to_string());
        folder.write("two.json", &case(json!({ "Owner": 2 })).to_string());
        folder
    }

    fn write(&self, name: &str, text: &str) {
        lookback_command::write(&self.0.path().join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    /// Runs `lookback` in the folder, with `input` on standard input.
    fn run(&self, args: &str, input: &str) -> CommandOutput {
        self.write("input", input);
        let input = fs::File::open(self.0.path().join("input")).unwrap();
        run_to_end(program().current_dir(self.0.path()).args(shlex::split(args).unwrap()).stdin(input))
    }

    fn check(&self, args: &str) -> CommandOutput {
        self.run(&format!("check --in-process --corpus corpus {args}"), "")
    }
}

#[test]
fn a_level_can_decide_the_exit_status_and_lists_what_blocks_it() {
    let folder = CaseFolder::new();
    let add = |name: &str, step: Value| {
        let case = json!({ "title": "t", "clauses": ["A-001"], "steps": [step] });
        folder.write(&format!("corpus/cases/{name}.json"), &case.to_string());
    };
    add("restore/inessential", json!({ "call": "ListTables", "expect": { "body": { "Owner": 1 } } }));
    let output = folder.check("--level restores");
    assert_eq!(output.status, Some(1));
    assert!(output.out.contains("with --gate-on-level"), "{}", output.out);
    assert_eq!(folder.check("--level restores --gate-on-level").status, Some(0));
    assert_eq!(folder.check("--level restores --gate-on-level --lacks restore").status, Some(3));

    add("restore/rejected", json!({ "call": "DescribeTable", "in": { "TableName": "absent" } }));
    let output = folder.check("--level restores --gate-on-level --json r.json --verbose");
    assert_eq!(output.status, Some(1));
    assert!(output.out.contains("restores  1 fail\n              fail          restore/rejected\n"), "{}", output.out);
    let report: Value = serde_json::from_str(&folder.read("r.json")).unwrap();
    assert_eq!(report["levels"][1]["failed_cases"], json!(["restore/rejected"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_is_not_named_after_the_documented_expectations_file() {
    let started = lookback_in_process::reference::start(Default::default(), Default::default());
    let (running, folder) = (started.await.unwrap().running, CaseFolder::new());
    let args = format!(
        "check --corpus corpus --case a/good --expectations lookback.json --update-expectations --endpoint {}",
        running.url()
    );
    let output = tokio::task::block_in_place(|| folder.run(&args, ""));
    assert!(output.out.contains("target      endpoint at"), "{}", output.out);
    running.shutdown().await;
}

#[test]
fn a_run_without_verdicts_is_not_a_pass_in_any_report_format() {
    let folder = CaseFolder::new();
    let output = folder.check("--case a/open --json r.json --html r.html --junit r.xml");
    assert_eq!(output.status, Some(3), "{}{}", output.out, output.err);
    for text in [output.out, folder.read("r.json"), folder.read("r.html"), folder.read("r.xml")] {
        assert!(text.contains("nothing was judged"), "{text}");
    }
    assert!(folder.read("r.json").contains("\"status\": 3"));
    assert!(folder.read("r.xml").contains("<error"));
}

#[test]
fn compare_considers_only_cases_that_both_reports_have() {
    let folder = CaseFolder::new();
    folder.check("--case a/good --json good.out");
    folder.check("--case a/good --case-file one.json --json both.out");
    folder.check("--case-file one.json --json one.out");
    let common = folder.run("compare both.out good.out", "");
    assert_eq!(common.status, Some(0), "{}", common.err);
    assert!(common.out.contains("1 common case: divergence 0.0 % -> 0.0 %"), "{}", common.out);
    assert_eq!(folder.run("compare one.out good.out --html r.html", "").status, Some(3));
    assert!(folder.read("r.html").contains("nothing was compared"));
    folder.check("--case a/good --tier behaviour --json tier.out");
    assert_eq!(folder.run("compare good.out tier.out", "").status, Some(2));
}

#[test]
fn triage_accepts_grouped_failures_and_the_printed_command_reproduces_one() {
    let folder = CaseFolder::new();
    let absolute = folder.0.path().canonicalize().unwrap().join("one.json");
    let both_cases = format!("--case-file '{}' --case-file two.json --json r.out", absolute.display());
    assert_eq!(folder.check(&both_cases).status, Some(1));
    // The input splits the group, gives "later" as the reason for the first case, and skips the second.
    let split_group = folder.run("triage r.out --expectations split.out", "s\nlater\n\n");
    assert!(
        // A failure is "settled" once it is recorded as expected.
        split_group.out.contains("1 settled, 1 left"),
        "{}",
        split_group.out
    );
    let whole_group = folder.run("triage r.out --expectations known.out", "no owners\n");
    assert!(whole_group.out.contains("2 settled, 0 left"), "{}", whole_group.out);
    assert!(folder.read("known.out").contains("behaviour | steps/0 ListTables | /Owner"));

    // Both commands name the service in the same way.
    folder.check("--case a/good --expectations updated/known.out --update-expectations");
    for file in ["known.out", "updated/known.out"] {
        assert!(folder.read(file).contains(r#""target": "known""#), "{file}");
    }

    assert_eq!(folder.check(&format!("{both_cases} --expectations known.out")).status, Some(0));
    let report: Value = serde_json::from_str(&folder.read("r.out")).unwrap();
    let (_, options) = report["cases"][0]["repeat"].as_str().unwrap().split_once(" check ").unwrap();
    assert_eq!(options, "--expectations known.out --corpus corpus --in-process --case-file one.json");
    let repeated = folder.run(&format!("check {options}"), "");
    assert!(repeated.out.contains("/Owner: 1"), "{}", repeated.out);
}

#[test]
fn a_named_case_is_linted() {
    let folder = CaseFolder::new();
    let case = json!({ "title": "t", "clauses": ["A-002"], "steps": [{ "call": "ListTables" }] });
    folder.write("corpus/cases/a/typo.json", &case.to_string());
    let warning = "a/typo cites A-002";
    assert!(folder.check("--case a/typo").err.contains(warning));
    assert!(!folder.check("--case a/good").err.contains(warning));
}

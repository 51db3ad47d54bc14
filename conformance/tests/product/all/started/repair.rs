//! What a report gives to whoever repairs the service: the request, the service's output, the first thing that went
//! wrong, the order of the causes, and a short way back to the failures.

use super::{run, service, verbose};

/// The lines of a report that begin with one of these labels, each with the indented lines that continue it.
fn labelled(report: &str, labels: &[&str]) -> String {
    let mut is_shown = false;
    let shown = report.lines().filter(|line| {
        if !line.starts_with("      ") {
            is_shown = labels.iter().any(|it| line.trim_start().starts_with(it));
        }
        is_shown
    });
    Vec::from_iter(shown).join("\n")
}

#[test]
fn a_server_error_shows_the_one_request_and_the_traceback_as_text() {
    let folder = tempfile::tempdir().unwrap();
    let page = folder.path().join("report.html");
    let options = format!("--case data-backup/story-short --html {}", page.display());
    let ran = verbose(&service::command("fails-on=UpdateItem;"), &options);
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
    let request = labelled(&ran.out, &["request"]);
    assert!(request.contains("UpdateItem {\"") && !ran.out.contains("$write"), "{}", ran.out);
    let printed = labelled(&ran.out, &["printed"]);
    let last_lines = Vec::from_iter(printed.lines().rev().take(2).map(str::trim));
    insta::assert_debug_snapshot!(last_lines);
    let page = std::fs::read_to_string(page).unwrap();
    assert!(page.contains("in &lt;script&gt;") && !page.contains('\u{1b}'));
}

#[test]
fn each_failing_step_shows_only_what_was_printed_during_it() {
    let service = service::command("fails-on=ExecuteStatement;fails-on=DeleteBackup;");
    let ran = verbose(&service, "--case data-backup/story-long");
    let steps = Vec::from_iter(ran.out.split("\n  step ").skip(1));
    for operation in ["ExecuteStatement", "DeleteBackup"] {
        let traceback = format!("KeyError: {operation}");
        let mut shown = steps.iter().filter(|it| it.contains(&traceback)).peekable();
        assert!(shown.peek().is_some(), "{}", ran.out);
        let is_own = |step: &&str| step.lines().next().unwrap().contains(operation);
        assert!(shown.all(is_own), "{}", ran.out);
    }
}

#[test]
fn a_table_that_is_missing_is_explained_by_its_failed_import() {
    let options = "--case import/a-wrong-item-is-left-out-alone";
    let ran = run("check", &service::command("wrong-bucket"), options);
    insta::assert_snapshot!(labelled(&ran.out, &["FAIL", "seen"]));
}

#[test]
fn a_cause_that_keeps_a_path_from_being_judged_ranks_with_wrong_items() {
    let traits = "empty-restores fails-on=UpdateContinuousBackups;";
    let options = "--filter restore/all-* --filter restore/two-* --filter data-backup/restores-numbers \
                   --filter data-pitr/story* --filter pitr-restore/data-*";
    let ran = run("check", &service::command(traits), options);
    let is_cause = |line: &&str| line.starts_with("FAIL  ");
    let causes = Vec::from_iter(ran.out.lines().filter(is_cause));
    insta::assert_snapshot!(causes.join("\n"));
}

#[test]
fn a_path_has_the_same_name_as_in_lacks() {
    let print = |name| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_lookback"));
        command.args(["cases", "--path", name]).output().unwrap().stdout
    };
    let text = print("pitr");
    assert!(!text.is_empty() && text == print("point-in-time"));
}

#[test]
fn only_the_failures_of_a_report_run_again() {
    let folder = tempfile::tempdir().unwrap();
    let report = folder.path().join("last.json");
    let options = format!("--case restore/all-items --case wire/checksum-is-right --json {}", report.display());
    let broken = verbose(&service::command("empty-restores"), &options);
    assert!(broken.out.contains("1 fail of 2 "), "{}", broken.out);
    let options = format!("--failed {}", report.display());
    let repaired = verbose(&service::command(""), &options);
    assert!(repaired.out.contains("0 fail of 1 "), "{}", repaired.out);
    let listing = "--failed: 1 case run again; 1 now passes\n  now passes         restore/all-items\n";
    assert!(repaired.out.starts_with(listing), "{}", repaired.out);
    let unchanged = verbose(&service::command("empty-restores"), &options);
    assert!(unchanged.out.contains("; 1 still fails\n"), "{}", unchanged.out);
    // A failure that cannot run again must not look repaired.
    let text = std::fs::read_to_string(&report).unwrap();
    let text = text.replace("restore/all-items", "file/mine");
    std::fs::write(&report, text.replace(r#""verdict": "pass""#, r#""verdict": "fail""#)).unwrap();
    let partial = verbose(&service::command(""), &options);
    assert_eq!(partial.status, Some(2), "{}{}", partial.out, partial.err);
}

#[test]
fn a_folder_stands_for_its_case_files() {
    let folder = tempfile::tempdir().unwrap();
    let options = format!("--case-file {}", folder.path().display());
    let empty = verbose(&service::command(""), &options);
    assert_eq!(empty.status, Some(2), "{}", empty.err);
    let steps = serde_json::json!([{ "items": "${t}", "are": [] }]);
    let case = serde_json::json!({ "title": "t", "clauses": ["WIRE-001"], "tables": { "t": {} }, "steps": steps });
    for name in ["a.json", "b.json"] {
        std::fs::write(folder.path().join(name), case.to_string()).unwrap();
    }
    std::fs::write(folder.path().join("notes.txt"), "no case").unwrap();
    let ran = verbose(&service::command(""), &options);
    assert!(ran.out.contains("0 fail of 2 "), "{}{}", ran.out, ran.err);
}

#[test]
fn a_failure_that_a_process_has_only_once_fails_the_run() {
    let options = "--lacks movable-clock --case ttl/enabling-is-echoed-and-described --case wire/checksum-is-right";
    let command = service::command("rejects-once=UpdateTimeToLive;");
    let ran = run("check", &command, options);
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("FAIL  ttl/enabling-"), "{}", ran.out);
}

#[test]
fn a_saved_case_keeps_the_other_program_that_its_failure_needs() {
    let folder = tempfile::tempdir().unwrap();
    let (broken, folder) = (service::command("protocol backs-up-for-one"), folder.path().display());
    let options = format!("--focus recovery --seed 7 --steps 0 --jobs 1 --small-data --regressions {folder}");
    let found = run("explore", &broken, &options);
    assert!(found.out.contains("it passes alone, and fails with 1 other program"), "{}{}", found.out, found.err);
    for (command, status) in [(broken, 1), (service::command("protocol"), 0)] {
        let replayed = run("check", &command, &format!("--case-file {folder}"));
        assert_eq!(replayed.status, Some(status), "{}{}", replayed.out, replayed.err);
    }
}

//! Tests how defects of a service are classified into severity tiers and reported.

mod gate;
pub mod service;
mod short_statuses;

use std::sync::atomic::{AtomicBool, Ordering};

use lookback_case_format::pattern::Difference;
use lookback_case_format::recovery_paths;
use lookback_case_format::recovery_paths::RecoveryPath;
use lookback_check::report::levels::Level;
use lookback_check::report::paths::{self, PathsRow};
use lookback_check::report::terminal::Layout;
use lookback_check::report::{Outcome, Report, actions, causes, changes, junit, page};
use lookback_findings::finding::Tier;
use lookback_judge::stored::Failure;
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::{KnownDifferences, Standing};
use serde_json::{Value, json};

use service::{CORPUS, Defect, GENERATED_DATA_CASE, expectations_from, printed, report, run, run_where};

const RESTORE_CASE: &str = "restore/all-items";
const IMPORT_CASE: &str = "import/a-wrong-item-is-left-out-alone";

fn remove_member(body: &mut Value, at: &str, member: &str) {
    if let Some(Value::Object(members)) = body.pointer_mut(at) {
        members.remove(member);
    }
}

fn keep_items(body: &mut Value, count: usize) {
    if let Some(Value::Array(items)) = body.get_mut("Items") {
        items.truncate(count);
    }
}

/// Replaces the text of every message.
fn reword(value: &mut Value) {
    match value {
        Value::Object(members) => {
            for (name, value) in members {
                match name.to_lowercase().ends_with("message") && value.is_string() {
                    true => *value = json!("Our own text"),
                    false => reword(value),
                }
            }
        }
        Value::Array(values) => values.iter_mut().for_each(reword),
        _ => {}
    }
}

const DROP_FAILURE_CODE: Defect = |_, body| remove_member(body, "/ImportTableDescription", "FailureCode");
const DROP_ALL_ITEMS: Defect = |_, body| keep_items(body, 0);
const ADD_ITEM: Defect = |_, body| {
    if let Some(Value::Array(items)) = body.get_mut("Items") {
        items.push(json!({ "pk": { "S": "later" } }));
    }
};
const KEEP_TWO_ITEMS: Defect = |_, body| keep_items(body, 2);
/// Rejects every restore from a backup, with a message that holds control codes and GitHub workflow commands.
const REJECT_RESTORE: Defect = |operation, body| {
    if operation == "RestoreTableFromBackup" {
        let message = "a\u{1b}[31m\u{fffe} ##[error]b\n::warning::c\r::endgroup::";
        *body = json!({ "__type": "x#BackupNotFoundException", "message": message });
    }
};

/// A report without known failures, in which every difference counts.
fn default_report(runs: &[CaseResult]) -> Report {
    report(runs, None, Tier::Wording)
}

/// The cell for on-demand backups in a service's row of the Markdown table that shows which recovery paths return right
/// data.
fn backup_cell(row: PathsRow) -> String {
    let table = paths::markdown(&[row]);
    table.lines().last().unwrap().split(" | ").nth(2).unwrap().to_owned()
}

#[tokio::test(start_paused = true)]
async fn different_messages_and_extra_members_do_not_affect_conformance_levels() {
    let extra_member: Defect = |_, body| {
        if let Some(details) = body.get_mut("BackupDetails") {
            details["Engine"] = json!("ours");
        }
    };
    let runs = run_where(&[|_, body| reword(body), extra_member], |case| Level::of(case).is_some()).await;
    let strict = default_report(&runs);
    assert!(strict.figures.fail > 10);
    let lenient = report(&runs, None, Tier::Behaviour);
    assert_eq!((lenient.exit_status(), lenient.figures.fail_weak), (0, 0), "{}", printed(&lenient, Layout::default()));
    assert!(strict.levels.iter().all(|it| it.passed == it.cases), "{:?}", strict.levels);
    assert_eq!(backup_cell(PathsRow::of_judged(&CORPUS, &strict)), "right data");

    // Selects the cases that a service can run without a simulated clock, point-in-time recovery or exports.
    let runs_anywhere = |run: &CaseResult| {
        let case = CORPUS.cases.iter().find(|case| case.id == run.id).unwrap();
        case.waits_s() <= 61.0
            && case.needs.is_empty()
            && recovery_paths::all_of(case).iter().all(|it| *it == RecoveryPath::Backup)
    };
    let levels = default_report(&runs.into_iter().filter(runs_anywhere).collect::<Vec<_>>()).levels.clone();
    // Those cases are enough for the second conformance level, but not for the third.
    assert!(levels[1].is_reached() && !levels[2].is_reached(), "{levels:?}");
}

#[tokio::test(start_paused = true)]
async fn a_known_behaviour_failure_does_not_mask_new_data_loss() {
    let before = run(&[DROP_FAILURE_CODE], IMPORT_CASE).await;
    let mut known = expectations_from(&before);
    let repeated_runs = run(&[DROP_FAILURE_CODE], IMPORT_CASE).await;
    assert_eq!(default_report(&repeated_runs).cases[0].tier(), Some(Tier::Behaviour));
    assert_eq!(report(&repeated_runs, None, Tier::Data).cases[0].verdict, Verdict::Pass);
    let runs_with_data_loss = run(&[DROP_FAILURE_CODE, DROP_ALL_ITEMS], IMPORT_CASE).await;
    for tier in Tier::ALL {
        assert_eq!(report(&repeated_runs, Some(&known), tier).exit_status(), 0);
        assert_eq!(report(&runs_with_data_loss, Some(&known), tier).exit_status(), 1);
    }
    assert_eq!(changes::outcome_between(&default_report(&before), &default_report(&repeated_runs)).status, 0);
    assert_eq!(changes::outcome_between(&default_report(&before), &default_report(&runs_with_data_loss)).status, 1);
    let mut not_offered = default_report(&before);
    for case in &mut not_offered.cases {
        case.verdict = Verdict::Unsupported;
        case.failure = None;
    }
    assert_eq!(changes::outcome_between(&not_offered, &default_report(&repeated_runs)).status, 0);
    assert_eq!(changes::outcome_between(&not_offered, &default_report(&runs_with_data_loss)).status, 1);
    // A known-failures file without differences, as earlier releases wrote it, accepts any failure of a listed case.
    known.differences.clear();
    assert_eq!(report(&runs_with_data_loss, Some(&known), Tier::Wording).exit_status(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_known_data_loss_does_not_mask_a_larger_one() {
    for id in [RESTORE_CASE, GENERATED_DATA_CASE] {
        let known = expectations_from(&run(&[KEEP_TWO_ITEMS], id).await);
        // Generated items are recorded by their count, without a checksum.
        assert_eq!(known.text().contains("difference) | /Items/missing\": "), id == GENERATED_DATA_CASE);
        for (defect, status) in [(KEEP_TWO_ITEMS, 0), (DROP_ALL_ITEMS, 1), (REJECT_RESTORE, 1)] {
            let runs = run(&[defect], id).await;
            assert_eq!(report(&runs, Some(&known), Tier::Wording).exit_status(), status, "{id}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn data_is_not_reported_as_correct_without_the_edge_case_datasets() {
    let mut runs = run(&[], RESTORE_CASE).await;
    assert_eq!(backup_cell(PathsRow::of_judged(&CORPUS, &default_report(&runs))), "not judged");
    runs.extend(
        run(&[|_, body| *body = json!({ "__type": "x#UnknownOperationException" })], GENERATED_DATA_CASE).await,
    );
    assert_eq!(default_report(&runs).exit_status(), 3);
}

#[test]
fn a_known_failure_tolerates_a_changed_count_only_if_many_items_are_missing() {
    let failure = |kind: &str, count: u32| {
        Into::into(&Failure {
            step: "steps/4 items of ${t} (backup)".to_owned(),
            differences: vec![Difference::words(
                &format!("/Items/{kind}"),
                format!("item {count}"),
                format!("x ({count} {kind}, 900 expected in all)"),
            )],
            request: None,
            answer: None,
        })
    };
    for (kind, before, now, is_known) in [
        ("missing", 300, 515, true),
        ("missing", 300, 900, false),
        ("missing", 3, 4, false),
        ("changed", 300, 301, false),
    ] {
        let (standing, _) = KnownDifferences::of(&failure(kind, before)).compare(&failure(kind, now), Tier::Data);
        assert_eq!(standing == Standing::Expected, is_known, "{kind} {before} {now}");
    }
}

#[tokio::test(start_paused = true)]
async fn wrong_items_count_as_weak_evidence_only_where_the_sources_disagree() {
    for path in RecoveryPath::ALL {
        assert!(!CORPUS.clauses[path.guarantee_clause()].strength.is_weak(), "{path:?}");
    }
    let inferred_clause_report = default_report(&run(&[DROP_ALL_ITEMS], "restored-settings/every-type-of-value").await);
    assert_eq!(
        (
            inferred_clause_report.exit_status(),
            inferred_clause_report.figures.fail,
            inferred_clause_report.levels[1].failed
        ),
        (1, 1, 1)
    );
    for (defect, standing) in [(ADD_ITEM, Standing::Weak), (DROP_ALL_ITEMS, Standing::Unexpected)] {
        let report = default_report(&run(&[defect], "consistency/two-instants-are-monotone").await);
        assert_eq!(report.cases[0].standing, standing);
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_backup_or_table_fails_a_case_on_a_single_source() {
    let unlisted: Defect = |_, body| {
        if let Some(Value::Array(entries)) = body.get_mut("BackupSummaries") {
            entries.pop();
        }
    };
    let no_backup: Defect = |operation, body| {
        if operation == "RestoreTableFromBackup" {
            *body = json!({ "__type": "x#BackupNotFoundException" });
        }
    };
    let no_table: Defect = |operation, body| {
        if operation == "Scan" {
            *body = json!({ "__type": "x#ResourceNotFoundException" });
        }
    };
    for (defect, id) in [
        (unlisted, "backup-delete/removes-exactly-the-given-arn"),
        (unlisted, "survival/incarnations-share-a-listing"),
        (no_backup, "survival/restored-table-is-new"),
        (no_table, "consistency/two-instants-are-monotone"),
    ] {
        let runs = run(&[defect], id).await;
        for tier in [Tier::Wording, Tier::Data] {
            let report = report(&runs, None, tier);
            assert_eq!((report.exit_status(), report.figures.fail), (1, 1), "{id}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_scan_that_lacks_an_item_once_fails_although_no_step_has_asked_for_it() {
    static HAS_STRUCK: AtomicBool = AtomicBool::new(false);
    let hides_once: Defect = |operation, body| {
        if operation == "Scan" && !HAS_STRUCK.swap(true, Ordering::Relaxed) {
            keep_items(body, 1);
        }
    };
    let runs = run(&[hides_once], "backup-create/copies-the-whole-table").await;
    let findings = &runs[0].failure.as_ref().unwrap().0;
    assert!(findings.iter().all(|it| it.blamed.is_live_table()));
    assert_eq!(default_report(&runs).exit_status(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_member_that_the_api_lacks_is_a_weak_failure() {
    let extra_member: Defect = |_, body| body["Engine"] = json!("ours");
    let runs = run(&[extra_member], "item/return-values-of-writes").await;
    let report = default_report(&runs);
    assert_eq!((report.exit_status(), report.figures.fail), (0, 0));
    assert!(report.figures.fail_weak > 0);
}

#[tokio::test(start_paused = true)]
async fn a_restore_that_is_rejected_or_never_completes_is_wrong_data() {
    let never_active: Defect = |_, body| {
        if body["Table"]["TableName"].as_str().is_some_and(|it| it.ends_with("-restored")) {
            body["Table"]["TableStatus"] = json!("CREATING");
        }
    };
    for defect in [REJECT_RESTORE, never_active] {
        let runs = run(&[defect], RESTORE_CASE).await;
        let report = report(&runs, None, Tier::Data);
        assert_eq!((report.exit_status(), report.cases[0].tier()), (1, Some(Tier::Data)));
        assert_eq!(backup_cell(PathsRow::of_judged(&CORPUS, &report)), "**no data**");
        assert_eq!(backup_cell(PathsRow::of_expectations(&CORPUS, &expectations_from(&runs))), "**no data**");
    }
}

#[tokio::test(start_paused = true)]
async fn a_path_is_not_blamed_for_a_defect_of_the_live_table() {
    let runs = run(&[KEEP_TWO_ITEMS], GENERATED_DATA_CASE).await;
    for row in [
        PathsRow::of_judged(&CORPUS, &default_report(&runs)),
        PathsRow::of_expectations(&CORPUS, &expectations_from(&runs)),
    ] {
        let table = paths::markdown(&[row]);
        // This case alone does not change its table after the backup, so it cannot prove the path.
        assert!(table.contains("| **wrong data** | not judged |"), "{table}");
    }
}

#[tokio::test(start_paused = true)]
async fn items_that_were_not_compared_neither_pass_nor_fail() {
    let no_puts: Defect = |operation, body| {
        if operation == "PutItem" {
            *body = json!({ "__type": "x#ValidationException" });
        }
    };
    let no_backups: Defect = |operation, body| {
        if operation == "CreateBackup" {
            *body = json!({ "__type": "x#UnknownOperationException" });
        }
    };
    // The restore takes effect but always gets a server error, so the runner's retry is rejected. That is no mere gap.
    let lost_answer: Defect = |operation, body| {
        if operation == "RestoreTableFromBackup" && body.get("__type").is_none() {
            *body = json!({ "__type": "x#InternalServerError" });
        }
    };
    for (defects, status, cell) in [
        (&[lost_answer][..], 1, "**no data**"),
        (&[no_backups], 3, "not offered"),
        // An empty copy of an empty table says nothing about the backup.
        (&[no_puts, DROP_ALL_ITEMS], 1, "not judged"),
        // These puts take effect despite their errors, so there are items to compare. The cell also needs a `data-*`
        // case.
        (&[no_puts], 0, "not judged"),
    ] {
        let runs = run(defects, RESTORE_CASE).await;
        assert_eq!(report(&runs, None, Tier::Data).exit_status(), status);
        assert_eq!(backup_cell(PathsRow::of_judged(&CORPUS, &default_report(&runs))), cell);
    }
}

#[tokio::test(start_paused = true)]
async fn data_failures_are_listed_first_and_each_failure_has_one_cause() {
    let mut runs = run_where(&[DROP_FAILURE_CODE], |case| case.id.starts_with("import/a-")).await;
    runs.extend(run(&[DROP_ALL_ITEMS], RESTORE_CASE).await);
    let report = default_report(&runs);
    let causes = causes::of(&report.cases);
    // The defect is in every Scan.
    assert_eq!(causes[0].title, "live table: wrong items");
    assert_eq!(causes[1].title, "DescribeImport lacks /ImportTableDescription/FailureCode");
    assert!(causes[1].gained > 1);
    let grouped: usize = causes.iter().map(|cause| cause.cases.len()).sum();
    assert_eq!(grouped, report.figures.fail + report.figures.fail_weak);
    let text = printed(&report, Layout::default());
    let first = text.lines().find(|it| it.starts_with("FAIL"));
    assert!(first.is_some_and(|it| it.contains(RESTORE_CASE)), "{text}");
    assert!(
        page::render(&report, &CORPUS, None, &Outcome::of(&report), page::PageGate::None)
            .contains("<a href=\"https://docs.aws.amazon.com/")
    );
}

#[tokio::test(start_paused = true)]
async fn service_messages_cannot_inject_control_codes_or_workflow_commands() {
    let report = default_report(&run(&[REJECT_RESTORE], RESTORE_CASE).await);
    let actions_log_layout = Layout { verbose: true, columns: Some(40), groups: true };
    for (text, legitimate_commands) in [
        (printed(&report, Layout { verbose: true, ..Layout::default() }), 0),
        (printed(&report, actions_log_layout), 2),
        (actions::render_annotations(&report), 1),
        (actions::render_summary(&report, None, &Outcome::of(&report)), 0),
        (junit::render(&report, &Outcome::of(&report)).unwrap(), 0),
        (page::render(&report, &CORPUS, None, &Outcome::of(&report), page::PageGate::None), 0),
    ] {
        assert!(
            text.contains("warning") && !text.contains(['\u{1b}', '\u{fffe}', '\r']) && !text.contains("##["),
            "{text}"
        );
        let commands = text.lines().filter(|line| line.trim_start().starts_with("::"));
        assert_eq!(commands.count(), legitimate_commands, "{text}");
    }
}

#[test]
fn a_rejected_query_after_a_correct_scan_is_not_a_data_failure() {
    let tier = |at: &str, expected: &str| {
        let mismatch = at.split('/').nth(2).unwrap();
        let got = format!("x (1 {mismatch}, 9 expected in all)");
        lookback_findings::finding::Findings::from(&Failure {
            step: "steps/1 items of t".to_owned(),
            differences: vec![Difference::words(at, expected, got)],
            request: None,
            answer: None,
        })
        .tier()
    };
    assert_eq!(tier("/Items/unreadable/local/Query", "Query to succeed"), Tier::Behaviour);
    assert_eq!(tier("/Items/missing/local/Query", "the item {}"), Tier::Data);
    assert_eq!(tier("/Items/unreadable/local", "Scan to succeed"), Tier::Data);
}

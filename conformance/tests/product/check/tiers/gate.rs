//! Tests what turns a gate red, with expectations that say which cases ran and with those of earlier releases.

use lookback_case_format::case::{Case, load};
use lookback_check::report::table::Column;
use lookback_check::report::terminal::Layout;
use lookback_findings::finding::Tier;
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::standing::Rules;
use lookback_stored_files::expectations::{Criteria, Expectations, Standing};
use serde_json::json;

use super::service::{CORPUS, Defect, expectations_from, printed, report, run, run_where};
use super::{ADD_ITEM, DROP_ALL_ITEMS, RESTORE_CASE, remove_member};

fn status(runs: &[CaseResult], known: &Expectations) -> u8 {
    report(runs, Some(known), Tier::Wording).exit_status()
}

fn edited_case(case: &Case, edit: fn(&mut serde_json::Value)) -> Case {
    let mut file = case.source().into_owned();
    edit(&mut file);
    load::of_file(&case.id, file).unwrap()
}

fn add_step(file: &mut serde_json::Value) {
    file["steps"].as_array_mut().unwrap().push(json!({ "call": "ListTables" }));
}

/// The file as an earlier release would have written it.
fn without_what_ran(mut known: Expectations) -> Expectations {
    known.ran.clear();
    known.not_run.clear();
    known
}

#[tokio::test(start_paused = true)]
async fn a_known_difference_does_not_hide_another_in_the_same_response() {
    const ID: &str = "restore/answer-says-creating";
    let active_at_once: Defect = |operation, body| {
        if operation == "RestoreTableFromBackup" {
            body["TableDescription"]["TableStatus"] = json!("ACTIVE");
        }
    };
    let no_summary: Defect = |_, body| remove_member(body, "/TableDescription", "RestoreSummary");
    let known = expectations_from(&run(&[active_at_once], ID).await);
    assert_eq!(status(&run(&[active_at_once], ID).await, &known), 0);
    let worse = run(&[active_at_once, no_summary], ID).await;
    assert_eq!(status(&worse, &known), 1);
    let text = printed(&report(&worse, Some(&known), Tier::Wording), Layout::default());
    assert!(text.contains("/RestoreSummary") && !text.contains("TableStatus"), "{text}");
    assert_eq!(status(&worse, &without_what_ran(known)), 3);
}

#[tokio::test(start_paused = true)]
async fn a_weak_case_that_has_passed_must_go_on_passing() {
    const ID: &str = "consistency/two-instants-are-monotone";
    let known = expectations_from(&run(&[], ID).await);
    let worse = run(&[ADD_ITEM], ID).await;
    assert_eq!(status(&worse, &known), 1);
    assert_eq!(status(&worse, &without_what_ran(known)), 0);
}

#[tokio::test(start_paused = true)]
async fn only_a_step_down_counts_against_the_file_of_an_earlier_release() {
    let (passed, failed) = (run(&[], RESTORE_CASE).await, run(&[DROP_ALL_ITEMS], RESTORE_CASE).await);
    let earlier = |runs| -> Expectations {
        let text = expectations_from(runs).text();
        assert!(text.contains(" r5\""), "{text}");
        lookback_files::read(&text.replace(" r5\"", "\""), 1).unwrap()
    };
    assert_eq!(status(&failed, &earlier(&passed)), 1);
    assert_eq!(status(&failed, &earlier(&failed)), 0);
    assert_eq!(status(&passed, &earlier(&failed)), 0);
    assert_eq!(status(&passed, &expectations_from(&failed)), 1);
}

#[tokio::test(start_paused = true)]
async fn only_a_case_that_is_newer_than_the_file_and_loses_nothing_may_fail() {
    const ID: &str = "restore/answer-says-creating";
    let active_at_once: Defect = |operation, body| {
        if operation == "RestoreTableFromBackup" {
            body["TableDescription"]["TableStatus"] = json!("ACTIVE");
        }
    };
    let (passed, failed) = (run(&[], ID).await, run(&[active_at_once], ID).await);
    let other = run(&[], "wire/unknown-operation").await;
    let written_by = |release: &[_], runs: &[CaseResult]| {
        let mut known = Expectations::default();
        known.record(runs, release, &Case::ids(release), "unused", "2026-01-01");
        known
    };
    let edited = |edit: fn(&mut serde_json::Value)| {
        let mut cases = CORPUS.cases.clone();
        let case = cases.iter_mut().find(|it| it.id == ID).unwrap();
        *case = edited_case(case, edit);
        written_by(&cases, &passed)
    };
    let mut earlier_cases = CORPUS.cases.clone();
    earlier_cases.retain(|case| case.id != ID && case.id != RESTORE_CASE);
    let lacks_case = written_by(&earlier_cases, &other);
    // An update of another case must not make a new one count.
    let mut partly_updated = lacks_case.clone();
    partly_updated.record(&other, &CORPUS.cases, &CORPUS.ids(), "unused", "2026-01-02");
    for (name, known, expected) in [
        ("added", &lacks_case, 0),
        ("added, and another updated", &partly_updated, 0),
        ("changed", &edited(add_step), 1),
        ("reworded", &edited(|it| it["title"] = json!("t")), 1),
        ("left out of the update", &expectations_from(&other), 1),
        ("older file", &without_what_ran(lacks_case.clone()), 3),
    ] {
        assert_eq!(status(&failed, known), expected, "{name}");
        let text = printed(&report(&failed, Some(known), Tier::Wording), Layout::default());
        assert_eq!(text.contains("not counted: 1 new case"), expected == 0, "{name}: {text}");
        assert!(text.contains(ID), "{name}: {text}");
    }
    let lost = run(&[DROP_ALL_ITEMS], RESTORE_CASE).await;
    assert_eq!(status(&lost, &lacks_case), 1, "a new case with a loss");
    let strict = Rules { expectations: Some(lacks_case.clone()), strict: true, ..Rules::default() };
    let criteria = Criteria::new(&CORPUS, &strict, Tier::Wording);
    assert_eq!(criteria.standing_of(&failed[0]), Standing::Unexpected);
    // The tables of services count as passed only what has run.
    assert_eq!(Column::of_expectations(&CORPUS, &lacks_case).figures.pass, 1);
    let mut unmeasured = without_what_ran(lacks_case);
    unmeasured.measured_on.clear();
    assert_eq!(Column::of_expectations(&CORPUS, &unmeasured).figures.pass, 0);
}

#[tokio::test(start_paused = true)]
async fn rejecting_valid_restores_too_repairs_nothing() {
    const WITH_CONTROL: &str = "restore/provisioned-needs-capacity";
    const WITHOUT_CONTROL: &str = "restore/table-arn-as-backup-arn";
    let accepts_all: Defect = |operation, body| {
        if operation == "RestoreTableFromBackup" && body.get("__type").is_some() {
            *body = json!({ "__type": "x#BackupNotFoundException" });
        }
    };
    let rejects_all: Defect = |operation, body| {
        if operation == "RestoreTableFromBackup" {
            *body = json!({ "__type": "x#ValidationException" });
        }
    };
    assert_eq!(run(&[], WITH_CONTROL).await[0].verdict, Verdict::Pass);
    assert!(run(&[rejects_all], WITH_CONTROL).await[0].is_not_shown());

    let runs_with = async |defects: &[Defect]| {
        run_where(defects, |case| [RESTORE_CASE, WITHOUT_CONTROL].contains(&&*case.id)).await
    };
    let mut known = expectations_from(&runs_with(&[accepts_all]).await);
    let text = |runs: &[CaseResult], known: &Expectations| {
        printed(&report(runs, Some(known), Tier::Wording), Layout::default())
    };
    assert!(text(&runs_with(&[]).await, &known).contains("got better"));
    let worse = runs_with(&[rejects_all]).await;
    let red = text(&worse, &known);
    assert!(!red.contains("repaired") && !red.contains("--update-expectations"), "{red}");
    assert!(red.contains("a valid request is rejected in the same way"), "{red}");
    // An update that accepts the defect records no pass, and the gate is then green.
    for _ in 0..2 {
        known.record(&worse, &CORPUS.cases, &CORPUS.ids(), "unused", "2026-01-02");
        assert_eq!(known.expectations[WITHOUT_CONTROL].verdict, Verdict::Unsupported);
        assert_eq!(status(&worse, &known), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_file_that_does_not_say_what_ran_cannot_judge_an_unlisted_failure() {
    let (passed, failed) = (run(&[], RESTORE_CASE).await, run(&[DROP_ALL_ITEMS], RESTORE_CASE).await);
    let all_passed = without_what_ran(expectations_from(&passed));
    assert_eq!([&passed, &failed].map(|it| status(it, &all_passed)), [0, 3]);
    let mut has_failed = without_what_ran(expectations_from(&failed));
    assert_eq!([&passed, &failed].map(|it| status(it, &has_failed)), [0, 0]);
    has_failed.differences.clear();
    assert_eq!(status(&failed, &has_failed), 3);
    // Nothing is known about the age of a file that a user has written.
    assert_eq!(status(&failed, &Expectations::default()), 1);
}

#[tokio::test(start_paused = true)]
async fn the_known_failure_of_an_improved_case_hides_no_further_difference() {
    const ID: &str = "restore/answer-says-creating";
    let no_summary: Defect = |_, body| remove_member(body, "/TableDescription", "RestoreSummary");
    let no_status: Defect = |_, body| remove_member(body, "/TableDescription", "TableStatus");
    let (before, worse) = (run(&[no_summary], ID).await, run(&[no_summary, no_status], ID).await);
    let mut earlier = CORPUS.part(|it| it.id == ID);
    earlier.cases[0] = edited_case(&earlier.cases[0], add_step);
    let mut known = Expectations::default();
    known.record(&before, &earlier.cases, &CORPUS.ids(), "unused", "2026-01-01");
    assert_eq!([&before, &worse].map(|it| status(it, &known)), [0, 3]);
    let text = printed(&report(&worse, Some(&known), Tier::Wording), Layout::default());
    for part in ["TableStatus", "--update-expectations"] {
        assert!(text.contains(part), "{text}");
    }
    known.record(&worse, &CORPUS.cases, &CORPUS.ids(), "unused", "2026-01-02");
    assert_eq!(status(&worse, &known), 0);
}

#[tokio::test(start_paused = true)]
async fn an_accepted_failure_of_a_new_case_must_not_get_worse() {
    let two_left = run(&[super::KEEP_TWO_ITEMS], RESTORE_CASE).await;
    let mut known = expectations_from(&run(&[], "restore/answer-says-creating").await);
    known.not_run.clear();
    let accepted = expectations_from(&two_left).expectations[RESTORE_CASE].clone();
    known.expect(RESTORE_CASE, accepted, two_left[0].failure.as_ref());
    assert_eq!(status(&two_left, &known), 0);
    assert_eq!(status(&run(&[DROP_ALL_ITEMS], RESTORE_CASE).await, &known), 1);
}

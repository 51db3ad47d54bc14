//! Tests what turns a gate red, with expectations that say which cases ran and with those of earlier releases.

use lookback_cases::expectations::standing::Rules;
use lookback_cases::expectations::{Expectations, Policy, Standing};
use lookback_cases::finding::Tier;
use lookback_cases::run::{CaseRun, Verdict};
use lookback_check::report::table::Column;
use lookback_check::report::terminal;
use serde_json::json;

use super::service::{CORPUS, Defect, expectations_from, report, run, run_where};
use super::{DROP_ALL_ITEMS, RESTORE_CASE, remove_member};

fn status(runs: &[CaseRun], known: &Expectations) -> u8 {
    report(runs, Some(known), Tier::Wording).exit_status()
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
    let text = terminal::text(&report(&worse, Some(&known), Tier::Wording), false);
    assert!(
        text.contains("/RestoreSummary") && !text.contains("TableStatus"),
        "{text}"
    );
    assert_eq!(status(&worse, &without_what_ran(known)), 0);
}

#[tokio::test(start_paused = true)]
async fn a_weak_case_that_has_passed_must_go_on_passing() {
    const ID: &str = "consistency/two-instants-are-monotone";
    let known = expectations_from(&run(&[], ID).await);
    let worse = run(&[DROP_ALL_ITEMS], ID).await;
    assert_eq!(status(&worse, &known), 1);
    assert_eq!(status(&worse, &without_what_ran(known)), 0);
}

#[tokio::test(start_paused = true)]
async fn only_a_step_down_counts_against_the_file_of_an_earlier_release() {
    let (passed, failed) = (
        run(&[], RESTORE_CASE).await,
        run(&[DROP_ALL_ITEMS], RESTORE_CASE).await,
    );
    let earlier = |runs| -> Expectations {
        let text = expectations_from(runs).text();
        assert!(text.contains(" r4\""), "{text}");
        lookback_files::read(&text.replace(" r4\"", "\""), 1).unwrap()
    };
    assert_eq!(status(&failed, &earlier(&passed)), 1);
    assert_eq!(status(&failed, &earlier(&failed)), 0);
    assert_eq!(status(&passed, &earlier(&failed)), 0);
    assert_eq!(status(&passed, &expectations_from(&failed)), 1);
}

#[tokio::test(start_paused = true)]
async fn only_a_case_that_is_newer_than_the_file_may_fail() {
    let (passed, failed) = (
        run(&[], RESTORE_CASE).await,
        run(&[DROP_ALL_ITEMS], RESTORE_CASE).await,
    );
    let other = run(&[], "restore/answer-says-creating").await;
    let written_by = |release: &[_], runs: &[CaseRun]| {
        let mut known = Expectations::default();
        known.update(runs, release, "unused", "2026-01-01");
        known
    };
    let edited = |edit: fn(&mut serde_json::Value)| {
        let mut cases = CORPUS.cases.clone();
        cases.iter_mut().for_each(|case| edit(&mut case.source));
        written_by(&cases, &passed)
    };
    let mut earlier_cases = CORPUS.cases.clone();
    earlier_cases.retain(|case| case.id != RESTORE_CASE);
    let lacks_case = written_by(&earlier_cases, &other);
    // An update of another case must not make a new one count.
    let mut partly_updated = lacks_case.clone();
    partly_updated.update(&other, &CORPUS.cases, "unused", "2026-01-02");
    for (name, known, expected) in [
        ("added", &lacks_case, 0),
        ("added, and another updated", &partly_updated, 0),
        (
            "changed",
            &edited(|it| it["steps"][0]["within_s"] = json!(1)),
            1,
        ),
        ("reworded", &edited(|it| it["title"] = json!("t")), 1),
        ("left out of the update", &expectations_from(&other), 1),
        ("older file", &without_what_ran(lacks_case.clone()), 1),
    ] {
        assert_eq!(status(&failed, known), expected, "{name}");
        let text = terminal::text(&report(&failed, Some(known), Tier::Wording), false);
        assert_eq!(
            text.contains("not counted: 1 new case"),
            expected == 0,
            "{name}: {text}"
        );
        assert!(text.contains(RESTORE_CASE), "{name}: {text}");
    }
    let strict = Rules {
        expectations: Some(lacks_case.clone()),
        strict: true,
        ..Rules::default()
    };
    let policy = Policy::new(&CORPUS, &strict, Tier::Wording);
    assert_eq!(policy.standing(&failed[0]), Standing::Unexpected);
    // The tables of services count as passed only what has run.
    assert_eq!(
        Column::of_expectations(&CORPUS, &lacks_case).figures.pass,
        1
    );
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
        run_where(defects, |case| {
            [RESTORE_CASE, WITHOUT_CONTROL].contains(&&*case.id)
        })
        .await
    };
    let mut known = expectations_from(&runs_with(&[accepts_all]).await);
    let text = |runs: &[CaseRun], known: &Expectations| {
        terminal::text(&report(runs, Some(known), Tier::Wording), false)
    };
    assert!(text(&runs_with(&[]).await, &known).contains("repaired"));
    let worse = runs_with(&[rejects_all]).await;
    let red = text(&worse, &known);
    assert!(
        !red.contains("repaired") && !red.contains("--update-expectations"),
        "{red}"
    );
    assert!(
        red.contains("a valid request is rejected in the same way"),
        "{red}"
    );
    // An update that accepts the defect records no pass, and the gate is then green.
    for _ in 0..2 {
        known.update(&worse, &CORPUS.cases, "unused", "2026-01-02");
        assert_eq!(
            known.expectations[WITHOUT_CONTROL].verdict,
            Verdict::Unsupported
        );
        assert_eq!(status(&worse, &known), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_file_that_does_not_say_what_ran_is_of_an_earlier_release() {
    const ADDED_LATER: &str = "import/each-kind-of-index";
    let all_passed = without_what_ran(expectations_from(&run(&[], RESTORE_CASE).await));
    assert!(all_passed.is_of_earlier_release([RESTORE_CASE].into_iter()));
    assert_eq!(
        status(&run(&[DROP_ALL_ITEMS], ADDED_LATER).await, &all_passed),
        0
    );
    let failed = run(&[DROP_ALL_ITEMS], RESTORE_CASE).await;
    assert_eq!(status(&failed, &all_passed), 1);
    let has_failed = without_what_ran(expectations_from(&failed));
    assert_eq!(status(&run(&[], RESTORE_CASE).await, &has_failed), 0);
    // Nothing is known about the age of a file that a user has written.
    let by_hand = Expectations::default();
    assert_eq!(
        status(&run(&[DROP_ALL_ITEMS], ADDED_LATER).await, &by_hand),
        1
    );
}

//! An item is written as its key, the value of `v`, and any further attributes: `a1x` is `{pk: a, v: 1, x: x}`.

use std::collections::BTreeSet;

use lookback_client::{Answer, Operation, RawAnswer};
use lookback_findings::equality::key_text;
use lookback_findings::finding::{Blamed, Findings, Got, Place, Read, ReadBy, RecoveryPath, StepId, StepKind, Wanted};
use lookback_findings::verdict::CheckLog;
use lookback_findings::verdict::check_log::LoggedJob;
use lookback_gate::baseline::BaselineStanding;
use serde_json::{Value, json};

use super::*;
use crate::blame::tests::compared;
use crate::judge::response;

const BACKUP: Blamed = Blamed::Path(RecoveryPath::Backup);

/// A run with these steps, each with its findings. `edit` changes its check log.
fn run_of(steps: Vec<(StepKind, Vec<Finding>)>, edit: impl FnOnce(&mut CheckLog)) -> CheckedRun {
    let (mut check_log, mut all) = (CheckLog::default(), Vec::new());
    for (index, (kind, findings)) in steps.into_iter().enumerate() {
        let step = StepId { position: format!("steps/{index}"), index: Some(index), label: String::new(), kind };
        check_log.note(CheckId::of_step(&step.position), BTreeSet::new());
        all.extend(Findings(findings).in_step(&step).0);
    }
    check_log.note_findings(&all);
    edit(&mut check_log);
    let failure = Some(Findings(all)).filter(|it| !it.0.is_empty());
    let verdict = failure.as_ref().map_or(Verdict::Pass, |_| Verdict::Fail);
    CheckedRun::new(CaseResult { failure, check_log, ..CaseResult::new("own/a", verdict, None) })
}

fn run(kind: StepKind, findings: Vec<Finding>) -> CheckedRun {
    run_of(vec![(kind, findings)], |_| {})
}

fn items(found: &str, blamed: Blamed) -> (StepKind, Vec<Finding>) {
    let compared = compared("a1 b1 c1", found);
    let findings = compared.findings(&vec![blamed; compared.wrongs.len()]);
    (StepKind::Items { reads_index: false }, findings)
}

/// A read of a table that has to hold `a1 b1 c1`.
fn read(found: &str, blamed: Blamed) -> CheckedRun {
    run_of(vec![items(found, blamed)], |_| {})
}

fn call(expectation: &Value, status: u16, body: &Value) -> CheckedRun {
    let (kind, findings) = response_of(expectation, status, body);
    run(kind, findings)
}

fn response_of(expectation: &Value, status: u16, body: &Value) -> (StepKind, Vec<Finding>) {
    let answer = Answer::new(RawAnswer {
        status,
        headers: Vec::new(),
        latency: Default::default(),
        is_within_rate: false,
        body: body.to_string().into_bytes(),
        clause: None,
    });
    let findings = response::findings(&serde_json::from_value(expectation.clone()).unwrap(), &answer);
    (StepKind::Call("GetItem".into()), findings)
}

fn is_worse(baseline: &CheckedRun, change: &CheckedRun) -> bool {
    standings(baseline, change).contains(&BaselineStanding::Worse)
}

fn standings(baseline: &CheckedRun, change: &CheckedRun) -> Vec<BaselineStanding> {
    let differences = change.results.differences(&baseline.results, Tier::Wording);
    differences.iter().map(|it| it.standing).collect()
}

#[test]
fn items_are_compared_attribute_by_attribute() {
    for (baseline, change, is_expected_worse) in [
        ("a1 b1 c1", "a1 b1", true),
        ("a1 b1", "a1 b1", false),
        ("a1 b1", "a1", true),
        ("a1 b1", "a1 c1", true),
        ("a1", "b1 c1 d1", true),
        ("a1x b1x c1", "a1 b1 c2", true),
        ("a1 b1", "a1 c1 d1", true),
        ("a1 b1 c1x", "a1 b1 c2x", true),
        ("a1 b1 c2x", "a1 b1 c3", false),
        ("a1 b1 c2", "a1 b1", true),
        ("a1 b1", "a1 b1 c2", false),
        ("a1 b1", "a1 b1 b1", true),
        ("a1 b1", "a1 b1 c2x", false),
        ("a1 b1", "", true),
        // A path that returns items for the first time shows what was there before.
        ("", "a1 b2 d1", false),
    ] {
        let [before, now] = [baseline, change].map(|it| read(it, BACKUP));
        assert_eq!(is_worse(&before, &now), is_expected_worse, "{baseline} -> {change}");
    }
}

#[test]
fn other_wrong_items_are_reported_and_blame_plays_no_part() {
    assert_eq!(standings(&read("a1 b1 c1 d1", BACKUP), &read("a1 b1 c1 e1", BACKUP)), [BaselineStanding::Different]);
    let passes_on = read("a1 b1 c2", Blamed::LiveTable);
    assert_eq!(standings(&passes_on, &read("a1 b1 c3", BACKUP)), []);
}

#[test]
fn a_repaired_path_may_uncover_what_its_source_has_wrong() {
    let restored = |found, blamed| {
        run_of(vec![items(found, blamed)], |check_log| {
            let path = RecoveryPath::Backup;
            check_log.paths.insert("steps/0".to_owned(), path);
        })
    };
    let passes_on = restored("a1 b1", Blamed::LiveTable);
    assert!(!is_worse(&restored("a2 b1 c1", BACKUP), &passes_on));
    assert!(is_worse(&restored("a1 b1 c1", BACKUP), &passes_on));
    let loses = restored("a1 b1", BACKUP);
    assert!(is_worse(&restored("a2 b1 c1", BACKUP), &loses));
}

#[test]
fn only_a_sound_page_may_have_another_size() {
    let expectation = json!({ "body": { "Count": 2 } });
    let cursor = json!({ "pk": { "S": "a" } });
    for (page, is_of_page_size) in [
        (json!({ "Count": 1, "Items": [cursor], "LastEvaluatedKey": cursor }), true),
        (json!({ "Count": 1, "LastEvaluatedKey": cursor }), true),
        (json!({ "Count": 1, "Items": [], "LastEvaluatedKey": cursor }), false),
        (json!({ "Count": 1, "Items": [cursor] }), false),
        (json!({ "Count": 1, "Items": [{ "LastEvaluatedKey": { "S": "a" } }] }), false),
    ] {
        let (_, findings) = response_of(&expectation, 200, &page);
        let flags = Vec::from_iter(findings.iter().map(|it| it.is_of_page_size));
        assert_eq!(flags, [is_of_page_size], "{page}");
    }
}

#[test]
fn a_query_is_compared_only_after_scans_that_agree() {
    let query = Read { by: ReadBy::Query, index: None };
    let run = |scanned, queried| {
        let (kind, mut findings) = items(scanned, BACKUP);
        let (_, of_query) = items(queried, Blamed::LiveTable);
        findings.extend(of_query.into_iter().map(|it| Finding { place: Place::Read(query.clone()), ..it }));
        run_of(vec![(kind, findings)], |check_log| {
            let id =
                CheckId { position: "steps/0".to_owned(), subject: CheckSubject::of_read(&query, Default::default()) };
            check_log.note(id, BTreeSet::new());
        })
    };
    let baseline = run("a2 b1 c1", "a1 b1 c1");
    assert!(is_worse(&baseline, &run("a2 b1 c1", "a1 b1")));
    assert_eq!(standings(&baseline, &run("a1 b1 c1", "a1 b1")), [BaselineStanding::NewlyVisible]);
}

#[test]
fn what_the_baseline_has_not_checked_is_not_right() {
    let change = read("a1 b1", BACKUP);
    let unreached = run_of(Vec::new(), |_| {});
    let withdrawn = run_of(vec![items("a1 b1 c1", BACKUP)], |check_log| {
        check_log.checks.values_mut().for_each(|it| it.has_findings = true);
    });
    let without_indexes = run_of(vec![items("a1 b1 c1", BACKUP)], |it| it.omitted_indexes.push("local-indexes"));
    for baseline in [unreached, withdrawn, without_indexes] {
        assert_eq!(standings(&baseline, &change), [BaselineStanding::NewlyVisible]);
    }
    let with_rejected_write = run_of(vec![items("a1 b1 c1", BACKUP)], |check_log| {
        let key = key_text(&json!({ "pk": { "S": "c" } }));
        check_log.checks.values_mut().for_each(|it| it.unchecked_keys = [key.clone()].into());
    });
    assert_eq!(standings(&with_rejected_write, &change), []);
    assert!(is_worse(&with_rejected_write, &read("a1 c1", BACKUP)));
}

#[test]
fn a_relation_holds_only_in_responses_that_the_baseline_has_got() {
    let run = |has_succeeded: bool, is_broken: bool| {
        run_of(vec![items("a1 b1 c1", BACKUP)], |check_log| {
            check_log.calls.note(Operation::Scan, "steps/0".to_owned(), has_succeeded);
            check_log.further_findings.extend(is_broken.then(|| Finding {
                step: StepId::of_any_call("steps/any", Operation::Scan),
                ..Finding::at("/Count", Wanted::Absent, Got::Nothing)
            }));
        })
    };
    assert_eq!(standings(&run(true, false), &run(true, true)), [BaselineStanding::Worse]);
    assert_eq!(standings(&run(false, false), &run(true, true)), [BaselineStanding::NewlyVisible]);
}

#[test]
fn a_job_that_completes_without_its_items_is_no_better_than_one_that_fails() {
    let expectation = json!({ "body": { "Status": "COMPLETED", "Format": "ION" } });
    let job = |description: Value, found: Option<&str>| {
        let steps = [response_of(&expectation, 200, &description)].into_iter();
        let steps = Vec::from_iter(steps.chain(found.map(|it| items(it, BACKUP))));
        let positions = Vec::from_iter((0..steps.len()).map(|it| format!("steps/{it}")));
        run_of(steps, |check_log| {
            check_log.blocking_steps.extend(found.is_none().then(|| "steps/0".to_owned()));
            check_log.jobs.push(LoggedJob { steps: positions, ..LoggedJob::default() });
        })
    };
    let completed = |found| job(json!({ "Status": "COMPLETED", "Format": "ION" }), Some(found));
    let failed = job(json!({ "Status": "FAILED" }), None);
    assert!(!is_worse(&completed(""), &failed) && !is_worse(&failed, &completed("")));
    assert!(is_worse(&completed("a1"), &failed));
    // Its other fields are still responses.
    assert!(is_worse(&completed(""), &job(json!({ "Status": "COMPLETED" }), Some(""))));
}

#[test]
fn a_job_that_admits_its_loss_is_no_worse_than_one_that_completes_with_it() {
    let expectation = json!({ "body": { "Status": "COMPLETED" } });
    let job = |found, status| {
        let steps = vec![items(found, BACKUP), response_of(&expectation, 200, &json!({ "Status": status }))];
        run_of(steps, |check_log| {
            let steps = vec!["steps/0".to_owned(), "steps/1".to_owned()];
            check_log.jobs.push(LoggedJob { steps, is_compared: true, ..LoggedJob::default() });
        })
    };
    for (baseline, change, is_expected_worse) in
        [("", "a1", false), ("a1", "a1", false), ("a1 b1 c1", "a1 b1 c1", true), ("a1 b1", "a1", true)]
    {
        assert_eq!(
            is_worse(&job(baseline, "COMPLETED"), &job(change, "FAILED")),
            is_expected_worse,
            "{baseline} -> {change}"
        );
    }
}

#[test]
fn no_repaired_field_pays_for_a_lost_item_and_each_element_is_a_place() {
    let expectation = json!({ "body": { "A": 1, "B": 1, "Items": { "$unordered": [1, 2] } } });
    let steps_down = [
        json!({ "Items": [1, 2] }),
        json!({ "A": 1, "B": 1, "Items": [1] }),
        json!({ "A": 1, "B": 1, "Items": [] }),
        json!({ "A": 1, "B": 1 }),
    ];
    for [better, worse] in steps_down.map(|it| call(&expectation, 200, &it)).array_windows() {
        assert!(is_worse(better, worse));
    }
}

#[test]
fn responses_are_compared_field_by_field() {
    let both = |b| json!({ "A": { "B": b, "C": 1 } });
    let expectation = json!({ "body": both(1) });
    for (baseline, change, is_expected_worse) in [
        (both(2), json!({ "A": { "B": 2 } }), true),
        (both(2), both(3), false),
        (both(2), json!({}), true),
        (json!({}), json!({ "A": { "B": 2 } }), false),
    ] {
        let [before, now] = [&baseline, &change].map(|it| call(&expectation, 200, it));
        assert_eq!(is_worse(&before, &now), is_expected_worse, "{baseline} -> {change}");
    }
}

#[test]
fn a_wrong_message_is_less_than_a_wrong_error_and_that_less_than_none() {
    let expectation = json!({ "error": "ValidationException", "message": "right" });
    let rejected = |error: &str| call(&expectation, 400, &json!({ "__type": error, "message": "other" }));
    let steps_down = [
        rejected("a#ValidationException"),
        rejected("a#ResourceNotFoundException"),
        call(&expectation, 200, &json!({})),
    ];
    for [better, worse] in steps_down.array_windows() {
        assert!(is_worse(better, worse) && !is_worse(worse, better));
    }
}

#[test]
fn a_server_error_is_no_rejection() {
    let expectation = json!({ "error": "ValidationException" });
    let [rejected, broken, accepted] = [
        (400, json!({ "__type": "a#ResourceNotFoundException" })),
        (500, json!({ "__type": "a#InternalServerError" })),
        (200, json!({})),
    ]
    .map(|(status, body)| call(&expectation, status, &body));
    assert!(is_worse(&rejected, &broken) && !is_worse(&broken, &rejected));
    assert!(!is_worse(&broken, &accepted));
}

#[test]
fn an_export_that_cannot_be_read_is_not_right_about_its_format() {
    let export = |findings, is_unread: bool| {
        run_of(vec![(StepKind::Export, findings)], |check_log| {
            let position = is_unread.then(|| "steps/0".to_owned());
            check_log.unread_exports.extend(position);
        })
    };
    let as_json = Finding::at("", Wanted::ReadableFiles, Got::OtherFormat);
    let change = export(vec![as_json], false);
    assert!(is_worse(&export(Vec::new(), false), &change));
    assert!(!is_worse(&export(Vec::new(), true), &change));
}

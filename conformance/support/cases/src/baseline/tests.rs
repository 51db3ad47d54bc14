//! An item is written as its key, the value of `v`, and any further attributes: `a1x` is `{pk: a, v: 1, x: x}`.

use lookback_client::{Answer, RawAnswer};
use serde_json::{Value, json};

use super::*;
use crate::blame::tests::compared;
use crate::finding::{Blamed, Findings, RecoveryPath, StepId};
use crate::judge::parts::key_text;
use crate::judge::response;
use crate::verdict::Trail;

const BACKUP: Blamed = Blamed::Path(RecoveryPath::Backup);

/// A run that goes on after its only step.
fn run(kind: StepKind, findings: Vec<Finding>) -> Examined {
    let position = "steps/0".to_owned();
    let trail = Trail {
        steps: [(position.clone(), findings.is_empty())].into(),
        ..Trail::default()
    };
    let step = StepId {
        position,
        index: Some(0),
        label: String::new(),
        kind,
    };
    let failure = Some(Findings(findings).in_step(&step)).filter(|it| !it.0.is_empty());
    Examined::new(CaseResult {
        id: "own/a".to_owned(),
        verdict: failure.as_ref().map_or(Verdict::Pass, |_| Verdict::Fail),
        reason: None,
        failure,
        observed: Vec::new(),
        leftovers: Vec::new(),
        took_s: 0.0,
        trail,
    })
}

/// A read of a table that has to hold `a1 b1 c1`.
fn read(found: &str, blamed: Blamed) -> Examined {
    let findings = compared("a1 b1 c1", found).findings(&[blamed; 9]);
    run(StepKind::Items { reads_index: false }, findings)
}

fn call(expectation: &Value, status: u16, body: &Value) -> Examined {
    let answer = Answer::new(RawAnswer {
        status,
        headers: Vec::new(),
        latency: Default::default(),
        body: body.to_string().into_bytes(),
    });
    let findings = response::findings(
        &serde_json::from_value(expectation.clone()).unwrap(),
        &answer,
    );
    run(StepKind::Call("DescribeBackup".to_owned()), findings)
}

fn is_worse(baseline: &Examined, change: &Examined) -> bool {
    change.worse_than(baseline, Tier::Wording).count() > 0
}

#[test]
fn items_are_compared_attribute_by_attribute() {
    for (baseline, change, is_expected_worse) in [
        ("a1 b1 c1", "a1 b1", true),
        ("a1 b1", "a1 b1", false),
        ("a1 b1", "a1", true),
        // The count is the same.
        ("a1 b1", "a1 c1", true),
        ("a1 b1 c1x", "a1 b1 c2x", true),
        ("a1 b1 c2x", "a1 b1 c3", false),
        ("a1 b1 c2", "a1 b1", true),
        ("a1 b1", "a1 b1 c2", false),
        ("a1 b1", "a1 b1 b1", true),
        ("a1 b1", "", true),
        // A path that returns items for the first time shows what was there before.
        ("", "a1 b2 d1", false),
    ] {
        let [before, now] = [baseline, change].map(|it| read(it, BACKUP));
        assert_eq!(
            is_worse(&before, &now),
            is_expected_worse,
            "{baseline} -> {change}"
        );
    }
}

#[test]
fn a_path_that_stops_agreeing_with_its_control_is_worse_only_if_it_returns_something_else() {
    let passes_on = read("a1 b1 c2", Blamed::LiveTable);
    assert!(is_worse(&passes_on, &read("a1 b1 c3", BACKUP)));
    assert!(!is_worse(&passes_on, &read("a1 b1 c3", Blamed::LiveTable)));
    // Only the live table has been repaired.
    assert!(!is_worse(&passes_on, &read("a1 b1 c2", BACKUP)));
}

#[test]
fn what_the_baseline_has_not_judged_is_not_worse() {
    let (mut stopped, change) = (read("a1 b1 c1", BACKUP), read("a1 b1", BACKUP));
    let mut with_rejected_write = stopped.clone();
    stopped.run.trail.steps.clear();
    let key = key_text(&json!({ "pk": { "S": "c" } }));
    with_rejected_write.run.trail.diverged_keys.insert(key);
    for baseline in [stopped, with_rejected_write] {
        let (address, defect) = change.defects.first_key_value().unwrap();
        assert_eq!(baseline.shows(&change, address, defect), Seen::Unreached);
    }
}

#[test]
fn responses_are_compared_member_by_member() {
    let expectation = json!({ "body": { "A": { "B": 1, "C": 1 } } });
    for (baseline, change, is_expected_worse) in [
        (
            json!({ "A": { "B": 2, "C": 1 } }),
            json!({ "A": { "B": 2 } }),
            true,
        ),
        (
            json!({ "A": { "B": 2, "C": 1 } }),
            json!({ "A": { "B": 3, "C": 1 } }),
            false,
        ),
        (json!({ "A": { "B": 2, "C": 1 } }), json!({}), true),
        (json!({}), json!({ "A": { "B": 2 } }), false),
    ] {
        let [before, now] = [&baseline, &change].map(|it| call(&expectation, 200, it));
        assert_eq!(
            is_worse(&before, &now),
            is_expected_worse,
            "{baseline} -> {change}"
        );
    }
}

#[test]
fn a_wrong_message_is_less_than_a_wrong_error_and_that_less_than_none() {
    let expectation = json!({ "error": "ValidationException", "message": "right" });
    let rejected = |error: &str| {
        call(
            &expectation,
            400,
            &json!({ "__type": error, "message": "other" }),
        )
    };
    let steps_down = [
        rejected("a#ValidationException"),
        rejected("a#ResourceNotFoundException"),
        call(&expectation, 200, &json!({})),
    ];
    for [better, worse] in steps_down.array_windows() {
        assert!(is_worse(better, worse) && !is_worse(worse, better));
    }
}

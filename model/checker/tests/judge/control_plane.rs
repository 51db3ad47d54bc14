//! Whole histories about the control plane, each beside a slightly different one with the opposite verdict.

use lookback_checker::Outcome::{Pass, Unknown, Violation};
use lookback_checker::contract::Grade;
use lookback_checker::judged::ExpectedVerdict;
use lookback_checker::{Contract, Options, Verdict, history, judge};

const NAMESAKE: &str = include_str!("histories/restore-from-a-namesake-in-another-region.jsonl");
const RETRIED: &str = include_str!("histories/export-retried-with-its-token-ten-minutes-later.jsonl");
const AHEAD: &str = include_str!("histories/service-clock-30-s-ahead-without-estimate.jsonl");
const DELETED: &str = include_str!("histories/unrecorded-client-deletes-the-backup.jsonl");
const BILLING: &str = include_str!("histories/restore-ignores-billing-override.jsonl");
const FAILS_LATER: &str = include_str!("histories/completed-export-fails-later.jsonl");

/// The verdict under the history's own contract, once the last occurrence of each text has been replaced.
fn judged(text: &str, replacements: &[(&str, &str)]) -> Verdict {
    let mut text = text.to_owned();
    for (old, new) in replacements {
        let at = text.rfind(old).unwrap();
        text.replace_range(at..at + old.len(), new);
    }
    let history = history::read(text.as_bytes()).unwrap();
    let contract = Contract::builtin(history.header.contract.as_ref().unwrap()).unwrap();
    judge(&history, &contract, &Options::default())
}

#[test]
fn a_table_of_another_region_or_account_is_not_its_namesake_here() {
    assert_eq!(judged(NAMESAKE, &[]).outcome(), Unknown);
    assert_eq!(judged(NAMESAKE, &[("eu-west-1:1", "us-east-1:9")]).outcome(), Unknown);
    // No response shows the history's own region.
    assert_eq!(judged(NAMESAKE, &[("arn:aws:dynamodb:us-east-1", "")]).outcome(), Unknown);
    assert_eq!(judged(NAMESAKE, &[("eu-west-1", "us-east-1")]).outcome(), Violation);
}

#[test]
fn a_retried_export_has_the_time_of_its_first_attempt() {
    assert_eq!(judged(RETRIED, &[]).outcome(), Pass);
    assert_eq!(judged(RETRIED, &[("\"token\"", "\"other\"")]).outcome(), Violation);
    assert_eq!(judged(RETRIED, &[(r#"{"N":"1"}"#, r#"{"N":"2"}"#)]).outcome(), Violation);
}

#[test]
fn one_offset_of_the_clock_is_inferred_and_the_items_are_judged_by_it() {
    let verdict = judged(AHEAD, &[]);
    assert_eq!(verdict.outcome(), Pass);
    assert!(verdict.remarks[0].text.contains("30 s ahead"), "{verdict:#?}");
    assert_eq!(judged(AHEAD, &[(r#"{"N":"2"}"#, r#"{"N":"3"}"#)]).outcome(), Violation);
    // The table's creation time shows that the clocks are equal, so the backup's is wrong.
    let created = r#""CreationDateTime":1800000000,"TableStatus":"CREATING","KeySchema""#;
    assert_eq!(judged(AHEAD, &[(r#""TableStatus":"CREATING","KeySchema""#, created)]).outcome(), Violation);
}

#[test]
fn a_backup_that_is_gone_is_a_violation_only_if_there_was_no_other_client() {
    assert_eq!(judged(DELETED, &[]).outcome(), Unknown);
    let exclusive = judged(DELETED, &[("\"dynamodb\"", "\"dynamodb-exclusive\"")]);
    assert_eq!(exclusive.violations[0].rule.title(), "control-plane");
}

#[test]
fn a_restored_table_has_the_billing_mode_of_the_override() {
    let verdict = judged(BILLING, &[]);
    assert_eq!(verdict.violations[0].clauses, ["RESTORED-SETTINGS-003"]);
    let repaired = [("PAY_PER_REQUEST", "PROVISIONED"), ("Units\":0", "Units\":5"), ("Units\":0", "Units\":5")];
    assert_eq!(judged(BILLING, &repaired).outcome(), Pass);
}

#[test]
fn an_export_that_a_listing_omits_is_not_said_to_have_expired() {
    let listing =
        [("DescribeExport", "ListExports"), (r#"{"ExportDescription":"#, r#"{"ExportSummaries":[],"Other":"#)];
    let violation = &judged(FAILS_LATER, &listing).violations[0];
    assert_eq!(
        (violation.witness.headline(), violation.rule.title()),
        ("An export is missing from a complete listing", "control-plane")
    );
}

#[test]
fn a_completed_export_stays_completed() {
    for status in ["FAILED", "IN_PROGRESS"] {
        let violation = &judged(FAILS_LATER, &[("FAILED", status)]).violations[0];
        assert_eq!(violation.witness.headline(), "DescribeExport reports a wrong value for ExportStatus");
        assert_eq!(violation.grade, Grade::Documented);
    }
    assert_eq!(judged(FAILS_LATER, &[("FAILED", "COMPLETED")]).outcome(), Pass);
}

#[test]
fn a_wrong_expiry_time_is_given_in_days() {
    let verdict = judged(AHEAD, &[("1803110430", "1800691230"), ("1803110430", "1800691230")]);
    let summary = &verdict.violations[0].witness.summary;
    assert!(summary.ends_with("is 28 days too early."), "{summary}");
}

#[test]
fn a_misspelt_kind_of_artefact_is_rejected_and_an_own_one_is_not() {
    let contract = |kind| Contract::from_json(&format!(r#"{{"name": "ours", "artefacts": {{"{kind}": {{}}}}}}"#));
    for kind in ["on-demand-bakup", "On_Demand_Backup"] {
        let error = contract(kind).unwrap_err().to_string();
        assert!(error.ends_with("did you mean \"on-demand-backup\"?"), "{error}");
    }
    assert!(contract("tape").is_ok());
}

#[test]
fn a_saved_verdict_may_have_the_control_plane_under_the_rule_of_items() {
    let history = history::read(FAILS_LATER.as_bytes()).unwrap();
    for (rule, is_same) in [("control-plane", true), ("item-order", true), ("common-cut", false)] {
        let saved = format!(
            r#"{{"about": "", "contract": "dynamodb-exclusive", "outcome": "violation", "rules": ["{rule}"]}}"#
        );
        let saved: ExpectedVerdict = serde_json::from_str(&saved).unwrap();
        let difference = saved.difference(&history, &Contract::dynamodb_exclusive());
        assert_eq!(difference.is_none(), is_same, "{rule}: {difference:?}");
    }
}

//! Tests the *weight* of a failure: a firm one fails the run, and a weak one is only reported.
//!
//! It usually follows the evidence for the case's clause. But the loss of an item, a table or a backup is firm even on
//! a single source, and a member that the API does not have is weak even under a documented clause.

use lookback_findings::finding::{Finding, Got, Place, Reply, StepId, StepKind, Wanted};
use serde_json::{Value, json};

use crate::corpus::Strength;
use crate::knowledge::{RowRuling, Strictness, Weight};

/// A clause that only one source has observed.
const SINGLE_SOURCE: &str = "BACKUP-DELETE-007";

fn at_call(operation: &str, mut findings: Vec<Finding>) -> Vec<Finding> {
    for finding in &mut findings {
        finding.step = StepId { index: Some(1), kind: StepKind::Call(operation.into()), ..StepId::default() };
    }
    findings
}

fn rejected(operation: &str, error: &str) -> Vec<Finding> {
    let reply = Reply { status: 400, error: Some(error.to_owned()), message: None };
    let finding = Finding::new(Place::Status, Wanted::HttpStatus(200), Got::Reply(reply));
    at_call(operation, vec![finding])
}

fn compared(operation: &str, pattern: &Value, body: &Value) -> Vec<Finding> {
    let found = crate::pattern::findings(pattern, Some(body));
    assert!(!found.is_empty());
    at_call(operation, found)
}

fn weight(findings: &[Finding], clause: &str, strength: Strength) -> Weight {
    Weight::of(&Vec::from_iter(findings), clause, strength)
}

#[test]
fn a_loss_is_firm_on_a_single_source() {
    let listing = |entries: Value| json!({ "BackupSummaries": entries });
    let both = listing(json!({ "$unordered": [{ "BackupArn": "a" }, { "BackupArn": "b" }] }));
    let listed = |entries| compared("ListBackups", &both, &listing(entries));
    let one_missing = listed(json!([{ "BackupArn": "a" }]));
    let losses = [
        one_missing.clone(),
        compared("ListBackups", &listing(json!([{}])), &listing(json!([]))),
        compared("GetItem", &json!({ "Item": {} }), &json!({})),
        compared("Scan", &json!({ "Items": [{}] }), &json!({ "Items": [] })),
        rejected("DescribeBackup", "BackupNotFoundException"),
        rejected("RestoreTableFromBackup", "BackupNotFoundException"),
        rejected("DescribeTable", "ResourceNotFoundException"),
        rejected("PutItem", "ResourceNotFoundException"),
    ];
    for findings in losses {
        let found = weight(&findings, SINGLE_SOURCE, Strength::ObservedByOne);
        assert_eq!(found, Weight::Firm, "{findings:?}");
    }
    // The first two are no losses. The clauses of the others are themselves about whether something is listed, or
    // exists yet.
    for (findings, clause) in [
        (listed(json!([{ "BackupArn": "a" }, {}])), SINGLE_SOURCE),
        (rejected("DeleteBackup", "BackupInUseException"), SINGLE_SOURCE),
        (one_missing, "LIST-BACKUPS-015"),
        (rejected("DescribeTable", "ResourceNotFoundException"), "RESTORE-009"),
    ] {
        let found = weight(&findings, clause, Strength::ObservedByOne);
        assert_eq!(found, Weight::Weak, "{findings:?}");
    }
}

#[test]
fn an_unknown_member_is_weak_and_a_known_one_is_not() {
    let nothing = json!({ "$exactly": {} });
    for (body, expected) in [
        (json!({ "Engine": "ours" }), Weight::Weak),
        (json!({ "ConsumedCapacity": {} }), Weight::Firm),
        (json!({ "Engine": "ours", "Attributes": {} }), Weight::Firm),
    ] {
        let findings = compared("PutItem", &nothing, &body);
        assert_eq!(weight(&findings, "ITEM-003", Strength::Documented), expected);
    }
    assert_eq!(RowRuling::UnknownMember.weight(), Weight::Weak);
}

/// Beside expectations or a baseline, a weak difference that is new fails. One that a stated tolerance allows never
/// does.
#[test]
fn only_a_weak_difference_fails_because_it_is_new() {
    let strictness = Strictness { is_strict: false, has_earlier_result: true };
    let weak = RowRuling::Rule(SINGLE_SOURCE).weight();
    assert!(weak.fails(strictness) && !weak.fails(Strictness::default()));
    assert!(!RowRuling::Tolerance("why").weight().fails(strictness));
}

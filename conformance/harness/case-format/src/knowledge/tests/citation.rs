//! A finding cites the rule of what differs, or none.

use lookback_client::Operation;
use lookback_findings::finding::{Blamed, Finding, Got, Place, RecoveryPath, Reply, StepKind, Wanted};
use serde_json::{Value, json};

use crate::knowledge::{NeededCall, rule_of_finding, rule_of_shrunk};

fn of_call(operation: &str, request: &Value, mut finding: Finding) -> Finding {
    finding.step.kind = StepKind::Call(operation.into());
    finding.request = Some(format!("{operation} {request}"));
    finding
}

fn missing(pointer: &str) -> Finding {
    Finding::at(pointer, Wanted::words("a value"), Got::Nothing)
}

fn needed<'c>(operation: &'c str, request: &'c Value) -> NeededCall<'c> {
    NeededCall { operation: operation.into(), request }
}

#[test]
fn a_field_cites_its_row_and_not_what_its_case_is_about() {
    let finding = of_call("DescribeTable", &json!({}), missing("/Table/StreamSpecification"));
    assert_eq!(rule_of_finding(&finding, &["LIST-BACKUPS-007"]), Some("TABLE-024"));
    let of_copy = "RESTORED-SETTINGS-009";
    assert_eq!(rule_of_finding(&finding, &[of_copy]), Some(of_copy));
    let finding = of_call("DescribeTable", &json!({}), missing("/Table/Invented"));
    assert_eq!(rule_of_finding(&finding, &["TABLE-001"]), None);
}

#[test]
fn a_broken_relation_cites_the_row_of_its_member() {
    let pointer = "/TableDescription/GlobalSecondaryIndexes/0/KeySchema";
    let mut finding = of_call("RestoreTableFromBackup", &json!({}), missing(pointer));
    finding.clause = Some("RESTORE-002".to_owned());
    assert_eq!(rule_of_finding(&finding, &[]), Some("RESTORE-017"));
}

#[test]
fn a_rejection_cites_an_option_only_if_the_failure_needs_it() {
    let reply = Reply { status: 400, error: Some("ValidationException".to_owned()), message: None };
    let rejection = Finding::new(Place::Error, Wanted::HttpStatus(200), Got::Reply(reply));
    let request = json!({ "TableName": "music", "Item": {}, "ReturnValues": "ALL_OLD" });
    let finding = of_call("PutItem", &request, rejection.clone());
    assert_eq!(rule_of_finding(&finding, &[]), None);
    assert_eq!(rule_of_shrunk(&finding, &[needed("PutItem", &request)]), Some("API-001"));
    let finding = of_call("PutItem", &json!({ "TableName": "arn:aws" }), rejection);
    assert_eq!(rule_of_finding(&finding, &[]), Some("VALIDATION-004"));
}

#[test]
fn wrong_items_cite_the_read_the_write_or_the_path() {
    let scan = json!({ "TableName": "music", "ConsistentRead": true });
    let filtered = json!({ "TableName": "music", "FilterExpression": "a = b" });
    let repeated = json!({ "TransactItems": [{ "Put": {} }], "ClientRequestToken": "t" });
    let mut finding = of_call("Scan", &scan, missing("/Items/0"));
    for (calls, rule) in [
        ([needed("PutItem", &scan), needed("Scan", &scan)], "ITEM-024"),
        ([needed("PutItem", &scan), needed("Scan", &filtered)], "ITEM-042"),
        ([needed("TransactWriteItems", &repeated), needed("Scan", &scan)], "ITEM-019"),
    ] {
        assert_eq!(rule_of_shrunk(&finding, &calls), Some(rule));
    }
    finding.blamed = Blamed::Path(RecoveryPath::Import);
    assert_eq!(rule_of_finding(&finding, &["IMPORT-030"]), Some("API-027"));
    finding.blamed = Blamed::Unjudged;
    assert_eq!(rule_of_finding(&finding, &["IMPORT-030"]), None);
}

#[test]
fn a_backup_that_is_not_found_without_its_table_cites_survival_and_no_option() {
    let reply = Reply { status: 400, error: Some("TableNotFoundException".to_owned()), message: None };
    let rejection = Finding::new(Place::Error, Wanted::HttpStatus(200), Got::Reply(reply));
    let request = json!({ "TableName": "music", "BackupType": "SYSTEM" });
    let finding = of_call("ListBackups", &request, rejection);
    let calls = [needed("DeleteTable", &request), needed("ListBackups", &request)];
    assert_eq!(rule_of_shrunk(&finding, &calls), Some("SURVIVAL-001"));
    assert_eq!(rule_of_shrunk(&finding, &calls[1..]), Some("LIST-BACKUPS-001"));
}

#[test]
fn a_request_has_all_its_flaws() {
    let request = json!({
        "TableName": "music",
        "Item": { "pk": { "SS": [] } },
        "ExpressionAttributeValues": { ":unused": { "S": "a" } },
    });
    assert_eq!(crate::knowledge::flaws_of(Operation::PutItem, &request).len(), 2);
}

//! Each kind of difference gets the row of what differs.

use serde_json::{Value, json};

use crate::knowledge::AnswerKind::{Accepted, Rejected, ServerError};
use crate::knowledge::MemberDeviation::{Extra, Missing};
use crate::knowledge::*;

const INVALID: AnswerKind<'_> = Rejected("ValidationException");
const FAILED_CONDITION: AnswerKind<'_> = Rejected("ConditionalCheckFailedException");
const TOLERANCE: &str = "a doubt";

fn word(ruling: RowRuling) -> &'static str {
    ruling.rule().unwrap_or(TOLERANCE)
}

/// The ruling on a shrunk request to the table `music`.
fn ruled(operation: &str, mut request: Value, expected: AnswerKind<'_>, found: AnswerKind<'_>) -> &'static str {
    request["TableName"] = "music".into();
    let call =
        DifferingRequest { operation: operation.into(), request: &request, has_missing_table: false, is_minimal: true };
    word(ruling_of_outcomes(call, expected, found).unwrap())
}

#[test]
fn a_member_of_a_response_has_the_ruling_of_its_row() {
    let missing = Missing { is_empty: false };
    let extra = Extra { is_empty: false };
    let empty = Extra { is_empty: true };
    let date = "/BillingModeSummary/LastUpdateToPayPerRequestDateTime";
    for (operation, pointer, deviation, expected) in [
        ("Query", "/LastEvaluatedKey", missing, "ITEM-022"),
        ("Query", "/LastEvaluatedKey", extra, TOLERANCE),
        ("Scan", "/ScannedCount", MemberDeviation::Value, "ITEM-042"),
        ("GetItem", "/Item", empty, "ITEM-024"),
        ("PutItem", "/Attributes", empty, TOLERANCE),
        ("PutItem", "/Item/pk/S", MemberDeviation::Value, "API-002"),
        ("PutItem", "/Invented", extra, TOLERANCE),
        ("Scan", "/ConsumedCapacity/ReadCapacityUnits", extra, TOLERANCE),
        ("Scan", "/ConsumedCapacity/ReadCapacityUnits", MemberDeviation::Type, "API-003"),
        ("DescribeTable", "/Table/Replicas", extra, "API-031"),
        ("ListTagsOfResource", "/NextToken", extra, "API-019"),
        ("DeleteTable", "/TableDescription/KeySchema", missing, TOLERANCE),
        ("UpdateTable", "/TableDescription/GlobalSecondaryIndexes", missing, "API-014"),
        ("DescribeTable", "/Table/ProvisionedThroughput/LastDecreaseDateTime", missing, "API-015"),
        ("PutItem", "/ConsumedCapacity", extra, "API-003"),
        ("PutItem", "/ConsumedCapacity/GlobalSecondaryIndexes/by-name/CapacityUnits", missing, "ITEM-049"),
        ("TransactWriteItems", "/CancellationReasons/1/Code", MemberDeviation::Value, "ITEM-018"),
        ("TransactWriteItems", "/CancellationReasons/1/Message", MemberDeviation::Value, TOLERANCE),
        ("DescribeTable", &format!("/Table{date}"), missing, "API-018"),
        ("CreateTable", &format!("/TableDescription{date}"), missing, TOLERANCE),
        ("DescribeLimits", "/TableMaxReadCapacityUnits", MemberDeviation::Value, TOLERANCE),
        ("DescribeLimits", "/TableMaxReadCapacityUnits", missing, "TABLE-023"),
    ] {
        let ruling = ruling_of_member(operation.into(), pointer, deviation);
        assert_eq!(word(ruling), expected, "{operation} {pointer} {deviation:?}");
    }
}

#[test]
fn an_accepted_request_breaks_the_rule_of_its_fault() {
    for (value, expected) in [
        (json!({ "SS": [] }), "ITEM-008"),
        (json!({ "NS": ["1", "x"] }), "ITEM-007"),
        (json!({ "L": [{ "N": "1e200" }] }), "ITEM-007"),
        (json!({ "S": "a", "N": "1" }), "ITEM-001"),
        (json!({ "S": "x".repeat(410_000) }), "ITEM-006"),
        (json!({ "S": "valid, so the key is not" }), "ITEM-004"),
    ] {
        let put = json!({ "Item": { "a": value } });
        assert_eq!(ruled("PutItem", put, INVALID, Accepted), expected);
    }
    for (request, expected) in [
        (json!({ "Limit": 0 }), "VALIDATION-033"),
        (json!({ "FilterExpression": "a = :none", "Limit": 1 }), "API-005"),
        (json!({ "ProjectionExpression": "a,", "Limit": 1 }), "ITEM-048"),
        (json!({ "IndexName": "by-name", "ConsistentRead": true }), "ITEM-013"),
        (json!({ "IndexName": "by-name", "ProjectionExpression": "a" }), "ITEM-048"),
        (json!({ "IndexName": "by-name", "ProjectionExpression": "a," }), "ITEM-048"),
    ] {
        assert_eq!(ruled("Scan", request, INVALID, Accepted), expected);
    }
}

#[test]
fn a_rejected_request_breaks_the_rule_of_its_option_unless_it_is_irregular() {
    for (request, expected) in [
        (json!({}), "ITEM-021"),
        (json!({ "FilterExpression": "size(a) > size(b)" }), "ITEM-042"),
        (json!({ "Limit": 1.5 }), TOLERANCE),
        (json!({ "Limit": null }), TOLERANCE),
        (json!({ "Unknown": 1 }), TOLERANCE),
        (json!({ "ScanFilter": {} }), TOLERANCE),
    ] {
        assert_eq!(ruled("Scan", request, Accepted, INVALID), expected);
    }
}

#[test]
fn a_replaced_error_breaks_the_rule_of_the_expected_one() {
    let cancelled = Rejected("TransactionCanceledException");
    let malformed = Rejected("SerializationException");
    let limited = Rejected("LimitExceededException");
    let not_found = Rejected("ResourceNotFoundException");
    for (operation, expected, found, rule) in [
        ("TransactWriteItems", cancelled, FAILED_CONDITION, "ITEM-018"),
        ("DeleteItem", FAILED_CONDITION, Accepted, "ITEM-014"),
        ("Scan", not_found, INVALID, "ERRORS-001"),
        ("Scan", not_found, limited, "ERRORS-001"),
        ("UpdateTable", not_found, limited, "ERRORS-001"),
        ("UpdateTable", Accepted, limited, "TABLE-009"),
        ("Scan", malformed, INVALID, "WIRE-002"),
        ("Scan", malformed, ServerError, "WIRE-008"),
    ] {
        assert_eq!(ruled(operation, json!({}), expected, found), rule, "{operation} {found:?}");
    }
}

#[test]
fn a_tolerance_allows_only_its_own_outcomes() {
    let not_found = Rejected("ResourceNotFoundException");
    let malformed = Rejected("SerializationException");
    let mismatch = Rejected("IdempotentParameterMismatchException");
    let key = json!({ "pk": { "S": "a" } });
    let from_key = |total: u8| json!({ "Segment": 0, "TotalSegments": total, "ExclusiveStartKey": key });
    let counted = json!({ "IndexName": "by-name", "ProjectionExpression": "a", "Select": "COUNT" });
    for (request, expected, found, rule) in [
        (json!({ "Limit": null }), Accepted, not_found, "ITEM-022"),
        (json!({ "Limit": "1" }), malformed, Accepted, TOLERANCE),
        (json!({ "Limit": "ten" }), malformed, Accepted, "WIRE-002"),
        (json!({ "Limit": true }), malformed, Accepted, "WIRE-002"),
        (json!({ "Limit": true }), malformed, INVALID, TOLERANCE),
        (json!({ "ConsistentRead": "yes" }), Accepted, malformed, TOLERANCE),
        (json!({ "ConsistentRead": 0 }), malformed, Accepted, TOLERANCE),
        (json!({ "ConsistentRead": "x" }), malformed, Accepted, "WIRE-002"),
        (json!({ "IndexName": 1 }), malformed, INVALID, "WIRE-002"),
        (json!({ "ExclusiveStartKey": { "pk": { "N": 1 } } }), malformed, Accepted, "WIRE-002"),
        (json!({ "Limit": [1] }), malformed, Accepted, "WIRE-002"),
        (json!({ "Limit": 1 }), not_found, INVALID, "ERRORS-001"),
        (json!({ "Select": "COUNT" }), not_found, INVALID, TOLERANCE),
        (from_key(2), Accepted, INVALID, TOLERANCE),
        (from_key(1), Accepted, INVALID, "ITEM-021"),
        (counted, INVALID, Accepted, "API-010"),
    ] {
        let shown = request.to_string();
        assert_eq!(ruled("Scan", request, expected, found), rule, "{shown}");
    }
    let transaction = "TransactWriteItems";
    let cancelled = Rejected("TransactionCanceledException");
    assert_eq!(ruled(transaction, json!({}), mismatch, cancelled), "ITEM-019");
    assert!(is_allowed(Proviso::InvalidAction, transaction.into(), mismatch, INVALID));
    let limited = Rejected("LimitExceededException");
    assert!(is_allowed(Proviso::AtFirst, Operation::TagResource, Accepted, limited));
    assert!(!is_allowed(Proviso::AtFirst, Operation::PutItem, Accepted, limited));
}

#[test]
fn a_message_needs_a_record() {
    let error = "ResourceNotFoundException";
    assert_eq!(word(ruling_of_message(Operation::DescribeTable, error)), "7.2");
    assert_eq!(word(ruling_of_message(Operation::Scan, error)), TOLERANCE);
}

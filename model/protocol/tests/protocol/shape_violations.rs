//! The message for each kind of constraint, and for several violations together (VALIDATION-001).

use insta::assert_snapshot;
use lookback_protocol::error::ErrorCode;
use lookback_protocol::wire::{Operation, Request};
use serde_json::{Value, json};

/// Requests that violate constraints of the API model, one per line: the operation, then the body. Lines that start
/// with `#` are headings. Their record numbers refer to responses of real DynamoDB in `corpus/records`.
const INVALID_REQUESTS: &str = r##"
# A member is absent, or null
CreateBackup {"TableName":"music"}
CreateBackup {"TableName":"music","BackupName":null}
UntagResource {"ResourceArn":"arn","TagKeys":[null]}
# Required members of an absent structure are not reported
UpdateContinuousBackups {"TableName":"music"}
UpdateContinuousBackups {"TableName":"music","PointInTimeRecoverySpecification":{}}
BatchWriteItem {"RequestItems":{"music":[{"PutRequest":{}}]}}
# Texts
CreateBackup {"TableName":"music","BackupName":"ab"}
CreateBackup {"TableName":"music","BackupName":"ab cd"}
CreateBackup {"TableName":"music","BackupName":""}
CreateBackup {"TableName":"","BackupName":"$"}
ListBackups {"BackupType":"user"}
RestoreTableFromBackup {"TargetTableName":"restored","BackupArn":"arn:aws:dynamodb:us-east-1:000000000000:table/music/backup/01489602797149-73d8d5bc","GlobalSecondaryIndexOverride":[{"IndexName":"x","KeySchema":[{"AttributeName":"pk","KeyType":"SORT"}],"Projection":{"ProjectionType":"ALL"}}]}
# Numbers
ListBackups {"Limit":0}
ListBackups {"Limit":99999999999}
ListBackups {"Limit":18446744073709551615}
UpdateContinuousBackups {"TableName":"music","PointInTimeRecoverySpecification":{"PointInTimeRecoveryEnabled":true,"RecoveryPeriodInDays":36}}
CreateTable {"TableName":"music","KeySchema":[{"AttributeName":"pk","KeyType":"HASH"}],"ProvisionedThroughput":{"ReadCapacityUnits":0,"WriteCapacityUnits":0}}
# Lists and maps
CreateTable {"TableName":"music","KeySchema":[]}
BatchGetItem {"RequestItems":{}}
BatchWriteItem {"RequestItems":{}}
BatchGetItem {"RequestItems":{"music":{"Keys":[],"AttributesToGet":[]}}}
BatchGetItem {"RequestItems":{"":{"Keys":[{"pk":{"S":"a"}}]}}}
TransactWriteItems {"TransactItems":[{},{}],"ReturnConsumedCapacity":"ALL"}
# A nested table name is reported with its path; ARNs are validated elsewhere
TransactWriteItems {"TransactItems":[{"Put":{"TableName":"bad!name","Item":{"pk":{"S":"a"}}}},{"Put":{"TableName":"arn:x/y","Item":{"pk":{"S":"a"}}}},{"Delete":{"TableName":"ab","Key":{"pk":{"S":"a"}}}}]}
BatchGetItem {"RequestItems":{"bad!name":{"Keys":[{"pk":{"S":"a"}}]}}}
BatchWriteItem {"RequestItems":{"bad!name":[{"DeleteRequest":{"Key":{}}}]}}
# Scans report an unknown conditional operator without a count (record 14.33)
Scan {"TableName":"music","ConditionalOperator":"XOR"}
Scan {"TableName":"music","ReturnConsumedCapacity":"XOR"}
# Item operations check their enumerations in stages (records 13.22, 23.1)
PutItem {"TableName":"music","Item":{"pk":{"S":"a"}},"ReturnValues":"BOGUS"}
DeleteItem {"TableName":"music","Key":{"pk":{"S":"a"}},"ConditionalOperator":"BOGUS"}
UpdateItem {"TableName":"music","Key":{"pk":{"S":"a"}},"ReturnConsumedCapacity":"BOGUS"}
PutItem {"TableName":"music","Item":{"pk":{"S":"a"}},"ReturnConsumedCapacity":"BOGUS"}
GetItem {"TableName":"music","Key":{"pk":{"S":"a"}},"ReturnConsumedCapacity":"BOGUS"}
"##;

fn error_message(operation: Operation, body: &str) -> String {
    let error = Request::parse(operation, body.as_bytes()).unwrap_err();
    assert_eq!(error.code, ErrorCode::ValidationException);
    error.message.unwrap()
}

#[test]
fn every_constraint_is_reported_with_dynamodbs_messages() {
    let mut message = String::new();
    for line in INVALID_REQUESTS.trim().lines() {
        message.push_str(&format!("{line}\n"));
        if let Some((name, body)) = line.split_once(' ').filter(|(name, _)| *name != "#") {
            let operation = Operation::from_name(name).unwrap();
            message.push_str(&format!("  {}\n", error_message(operation, body)));
        }
    }
    assert_snapshot!(message);
}

#[test]
fn a_value_at_its_bound_is_accepted_and_the_next_is_not() {
    let name = |length: usize| json!({ "TableName": "music", "BackupName": "a".repeat(length) });
    let limit = |limit: i32| json!({ "Limit": limit });
    let put = json!({ "Put": { "TableName": "music", "Item": { "pk": { "S": "a" } } } });
    let transaction = |members: usize| json!({ "TransactItems": vec![put.clone(); members] });
    let check = |operation, inside: Value, outside: Value, message: &str| {
        Request::parse(operation, inside.to_string().as_bytes()).unwrap();
        let text = error_message(operation, &outside.to_string());
        assert!(text.contains(message), "{text}");
    };
    check(Operation::CreateBackup, name(3), name(2), "length greater than or equal to 3");
    check(Operation::CreateBackup, name(255), name(256), "length less than or equal to 255");
    check(Operation::ListBackups, limit(1), limit(0), "value greater than or equal to 1");
    check(Operation::ListBackups, limit(100), limit(101), "value less than or equal to 100");
    let (at_limit, over_limit) = (transaction(100), transaction(101));
    check(Operation::TransactWriteItems, at_limit, over_limit, "Value at 'TransactItems' failed");
}

#[test]
fn an_oversized_list_inside_a_map_is_reported_with_the_path_of_the_map() {
    let put = json!({ "PutRequest": { "Item": { "pk": { "S": "a" }, "v": { "M": { "w": { "NS": ["1"] } } } } } });
    let delete = json!({ "DeleteRequest": { "Key": { "pk": { "S": "a" } } } });
    let mut requests = vec![delete; 25];
    requests.insert(0, put);
    let message_for = |requests: &[Value]| {
        let request = json!({ "RequestItems": { "music": requests } });
        error_message(Operation::BatchWriteItem, &request.to_string())
    };
    assert!(message_for(&requests).contains("Value at 'RequestItems.music.member' failed"));
    // A missing member makes the service list all violations, with their values.
    requests.push(json!({ "DeleteRequest": {} }));
    let text = message_for(&requests);
    assert!(
        text.contains(
            "Value '{music=[WriteRequest(putRequest=PutRequest(item={pk=\
             AttributeValue(s=a, n=null, b=null, iNT=null, dECIMAL=null, dOUBLE=null, sS=null, nS=null, bS=null, \
             iNTSET=null, dECIMALSET=null, dOUBLESET=null, m=null, l=null, nULL=null, bOOL=null), v="
        ),
        "{text}"
    );
    assert!(
        text.contains(
            "' at 'requestItems' failed to satisfy constraint: Map value must satisfy constraint: [Member must have length \
             less than or equal to 25, Member must have length greater than or equal to 1]"
        ),
        "{text}"
    );
}

#[test]
fn at_most_ten_violations_are_reported() {
    let tags = vec![json!({ "Key": "" }); 20];
    let text = error_message(Operation::TagResource, &json!({ "ResourceArn": "arn", "Tags": tags }).to_string());
    assert!(text.starts_with("10 validation errors detected: "), "{text}");
    assert_eq!(text.matches("Member must").count(), 10);
}

#[test]
fn item_contents_are_not_subject_to_constraints() {
    let body = json!({ "TableName": "music", "Item": { "": { "Several": 1 }, "null": null } });
    Request::parse(Operation::PutItem, body.to_string().as_bytes()).unwrap();
}

#[test]
fn a_wrong_type_is_reported_before_any_violation() {
    let body = br#"{"TableName":"","BackupName":5}"#;
    let error = Request::parse(Operation::CreateBackup, body).unwrap_err();
    assert_eq!(error.code, ErrorCode::SerializationException);
}

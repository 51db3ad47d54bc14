//! Which members are read and written by the types that are generated from the API model.

use lookback_protocol::shape::api;
use lookback_protocol::wire::{Operation, Request, Response, is_known_operation_name};
use serde_json::{Value, json};

#[test]
fn operations_are_found_by_their_exact_name() {
    for operation in Operation::ALL {
        assert_eq!(Operation::from_name(operation.name()), Some(*operation));
        assert!(is_known_operation_name(operation.name()));
    }
    assert_eq!(Operation::from_name("createBackup"), None);
    assert_eq!(Operation::from_name("ExecuteStatement"), None);
    assert!(is_known_operation_name("ExecuteStatement"));
    assert!(!is_known_operation_name("Nonsense"));
}

#[test]
fn responses_without_members_have_an_empty_body() {
    for operation in Operation::ALL {
        let response = Response::parse(*operation, b"{}").unwrap();
        let mut body = Vec::new();
        response.to_json(&mut body);
        let no_members = api().unwrap().operations[operation.name()].output.is_none();
        assert_eq!(body.is_empty(), no_members, "{}", operation.name());
    }
}

#[test]
fn absent_members_are_not_written() {
    let body = br#"{"TableName":"music","Key":{"pk":{"S":"a"}}}"#;
    let mut written = Vec::new();
    Request::parse(Operation::GetItem, body).unwrap().to_json(&mut written);
    assert_eq!(String::from_utf8(written).unwrap(), String::from_utf8_lossy(body));
}

#[test]
fn unknown_members_are_ignored_at_every_depth() {
    let body = br#"{"TableName":"music","DefinitelyNotAMember":{"a":[1,{"b":null}]},
        "PointInTimeRecoverySpecification":{"PointInTimeRecoveryEnabled":true,"Nonsense":1}}"#;
    let request = Request::parse(Operation::UpdateContinuousBackups, body).unwrap();
    let mut written = Vec::new();
    request.to_json(&mut written);
    assert_eq!(
        serde_json::from_slice::<Value>(&written).unwrap(),
        json!({
            "TableName": "music",
            "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true }
        })
    );
}

#[test]
fn null_members_count_as_absent() {
    let body = br#"{"TableName":"music","Limit":null,"BackupType":null,"TimeRangeLowerBound":null}"#;
    let Request::ListBackups(request) = Request::parse(Operation::ListBackups, body).unwrap() else {
        panic!("parsed as a different operation")
    };
    assert_eq!(request.table_name.as_deref(), Some("music"));
    assert_eq!((request.limit, request.backup_type), (None, None));
    assert_eq!(request.time_range_lower_bound, None);
}

#[test]
fn a_fraction_in_an_integer_member_is_truncated() {
    let body = br#"{"Limit":10.9}"#;
    let Request::ListBackups(request) = Request::parse(Operation::ListBackups, body).unwrap() else {
        panic!("parsed as a different operation")
    };
    assert_eq!(request.limit, Some(10));
}

#[test]
fn raw_json_has_the_bytes_of_the_body_and_null_for_none() {
    let request = Request::parse(Operation::DescribeLimits, b"{}").unwrap();
    assert_eq!(request.to_raw_json().get(), "{}");
    for (operation, body, raw) in [
        (Operation::TagResource, "", "null"),
        (Operation::PutItem, "{}", "{}"),
        (Operation::Scan, r#"{"Count":1}"#, r#"{"Count":1}"#),
    ] {
        let response = Response::parse(operation, body.as_bytes()).unwrap();
        assert_eq!(response.to_raw_json().get(), raw);
    }
}

//! Which tables a call names.

use lookback_checker::history::Entry;

use crate::parse_lines;

fn tables_of(body: &str) -> Vec<String> {
    let line = format!(r#"{{"call":{{"id":1,"at_us":1,"op":"Any","in":{body}}}}}"#);
    match &parse_lines(&[&line]).unwrap().entries[0] {
        Entry::Call(call) => call.tables(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_table_is_found_by_name_or_by_arn() {
    assert_eq!(tables_of(r#"{"TableName":"music"}"#), ["music"]);
    let arn = r#"{"TableArn":"arn:aws:dynamodb:us-east-1:111122223333:table/music"}"#;
    assert_eq!(tables_of(arn), ["music"]);
}

#[test]
fn a_restore_names_its_source_and_its_target() {
    let body = r#"{"SourceTableName":"music","TargetTableName":"again","RestoreDateTime":1}"#;
    assert_eq!(tables_of(body), ["again", "music"]);
}

#[test]
fn a_batch_names_all_its_tables() {
    assert_eq!(tables_of(r#"{"RequestItems":{"b":[],"a":{"Keys":[]}}}"#), ["a", "b"]);
}

#[test]
fn a_transaction_names_each_table_once() {
    let body =
        r#"{"TransactItems":[{"Put":{"TableName":"b"}},{"Delete":{"TableName":"a"}},{"Put":{"TableName":"b"}}]}"#;
    assert_eq!(tables_of(body), ["a", "b"]);
}

#[test]
fn a_request_without_a_table_name_has_no_tables() {
    assert_eq!(tables_of("{}"), [""; 0]);
    assert_eq!(tables_of("[1]"), [""; 0]);
    assert_eq!(tables_of(r#"{"TableName":7}"#), [""; 0]);
}

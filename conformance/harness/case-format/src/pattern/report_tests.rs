//! How a failure report words what a pattern has found.

use lookback_findings::failure_report::{expected, got};
use lookback_findings::finding::StepKind;
use lookback_reporting::failure_report::plain;
use serde_json::{Value, json};

fn sides(kind: StepKind, pointer: &str, pattern: &Value, found: &Value) -> [String; 2] {
    let mut finding = crate::pattern::findings(pattern, Some(found)).remove(0);
    finding.place = lookback_findings::finding::Place::Member(pointer.to_owned());
    finding.step.kind = kind;
    [expected(&finding), got(&finding)].map(|it| plain::text(&it))
}

#[test]
fn a_file_is_named_as_in_s3() {
    assert_eq!(
        sides(StepKind::Export, "/sums/files", &json!(2), &Value::Null),
        ["the sum of itemCount in manifest-files.json: 2", "nothing"]
    );
}

#[test]
fn an_arn_of_a_wrong_form_keeps_its_id() {
    let arn = json!("arn:aws:dynamodb:us-east-1:1:table/music/backup/7");
    let call = StepKind::Call("CreateBackup".into());
    assert_eq!(
        sides(call, "/Arn", &json!({ "$regex": "/0\\d+$" }), &arn),
        ["/Arn: a text that matches `/0\\d+$`", "\"<backup 7 of music>\""]
    );
}

#[test]
fn a_surplus_attribute_is_named() {
    let expected = json!({ "pk": { "S": "a" } });
    let actual = json!({ "pk": { "S": "a" }, "x": { "N": "1" } });
    assert!(super::item::differs(&expected, &actual).unwrap().starts_with("also x"));
}

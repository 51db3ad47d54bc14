use serde_json::json;

use super::*;

#[test]
fn values_lose_their_types_unless_they_are_malformed() {
    let item =
        r#"the item {"a b":{"L":[{"N":"1"},{"S":"1"},{"NULL":true}]},"s":{"SS":["é"]},"x":{"N":"one"},"y":{"SS":[]}}"#;
    let plain = r#"the item {"a b": [1, "1", null], s: set("\u{e9}"), x: {N: "one"}, y: {SS: []}}"#;
    assert_eq!(plain::text(item), plain);
    assert_eq!(
        plain::text(r#"{"a":{"S":"b"},"c":{"S":"d... (900 characters)"#),
        r#"{a: "b"} (the start of 900 characters)"#
    );
}

#[test]
fn a_request_names_its_table_first_and_keeps_an_arn_recognisable() {
    let input = json!({
        "RestoreDateTime": 1_800_000_065.0,
        "SourceTableArn": "arn:aws:dynamodb:us-east-1:111122223333:table/lb-my6ll22c0q-12-music",
        "TargetTableName": "lb-my6ll22c0q-12-copy",
    });
    let seconds_since_start = |timestamp| Some(timestamp as i64 - 1_800_000_000);
    let shown = plain::request(&input, plain::TableDefinition::Shown, &seconds_since_start);
    assert_eq!(shown, r#"<ARN of music> RestoreDateTime=00:01:05 TargetTableName="copy""#);
}

#[test]
fn two_sides_never_look_the_same() {
    let [expected, got] = ["x", "y"].map(|it| json!({ "S": "a".repeat(70) + it }).to_string());
    let mut failure_report = FailureReport::default();
    failure_report.sides(&expected, &[("got", &got)]);
    assert!(failure_report.body(None).contains("ax\"}") && failure_report.body(None).contains("ay\"}"));

    let arn = |id| format!("arn:aws:dynamodb:us-east-1:1:table/music/export/{id}");
    let (expected, got) = (json!({ "ExportArn": arn("01-a") }), json!([{ "ExportArn": arn("02-b") }]));
    let mut failure_report = FailureReport::default();
    failure_report.sides(&format!("an element {expected}"), &[("got", &got.to_string())]);
    assert!(failure_report.body(None).contains("01-a") && failure_report.body(None).contains("02-b"));
}

#[test]
fn a_story_keeps_all_its_events_and_a_report_has_three_stories() {
    let mut failure_report = FailureReport::new(Severity::Rejection, "title");
    let event = |at_s: u8| Event::new(at_s.into(), "PutItem", "a\nb");
    failure_report.events = (0..40).map(event).collect();
    failure_report.sides("1\n2", &[("got", "3")]);
    failure_report.command("repeat", "lookback check");
    let text = failure_report.text(None);
    assert_eq!(text.lines().count(), 44);
    assert!(text.contains("00:00:00  PutItem") && text.contains("00:00:39  PutItem"));

    let all = listing(&vec![failure_report; 20], "see more", |it| it.text(None));
    assert_eq!((all.matches("repeat").count(), all.matches("title").count()), (3, 13));
    assert!(all.contains("and 7 more, some with a rejected valid request; see more"), "{all}");
}

#[test]
fn a_long_binary_value_shows_its_own_size_and_not_that_of_its_base64() {
    let base64 = "AAAA".repeat(129_326) + "AAA=";
    assert_eq!(plain::value(&json!({ "B": base64 })), "binary(387,980 bytes)");
    assert_eq!(plain::value(&json!({ "B": "AQ==" })), r#"base64("AQ==")"#);
}

/// An item with 100 numbers, of which `a77` has the given value.
fn wide_item(a77: u32) -> serde_json::Value {
    let mut item = json!({ "pk": { "S": "key, with ] and \" in it" } });
    for number in 0..100 {
        item[format!("a{number}")] = json!({ "N": "0" });
    }
    item["a77"] = json!({ "N": a77.to_string() });
    item
}

#[test]
fn the_summary_of_a_call_keeps_the_key_and_the_attribute_that_is_wrong() {
    let mut failure_report = FailureReport::default();
    let put = format!("music {}", plain::value(&wide_item(5)));
    failure_report.events = vec![Event::new(0.0, "PutItem", &put), Event::new(0.0, "Scan", "music")];
    failure_report.sides(r#"5 in the attribute "a77" of the item {"pk":{"S":"key"}}"#, &[("got", "6")]);
    let body = failure_report.body(None);
    let put = body.lines().next().unwrap();
    assert!(put.len() < 200 && put.ends_with(" more}"), "{put}");
    assert!(put.contains("a77: 5") && put.contains(r#"pk: "key, with ] and \" in it""#), "{put}");
}

#[test]
fn the_summaries_of_two_sides_keep_what_differs() {
    let mut failure_report = FailureReport::default();
    failure_report.sides(&wide_item(5).to_string(), &[("got", &wide_item(6).to_string())]);
    let body = failure_report.body(None);
    assert!(body.len() < 700 && body.contains("a77: 5") && body.contains("a77: 6"), "{body}");
}

#[test]
fn prose_and_unbalanced_brackets_are_not_summarised() {
    for text in ["(one, two, three) ".repeat(40), "[1, 2, ".repeat(100)] {
        assert_eq!(summarised(&text, 100, &Keywords::default()), text);
    }
}

#[test]
fn a_number_with_a_long_row_of_zeros_gets_an_exponent() {
    let shown = |text: String| plain::value(&json!({ "N": text }));
    let zeros = "0".repeat(100);
    assert_eq!(shown(format!("-125{zeros}")), "-1.25E102");
    assert_eq!(shown(format!("0.{zeros}2")), "2E-101");
    assert_eq!(shown("1.50".to_owned()), "1.50");
}

#[test]
fn an_arn_within_another_keeps_the_outer_one() {
    let start = "arn:aws:dynamodb:us-east-1:1:table/";
    assert_eq!(plain::names(&format!("{start}{start}music/import/7")), format!("{start}<import of music>"));
}

#[test]
fn a_long_text_of_a_request_shows_its_size() {
    let request = serde_json::json!({ "S3Prefix": "p".repeat(1025) });
    assert_eq!(plain::request_text(&request.to_string()), format!("S3Prefix=\"{}…\" (1,025 bytes)", "p".repeat(20)));
}

//! The error messages for invalid histories.

use std::fmt::Write;

use insta::assert_snapshot;

use crate::error_message;

const HEADER: &str = "{\"history\":{\"version\":1}}\n";
const CALL: &str = r#"{"call":{"id":1,"at_us":20000000,"op":"GetItem","in":{}}}"#;

/// Parses each list of lines after `header`, and prints the lines followed by their error message.
fn messages(header: &str, texts: &[&[&str]]) -> String {
    let mut all = String::new();
    for lines in texts {
        let text = format!("{header}{}\n", lines.join("\n"));
        for line in *lines {
            writeln!(all, "{line}").unwrap();
        }
        writeln!(all, "  {}\n", error_message(text.as_bytes())).unwrap();
    }
    all
}

#[test]
fn invalid_headers() {
    let texts: [&[&str]; 12] = [
        &[""],
        &["", "{\"end\":{\"at_us\":7}}"],
        &["pk,n"],
        &["{\"Count\": 3, \"Items\": []}"],
        &["{\"Items\": []}"],
        &["{\"history\":{\"version\":2}}"],
        &["{\"history\":{\"version\":2,\"seed\":\"a text in the new format\"}}"],
        &["{\"history\":{\"version\":0}}"],
        &["{\"history\":{\"version\":-1}}"],
        &["{\"history\":{\"seed\":7}}"],
        &["{\"history\":{\"ver"],
        &["{\"history\":{\"version\":1}}", "{\"history\":{\"version\":1}}"],
    ];
    assert_snapshot!(messages("", &texts));
    assert_snapshot!("truncated_header", error_message(b"{\"history\":{\"ver"));
    assert_snapshot!("empty_input", error_message(b""));
}

#[test]
fn the_error_names_a_byte_that_is_not_utf_8() {
    let text = [HEADER.as_bytes(), b"{\"fault\":{\"at_us\":1,\"kind\":\"\xe9t\xe9\"}}\n"].concat();
    let message = error_message(&text);
    assert!(message.contains("line 2, column 29") && message.contains("0xe9 is not UTF-8"), "{message}");
}

#[test]
fn malformed_lines() {
    let texts: [&[&str]; 11] = [
        &[CALL, "{\"return\":{\"id\":1,\"at_us\":20000001,\"out\":{]}}", CALL],
        &["{\"return\":{\"id\":1,", "\"at_us\":20000001,\"out\":{}}}"],
        &["{\"end\":{\"at_us\":1}} {\"end\":{\"at_us\":1}}"],
        &["7"],
        &["[]"],
        &["{}"],
        &["{\"call\":{\"id\":1,\"at_us\":2,\"op\":\"GetItem\",\"in\":{}},\"return\":{}}"],
        &["{\"gossip\":{\"at_us\":1}}"],
        &["{\"call\":{\"id\":1,\"at_us\":2,\"op\":\"GetItem\"}}"],
        &["{\"call\":{\"id\":1,\"at_us\":2.5,\"op\":\"GetItem\",\"in\":{}}}"],
        &["{\"call\":{\"id\":-1,\"at_us\":2,\"op\":\"GetItem\",\"in\":{}}}"],
    ];
    assert_snapshot!(messages(HEADER, &texts));
}

#[test]
fn inconsistent_entries() {
    let returned = r#"{"return":{"id":1,"at_us":20000001,"out":{}}}"#;
    let artefact = r#"{"artefact":{"id":1,"kind":"export","table":"music","items":[]}}"#;
    let texts: [&[&str]; 18] = [
        &[returned],
        &[CALL, CALL],
        &[CALL, returned, returned],
        &[CALL, r#"{"return":{"id":1,"at_us":19999999,"out":{}}}"#],
        &[CALL, r#"{"return":{"id":1,"at_us":20000001}}"#],
        &[CALL, r#"{"return":{"id":1,"at_us":20000001,"out":{},"uncertain":"reset"}}"#],
        &[CALL, r#"{"return":{"id":1,"at_us":20000001,"error":"E","uncertain":"reset"}}"#],
        &[CALL, r#"{"fault":{"at_us":3,"kind":"reset"}}"#],
        &[CALL, r#"{"fault":{"at_us":20000001,"kind":"reset","call":2}}"#],
        &[r#"{"artefact":{"id":1,"kind":"export","table":"music","call":4,"items":[]}}"#],
        &[artefact, artefact],
        &[r#"{"artefact":{"id":1,"kind":"export","table":"music","anchor_us":9000000000000000000,"items":[]}}"#],
        &[r#"{"end":{"at_us":-9223372036854775808}}"#],
        &[r#"{"clock":{"at_us":1,"moved_us":-5}}"#],
        &[r#"{"clock":{"at_us":1,"moved_us":9000000000000000000}}"#],
        &[r#"{"estimate":{"at_us":1,"offset_us_min":5,"offset_us_max":4}}"#],
        &[r#"{"end":{"at_us":20000000}}"#, CALL],
        &[HEADER.trim_end()],
    ];
    assert_snapshot!(messages(HEADER, &texts));
}

#[test]
fn a_line_beyond_a_limit_is_refused_with_that_limit() {
    use lookback_checker::history::{Reader, read};
    use lookback_files::limits::{FIRST_LINE, NESTING};

    let (mut reader, chunk) = (Reader::new(), vec![0; FIRST_LINE.max]);
    reader.feed(&chunk, drop).unwrap();
    let error = reader.feed(&[0], drop).unwrap_err().to_string();
    assert!(error.contains(&FIRST_LINE.to_string()), "{error}");

    let deep = "[".repeat(NESTING.max) + &"]".repeat(NESTING.max);
    let call = format!(r#"{{"call":{{"id":1,"at_us":1,"client":0,"op":"Scan","in":{deep}}}}}"#);
    let error = read(format!("{HEADER}{call}\n").as_bytes()).unwrap_err();
    assert_eq!(error.place.line, 2);
    assert!(error.to_string().contains(&NESTING.to_string()), "{error}");
}

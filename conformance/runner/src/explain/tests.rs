use serde_json::json;

use super::script;
use super::shell::{Kind, Variables, quote, text_word};
use crate::case::load;

fn script_of(text: &str) -> String {
    script(&load::parse("group/name", "name.json", text).unwrap(), None)
}

/// The script without its settings, functions and clean-up.
fn body(text: &str) -> String {
    script_of(text)
        .split("trap clean_up EXIT\n\n")
        .nth(1)
        .unwrap()
        .to_owned()
}

#[test]
fn the_example_of_the_documentation() {
    let document = include_str!("../../../../docs/cases.md");
    let example = document
        .split("```json\n")
        .nth(1)
        .and_then(|rest| rest.split("```").next())
        .unwrap();
    insta::assert_snapshot!(body(example));
}

#[test]
fn every_kind_of_step() {
    insta::assert_snapshot!(body(
        r#"{ "title": "t", "clauses": ["WIRE-001"], "tables": { "t": { "range": "sk:N", "items": [{ "pk": { "S": "it's" } }] } },
        "steps": [
          { "call": "PutItem", "in": { "TableName": "${t}", "Item": {} }, "raw": { "headers": { "X-Amz-Target": null }, "path": "/x" },
            "expect": { "error": "ValidationException", "message": "a|b" } },
          { "call": "CreateBackup", "in": { "TableName": "${t}", "BackupName": "${repeat:x:300}" }, "as": "other_account",
            "bind": { "at": "/BackupDetails/BackupCreationDateTime", "arn": "/BackupDetails/BackupArn" } },
          { "wait_s": 61, "why": "the band" },
          { "table": "${t}", "becomes": "GONE", "within_s": 30 },
          { "items": "${t}", "contain": [{ "pk": { "S": "a" } }], "lack": [] },
          { "pages": "ListBackups", "in": { "TimeRangeLowerBound": "${at}" }, "collect": "/BackupSummaries",
            "cursor": "/LastEvaluatedBackupArn", "as_input": "ExclusiveStartBackupArn" },
          { "let": { "before": { "$add": ["${at}", -1] }, "id": { "$last": [{ "$first": ["${arn}", "/backup/"] }, "/"] } } },
          { "each": { "limit": [0, 101] }, "do": [ { "call": "ListBackups", "in": { "Limit": "${limit}" }, "observe": true } ] } ] }"#
    ));
}

#[test]
fn quotes_are_escaped() {
    assert_eq!(quote("plain-1"), "plain-1");
    assert_eq!(quote("it's"), r"'it'\''s'");
    assert_eq!(text_word("a ${b.c}"), r#""a ${b_c}""#);
    assert_eq!(text_word("$a ${PATH}"), r#"'$a '"${v_PATH}""#);
}

#[test]
fn a_nul_in_a_repeated_text_does_not_end_its_quotes() {
    assert_eq!(
        text_word("${repeat:\0$(id):100}"),
        r#""$(repeated '$(id)' 100)""#
    );
}

/// Checks that the script of a case with these steps has each of the lines.
fn assert_lines(steps: &str, lines: &[&str]) {
    let script = script_of(&format!(
        r#"{{ "title": "t", "clauses": ["IMPORT-001"], "buckets": ["files"], "steps": [{steps}] }}"#
    ));
    for line in lines {
        assert!(script.contains(line), "{line}\n{script}");
    }
}

#[test]
fn a_binding_keeps_its_type_in_json() {
    let mut variables = Variables::default();
    variables.set("at", Kind::Number);
    variables.set("key", Kind::Json);
    variables.set("policy", Kind::Text);
    let value = json!(["${at}", "${key}", "${name}", "${policy}"]);
    assert_eq!(
        variables.json_word(&value),
        r#"'['"${at}","${key}"',"'"${name}"'","'"$(escaped "${policy}")"'"]'"#
    );
}

#[test]
fn values_are_assigned_before_they_are_used() {
    assert_lines(
        r#"{ "note": "why", "let": { "a": { "$add": ["${b}", 1] }, "b": "${now}" } },
           { "call": "ListBackups", "in": { "TimeRangeLowerBound": "${b}" } }"#,
        &[
            "# why\nb=\"$(now)\"\na=\"$(add \"${b}\" 1)\"\n",
            r#"call_with_curl ListBackups '{"TimeRangeLowerBound":'"${b}"'}'"#,
        ],
    );
}

#[test]
fn a_poll_waits_for_lists_and_alternatives() {
    assert_lines(
        r#"{ "call": "ListBackups",
             "until": { "body": { "BackupSummaries": [{ "BackupType": { "$one_of": ["SYSTEM", "USER"] } }] } } }"#,
        &[concat!(
            "poll 60 '(.BackupSummaries | length) == 1 and ",
            r#"(.BackupSummaries[0].BackupType == "SYSTEM" or .BackupSummaries[0].BackupType == "USER")'"#
        )],
    );
}

#[test]
fn a_script_defines_only_the_functions_that_it_needs() {
    let functions = super::functions::used_by("# replace\nwait_for_table t GONE 1");
    for name in ["poll", "call", "dynamodb", "http", "let_pass", "add"] {
        assert!(functions.contains(&format!("{name}() {{")), "{name}");
    }
    assert!(!functions.contains("replace() {"));
}

#[test]
fn s3_steps_use_the_s3_command() {
    assert_lines(
        r#"{ "put": "in/a", "bucket": "${files}", "lines": [{ "Item": { "pk": { "S": "a" } } }], "compress": "GZIP" },
           { "objects": "${files}", "prefix": "in/", "bind": { "arn": "/keys/0" } },
           { "object": "in/a", "bucket": "${files}" },
           { "export": "${arn}", "are": [], "bind": { "folder": "/folder" } }"#,
        &[
            r#"s3 mb "s3://$files" || exit 2"#,
            r#"  s3 rb --force "s3://$CASE-"files >/dev/null"#,
            r#"printf '%s\n' '{"Item":{"pk":{"S":"a"}}}' | gzip | s3 cp - "s3://${files}/in/a""#,
            r#"s3 ls --recursive "s3://${files}/in/""#,
            r#"s3 cp "s3://${files}/in/a" -"#,
            r#"show_export "${arn}" 1800"#,
            "folder=$(text_at .folder)",
        ],
    );
}

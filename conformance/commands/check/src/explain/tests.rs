use lookback_case_format::case::load;
use serde_json::json;

use super::script;
use super::shell::{VariableKind, Variables, quote, text_word};

fn script_of(text: &str) -> String {
    script(&load::parse("group/name", "name.json", text).unwrap(), None)
}

/// The script without its settings, functions and clean-up.
fn body(text: &str) -> String {
    script_of(text).split("trap clean_up EXIT\n\n").nth(1).unwrap().to_owned()
}

#[test]
fn the_example_of_the_documentation() {
    let document = include_str!("../../../../../docs/cases.md");
    let example = document.split("```json\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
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
    assert_eq!(quote("it's"), r#""it's""#);
    assert_eq!(text_word("a ${b.c}"), r#""a ${b_c}""#);
    assert_eq!(text_word("$a ${PATH}"), r#"'$a '"${v_PATH}""#);
}

#[test]
fn a_nul_in_a_repeated_text_does_not_end_its_quotes() {
    assert_eq!(text_word("${repeat:\0$(id):100}"), r#""$(repeated '$(id)' 100)""#);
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
    variables.set("at", VariableKind::Number);
    variables.set("key", VariableKind::Json);
    variables.set("policy", VariableKind::Text);
    let value = json!(["${at}", "${key}", "${name}", "${policy}"]);
    assert_eq!(variables.json_word(&value), r#"'['"${at}"','"${key}"',"'"${name}"'","'"$(escaped "${policy}")"'"]'"#);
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

/// The notes that the script of a case with these steps prints.
fn notes(steps: &str) -> Vec<String> {
    let script = script_of(&format!(r#"{{ "title": "t", "clauses": ["WIRE-001"], "steps": [{steps}] }}"#));
    let lines = script.lines();
    let notes = lines.filter_map(|line| line.strip_prefix("print_note "));
    notes.map(str::to_owned).collect()
}

#[test]
fn only_a_case_that_relies_on_a_short_lived_status_names_the_manual_clock() {
    let names_clock = |steps: &[&str]| {
        let notes = notes(&steps.join(","));
        notes.iter().any(|it| it.contains("serve --clock manual"))
    };
    let restore = r#"{ "call": "RestoreTableFromBackup", "in": { "TargetTableName": "copy" } }"#;
    let rejected_restore = r#"{ "call": "RestoreTableFromBackup", "in": { "TargetTableName": "copy" },
                                "expect": { "error": "ValidationException" } }"#;
    let import = r#"{ "call": "ImportTable", "in": { "TableCreationParameters": { "TableName": "copy" } } }"#;
    let active = r#"{ "table": "copy", "becomes": "ACTIVE" }"#;
    let in_use = r#"{ "call": "DeleteBackup", "expect": { "error": "BackupInUseException" } }"#;
    let creating = r#"{ "call": "DescribeTable", "expect": { "body": { "Table": { "TableStatus": "CREATING" } } } }"#;
    let importing = r#"{ "call": "DescribeImport",
                         "expect": { "body": { "ImportTableDescription": { "ImportStatus": "IN_PROGRESS" } } } }"#;
    assert!(names_clock(&[restore, in_use]));
    assert!(names_clock(&[restore, creating]));
    assert!(names_clock(&[import, importing]));
    assert!(!names_clock(&[restore, active, in_use]));
    assert!(!names_clock(&[rejected_restore, in_use]));
    assert!(!names_clock(&[restore, r#"{ "call": "ListTables" }"#]));
}

#[test]
fn a_script_prints_that_a_precondition_cannot_fail() {
    assert_eq!(
        notes(r#"{ "call": "ListTables", "expect": { "body": {} }, "else_unspecified": "no list" }"#),
        ["'Any other answer ends the case without a failure: no list'"]
    );
}

#[test]
fn a_script_names_the_fields_of_an_export_that_it_does_not_compute() {
    let notes_of = |body: &str| notes(&format!(r#"{{ "export": "arn", "expect": {{ "body": {body} }} }}"#));
    let notes = notes_of(r#"{ "summary": {}, "sums": {}, "wrong": {} }"#).concat();
    assert!(notes.contains("computes `sums`, `wrong` from"), "{notes}");
    assert!(notes_of(r#"{ "summary": {} }"#).is_empty());
}

#[test]
fn a_script_prints_the_joined_list_of_all_pages() {
    assert_lines(
        r#"{ "pages": "ListExports", "collect": "/ExportSummaries", "cursor": "/NextToken", "as_input": "NextToken" }"#,
        &["The joined list:\\n'\n  jq . <<<\"$ANSWER\"\n"],
    );
}

#[test]
fn a_script_says_that_it_does_not_compute_the_body_of_an_s3_read() {
    let notes = notes(r#"{ "objects": "files", "expect": { "body": { "keys": [] } } }"#).concat();
    assert!(notes.contains("this script does not"), "{notes}");
}

#[test]
fn a_file_is_explained_with_its_generated_writes_unless_they_are_many() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("found.json");
    let explain = |count: u32| {
        let case = serde_json::json!({ "title": "t", "clauses": ["ITEM-001"], "tables": { "t": {} }, "steps": [
            { "let": { "empty": { "kind": "many", "count": count } } },
            { "call": "$write", "in": { "table": "${t}", "data": "${empty}" }, "bind": { "full": "/data" } },
            { "items": "${t}", "are": [{ "$data": "${full}" }] },
        ] });
        std::fs::write(&path, case.to_string()).unwrap();
        super::script_by_name(&mut Default::default(), path.to_str().unwrap(), &[], None, false).unwrap()
    };
    let script = explain(2);
    assert!(script.contains("call BatchWriteItem") && !script.contains("$write"), "{script}");
    let command = format!("--case-file {}", super::quote(path.to_str().unwrap()));
    assert!(explain(2_000).contains(&command));
}

#[cfg(unix)]
fn printed_by(script: &str) -> Vec<u8> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, lookback_command::sanitised(script)).unwrap();
    std::process::Command::new("bash").arg(file.path()).output().unwrap().stdout
}

#[test]
#[cfg(unix)]
fn a_printed_script_has_the_bytes_of_its_case() {
    let text = "a\u{2028}'b\"\r\u{1b}";
    let script = format!("printf %s {}", super::shell::text_word(text));
    assert_eq!(printed_by(&script), text.as_bytes());
}

#[test]
#[cfg(unix)]
fn a_verbose_script_saves_the_generated_objects_of_an_import() {
    let mut corpus = lookback_case_format::corpus::shared().unwrap().part(|it| it.id == "data-import/ion-many");
    let script = super::script_by_name(&mut corpus, "data-import/ion-many", &[], None, true).unwrap();
    let script = format!("lookback() {{ gzip -dcf \"$objects/0\"; rm -r \"$objects\"; }}\n{script}");
    assert!(String::from_utf8_lossy(&printed_by(&script)).contains("{Item:"));
}

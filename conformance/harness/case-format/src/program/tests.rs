use lookback_findings::json::Json;
use serde::Deserialize;
use serde_json::{Value, json};

use super::*;
use crate::case::load;

fn program(mut file: Value) -> Program {
    file.set("title", "t");
    let case = load::parse("g/n", "n.json", &file.to_string()).unwrap();
    case.program().clone()
}

fn put(text: &str) -> Value {
    json!({ "call": "PutItem", "in": { "TableName": "t", "Item": { "pk": { "S": text } } }, "note": text })
}

#[test]
fn a_step_is_written_as_it_was_read() {
    let steps = json!([
        { "call": "ListTables", "in": { "Limit": null }, "as": "other_region", "expect": { "status": 400 }, "observe": true },
        { "call": "ListTables", "in": null, "raw": { "target": null, "headers": { "a": null } }, "every_s": 0.5 },
        { "call": "CreateTable", "in": {}, "fault": "duplicate" },
        { "call": "$restart", "in": { "keeps": [], "load": { "PutItem": "t" } }, "fault": "kill" },
        { "call": "$write", "in": { "table": "t", "data": "${data}", "activity": "plain" }, "bind": { "a": "/data" } },
        { "each": { "a": [1] }, "do": [{ "wait_s": "lag" }, { "let": { "b": "${a}" } }] },
        { "table": "t", "becomes": "GONE", "within_s": 60 },
        { "items": "t", "are": [] },
        { "put": "a", "bucket": "b", "text": "", "compress": "ZSTD" },
        { "objects": "b", "prefix": "a" },
        { "object": "a", "bucket": "b", "bind": { "a": "/text" } },
    ]);
    let actions = Vec::<Action>::deserialize(&steps).unwrap();
    assert!(matches!(actions[3..5], [Action::Restart(_), Action::Round(_)]));
    assert_eq!(Value::from_iter(actions.iter().map(Action::file)), steps);
}

#[test]
fn a_text_in_an_item_or_a_note_says_nothing_about_the_program() {
    let texts = ["$write", "$restart", "UpdateTimeToLive", "every_s"];
    let mut steps = texts.map(put).to_vec();
    steps.push(json!({ "wait_s": 3 * 86_400, "why": "${account}" }));
    steps.push(json!({ "call": "PutItem", "in": { "Item": { "$data": { "kind": "many" } } } }));
    let program = program(json!({ "steps": steps }));
    assert!(!program.has_generated_data() && !program.has_bulk_data());
    assert!(!program.waits_for_expiry() && !program.mentions("account"));
    assert_eq!(program.faults().count(), 0);
}

#[test]
fn a_dataset_counts_wherever_a_step_names_it() {
    let (many, round) = (json!({ "kind": "many" }), json!({ "table": "t", "data": "${d}" }));
    for steps in [
        json!([{ "call": "$write", "in": { "table": "t", "data": many } }]),
        json!([{ "let": { "d": many } }, { "call": "$write", "in": round }]),
        json!([{ "each": { "d": [many] }, "do": [{ "call": "$write", "in": round }] }]),
        json!([{ "items": "t", "are": [{ "$data": many }] }]),
        json!([{ "export": "a", "are": [{ "$data": many }] }]),
        json!([{ "put": "a", "bucket": "b", "lines": [{ "$data": many, "format": "ION" }] }]),
    ] {
        let program = program(json!({ "steps": steps }));
        assert!(program.has_generated_data() && program.has_bulk_data(), "{steps}");
    }
}

#[test]
fn overlaps_follow_their_calls_through_an_edit() {
    let steps = ["a", "b", "c", "d", "e", "f"].map(put);
    let mut program = program(json!({ "steps": steps, "together": { "1": 2 }, "meanwhile": { "4": 1 } }));
    let overlaps = |it: &Program| json!([it.file().at("together"), it.file().at("meanwhile")]);
    assert_eq!(overlaps(&program), json!([{ "1": 2 }, { "4": 1 }]));
    program.steps.drain(..2);
    assert_eq!(overlaps(&program), json!([{ "0": 1 }, { "2": 1 }]));
    program.steps.pop();
    assert_eq!(overlaps(&program), json!([{ "0": 1 }, null]));
}

#[test]
fn every_case_of_the_catalogue_is_saved_as_the_program_that_it_is() {
    for case in &crate::corpus::shared().unwrap().cases {
        let (program, mut file) = (case.program(), case.program().file());
        for field in ["together", "meanwhile"] {
            assert_eq!(file.at(field), case.source().at(field), "{}", case.id);
        }
        file.set("title", "t");
        let saved = load::of_file(&case.id, file).unwrap();
        assert!(saved.program().steps == program.steps, "{}", case.id);
    }
}

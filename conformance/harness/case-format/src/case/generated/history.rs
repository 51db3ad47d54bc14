//! The *ordinary history*: a fixed series of writes like those of an everyday application. Cases send it to a table,
//! back up, restore or export that table, and compare the items.
//!
//! A case file refers to it in three ways, which are spelled out when the file is loaded:
//!
//! | in the file | stands for |
//! | --- | --- |
//! | the field `"$history": "table"` | the keys and the indexes, as fields of CreateTable |
//! | the step `{"call": "$history", "in": {"table": T, "round": N}}` | the [writes](rounds) of round N, from 0 to 3 |
//! | `"are": [{"$history": N}]` | the items after that round, or with `"index"` the entries of that index |
//!
//! With `"$history": "small table"`, the whole case does without the large items, which are half of its cost.
//!
//! The checksum of a case covers its expanded steps, so a change of these writes makes its entry in users' expectation
//! files outdated.

pub mod rounds;

use lookback_files::limits::CASE_HISTORIES;
use lookback_findings::json::{Json, anywhere};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::case::size::within;
use crate::case::walk::{Problem, deserialize_at};
use crate::pattern::index::entries;
use rounds::{is_large, items_after};

const HISTORY: &str = "$history";
const HELP: &str = "the history has the rounds 0 to 3, and the indexes by-team, by-badge and by-score";

/// The `in` of a step.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Input {
    table: String,
    round: usize,
    /// A table with the same keys, which gets the first write of each batch and transaction.
    neighbour: Option<String>,
}

/// The only element of `are`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Reference {
    #[serde(rename = "$history")]
    round: usize,
    index: Option<String>,
}

/// Whether the built-in case with this id consists of the ordinary history.
pub fn is_history_id(id: &str) -> bool {
    id.contains("/ordinary-history")
}

/// Expands every `$history` in a case file, if the file has a `$history` step.
pub(in crate::case) fn expand(file: &mut Value) -> Result<(), Problem> {
    if !file.list("steps").iter().any(|it| it.is("call", HISTORY)) {
        return Ok(());
    }
    let uses_count = file.to_string().matches(HISTORY).count();
    within(CASE_HISTORIES, uses_count, "/steps")?;
    let is_small = anywhere(file, &|it| it.is(HISTORY, "small table"));
    substitute("", file, is_small)?;
    let mut steps = Vec::new();
    for (position, step) in file.list("steps").iter().enumerate() {
        if !step.is("call", HISTORY) {
            steps.push(step.clone());
            continue;
        }
        let at = format!("/steps/{position}/in");
        let input: Input = deserialize_at(&at, step.at("in"))?;
        let writes = rounds::all().get(input.round);
        let writes = writes.ok_or_else(|| Problem::new(&at, "there is no such round", HELP))?;
        for write in writes {
            if !(is_small && write.keys.iter().any(is_large)) {
                steps.push(write.step(&input.table, input.neighbour.as_deref()));
            }
        }
    }
    file.set("steps", steps);
    Ok(())
}

/// Replaces the definition and the lists of items in `value`, which is at the JSON pointer `at`.
fn substitute(at: &str, value: &mut Value, is_small: bool) -> Result<(), Problem> {
    match value {
        Value::Array(elements) => {
            if let [only] = elements.as_slice()
                && only.has(HISTORY)
            {
                let listed = listed(&deserialize_at(at, only)?, is_small);
                *elements = listed.ok_or_else(|| Problem::new(at, "there is no such round or index", HELP))?;
                return Ok(());
            }
            for (position, element) in elements.iter_mut().enumerate() {
                substitute(&format!("{at}/{position}"), element, is_small)?;
            }
        }
        Value::Object(fields) => {
            if fields.remove(HISTORY).is_some() {
                let definition = definition();
                fields.extend(definition.as_object().cloned().unwrap_or_default());
                return Ok(());
            }
            for (name, field) in fields {
                substitute(&format!("{at}/{name}"), field, is_small)?;
            }
        }
        _ => {}
    }
    Ok(())
}

fn listed(reference: &Reference, is_small: bool) -> Option<Vec<Value>> {
    let items = items_after(reference.round)?.iter();
    let items = items.filter(|(key, _)| !(is_small && is_large(key)));
    let items = Vec::from_iter(items.map(|(_, item)| item.clone()));
    match &reference.index {
        Some(index) => entries(&definition(), index, &items),
        None => Some(items),
    }
}

/// The table's definition. It has global and local indexes, every projection type and every key type.
fn definition() -> Value {
    let key = |name, role| json!({ "AttributeName": name, "KeyType": role });
    let attributes = [("pk", "S"), ("sk", "N"), ("team", "S"), ("score", "N"), ("badge", "B")];
    json!({
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": attributes.map(|(name, kind)| json!({ "AttributeName": name, "AttributeType": kind })),
        "KeySchema": [key("pk", "HASH"), key("sk", "RANGE")],
        "GlobalSecondaryIndexes": [
            {
                "IndexName": "by-team",
                "KeySchema": [key("team", "HASH"), key("score", "RANGE")],
                "Projection": { "ProjectionType": "ALL" },
            },
            {
                "IndexName": "by-badge",
                "KeySchema": [key("badge", "HASH")],
                "Projection": { "ProjectionType": "KEYS_ONLY" },
            },
        ],
        "LocalSecondaryIndexes": [{
            "IndexName": "by-score",
            "KeySchema": [key("pk", "HASH"), key("score", "RANGE")],
            "Projection": { "ProjectionType": "INCLUDE", "NonKeyAttributes": ["v"] },
        }],
    })
}

#[cfg(test)]
mod tests {
    use crate::case::load::parse;

    #[test]
    fn an_unknown_round_or_index_is_reported_with_its_line() {
        for (round, reference, line) in [
            (4, r#"{"$history": 0}"#, 2),
            (0, r#"{"$history": 4}"#, 3),
            (0, r#"{"$history": 0, "index": "by-name"}"#, 3),
        ] {
            let text = format!(
                r#"{{"title": "t", "tables": {{"t": {{"with": {{"$history": "table"}}}}}}, "steps": [
                {{"call": "$history", "in": {{"table": "${{t}}", "round": {round}}}}},
                {{"items": "${{t}}", "are": [{reference}]}}]}}"#
            );
            let error = parse("g/n", "n.json", &text).unwrap_err().to_string();
            assert!(error.starts_with(&format!("n.json:{line}:")), "{error}");
            assert!(error.contains("there is no such round"), "{error}");
        }
    }
}

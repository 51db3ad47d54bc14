//! Spells out a small amount of generated data: `$write` becomes its requests, and `$data` its items.

use std::collections::{BTreeMap, BTreeSet};

use lookback_traffic::dataset::{Activity, Dataset, Expected};
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::case::generated::{WRITE, dataset};
use crate::case::{Case, load};

/// More data than this is easier to read as a dataset.
const TEXT_BYTES_MAX: usize = 64 << 10;

/// The text of an equivalent case without generated data, which compares items by one Scan. `None` if the data is large, or is
/// used for expiring items, incremental exports or the files of an import.
pub fn text(case: &Case) -> Option<String> {
    spelled_out(case, None)
}

/// Like [`text`], but data that a case would read as a variable or an operator gets another sign for `$`. The result is then only
/// similar to the case, and may not show its defect.
pub fn similar_text(case: &Case) -> Option<String> {
    text(case).or_else(|| spelled_out(case, Some("£")))
}

fn spelled_out(case: &Case, sign: Option<&'static str>) -> Option<String> {
    let mut members = case.source.as_object()?.clone();
    let mut datasets = Datasets {
        bound: BTreeMap::new(),
        sign,
    };
    let mut lines = Vec::new();
    for step in members.remove("steps")?.as_array()? {
        lines.extend(datasets.spell_out(step)?.iter().map(Value::to_string));
    }
    let head = members
        .iter()
        .map(|(name, value)| format!("  {}: {value},\n", json!(name)));
    let text = format!(
        "{{\n{}  \"steps\": [\n    {}\n  ]\n}}\n",
        String::from_iter(head),
        lines.join(",\n    ")
    );
    let plain = load::parse(&case.id, &case.id, &text).ok()?;
    (text.len() <= TEXT_BYTES_MAX && !plain.has_generated_data()).then_some(text)
}

/// Stands for the table's name, which is a variable, while the data of a request is made literal.
const TABLE: &str = "the table of this request";

struct Datasets {
    /// Those that the steps have bound so far, by reference: `${name}`.
    bound: BTreeMap<String, Dataset>,
    /// What replaces each `$` in the data.
    sign: Option<&'static str>,
}

impl Datasets {
    fn get(&self, reference: &Value) -> Option<&Dataset> {
        self.bound.get(reference.as_str()?)
    }

    fn spell_out(&mut self, step: &Value) -> Option<Vec<Value>> {
        if let Some(variables) = step.get("let").and_then(Value::as_object) {
            let parse = |(name, value)| Some((format!("${{{name}}}"), dataset(value).ok()?));
            if let Some(bound) = variables.iter().map(parse).collect::<Option<Vec<_>>>() {
                self.bound.extend(bound);
                return Some(Vec::new());
            }
        }
        if step.get("call").is_some_and(|call| call == WRITE) {
            return self.writes(step);
        }
        let mut step = step.as_object()?.clone();
        if let Some(expected) = step
            .get("are")
            .and_then(|list| list.get(0))
            .filter(|it| it.get("$data").is_some())
        {
            let (is_complete, items) = self.items(expected)?;
            step.remove("are");
            step.insert(
                (if is_complete { "are" } else { "contain" }).to_owned(),
                items,
            );
            if !is_complete {
                let note = "Items that were written shortly before may have an older version, and are not listed";
                step.insert("note".to_owned(), note.into());
            }
        }
        Some(vec![step.into()])
    }

    fn writes(&mut self, step: &Value) -> Option<Vec<Value>> {
        let input = step
            .get("in")
            .filter(|it| it.get("expiring_at").is_none())?;
        let activity = match input.get("activity") {
            None => Activity::Write,
            Some(it) => Activity::deserialize(it).ok().filter(|it| it.is_plain())?,
        };
        let (mut table, data) = (
            input.get("table")?.as_str()?,
            self.get(input.get("data")?)?.clone(),
        );
        let mut lookup = None;
        if activity == Activity::ByArn {
            let bind = json!({ "table_arn": "/Table/TableArn" });
            lookup = Some(
                json!({ "call": "DescribeTable", "in": { "TableName": table }, "bind": bind }),
            );
            table = "${table_arn}";
        }
        let calls = data.next_writes(activity).into_iter().map(|write| {
            let input = self.literal(&write.body(&data.schema(), TABLE))?;
            let input = input.replace(&json!(TABLE).to_string(), &json!(table).to_string());
            let input: Value = serde_json::from_str(&input).ok()?;
            let error = match (write.expected, write.operation) {
                (Expected::ConditionFails, "TransactWriteItems") => "TransactionCanceledException",
                (Expected::ConditionFails, _) => "ConditionalCheckFailedException",
                (Expected::Invalid, _) => "ValidationException",
                _ => return Some(json!({ "call": write.operation, "in": input })),
            };
            Some(json!({ "call": write.operation, "in": input, "expect": { "error": error } }))
        });
        let calls = lookup.map(Some).into_iter().chain(calls).collect();
        let bound = step.get("bind")?.as_object()?.iter();
        for (name, _) in bound.filter(|(_, pointer)| *pointer == "/data") {
            self.bound.insert(
                format!("${{{name}}}"),
                data.after(activity, BTreeSet::new()),
            );
        }
        calls
    }

    /// Whether the expected items are fully determined, and those that are.
    fn items(&self, expected: &Value) -> Option<(bool, Value)> {
        let mut contents = self.get(expected.get("$data")?)?.contents();
        if let Some(name) = expected.get("having") {
            contents.retain_having(name.as_str()?);
        }
        let mut open_keys = BTreeSet::new();
        if let Some(earlier) = expected.get("or_since") {
            open_keys.extend(
                contents
                    .written_since(self.get(earlier)?.round_count())
                    .map(|(key, _)| key),
            );
        }
        let items = contents.items().filter(|(key, _)| !open_keys.contains(key));
        let items =
            items.map(|(_, item)| json!(lookback_protocol::wire::AnswerItem::from(item.clone())));
        let items = self.literal(&items.collect())?;
        Some((open_keys.is_empty(), serde_json::from_str(&items).ok()?))
    }

    /// The JSON text of a value, unless a case would read a part of it as a variable or an operator.
    fn literal(&self, value: &Value) -> Option<String> {
        let text = value.to_string();
        match self.sign {
            Some(sign) => Some(text.replace('$', sign)),
            None => (!text.contains("${") && !text.contains("\"$")).then_some(text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_that_looks_like_a_variable_is_spelled_out_only_as_a_similar_case() {
        let data = json!({ "kind": "mixed", "count": 12, "layout": 802, "seed": 922_229 });
        let steps = json!([
            { "let": { "data0": data } },
            { "call": WRITE, "in": { "data": "${data0}", "table": "${case}-t" }, "bind": { "data1": "/data" } },
            { "items": "${case}-t", "are": [{ "$data": "${data1}" }] },
        ]);
        let file = json!({ "title": "A case", "clauses": ["ITEM-001"], "steps": steps });
        let case = load::parse("file/a", "a.json", &file.to_string()).unwrap();
        assert_eq!(text(&case), None);
        let similar = similar_text(&case).unwrap();
        assert!(similar.contains('£') && similar.contains(r#""TableName":"${case}-t""#));
    }
}

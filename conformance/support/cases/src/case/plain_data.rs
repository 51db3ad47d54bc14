//! Spells out a small amount of generated data: `$write` becomes its requests, and `$data` its items.

use std::collections::{BTreeMap, BTreeSet};

use lookback_traffic::dataset::{Activity, Dataset, Expected};
use serde_json::{Value, json};

use crate::case::generated::{WRITE, dataset};
use crate::case::{Case, load};

/// More data than this is easier to read as a dataset.
const TEXT_BYTES_MAX: usize = 64 << 10;

/// The text of an equivalent case without generated data, which compares items by one Scan. `None` if the data is large, or is
/// used for expiring items, incremental exports or the files of an import.
pub fn text(case: &Case) -> Option<String> {
    let mut members = case.source.as_object()?.clone();
    let mut datasets = Datasets::default();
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

/// The datasets that the steps have bound so far, by reference: `${name}`.
#[derive(Default)]
struct Datasets(BTreeMap<String, Dataset>);

impl Datasets {
    fn get(&self, reference: &Value) -> Option<&Dataset> {
        self.0.get(reference.as_str()?)
    }

    fn spell_out(&mut self, step: &Value) -> Option<Vec<Value>> {
        if let Some(variables) = step.get("let").and_then(Value::as_object) {
            let parse = |(name, value)| Some((format!("${{{name}}}"), dataset(value).ok()?));
            if let Some(bound) = variables.iter().map(parse).collect::<Option<Vec<_>>>() {
                self.0.extend(bound);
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
            Some(it) => (*it == json!(Activity::Plain)).then_some(Activity::Plain)?,
        };
        let (table, data) = (
            input.get("table")?.as_str()?,
            self.get(input.get("data")?)?.clone(),
        );
        let calls = data.next_writes(activity).into_iter().map(|write| {
            literal(write.body(&data.schema(), ""))?;
            let input = write.body(&data.schema(), table);
            let error = match (write.expected, write.operation) {
                (Expected::ConditionFails, "TransactWriteItems") => "TransactionCanceledException",
                (Expected::ConditionFails, _) => "ConditionalCheckFailedException",
                (Expected::Invalid, _) => "ValidationException",
                _ => return Some(json!({ "call": write.operation, "in": input })),
            };
            Some(json!({ "call": write.operation, "in": input, "expect": { "error": error } }))
        });
        let calls = calls.collect();
        let bound = step.get("bind")?.as_object()?.iter();
        for (name, _) in bound.filter(|(_, pointer)| *pointer == "/data") {
            self.0.insert(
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
        Some((open_keys.is_empty(), literal(items.collect())?))
    }
}

/// The value, unless a case would read a part of it as a variable or an operator.
fn literal(value: Value) -> Option<Value> {
    let text = value.to_string();
    (!text.contains("${") && !text.contains("\"$")).then_some(value)
}

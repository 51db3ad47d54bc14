//! Generates a history that is hard to check, because a value that is read does not always identify the write that
//! stored it. It has counters, deletions, conditions, transactions, scans and lost responses.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use lookback_checker::history::Entry;
use oorandom::Rand64;

use super::HistorySpec;
use super::recorder::{Answer, Recorder};

/// One in this many calls scans the whole table.
const SCAN_EVERY: u64 = 5_000;

/// One in this many calls is a put whose response is lost.
const LOST_EVERY: u64 = 1_000;

/// An item's non-key attributes.
#[derive(Clone, Copy)]
struct Row {
    counter: Option<u64>,
    value: Option<u64>,
}

/// The generator, with the table's current state.
struct Generator<'a, F> {
    state: BTreeMap<u64, Row>,
    recorder: &'a mut Recorder<F>,
}

pub(super) fn record<F: FnMut(Entry)>(
    spec: &HistorySpec,
    rng: &mut Rand64,
    recorder: &mut Recorder<F>,
) -> Result<(), serde_json::Error> {
    let mut generator = Generator { state: BTreeMap::new(), recorder };
    for index in 0..spec.calls {
        let key = rng.rand_range(0..spec.keys);
        let percent = rng.rand_range(0..100);
        if index % SCAN_EVERY == SCAN_EVERY - 1 {
            generator.scan()?;
        } else if index % LOST_EVERY == LOST_EVERY - 1 {
            generator.put_with_lost_response(key, index, percent < 50)?;
        } else {
            match percent {
                0..40 => generator.get(key)?,
                40..60 => generator.increment(key, percent < 50)?,
                60..75 => generator.put(key, index)?,
                75..85 => generator.put_if_absent(key, index)?,
                85..95 => generator.delete(key)?,
                _ => generator.transact_put_two(key, (key + 1) % spec.keys, index)?,
            }
        }
        if spec.has_backup_after(index) {
            let items = generator.items();
            generator.recorder.backup(items)?;
        }
    }
    Ok(())
}

impl<F: FnMut(Entry)> Generator<'_, F> {
    fn get(&mut self, key: u64) -> Result<(), serde_json::Error> {
        let input = format!(r#"{{{},"ConsistentRead":true}}"#, table_and_key(key));
        let output = match self.state.get(&key) {
            Some(row) => format!(r#"{{"Item":{}}}"#, item(key, row)),
            None => empty_response(),
        };
        self.recorder.call("GetItem", input, Answer::Output(output))
    }

    fn increment(&mut self, key: u64, returns_value: bool) -> Result<(), serde_json::Error> {
        let row = self.state.entry(key).or_insert(Row { counter: None, value: None });
        let counter = row.counter.unwrap_or(0) + 1;
        row.counter = Some(counter);
        let return_values_field = if returns_value { r#","ReturnValues":"UPDATED_NEW""# } else { "" };
        let input = format!(
            r#"{{{},"UpdateExpression":"ADD n :one","ExpressionAttributeValues":{{":one":{{"N":"1"}}}}{return_values_field}}}"#,
            table_and_key(key)
        );
        let output =
            if returns_value { format!(r#"{{"Attributes":{{"n":{{"N":"{counter}"}}}}}}"#) } else { empty_response() };
        self.recorder.call("UpdateItem", input, Answer::Output(output))
    }

    fn put(&mut self, key: u64, value: u64) -> Result<(), serde_json::Error> {
        let row = self.replace(key, value);
        let input = format!(r#"{{"TableName":"t","Item":{}}}"#, item(key, &row));
        self.recorder.call("PutItem", input, Answer::Output(empty_response()))
    }

    fn put_with_lost_response(&mut self, key: u64, value: u64, took_effect: bool) -> Result<(), serde_json::Error> {
        let row = row_with_value(value);
        if took_effect {
            self.state.insert(key, row);
        }
        let input = format!(r#"{{"TableName":"t","Item":{}}}"#, item(key, &row));
        self.recorder.call("PutItem", input, Answer::Lost)
    }

    fn put_if_absent(&mut self, key: u64, value: u64) -> Result<(), serde_json::Error> {
        let input = format!(
            r#"{{"TableName":"t","Item":{},"ConditionExpression":"attribute_not_exists(pk)"}}"#,
            item(key, &row_with_value(value))
        );
        let answer = if self.state.contains_key(&key) {
            Answer::Rejected("ConditionalCheckFailedException")
        } else {
            self.replace(key, value);
            Answer::Output(empty_response())
        };
        self.recorder.call("PutItem", input, answer)
    }

    fn transact_put_two(&mut self, first_key: u64, second_key: u64, value: u64) -> Result<(), serde_json::Error> {
        let put_action = |key, row| format!(r#"{{"Put":{{"TableName":"t","Item":{}}}}}"#, item(key, &row));
        let actions = [first_key, second_key].map(|key| put_action(key, self.replace(key, value)));
        let input = format!(r#"{{"TransactItems":[{}]}}"#, actions.join(","));
        self.recorder.call("TransactWriteItems", input, Answer::Output(empty_response()))
    }

    fn delete(&mut self, key: u64) -> Result<(), serde_json::Error> {
        self.state.remove(&key);
        let input = format!("{{{}}}", table_and_key(key));
        self.recorder.call("DeleteItem", input, Answer::Output(empty_response()))
    }

    fn scan(&mut self) -> Result<(), serde_json::Error> {
        let input = r#"{"TableName":"t","ConsistentRead":true}"#.to_owned();
        let items = self.items();
        let count = items.len();
        let output = format!(r#"{{"Items":[{}],"Count":{count},"ScannedCount":{count}}}"#, items.join(","));
        self.recorder.call("Scan", input, Answer::Output(output))
    }

    fn replace(&mut self, key: u64, value: u64) -> Row {
        let row = row_with_value(value);
        self.state.insert(key, row);
        row
    }

    fn items(&self) -> Vec<String> {
        let items = self.state.iter().map(|(key, row)| item(*key, row));
        items.collect()
    }
}

fn row_with_value(value: u64) -> Row {
    Row { counter: None, value: Some(value) }
}

fn empty_response() -> String {
    "{}".to_owned()
}

/// The `TableName` and `Key` fields of a JSON request.
fn table_and_key(key: u64) -> String {
    format!(r#""TableName":"t","Key":{{"pk":{{"S":"key-{key:06}"}}}}"#)
}

fn item(key: u64, row: &Row) -> String {
    let mut text = "{".to_owned();
    // Writing to a string does not fail.
    if let Some(counter) = row.counter {
        let _ = write!(text, r#""n":{{"N":"{counter}"}},"#);
    }
    let _ = write!(text, r#""pk":{{"S":"key-{key:06}"}}"#);
    if let Some(value) = row.value {
        let _ = write!(text, r#","v":{{"N":"{value}"}}"#);
    }
    text.push('}');
    text
}

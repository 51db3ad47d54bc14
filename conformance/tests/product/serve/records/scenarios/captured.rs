//! What the scenarios of raw captures share: requests, and the comparison with a pattern.

mod backups;
mod items;
mod recovery;
mod restores;
mod settings;
mod tables;

use serde_json::{Value, json};

use super::{Service, definition, table};

/// Whether a value has all that a pattern has. `null` stands for an absent member, and a string that begins with `~`
/// for any text that contains the rest. Lists have to be equally long.
fn fits(value: &Value, pattern: &Value) -> bool {
    match (value, pattern) {
        (Value::Object(_), Value::Object(members)) => members.iter().all(|(name, inner)| fits(&value[name], inner)),
        (Value::Array(values), Value::Array(patterns)) => {
            values.len() == patterns.len() && values.iter().zip(patterns).all(|it| fits(it.0, it.1))
        }
        (Value::String(text), Value::String(wanted)) => match wanted.strip_prefix('~') {
            Some(part) => text.contains(part),
            None => text == wanted,
        },
        (Value::Number(number), Value::Number(wanted)) => number.as_f64() == wanted.as_f64(),
        _ => value == pattern,
    }
}

/// A request with more members, or with others in place of its own.
fn with(mut request: Value, more: Value) -> Value {
    for (name, value) in more.as_object().unwrap() {
        request[name] = value.clone();
    }
    request
}

/// The pattern of an error, with a part of its message.
fn error(name: &str, message: &str) -> Value {
    json!({ "__type": format!("~#{name}"), "message": format!("~{message}") })
}

fn invalid(message: &str) -> Value {
    error("ValidationException", message)
}

/// The pattern of any response that is no error.
fn accepted() -> Value {
    json!({ "__type": null })
}

fn units(read: i64, write: i64) -> Value {
    json!({ "ReadCapacityUnits": read, "WriteCapacityUnits": write })
}

fn maxima(read: i64, write: i64) -> Value {
    json!({ "MaxReadRequestUnits": read, "MaxWriteRequestUnits": write })
}

fn warm(read: i64, write: i64, status: &str) -> Value {
    json!({ "ReadUnitsPerSecond": read, "WriteUnitsPerSecond": write, "Status": status })
}

fn attributes(names: &[&str]) -> Value {
    let define = |name| json!({ "AttributeName": name, "AttributeType": "S" });
    names.iter().map(define).collect()
}

/// The global index `by-town`, with more members.
fn index(more: Value) -> Value {
    let index = json!({
        "IndexName": "by-town", "Projection": { "ProjectionType": "ALL" },
        "KeySchema": [{ "AttributeName": "town", "KeyType": "HASH" }],
    });
    with(index, more)
}

/// The members of CreateTable for that index.
fn indexed(more: Value) -> Value {
    json!({ "AttributeDefinitions": attributes(&["town", "pk"]), "GlobalSecondaryIndexes": [index(more)] })
}

/// The members of CreateTable for so many read and write units.
fn provisioned(count: i64) -> Value {
    json!({ "BillingMode": "PROVISIONED", "ProvisionedThroughput": units(count, count) })
}

/// The same with the index, which has as many units.
fn provisioned_with_index(count: i64) -> Value {
    let capacity = json!({ "ProvisionedThroughput": units(count, count) });
    with(provisioned(count), indexed(capacity))
}

fn stream() -> Value {
    json!({ "StreamEnabled": true, "StreamViewType": "KEYS_ONLY" })
}

fn key(text: &str) -> Value {
    json!({ "pk": { "S": text } })
}

fn seconds(time: &Value) -> f64 {
    time.as_f64().unwrap_or(f64::NAN)
}

impl Service {
    /// Demands that a value fits a pattern.
    fn fits(&mut self, ids: &'static str, value: &Value, pattern: Value) {
        if !fits(value, &pattern) {
            self.wrong.push(format!("{ids}: {value}, not {pattern}"));
        }
        self.shown.extend(ids.split(' '));
    }

    /// Demands that the response to a request fits a pattern, and returns it.
    async fn answers(&mut self, ids: &'static str, operation: &str, request: Value, pattern: Value) -> Value {
        let response = self.send(operation, &request).await;
        self.fits(ids, &response, pattern);
        response
    }

    /// Demands that the description of a table fits a pattern, and returns it.
    async fn describes(&mut self, ids: &'static str, name: &str, pattern: Value) -> Value {
        let description = self.call("DescribeTable", table(name)).await;
        self.fits(ids, &description, pattern);
        description
    }

    /// Creates a table, waits until it is ready for backups, and returns CreateTable's description.
    async fn ready_table(&self, name: &str, more: Value) -> Value {
        let created = self.call("CreateTable", with(definition(name), more)).await;
        self.wait(20.0).await;
        created
    }

    async fn put(&self, name: &str, item: Value) {
        let request = with(table(name), json!({ "Item": item }));
        self.call("PutItem", request).await;
    }

    /// The items of a table.
    async fn items(&self, name: &str) -> Value {
        self.send("Scan", &table(name)).await["Items"].take()
    }

    /// Demands all that the raw captures show.
    pub(super) async fn captures(&mut self) {
        self.captured_tables().await;
        self.captured_settings().await;
        self.captured_recovery().await;
        self.captured_backups().await;
        self.captured_restores().await;
        self.captured_items().await;
    }
}

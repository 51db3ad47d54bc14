//! The test fixture: a service, a caller, a clock and helpers for common calls.

mod exports;
mod imports;
mod recovery;
mod shapes;
mod transcript;
mod value;

use std::collections::BTreeMap;

use lookback_reference::{Caller, Choices, Service, Settings, Throttling};
use serde_json::{Value, json};

pub use exports::{CompletedExport, export_period, export_time, records, table_arn};
pub use imports::{invalid_line_error, source_item, table_creation_parameters};
pub use lookback_protocol::time::{DAY_US, HOUR_US, SECOND_US};
pub use recovery::{restore_time, table_not_found, timestamp_to_us};
pub use shapes::{
    capacity, create_table_with_all_features, global_index, indexed_table_parameters, key_schema, merged,
    restore_input, table_input, text,
};
pub use transcript::Transcript;
pub use value::{to_plain_json, wire_item};

pub const ACCOUNT: &str = "111122223333";
pub const HOME_REGION: &str = "us-east-1";
/// 2023-11-14T22:13:20Z: where every clock starts.
pub const START_US: i64 = 1_700_000_000_000_000;

/// The items of a table as JSON without type tags, keyed by their key values joined with `/`.
pub type Items = BTreeMap<String, Value>;

/// An error response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ErrorResponse {
    pub code: String,
    pub message: String,
}

/// Builds an expected error.
pub fn error_response(code: &str, message: impl Into<String>) -> ErrorResponse {
    ErrorResponse { code: code.to_owned(), message: message.into() }
}

/// A ValidationException.
pub fn validation_error(message: impl Into<String>) -> ErrorResponse {
    error_response("ValidationException", message)
}

/// The test fixture: an in-memory DynamoDB model, a manual clock and a caller, with helpers for common requests.
pub struct TestService {
    pub service: Service,
    pub now_us: i64,
    pub caller: Caller,
    /// Collects all response bodies when set.
    pub transcript: Option<Vec<Vec<u8>>>,
    /// The number of requests so far.
    calls: usize,
}

impl TestService {
    pub fn new(settings: Settings, start_us: i64) -> Self {
        Self {
            service: Service::new(settings),
            now_us: start_us,
            caller: Caller::new(ACCOUNT, HOME_REGION),
            transcript: None,
            calls: 0,
        }
    }

    fn with_choices(choices: Choices) -> Self {
        let settings = Settings { choices, ..Settings::default() };
        Self::new(settings, START_US)
    }

    /// A fixture with idealised behaviour: a backup contains precisely the writes before its request and takes 50 ms,
    /// and restores and exports take 1 s.
    pub fn with_fixed_delays() -> Self {
        Self::with_choices(Choices::exact())
    }

    /// A fixture with the delays recorded from real DynamoDB, such as 3 s to create a table and 200 s to restore one.
    pub fn with_aws_delays() -> Self {
        Self::with_choices(Choices::typical())
    }

    /// A fixture with the worst behaviour that the documentation permits, derived from `seed`: delays vary widely, and
    /// a backup reads each item at its own instant within a minute of the request.
    pub fn adversarial(seed: u64) -> Self {
        Self::with_choices(Choices::adversarial(seed))
    }

    /// Like [`TestService::with_fixed_delays`], with these rate limits and quotas enforced.
    pub fn throttled(throttling: Throttling) -> Self {
        let settings = Settings { throttling, ..Settings::default() };
        Self::new(settings, START_US)
    }

    // --- calls

    /// Sends a request and returns the HTTP status and the unparsed body.
    pub fn call_raw(&mut self, operation: &str, body: &[u8]) -> (u16, Vec<u8>) {
        let target = format!("DynamoDB_20120810.{operation}");
        let answer = self.service.answer(self.now_us, &self.caller, Some(&target), body);
        // `check_invariants` reads all data, so long tests run it only periodically.
        self.calls += 1;
        if self.calls <= 64 || self.calls.is_multiple_of(32) {
            self.service.check_invariants().unwrap();
        }
        if let Some(transcript) = &mut self.transcript {
            transcript.push(answer.body.clone());
        }
        (answer.status, answer.body)
    }

    /// Like [`Self::call_raw`]. As with an SDK, an export gets a ClientToken unless it has that member.
    fn send(&mut self, operation: &str, mut input: Value) -> (u16, Vec<u8>) {
        if operation == "ExportTableToPointInTime" && input.get("ClientToken").is_none() {
            input["ClientToken"] = format!("call-{}", self.calls).into();
        }
        self.call_raw(operation, input.to_string().as_bytes())
    }

    /// Sends a request and returns the parsed response or the client error.
    pub fn call(&mut self, operation: &str, input: Value) -> Result<Value, ErrorResponse> {
        let (status, body) = self.send(operation, input.clone());
        let body: Value = if body.is_empty() { Value::Null } else { str::from_utf8(&body).unwrap().parse().unwrap() };
        if status == 200 {
            return Ok(body);
        }
        assert!((400..500).contains(&status), "{operation} {input}: {status} {body}");
        let error_type = body["__type"].as_str().unwrap();
        let message = body.get("message").or(body.get("Message"));
        Err(error_response(error_type.split_once('#').unwrap().1, message.and_then(Value::as_str).unwrap_or_default()))
    }

    /// Makes a call that must succeed, and returns its response.
    pub fn ok(&mut self, operation: &str, input: Value) -> Value {
        match self.call(operation, input.clone()) {
            Ok(body) => body,
            Err(error) => panic!("{operation} {input}: {error:?}"),
        }
    }

    /// Makes a call that must fail, and returns its error.
    pub fn expect_error(&mut self, operation: &str, input: Value) -> ErrorResponse {
        match self.call(operation, input.clone()) {
            Ok(body) => panic!("{operation} {input} was accepted: {body}"),
            Err(error) => error,
        }
    }

    // --- time

    pub fn advance_us(&mut self, us: i64) {
        self.now_us += us;
    }

    pub fn advance_ms(&mut self, ms: i64) {
        self.now_us += ms * 1_000;
    }

    pub fn advance_s(&mut self, s: i64) {
        self.now_us += s * SECOND_US;
    }

    /// Advances the clock until every pending status change has happened.
    pub fn wait_for_pending_changes(&mut self) {
        while let Some(due_us) = self.service.next_due(self.now_us) {
            self.now_us = due_us;
        }
    }

    /// The current time in wire format. Whole seconds have no fraction.
    pub fn now_s(&self) -> Value {
        let ms = self.now_us / 1_000;
        if ms % 1_000 == 0 { json!(ms / 1_000) } else { json!(ms as f64 / 1_000.0) }
    }

    // --- tables

    /// Creates an on-demand table with the key `pk`, ready for backups.
    pub fn create_table(&mut self, name: &str) {
        self.create_table_with(name, json!({}));
    }

    /// Like `create_table`, with added or replaced request parameters.
    pub fn create_table_with(&mut self, name: &str, parameters: Value) {
        self.ok("CreateTable", table_input(name, parameters));
        self.wait_for_pending_changes();
    }

    /// Creates a provisioned table with the keys `pk` and `sk`, a global and a local index. Read/write capacity is 5/6
    /// for the table and 7/8 for the global index.
    pub fn create_indexed_table(&mut self, name: &str) {
        self.create_table_with(name, indexed_table_parameters());
    }

    /// The table's description from DescribeTable.
    pub fn describe(&mut self, table: &str) -> Value {
        self.ok("DescribeTable", json!({"TableName": table}))["Table"].take()
    }

    /// The TableStatus, or `gone` if the table does not exist. Falls back to ListTables because DescribeTable may miss
    /// a new table.
    pub fn table_status(&mut self, table: &str) -> String {
        match self.call("DescribeTable", json!({"TableName": table})) {
            Ok(body) => body["Table"]["TableStatus"].as_str().unwrap().to_owned(),
            Err(_) if self.tables().iter().any(|name| name == table) => "CREATING".to_owned(),
            Err(_) => "gone".to_owned(),
        }
    }

    /// The names of all tables.
    pub fn tables(&mut self) -> Vec<String> {
        let mut names = Vec::new();
        let mut input = json!({});
        loop {
            let page = self.ok("ListTables", input);
            names.extend(page["TableNames"].as_array().unwrap().iter().map(text));
            match page.get("LastEvaluatedTableName") {
                Some(last) => input = json!({"ExclusiveStartTableName": last}),
                None => return names,
            }
        }
    }

    /// Calls DeleteTable without waiting, and returns the TableDescription.
    pub fn start_delete_table(&mut self, table: &str) -> Value {
        self.ok("DeleteTable", json!({"TableName": table}))["TableDescription"].take()
    }

    /// Deletes a table and waits until it is gone.
    pub fn delete_table(&mut self, table: &str) {
        self.start_delete_table(table);
        self.wait_for_pending_changes();
        assert_eq!(self.table_status(table), "gone");
    }

    // --- items, as plain JSON without type tags (see the `value` module)

    /// Calls PutItem with an item in plain JSON.
    pub fn put(&mut self, table: &str, item: Value) {
        self.ok("PutItem", json!({"TableName": table, "Item": wire_item(&item)}));
    }

    /// Reads an item consistently, as plain JSON.
    pub fn get(&mut self, table: &str, key: Value) -> Option<Value> {
        let input = json!({"TableName": table, "Key": wire_item(&key), "ConsistentRead": true});
        self.ok("GetItem", input).get("Item").map(to_plain_json)
    }

    /// Calls DeleteItem with a key in plain JSON.
    pub fn delete(&mut self, table: &str, key: Value) {
        self.ok("DeleteItem", json!({"TableName": table, "Key": wire_item(&key)}));
    }

    /// All items of a table, from a consistent Scan of every page.
    pub fn items(&mut self, table: &str) -> Items {
        self.scan_all(table, json!({"TableName": table, "ConsistentRead": true}))
    }

    /// All entries of an index.
    pub fn scan_index(&mut self, table: &str, index: &str) -> Items {
        self.scan_all(table, json!({"TableName": table, "IndexName": index}))
    }

    /// Reads every page of the Scan request `scan`.
    fn scan_all(&mut self, table: &str, mut scan: Value) -> Items {
        let keys: Vec<String> = self.describe(table)["KeySchema"]
            .as_array()
            .unwrap()
            .iter()
            .map(|element| element["AttributeName"].as_str().unwrap().to_owned())
            .collect();
        let mut items = Items::new();
        loop {
            let page = self.ok("Scan", scan.clone());
            for item in page["Items"].as_array().unwrap() {
                let item = to_plain_json(item);
                let key: Vec<String> = keys.iter().map(|key| text(&item[key])).collect();
                assert_eq!(items.insert(key.join("/"), item), None, "the scan returned an item twice");
            }
            match page.get("LastEvaluatedKey") {
                Some(key) => scan["ExclusiveStartKey"] = key.clone(),
                None => return items,
            }
        }
    }

    // --- backups and restores

    /// Calls CreateBackup and returns the BackupDetails.
    pub fn start_backup(&mut self, table: &str) -> Value {
        let input = json!({"TableName": table, "BackupName": "nightly"});
        self.ok("CreateBackup", input)["BackupDetails"].take()
    }

    /// Creates a backup, waits until it is AVAILABLE and returns its ARN.
    pub fn backup(&mut self, table: &str) -> String {
        let details = self.start_backup(table);
        self.wait_for_pending_changes();
        details["BackupArn"].as_str().unwrap().to_owned()
    }

    pub fn describe_backup(&mut self, arn: &str) -> Value {
        self.ok("DescribeBackup", json!({"BackupArn": arn}))["BackupDescription"].take()
    }

    /// The BackupStatus, or `gone` if the backup does not exist.
    pub fn backup_status(&mut self, arn: &str) -> String {
        match self.call("DescribeBackup", json!({"BackupArn": arn})) {
            Ok(body) => text(&body["BackupDescription"]["BackupDetails"]["BackupStatus"]),
            Err(_) => "gone".to_owned(),
        }
    }

    pub fn delete_backup(&mut self, arn: &str) -> Value {
        self.ok("DeleteBackup", json!({"BackupArn": arn}))["BackupDescription"].take()
    }

    /// The ARNs that ListBackups lists.
    pub fn list_backup_arns(&mut self, input: Value) -> Vec<String> {
        let body = self.ok("ListBackups", input);
        let summaries = body["BackupSummaries"].as_array().unwrap();
        summaries.iter().map(|summary| text(&summary["BackupArn"])).collect()
    }

    /// Calls RestoreTableFromBackup and returns the TableDescription.
    pub fn start_restore(&mut self, arn: &str, target: &str, overrides: Value) -> Value {
        self.ok("RestoreTableFromBackup", restore_input(arn, target, overrides))["TableDescription"].take()
    }

    /// Restores and waits until the table is ACTIVE.
    pub fn restore(&mut self, arn: &str, target: &str) {
        self.restore_with(arn, target, json!({}));
    }

    /// Like [`TestService::restore`], with override parameters added to the request.
    pub fn restore_with(&mut self, arn: &str, target: &str, overrides: Value) {
        self.start_restore(arn, target, overrides);
        self.wait_for_pending_changes();
        assert_eq!(self.table_status(target), "ACTIVE");
    }
}

//! Test helpers for imports.

use lookback_protocol::error::ServiceError;
use lookback_protocol::value::Item;
use lookback_protocol::wire::{WireItem, item_from_wire};
use lookback_reference::DueImport;
use serde_json::{Value, json};

use super::{ErrorResponse, World, key_schema, merged, text, wire_item};

/// TableCreationParameters of an on-demand table with the key `pk`.
pub fn table_creation_parameters(name: &str) -> Value {
    json!({
        "TableName": name,
        "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": key_schema("pk", None),
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    })
}

fn import_input(table: &str, parameters: Value) -> Value {
    merged(
        json!({
            "ClientToken": format!("token-of-{table}"),
            "S3BucketSource": {"S3Bucket": "demo-bucket"},
            "InputFormat": "DYNAMODB_JSON",
            "TableCreationParameters": table_creation_parameters(table),
        }),
        parameters,
    )
}

/// Converts plain JSON to an item to import.
pub fn source_item(item: Value) -> Item {
    let wire: WireItem = serde_json::from_value(wire_item(&item)).unwrap();
    item_from_wire(wire).unwrap()
}

/// The error for a line that cannot be parsed.
pub fn invalid_line_error() -> ServiceError {
    ServiceError::validation("no item")
}

impl World {
    /// Calls ImportTable and returns the ImportTableDescription.
    pub fn start_import(&mut self, table: &str, parameters: Value) -> Value {
        self.ok("ImportTable", import_input(table, parameters))["ImportTableDescription"].take()
    }

    /// Calls ImportTable, which must fail, and returns its error.
    pub fn expect_import_error(&mut self, table: &str, parameters: Value) -> ErrorResponse {
        self.expect_error("ImportTable", import_input(table, parameters))
    }

    pub fn describe_import(&mut self, arn: &str) -> Value {
        self.ok("DescribeImport", json!({"ImportArn": arn}))["ImportTableDescription"].take()
    }

    /// Advances the clock until an import has ended. Returns its description.
    pub fn wait_for_import(&mut self, arn: &str) -> Value {
        loop {
            let description = self.describe_import(arn);
            if description["ImportStatus"] != "IN_PROGRESS" {
                return description;
            }
            self.now_us = self.service.next_due(self.now_us).unwrap();
        }
    }

    /// Advances the clock until an import is ready to read its S3 objects, and returns that import.
    pub fn wait_for_due_import(&mut self) -> DueImport {
        loop {
            if let Some(due) = self.service.next_due_import(self.now_us) {
                return due;
            }
            self.now_us = self.service.next_due(self.now_us).unwrap();
        }
    }

    /// Runs an import of these items to its end and returns its description. An `Err` stands for an unparsable line.
    pub fn run_import(
        &mut self,
        table: &str,
        parameters: Value,
        items: Vec<Result<Item, ServiceError>>,
    ) -> Value {
        let arn = text(&self.start_import(table, parameters)["ImportArn"]);
        self.wait_for_due_import();
        assert!(self.service.open_import(&arn));
        self.service.import_items(&arn, items);
        // An arbitrary number of bytes read.
        self.service.import_ended(&arn, Ok(1_000));
        self.wait_for_import(&arn)
    }
}

//! A fixture for export and import tests: the table `orders` with three items.

use std::time::Duration;

use lookback_client::{Request, Target};
use lookback_runner::run::Answer;
use serde_json::{Value, json};

const HOUR: Duration = Duration::from_secs(3600);

/// A service under test that holds the table `orders`.
pub struct OrdersFixture<T> {
    pub target: T,
}

impl<T: Target> OrdersFixture<T> {
    /// Creates and fills the table, with point-in-time recovery enabled.
    pub async fn create_on(target: T) -> Self {
        let orders = Self { target };
        orders.call_ok("CreateTable", table("orders")).await;
        let ten_s = Duration::from_secs(10);
        orders.target.wait(ten_s).await.unwrap();
        let specification = json!({ "PointInTimeRecoveryEnabled": true });
        let enable_recovery = json!({ "TableName": "orders", "PointInTimeRecoverySpecification": specification });
        orders.call_ok("UpdateContinuousBackups", enable_recovery).await;
        for number in 0..3 {
            let item = json!({ "pk": { "S": format!("o-{number}") } });
            let put = json!({ "TableName": "orders", "Item": item });
            orders.call_ok("PutItem", put).await;
        }
        orders
    }

    /// Sends a request, asserts success and returns the response body.
    pub async fn call_ok(&self, operation: &str, body: Value) -> Value {
        let answer = self.target.call(&Request::of(operation, &body)).await;
        let answer = Answer::new(answer.unwrap());
        assert!(answer.is_ok(), "{operation}: {}", answer.shown());
        answer.json.unwrap()
    }

    /// Starts an export and returns its ARN.
    pub async fn start_export(&self, mut request: Value) -> Value {
        let table = self.call_ok("DescribeTable", json!({ "TableName": "orders" }));
        request["TableArn"] = table.await["Table"]["TableArn"].take();
        let started = self.call_ok("ExportTableToPointInTime", request).await;
        started["ExportDescription"]["ExportArn"].clone()
    }

    pub async fn describe_export(&self, arn: &Value) -> Value {
        let response = self.call_ok("DescribeExport", json!({ "ExportArn": arn }));
        response.await["ExportDescription"].take()
    }

    /// Exports, lets an hour pass and describes the export.
    pub async fn export(&self, request: Value) -> Value {
        let arn = self.start_export(request).await;
        self.target.wait(HOUR).await.unwrap();
        self.describe_export(&arn).await
    }

    /// Imports into a table `again`, lets an hour pass and describes the import.
    pub async fn import(&self, source: Value, compression: &str) -> Value {
        let request = json!({
            "S3BucketSource": source,
            "InputFormat": "DYNAMODB_JSON",
            "InputCompressionType": compression,
            "ClientToken": "once",
            "TableCreationParameters": table("again"),
        });
        let started = self.call_ok("ImportTable", request).await;
        let arn = &started["ImportTableDescription"]["ImportArn"];
        self.target.wait(HOUR).await.unwrap();
        let response = self.call_ok("DescribeImport", json!({ "ImportArn": arn }));
        response.await["ImportTableDescription"].take()
    }
}

/// The CreateTable parameters for a table with the partition key `pk`.
fn table(name: &str) -> Value {
    json!({
        "TableName": name,
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
    })
}

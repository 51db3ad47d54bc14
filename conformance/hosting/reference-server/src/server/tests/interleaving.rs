//! Requests for other tables are served during a restore, an export or an import, and no request sees partial work.
//!
//! No test depends on timing. These tests call the handler without the background task, so a restore advances only when
//! a request drives it. The object store allows one operation at a time, so an unfinished download (`permit`) pauses
//! exports and imports.

use std::pin::pin;
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::http::Request;
use futures::poll;
use lookback_reference::Settings;
use object_store::limit::LimitStore;
use object_store::memory::InMemory;
use serde_json::{Value, json};

use super::START_US;
use super::client::authorization;
use crate::server::clock::{Clock, ClockKind};
use crate::server::http::{State, respond};
use crate::server::new_service;
use crate::storage::Store;

/// Enough for several batches of a restore, and for a backfill that outlasts the polls of its index.
const ITEM_COUNT: usize = 4_200;
const ACCOUNT: &str = "111122223333";
const LARGE_TABLE_ARN: &str = "arn:aws:dynamodb:us-east-1:111122223333:table/large";

struct Fixture {
    state: State,
    store: Arc<Store>,
}

fn table_definition(table: &str) -> Value {
    json!({
        "TableName": table,
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    })
}

impl Fixture {
    /// Sets up an automatic clock, an empty table `other` and a table `large` with point-in-time recovery.
    async fn new() -> Self {
        let store = Arc::new(Store::within(Arc::new(LimitStore::new(InMemory::new(), 1))));
        let lines: String =
            (0..ITEM_COUNT).map(|key| format!("{{\"Item\":{{\"pk\":{{\"S\":\"{key}\"}}}}}}\n")).collect();
        store.create_bucket("files", None).unwrap();
        store.put("files", "source", lines.as_bytes()).await.unwrap();
        let clock = Clock::new(ClockKind::Auto, Some(START_US));
        let service = Box::new(new_service(Settings::default()));
        let state = State::new(clock, service, Arc::clone(&store));
        let fixture = Self { state, store };
        fixture.call("CreateTable", table_definition("other")).await;
        fixture.call("DescribeImport", fixture.import("large").await).await;
        let enable =
            json!({"TableName": "large", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true}});
        fixture.call("UpdateContinuousBackups", enable).await;
        // A request that is polled only once must not queue for the lock behind the worker, because all others would
        // wait for it.
        fixture.state.scheduler.wait_for_all_transfers().await;
        fixture
    }

    async fn send(&self, request: Request<Body>) -> String {
        let (head, body) = respond(&self.state, request).await.unwrap().into_parts();
        let body = String::from_utf8(to_bytes(body, usize::MAX).await.unwrap().into()).unwrap();
        assert_eq!(head.status, 200, "{body}");
        body
    }

    async fn call(&self, operation: &str, body: impl ToString) -> Value {
        let request = Request::post("/")
            .header("x-amz-target", format!("DynamoDB_20120810.{operation}"))
            .header("authorization", authorization(ACCOUNT, "us-east-1"))
            .body(body.to_string().into());
        self.send(request.unwrap()).await.parse().unwrap()
    }

    /// Starts an import and returns the body of its DescribeImport request.
    async fn import(&self, table: &str) -> Value {
        let request = json!({
            "S3BucketSource": {"S3Bucket": "files", "S3KeyPrefix": "source"},
            "InputFormat": "DYNAMODB_JSON",
            "ClientToken": table,
            "TableCreationParameters": table_definition(table),
        });
        json!({"ImportArn": self.call("ImportTable", request).await["ImportTableDescription"]["ImportArn"]})
    }

    /// Writes and reads an item. The reads advance the automatic clock, which makes pending work due.
    async fn put_and_get_item(&self, table: &str) {
        let key = json!({"pk": {"S": "new"}});
        for _ in 0..4 {
            self.call("PutItem", json!({"TableName": table, "Item": key})).await;
            let read = self.call("GetItem", json!({"TableName": table, "Key": key})).await;
            assert_eq!(read["Item"], key);
        }
    }

    async fn has_due_restores(&self) -> bool {
        let mut model = self.state.scheduler.lock().await;
        let now_us = model.clock.now_us();
        model.backend.files().unwrap().has_due_restores(now_us)
    }
}

#[tokio::test(start_paused = true)]
async fn a_restore_delays_only_requests_that_name_its_table() {
    for table_name_json in ["copy", r"c\u006Fpy", r"arn:aws:dynamodb:us-east-1:111122223333:table\/copy"] {
        let server = Fixture::new().await;
        let restore = json!({"SourceTableName": "large", "TargetTableName": "copy", "UseLatestRestorableTime": true});
        server.call("RestoreTableToPointInTime", restore).await;
        server.put_and_get_item("large").await;
        let scan = format!(r#"{{"TableName": "{table_name_json}", "Select": "COUNT"}}"#);
        let mut scan = pin!(server.call("Scan", scan));
        assert!(poll!(&mut scan).is_pending(), "{table_name_json}");
        server.put_and_get_item("other").await;
        server.call("ListTables", "{}").await;
        assert!(server.has_due_restores().await);
        assert_eq!(scan.await["Count"], ITEM_COUNT, "{table_name_json}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_first_read_of_a_new_index_lets_other_requests_run() {
    let server = Fixture::new().await;
    let table = table_definition("large");
    let update = json!({
        "TableName": "large",
        "AttributeDefinitions": table["AttributeDefinitions"],
        "GlobalSecondaryIndexUpdates": [{"Create": {
            "IndexName": "index", "KeySchema": table["KeySchema"], "Projection": {"ProjectionType": "ALL"},
        }}],
    });
    server.call("UpdateTable", update).await;
    server.call("DescribeTable", json!({"TableName": "large"})).await;
    let scan = json!({"TableName": "large", "IndexName": "index", "Select": "COUNT"});
    let mut scan = pin!(server.call("Scan", scan));
    assert!(poll!(&mut scan).is_pending());
    server.put_and_get_item("other").await;
    assert_eq!(scan.await["Count"], ITEM_COUNT);
}

#[tokio::test(start_paused = true)]
async fn an_import_delays_only_requests_that_can_observe_it() {
    let server = Fixture::new().await;
    let permit = server.store.get("files", "source", None).await.unwrap();
    let import = server.import("copy").await;
    server.put_and_get_item("other").await;
    // `biased` starts the dependent requests before the import is released.
    let (description, imports, tables, scan, ()) = tokio::join!(
        biased;
        server.call("DescribeImport", import),
        server.call("ListImports", "{}"),
        server.call("ListTables", "{}"),
        server.call("Scan", json!({"TableName": "copy", "Select": "COUNT"})),
        async {
            server.put_and_get_item("other").await;
            drop(permit);
        }
    );
    assert_eq!(description["ImportTableDescription"]["ImportStatus"], "COMPLETED");
    assert_eq!(imports["ImportSummaryList"][0]["ImportStatus"], "COMPLETED");
    assert_eq!(tables["TableNames"], json!(["copy", "large", "other"]));
    assert_eq!(scan["Count"], ITEM_COUNT);
}

#[tokio::test(start_paused = true)]
async fn an_export_delays_only_requests_that_can_observe_it() {
    let server = Fixture::new().await;
    let export = json!({"TableArn": LARGE_TABLE_ARN, "ClientToken": "export", "S3Bucket": "files"});
    let export = server.call("ExportTableToPointInTime", export).await;
    let permit = server.store.get("files", "source", None).await.unwrap();
    server.put_and_get_item("other").await;
    let list_objects = Request::get("/files?AWSAccessKeyId=k").body(Body::empty());
    let (description, exports, objects, ()) = tokio::join!(
        biased;
        server.call("DescribeExport", json!({"ExportArn": export["ExportDescription"]["ExportArn"]})),
        server.call("ListExports", "{}"),
        server.send(list_objects.unwrap()),
        async {
            server.put_and_get_item("large").await;
            server.call("ListTables", "{}").await;
            drop(permit);
        }
    );
    assert_eq!(description["ExportDescription"]["ItemCount"], ITEM_COUNT);
    assert_eq!(exports["ExportSummaries"][0]["ExportStatus"], "COMPLETED");
    assert!(objects.contains("manifest-summary.json"), "{objects}");
}

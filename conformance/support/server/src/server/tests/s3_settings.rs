//! The settings of S3 that decide whether data comes back.

use serde_json::{Value, json};

use super::client::{operation, request, round_trip};
use super::s3::send;
use super::{START_US, notes};
use crate::server::clock::ClockKind;
use crate::server::{Config, Running, Server};
use crate::storage::Location;

const ITEM: &str = r#"{"Item":{"id":{"S":"a"}}}"#;
const EXPIRY: &str = "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>old/</Prefix></Filter>\
    <Expiration><Days>2</Days></Expiration></Rule></LifecycleConfiguration>";

/// A server with the objects `old/a` and `new/a` in the bucket `files`.
struct Files(Running);

impl Files {
    async fn open(s3: Location) -> Self {
        let mut config = Config {
            clock: ClockKind::Manual,
            start_us: Some(START_US),
            s3,
            ..Config::default()
        };
        config.accounts.single_account = true;
        let files = Self(Server::start(config).await.unwrap());
        for (path, body) in [("", ""), ("/old/a", ITEM), ("/new/a", ITEM)] {
            files.put(&format!("/files{path}"), &[], body).await;
        }
        files
    }

    async fn put(&self, path: &str, headers: &[(&str, &str)], body: &str) {
        let raw = send(&self.0, &format!("PUT {path}"), headers, body.as_bytes()).await;
        assert_eq!(raw.status, 200, "{path}: {}", raw.text());
    }

    async fn status(&self, line: &str, headers: &[(&str, &str)]) -> u16 {
        send(&self.0, line, headers, b"").await.status
    }

    async fn advance(&self, hours: u32) {
        let body = json!({"advance_s": hours * 3_600}).to_string();
        round_trip(
            self.0.addr(),
            &request("POST /_lookback/clock", &[], body.as_bytes()),
        )
        .await;
    }

    async fn call(&self, name: &str, input: Value) -> Value {
        let raw = round_trip(
            self.0.addr(),
            &operation(name, input.to_string().as_bytes()),
        )
        .await;
        assert_eq!(raw.status, 200, "{name}: {}", raw.text());
        raw.json()
    }

    /// Imports a folder into a table of its name, and describes the import an hour later.
    async fn import(&self, folder: &str) -> Value {
        let input = json!({
            "ClientToken": folder, "InputFormat": "DYNAMODB_JSON", "S3BucketSource": {"S3Bucket": "files", "S3KeyPrefix": folder},
            "TableCreationParameters": {
                "TableName": folder, "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
            },
        });
        let started = self.call("ImportTable", input).await;
        self.advance(1).await;
        let input = json!({"ImportArn": started["ImportTableDescription"]["ImportArn"]});
        self.call("DescribeImport", input).await["ImportTableDescription"].take()
    }
}

#[tokio::test]
async fn a_denial_stops_calls_imports_and_exports() {
    let files = Files::open(Location::Memory).await;
    let policy = json!({"Statement": {"Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::files/old/*"}});
    files.put("/files?policy", &[], &policy.to_string()).await;
    for method in ["GET", "PUT", "DELETE"] {
        assert_eq!(
            files.status(&format!("{method} /files/old/a"), &[]).await,
            403
        );
    }
    assert_eq!(
        files
            .status("PUT /files/b", &[("x-amz-copy-source", "files/old/a")])
            .await,
        403
    );
    let list = b"<Delete><Object><Key>old/a</Key></Object></Delete>";
    let deleted = send(&files.0, "POST /files?delete", &[], list).await;
    assert!(deleted.status == 200 && deleted.text().contains("AccessDenied"));
    assert_eq!(files.import("old").await["FailureCode"], "S3AccessDenied");

    let table = files.import("new").await["TableArn"].take();
    let recovery = json!({"TableName": "new", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true}});
    files.call("UpdateContinuousBackups", recovery).await;
    let export =
        json!({"TableArn": table, "S3Bucket": "files", "S3Prefix": "old", "ClientToken": "once"});
    files.call("ExportTableToPointInTime", export).await;
    files.advance(1).await;
    let exports = files.call("ListExports", json!({})).await;
    assert_eq!(exports["ExportSummaries"][0]["ExportStatus"], "FAILED");
    files.status("DELETE /files?policy", &[]).await;
    assert_eq!(files.status("GET /files/old/a", &[]).await, 200);
}

#[tokio::test]
async fn an_object_expires_at_the_midnight_after_its_days_but_a_file_stays() {
    let folder = tempfile::tempdir().unwrap();
    for (location, item_count, status) in [
        (Location::Memory, 0, 404),
        (Location::Folder(folder.path().into()), 1, 200),
    ] {
        let files = Files::open(location).await;
        files.put("/files?lifecycle", &[], EXPIRY).await;
        files.advance(59).await;
        assert_eq!(files.status("GET /files/old/a", &[]).await, 200);
        files.advance(1).await;
        assert_eq!(files.import("old").await["ImportedItemCount"], item_count);
        assert_eq!(files.status("GET /files/old/a", &[]).await, status);
        assert_eq!(files.status("GET /files/new/a", &[]).await, 200);
    }
}

#[tokio::test]
async fn an_archived_object_and_one_under_a_customers_key_cannot_simply_be_read() {
    let files = Files::open(Location::Memory).await;
    let class = "x-amz-storage-class";
    let key = ("x-amz-server-side-encryption-customer-key-md5", "AAAA");
    for (folder, header, status) in [("cold", (class, "GLACIER"), 403), ("secret", key, 400)] {
        let path = format!("/files/{folder}/a");
        files
            .put(&path, &[header, ("x-amz-copy-source", "files/new/a")], "")
            .await;
        assert_eq!(files.status(&format!("GET {path}"), &[]).await, status);
        assert_eq!(
            files
                .status("PUT /files/b", &[("x-amz-copy-source", &path)])
                .await,
            status
        );
        assert_eq!(files.import(folder).await["ImportStatus"], "FAILED");
    }
    assert_eq!(files.status("GET /files/secret/a", &[key]).await, 200);
    files.put("/files/b", &[(class, "GLACIER_IR")], ITEM).await;
    assert_eq!(
        send(&files.0, "GET /files/b", &[], b"").await.header(class),
        Some("GLACIER_IR")
    );
}

#[tokio::test]
async fn another_expected_owner_and_a_lock_are_rejected() {
    let files = Files::open(Location::Memory).await;
    for (name, value, status) in [
        ("x-amz-expected-bucket-owner", "111122223333", 200),
        ("x-amz-expected-bucket-owner", "444455556666", 403),
        ("x-amz-object-lock-legal-hold", "ON", 400),
    ] {
        assert_eq!(files.status("PUT /files/b", &[(name, value)]).await, status);
    }
}

#[tokio::test]
async fn the_server_says_once_what_it_does_not_enforce() {
    notes::collect();
    let files = Files::open(Location::Memory).await;
    files.put("/noted", &[], "").await;
    let policy = json!({"Statement": {"Effect": "Deny", "Principal": "*", "Action": "*", "Condition": {"Bool": {"aws:SecureTransport": "false"}}}});
    for (name, body) in [
        ("policy", &*policy.to_string()),
        ("lifecycle", &EXPIRY.replace("Expiration", "Transition")),
        (
            "versioning",
            "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
        ),
        ("acl", "<AccessControlPolicy/>"),
    ] {
        for _ in 0..2 {
            files.put(&format!("/noted?{name}"), &[], body).await;
        }
        assert_eq!(
            notes::count(&format!(
                "the {name} setting of the bucket noted is not enforced"
            )),
            1,
            "{name}"
        );
    }
    files
        .put("/noted?acl", &[("x-amz-acl", "private")], "")
        .await;
    files.put("/noted/a", &[], ITEM).await;
}

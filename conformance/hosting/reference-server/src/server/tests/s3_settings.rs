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
const VERSIONING: &str = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
const REPLICATION: &str = "<ReplicationConfiguration><Role>r</Role><Rule><Status>Enabled</Status><Prefix>new/</Prefix>\
    <Destination><Bucket>arn:aws:s3:::files</Bucket></Destination></Rule></ReplicationConfiguration>";

/// A server with the objects `old/a` and `new/a` in the bucket `files`.
struct Files(Running);

impl Files {
    async fn open(s3: Location) -> Self {
        let mut config = Config { clock: ClockKind::Manual, start_us: Some(START_US), s3, ..Config::default() };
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
        round_trip(self.0.addr(), &request("POST /_lookback/clock", &[], body.as_bytes())).await;
    }

    async fn call(&self, name: &str, input: Value) -> Value {
        let raw = round_trip(self.0.addr(), &operation(name, input.to_string().as_bytes())).await;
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
        assert_eq!(files.status(&format!("{method} /files/old/a"), &[]).await, 403);
    }
    assert_eq!(files.status("PUT /files/b", &[("x-amz-copy-source", "files/old/a")]).await, 403);
    let list = b"<Delete><Object><Key>old/a</Key></Object></Delete>";
    let deleted = send(&files.0, "POST /files?delete", &[], list).await;
    assert!(deleted.status == 200 && deleted.text().contains("AccessDenied"));
    assert_eq!(files.import("old").await["FailureCode"], "S3AccessDenied");

    let table = files.import("new").await["TableArn"].take();
    let recovery =
        json!({"TableName": "new", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true}});
    files.call("UpdateContinuousBackups", recovery).await;
    let export = json!({"TableArn": table, "S3Bucket": "files", "S3Prefix": "old", "ClientToken": "once"});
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
    for (location, item_count, status) in [(Location::Memory, 0, 404), (Location::Folder(folder.path().into()), 1, 200)]
    {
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
        files.put(&path, &[header, ("x-amz-copy-source", "files/new/a")], "").await;
        assert_eq!(files.status(&format!("GET {path}"), &[]).await, status);
        assert_eq!(files.status("PUT /files/b", &[("x-amz-copy-source", &path)]).await, status);
        assert_eq!(files.import(folder).await["ImportStatus"], "FAILED");
    }
    assert_eq!(files.status("GET /files/secret/a", &[key]).await, 200);
    files.put("/files/b", &[(class, "GLACIER_IR")], ITEM).await;
    assert_eq!(send(&files.0, "GET /files/b", &[], b"").await.header(class), Some("GLACIER_IR"));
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
    let policy = json!({"Statement": {"Effect": "Allow", "Principal": "*", "Action": "*", "Condition": {"Bool": {"aws:SecureTransport": "true"}}}});
    for (name, body) in [
        ("policy", &*policy.to_string()),
        ("replication", REPLICATION),
        ("versioning", VERSIONING),
        ("acl", "<AccessControlPolicy/>"),
    ] {
        for _ in 0..2 {
            files.put(&format!("/noted?{name}"), &[], body).await;
        }
        assert_eq!(notes::count(&format!("the {name} setting of the bucket noted is not enforced")), 1, "{name}");
    }
    files.put("/noted?acl", &[("x-amz-acl", "private")], "").await;
    files.put("/noted/a", &[], ITEM).await;
}

#[tokio::test]
async fn a_request_with_anything_undeclared_is_refused_and_changes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let files = Files::open(Location::Folder(folder.path().into())).await;
    files.put("/empty", &[], "").await;
    let mut requests = Vec::new();
    for method in ["GET", "PUT", "POST", "DELETE"] {
        for path in ["/", "/empty", "/files/new/a", "/files%2Fnew/a"] {
            for query in [
                "annotation&annotationName=a",
                "future",
                "tagging&future=1",
                "policy&future",
                "x-id=Future",
                "x-amz-copy-source=files/b",
            ] {
                requests.push((format!("{method} {path}?{query}"), ("accept", "*/*")));
            }
            for header in
                ["x-amz-future", "x-amz-write-offset-bytes", "x-amz-if-match-size", "if-future", "content-range"]
            {
                requests.push((format!("{method} {path}"), (header, "1")));
            }
        }
    }
    for line in [
        "GET /files?list-type=3",
        "GET /files/new/a?partNumber=2",
        "PUT /files/new/a?partNumber=1",
        "DELETE /empty?versioning",
    ] {
        requests.push((line.to_owned(), ("accept", "*/*")));
    }
    requests.push(("PUT /files/new/a".to_owned(), ("x-amz-trailer", "x-amz-checksum-future")));
    for (line, header) in requests {
        assert_eq!(files.status(&line, &[header]).await, 501, "{line} {header:?}");
    }
    let presigned = "GET /files/new/a?x-id=GetObject&X-Amz-Content-Sha256=UNSIGNED-PAYLOAD&x-amz-checksum-mode=ENABLED&partNumber=1";
    let harmless = [("x-amz-user-agent", "sdk"), ("x-amzn-trace-id", "1")];
    assert_eq!(send(&files.0, presigned, &harmless, b"").await.text(), ITEM);
    assert_eq!(files.status("GET /empty", &[]).await, 200);
}

#[tokio::test]
async fn declared_filters_and_conditions_are_obeyed() {
    let files = Files::open(Location::Memory).await;
    files.put("/files-2", &[], "").await;
    files.put("/other", &[], "").await;
    for (query, names) in [
        ("prefix=o", &["other"][..]),
        ("max-buckets=1&continuation-token=files", &["files-2"]),
        ("prefix=files&continuation-token=files", &["files-2"]),
        ("prefix=other&continuation-token=a", &["other"]),
        ("bucket-region=eu-west-1", &[]),
    ] {
        let text = send(&files.0, &format!("GET /?{query}"), &[], b"").await.text();
        let listed = text.split("<Name>").skip(1).filter_map(|it| it.split('<').next());
        assert_eq!(Vec::from_iter(listed), names, "{query}");
    }
    let list = br#"<Delete><Object><Key>old/a</Key><ETag>"0"</ETag></Object></Delete>"#;
    let deleted = send(&files.0, "POST /files?delete", &[], list).await;
    assert!(deleted.text().contains("PreconditionFailed"), "{}", deleted.text());
    assert_eq!(files.status("GET /files/old/a", &[]).await, 200);
}

#[tokio::test]
async fn a_request_that_needs_a_lost_version_is_refused() {
    for loss in ["PUT /files/old/a", "DELETE /files/old/a"] {
        let files = Files::open(Location::Memory).await;
        files.put("/files?versioning", &[], VERSIONING).await;
        files.put("/files/b", &[], ITEM).await;
        assert_eq!(files.status("DELETE /files/b?versionId=null", &[]).await, 204);
        assert_eq!(files.status("GET /files?versions", &[]).await, 200);
        files.status(loss, &[]).await;
        files.put("/files?versioning", &[], &VERSIONING.replace("Enabled", "Suspended")).await;
        for (line, status) in [
            ("GET /files?versions", 501),
            ("GET /files/old/a?versionId=null", 501),
            ("DELETE /files/old/a?versionId=null", 501),
            ("GET /files?versions&prefix=new", 200),
            ("GET /files", 200),
        ] {
            assert_eq!(files.status(line, &[]).await, status, "{loss}, {line}");
        }
    }
}

#[tokio::test]
async fn a_read_that_needs_a_replica_or_an_acl_is_refused() {
    let files = Files::open(Location::Memory).await;
    files.put("/source", &[("x-amz-acl", "public-read")], "").await;
    files.put("/source?replication", &[], REPLICATION).await;
    files.put("/source/old/b", &[], ITEM).await;
    files.put("/source/new/b", &[], ITEM).await;
    for (line, status) in [
        ("GET /source?acl", 501),
        ("GET /files?list-type=2", 501),
        ("GET /files/new/b", 501),
        ("GET /files/new/a", 200),
        ("GET /files?prefix=old", 200),
    ] {
        assert_eq!(files.status(line, &[]).await, status, "{line}");
    }
    assert_eq!(files.import("new").await["ImportStatus"], "FAILED");
    files.status("DELETE /source?replication", &[]).await;
    assert_eq!(files.status("GET /files", &[]).await, 200);
}

#[tokio::test]
async fn lifecycle_rules_obey_tags_sizes_and_dates_and_archive_objects() {
    let tag = "<Tag><Key>a</Key><Value>b</Value></Tag>";
    let size = "<ObjectSizeGreaterThan>1</ObjectSizeGreaterThan>";
    let expiry = "<Expiration><Date>2001-01-01T00:00:00Z</Date></Expiration>";
    let archive = "<Transition><Days>1</Days><StorageClass>GLACIER</StorageClass></Transition>";
    for (filter, action, statuses) in [
        (tag, expiry, [404, 200]),
        (size, archive, [200, 403]),
        // Both objects are below the default size of a transition.
        ("", archive, [200, 200]),
    ] {
        let files = Files::open(Location::Memory).await;
        files.put("/files/b", &[("x-amz-tagging", "a=b")], "1").await;
        let rule = format!("<Rule><Status>Enabled</Status><Filter>{filter}</Filter>{action}</Rule>");
        files.put("/files?lifecycle", &[], &format!("<LifecycleConfiguration>{rule}</LifecycleConfiguration>")).await;
        files.advance(72).await;
        let found = [files.status("GET /files/b", &[]).await, files.status("GET /files/old/a", &[]).await];
        assert_eq!(found, statuses, "{rule}");
    }
}

#[tokio::test]
async fn a_policy_names_actions_as_iam_does() {
    let files = Files::open(Location::Memory).await;
    for (line, action) in [
        ("GET /files?uploads", "ListBucketMultipartUploads"),
        ("GET /files/new/a?uploadId=1", "ListMultipartUploadParts"),
        ("GET /files?lifecycle", "GetLifecycleConfiguration"),
        ("GET /files?encryption", "GetEncryptionConfiguration"),
        ("GET /files?object-lock", "GetBucketObjectLockConfiguration"),
        ("DELETE /files?tagging", "PutBucketTagging"),
        ("DELETE /files?publicAccessBlock", "PutBucketPublicAccessBlock"),
        ("DELETE /files?website", "DeleteBucketWebsite"),
        ("GET /files/new/a?versionId=null", "GetObjectVersion"),
        ("GET /files/new/a?tagging&versionId=null", "GetObjectVersionTagging"),
    ] {
        for (element, is_denied) in [("Action", true), ("NotAction", false)] {
            let mut actions = vec![format!("s3:{action}")];
            // The next policy must still be accepted.
            actions.extend((!is_denied).then(|| "s3:PutBucketPolicy".to_owned()));
            let policy = json!({"Statement": {"Effect": "Deny", "Principal": "*", element: actions, "Resource": "*"}});
            files.put("/files?policy", &[], &policy.to_string()).await;
            assert_eq!(files.status(line, &[]).await == 403, is_denied, "{line}, {element}");
        }
    }
}

#[tokio::test]
async fn a_misspelt_policy_is_rejected() {
    let files = Files::open(Location::Memory).await;
    let statement = r#"{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"*"}"#;
    for (right, wrong) in
        [("Deny", "deny"), ("Resource", "Resources"), ("s3:", ""), ("Principal", "Sid"), (statement, "")]
    {
        let policy = format!(r#"{{"Statement":[{}]}}"#, statement.replace(right, wrong));
        let raw = send(&files.0, "PUT /files?policy", &[], policy.as_bytes()).await;
        assert!(raw.text().contains("MalformedPolicy"), "{policy}");
    }
}

#[tokio::test]
async fn a_denial_that_cannot_be_enforced_is_refused_and_not_stored() {
    let files = Files::open(Location::Memory).await;
    let user = json!({"AWS": "arn:aws:iam::111122223333:user/ann"});
    let without_mfa = json!({"Bool": {"aws:MultiFactorAuthPresent": "false"}});
    for (member, value) in [("Principal", user), ("Condition", without_mfa)] {
        let mut statement = json!({"Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": "*"});
        statement[member] = value;
        let policy = json!({ "Statement": statement }).to_string();
        let raw = send(&files.0, "PUT /files?policy", &[], policy.as_bytes()).await;
        assert_eq!(raw.status, 501, "{policy}");
        assert!(raw.text().contains("the Deny of statement 1"), "{}", raw.text());
        assert_eq!(files.status("GET /files?policy", &[]).await, 404);
    }
}

#[tokio::test]
async fn a_denial_also_guards_the_policy_itself() {
    let files = Files::open(Location::Memory).await;
    let policy =
        json!({"Statement": {"Effect": "Deny", "Principal": "*", "Action": "s3:DeleteBucketPolicy", "Resource": "*"}});
    files.put("/files?policy", &[], &policy.to_string()).await;
    assert_eq!(files.status("DELETE /files?policy", &[]).await, 403);
}

/// Each different state of an export into this bucket, in steps of 5 ms: its data files, its manifests and its status.
async fn stages_of_an_export(files: &Files, bucket: &str) -> Vec<(usize, usize, String)> {
    let table = files.import("new").await["TableArn"].take();
    let recovery =
        json!({"TableName": "new", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true}});
    files.call("UpdateContinuousBackups", recovery).await;
    let export = json!({"TableArn": table, "S3Bucket": bucket, "ClientToken": "once"});
    files.call("ExportTableToPointInTime", export).await;
    let mut stages = Vec::new();
    for step in 1..=200 {
        let advance = request("POST /_lookback/clock", &[], br#"{"advance_s": 0.005}"#);
        round_trip(files.0.addr(), &advance).await;
        let keys = send(&files.0, "GET /files?list-type=2", &[], b"").await.text();
        let exports = files.call("ListExports", json!({})).await;
        let status = exports["ExportSummaries"][0]["ExportStatus"].as_str().unwrap();
        assert_eq!(status == "IN_PROGRESS", step < 200, "it takes a second");
        let count = |text| keys.matches(text).count();
        stages.push((count(".json.gz<"), count("/manifest-"), status.to_owned()));
    }
    stages.dedup();
    stages
}

#[tokio::test]
async fn an_export_writes_its_data_files_one_by_one_then_its_manifests_and_then_ends() {
    let files = Files::open(Location::Memory).await;
    let running = [(0, 0), (1, 0), (2, 0), (3, 0), (4, 0), (4, 4)];
    let mut expected = Vec::from(running.map(|(data, manifests)| (data, manifests, "IN_PROGRESS".to_owned())));
    expected.push((4, 4, "COMPLETED".to_owned()));
    assert_eq!(stages_of_an_export(&files, "files").await, expected);
}

#[tokio::test]
async fn an_export_without_a_bucket_fails_only_at_its_end() {
    let files = Files::open(Location::Memory).await;
    let expected = ["IN_PROGRESS", "FAILED"].map(|status| (0, 0, status.to_owned()));
    assert_eq!(stages_of_an_export(&files, "missing").await, expected);
}

//! Exports and imports of the reference server with each object store: memory, a folder and an S3 endpoint.

use std::ops::Deref;
use std::sync::atomic::{AtomicUsize, Ordering};

use lookback_client::endpoint::Endpoint;
use lookback_client::s3::{Buckets, S3Error};
use lookback_client::{Identities, Target};
use lookback_formats::Md5;
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running, Server};
use lookback_reference_server::storage::Location;
use serde_json::{Value, json};
use tempfile::{TempDir, tempdir};
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;

use crate::orders::OrdersFixture;

/// A running server with a table of three items.
struct Fixture {
    orders: OrdersFixture<Endpoint>,
    _running: Running,
}

impl Deref for Fixture {
    type Target = OrdersFixture<Endpoint>;

    fn deref(&self) -> &OrdersFixture<Endpoint> {
        &self.orders
    }
}

impl Fixture {
    async fn new(s3: Location, clock: ClockKind) -> Self {
        Self::with_config(Config { clock, s3, ..Config::default() }).await
    }

    async fn with_config(config: Config) -> Self {
        let running = Server::start(config).await.unwrap();
        let identities = Identities::default();
        let endpoint = Endpoint::connect(&running.url(), "test", identities, None).await;
        Self { orders: OrdersFixture::create_on(endpoint.unwrap()).await, _running: running }
    }

    /// A server that stores its objects in a folder.
    async fn in_folder(folder: &TempDir) -> Self {
        let location = Location::Folder(folder.path().to_owned());
        Self::new(location, ClockKind::Manual).await
    }

    /// A server that uses another server as its S3 endpoint.
    async fn with_s3_at(remote: &Self) -> Self {
        let location = Location::Endpoint(remote.url().parse().unwrap());
        Self::new(location, ClockKind::Manual).await
    }

    fn url(&self) -> String {
        self.target.describe().url.clone().unwrap()
    }

    fn buckets(&self) -> &dyn Buckets {
        self.target.buckets().unwrap()
    }

    async fn keys(&self, bucket: &str) -> Vec<String> {
        let listed = self.buckets().list(bucket, "").await.unwrap();
        listed.into_iter().map(|object| object.key).collect()
    }
}

/// Exports to the bucket `files`, and imports the result into the table `again`. Returns the key of the manifest.
async fn round_trip(fixture: &Fixture, prefix: &str) -> String {
    let manifest = export_to_bucket(fixture, prefix).await;
    let data = manifest.replace("manifest-summary.json", "data/");
    let source = json!({ "S3Bucket": "files", "S3KeyPrefix": data });
    let import = fixture.import(source, "GZIP").await;
    assert_eq!(import["ImportStatus"], "COMPLETED", "{prefix}: {import}");
    let scanned = fixture.call_ok("Scan", json!({ "TableName": "again" })).await;
    assert_eq!(scanned["Count"], 3);
    manifest
}

/// Exports to the bucket `files`. Returns the key of the manifest.
async fn export_to_bucket(fixture: &Fixture, prefix: &str) -> String {
    let request = json!({ "S3Bucket": "files", "S3Prefix": prefix });
    let export = fixture.export(request).await;
    assert_eq!(export["ExportStatus"], "COMPLETED", "{export}");
    assert_eq!(export["ItemCount"], 3);
    export["ExportManifest"].as_str().unwrap().to_owned()
}

/// Creates the bucket, exports and imports, checks the manifest, and removes the bucket.
async fn round_trip_in_new_bucket(fixture: &Fixture) {
    fixture.buckets().create("files").await.unwrap();
    let manifest = round_trip(fixture, "nightly").await;
    let summary = fixture.buckets().get("files", &manifest).await.unwrap();
    let summary: Value = serde_json::from_slice(&summary.bytes).unwrap();
    assert_eq!(summary["itemCount"], 3);
    fixture.buckets().remove("files").await.unwrap();
}

#[tokio::test]
async fn export_and_import_round_trip_in_memory() {
    round_trip_in_new_bucket(&Fixture::new(Location::Memory, ClockKind::Manual).await).await;
}

#[tokio::test]
async fn exports_and_imports_complete_on_a_real_clock() {
    round_trip_in_new_bucket(&Fixture::new(Location::Memory, ClockKind::Real).await).await;
}

#[tokio::test]
async fn export_and_import_round_trip_in_a_folder() {
    let folder = tempdir().unwrap();
    round_trip_in_new_bucket(&Fixture::in_folder(&folder).await).await;
}

#[tokio::test]
async fn export_and_import_round_trip_at_an_s3_endpoint() {
    let remote = Fixture::new(Location::Memory, ClockKind::Manual).await;
    let mut local = Fixture::with_s3_at(&remote).await;
    local.orders.target = local.orders.target.with_s3(&remote.url()).unwrap();
    round_trip_in_new_bucket(&local).await;
}

/// EXPORT-FORMAT-001: a leading slash in an export's prefix is kept, and the files under it can be imported.
#[tokio::test]
async fn leading_and_doubled_slashes_in_keys_are_preserved_at_an_s3_endpoint() {
    let remote = Fixture::new(Location::Memory, ClockKind::Manual).await;
    remote.buckets().create("files").await.unwrap();
    for prefix in ["/foo", "/f/", "//foo", "a//b c"] {
        let local = Fixture::with_s3_at(&remote).await;
        let manifest = match prefix.contains("//") {
            // Keys with `//` cannot be listed, so an import would fail. Only export.
            true => export_to_bucket(&local, prefix).await,
            false => round_trip(&local, prefix).await,
        };
        assert!(manifest.starts_with(prefix));
        assert!(remote.keys("files").await.contains(&manifest));
    }
}

/// Folder markers, the empty objects that S3 consoles create, contribute no items.
#[tokio::test]
async fn a_whole_bucket_is_imported_from_an_endpoint() {
    let remote = Fixture::new(Location::Memory, ClockKind::Manual).await;
    let buckets = remote.buckets();
    buckets.create("files").await.unwrap();
    let line = |key: &str| format!("{{\"Item\":{{\"pk\":{{\"S\":\"{key}\"}}}}}}\n").into_bytes();
    let gzip = |bytes: Vec<u8>| {
        use std::io::Write;
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(&bytes).unwrap();
        gzip.finish().unwrap()
    };
    buckets.put("files", "in/", Vec::new()).await.unwrap();
    for key in ["in/a", "/in/a", "/b", "50%/c", "d e"] {
        buckets.put("files", key, gzip(line(key))).await.unwrap();
    }
    let local = Fixture::with_s3_at(&remote).await;
    let import = local.import(json!({ "S3Bucket": "files" }), "GZIP").await;
    assert_eq!(import["ImportStatus"], "COMPLETED", "{import}");
    assert_eq!(import["ImportedItemCount"], 5);
}

/// The manifest lists ETags (EXPORT-FORMAT-010), so a restarted server must return the same ones.
#[tokio::test]
async fn objects_and_their_etags_outlive_the_server() {
    let folder = tempdir().unwrap();
    let fixture = Fixture::in_folder(&folder).await;
    fixture.buckets().create("files").await.unwrap();
    fixture.export(json!({ "S3Bucket": "files" })).await;
    let plain = b"one piece".to_vec();
    fixture.buckets().put("files", "plain", plain).await.unwrap();
    let before = fixture.buckets().list("files", "").await.unwrap();
    drop(fixture);
    let fixture = Fixture::in_folder(&folder).await;
    let after = fixture.buckets().list("files", "").await.unwrap();
    assert_eq!(after, before);
    // The export writes its nine objects as multipart uploads of one part, whose ETags end in `-1`.
    let multipart_objects = after.iter().filter(|object| object.etag.ends_with("-1"));
    assert_eq!(multipart_objects.count(), 9, "{after:?}");
    // Changing the file changes its ETag.
    let data = after.iter().find(|object| object.key.ends_with(".gz")).unwrap();
    let path = folder.path().join("files").join(&data.key);
    std::fs::write(path, "something else").unwrap();
    let changed_object = fixture.buckets().get("files", &data.key).await.unwrap();
    assert_eq!(changed_object.etag, Md5::of("something else").to_hex());
}

#[tokio::test]
async fn a_missing_bucket_fails_the_export_and_not_the_request() {
    for clock in [ClockKind::Manual, ClockKind::Real] {
        let fixture = Fixture::new(Location::Memory, clock).await;
        let export = fixture.export(json!({ "S3Bucket": "nowhere" })).await;
        assert_eq!(export["ExportStatus"], "FAILED");
        assert_eq!(export["FailureCode"], "S3NoSuchBucket");
        assert!(export.get("ExportManifest").is_none());
    }
}

#[tokio::test]
async fn a_missing_bucket_at_an_endpoint_is_reported_as_no_such_bucket() {
    let remote = Fixture::new(Location::Memory, ClockKind::Manual).await;
    let local = Fixture::with_s3_at(&remote).await;
    let export = local.export(json!({ "S3Bucket": "nowhere" })).await;
    assert_eq!(export["FailureCode"], "S3NoSuchBucket", "{export}");
    let import = local.import(json!({ "S3Bucket": "nowhere" }), "GZIP").await;
    assert_eq!(import["FailureCode"], "S3NoSuchBucket", "{import}");
}

#[tokio::test]
async fn a_wrong_bucket_owner_is_denied() {
    let fixture = Fixture::new(Location::Memory, ClockKind::Manual).await;
    fixture.buckets().create("files").await.unwrap();
    let export = fixture.export(json!({ "S3Bucket": "files", "S3BucketOwner": "444455556666" })).await;
    assert_eq!(export["ExportStatus"], "FAILED");
    assert_eq!(export["FailureCode"], "S3AccessDenied");
    assert!(fixture.keys("files").await.is_empty());
}

#[tokio::test]
async fn an_export_succeeds_when_a_file_has_the_name_of_its_prefix() {
    let folder = tempdir().unwrap();
    let fixture = Fixture::in_folder(&folder).await;
    fixture.buckets().create("files").await.unwrap();
    std::fs::write(folder.path().join("files/März"), "in the way").unwrap();
    round_trip(&fixture, "März").await;
}

#[tokio::test]
async fn a_server_restarted_at_the_same_clock_time_does_not_overwrite_an_export() {
    let folder = tempdir().unwrap();
    let remote = Fixture::in_folder(&folder).await;
    remote.buckets().create("files").await.unwrap();
    let export = async |s3| {
        let config =
            Config { clock: ClockKind::Manual, s3, start_us: Some(1_800_000_000_000_000), ..Config::default() };
        Fixture::with_config(config).await.export(json!({ "S3Bucket": "files" })).await
    };
    let first = export(Location::Folder(folder.path().to_owned())).await;
    let second = export(Location::Folder(folder.path().to_owned())).await;
    assert_eq!(second["ExportStatus"], "COMPLETED");
    assert_ne!(second["ExportManifest"], first["ExportManifest"]);
    let third = export(Location::Endpoint(remote.url().parse().unwrap())).await;
    assert!(third["FailureMessage"].to_string().contains("earlier run"), "{third}");
}

/// Starts a proxy that forwards the first `requests` requests and closes the connection of each later one. Returns its
/// URL.
async fn proxy_failing_after(url: &str, requests: usize) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let upstream = url.trim_start_matches("http://").to_owned();
    let request_count = std::sync::Arc::new(AtomicUsize::new(0));
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let (upstream, request_count) = (upstream.clone(), request_count.clone());
            tokio::spawn(async move {
                let mut server = tokio::net::TcpStream::connect(upstream).await.unwrap();
                let (mut from_client, mut to_client) = client.split();
                let (mut from_server, mut to_server) = server.split();
                let forward_requests = async {
                    let mut buffer = vec![0; 65_536];
                    while let Ok(count @ 1..) = from_client.read(&mut buffer).await {
                        let text = String::from_utf8_lossy(&buffer[..count]).into_owned();
                        let new_requests = text.matches(" HTTP/1.1\r\n").count();
                        if request_count.fetch_add(new_requests, Ordering::SeqCst) + new_requests > requests {
                            return;
                        }
                        tokio::io::AsyncWriteExt::write_all(&mut to_server, &buffer[..count]).await.unwrap();
                    }
                };
                tokio::select! {
                    () = forward_requests => {}
                    _ = tokio::io::copy(&mut from_server, &mut to_client) => {}
                }
            });
        }
    });
    format!("http://{address}")
}

#[tokio::test]
async fn a_connection_that_breaks_fails_the_export_and_leaves_no_manifest() {
    let remote = Fixture::new(Location::Memory, ClockKind::Manual).await;
    remote.buckets().create("files").await.unwrap();
    let proxy_url = proxy_failing_after(&remote.url(), 4).await;
    let local = Fixture::new(Location::Endpoint(proxy_url.parse().unwrap()), ClockKind::Manual).await;
    let export = local.export(json!({ "S3Bucket": "files" })).await;
    assert_eq!(export["ExportStatus"], "FAILED", "{export}");
    assert_eq!(export["FailureCode"], "UNKNOWN");
    let keys = remote.keys("files").await;
    assert!(!keys.is_empty(), "the connection should break in the middle");
    assert!(keys.iter().all(|key| !key.contains("manifest")), "{keys:?}");
}

#[tokio::test]
async fn a_missing_object_is_an_error_and_bucket_calls_are_idempotent() {
    let fixture = Fixture::new(Location::Memory, ClockKind::Manual).await;
    let missing = fixture.buckets().get("nowhere", "x").await;
    assert_eq!(missing, Err(S3Error::Missing("object x".to_owned())));
    fixture.buckets().create("files").await.unwrap();
    // As in S3, the owner may create an existing bucket again in us-east-1.
    fixture.buckets().create("files").await.unwrap();
    fixture.buckets().remove("nowhere").await.unwrap();
}

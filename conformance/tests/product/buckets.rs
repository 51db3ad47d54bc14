//! Exports and imports of the reference server: memory, a folder and an endpoint; what goes wrong ends FAILED.

use std::ops::Deref;
use std::sync::atomic::{AtomicUsize, Ordering};

use lookback_conformance::s3::Location;
use lookback_conformance::server::clock::ClockKind;
use lookback_conformance::server::{Config, Running, Server};
use lookback_conformance::target::buckets::{Buckets, S3Error};
use lookback_conformance::target::endpoint::Endpoint;
use lookback_conformance::target::{Identities, Target};
use lookback_formats::Md5;
use serde_json::{Value, json};
use tempfile::{TempDir, tempdir};
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;

use crate::orders::Orders;

/// A server with objects at a place, and a table with three items in it.
struct World {
    orders: Orders<Endpoint>,
    _running: Running,
}

impl Deref for World {
    type Target = Orders<Endpoint>;

    fn deref(&self) -> &Orders<Endpoint> {
        &self.orders
    }
}

impl World {
    async fn new(s3: Location, clock: ClockKind) -> Self {
        Self::with(Config {
            clock,
            s3,
            ..Config::default()
        })
        .await
    }

    async fn with(config: Config) -> Self {
        let running = Server::start(config).await.unwrap();
        let identities = Identities::default();
        let endpoint = Endpoint::connect(&running.url(), "test", identities, None).await;
        Self {
            orders: Orders::on(endpoint.unwrap()).await,
            _running: running,
        }
    }

    /// One that keeps its objects in a folder.
    async fn within(folder: &TempDir) -> Self {
        let place = Location::Folder(folder.path().to_owned());
        Self::new(place, ClockKind::Manual).await
    }

    /// One that keeps its objects at another one.
    async fn beside(there: &Self) -> Self {
        let place = Location::Endpoint(there.url().parse().unwrap());
        Self::new(place, ClockKind::Manual).await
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

/// Exports to a bucket `files`, and imports what was exported.
async fn round(world: &World, prefix: &str) -> String {
    let manifest = exported(world, prefix).await;
    let data = manifest.replace("manifest-summary.json", "data/");
    let source = json!({ "S3Bucket": "files", "S3KeyPrefix": data });
    let import = world.import(source, "GZIP").await;
    assert_eq!(import["ImportStatus"], "COMPLETED", "{prefix}: {import}");
    let scanned = world.ask("Scan", json!({ "TableName": "again" })).await;
    assert_eq!(scanned["Count"], 3);
    manifest
}

/// Exports to a bucket `files`; the key of the manifest.
async fn exported(world: &World, prefix: &str) -> String {
    let request = json!({ "S3Bucket": "files", "S3Prefix": prefix });
    let export = world.export(request).await;
    assert_eq!(export["ExportStatus"], "COMPLETED", "{export}");
    assert_eq!(export["ItemCount"], 3);
    export["ExportManifest"].as_str().unwrap().to_owned()
}

/// The same with a bucket of its own, which is taken away again.
async fn whole_round(world: &World) {
    world.buckets().create("files").await.unwrap();
    let manifest = round(world, "nightly").await;
    let summary = world.buckets().get("files", &manifest).await.unwrap();
    let summary: Value = serde_json::from_slice(&summary.bytes).unwrap();
    assert_eq!(summary["itemCount"], 3);
    world.buckets().remove("files").await.unwrap();
}

#[tokio::test]
async fn memory_is_exported_to_and_imported_from() {
    whole_round(&World::new(Location::Memory, ClockKind::Manual).await).await;
}

#[tokio::test]
async fn a_clock_that_runs_by_itself_finds_what_is_due() {
    whole_round(&World::new(Location::Memory, ClockKind::Real).await).await;
}

#[tokio::test]
async fn a_folder_is_exported_to_and_imported_from() {
    let folder = tempdir().unwrap();
    whole_round(&World::within(&folder).await).await;
}

#[tokio::test]
async fn an_endpoint_is_exported_to_and_imported_from() {
    let there = World::new(Location::Memory, ClockKind::Manual).await;
    let mut here = World::beside(&there).await;
    here.orders.target = here.orders.target.with_s3(&there.url()).unwrap();
    whole_round(&here).await;
}

/// EXPORT-FORMAT-001: a leading slash is kept, and what is below it is imported.
#[tokio::test]
async fn keys_with_slashes_anywhere_are_kept_at_an_endpoint() {
    let there = World::new(Location::Memory, ClockKind::Manual).await;
    there.buckets().create("files").await.unwrap();
    for prefix in ["/foo", "/f/", "//foo", "a//b c"] {
        let here = World::beside(&there).await;
        let manifest = match prefix.contains("//") {
            // Such keys cannot be listed, and the import says so.
            true => exported(&here, prefix).await,
            false => round(&here, prefix).await,
        };
        assert!(manifest.starts_with(prefix));
        assert!(there.keys("files").await.contains(&manifest));
    }
}

/// What consoles make as folders holds no items.
#[tokio::test]
async fn a_whole_bucket_is_imported_from_an_endpoint() {
    let there = World::new(Location::Memory, ClockKind::Manual).await;
    let buckets = there.buckets();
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
    let here = World::beside(&there).await;
    let import = here.import(json!({ "S3Bucket": "files" }), "GZIP").await;
    assert_eq!(import["ImportStatus"], "COMPLETED", "{import}");
    assert_eq!(import["ImportedItemCount"], 5);
}

/// EXPORT-FORMAT-010: the list of files tells them, and whoever compares must find the same in any process.
#[tokio::test]
async fn objects_and_their_etags_outlive_the_server() {
    let folder = tempdir().unwrap();
    let world = World::within(&folder).await;
    world.buckets().create("files").await.unwrap();
    world.export(json!({ "S3Bucket": "files" })).await;
    let plain = b"one piece".to_vec();
    world.buckets().put("files", "plain", plain).await.unwrap();
    let before = world.buckets().list("files", "").await.unwrap();
    drop(world);
    let world = World::within(&folder).await;
    let after = world.buckets().list("files", "").await.unwrap();
    assert_eq!(after, before);
    let parts = after.iter().filter(|object| object.etag.ends_with("-1"));
    assert_eq!(parts.count(), 9, "{after:?}");
    // Another version has another ETag.
    let data = after.iter().find(|one| one.key.ends_with(".gz")).unwrap();
    let path = folder.path().join("files").join(&data.key);
    std::fs::write(path, "something else").unwrap();
    let other = world.buckets().get("files", &data.key).await.unwrap();
    assert_eq!(other.etag, Md5::of("something else").to_hex());
}

#[tokio::test]
async fn a_missing_bucket_fails_the_export_and_not_the_request() {
    for clock in [ClockKind::Manual, ClockKind::Real] {
        let world = World::new(Location::Memory, clock).await;
        let export = world.export(json!({ "S3Bucket": "nowhere" })).await;
        assert_eq!(export["ExportStatus"], "FAILED");
        assert_eq!(export["FailureCode"], "S3NoSuchBucket");
        assert!(export.get("ExportManifest").is_none());
    }
}

#[tokio::test]
async fn a_missing_bucket_at_an_endpoint_is_told_as_such() {
    let there = World::new(Location::Memory, ClockKind::Manual).await;
    let here = World::beside(&there).await;
    let export = here.export(json!({ "S3Bucket": "nowhere" })).await;
    assert_eq!(export["FailureCode"], "S3NoSuchBucket", "{export}");
    let import = here.import(json!({ "S3Bucket": "nowhere" }), "GZIP").await;
    assert_eq!(import["FailureCode"], "S3NoSuchBucket", "{import}");
}

#[tokio::test]
async fn a_bucket_of_somebody_else_is_denied() {
    let world = World::new(Location::Memory, ClockKind::Manual).await;
    world.buckets().create("files").await.unwrap();
    let export = world
        .export(json!({ "S3Bucket": "files", "S3BucketOwner": "444455556666" }))
        .await;
    assert_eq!(export["ExportStatus"], "FAILED");
    assert_eq!(export["FailureCode"], "S3AccessDenied");
    assert!(world.keys("files").await.is_empty());
}

#[tokio::test]
async fn a_file_named_like_the_folder_of_an_export_is_no_obstacle() {
    let folder = tempdir().unwrap();
    let world = World::within(&folder).await;
    world.buckets().create("files").await.unwrap();
    std::fs::write(folder.path().join("files/März"), "in the way").unwrap();
    round(&world, "März").await;
}

#[tokio::test]
async fn a_second_run_from_the_same_instant_overwrites_no_export() {
    let folder = tempdir().unwrap();
    let there = World::within(&folder).await;
    there.buckets().create("files").await.unwrap();
    let export = async |s3| {
        let config = Config {
            clock: ClockKind::Manual,
            s3,
            start_us: Some(1_800_000_000_000_000),
            ..Config::default()
        };
        World::with(config)
            .await
            .export(json!({ "S3Bucket": "files" }))
            .await
    };
    let first = export(Location::Folder(folder.path().to_owned())).await;
    let second = export(Location::Folder(folder.path().to_owned())).await;
    assert_eq!(second["ExportStatus"], "COMPLETED");
    assert_ne!(second["ExportManifest"], first["ExportManifest"]);
    let third = export(Location::Endpoint(there.url().parse().unwrap())).await;
    assert!(
        third["FailureMessage"].to_string().contains("earlier run"),
        "{third}"
    );
}

/// Passes the first bytes of each connection on, as many connections as it is told, and breaks off all later ones.
async fn breaks_after(url: &str, requests: usize) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let behind = url.trim_start_matches("http://").to_owned();
    let seen = std::sync::Arc::new(AtomicUsize::new(0));
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let (behind, seen) = (behind.clone(), seen.clone());
            tokio::spawn(async move {
                let mut server = tokio::net::TcpStream::connect(behind).await.unwrap();
                let (mut from_client, mut to_client) = client.split();
                let (mut from_server, mut to_server) = server.split();
                let upward = async {
                    let mut piece = vec![0; 65_536];
                    while let Ok(count @ 1..) = from_client.read(&mut piece).await {
                        let text = String::from_utf8_lossy(&piece[..count]).into_owned();
                        let begun = text.matches(" HTTP/1.1\r\n").count();
                        if seen.fetch_add(begun, Ordering::SeqCst) + begun > requests {
                            return;
                        }
                        tokio::io::AsyncWriteExt::write_all(&mut to_server, &piece[..count])
                            .await
                            .unwrap();
                    }
                };
                tokio::select! {
                    () = upward => {}
                    _ = tokio::io::copy(&mut from_server, &mut to_client) => {}
                }
            });
        }
    });
    format!("http://{address}")
}

#[tokio::test]
async fn a_connection_that_breaks_fails_the_export_and_leaves_no_manifest() {
    let there = World::new(Location::Memory, ClockKind::Manual).await;
    there.buckets().create("files").await.unwrap();
    let broken = breaks_after(&there.url(), 4).await;
    let here = World::new(
        Location::Endpoint(broken.parse().unwrap()),
        ClockKind::Manual,
    )
    .await;
    let export = here.export(json!({ "S3Bucket": "files" })).await;
    assert_eq!(export["ExportStatus"], "FAILED", "{export}");
    assert_eq!(export["FailureCode"], "UNKNOWN");
    let keys = there.keys("files").await;
    assert!(
        !keys.is_empty(),
        "the connection should break in the middle"
    );
    assert!(keys.iter().all(|key| !key.contains("manifest")), "{keys:?}");
}

#[tokio::test]
async fn what_is_not_there_is_told_in_words_of_s3() {
    let world = World::new(Location::Memory, ClockKind::Manual).await;
    let missing = world.buckets().get("nowhere", "x").await;
    assert_eq!(missing, Err(S3Error::Missing("object x".to_owned())));
    world.buckets().create("files").await.unwrap();
    // One's own bucket may be made again in us-east-1, as on the live service.
    world.buckets().create("files").await.unwrap();
    world.buckets().remove("nowhere").await.unwrap();
}

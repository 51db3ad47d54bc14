//! Exports and imports on a failing object store. Whichever request fails, the job ends FAILED, can still be described,
//! and leaves no `manifest-summary.json` (EXPORT-FULL-013, EXPORT-FORMAT-026).

use std::fmt;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use futures::stream::BoxStream;
use lookback_client::Target as _;
use lookback_in_process::model::Model;
use lookback_reference::Settings;
use lookback_reference_server::storage::Store;
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore, ObjectStoreExt,
    PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use serde_json::{Value, json};

use crate::orders::OrdersFixture;

/// How the object store fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// One write fails with a full disk; later writes succeed.
    FullOnce,
    /// One write and all later writes fail with a full disk.
    FullForever,
    /// One request and all later requests, including reads and deletions, fail with a connection reset.
    ConnectionLost,
    /// One write panics.
    Panics,
}

/// An in-memory object store that fails at a given request.
#[derive(Debug)]
struct FaultyStore {
    inner: InMemory,
    fault: Fault,
    /// The zero-based index of the first failing request, among those that [`Self::inject_fault`] counts.
    fail_at: usize,
    requests: AtomicUsize,
}

impl fmt::Display for FaultyStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a faulty store")
    }
}

impl FaultyStore {
    fn new(fault: Fault, fail_at: usize) -> Arc<Self> {
        Arc::new(Self { inner: InMemory::new(), fault, fail_at, requests: AtomicUsize::new(0) })
    }

    /// Counts a request, and fails it if the fault is due. Reads and deletions count only for
    /// [`Fault::ConnectionLost`].
    fn inject_fault(&self, is_write: bool) -> Result<()> {
        if !is_write && self.fault != Fault::ConnectionLost {
            return Ok(());
        }
        let request_index = self.requests.fetch_add(1, Ordering::SeqCst);
        let store_error = |error: io::Error| Error::Generic { store: "broken", source: Box::new(error) };
        match self.fault {
            Fault::FullOnce if request_index == self.fail_at => Err(store_error(io::ErrorKind::StorageFull.into())),
            Fault::FullForever if request_index >= self.fail_at => Err(store_error(io::ErrorKind::StorageFull.into())),
            Fault::ConnectionLost if request_index >= self.fail_at => {
                Err(store_error(io::ErrorKind::ConnectionReset.into()))
            }
            Fault::Panics if request_index == self.fail_at => panic!("an injected panic"),
            _ => Ok(()),
        }
    }

    /// Whether the fault has been triggered.
    fn has_failed(&self) -> bool {
        self.requests.load(Ordering::SeqCst) > self.fail_at
    }

    async fn keys(&self) -> Vec<String> {
        use futures::TryStreamExt;
        let listed: Vec<ObjectMeta> = self.inner.list(None).try_collect().await.unwrap();
        listed.iter().map(|meta| meta.location.to_string()).collect()
    }
}

#[async_trait]
impl ObjectStore for FaultyStore {
    async fn put_opts(&self, path: &Path, body: PutPayload, options: PutOptions) -> Result<PutResult> {
        self.inject_fault(true)?;
        self.inner.put_opts(path, body, options).await
    }

    async fn put_multipart_opts(&self, path: &Path, options: PutMultipartOptions) -> Result<Box<dyn MultipartUpload>> {
        self.inject_fault(true)?;
        self.inner.put_multipart_opts(path, options).await
    }

    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        self.inject_fault(false)?;
        self.inner.get_opts(path, options).await
    }

    fn delete_stream(&self, paths: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        use futures::StreamExt;
        match self.inject_fault(false) {
            Ok(()) => self.inner.delete_stream(paths),
            Err(error) => futures::stream::once(async { Err(error) }).boxed(),
        }
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        self.inner.list(prefix)
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.inner.list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.inner.copy_opts(from, to, options).await
    }
}

/// The reference model on this object store, with a bucket `files` and a table of three items.
async fn fixture(objects: Arc<dyn ObjectStore>) -> OrdersFixture<Model> {
    let store = Store::within(objects);
    store.create_bucket("files", None).unwrap();
    OrdersFixture::create_on(Model::new(Settings::default()).with_store(store)).await
}

fn export_request() -> Value {
    json!({ "S3Bucket": "files" })
}

fn assert_failed(export: &Value) {
    assert_eq!(export["ExportStatus"], "FAILED", "{export}");
    assert_eq!(export["FailureCode"], "UNKNOWN", "{export}");
    assert!(export["FailureMessage"].is_string(), "{export}");
    assert!(export.get("EndTime").is_none(), "{export}");
    assert!(export.get("ExportManifest").is_none(), "{export}");
}

/// Injects the fault at request 0, 1, 2 and so on until an export completes. Returns the keys that each failed export
/// left.
async fn fail_each_request(fault: Fault) -> Vec<Vec<String>> {
    let mut leftovers = Vec::new();
    for fail_at in 0.. {
        let objects = FaultyStore::new(fault, fail_at);
        let orders = fixture(Arc::clone(&objects) as Arc<dyn ObjectStore>).await;
        let export = orders.export(export_request()).await;
        if export["ExportStatus"] == "COMPLETED" {
            break;
        }
        assert!(objects.has_failed());
        assert_failed(&export);
        leftovers.push(objects.keys().await);
    }
    leftovers
}

#[tokio::test]
async fn a_full_disk_at_any_write_fails_the_export_without_a_manifest() {
    for fault in [Fault::FullOnce, Fault::FullForever] {
        let leftovers = fail_each_request(fault).await;
        // _started, four data files, four manifests: a write each.
        assert_eq!(leftovers.len(), 9, "{fault:?}");
        for keys in &leftovers {
            assert!(keys.iter().all(|key| !key.contains("manifest")), "{keys:?}");
        }
        assert!(leftovers[0].is_empty());
        assert_eq!(leftovers[8].len(), 5, "{:?}", leftovers[8]);
    }
}

#[tokio::test]
async fn a_lost_connection_at_any_request_fails_the_export_without_a_summary() {
    let leftovers = fail_each_request(Fault::ConnectionLost).await;
    // One request checks for an earlier export. Each object then takes a write and a metadata read, up to the last
    // write.
    assert_eq!(leftovers.len(), 18);
    for keys in &leftovers {
        let summary = keys.iter().find(|key| key.ends_with("manifest-summary.json"));
        assert_eq!(summary, None, "{keys:?}");
    }
}

#[tokio::test]
async fn a_worker_panic_fails_the_export() {
    let leftovers = fail_each_request(Fault::Panics).await;
    assert_eq!(leftovers.len(), 9);
    for keys in &leftovers {
        assert!(keys.iter().all(|key| !key.ends_with("manifest-summary.json")), "{keys:?}");
    }
}

#[tokio::test]
async fn an_export_succeeds_after_a_failed_one() {
    let objects = FaultyStore::new(Fault::FullOnce, 3);
    let orders = fixture(objects).await;
    assert_failed(&orders.export(export_request()).await);
    assert_eq!(orders.export(export_request()).await["ExportStatus"], "COMPLETED");
}

/// The `_started` object proves that the bucket is writable (EXPORT-FORMAT-004).
#[tokio::test]
async fn the_start_marker_is_written_when_the_export_is_requested() {
    let objects = FaultyStore::new(Fault::FullForever, usize::MAX);
    let orders = fixture(Arc::clone(&objects) as Arc<dyn ObjectStore>).await;
    let arn = orders.start_export(export_request()).await;
    let id = arn.as_str().unwrap().rsplit('/').next().unwrap();
    let started = format!("files/AWSDynamoDB/{id}/_started");
    assert_eq!(objects.keys().await, [started]);
    let export = orders.describe_export(&arn).await;
    assert_eq!(export["ExportStatus"], "IN_PROGRESS");
}

#[tokio::test]
async fn an_export_without_its_start_marker_stays_in_progress_and_then_fails() {
    let objects = FaultyStore::new(Fault::FullOnce, 0);
    let orders = fixture(Arc::clone(&objects) as Arc<dyn ObjectStore>).await;
    let arn = orders.start_export(export_request()).await;
    let export = orders.describe_export(&arn).await;
    assert_eq!(export["ExportStatus"], "IN_PROGRESS");
    orders.target.wait(Duration::from_secs(3600)).await.unwrap();
    assert_failed(&orders.describe_export(&arn).await);
    assert!(objects.keys().await.is_empty());
}

#[tokio::test]
async fn an_import_fails_only_if_its_connection_is_lost() {
    // Move the fault through the import's requests until it falls after the last one.
    let mut statuses = Vec::new();
    for fail_at in 0..4 {
        let objects = FaultyStore::new(Fault::ConnectionLost, fail_at);
        let line = b"{\"Item\":{\"pk\":{\"S\":\"a\"}}}\n".to_vec();
        let path = Path::from("files/in/a.json");
        objects.inner.put(&path, line.into()).await.unwrap();
        let orders = fixture(Arc::clone(&objects) as Arc<dyn ObjectStore>).await;
        let import = orders.import(json!({ "S3Bucket": "files", "S3KeyPrefix": "in/" }), "NONE").await;
        statuses.push(import["ImportStatus"].as_str().unwrap().to_owned());
        assert_eq!(import["ImportStatus"] == "FAILED", objects.has_failed());
    }
    assert_eq!(statuses[0], "FAILED");
    assert!(statuses.iter().any(|status| status == "COMPLETED"), "{statuses:?}");
}

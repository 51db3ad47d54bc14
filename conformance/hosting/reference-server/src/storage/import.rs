//! Reads the source objects of one import into its table in the model, which is the in-memory DynamoDB implementation.
//!
//! DynamoDB JSON and Ion items may span several lines, and Ion items may stand in a top-level list, although AWS
//! promises neither. CSV follows RFC 4180, with any line ending and an optional byte-order mark, and an empty cell
//! gives no attribute. An item that the table rejects is left out. Malformed text, or a value such as `{"N": "n/a"}`,
//! ends the reading of its object. An empty object is an error of a CSV import without a `HeaderList`.
//!
//! The total size is limited only by memory, but these limits also end an object:
//!
//! | what | limit |
//! |---|---|
//! | one JSON or Ion value, even a top-level list | 32 MiB and 500,000 elements |
//! | one CSV row | 4 MiB |
//! | a compressed object, expanded | 256 MiB or 200 times its size, whichever is more |
//! | the window of a Zstandard frame | 128 MiB |

mod advice;

use std::io::{BufRead as _, BufReader, Read};
use std::sync::{Arc, Mutex, PoisonError};

use bytes::{Buf, Bytes};
use futures::TryStreamExt;
use lookback_formats::import::ImportSource;
use lookback_protocol::error::ServiceError;
use lookback_protocol::value::{Item, item_size_bytes};
use lookback_reference::{DueImport, Failure};
use tokio::runtime::Handle;

use super::error::StoreError;
use super::export::{account_of_arn, check_bucket_owner};
use super::protection::Protection;
use super::store::gaps::Keys;
use super::store::{Bytestream, Store};
use super::transfers::ModelHandle;

/// How many rejected items of an import are logged one by one.
const LOGGED_REJECTIONS_MAX: usize = 20;

/// Batch size, in bytes of items. The model is locked while a batch is inserted, so this limits how long other requests
/// wait.
const BATCH_BYTES: usize = 128 * 1024;

/// Reads the objects of an import in key order and reports the outcome to the model.
pub fn read(store: &Store, due: &DueImport, model: &impl ModelHandle, runtime: &Handle) {
    let arn = due.description.import_arn.as_deref().unwrap_or_default();
    let result = match list_source(store, due, runtime) {
        // An unreadable source creates no table (IMPORT-023).
        Err(error) => Err(error.failure()),
        // `enter` locks the model. `open_import` creates the table, and returns false if the import cannot proceed.
        Ok(source) => match model.enter(|service, _| service.open_import(arn)) {
            Some(true) => source.import_items(store, arn, model, runtime),
            _ => return,
        },
    };
    if let Err(failure) = &result {
        tracing::info!(%arn, code = %failure.code, reason = %failure.message, "an import failed");
    }
    model.enter(|service, _| service.import_ended(arn, result));
}

/// The objects to import, and their format.
struct Source {
    bucket: String,
    keys: Vec<String>,
    format: ImportSource,
    compression: String,
}

fn list_source(store: &Store, due: &DueImport, runtime: &Handle) -> Result<Source, StoreError> {
    let description = &due.description;
    let format = ImportSource::of(description);
    let format = format.map_err(|error| StoreError::Broken(error.to_string()))?;
    let source = description.s3_bucket_source.as_ref();
    let bucket = source.map(|source| source.s3_bucket.clone()).unwrap_or_default();
    let owner = source.and_then(|source| source.s3_bucket_owner.as_deref());
    let prefix = source.and_then(|source| source.s3_key_prefix.as_deref());
    let arn = description.import_arn.as_deref().unwrap_or_default();
    check_bucket_owner(store, &bucket, account_of_arn(arn), owner)?;
    store.authorize_transfer(account_of_arn(arn), "ListBucket", &bucket, "")?;
    runtime.block_on(store.apply_lifecycle(&bucket, description.start_time.map(|it| it.0)))?;
    if let Some(why) = store.lost_replica(&bucket, Keys::Prefix(prefix.unwrap_or_default())) {
        return Err(StoreError::Broken(why));
    }
    let objects = runtime.block_on(store.list(&bucket, prefix.unwrap_or_default()))?;
    // An empty object, such as a console's folder marker, contributes nothing even if it should be compressed
    // (IMPORT-021). It counts only where it lacks a header line (IMPORT-059).
    let options = description.input_format_options.as_ref();
    let header_list = options.and_then(|it| it.csv.as_ref()?.header_list.as_ref());
    let needs_header = description.input_format.as_deref() == Some("CSV") && header_list.is_none();
    let objects = objects.into_iter().filter(|it| it.size > 0 || needs_header);
    let keys = Vec::from_iter(objects.map(|object| object.key));
    // Another S3 applies its own rules.
    for key in keys.iter().filter(|_| store.is_local()) {
        store.authorize_transfer(account_of_arn(arn), "GetObject", &bucket, key)?;
        // An import has no customer's key (IMPORT-050), and restores nothing from an archive.
        let protection = runtime.block_on(Protection::load(store, &bucket, key));
        if protection.is_ok_and(|it| it.is_archived() || it.customer_key_md5.is_some()) {
            return Err(StoreError::Broken(format!("{key} is archived, or encrypted with a customer's key")));
        }
    }
    Ok(Source {
        bucket,
        keys,
        format,
        compression: description.input_compression_type.clone().unwrap_or_else(|| "NONE".to_owned()),
    })
}

impl Source {
    /// Inserts the items of all objects. Returns the number of uncompressed bytes read.
    fn import_items(
        &self,
        store: &Store,
        arn: &str,
        model: &impl ModelHandle,
        runtime: &Handle,
    ) -> Result<u64, Failure> {
        let mut bytes = 0;
        let mut rejected = 0;
        // For each object that was not imported whole: its key, its likely cause, and whether it has the declared
        // compression.
        let mut unusable = Vec::new();
        let mut is_any_usable = false;
        for key in &self.keys {
            let stream_error = Arc::new(Mutex::new(None));
            let open = || {
                let (_, chunks) = runtime.block_on(store.get(&self.bucket, key, None))?;
                Ok(BufReader::new(ObjectReader {
                    chunks,
                    unread: Bytes::new(),
                    runtime: runtime.clone(),
                    stream_error: Arc::clone(&stream_error),
                }))
            };
            let mut items = match open() {
                Ok(object) => self.format.read(object),
                // The object was deleted after the listing (IMPORT-047).
                Err(StoreError::NoSuchKey(_)) => {
                    let gone = ServiceError::validation(format!("The object {key} is gone"));
                    model.enter(|service, _| service.import_items(arn, [Err(gone)]));
                    continue;
                }
                Err(error) => return Err(error.failure()),
            };
            let object = format_args!("s3://{}/{key}", self.bucket);
            let rejected_before = rejected;
            let mut items_before_batch = 0;
            while let Some(batch) = next_batch(&mut items) {
                // A storage failure must not be counted as an invalid item.
                if let Some(error) = stream_error.lock().unwrap_or_else(PoisonError::into_inner).take() {
                    return Err(StoreError::failure(&error));
                }
                let count = batch.len();
                let invalid = model.enter(|service, _| service.import_items(arn, batch));
                for (index, error) in invalid.into_iter().flatten() {
                    rejected += 1;
                    if rejected <= LOGGED_REJECTIONS_MAX {
                        let item = items_before_batch + index + 1;
                        tracing::info!(%object, item, reason = error.message.as_deref(), "an import leaves out an item");
                    }
                }
                items_before_batch += count;
            }
            if rejected > rejected_before && rejected_before < LOGGED_REJECTIONS_MAX {
                if items.was_abandoned() {
                    tracing::info!(%object, after_item = items_before_batch, "an import leaves out the rest of an object");
                }
                if let Ok(mut content) = open() {
                    let is_as_declared =
                        content.fill_buf().is_ok_and(|it| advice::compression_of(it) == self.compression);
                    unusable.push((key, self.format.likely_cause(content), is_as_declared));
                }
            }
            is_any_usable |= items_before_batch > rejected - rejected_before;
            bytes += items.bytes();
        }
        for (key, cause, is_as_declared) in unusable {
            let is_mixed = is_any_usable && !is_as_declared;
            let mixed = is_mixed.then(|| advice::for_mixed_compression(&self.compression));
            if let Some(cause) = advice::for_export_file(key, &self.keys).or(mixed).or(cause) {
                let object = format_args!("s3://{}/{key}", self.bucket);
                tracing::info!(%object, "an import cannot use an object: {cause}");
            }
        }
        if let Some(more @ 1..) = rejected.checked_sub(LOGGED_REJECTIONS_MAX) {
            tracing::info!(%arn, more, "an import leaves out more items");
        }
        Ok(bytes)
    }
}

/// Reads about [`BATCH_BYTES`] of items. Returns `None` at the end.
fn next_batch(items: &mut impl Iterator<Item = Result<Item, ServiceError>>) -> Option<Vec<Result<Item, ServiceError>>> {
    let mut batch = Vec::new();
    let mut bytes = 0;
    while bytes < BATCH_BYTES {
        let Some(item) = items.next() else { break };
        // Count 64 bytes of overhead, because errors and empty items take memory too.
        bytes += 64 + item.as_ref().map_or(0, item_size_bytes);
        batch.push(item);
    }
    (!batch.is_empty()).then_some(batch)
}

/// A blocking reader over an object's byte stream.
struct ObjectReader {
    chunks: Bytestream,
    unread: Bytes,
    runtime: Handle,
    /// The storage error that ended the stream, if any.
    stream_error: Arc<Mutex<Option<StoreError>>>,
}

impl Read for ObjectReader {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        while self.unread.is_empty() {
            match self.runtime.block_on(self.chunks.try_next()) {
                Ok(Some(chunk)) => self.unread = chunk,
                Ok(None) => return Ok(0),
                Err(error) => {
                    let message = error.to_string();
                    *self.stream_error.lock().unwrap_or_else(PoisonError::into_inner) = Some(error);
                    return Err(std::io::Error::other(message));
                }
            }
        }
        (&mut self.unread).reader().read(buffer)
    }
}

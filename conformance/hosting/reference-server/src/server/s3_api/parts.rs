//! Multipart uploads. Parts are kept in a scratch store until the upload is completed.

use std::collections::BTreeMap;
use std::sync::{Mutex, OnceLock, PoisonError};

use axum::body::Bytes;
use futures::{Stream, StreamExt, TryStreamExt};
use lookback_formats::Md5;
use s3s::dto::{Checksum, CompletedPart};
use s3s::{S3Result, s3_error};

use super::attributes::Attributes;
use super::digests::Digests;
use crate::storage::{Store, StoreError, Upload};

/// The minimum size of every part except the last.
const PART_BYTES_MIN: u64 = 5 * 1024 * 1024;
const PART_NUMBERS: std::ops::RangeInclusive<i32> = 1..=10_000;

/// The multipart uploads in progress.
#[derive(Debug, Default)]
pub struct MultipartUploads {
    open: Mutex<OpenUploads>,
    scratch: OnceLock<Store>,
}

#[derive(Debug, Default)]
struct OpenUploads {
    last_id: u64,
    uploads: BTreeMap<String, MultipartUpload>,
}

/// An upload's destination, and the MD5 and size of each part.
#[derive(Clone, Debug)]
struct MultipartUpload {
    bucket: String,
    key: String,
    attributes: Attributes,
    parts: BTreeMap<i32, (Md5, u64)>,
}

/// The scratch store's bucket, which holds the parts of all uploads.
const PARTS_BUCKET: &str = "parts";

impl MultipartUploads {
    fn with_uploads<R>(&self, work: impl FnOnce(&mut OpenUploads) -> R) -> R {
        work(&mut self.open.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Starts an upload and returns its id.
    pub fn begin(&self, bucket: &str, key: &str, attributes: Attributes) -> String {
        self.with_uploads(|open| {
            open.last_id += 1;
            let id = format!("upload-{}", open.last_id);
            let upload =
                MultipartUpload { bucket: bucket.to_owned(), key: key.to_owned(), attributes, parts: BTreeMap::new() };
            open.uploads.insert(id.clone(), upload);
            id
        })
    }

    /// The scratch store, created on first use.
    fn scratch(&self, store: &Store) -> &Store {
        self.scratch.get_or_init(|| {
            let scratch = store.scratch();
            // The bucket may exist from an earlier run.
            let _ = scratch.create_bucket(PARTS_BUCKET, None);
            scratch
        })
    }

    /// Finds an upload by id. Its bucket and key must match.
    fn find(&self, bucket: &str, key: &str, id: &str) -> S3Result<MultipartUpload> {
        let found = self.with_uploads(|open| open.uploads.get(id).cloned());
        found.filter(|upload| upload.bucket == bucket && upload.key == key).ok_or_else(|| s3_error!(NoSuchUpload))
    }

    /// Stores a part and returns its MD5 and checksums.
    ///
    /// # Errors
    /// The upload is unknown, the part number is invalid, a checksum does not match, or storing fails.
    pub async fn put(
        &self,
        store: &Store,
        (bucket, key, id): (&str, &str, &str),
        number: i32,
        mut body: impl Stream<Item = Result<Bytes, s3s::StdError>> + Unpin,
        digests: Digests,
    ) -> S3Result<(Md5, Checksum)> {
        self.find(bucket, key, id)?;
        if !PART_NUMBERS.contains(&number) {
            let text = "Part number must be an integer between 1 and 10000, inclusive";
            return Err(s3_error!(InvalidArgument, "{text}"));
        }
        let scratch = self.scratch(store);
        let name = part_key(id, number);
        let received = receive(scratch, PARTS_BUCKET, &name, &mut body, digests).await?;
        // The callback only captures the MD5, because a part in the scratch store needs no ETag.
        let mut digest = Md5::of("");
        let etag = |md5| {
            digest = md5;
            String::new()
        };
        scratch.complete_upload(PARTS_BUCKET, &name, received.upload, etag).await?;
        self.with_uploads(|open| {
            if let Some(upload) = open.uploads.get_mut(id) {
                upload.parts.insert(number, (digest, received.size_bytes));
            }
        });
        Ok((digest, received.checksum))
    }

    /// Concatenates the parts into an unfinished upload. Returns it with its ETag and attributes.
    ///
    /// # Errors
    /// There is no such upload; the list of parts is empty, out of order, or names a part that was not uploaded; a part
    /// is too small; the object cannot be stored. The multipart upload stays open.
    pub async fn assemble(
        &self,
        store: &Store,
        (bucket, key, id): (&str, &str, &str),
        parts: &[CompletedPart],
    ) -> S3Result<(Upload, String, Attributes)> {
        let upload = self.find(bucket, key, id)?;
        let numbers = validate_parts(&upload, parts)?;
        let digests: Vec<[u8; 16]> =
            numbers.iter().filter_map(|number| upload.parts.get(number)).map(|(md5, _)| *md5.as_bytes()).collect();
        let mut assembled = store.upload(bucket, key)?;
        for number in numbers {
            let name = part_key(id, number);
            let (_, mut chunks) = self.scratch(store).get(PARTS_BUCKET, &name, None).await?;
            while let Some(chunk) = chunks.try_next().await? {
                if let Err(error) = assembled.write(&chunk).await {
                    assembled.abort().await;
                    return Err(StoreError::of_write(bucket, key, error).into());
                }
            }
        }
        Ok((assembled, crate::storage::etag_of_parts(&digests), upload.attributes))
    }

    /// Deletes an upload and its parts. Returns whether it existed.
    pub async fn discard(&self, store: &Store, id: &str) -> bool {
        let Some(upload) = self.with_uploads(|open| open.uploads.remove(id)) else {
            return false;
        };
        for number in upload.parts.keys() {
            // A leftover part is harmless.
            let _ = self.scratch(store).delete(PARTS_BUCKET, &part_key(id, *number)).await;
        }
        true
    }
}

fn part_key(id: &str, number: i32) -> String {
    format!("{id}/{number:05}")
}

/// Validates the part list of a completion request and returns the part numbers.
fn validate_parts(upload: &MultipartUpload, parts: &[CompletedPart]) -> S3Result<Vec<i32>> {
    if parts.is_empty() {
        return Err(s3_error!(MalformedXML, "You must specify at least one part"));
    }
    let numbers: Vec<i32> = parts.iter().map(|part| part.part_number.unwrap_or_default()).collect();
    if !numbers.is_sorted_by(|previous, next| previous < next) {
        return Err(s3_error!(InvalidPartOrder));
    }
    let uploaded_size = |part: &CompletedPart| {
        let (md5, size_bytes) = upload.parts.get(&part.part_number?)?;
        let etag = part.e_tag.as_ref().map(s3s::dto::ETag::value);
        let etag_matches = etag.is_none_or(|etag| etag == md5.to_hex());
        etag_matches.then_some(*size_bytes)
    };
    let sizes: Option<Vec<u64>> = parts.iter().map(uploaded_size).collect();
    let sizes = sizes.ok_or_else(|| s3_error!(InvalidPart))?;
    let all_but_last = sizes.iter().rev().skip(1);
    if all_but_last.min().is_some_and(|smallest| *smallest < PART_BYTES_MIN) {
        return Err(s3_error!(EntityTooSmall));
    }
    Ok(numbers)
}

/// An object that was received and is not visible yet.
pub struct ReceivedObject {
    pub upload: Upload,
    pub checksum: Checksum,
    pub size_bytes: u64,
}

/// Streams a request body into an upload and verifies its checksums.
///
/// # Errors
/// The client disconnected, a checksum does not match, or storing fails. The upload is discarded.
pub async fn receive(
    store: &Store,
    bucket: &str,
    key: &str,
    body: &mut (impl Stream<Item = Result<Bytes, s3s::StdError>> + Unpin),
    mut digests: Digests,
) -> S3Result<ReceivedObject> {
    let mut upload = store.upload(bucket, key)?;
    let mut size_bytes = 0;
    while let Some(chunk) = body.next().await {
        let written = match chunk {
            Ok(chunk) => {
                digests.update(&chunk);
                size_bytes += chunk.len() as u64;
                upload.write(&chunk).await
            }
            Err(error) => Err(std::io::Error::other(error.to_string())),
        };
        if let Err(error) = written {
            upload.abort().await;
            return Err(StoreError::of_write(bucket, key, error).into());
        }
    }
    match digests.finish() {
        Ok(checksum) => Ok(ReceivedObject { upload, checksum, size_bytes }),
        Err(error) => {
            upload.abort().await;
            Err(error)
        }
    }
}

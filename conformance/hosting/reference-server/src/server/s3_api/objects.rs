//! Reads, replaces and deletes objects together with their attributes.

use std::sync::Arc;

use futures::TryStreamExt;
use lookback_formats::Md5;
use object_store::GetRange;
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};

use super::access::action;
use super::attributes::Attributes;
use super::conditions::{ReadPreconditions, check_write};
use super::convert::{NULL_VERSION_ID, etag, not_implemented, signed_size};
use super::request::Signer;
use super::tags::Tags;
use crate::storage::store::Bytestream;
use crate::storage::store::gaps::Keys;
use crate::storage::{ObjectInfo, Store, StoreError, Upload};

/// Extracts the preconditions of a GetObject or HeadObject request.
macro_rules! preconditions {
    ($input:ident) => {
        ReadPreconditions {
            if_match: $input.if_match,
            if_none_match: $input.if_none_match,
            if_modified_since: $input.if_modified_since,
            if_unmodified_since: $input.if_unmodified_since,
        }
    };
}

pub fn as_body(content: Bytestream) -> s3s::Body {
    s3s::Body::http_body_unsync(http_body_util::StreamBody::new(content.map_ok(hyper::body::Frame::data)))
}

/// Rejects a request for any version other than the only one that an object has had.
pub fn check_version(store: &Store, (bucket, key): (&str, &str), id: Option<&str>) -> S3Result<()> {
    if let Some(why) = id.and_then(|_| store.lost_version(bucket, Keys::One(key))) {
        return Err(not_implemented(&why));
    }
    match id {
        None | Some(NULL_VERSION_ID) => Ok(()),
        Some(_) => Err(s3_error!(InvalidArgument, "Invalid version id specified: Lookback keeps no earlier versions")),
    }
}

fn content_range(range: &std::ops::Range<u64>, size: u64) -> String {
    format!("bytes {}-{}/{size}", range.start, range.end.saturating_sub(1))
}

/// The object operations of the S3 API.
#[derive(Debug)]
pub struct Objects {
    pub store: Arc<Store>,
    /// Makes a write atomic with its precondition check and its attributes.
    write_lock: tokio::sync::Mutex<()>,
}

impl Objects {
    pub fn new(store: Arc<Store>) -> Self {
        Self { store, write_lock: tokio::sync::Mutex::default() }
    }

    pub async fn attributes(&self, bucket: &str, key: &str) -> S3Result<Attributes> {
        let _guard = self.write_lock.lock().await;
        Attributes::load(&self.store, bucket, key).await
    }

    /// Replaces the tags of an object.
    pub async fn set_tags(&self, bucket: &str, key: &str, tags: Tags) -> S3Result<()> {
        let _guard = self.write_lock.lock().await;
        let mut attributes = Attributes::load(&self.store, bucket, key).await?;
        attributes.tags = tags;
        attributes.save(&self.store, bucket, key).await
    }

    /// The object's metadata, or `None` if it does not exist.
    async fn head_if_exists(&self, bucket: &str, key: &str) -> S3Result<Option<ObjectInfo>> {
        match self.store.head(bucket, key).await {
            Ok(info) => Ok(Some(info)),
            Err(StoreError::NoSuchKey(_)) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Completes an upload if its preconditions hold. Returns the ETag.
    pub async fn replace(
        &self,
        (bucket, key): (&str, &str),
        mut upload: Upload,
        make_etag: impl FnOnce(Md5) -> String,
        attributes: &Attributes,
        (if_match, if_none_match): (Option<IfMatch>, Option<IfNoneMatch>),
    ) -> S3Result<String> {
        let _guard = self.write_lock.lock().await;
        if if_match.is_some() || if_none_match.is_some() {
            let current = self.head_if_exists(bucket, key).await?;
            let checked = check_write(current.as_ref(), if_match.as_ref(), if_none_match.as_ref());
            if let Err(error) = checked {
                upload.abort().await;
                return Err(error);
            }
        }
        upload.encryption.clone_from(&attributes.encryption);
        let etag = self.store.complete_upload(bucket, key, upload, make_etag).await?;
        attributes.save(&self.store, bucket, key).await?;
        Ok(etag)
    }

    pub async fn head_object(&self, request: S3Request<HeadObjectInput>) -> S3Result<S3Response<HeadObjectOutput>> {
        let input = request.input;
        let info = self.store.head(&input.bucket, &input.key).await?;
        preconditions!(input).check_read(&info)?;
        let attributes = self.attributes(&input.bucket, &input.key).await?;
        let range = input.range.map(|it| it.check(info.size)).transpose()?;
        let output = HeadObjectOutput {
            accept_ranges: Some("bytes".to_owned()),
            content_length: signed_size(range.as_ref().map_or(info.size, |it| it.end - it.start)),
            content_range: range.map(|it| content_range(&it, info.size)),
            e_tag: etag(&info),
            last_modified: Some(info.modified.into()),
            ..Default::default()
        };
        Ok(S3Response::with_headers(output, attributes.response_headers(&request.uri)))
    }

    pub async fn get_object(&self, request: S3Request<GetObjectInput>) -> S3Result<S3Response<GetObjectOutput>> {
        let input = request.input;
        let (bucket, key, range) = (input.bucket, input.key, input.range);
        let info = self.store.head(&bucket, &key).await?;
        preconditions!(input).check_read(&info)?;
        let attributes = self.attributes(&bucket, &key).await?;
        attributes.check_readable(input.sse_customer_key_md5.as_deref())?;
        let byte_range = range.map(|range| range.check(info.size)).transpose()?;
        let range = byte_range.clone().map(GetRange::Bounded);
        let (_, bytes) = self.store.get(&bucket, &key, range).await?;
        let length = byte_range.as_ref().map_or(info.size, |byte_range| byte_range.end - byte_range.start);
        let content_range = byte_range.map(|it| content_range(&it, info.size));
        let status = content_range.is_some().then_some(axum::http::StatusCode::PARTIAL_CONTENT);
        let mut response = S3Response::new(GetObjectOutput {
            accept_ranges: Some("bytes".to_owned()),
            body: Some(StreamingBlob::from(as_body(bytes))),
            content_length: signed_size(length),
            content_range,
            e_tag: etag(&info),
            last_modified: Some(info.modified.into()),
            ..Default::default()
        });
        response.status = status;
        response.headers = attributes.response_headers(&request.uri);
        Ok(response)
    }

    pub async fn delete(
        &self,
        (bucket, key): (&str, &str),
        names_version: bool,
        if_match: Option<IfMatch>,
    ) -> S3Result<()> {
        let _guard = self.write_lock.lock().await;
        if if_match.is_some() {
            let current = self.head_if_exists(bucket, key).await?;
            check_write(current.as_ref(), if_match.as_ref(), None)?;
        }
        match names_version {
            true => Ok(self.store.delete_version(bucket, key).await?),
            false => Ok(self.store.delete(bucket, key).await?),
        }
    }

    pub async fn delete_objects(
        &self,
        request: S3Request<DeleteObjectsInput>,
    ) -> S3Result<S3Response<DeleteObjectsOutput>> {
        let account = request.extensions.get().map_or("", |Signer(it)| it);
        let DeleteObjectsInput { bucket, delete, .. } = request.input;
        self.store.bucket(&bucket)?;
        for object in &delete.objects {
            check_version(&self.store, (&bucket, &object.key), object.version_id.as_deref())?;
            if object.size.is_some() || object.last_modified_time.is_some() {
                return Err(not_implemented("Lookback does not serve deletions on the condition of a size or a time"));
            }
        }
        let (mut deleted, mut errors) = (Vec::new(), Vec::new());
        for object in delete.objects {
            let names_version = object.version_id.is_some();
            let action = action("DeleteObject", names_version).unwrap_or_default();
            let if_match = object.e_tag.map(|it| match it.value() {
                "*" => ETagCondition::Any,
                _ => ETagCondition::ETag(it),
            });
            let result = match self.store.authorize(account, &action, &bucket, &object.key) {
                Ok(()) => self.delete((&bucket, &object.key), names_version, if_match).await,
                Err(denial) => Err(denial.into()),
            };
            if let Err(error) = result {
                errors.push(Error {
                    code: Some(error.code().as_str().to_owned()),
                    message: error.message().map(str::to_owned),
                    key: Some(object.key),
                    version_id: object.version_id,
                });
                continue;
            }
            deleted.push(DeletedObject { key: Some(object.key), version_id: object.version_id, ..Default::default() });
        }
        let deleted = (delete.quiet != Some(true)).then_some(deleted);
        Ok(S3Response::new(DeleteObjectsOutput { deleted, errors: Some(errors), ..Default::default() }))
    }
}

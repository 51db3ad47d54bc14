//! S3 operations: buckets, objects, listings and multipart uploads.

use std::sync::Arc;

use async_trait::async_trait;
use futures::{Stream, StreamExt, TryStreamExt};
use lookback_formats::Md5;
use object_store::GetRange;
use s3s::dto::*;
use s3s::{S3, S3Request, S3Response, S3Result, s3_error};

use super::conditions::{ReadPreconditions, check_write};
use super::convert::{self, etag, signed_size, to_s3_error};
use super::digests::{Digests, Trailers};
use super::listing::{ListQuery, Page, page};
use super::parts::{Parts, receive};
use super::request::{SignedRegion, Signer};
use super::tags::BucketTags;
use crate::storage::{ObjectInfo, Store, StoreError, Upload};

/// The one region in which S3 lets an owner create an existing bucket again.
const LEGACY_REGION: &str = "us-east-1";

/// Implements the [`S3`] trait on a [`Store`].
#[derive(Debug)]
pub struct Operations {
    store: Arc<Store>,
    parts: Parts,
    tags: BucketTags,
    /// Makes the precondition check and the write atomic.
    replacing: tokio::sync::Mutex<()>,
}

impl Operations {
    /// Serves the buckets of `store`.
    pub fn new(store: Arc<Store>) -> Self {
        Self {
            store,
            parts: Parts::default(),
            tags: BucketTags::default(),
            replacing: tokio::sync::Mutex::default(),
        }
    }

    /// The object's metadata, or `None` if it does not exist.
    async fn found(&self, bucket: &str, key: &str) -> S3Result<Option<ObjectInfo>> {
        match self.store.head(bucket, key).await {
            Ok(info) => Ok(Some(info)),
            Err(StoreError::NoSuchKey(_)) => Ok(None),
            Err(error) => Err(to_s3_error(error)),
        }
    }

    /// Completes an upload if its preconditions hold. Returns the ETag.
    async fn replace(
        &self,
        (bucket, key): (&str, &str),
        upload: Upload,
        name: impl FnOnce(Md5) -> String,
        (if_match, if_none_match): (Option<IfMatch>, Option<IfNoneMatch>),
    ) -> S3Result<String> {
        let _guard = self.replacing.lock().await;
        if if_match.is_some() || if_none_match.is_some() {
            let found = self.found(bucket, key).await?;
            let checked = check_write(found.as_ref(), if_match.as_ref(), if_none_match.as_ref());
            if let Err(error) = checked {
                upload.abort().await;
                return Err(error);
            }
        }
        let replaced = self.store.complete_upload(bucket, key, upload, name).await;
        replaced.map_err(to_s3_error)
    }

    async fn page(&self, bucket: &str, query: &ListQuery<'_>) -> S3Result<Page> {
        let objects = self.store.list(bucket, query.prefix).await;
        Ok(page(objects.map_err(to_s3_error)?, query))
    }
}

/// The request body as a stream, which is empty if there is no body.
fn bytes(
    body: Option<StreamingBlob>,
) -> impl Stream<Item = Result<axum::body::Bytes, s3s::StdError>> + Unpin {
    let chunks = futures::stream::iter(body).map(Ok::<_, s3s::StdError>);
    chunks.try_flatten()
}

/// Extracts the expected checksums of a PutObject or UploadPart request.
macro_rules! digests {
    ($input:ident, $trailers:ident) => {{
        let expected = Checksum {
            checksum_crc32: $input.checksum_crc32,
            checksum_crc32c: $input.checksum_crc32c,
            checksum_crc64nvme: $input.checksum_crc64nvme,
            checksum_sha1: $input.checksum_sha1,
            checksum_sha256: $input.checksum_sha256,
            ..Checksum::default()
        };
        let algorithm = $input.checksum_algorithm.as_ref();
        Digests::new($input.content_md5, algorithm, expected, $trailers)
    }};
}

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

/// The account that signed a request.
fn signer<T>(request: &S3Request<T>) -> Option<&str> {
    let signer = request.extensions.get::<Signer>();
    signer.map(|Signer(account)| account.as_str())
}

/// Whether the account owns the bucket. A bucket without a known owner belongs to every account.
fn is_owned_by(bucket: &crate::storage::store::Bucket, account: Option<&str>) -> bool {
    bucket.owner.is_none() || bucket.owner.as_deref() == account
}

#[async_trait]
impl S3 for Operations {
    async fn list_buckets(
        &self,
        request: S3Request<ListBucketsInput>,
    ) -> S3Result<S3Response<ListBucketsOutput>> {
        let bucket = |(name, known): (String, crate::storage::store::Bucket)| Bucket {
            name: Some(name),
            creation_date: Some(known.created.into()),
            ..Bucket::default()
        };
        let signer = signer(&request);
        let mut buckets = self.store.buckets();
        buckets.retain(|(_, known)| is_owned_by(known, signer));
        let buckets = buckets.into_iter().map(bucket).collect();
        Ok(S3Response::new(ListBucketsOutput {
            buckets: Some(buckets),
            ..Default::default()
        }))
    }

    async fn create_bucket(
        &self,
        request: S3Request<CreateBucketInput>,
    ) -> S3Result<S3Response<CreateBucketOutput>> {
        let name = &request.input.bucket;
        let signer = signer(&request);
        let region = request.extensions.get::<SignedRegion>();
        let allows_recreation = region.is_none_or(|SignedRegion(region)| region == LEGACY_REGION);
        match self.store.create_bucket(name, signer) {
            Err(StoreError::BucketExists(_)) => {
                let bucket = self.store.bucket(name).map_err(to_s3_error)?;
                if !is_owned_by(&bucket, signer) {
                    return Err(s3_error!(BucketAlreadyExists));
                }
                if !allows_recreation {
                    return Err(s3_error!(BucketAlreadyOwnedByYou));
                }
            }
            created => created.map_err(to_s3_error)?,
        }
        let location = Some(format!("/{name}"));
        Ok(S3Response::new(CreateBucketOutput { location }))
    }

    async fn head_bucket(
        &self,
        request: S3Request<HeadBucketInput>,
    ) -> S3Result<S3Response<HeadBucketOutput>> {
        self.store
            .bucket(&request.input.bucket)
            .map_err(to_s3_error)?;
        Ok(S3Response::new(HeadBucketOutput::default()))
    }

    async fn get_bucket_location(
        &self,
        request: S3Request<GetBucketLocationInput>,
    ) -> S3Result<S3Response<GetBucketLocationOutput>> {
        self.store
            .bucket(&request.input.bucket)
            .map_err(to_s3_error)?;
        Ok(S3Response::new(GetBucketLocationOutput::default()))
    }

    async fn delete_bucket(
        &self,
        request: S3Request<DeleteBucketInput>,
    ) -> S3Result<S3Response<DeleteBucketOutput>> {
        self.store
            .delete_bucket(&request.input.bucket)
            .await
            .map_err(to_s3_error)?;
        self.tags.remove(&request.input.bucket).await;
        Ok(S3Response::new(DeleteBucketOutput::default()))
    }

    async fn put_bucket_tagging(
        &self,
        request: S3Request<PutBucketTaggingInput>,
    ) -> S3Result<S3Response<PutBucketTaggingOutput>> {
        let input = request.input;
        self.store.bucket(&input.bucket).map_err(to_s3_error)?;
        self.tags
            .replace(input.bucket, input.tagging.tag_set)
            .await?;
        Ok(S3Response::new(PutBucketTaggingOutput::default()))
    }

    async fn get_bucket_tagging(
        &self,
        request: S3Request<GetBucketTaggingInput>,
    ) -> S3Result<S3Response<GetBucketTaggingOutput>> {
        let input = request.input;
        self.store.bucket(&input.bucket).map_err(to_s3_error)?;
        let tag_set = self.tags.get(&input.bucket).await?;
        Ok(S3Response::new(GetBucketTaggingOutput { tag_set }))
    }

    async fn delete_bucket_tagging(
        &self,
        request: S3Request<DeleteBucketTaggingInput>,
    ) -> S3Result<S3Response<DeleteBucketTaggingOutput>> {
        let input = request.input;
        self.store.bucket(&input.bucket).map_err(to_s3_error)?;
        self.tags.remove(&input.bucket).await;
        Ok(S3Response::new(DeleteBucketTaggingOutput::default()))
    }

    async fn put_object(
        &self,
        request: S3Request<PutObjectInput>,
    ) -> S3Result<S3Response<PutObjectOutput>> {
        let trailers = request.extensions.get::<Trailers>().cloned();
        let input = request.input;
        let (bucket, key) = (input.bucket, input.key);
        let digests = digests!(input, trailers)?;
        let mut body = bytes(input.body);
        let received = receive(&self.store, &bucket, &key, &mut body, digests).await?;
        let preconditions = (input.if_match, input.if_none_match);
        let etag = self
            .replace((&bucket, &key), received.upload, Md5::to_hex, preconditions)
            .await?;
        let checksum = received.checksum;
        Ok(S3Response::new(PutObjectOutput {
            e_tag: Some(ETag::Strong(etag)),
            checksum_crc32: checksum.checksum_crc32,
            checksum_crc32c: checksum.checksum_crc32c,
            checksum_crc64nvme: checksum.checksum_crc64nvme,
            checksum_sha1: checksum.checksum_sha1,
            checksum_sha256: checksum.checksum_sha256,
            ..Default::default()
        }))
    }

    async fn head_object(
        &self,
        request: S3Request<HeadObjectInput>,
    ) -> S3Result<S3Response<HeadObjectOutput>> {
        let input = request.input;
        let info = self.store.head(&input.bucket, &input.key).await;
        let info = info.map_err(to_s3_error)?;
        preconditions!(input).check_read(&info)?;
        Ok(S3Response::new(HeadObjectOutput {
            accept_ranges: Some("bytes".to_owned()),
            content_length: signed_size(info.size),
            e_tag: etag(&info),
            last_modified: Some(info.modified.into()),
            ..Default::default()
        }))
    }

    async fn get_object(
        &self,
        request: S3Request<GetObjectInput>,
    ) -> S3Result<S3Response<GetObjectOutput>> {
        let input = request.input;
        let (bucket, key, range) = (input.bucket, input.key, input.range);
        let info = self.store.head(&bucket, &key).await.map_err(to_s3_error)?;
        preconditions!(input).check_read(&info)?;
        let part = range.map(|range| range.check(info.size)).transpose()?;
        let range = part.clone().map(GetRange::Bounded);
        let (_, bytes) = self
            .store
            .get(&bucket, &key, range)
            .await
            .map_err(to_s3_error)?;
        let length = part
            .as_ref()
            .map_or(info.size, |part| part.end - part.start);
        let content_range = part.map(|part| {
            format!(
                "bytes {}-{}/{}",
                part.start,
                part.end.saturating_sub(1),
                info.size
            )
        });
        let status = content_range
            .is_some()
            .then_some(axum::http::StatusCode::PARTIAL_CONTENT);
        let body = s3s::Body::http_body_unsync(http_body_util::StreamBody::new(
            bytes.map_ok(hyper::body::Frame::data),
        ));
        let mut answer = S3Response::new(GetObjectOutput {
            accept_ranges: Some("bytes".to_owned()),
            body: Some(StreamingBlob::from(body)),
            content_length: signed_size(length),
            content_range,
            e_tag: etag(&info),
            last_modified: Some(info.modified.into()),
            ..Default::default()
        });
        answer.status = status;
        Ok(answer)
    }

    async fn delete_object(
        &self,
        request: S3Request<DeleteObjectInput>,
    ) -> S3Result<S3Response<DeleteObjectOutput>> {
        let DeleteObjectInput {
            bucket,
            key,
            if_match,
            ..
        } = request.input;
        let _guard = self.replacing.lock().await;
        if if_match.is_some() {
            let found = self.found(&bucket, &key).await?;
            check_write(found.as_ref(), if_match.as_ref(), None)?;
        }
        self.store
            .delete(&bucket, &key)
            .await
            .map_err(to_s3_error)?;
        Ok(S3Response::new(DeleteObjectOutput::default()))
    }

    async fn delete_objects(
        &self,
        request: S3Request<DeleteObjectsInput>,
    ) -> S3Result<S3Response<DeleteObjectsOutput>> {
        let DeleteObjectsInput { bucket, delete, .. } = request.input;
        let mut deleted = Vec::new();
        for object in delete.objects {
            self.store
                .delete(&bucket, &object.key)
                .await
                .map_err(to_s3_error)?;
            deleted.push(DeletedObject {
                key: Some(object.key),
                ..Default::default()
            });
        }
        let deleted = Some(deleted).filter(|_| delete.quiet != Some(true));
        Ok(S3Response::new(DeleteObjectsOutput {
            deleted,
            ..Default::default()
        }))
    }

    async fn list_objects(
        &self,
        request: S3Request<ListObjectsInput>,
    ) -> S3Result<S3Response<ListObjectsOutput>> {
        let page = self
            .page(&request.input.bucket, &convert::list_query(&request.input))
            .await?;
        Ok(S3Response::new(convert::list_output(request.input, page)))
    }

    async fn list_objects_v2(
        &self,
        request: S3Request<ListObjectsV2Input>,
    ) -> S3Result<S3Response<ListObjectsV2Output>> {
        let page = self
            .page(
                &request.input.bucket,
                &convert::list_query_v2(&request.input),
            )
            .await?;
        Ok(S3Response::new(convert::list_output_v2(
            request.input,
            page,
        )))
    }

    async fn create_multipart_upload(
        &self,
        request: S3Request<CreateMultipartUploadInput>,
    ) -> S3Result<S3Response<CreateMultipartUploadOutput>> {
        let CreateMultipartUploadInput { bucket, key, .. } = request.input;
        self.store.bucket(&bucket).map_err(to_s3_error)?;
        let upload_id = Some(self.parts.begin(&bucket, &key));
        let (bucket, key) = (Some(bucket), Some(key));
        Ok(S3Response::new(CreateMultipartUploadOutput {
            upload_id,
            bucket,
            key,
            ..Default::default()
        }))
    }

    async fn upload_part(
        &self,
        request: S3Request<UploadPartInput>,
    ) -> S3Result<S3Response<UploadPartOutput>> {
        let trailers = request.extensions.get::<Trailers>().cloned();
        let input = request.input;
        let digests = digests!(input, trailers)?;
        let upload = (&*input.bucket, &*input.key, &*input.upload_id);
        let body = bytes(input.body);
        let (md5, checksum) = self
            .parts
            .put(&self.store, upload, input.part_number, body, digests)
            .await?;
        Ok(S3Response::new(UploadPartOutput {
            e_tag: Some(ETag::Strong(md5.to_hex())),
            checksum_crc32: checksum.checksum_crc32,
            checksum_crc32c: checksum.checksum_crc32c,
            checksum_crc64nvme: checksum.checksum_crc64nvme,
            checksum_sha1: checksum.checksum_sha1,
            checksum_sha256: checksum.checksum_sha256,
            ..Default::default()
        }))
    }

    async fn complete_multipart_upload(
        &self,
        request: S3Request<CompleteMultipartUploadInput>,
    ) -> S3Result<S3Response<CompleteMultipartUploadOutput>> {
        let input = request.input;
        let (bucket, key, id) = (input.bucket, input.key, input.upload_id);
        let parts = input.multipart_upload.and_then(|upload| upload.parts);
        let parts = parts.unwrap_or_default();
        let assemble = self
            .parts
            .assemble(&self.store, (&bucket, &key, &id), &parts);
        let (whole, etag) = assemble.await?;
        let preconditions = (input.if_match, input.if_none_match);
        let etag = self
            .replace((&bucket, &key), whole, |_| etag, preconditions)
            .await?;
        self.parts.discard(&self.store, &id).await;
        Ok(S3Response::new(CompleteMultipartUploadOutput {
            bucket: Some(bucket),
            key: Some(key),
            e_tag: Some(ETag::Strong(etag)),
            ..Default::default()
        }))
    }

    async fn abort_multipart_upload(
        &self,
        request: S3Request<AbortMultipartUploadInput>,
    ) -> S3Result<S3Response<AbortMultipartUploadOutput>> {
        match self
            .parts
            .discard(&self.store, &request.input.upload_id)
            .await
        {
            true => Ok(S3Response::new(AbortMultipartUploadOutput::default())),
            false => Err(s3_error!(NoSuchUpload)),
        }
    }
}

//! S3 operations: buckets, objects, listings and multipart uploads.

use std::sync::Arc;

use async_trait::async_trait;
use futures::{Stream, StreamExt, TryStreamExt};
use lookback_formats::Md5;
use s3s::dto::*;
use s3s::{S3, S3Request, S3Response, S3Result, s3_error};

use super::attributes::Attributes;
use super::convert::{self, list_query, list_query_v2};
use super::copy::{copy_object, copy_part};
use super::digests::{Digests, Trailers};
use super::listing::{ListQuery, Page, page};
use super::objects::Objects;
use super::parts::{MultipartUploads, receive};
use super::request::{SignedRegion, Signer};
use super::settings::{BucketSettings, Settings};
use super::tags::{self, BUCKET_TAGS_MAX, OBJECT_TAGS_MAX, Tags};
use crate::storage::{Store, StoreError};

/// S3's default region, and the only one in which it lets an owner create an existing bucket again.
const US_EAST_1: &str = "us-east-1";

/// Implements the [`S3`] trait on a [`Store`].
#[derive(Debug)]
pub struct Operations {
    store: Arc<Store>,
    uploads: MultipartUploads,
    settings: Arc<BucketSettings>,
    objects: Objects,
}

impl Operations {
    /// Serves the buckets of `store`.
    pub fn new(store: Arc<Store>, settings: Arc<BucketSettings>) -> Self {
        Self { objects: Objects::new(Arc::clone(&store)), store, uploads: MultipartUploads::default(), settings }
    }

    async fn page(&self, bucket: &str, query: ListQuery<'_>) -> S3Result<Page> {
        Ok(page(&self.store, bucket, &query).await?)
    }
}

/// The request body as a stream, which is empty if there is no body.
fn body_stream(body: Option<StreamingBlob>) -> impl Stream<Item = Result<axum::body::Bytes, s3s::StdError>> + Unpin {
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

/// The account that signed a request.
fn signer<T>(request: &S3Request<T>) -> Option<&str> {
    let signer = request.extensions.get::<Signer>();
    signer.map(|Signer(account)| account.as_str())
}

/// Whether the headers of a request give anybody but the owner access to a bucket.
fn grants_access<T>(request: &S3Request<T>) -> bool {
    request.headers.iter().any(|(name, value)| {
        name.as_str().starts_with("x-amz-grant-") || (name == "x-amz-acl" && value != BucketCannedACL::PRIVATE)
    })
}

/// Whether the account owns the bucket. A bucket without a known owner belongs to every account.
fn is_owned_by(bucket: &crate::storage::store::Bucket, account: Option<&str>) -> bool {
    bucket.owner.is_none() || bucket.owner.as_deref() == account
}

#[async_trait]
impl S3 for Operations {
    async fn list_buckets(&self, request: S3Request<ListBucketsInput>) -> S3Result<S3Response<ListBucketsOutput>> {
        let signer = signer(&request);
        let input = &request.input;
        let first = input.prefix.as_deref().max(input.continuation_token.as_deref());
        let stored = self.store.buckets_starting_at(first.unwrap_or_default());
        let owned = stored.filter(|(_, stored)| is_owned_by(stored, signer));
        let bucket = |(name, stored): (String, crate::storage::store::Bucket)| Bucket {
            bucket_region: self.settings.with(&name, |it| it.region().to_owned()).ok(),
            bucket_arn: None,
            name: Some(name),
            creation_date: Some(stored.created.into()),
        };
        let page = convert::page_of_buckets(input, owned.map(bucket));
        Ok(S3Response::new(page))
    }

    async fn create_bucket(&self, request: S3Request<CreateBucketInput>) -> S3Result<S3Response<CreateBucketOutput>> {
        if request.input.object_lock_enabled_for_bucket == Some(true) {
            return Err(s3_error!(NotImplemented, "Lookback does not serve Object Lock: create the bucket without it"));
        }
        let name = &request.input.bucket;
        let signer = signer(&request);
        let region = request.extensions.get::<SignedRegion>();
        let allows_recreation = region.is_none_or(|SignedRegion(region)| region == US_EAST_1);
        match self.store.create_bucket(name, signer) {
            Err(StoreError::BucketExists(_)) => {
                let bucket = self.store.bucket(name)?;
                if !is_owned_by(&bucket, signer) {
                    return Err(s3_error!(BucketAlreadyExists));
                }
                if !allows_recreation {
                    return Err(s3_error!(BucketAlreadyOwnedByYou));
                }
            }
            created => {
                created?;
                let initial = request.extensions.get::<Settings>().cloned();
                self.settings.with(name, |settings| {
                    *settings = initial.unwrap_or_default();
                    settings.has_acl = grants_access(&request);
                })?;
            }
        }
        let location = Some(format!("/{name}"));
        Ok(S3Response::new(CreateBucketOutput { location, bucket_arn: None }))
    }

    async fn head_bucket(&self, request: S3Request<HeadBucketInput>) -> S3Result<S3Response<HeadBucketOutput>> {
        let region = self.settings.with(&request.input.bucket, |settings| settings.region.clone())?;
        Ok(S3Response::new(HeadBucketOutput {
            bucket_region: region.or_else(|| Some(US_EAST_1.to_owned())),
            ..Default::default()
        }))
    }

    async fn get_bucket_location(
        &self,
        request: S3Request<GetBucketLocationInput>,
    ) -> S3Result<S3Response<GetBucketLocationOutput>> {
        let region = self.settings.with(&request.input.bucket, |settings| settings.region.clone())?;
        Ok(S3Response::new(GetBucketLocationOutput { location_constraint: region.map(Into::into) }))
    }

    async fn get_bucket_acl(&self, request: S3Request<GetBucketAclInput>) -> S3Result<S3Response<GetBucketAclOutput>> {
        let bucket = self.store.bucket(&request.input.bucket)?;
        if self.settings.with(&request.input.bucket, |it| it.has_acl)? {
            return Err(convert::not_implemented("Lookback does not keep the ACL that this bucket was given"));
        }
        let owner = bucket.owner.as_deref().or(signer(&request));
        Ok(S3Response::new(convert::private_acl(owner.unwrap_or_default())))
    }

    async fn put_bucket_acl(&self, request: S3Request<PutBucketAclInput>) -> S3Result<S3Response<PutBucketAclOutput>> {
        let has_acl = grants_access(&request) || request.input.acl.is_none();
        let bucket = &request.input.bucket;
        self.settings.with(bucket, |it| it.has_acl = has_acl)?;
        if has_acl {
            self.store.note_unenforced(bucket, "acl", "it is not kept, and GetBucketAcl is refused");
        }
        Ok(S3Response::new(PutBucketAclOutput::default()))
    }

    async fn delete_bucket(&self, request: S3Request<DeleteBucketInput>) -> S3Result<S3Response<DeleteBucketOutput>> {
        self.store.delete_bucket(&request.input.bucket).await?;
        self.settings.remove(&request.input.bucket);
        Ok(S3Response::new(DeleteBucketOutput::default()))
    }

    async fn put_bucket_tagging(
        &self,
        request: S3Request<PutBucketTaggingInput>,
    ) -> S3Result<S3Response<PutBucketTaggingOutput>> {
        let input = request.input;
        let tags = tags::validate(input.tagging.tag_set, BUCKET_TAGS_MAX)?;
        self.settings.with(&input.bucket, |settings| settings.tags = tags)?;
        Ok(S3Response::new(PutBucketTaggingOutput::default()))
    }

    async fn get_bucket_tagging(
        &self,
        request: S3Request<GetBucketTaggingInput>,
    ) -> S3Result<S3Response<GetBucketTaggingOutput>> {
        let tags = self.settings.with(&request.input.bucket, |settings| settings.tags.clone())?;
        if tags.is_empty() {
            return Err(s3_error!(NoSuchTagSet, "The TagSet does not exist"));
        }
        let tag_set = tags::tag_set(tags);
        Ok(S3Response::new(GetBucketTaggingOutput { tag_set }))
    }

    async fn delete_bucket_tagging(
        &self,
        request: S3Request<DeleteBucketTaggingInput>,
    ) -> S3Result<S3Response<DeleteBucketTaggingOutput>> {
        self.settings.with(&request.input.bucket, |settings| settings.tags.clear())?;
        Ok(S3Response::new(DeleteBucketTaggingOutput::default()))
    }

    async fn put_object(&self, request: S3Request<PutObjectInput>) -> S3Result<S3Response<PutObjectOutput>> {
        let attributes = Attributes::from_request(&request)?;
        let trailers = request.extensions.get::<Trailers>().cloned();
        let input = request.input;
        let (bucket, key) = (input.bucket, input.key);
        let digests = digests!(input, trailers)?;
        let mut body = body_stream(input.body);
        let received = receive(&self.store, &bucket, &key, &mut body, digests).await?;
        let preconditions = (input.if_match, input.if_none_match);
        let etag =
            self.objects.replace((&bucket, &key), received.upload, Md5::to_hex, &attributes, preconditions).await?;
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

    async fn head_object(&self, request: S3Request<HeadObjectInput>) -> S3Result<S3Response<HeadObjectOutput>> {
        self.objects.head_object(request).await
    }

    async fn get_object(&self, request: S3Request<GetObjectInput>) -> S3Result<S3Response<GetObjectOutput>> {
        self.objects.get_object(request).await
    }

    async fn delete_object(&self, request: S3Request<DeleteObjectInput>) -> S3Result<S3Response<DeleteObjectOutput>> {
        let input = request.input;
        let (object, names_version) = ((&*input.bucket, &*input.key), input.version_id.is_some());
        self.objects.delete(object, names_version, input.if_match).await?;
        Ok(S3Response::new(DeleteObjectOutput::default()))
    }

    async fn delete_objects(
        &self,
        request: S3Request<DeleteObjectsInput>,
    ) -> S3Result<S3Response<DeleteObjectsOutput>> {
        self.objects.delete_objects(request).await
    }

    async fn copy_object(&self, request: S3Request<CopyObjectInput>) -> S3Result<S3Response<CopyObjectOutput>> {
        copy_object(&self.objects, request).await.map(S3Response::new)
    }

    async fn upload_part_copy(
        &self,
        request: S3Request<UploadPartCopyInput>,
    ) -> S3Result<S3Response<UploadPartCopyOutput>> {
        copy_part(&self.objects, &self.uploads, request.input).await.map(S3Response::new)
    }

    async fn get_object_tagging(
        &self,
        request: S3Request<GetObjectTaggingInput>,
    ) -> S3Result<S3Response<GetObjectTaggingOutput>> {
        let input = request.input;
        let attributes = self.objects.attributes(&input.bucket, &input.key).await?;
        Ok(S3Response::new(GetObjectTaggingOutput { tag_set: tags::tag_set(attributes.tags), version_id: None }))
    }

    async fn put_object_tagging(
        &self,
        request: S3Request<PutObjectTaggingInput>,
    ) -> S3Result<S3Response<PutObjectTaggingOutput>> {
        let input = request.input;
        let tags = tags::validate(input.tagging.tag_set, OBJECT_TAGS_MAX)?;
        self.objects.set_tags(&input.bucket, &input.key, tags).await?;
        Ok(S3Response::new(PutObjectTaggingOutput::default()))
    }

    async fn delete_object_tagging(
        &self,
        request: S3Request<DeleteObjectTaggingInput>,
    ) -> S3Result<S3Response<DeleteObjectTaggingOutput>> {
        let input = request.input;
        self.objects.set_tags(&input.bucket, &input.key, Tags::new()).await?;
        Ok(S3Response::new(DeleteObjectTaggingOutput::default()))
    }

    async fn list_object_versions(
        &self,
        request: S3Request<ListObjectVersionsInput>,
    ) -> S3Result<S3Response<ListObjectVersionsOutput>> {
        let input = convert::unversioned_input(request.input);
        let page = self.page(&input.bucket, list_query(&input)).await?;
        let output = convert::list_output(input, page);
        Ok(S3Response::new(convert::versioned_output(output)))
    }

    async fn list_objects(&self, request: S3Request<ListObjectsInput>) -> S3Result<S3Response<ListObjectsOutput>> {
        let input = request.input;
        let page = self.page(&input.bucket, list_query(&input)).await?;
        Ok(S3Response::new(convert::list_output(input, page)))
    }

    async fn list_objects_v2(
        &self,
        request: S3Request<ListObjectsV2Input>,
    ) -> S3Result<S3Response<ListObjectsV2Output>> {
        let input = request.input;
        let page = self.page(&input.bucket, list_query_v2(&input)).await?;
        Ok(S3Response::new(convert::list_output_v2(input, page)))
    }

    async fn create_multipart_upload(
        &self,
        request: S3Request<CreateMultipartUploadInput>,
    ) -> S3Result<S3Response<CreateMultipartUploadOutput>> {
        let attributes = Attributes::from_request(&request)?;
        let CreateMultipartUploadInput { bucket, key, .. } = request.input;
        self.store.bucket(&bucket)?;
        let upload_id = Some(self.uploads.begin(&bucket, &key, attributes));
        let (bucket, key) = (Some(bucket), Some(key));
        Ok(S3Response::new(CreateMultipartUploadOutput { upload_id, bucket, key, ..Default::default() }))
    }

    async fn upload_part(&self, request: S3Request<UploadPartInput>) -> S3Result<S3Response<UploadPartOutput>> {
        let trailers = request.extensions.get::<Trailers>().cloned();
        let input = request.input;
        let digests = digests!(input, trailers)?;
        let upload = (&*input.bucket, &*input.key, &*input.upload_id);
        let body = body_stream(input.body);
        let (md5, checksum) = self.uploads.put(&self.store, upload, input.part_number, body, digests).await?;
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
        let assemble = self.uploads.assemble(&self.store, (&bucket, &key, &id), &parts);
        let (assembled, etag, attributes) = assemble.await?;
        let preconditions = (input.if_match, input.if_none_match);
        let etag = self.objects.replace((&bucket, &key), assembled, |_| etag, &attributes, preconditions).await?;
        self.uploads.discard(&self.store, &id).await;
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
        match self.uploads.discard(&self.store, &request.input.upload_id).await {
            true => Ok(S3Response::new(AbortMultipartUploadOutput::default())),
            false => Err(s3_error!(NoSuchUpload)),
        }
    }
}

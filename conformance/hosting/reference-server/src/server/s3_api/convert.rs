//! Converts storage errors, objects and listings to and from S3's types.

use s3s::dto::*;
use s3s::{S3Error, S3ErrorCode};

use super::listing::{ListQuery, PAGE_MAX, Page};
use crate::storage::keys::percent_encoded;
use crate::storage::{ObjectInfo, StoreError};

impl From<StoreError> for S3Error {
    fn from(error: StoreError) -> Self {
        let code = match error {
            StoreError::NoSuchBucket(_) => S3ErrorCode::NoSuchBucket,
            StoreError::NoSuchKey(_) => S3ErrorCode::NoSuchKey,
            StoreError::BucketExists(_) => S3ErrorCode::BucketAlreadyOwnedByYou,
            StoreError::BucketNotEmpty(_) => S3ErrorCode::BucketNotEmpty,
            StoreError::Denied(_) => S3ErrorCode::AccessDenied,
            StoreError::Broken(_) => S3ErrorCode::InternalError,
        };
        Self::with_message(code, error.to_string())
    }
}

/// Refuses a request that would get a wrong answer here.
pub fn not_implemented(why: &str) -> S3Error {
    let advice = "Skip this call in tests, or keep the buckets in another S3 emulator: lookback serve --s3 URL";
    S3Error::with_message(S3ErrorCode::NotImplemented, format!("{why}. {advice}"))
}

/// The object's ETag.
pub fn etag(info: &ObjectInfo) -> Option<ETag> {
    Some(ETag::Strong(info.etag.clone()))
}

/// A size as the signed integer that S3 uses.
pub fn signed_size(size: u64) -> Option<i64> {
    i64::try_from(size).ok()
}

fn object(info: ObjectInfo) -> Object {
    Object {
        e_tag: etag(&info),
        key: Some(info.key),
        last_modified: Some(info.modified.into()),
        size: signed_size(info.size),
        storage_class: Some(ObjectStorageClass::from_static(ObjectStorageClass::STANDARD)),
        ..Object::default()
    }
}

fn common_prefixes(prefixes: Vec<String>) -> Option<Vec<CommonPrefix>> {
    let prefix = |prefix| CommonPrefix { prefix: Some(prefix) };
    Some(prefixes.into_iter().map(prefix).collect())
}

/// Percent-encodes a key if the client requested `encoding-type=url`.
fn encode_key(encoding: Option<&EncodingType>, key: String) -> String {
    match encoding.map(EncodingType::as_str) {
        Some(EncodingType::URL) => percent_encoded(&key),
        _ => key,
    }
}

/// The parameters of a ListObjects request.
pub fn list_query(input: &ListObjectsInput) -> ListQuery<'_> {
    ListQuery {
        prefix: input.prefix.as_deref().unwrap_or_default(),
        delimiter: input.delimiter.as_deref(),
        after: input.marker.as_deref(),
        max_keys: input.max_keys,
    }
}

/// The parameters of a ListObjectsV2 request.
pub fn list_query_v2(input: &ListObjectsV2Input) -> ListQuery<'_> {
    let token = input.continuation_token.as_deref();
    ListQuery {
        prefix: input.prefix.as_deref().unwrap_or_default(),
        delimiter: input.delimiter.as_deref(),
        after: token.or(input.start_after.as_deref()),
        max_keys: input.max_keys,
    }
}

fn take_contents(page: &mut Page, encoding: Option<&EncodingType>) -> Option<Vec<Object>> {
    let objects = std::mem::take(&mut page.objects).into_iter().map(object);
    let objects = objects
        .map(|object_entry| Object { key: object_entry.key.map(|key| encode_key(encoding, key)), ..object_entry });
    Some(objects.collect())
}

fn max_keys_or_default(requested: Option<i32>) -> Option<i32> {
    requested.or(i32::try_from(PAGE_MAX).ok())
}

/// The ListObjects response for a page.
pub fn list_output(input: ListObjectsInput, mut page: Page) -> ListObjectsOutput {
    let encoding = input.encoding_type;
    let encode = |key: String| encode_key(encoding.as_ref(), key);
    ListObjectsOutput {
        name: Some(input.bucket),
        contents: take_contents(&mut page, encoding.as_ref()),
        common_prefixes: common_prefixes(page.prefixes.into_iter().map(encode).collect()),
        is_truncated: Some(page.next.is_some()),
        next_marker: page.next.map(encode),
        prefix: input.prefix.map(encode),
        delimiter: input.delimiter,
        marker: input.marker.map(encode),
        max_keys: max_keys_or_default(input.max_keys),
        encoding_type: encoding.clone(),
        ..Default::default()
    }
}

/// The ListObjectsV2 response for a page.
pub fn list_output_v2(input: ListObjectsV2Input, mut page: Page) -> ListObjectsV2Output {
    let encoding = input.encoding_type;
    let encode = |key: String| encode_key(encoding.as_ref(), key);
    let key_count = i32::try_from(page.objects.len() + page.prefixes.len()).ok();
    ListObjectsV2Output {
        name: Some(input.bucket),
        contents: take_contents(&mut page, encoding.as_ref()),
        common_prefixes: common_prefixes(page.prefixes.into_iter().map(encode).collect()),
        is_truncated: Some(page.next.is_some()),
        next_continuation_token: page.next,
        continuation_token: input.continuation_token,
        start_after: input.start_after.map(encode),
        prefix: input.prefix.map(encode),
        delimiter: input.delimiter,
        key_count,
        max_keys: max_keys_or_default(input.max_keys),
        encoding_type: encoding.clone(),
        ..Default::default()
    }
}

/// The ListBuckets response, from the caller's buckets in the order of their names, none of them before the prefix. It
/// reads no further than the first bucket of the next page.
pub fn page_of_buckets(input: &ListBucketsInput, from_prefix: impl Iterator<Item = Bucket>) -> ListBucketsOutput {
    let prefix = input.prefix.as_deref().unwrap_or_default();
    let mut selected = from_prefix
        .take_while(|it| it.name.as_ref().is_some_and(|it| it.starts_with(prefix)))
        .filter(|it| it.name > input.continuation_token)
        .filter(|it| input.bucket_region.is_none() || it.bucket_region == input.bucket_region);
    let page_size = input.max_buckets.and_then(|it| usize::try_from(it).ok());
    let page_size = page_size.map_or(usize::MAX, |it| it.max(1));
    let buckets = Vec::from_iter(selected.by_ref().take(page_size));
    let is_truncated = buckets.len() == page_size && selected.next().is_some();
    let last = buckets.last().filter(|_| is_truncated);
    ListBucketsOutput {
        continuation_token: last.and_then(|it| it.name.clone()),
        buckets: Some(buckets),
        prefix: input.prefix.clone(),
        owner: None,
    }
}

/// The version id of every object in a bucket without versioning.
pub const NULL_VERSION_ID: &str = "null";

/// The ListObjects request that lists the same keys.
pub fn unversioned_input(input: ListObjectVersionsInput) -> ListObjectsInput {
    ListObjectsInput {
        bucket: input.bucket,
        delimiter: input.delimiter,
        encoding_type: input.encoding_type,
        marker: input.key_marker,
        max_keys: input.max_keys,
        prefix: input.prefix,
        ..Default::default()
    }
}

/// The ListObjectVersions response with one version for each object.
pub fn versioned_output(output: ListObjectsOutput) -> ListObjectVersionsOutput {
    let version = |object: Object| ObjectVersion {
        e_tag: object.e_tag,
        is_latest: Some(true),
        key: object.key,
        last_modified: object.last_modified,
        size: object.size,
        storage_class: Some(ObjectVersionStorageClass::from_static(ObjectVersionStorageClass::STANDARD)),
        version_id: Some(NULL_VERSION_ID.to_owned()),
        ..Default::default()
    };
    ListObjectVersionsOutput {
        common_prefixes: output.common_prefixes,
        delimiter: output.delimiter,
        encoding_type: output.encoding_type,
        is_truncated: output.is_truncated,
        key_marker: output.marker,
        max_keys: output.max_keys,
        name: output.name,
        next_version_id_marker: output.next_marker.as_ref().map(|_| NULL_VERSION_ID.to_owned()),
        next_key_marker: output.next_marker,
        prefix: output.prefix,
        versions: Some(output.contents.into_iter().flatten().map(version).collect()),
        ..Default::default()
    }
}

/// The ACL that gives full control to the owner alone.
pub fn private_acl(account: &str) -> GetBucketAclOutput {
    // A canonical user id has 64 hexadecimal digits.
    let id = Some(format!("{account:0>64}"));
    let grantee = Grantee {
        id: id.clone(),
        type_: Type::from_static(Type::CANONICAL_USER),
        display_name: None,
        email_address: None,
        uri: None,
    };
    GetBucketAclOutput {
        grants: Some(vec![Grant {
            grantee: Some(grantee),
            permission: Some(Permission::from_static(Permission::FULL_CONTROL)),
        }]),
        owner: Some(Owner { id, display_name: None }),
    }
}

//! CopyObject, and UploadPartCopy, which the SDKs use for large objects.

use lookback_formats::Md5;
use object_store::GetRange;
use s3s::dto::*;
use s3s::{S3Request, S3Result, s3_error};

use super::attributes::Attributes;
use super::conditions::{self, ReadPreconditions};
use super::digests::Digests;
use super::objects::{Objects, as_body};
use super::parts::{MultipartUploads, receive};
use crate::storage::store::Bytestream;

/// Extracts the preconditions on the source object.
macro_rules! source_preconditions {
    ($input:ident) => {
        ReadPreconditions {
            if_match: $input.copy_source_if_match,
            if_none_match: $input.copy_source_if_none_match,
            if_modified_since: $input.copy_source_if_modified_since,
            if_unmodified_since: $input.copy_source_if_unmodified_since,
        }
    };
}

pub async fn copy_object(objects: &Objects, request: S3Request<CopyObjectInput>) -> S3Result<CopyObjectOutput> {
    let requested = Attributes::from_request(&request)?;
    // `s3s` does not parse the preconditions on the destination.
    let parse_condition = |name: &str| {
        let parsed = request.headers.get(name).map(|value| ETagCondition::parse_http_header(value.as_bytes()));
        parsed.transpose().map_err(|_| s3_error!(InvalidArgument, "{} is not an ETag", name))
    };
    let preconditions = (parse_condition("if-match")?, parse_condition("if-none-match")?);
    let input = request.input;
    let (source, destination) = (source_bucket_and_key(&input.copy_source)?, (&*input.bucket, &*input.key));
    let (content, mut attributes) = open_source(objects, source, source_preconditions!(input), None).await?;
    attributes.check_readable(input.copy_source_sse_customer_key_md5.as_deref())?;
    attributes.protection = requested.protection;
    attributes.encryption = requested.encryption;
    if is_replace_directive(input.metadata_directive.as_ref().map(MetadataDirective::as_str))? {
        attributes.headers = requested.headers;
    } else if source == destination && input.storage_class.is_none() && input.server_side_encryption.is_none() {
        return Err(s3_error!(InvalidRequest, "Copying an object to itself needs MetadataDirective REPLACE"));
    }
    if is_replace_directive(input.tagging_directive.as_ref().map(TaggingDirective::as_str))? {
        attributes.tags = requested.tags;
    }
    // A copy has no checksums to verify.
    let digests = Digests::new(None, None, Checksum::default(), None)?;
    let received = receive(&objects.store, &input.bucket, &input.key, &mut as_body(content), digests).await?;
    let etag = objects.replace(destination, received.upload, Md5::to_hex, &attributes, preconditions).await?;
    Ok(CopyObjectOutput {
        copy_object_result: Some(CopyObjectResult {
            e_tag: Some(ETag::Strong(etag)),
            last_modified: Some(objects.store.now().into()),
            ..Default::default()
        }),
        ..Default::default()
    })
}

pub async fn copy_part(
    objects: &Objects,
    uploads: &MultipartUploads,
    input: UploadPartCopyInput,
) -> S3Result<UploadPartCopyOutput> {
    let source = source_bucket_and_key(&input.copy_source)?;
    let (content, attributes) =
        open_source(objects, source, source_preconditions!(input), input.copy_source_range).await?;
    attributes.check_readable(input.copy_source_sse_customer_key_md5.as_deref())?;
    let upload = (&*input.bucket, &*input.key, &*input.upload_id);
    // A copy has no checksums to verify.
    let digests = Digests::new(None, None, Checksum::default(), None)?;
    let (md5, _) = uploads.put(&objects.store, upload, input.part_number, as_body(content), digests).await?;
    Ok(UploadPartCopyOutput {
        copy_part_result: Some(CopyPartResult {
            e_tag: Some(ETag::Strong(md5.to_hex())),
            last_modified: Some(objects.store.now().into()),
            ..Default::default()
        }),
        ..Default::default()
    })
}

fn is_replace_directive(directive: Option<&str>) -> S3Result<bool> {
    match directive {
        None | Some("COPY") => Ok(false),
        Some("REPLACE") => Ok(true),
        Some(_) => Err(s3_error!(InvalidArgument, "A directive is COPY or REPLACE")),
    }
}

fn source_bucket_and_key(source: &CopySource) -> S3Result<(&str, &str)> {
    let CopySource::Bucket { bucket, key, .. } = source else {
        return Err(s3_error!(NotImplemented, "Lookback has no access points: give CopySource as BUCKET/KEY"));
    };
    Ok((&**bucket, &**key))
}

/// Checks the preconditions on the source object, and returns its content (or a range of it) and its attributes.
async fn open_source(
    objects: &Objects,
    (bucket, key): (&str, &str),
    preconditions: ReadPreconditions,
    range: Option<String>,
) -> S3Result<(Bytestream, Attributes)> {
    let info = objects.store.head(bucket, key).await?;
    // A copy has no "not modified" response.
    preconditions.check_read(&info).map_err(|_| conditions::precondition_failed())?;
    let range = range.map(|text| match Range::parse(&text) {
        Ok(Range::Int { first, last: Some(last) }) if last < info.size => Ok(GetRange::Bounded(first..last + 1)),
        _ => Err(s3_error!(
            InvalidArgument,
            "The range must be bytes=FIRST-LAST within the source's {} bytes",
            info.size
        )),
    });
    let (_, content) = objects.store.get(bucket, key, range.transpose()?).await?;
    Ok((content, objects.attributes(bucket, key).await?))
}

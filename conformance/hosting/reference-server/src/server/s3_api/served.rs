//! The S3 operations that are served, each with all the parameters and headers that it understands.
//!
//! S3 tells operations apart by a parameter or a header, and keeps adding them. `PUT /bucket/key?annotation` would
//! otherwise be taken for PutObject. So a request with anything that is not declared here is refused.

use axum::http::request::Parts;

use super::request::query;
use super::route::Resource::{self, Bucket, Object, Service};
use super::settings::Subresource;

/// Names of headers or parameters. `NAME=VALUE` allows only that value, and `PREFIX*` any ending.
type Names = &'static [&'static str];

const COPY_SOURCE: &str = "x-amz-copy-source";

/// Headers that every operation takes: those of signing, of the client, and checksums of the body.
const COMMON: Names = &[
    "x-amz-api-version",
    "x-amz-checksum-algorithm",
    "x-amz-checksum-crc32",
    "x-amz-checksum-crc32c",
    "x-amz-checksum-crc64nvme",
    "x-amz-checksum-mode",
    "x-amz-checksum-sha1",
    "x-amz-checksum-sha256",
    "x-amz-checksum-type",
    "x-amz-content-sha256",
    "x-amz-date",
    "x-amz-decoded-content-length",
    "x-amz-expected-bucket-owner",
    "x-amz-region-set",
    "x-amz-request-payer",
    "x-amz-sdk-checksum-algorithm",
    "x-amz-te",
    "x-amz-trailer",
    "x-amz-user-agent",
    "content-md5",
    "content-type",
];
const ACL: Names = &["x-amz-acl", "x-amz-grant-*"];
const CUSTOMER_KEY: Names = &["x-amz-server-side-encryption-customer-*"];
/// What describes a new object. `Attributes` rejects a lock with S3's own error.
const ATTRIBUTES: Names = &[
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "expires",
    "x-amz-meta-*",
    "x-amz-object-lock-*",
    "x-amz-server-side-encryption",
    "x-amz-server-side-encryption-aws-kms-key-id",
    "x-amz-server-side-encryption-bucket-key-enabled",
    "x-amz-server-side-encryption-context",
    "x-amz-storage-class",
    "x-amz-tagging",
];
const IF_ETAG: Names = &["if-match", "if-none-match"];
const IF_TIME: Names = &["if-modified-since", "if-unmodified-since"];
const SOURCE: Names = &[
    COPY_SOURCE,
    "x-amz-copy-source-if-match",
    "x-amz-copy-source-if-modified-since",
    "x-amz-copy-source-if-none-match",
    "x-amz-copy-source-if-unmodified-since",
    "x-amz-copy-source-server-side-encryption-customer-*",
    "x-amz-source-expected-bucket-owner",
];
/// No object has annotations, so either directive about them is obeyed.
const DIRECTIVES: Names = &["x-amz-metadata-directive", "x-amz-object-annotation-directive", "x-amz-tagging-directive"];
/// These only permit something.
const DELETION: Names = &["x-amz-bypass-governance-retention", "x-amz-mfa"];
/// No object is ever restored from an archive, so none has the attribute that this asks for.
const LISTING: Names = &["x-amz-optional-object-attributes=RestoreStatus"];
const OF_SETTINGS: Names = &[
    "x-amz-bucket-object-lock-token",
    "x-amz-confirm-remove-self-bucket-access",
    "x-amz-mfa",
    "x-amz-skip-destination-validation",
    "x-amz-transition-default-minimum-object-size",
];
/// Every object is read as one of a single part.
const READ: Names = &[
    "partNumber=1",
    "response-cache-control",
    "response-content-disposition",
    "response-content-encoding",
    "response-content-language",
    "response-content-type",
    "response-expires",
    "versionId",
];

pub struct Served {
    pub name: &'static str,
    method: &'static str,
    resource: Resource,
    required_parameters: Names,
    optional_parameters: Names,
    headers: &'static [Names],
}

const fn served(
    name: &'static str,
    (method, resource): (&'static str, Resource),
    required_parameters: Names,
    optional_parameters: Names,
    headers: &'static [Names],
) -> Served {
    Served { name, method, resource, required_parameters, optional_parameters, headers }
}

/// All but the [`Subresource`]s.
#[rustfmt::skip]
const OPERATIONS: &[Served] = &[
    served("ListBuckets", ("GET", Service), &[], &["bucket-region", "continuation-token", "max-buckets", "prefix"], &[]),
    served("CreateBucket", ("PUT", Bucket), &[], &[], &[ACL, &["x-amz-bucket-object-lock-enabled", "x-amz-object-ownership"]]),
    served("HeadBucket", ("HEAD", Bucket), &[], &[], &[]),
    served("DeleteBucket", ("DELETE", Bucket), &[], &[], &[]),
    served("GetBucketLocation", ("GET", Bucket), &["location"], &[], &[]),
    served("GetBucketAcl", ("GET", Bucket), &["acl"], &[], &[]),
    served("PutBucketAcl", ("PUT", Bucket), &["acl"], &[], &[ACL]),
    served("GetBucketTagging", ("GET", Bucket), &["tagging"], &[], &[]),
    served("PutBucketTagging", ("PUT", Bucket), &["tagging"], &[], &[]),
    served("DeleteBucketTagging", ("DELETE", Bucket), &["tagging"], &[], &[]),
    served("ListObjects", ("GET", Bucket), &[], &["delimiter", "encoding-type", "marker", "max-keys", "prefix"], &[LISTING]),
    served("ListObjectsV2", ("GET", Bucket), &["list-type=2"],
        &["continuation-token", "delimiter", "encoding-type", "fetch-owner", "max-keys", "prefix", "start-after"], &[LISTING]),
    served("ListObjectVersions", ("GET", Bucket), &["versions"],
        &["delimiter", "encoding-type", "key-marker", "max-keys", "prefix", "version-id-marker"], &[LISTING]),
    served("DeleteObjects", ("POST", Bucket), &["delete"], &[], &[DELETION]),
    served("GetObject", ("GET", Object), &[], READ, &[CUSTOMER_KEY, IF_ETAG, IF_TIME, &["range"]]),
    served("HeadObject", ("HEAD", Object), &[], READ, &[CUSTOMER_KEY, IF_ETAG, IF_TIME, &["range"]]),
    served("PutObject", ("PUT", Object), &[], &[], &[ACL, ATTRIBUTES, CUSTOMER_KEY, IF_ETAG]),
    served("CopyObject", ("PUT", Object), &[], &[], &[SOURCE, DIRECTIVES, ACL, ATTRIBUTES, CUSTOMER_KEY, IF_ETAG]),
    served("DeleteObject", ("DELETE", Object), &[], &["versionId"], &[DELETION, &["if-match"]]),
    served("GetObjectTagging", ("GET", Object), &["tagging"], &["versionId"], &[]),
    served("PutObjectTagging", ("PUT", Object), &["tagging"], &["versionId"], &[]),
    served("DeleteObjectTagging", ("DELETE", Object), &["tagging"], &["versionId"], &[]),
    served("CreateMultipartUpload", ("POST", Object), &["uploads"], &[], &[ACL, ATTRIBUTES, CUSTOMER_KEY]),
    served("UploadPart", ("PUT", Object), &["partNumber", "uploadId"], &[], &[CUSTOMER_KEY]),
    served("UploadPartCopy", ("PUT", Object), &["partNumber", "uploadId"], &[], &[SOURCE, CUSTOMER_KEY, &["x-amz-copy-source-range"]]),
    served("CompleteMultipartUpload", ("POST", Object), &["uploadId"], &[], &[CUSTOMER_KEY, IF_ETAG, &["x-amz-mp-object-size"]]),
    served("AbortMultipartUpload", ("DELETE", Object), &["uploadId"], &[], &[]),
];

fn allows(names: &[&str], name: &str, value: &str) -> bool {
    names.iter().any(|declared| match declared.split_once('=') {
        Some(pair) => pair == (name, value),
        None => (declared.strip_suffix('*')).map_or(*declared == name, |it| name.starts_with(it)),
    })
}

/// Other headers belong to HTTP, to proxies or to tracing.
fn may_change_meaning(header: &str) -> bool {
    header.starts_with("x-amz-") || header.starts_with("if-") || header.ends_with("range")
}

/// A presigned URL may carry headers as parameters. Those that select what is read or copied count only as headers
/// here.
fn counts_in_url(header: &str) -> bool {
    let groups = [COMMON, ACL, ATTRIBUTES, CUSTOMER_KEY];
    groups.iter().any(|it| allows(it, header, ""))
}

/// The first parameter or header of a request that is not among these, in words.
pub fn undeclared(parts: &Parts, parameters: &[&[&str]], headers: &[Names]) -> Option<String> {
    let takes_header =
        |name: &str, value: &str| allows(COMMON, name, value) || headers.iter().any(|it| allows(it, name, value));
    for (name, value) in query(&parts.uri) {
        let header = name.to_ascii_lowercase();
        let is_declared = parameters.iter().any(|it| allows(it, &name, &value))
            || (counts_in_url(&header) && takes_header(&header, &value));
        if !is_declared {
            let equals = if value.is_empty() { "" } else { "=" };
            return Some(format!("the parameter {:?}", format!("{name}{equals}{value}")));
        }
    }
    // A trailer is a header that follows the body.
    let announced = parts.headers.get_all("x-amz-trailer").into_iter();
    let trailers = announced.flat_map(|it| it.to_str().unwrap_or_default().split(','));
    let trailers = trailers.map(|it| (it.trim().to_ascii_lowercase(), ""));
    let sent = (parts.headers.iter()).map(|it| (it.0.to_string(), it.1.to_str().unwrap_or_default()));
    sent.chain(trailers)
        .find(|(name, value)| may_change_meaning(name) && !takes_header(name, value))
        .map(|(name, _)| format!("the header {name}"))
}

/// As [`undeclared`], for a request about a setting.
pub fn undeclared_for_setting(parts: &Parts, setting: &Subresource) -> Option<String> {
    undeclared(parts, &[&[setting.name, "x-id"]], &[OF_SETTINGS])
}

impl Served {
    /// The most specific operation of which the request has all that is required.
    pub fn closest(parts: &Parts, resource: Resource) -> Option<&'static Self> {
        let is_given = |it: &&str| query(&parts.uri).any(|(name, value)| allows(&[it], &name, &value));
        let fitting = OPERATIONS.iter().filter(|it| {
            (it.method, it.resource) == (parts.method.as_str(), resource)
                && it.required_parameters.iter().all(is_given)
                && (!it.is_copy() || parts.headers.contains_key(COPY_SOURCE))
        });
        fitting.max_by_key(|it| (it.required_parameters.len(), it.is_copy()))
    }

    pub fn exists(name: &str) -> bool {
        OPERATIONS.iter().any(|it| it.name == name)
    }

    fn is_copy(&self) -> bool {
        self.headers.contains(&SOURCE)
    }

    /// As [`undeclared`]. Some SDKs add the operation's name as `x-id`.
    pub fn undeclared(&self, parts: &Parts) -> Option<String> {
        let id = format!("x-id={}", self.name);
        let parameters = [self.required_parameters, self.optional_parameters, &[&id]];
        undeclared(parts, &parameters, self.headers)
    }
}

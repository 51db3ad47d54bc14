//! Bucket settings such as policy and CORS. They are validated, kept in memory and returned.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use lookback_reference::Caller;
use s3s::dto::*;
use s3s::{S3Error, S3ErrorCode, S3Result};

use super::request::query;
use super::tags::{self, BUCKET_TAGS_MAX, Tags};
use super::{effects, policy};
use crate::server::tagging::Resources;
use crate::server::xml;
use crate::storage::Store;

/// The one part of a lifecycle configuration that is sent as a header.
const TRANSITION_SIZE_HEADER: &str = "x-amz-transition-default-minimum-object-size";

/// The settings of one bucket.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// The LocationConstraint. Buckets in us-east-1 have none.
    pub region: Option<String>,
    pub tags: Tags,
    /// Whether it has or had tags. The tagging service lists such a bucket.
    was_tagged: bool,
    /// Whether it was given an ACL other than the private one.
    pub has_acl: bool,
    /// The configuration documents that clients have put, by [`Subresource::name`].
    documents: BTreeMap<&'static str, String>,
    /// The value of [`TRANSITION_SIZE_HEADER`] that came with the lifecycle configuration.
    transition_size: Option<HeaderValue>,
}

impl Settings {
    pub fn region(&self) -> &str {
        self.region.as_deref().unwrap_or("us-east-1")
    }

    pub fn document(&self, setting: &str) -> Option<&str> {
        self.documents.get(setting).map(String::as_str)
    }

    pub fn archives_small_objects(&self) -> bool {
        (self.transition_size.as_ref()).is_some_and(|it| it == "varies_by_storage_class")
    }

    /// Reads the body of CreateBucket. `s3s` would drop its tags.
    pub fn from_create_bucket_body(body: &[u8]) -> S3Result<Self> {
        let (mut region, mut tag_set) = (None::<String>, TagSet::new());
        if !body.is_empty() {
            xml::parse(body, |input| {
                input.named_element("CreateBucketConfiguration", |input| {
                    input.for_each_element(|input, name| {
                        match name {
                            b"LocationConstraint" => region = Some(input.content()?),
                            b"Tags" => tag_set = input.list_content("Tag")?,
                            _ => return Err(s3s::xml::DeError::UnexpectedTagName),
                        }
                        Ok(())
                    })
                })
            })?;
        }
        Ok(Self {
            region: region.filter(|region| !region.is_empty()),
            tags: tags::validate(tag_set, BUCKET_TAGS_MAX)?,
            ..Self::default()
        })
    }
}

/// The settings of all buckets.
#[derive(Debug)]
pub struct BucketSettings {
    pub store: Arc<Store>,
    buckets: Mutex<BTreeMap<String, Settings>>,
}

impl BucketSettings {
    pub fn new(store: Arc<Store>) -> Self {
        Self { store, buckets: Mutex::default() }
    }

    fn buckets(&self) -> MutexGuard<'_, BTreeMap<String, Settings>> {
        self.buckets.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Calls `work` with the settings of a bucket. Fails if the bucket does not exist.
    pub fn with<T>(&self, bucket: &str, work: impl FnOnce(&mut Settings) -> T) -> S3Result<T> {
        self.store.bucket(bucket)?;
        let mut buckets = self.buckets();
        let settings = buckets.entry(bucket.to_owned()).or_default();
        let result = work(settings);
        settings.was_tagged |= !settings.tags.is_empty();
        Ok(result)
    }

    /// The tags of each of the caller's buckets that has or had some, by its ARN.
    pub fn tagged(&self, caller: &Caller) -> Resources {
        let partition = lookback_client::partition::of(&caller.region).name;
        let buckets = self.buckets();
        let tagged = buckets.iter().filter(|(name, settings)| {
            let is_own = |owner: Option<String>| owner.is_none_or(|it| it == caller.account);
            settings.was_tagged
                && settings.region() == caller.region
                && self.store.bucket(name).is_ok_and(|it| is_own(it.owner))
        });
        tagged.map(|(name, it)| (format!("arn:{partition}:s3:::{name}"), it.tags.clone())).collect()
    }

    /// Reads, replaces or deletes a setting.
    pub fn answer(&self, bucket: &str, setting: &Subresource, parts: &Parts, body: &[u8]) -> S3Result<Response> {
        self.with(bucket, |settings| {
            let response = setting.answer(settings, parts, body)?;
            if parts.method != Method::GET {
                effects::apply(&self.store, bucket, settings, setting.name);
            }
            Ok(response)
        })?
    }

    pub fn remove(&self, bucket: &str) {
        self.buckets().remove(bucket);
    }
}

type Validator = fn(&[u8]) -> S3Result<()>;

/// A setting that is a document at `/BUCKET?NAME`.
pub struct Subresource {
    pub name: &'static str,
    /// What a new bucket returns: a document, or the code of an HTTP 404 error.
    initial: Result<&'static str, &'static str>,
    /// Validates the body of a PUT. `None` makes the setting read-only.
    validator: Option<Validator>,
}

const fn subresource(
    name: &'static str,
    validator: Option<Validator>,
    initial: Result<&'static str, &'static str>,
) -> Subresource {
    Subresource { name, initial, validator }
}

#[rustfmt::skip]
const SUBRESOURCES: &[Subresource] = &[
    subresource("policy", Some(policy::validate), Err("NoSuchBucketPolicy")),
    subresource("cors", Some(validate::<CORSConfiguration>), Err("NoSuchCORSConfiguration")),
    subresource("website", Some(validate::<WebsiteConfiguration>), Err("NoSuchWebsiteConfiguration")),
    subresource("lifecycle", Some(validate::<BucketLifecycleConfiguration>), Err("NoSuchLifecycleConfiguration")),
    subresource("publicAccessBlock", Some(validate::<PublicAccessBlockConfiguration>), Err("NoSuchPublicAccessBlockConfiguration")),
    subresource("ownershipControls", Some(validate::<OwnershipControls>), Err("OwnershipControlsNotFoundError")),
    subresource("accelerate", Some(validate::<AccelerateConfiguration>), Ok("<AccelerateConfiguration/>")),
    subresource("logging", Some(validate::<BucketLoggingStatus>), Ok("<BucketLoggingStatus/>")),
    subresource("requestPayment", Some(validate::<RequestPaymentConfiguration>), Ok(
        "<RequestPaymentConfiguration><Payer>BucketOwner</Payer></RequestPaymentConfiguration>")),
    subresource("encryption", Some(validate::<ServerSideEncryptionConfiguration>), Ok(
        "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>\
         </ApplyServerSideEncryptionByDefault><BucketKeyEnabled>false</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>")),
    subresource("versioning", Some(validate::<VersioningConfiguration>), Ok("<VersioningConfiguration/>")),
    subresource("notification", Some(validate::<NotificationConfiguration>), Ok("<NotificationConfiguration/>")),
    subresource("replication", Some(validate::<ReplicationConfiguration>), Err("ReplicationConfigurationNotFoundError")),
    // Read-only: a test would delete what S3 keeps.
    subresource("object-lock", None, Err("ObjectLockConfigurationNotFoundError")),
];

fn validate<T: for<'a> s3s::xml::Deserialize<'a>>(body: &[u8]) -> S3Result<()> {
    xml::parse(body, T::deserialize).map(drop)
}

impl Subresource {
    /// The setting that a request to a bucket reads or changes, or `None` if that request is not supported here.
    pub fn for_request(parts: &Parts) -> Option<&'static Self> {
        let found =
            query(&parts.uri).find_map(|(name, _)| SUBRESOURCES.iter().find(|candidate| candidate.name == name))?;
        let is_write = matches!(parts.method, Method::PUT | Method::DELETE);
        (parts.method == Method::GET || is_write && found.validator.is_some()).then_some(found)
    }

    fn answer(&self, settings: &mut Settings, parts: &Parts, body: &[u8]) -> S3Result<Response> {
        match (&parts.method, self.validator) {
            (&Method::PUT, Some(validate)) => {
                validate(body)?;
                settings.documents.insert(self.name, String::from_utf8_lossy(body).into_owned());
                if self.name == "lifecycle" {
                    settings.transition_size = parts.headers.get(TRANSITION_SIZE_HEADER).cloned();
                }
                Ok(StatusCode::OK.into_response())
            }
            (&Method::DELETE, _) => {
                settings.documents.remove(self.name);
                Ok(StatusCode::NO_CONTENT.into_response())
            }
            _ => self.get(settings),
        }
    }

    fn get(&self, settings: &Settings) -> S3Result<Response> {
        let document = settings.document(self.name).map_or(self.initial, Ok);
        let document = document.map_err(|code| {
            let message = format!("The bucket has no {} configuration", self.name);
            let mut error = S3Error::with_message(S3ErrorCode::Custom(code.into()), message);
            error.set_status_code(StatusCode::NOT_FOUND);
            error
        })?;
        let mut response = xml::response(StatusCode::OK, document.to_owned());
        let headers = response.headers_mut();
        if self.name == "lifecycle" {
            let default = HeaderValue::from_static("all_storage_classes_128K");
            headers.insert(TRANSITION_SIZE_HEADER, settings.transition_size.clone().unwrap_or(default));
        } else if self.name == "policy" {
            headers.insert("content-type", HeaderValue::from_static("application/json"));
        }
        Ok(response)
    }
}

//! An object's attributes: user metadata, headers such as Content-Type, and tags.

use std::collections::BTreeMap;

use axum::http::{HeaderMap, HeaderName, HeaderValue, Uri, header};
use s3s::{S3Request, S3Result, s3_error};
use serde::{Deserialize, Serialize};

use super::request::query;
use super::tags::{self, OBJECT_TAGS_MAX, Tags};
use crate::storage::Store;
use crate::storage::protection::Protection;
use crate::storage::upload::Encryption;

const METADATA_PREFIX: &str = "x-amz-meta-";
const ENCRYPTION: &str = "x-amz-server-side-encryption";
const KMS_KEY: &str = "x-amz-server-side-encryption-aws-kms-key-id";
const STORAGE_CLASS: &str = "x-amz-storage-class";
const CUSTOMER_KEY: &str = "x-amz-server-side-encryption-customer-key-md5";
const METADATA_BYTES_MAX: usize = 2 * 1024;
const STORED_HEADERS: [&str; 6] =
    ["cache-control", "content-disposition", "content-encoding", "content-language", "content-type", "expires"];

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Attributes {
    pub headers: BTreeMap<String, String>,
    pub tags: Tags,
    #[serde(flatten)]
    pub protection: Protection,
    /// The store keeps it apart from the rest, because exports set it too.
    #[serde(skip)]
    pub encryption: Option<Encryption>,
}

impl Attributes {
    /// The attributes that a request gives to a new object.
    pub fn from_request<T>(request: &S3Request<T>) -> S3Result<Self> {
        let headers = request
            .headers
            .iter()
            .map(|(name, value)| (name.as_str().into(), String::from_utf8_lossy(value.as_bytes())));
        let mut attributes = Self::default();
        let mut metadata_bytes = 0;
        // A presigned URL may carry headers as parameters.
        let headers_and_parameters: BTreeMap<_, _> = query(&request.uri).chain(headers).collect();
        let [algorithm, kms_key, class, customer_key_md5] = [ENCRYPTION, KMS_KEY, STORAGE_CLASS, CUSTOMER_KEY]
            .map(|name| headers_and_parameters.get(name).map(|it| it.to_string()));
        attributes.encryption = algorithm.map(|algorithm| (algorithm, kms_key));
        attributes.protection = Protection { storage_class: class.filter(|it| it != "STANDARD"), customer_key_md5 };
        for (name, value) in headers_and_parameters {
            if name.starts_with("x-amz-object-lock-") {
                return Err(s3_error!(InvalidRequest, "The bucket has no Object Lock configuration"));
            }
            if name == "x-amz-tagging" {
                let set = tags::tag_set(url::form_urlencoded::parse(value.as_bytes()).into_owned());
                attributes.tags = tags::validate(set, OBJECT_TAGS_MAX)?;
            } else if name.starts_with(METADATA_PREFIX) || STORED_HEADERS.contains(&&*name) {
                metadata_bytes += name.strip_prefix(METADATA_PREFIX).map_or(0, |key| key.len() + value.len());
                attributes.headers.insert(name.into_owned(), value.into_owned());
            }
        }
        if metadata_bytes > METADATA_BYTES_MAX {
            return Err(s3_error!(MetadataTooLarge, "Metadata may have at most {} bytes", METADATA_BYTES_MAX));
        }
        Ok(attributes)
    }

    pub async fn load(store: &Store, bucket: &str, key: &str) -> S3Result<Self> {
        let text = store.attributes(bucket, key).await?;
        let encryption = store.encryption(bucket, key).await?;
        let saved = match text {
            Some(text) => serde_json::from_str(&text).map_err(|error| {
                s3_error!(
                    InternalError,
                    "The saved metadata of {}/{} is damaged ({}): put the object again",
                    bucket,
                    key,
                    error
                )
            }),
            None => Ok(Self::default()),
        };
        saved.map(|saved| Self { encryption, ..saved })
    }

    pub async fn save(&self, store: &Store, bucket: &str, key: &str) -> S3Result<()> {
        let text = (!self.headers.is_empty() || !self.tags.is_empty() || self.protection != Protection::default())
            .then(|| serde_json::json!(self).to_string());
        store.set_attributes(bucket, key, text).await.map_err(Into::into)
    }

    /// Fails unless the content can be read by a request with this digest of a customer's key.
    pub fn check_readable(&self, key_md5: Option<&str>) -> S3Result<()> {
        if self.protection.is_archived() {
            return Err(s3_error!(InvalidObjectState, "The object is archived"));
        }
        match (self.protection.customer_key_md5.as_deref(), key_md5) {
            (Some(_), None) => Err(s3_error!(InvalidRequest, "Give the key that the object was written with")),
            (Some(own), Some(given)) if own != given => {
                Err(s3_error!(AccessDenied, "The object was written with another key"))
            }
            _ => Ok(()),
        }
    }

    /// The headers of GetObject and HeadObject. Parameters such as `response-content-type` override them.
    pub fn response_headers(mut self, uri: &Uri) -> HeaderMap {
        for (name, value) in query(uri) {
            if let Some(name) = name.strip_prefix("response-").filter(|name| STORED_HEADERS.contains(name)) {
                self.headers.insert(name.to_owned(), value.into_owned());
            }
        }
        if let Some((algorithm, kms_key)) = self.encryption {
            self.headers.insert(ENCRYPTION.to_owned(), algorithm);
            self.headers.extend(kms_key.map(|it| (KMS_KEY.to_owned(), it)));
        }
        self.headers.extend(self.protection.storage_class.map(|it| (STORAGE_CLASS.to_owned(), it)));
        let parse_header = |(name, value): (String, String)| {
            Some((HeaderName::try_from(name).ok()?, HeaderValue::try_from(value).ok()?))
        };
        let mut headers: HeaderMap = self.headers.into_iter().filter_map(parse_header).collect();
        headers.entry(header::CONTENT_TYPE).or_insert(HeaderValue::from_static("binary/octet-stream"));
        if !self.tags.is_empty() {
            headers.insert("x-amz-tagging-count", self.tags.len().into());
        }
        headers
    }
}

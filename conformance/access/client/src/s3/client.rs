//! Signed S3 requests whose bodies are held in memory.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use aws_credential_types::Credentials;
use futures::future::BoxFuture;
use rusty_s3::actions::ListObjectsV2;
use rusty_s3::{Bucket, S3Action, UrlStyle};
use url::Url;

use super::{Buckets, FetchedObject, ListedObject, S3Error};
use crate::credentials::{CredentialCache, NoCredentials};
use crate::http::{HttpClient, HttpResponse};
use crate::pagination::Cursors;
use crate::sign::Signer;
use crate::{Caller, Identities, Unreachable};

/// The expiry that `rusty_s3` requires to build a URL. It has no effect, since requests are signed in their headers.
const UNUSED_EXPIRY: Duration = Duration::from_secs(600);

/// A client for the S3 at a URL, with path-style addressing.
pub struct S3Client {
    url: Url,
    region: String,
    credentials: Credentials,
    /// Set on AWS, where it replaces `credentials`.
    aws_credentials: Option<Arc<CredentialCache>>,
    http: HttpClient,
}

impl fmt::Debug for S3Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("S3Client").field("url", &self.url.as_str()).finish_non_exhaustive()
    }
}

impl S3Client {
    /// A client for the S3 at this URL that signs with the primary credentials of `identities`.
    ///
    /// # Errors
    /// The URL is not a valid http or https URL.
    pub fn new(url: &str, identities: &Identities) -> Result<Self, String> {
        let parsed: Url = url.parse().map_err(|error| format!("{url}: {error}"))?;
        let (_, _, region) = identities.of(Caller::Own);
        let client = Self {
            http: HttpClient::default(),
            region: region.to_owned(),
            credentials: identities.credentials(Caller::Own),
            aws_credentials: None,
            url: parsed,
        };
        client.bucket("probe").map(|_| client).map_err(|error| error.to_string())
    }

    pub(crate) fn with_http(self, http: HttpClient) -> Self {
        Self { http, ..self }
    }

    /// Amazon S3 in a region, with credentials that are renewed.
    pub(crate) fn aws(url: &str, region: &str, credentials: Arc<CredentialCache>) -> Result<Self, String> {
        Ok(Self { aws_credentials: Some(credentials), ..Self::new(url, &Identities::new("", "", region))? })
    }

    fn bucket(&self, name: &str) -> Result<Bucket, S3Error> {
        let bucket = Bucket::new(
            self.url.clone(),
            match super::needs_bucket_in_host(&self.url) {
                true => UrlStyle::VirtualHost,
                false => UrlStyle::Path,
            },
            name.to_owned(),
            self.region.clone(),
        );
        bucket.map_err(|error| S3Error::Refused(format!("{}: {error}", self.url)))
    }

    async fn send(
        &self,
        method: &str,
        url: &Url,
        resource: &str,
        body: Option<Vec<u8>>,
    ) -> Result<FetchedObject, S3Error> {
        self.check_status(self.request(method, url, &[], body).await?, resource)
    }

    async fn request(
        &self,
        method: &str,
        url: &Url,
        headers: &[(String, String)],
        body: Option<Vec<u8>>,
    ) -> Result<HttpResponse, Unreachable> {
        let Some(cache) = &self.aws_credentials else {
            return self.request_as(&self.credentials, method, url, headers, body).await;
        };
        let credentials = cache.get().await?;
        let answer = self.request_as(&credentials, method, url, headers, body.clone()).await?;
        if answer.status < 400 || !String::from_utf8_lossy(&answer.body).contains("ExpiredToken") {
            return Ok(answer);
        }
        // The body of this error repeats the token, so it is not passed on.
        let renewed = cache.renew(&credentials).await;
        let renewed =
            renewed.ok_or_else(|| NoCredentials { why: "S3 rejects the credentials as expired".to_owned() })?;
        self.request_as(&renewed, method, url, headers, body).await
    }

    async fn request_as(
        &self,
        credentials: &Credentials,
        method: &str,
        url: &Url,
        headers: &[(String, String)],
        body: Option<Vec<u8>>,
    ) -> Result<HttpResponse, Unreachable> {
        let signer = Signer { service: "s3", region: &self.region, credentials };
        let payload = body.as_deref().unwrap_or_default();
        let signature = signer.headers_at(self.http.signing_time(), method, url.as_str(), headers, payload)?;
        let headers = [headers.to_vec(), signature].concat();
        self.http.request_retried(method, url.as_str(), headers, body).await
    }

    /// Turns an error response into an error. `resource` names the bucket or object in messages.
    fn check_status(&self, answer: HttpResponse, resource: &str) -> Result<FetchedObject, S3Error> {
        let text = || String::from_utf8_lossy(&answer.body).chars().take(300).collect::<String>();
        match answer.status {
            200..=299 => {
                let etag = answer.header("etag").unwrap_or_default();
                Ok(FetchedObject { etag: etag.trim_matches('"').to_owned(), bytes: answer.body })
            }
            // Something in front of S3 may fail without XML.
            status @ (500 | 502..=504) if self.aws_credentials.is_some() => {
                Err(S3Error::Refused(format!("HTTP {status} for {resource}")))
            }
            // S3 returns errors as XML, so this is some other server.
            _ if !text().contains("<Error") => Err(S3Error::NoS3(self.url.to_string())),
            404 => Err(S3Error::Missing(resource.to_owned())),
            501 => Err(S3Error::NoS3(format!("{}: {}", self.url, text()))),
            status => Err(S3Error::Refused(format!("HTTP {status} for {resource}: {}", text()))),
        }
    }

    async fn list_all(&self, bucket: &str, prefix: &str) -> Result<Vec<ListedObject>, S3Error> {
        let address = self.bucket(bucket)?;
        let mut objects = Vec::new();
        let mut token: Option<String> = None;
        let mut cursors = Cursors::default();
        loop {
            let mut action = address.list_objects_v2(None);
            if !prefix.is_empty() {
                action.with_prefix(prefix.to_owned());
            }
            if let Some(token) = token.take() {
                action.with_continuation_token(token);
            }
            let url = action.sign(UNUSED_EXPIRY);
            let page = self.send("GET", &url, &format!("bucket {bucket}"), None).await?;
            let page = ListObjectsV2::parse_response(&with_namespace(&String::from_utf8_lossy(&page.bytes)))
                .map_err(|error| S3Error::Refused(format!("a listing that cannot be read: {error}")))?;
            objects.extend(page.contents.into_iter().map(|object| ListedObject {
                key: object.key,
                size: object.size.unwrap_or_default(),
                etag: object.etag.unwrap_or_default().trim_matches('"').to_owned(),
            }));
            token = page.next_continuation_token;
            let Some(token) = &token else {
                objects.sort_by(|left, right| left.key.cmp(&right.key));
                return Ok(objects);
            };
            let advanced = cursors.advance_within_limits(token, objects.len());
            advanced.map_err(|reason| S3Error::Refused(format!("the listing of bucket {bucket} returns {reason}")))?;
        }
    }
}

impl Buckets for S3Client {
    fn create<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            let url = self.bucket(bucket)?.base_url().clone();
            // Outside us-east-1, CreateBucket requires a location constraint.
            let body = (self.region != "us-east-1").then(|| {
                let region = &self.region;
                format!(
                    "<CreateBucketConfiguration xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><LocationConstraint>{region}</LocationConstraint></CreateBucketConfiguration>"
                )
            });
            let body = body.unwrap_or_default().into_bytes();
            let answer = self.request("PUT", &url, &[], Some(body)).await?;
            // An earlier attempt may have created it despite an error response.
            if String::from_utf8_lossy(&answer.body).contains("BucketAlreadyOwnedByYou") {
                return Ok(());
            }
            self.check_status(answer, &format!("bucket {bucket}")).map(drop)
        })
    }

    fn names(&self) -> BoxFuture<'_, Result<Vec<String>, S3Error>> {
        Box::pin(async move {
            let mut url = self.url.clone();
            if self.aws_credentials.is_some() {
                // By default AWS also lists the buckets of other regions, which this client cannot address.
                url.query_pairs_mut().append_pair("bucket-region", &self.region);
            }
            let listed = self.send("GET", &url, "the buckets", None).await?;
            let listing = String::from_utf8_lossy(&listed.bytes);
            // DynamoDB responds to the same request, `GET /`, with a line of text about its health.
            if !listing.contains("<?xml") && !listing.contains("ListAllMyBucketsResult") {
                return Err(S3Error::NoS3(self.url.to_string()));
            }
            bucket_names(&listing)
        })
    }

    fn remove<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            let listed = match self.list_all(bucket, "").await {
                Err(S3Error::Missing(_)) => return Ok(()),
                listed => listed?,
            };
            for object in listed {
                self.delete(bucket, &object.key).await?;
            }
            let url = self.bucket(bucket)?.base_url().clone();
            match self.send("DELETE", &url, &format!("bucket {bucket}"), None).await {
                Ok(_) | Err(S3Error::Missing(_)) => Ok(()),
                Err(error) => Err(error),
            }
        })
    }

    fn put<'a>(&'a self, bucket: &'a str, key: &'a str, bytes: Vec<u8>) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            let url = self.bucket(bucket)?.object_url(key);
            self.send("PUT", &url, &format!("object {key}"), Some(bytes)).await.map(drop)
        })
    }

    fn put_encrypted<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
        bytes: Vec<u8>,
        kms_key: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            // Other implementations of S3 may reject AES256 unless they have a key service.
            let on_aws = self.aws_credentials.as_ref().map(|_| "AES256");
            let headers = [("", kms_key.map(|_| "aws:kms").or(on_aws)), ("-aws-kms-key-id", kms_key)];
            let headers = Vec::from_iter(headers.into_iter().filter_map(|(suffix, value)| {
                Some((format!("x-amz-server-side-encryption{suffix}"), value?.to_owned()))
            }));
            let url = self.bucket(bucket)?.object_url(key);
            let answer = self.request("PUT", &url, &headers, Some(bytes)).await?;
            self.check_status(answer, &format!("object {key}")).map(drop)
        })
    }

    fn encryption<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<Option<String>, S3Error>> {
        Box::pin(async move {
            // The error of a HEAD request has no body, which would look like another server than S3.
            let url = self.bucket(bucket)?.object_url(key);
            let answer = self.request("GET", &url, &[], None).await?;
            let algorithm = answer.header("x-amz-server-side-encryption");
            let algorithm = algorithm.map(str::to_owned);
            self.check_status(answer, &format!("object {key}"))?;
            Ok(algorithm)
        })
    }

    fn put_policy<'a>(&'a self, bucket: &'a str, policy: Vec<u8>) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async move {
            let mut url = self.bucket(bucket)?.base_url().clone();
            url.set_query(Some("policy"));
            self.send("PUT", &url, &format!("bucket {bucket}"), Some(policy)).await.map(drop)
        })
    }

    fn get<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<FetchedObject, S3Error>> {
        Box::pin(async move {
            let url = self.bucket(bucket)?.object_url(key);
            self.send("GET", &url, &format!("object {key}"), None).await
        })
    }

    fn delete<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        Box::pin(async { self.delete_versioned(bucket, key).await.map(drop) })
    }

    fn delete_versioned<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<bool, S3Error>> {
        Box::pin(async move {
            let url = self.bucket(bucket)?.object_url(key);
            let answer = self.request("DELETE", &url, &[], None).await?;
            // S3 deletes a missing object without an error. A clean-up would take an emulator's 404 for a missing
            // bucket, and stop.
            let body = String::from_utf8_lossy(&answer.body);
            if crate::account::element(&body, "Code").is_some_and(|code| code == "NoSuchKey") {
                return Ok(false);
            }
            // While versioning is suspended, the marker has the version `null` and replaces the object.
            let is_kept = answer.header("x-amz-delete-marker") == Some("true")
                && answer.header("x-amz-version-id") != Some("null");
            self.check_status(answer, &format!("object {key}"))?;
            Ok(is_kept)
        })
    }

    fn list<'a>(&'a self, bucket: &'a str, prefix: &'a str) -> BoxFuture<'a, Result<Vec<ListedObject>, S3Error>> {
        Box::pin(self.list_all(bucket, prefix))
    }
}

/// The names in a ListBuckets response. Bucket names contain no characters that XML escapes.
fn bucket_names(listing: &str) -> Result<Vec<String>, S3Error> {
    if !listing.contains("ListAllMyBucketsResult") {
        let message = "a listing of buckets that cannot be read".to_owned();
        return Err(S3Error::Refused(message));
    }
    let names = listing.split("<Name>").skip(1);
    let names = names.filter_map(|rest| Some(rest.split_once("</Name>")?.0.to_owned()));
    Ok(names.collect())
}

/// The parser demands S3's namespace, which some emulators leave out and the SDKs do not look at.
fn with_namespace(listing: &str) -> String {
    let root = r#"<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">"#;
    listing.replacen("<ListBucketResult>", root, 1)
}

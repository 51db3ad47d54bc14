//! Builds `object_store` clients and lists their objects.

use std::time::Duration;

use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::{Error, ListResult, Result, RetryConfig};
use url::Url;

use super::connector::Retrying;
use crate::pagination::Cursors;

/// How often a download that breaks off is continued, however long it has run. [`Retrying`] repeats the requests.
const CONTINUATIONS_MAX: usize = 10;

/// Adds the shared transport, the retry policy and the location to a builder that has credentials and a region.
/// `address` is a bucket's name, optionally followed by a key prefix.
pub(super) fn configure(builder: AmazonS3Builder, endpoint: &Url, address: &str, http: &Retrying) -> AmazonS3Builder {
    let retry = RetryConfig { max_retries: CONTINUATIONS_MAX, retry_timeout: Duration::MAX, ..RetryConfig::default() };
    let is_in_host = super::needs_bucket_in_host(endpoint);
    let mut url = endpoint.as_str().trim_end_matches('/').to_owned();
    if is_in_host {
        let (bucket, prefix) = address.split_at(address.find('/').unwrap_or(address.len()));
        url = url.replacen("://", &format!("://{bucket}."), 1) + prefix;
    }
    builder
        .with_allow_http(true)
        .with_retry(retry)
        .with_http_connector(http.clone())
        .with_bucket_name(address)
        // Set both keys: otherwise AWS_ENDPOINT_URL_S3 would take precedence.
        .with_endpoint(&url)
        .with_config(AmazonS3ConfigKey::S3Endpoint, url)
        .with_virtual_hosted_style_request(is_in_host)
}

/// Reads all pages of a listing. `ObjectStore::list` is no substitute: it follows a repeated token forever.
pub(super) async fn list(bucket: &AmazonS3, prefix: &str, delimiter: Option<&'static str>) -> Result<ListResult> {
    let page = |page_token| {
        let options = PaginatedListOptions {
            page_token,
            delimiter: delimiter.map(Into::into),
            ..PaginatedListOptions::default()
        };
        bucket.list_paginated(Some(prefix).filter(|prefix| !prefix.is_empty()), options)
    };
    let first = page(None).await?;
    let (mut all, mut next_token) = (first.result, first.page_token);
    let mut cursors = Cursors::default();
    // Some services put an empty token on the last page.
    while let Some(token) = next_token.filter(|token| !token.is_empty()) {
        cursors
            .advance_within_limits(&token, all.objects.len() + all.common_prefixes.len())
            .map_err(|endless| error(format!("the listing does not end: ListObjectsV2 returns {endless}")))?;
        let next = page(Some(token)).await?;
        next_token = next.page_token;
        all.objects.extend(next.result.objects);
        all.common_prefixes.extend(next.result.common_prefixes);
    }
    // A common prefix may appear on several pages.
    all.common_prefixes.sort();
    all.common_prefixes.dedup();
    Ok(all)
}

/// Wraps an error as a generic S3 error of `object_store`.
pub(super) fn error(source: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Error {
    Error::Generic { store: "S3", source: source.into() }
}

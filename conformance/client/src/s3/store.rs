//! Builds `object_store` clients and lists their objects.

use std::time::Duration;

use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::{Error, ListResult, Result, RetryConfig};
use url::Url;

use super::Connector;
use crate::pagination::Cursors;

/// The maximum number of retries of a failed request.
const RETRIES: usize = 4;
/// No retry starts after this time, which allows one retry after a timeout.
const RETRY_PERIOD: Duration = Duration::from_secs(45);

/// Adds the shared transport, the retry policy and the endpoint (default: AWS) to a builder that has credentials and a region.
pub(super) fn configure(builder: AmazonS3Builder, endpoint: Option<&Url>) -> AmazonS3Builder {
    let retry = RetryConfig {
        max_retries: RETRIES,
        retry_timeout: RETRY_PERIOD,
        ..RetryConfig::default()
    };
    let builder = builder
        .with_allow_http(true)
        .with_retry(retry)
        .with_http_connector(Connector);
    let Some(url) = endpoint else { return builder };
    let url = url.as_str().trim_end_matches('/');
    // Set both keys: otherwise AWS_ENDPOINT_URL_S3 would take precedence.
    builder
        .with_endpoint(url)
        .with_config(AmazonS3ConfigKey::S3Endpoint, url)
        .with_virtual_hosted_style_request(false)
}

/// Reads all pages of a listing. `ObjectStore::list` is no substitute: it follows a repeated token forever.
pub(super) async fn list(
    bucket: &AmazonS3,
    prefix: &str,
    delimiter: Option<&'static str>,
) -> Result<ListResult> {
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
            .map_err(|endless| {
                error(format!(
                    "the listing does not end: ListObjectsV2 returns {endless}"
                ))
            })?;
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
    Error::Generic {
        store: "S3",
        source: source.into(),
    }
}

//! Finds the credentials with which tables and buckets are read. A custom endpoint may not need any.

use std::sync::Arc;

use lookback_client::credentials::{CredentialCache, NoCredentials, SharedCredentialsProvider, credentials};
use lookback_client::endpoint::Endpoint;
use lookback_client::http::HttpClient;
use lookback_client::partition::regional_url;
use lookback_client::{Caller, Identities, Target};
use object_store::aws::AwsCredentialProvider;

/// A client for the tables in a region of AWS, or at `endpoint`. A custom endpoint gets dummy keys if there are no
/// credentials and no profile is named.
///
/// This does not probe the service with ListTables, so that permission to
/// describe and scan the tables is sufficient.
///
/// # Errors
/// Credentials are required, and none were found.
pub async fn table_client(
    region: &str,
    profile: Option<&str>,
    endpoint: Option<&str>,
) -> Result<Arc<dyn Target>, NoCredentials> {
    let provider = match credentials(region, profile).await {
        Ok(provider) => provider,
        Err(_) if endpoint.is_some() && profile.is_none() => {
            SharedCredentialsProvider::new(Identities::default().credentials(Caller::Own))
        }
        Err(error) => return Err(error),
    };
    Ok(Arc::new(Endpoint::aws(provider, region, endpoint)))
}

/// The credentials for S3. They are optional at a custom `endpoint`, which may allow anonymous access.
///
/// # Errors
/// Credentials are required, and none were found.
pub async fn s3_credentials(
    region: &str,
    profile: Option<&str>,
    endpoint: Option<&str>,
) -> Result<Option<AwsCredentialProvider>, NoCredentials> {
    match credentials(region, profile).await {
        Ok(provider) => Ok(Some(Arc::new(CredentialCache::new(provider)))),
        Err(_) if endpoint.is_some() => Ok(None),
        Err(error) => Err(error),
    }
}

/// The region of a bucket, if S3 reports it. That needs no credentials, and works at the endpoint of any `region`.
pub async fn bucket_region(bucket: &str, region: &str, endpoint: Option<&str>) -> Option<String> {
    let endpoint = endpoint.map_or_else(|| regional_url("s3", region), str::to_owned);
    let (http, url) = (HttpClient::default(), format!("{}/{bucket}", endpoint.trim_end_matches('/')));
    let answer = http.request("HEAD", &url, Vec::new(), None).await.ok()?;
    let is_name = |it: &&str| it.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    answer.header("x-amz-bucket-region").filter(is_name).map(str::to_owned)
}

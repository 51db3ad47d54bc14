//! Finds and caches AWS credentials: from a named profile, or else from the default provider chain of the AWS SDKs.
//!
//! They are renewed five minutes before they expire, or when they are rejected as expired. If that fails, the run stops
//! with status 2, and `check` and `soak` report what they have judged. The settings for FIPS and dual-stack endpoints
//! apply, although no request has gone to those yet.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use aws_config::profile::ProfileFileCredentialsProvider;
use aws_config::provider_config::ProviderConfig;
use aws_config::{BehaviorVersion, Region};
pub use aws_credential_types::Credentials;
use aws_credential_types::credential_fn::provide_credentials_fn;
pub(crate) use aws_credential_types::provider::ProvideCredentials;
pub use aws_credential_types::provider::SharedCredentialsProvider;
use aws_credential_types::provider::error::CredentialsError;
use lookback_command::chain;
use object_store::aws::AwsCredential;
use tokio::sync::Mutex;

use crate::environment::route;
use crate::trust::sdk_http_client;

/// There are no credentials. The text is one line that says what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "no AWS credentials ({why}): set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name a profile by \
     --profile-name; one of `aws sso login` or `aws login` may need a new sign-in (docs/aws.md)"
)]
pub struct NoCredentials {
    /// The provider's error message.
    pub why: String,
}

impl NoCredentials {
    /// Flattens the error of a provider chain, which has one line for each provider.
    fn from_message(why: &str) -> Self {
        Self { why: why.split_whitespace().collect::<Vec<_>>().join(" ") }
    }
}

/// How long before their expiry credentials are refreshed.
const REFRESH_MARGIN: Duration = Duration::from_secs(300);
/// How long credentials are cached at most: those of a profile have no expiry, but may be replaced.
const CACHE_AGE_MAX: Duration = Duration::from_secs(900);

/// The pause before a failed refresh is tried again, while the cached credentials are still valid.
const REFRESH_RETRY: Duration = Duration::from_secs(10);

impl From<NoCredentials> for crate::Unreachable {
    fn from(error: NoCredentials) -> Self {
        Self::NoCredentials(error.why)
    }
}

/// Caches a provider's credentials and refreshes them before they expire.
#[derive(Debug)]
pub struct CredentialCache {
    provider: SharedCredentialsProvider,
    /// The credentials, and when to refresh them.
    cached: Mutex<Option<(Credentials, SystemTime)>>,
}

impl CredentialCache {
    /// An empty cache in front of this provider.
    pub fn new(provider: SharedCredentialsProvider) -> Self {
        Self { provider, cached: Mutex::new(None) }
    }

    /// Returns the cached credentials, refreshing them if they expire within five minutes or have been cached for
    /// fifteen.
    ///
    /// # Errors
    /// The provider fails, and the cache is empty or its credentials have expired.
    pub async fn get(&self) -> Result<Credentials, NoCredentials> {
        let mut cached = self.cached.lock().await;
        let now = SystemTime::now();
        if let Some((credentials, refresh_at)) = cached.as_ref()
            && now < *refresh_at
        {
            return Ok(credentials.clone());
        }
        let found = self.provider.provide_credentials().await;
        if let (Err(_), Some((credentials, refresh_at))) = (&found, cached.as_mut())
            && credentials.expiry().is_none_or(|expiry| now < expiry)
        {
            *refresh_at = now + REFRESH_RETRY;
            return Ok(credentials.clone());
        }
        let found = found.map_err(|error| NoCredentials::from_message(&chain(&error)))?;
        let cache_deadline = now + CACHE_AGE_MAX;
        let before_expiry = found.expiry().and_then(|expiry| expiry.checked_sub(REFRESH_MARGIN));
        *cached = Some((
            found.clone(),
            before_expiry.map_or(cache_deadline, |before_expiry| before_expiry.min(cache_deadline)),
        ));
        Ok(found)
    }

    /// Replaces credentials that a service has rejected as expired. Returns `None` if the provider has no others.
    pub(crate) async fn renew(&self, rejected: &Credentials) -> Option<Credentials> {
        let is_rejected = |it: &Credentials| {
            it.access_key_id() == rejected.access_key_id() && it.session_token() == rejected.session_token()
        };
        self.cached.lock().await.take_if(|(cached, _)| is_rejected(cached));
        self.get().await.ok().filter(|it| !is_rejected(it))
    }
}

#[async_trait::async_trait]
impl object_store::CredentialProvider for CredentialCache {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let found = self.get().await;
        let found = found.map_err(|error| object_store::Error::Generic { store: "S3", source: Box::new(error) })?;
        Ok(Arc::new(AwsCredential {
            key_id: found.access_key_id().to_owned(),
            secret_key: found.secret_access_key().to_owned(),
            token: found.session_token().map(str::to_owned),
        }))
    }
}

/// Finds a provider and tries it once, so that missing credentials are reported early. A named profile takes precedence
/// over keys in the environment.
///
/// # Errors
/// No provider has credentials.
pub async fn credentials(region: &str, profile: Option<&str>) -> Result<SharedCredentialsProvider, NoCredentials> {
    let (region, profile) = (Region::new(region.to_owned()), profile.map(str::to_owned));
    let provider = rebuilt_for_each_call(move || find_provider(region.clone(), profile.clone()));
    let found = provider.provide_credentials().await;
    found.map_err(|error| NoCredentials::from_message(&chain(&error)))?;
    Ok(provider)
}

/// A provider of the SDK reads the profile's files only once, and would never see keys that another program has
/// refreshed.
fn rebuilt_for_each_call<F>(build: impl Fn() -> F + Send + Sync + 'static) -> SharedCredentialsProvider
where
    F: Future<Output = Option<SharedCredentialsProvider>> + Send + 'static,
{
    SharedCredentialsProvider::new(provide_credentials_fn(move || {
        let provider = build();
        async move {
            let provider = provider.await;
            let provider = provider.ok_or_else(|| CredentialsError::not_loaded("the chain is empty"))?;
            provider.provide_credentials().await
        }
    }))
}

async fn find_provider(region: Region, profile: Option<String>) -> Option<SharedCredentialsProvider> {
    let Some(name) = profile else {
        let loader = aws_config::defaults(BehaviorVersion::latest()).region(region);
        let config = loader.http_client(sdk_http_client()).load().await;
        return config.credentials_provider();
    };
    let variant = route().map(|route| route.variant);
    let settings = ProviderConfig::without_region()
        .with_use_fips(variant.map(|it| it.is_fips))
        .with_use_dual_stack(variant.map(|it| it.is_dual_stack))
        .with_region(Some(region))
        .with_http_client(sdk_http_client());
    let builder = ProfileFileCredentialsProvider::builder().configure(&settings);
    Some(SharedCredentialsProvider::new(builder.profile_name(name).build()))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    /// How often three lookups call a provider whose credentials have this lifetime.
    async fn provider_calls(lifetime: Option<Duration>) -> u64 {
        let calls = Arc::new(AtomicU64::new(0));
        let counter = calls.clone();
        let provider = provide_credentials_fn(move || {
            counter.fetch_add(1, Ordering::Relaxed);
            let end = lifetime.map(|lifetime| SystemTime::now() + lifetime);
            async move { Ok(Credentials::new("key", "secret", None, end, "test")) }
        });
        let cache = CredentialCache::new(SharedCredentialsProvider::new(provider));
        for _ in 0..3 {
            cache.get().await.unwrap();
        }
        calls.load(Ordering::Relaxed)
    }

    #[tokio::test]
    // The successors of these names are in a crate that is no direct dependency.
    #[allow(deprecated)]
    async fn keys_that_another_program_writes_to_the_profile_are_seen() {
        use aws_config::profile::profile_file::{ProfileFileKind, ProfileFiles};

        let file = tempfile::NamedTempFile::new().unwrap();
        let files = ProfileFiles::builder().with_file(ProfileFileKind::Credentials, file.path());
        let files = files.build();
        let provider = rebuilt_for_each_call(move || {
            let settings = ProviderConfig::without_region().with_http_client(sdk_http_client());
            let builder = ProfileFileCredentialsProvider::builder().configure(&settings);
            let provider = builder.profile_files(files.clone()).profile_name("drill").build();
            async { Some(SharedCredentialsProvider::new(provider)) }
        });
        for key in ["old", "new"] {
            let text = format!("[drill]\naws_access_key_id={key}\naws_secret_access_key=dummy\n");
            std::fs::write(file.path(), text).unwrap();
            let found = provider.provide_credentials().await.unwrap();
            assert_eq!(found.access_key_id(), key);
        }
    }

    #[tokio::test]
    async fn credentials_are_refreshed_before_they_expire() {
        assert_eq!(provider_calls(None).await, 1);
        assert_eq!(provider_calls(Some(Duration::from_secs(3600))).await, 1);
        assert_eq!(provider_calls(Some(Duration::from_secs(60))).await, 3);
    }
}

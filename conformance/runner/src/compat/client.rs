//! Aliases that keep the public names and paths of earlier releases working, for the modules `target` and `aws`.

use crate::aws::clean::CleanupReport;
use crate::aws::consent::ResourceEstimate;
use crate::aws::names::{Disposition, ResourceFilter};

pub use lookback_client::s3::S3Error as Trouble;

pub use crate::aws::guard::RunEnd as Ended;
pub use crate::aws::names::Disposition as Standing;

/// The former name of `FetchedObject`.
#[deprecated(note = "use `FetchedObject`")]
pub type Fetched = lookback_client::s3::FetchedObject;

/// The former name of `ListedObject`.
#[deprecated(note = "use `ListedObject`")]
pub type Listed = lookback_client::s3::ListedObject;

/// The former name of `S3Client`.
#[deprecated(note = "use `S3Client`")]
pub type Remote = lookback_client::s3::S3Client;

/// The former name of `LocalBuckets`.
#[deprecated(note = "use `LocalBuckets`")]
#[cfg(feature = "embedded")]
pub type Local = crate::target::buckets::LocalBuckets;

/// The former name of `CleanupReport`.
#[deprecated(note = "use `CleanupReport`")]
pub type Cleaned = CleanupReport;

/// The former name of `ResourceEstimate`.
#[deprecated(note = "use `ResourceEstimate`")]
pub type Bill = ResourceEstimate;

/// The former name of `ResourceFilter`.
#[deprecated(note = "use `ResourceFilter`")]
pub type Wanted = ResourceFilter;

/// The former name of `dry_run`.
#[deprecated(note = "use `dry_run`")]
pub async fn look(
    target: &dyn lookback_client::Target,
    filter: &ResourceFilter,
) -> Result<(Vec<String>, CleanupReport), String> {
    crate::aws::clean::dry_run(target, filter).await
}

impl CleanupReport {
    /// The former name of `system_backups_note`.
    #[deprecated(note = "use `system_backups_note`")]
    pub fn about_system(&self) -> Option<String> {
        self.system_backups_note()
    }
}

impl ResourceEstimate {
    /// The former name of `consent_message`.
    #[deprecated(note = "use `consent_message`")]
    pub fn refusal(&self, region: &str) -> String {
        self.consent_message(region)
    }
}

impl ResourceFilter {
    /// The former name of `classify`.
    #[deprecated(note = "use `classify`")]
    pub fn standing(&self, name: &str) -> Disposition {
        self.classify(name)
    }
}

/// Moved to [`lookback_client::http`].
pub mod http {
    pub use lookback_client::http::{HttpClient, HttpResponse};
    pub use lookback_client::limits::{ANSWER_S_MAX, CONNECT_S_MAX};
    pub use lookback_client::trust::{sdk_http_client as tls_client, trust};
    pub use lookback_command::chain;

    pub use crate::compat::sdk::{client, of_connector};

    /// The former name of `HttpClient`.
    #[deprecated(note = "use `HttpClient`")]
    pub type Plain = HttpClient;

    /// The former name of `HttpResponse`.
    #[deprecated(note = "use `HttpResponse`")]
    pub type PlainAnswer = HttpResponse;
}

/// Raw requests through an AWS SDK client.
pub mod wire {
    pub use crate::compat::sdk::Exchange;
}

/// Moved to [`lookback_client::account`].
pub mod account {
    pub use lookback_client::account::describe_account as line;
}

/// Moved to [`lookback_client::credentials`].
pub mod chain {
    pub use lookback_client::credentials::{
        CredentialCache, Credentials, NoCredentials, ProvideCredentials, SharedCredentialsProvider,
        credentials,
    };

    /// The former name of `CredentialCache`.
    #[deprecated(note = "use `CredentialCache`")]
    pub type Renewed = CredentialCache;
}

/// Moved to [`lookback_client`].
pub mod target {
    pub use lookback_client::RateLimitedTarget;

    /// The former name of `RateLimitedTarget`.
    #[deprecated(note = "use `RateLimitedTarget`")]
    pub type Careful = RateLimitedTarget;
}

//! Aliases that keep the public names and paths of earlier releases working, for the modules `target` and `aws`.

use crate::aws::consent::ResourceEstimate;

pub use lookback_client::s3::S3Error as Trouble;

pub use crate::aws::guard::RunEnd as Ended;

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

/// The former name of `ResourceEstimate`.
#[deprecated(note = "use `ResourceEstimate`")]
pub type Bill = ResourceEstimate;

impl ResourceEstimate {
    /// The former name of `consent_message`.
    #[deprecated(note = "use `consent_message`")]
    pub fn refusal(&self, region: &str) -> String {
        self.consent_message(region)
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

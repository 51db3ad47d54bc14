//! The services that cases run against.
//!
//! [`Target`] and everything that reaches a remote service are re-exported from `lookback_client`. The feature `embedded` adds
//! the reference model as a target: in process ([`model`]) or behind a local server ([`mod@reference`]).

#[cfg(feature = "embedded")]
mod local_buckets;
#[cfg(feature = "embedded")]
pub mod model;
#[cfg(feature = "embedded")]
pub mod reference;

pub use lookback_client::{
    Caller, Description, Identities, RawAnswer, Request, Target, Unreachable, clock, endpoint,
    retry, sign,
};

pub use lookback_launch::one_clock;
// Former names, kept for compatibility.
pub use crate::compat::client::{http, wire};

/// A target's S3.
pub mod buckets {
    pub use lookback_client::s3::{Buckets, FetchedObject, ListedObject, S3Client, S3Error};

    #[cfg(feature = "embedded")]
    pub use super::local_buckets::LocalBuckets;
    // Former names, kept for compatibility.
    #[cfg(feature = "embedded")]
    #[allow(deprecated)]
    pub use crate::compat::client::Local;
    #[allow(deprecated)]
    pub use crate::compat::client::{Fetched, Listed, Remote, Trouble};
}

//! The certificate authorities that requests to an S3 endpoint trust.

pub use lookback_client::trust::{Trusted, trust, trusted};

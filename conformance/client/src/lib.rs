//! Outgoing HTTP and S3 requests.

pub mod limits;
pub mod pagination;
pub mod s3;
pub mod transport;
pub mod trust;

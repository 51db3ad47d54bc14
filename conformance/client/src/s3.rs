//! S3 clients.

mod connector;
mod endpoint;
mod reader;
mod store;

pub use connector::Connector;
pub use endpoint::S3Endpoint;
pub use reader::{BucketReader, KeyRoot};

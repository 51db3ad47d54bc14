//! S3 access, in two forms that share one transport and one guard against endless listings.
//!
//! - [`S3Client`] implements [`Buckets`] for tests of a service. It creates and deletes buckets and reports keys byte for
//!   byte, neither of which `object_store` can do. It holds objects in memory.
//! - [`BucketReader`] and [`S3Endpoint`] stream objects of any size through `object_store`, so that the same code can work
//!   on a folder or on S3.

mod buckets;
mod client;
mod connector;
mod endpoint;
mod reader;
mod store;
#[cfg(test)]
mod tests;

pub use buckets::{Buckets, FetchedObject, ListedObject, S3Error};
pub use client::S3Client;
pub use connector::Connector;
pub use endpoint::S3Endpoint;
pub use reader::{BucketReader, KeyRoot};

//! S3 access, in two forms that share one transport and one guard against endless listings.
//!
//! - [`S3Client`] implements [`Buckets`] for tests of a service. It creates and deletes buckets and reports keys byte
//!   for byte, neither of which `object_store` can do. It holds objects in memory.
//! - [`BucketReader`] and [`S3Endpoint`] stream objects of any size through `object_store`, so that the same code can
//!   work on a folder or on S3.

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

/// Whether an endpoint accepts the bucket only as part of the host name, as AWS's FIPS endpoints do.
fn needs_bucket_in_host(endpoint: &url::Url) -> bool {
    endpoint.domain().is_some_and(|it| it.starts_with("s3-fips."))
}

/// Replaces the XML of an S3 error at the end of a message with its code and its text.
pub fn without_xml(message: &str) -> String {
    let start = message.find("<?xml").or_else(|| message.find("<Error"));
    let (before, xml) = message.split_at(start.unwrap_or(message.len()));
    let parts = ["Code", "Message"].map(|name| crate::account::element(xml, name));
    match Vec::from_iter(parts.into_iter().flatten()).join(": ") {
        text if text.is_empty() => message.to_owned(),
        text => format!("{before}{text}"),
    }
}

//! Object storage for exports and imports: buckets in memory, in a folder or at an S3 endpoint.
//!
//! Open a [`Store`] at a [`Location`]. [`run_due_transfers`] then runs the [`export`]s and [`import`]s that are due in
//! the DynamoDB model against that store. Both stream their data, so memory use is bounded.

mod annotations;
mod error;
pub mod export;
pub(crate) mod folder;
pub mod import;
pub(crate) mod keys;
mod location;
pub(crate) mod protection;
pub mod store;
mod transfers;
pub(crate) mod upload;

pub use error::StoreError;
pub use location::Location;
pub use lookback_client::s3::Connector;
pub use store::{ObjectInfo, OpenError, Store};
pub use transfers::{ModelHandle, has_due_transfers, run_due_transfers};
pub use upload::Upload;
pub(crate) use upload::etag_of_parts;

//! Verifies DynamoDB exports on disk or in S3, using only their files.
//!
//! Call [`verify()`] with [`Options`] to get a [`Report`]. The other modules are its stages:
//!
//! 1. [`place`] and [`objects`] open a folder or a bucket; [`manifests`] checks the manifests and the layout.
//! 2. [`pool`] runs [`inflate`] (decompression) and [`scan`] (validation of each record) on all cores.
//! 3. [`spill`] stores digests of the records, partitioned by key, in memory and then in temporary files.
//! 4. [`compare`] finds duplicate keys and differences between exports; [`lookup`] rereads the records to report.
//!
//! [`verify_with`] also accepts a live [`table`] on either side of the comparison. [`band`] checks whether writes
//! within a restore's allowed time window explain the differences of the restored table. [`access`] finds the
//! credentials for tables and buckets.
//!
//! A record's digests take 32 bytes, or 64 when exports are compared. They overflow to disk, so memory use is bounded.
//!
//! Once an endpoint has responded, requests are retried through an outage of up to ten minutes. Inputs have these
//! limits:
//!
//! | limit | exit status if it is exceeded |
//! | --- | --- |
//! | 16 MiB in a line of a data file | 2 |
//! | 256 MiB in a manifest | 2 |
//! | 10,000 exports or 1,000 searched folders under a prefix | 2 |
//! | 1,000 shards | 2 |
//! | 10,000 pages, 2,000,000 entries, or 64 MiB in one response of an S3 listing | 2 |

mod cancel;
mod compared_inputs;
mod currency;
mod extent;
mod inputs;
mod keys;
mod line_set;
mod locate;
mod overlap;
mod parts;
mod periods;
mod reformatted;
mod repair;
mod selection;
mod tally;

pub mod access;
pub mod band;
pub mod compare;
pub mod finding;
mod inflate;
pub mod invariant;
pub mod lookup;
pub mod manifests;
pub mod objects;
pub mod place;
pub mod pool;
pub mod progress;
pub mod report;
pub mod scan;
pub mod spill;
pub mod table;
pub mod verify;

pub use cancel::Cancel;
pub use extent::Extent;
pub use report::Report;
pub use tally::Expiry;
pub use verify::{Extras, Options, Verified, check_manifests, verify, verify_with};

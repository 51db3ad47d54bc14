//! The reference server: Lookback's model of DynamoDB, served over HTTP, with the S3 API that exports and imports need.
//!
//! - [`server::Server`] starts a server inside a program or a test.
//! - [`scenario`] injects the faults and worst-case legal behaviours of `lookback rehearse`.
//! - [`storage`] holds the buckets and runs exports and imports.

mod choice_mode;
pub mod scenario;
pub mod server;
pub mod storage;

pub use choice_mode::ChoiceMode;

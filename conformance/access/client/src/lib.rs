//! The client through which Lookback reaches DynamoDB and S3.
//!
//! - [`ConnectOptions::connect`] turns a URL into a [`Target`], the interface to a service under test.
//! - [`Target::call`] sends one [`Request`] as given, with the idempotency token that an SDK would add ([`tokens`]);
//!   [`retry::call`] also retries transient failures.
//! - [`s3`] reads and writes objects.
//! - A request's [`Operation`] and [`Input`] say what it is about, and [`body`] which items it writes.
//! - The [`ledger`] records what a run has created, so that the run deletes that and nothing else.
//! - All commands share the code for polling ([`wait`]), [`pagination`] and [`retry`].
//!
//! All requests go through [`transport`], which enforces the [`limits`]. Only the AWS SDK's credential providers use
//! the SDK's own HTTP client.

pub mod account;
mod answer;
pub mod aws_backup;
pub mod body;
pub mod capability;
pub mod clock;
pub mod connect;
pub mod credentials;
pub mod definition;
pub mod endpoint;
pub mod environment;
pub mod fault;
pub mod http;
pub mod in_flight;
mod input;
pub mod ledger;
pub mod limits;
mod link;
pub mod listing;
mod operation;
pub mod pace;
pub mod pagination;
pub mod partition;
pub mod prices;
mod rate_limited;
mod recent_calls;
mod redirect;
pub mod retry;
pub mod s3;
#[cfg(test)]
mod scripted;
pub mod sign;
mod target;
pub mod time_limit;
pub mod tokens;
pub mod transport;
pub mod trust;
pub mod wait;
mod wire;
pub mod wrapper;

pub use answer::adapt_headers;
pub use answer::{Answer, shortened};
pub use connect::{ConnectError, ConnectOptions};
pub use input::{Body, IncrementalExport, Input};
pub use link::ChildLink;
pub use operation::{Access, Operation};
pub use rate_limited::RateLimitedTarget;
pub use target::{Caller, Description, Identities, Need, RawAnswer, Request, Target, Unreachable};

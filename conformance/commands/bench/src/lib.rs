//! Compares the speed of DynamoDB-compatible services, and separates real differences from noise.
//!
//! - [`service`] connects to a running service, or starts one as a supervised child [`process`].
//! - [`field`] holds the services under comparison, each with its tables and connections.
//! - [`rounds`] measures throughput while the services take turns under [`load`]. [`work`] and [`item`] generate the
//!   requests, and [`wire`] sends them.
//! - [`artefacts`] times backups, restores and exports, which it requests through [`call`]. `pairs` compares those
//!   times.
//! - [`ratio`] computes throughput ratios with confidence intervals.
//! - [`run`] runs a whole comparison, [`report`] holds the results, [`table`] formats them, and
//!   `conclusion` says which service is faster.
//! - `gate` instead decides whether one service is slower than another by more than is tolerated.
//!
//! Create each [`service::Service`], pass them to [`run::compare`], and render a [`report::Report`] with [`table`] or
//! [`report::Report::html`]. The load generator uses one thread, to leave as much CPU as possible to the services.

pub mod artefacts;
pub mod call;
pub mod cli;
mod conclusion;
pub mod field;
pub mod gate;
pub mod item;
pub mod load;
mod page;
mod pairs;
pub mod process;
pub mod ratio;
pub mod report;
pub mod rounds;
pub mod run;
pub mod service;
pub mod table;
pub mod usage;
pub mod wire;
pub mod work;

//! Compares the speed of DynamoDB-compatible services, and separates real differences from noise.
//!
//! ```text
//! service ── process     a running service, or a supervised child process
//!    │
//! field                  its tables and connections
//!    ├── rounds          operations under load, in turns: load ── wire, work, item
//!    └── artefacts       backups, restores, exports: call ── wire
//! ratio                  throughput ratios with confidence intervals
//! run ── report ── table
//! ```
//!
//! Get each [`service::Service`], pass them to [`run::compare`], and render a [`report::Report`] with [`table`]. The load
//! generator uses one thread, to leave as much CPU as possible to the services.

pub mod artefacts;
pub mod call;
mod compat;
pub mod field;
pub mod item;
pub mod load;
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

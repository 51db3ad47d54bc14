//! The command `lookback`, which checks DynamoDB-compatible services. Its entry point is [`cli::main`].
//!
//! The work is done by separate crates, which are re-exported here:
//!
//! - `lookback-runner` ([`corpus`], [`case`], [`target`], [`run`], [`report`] and others): runs test cases and reports
//!   verdicts;
//! - `lookback-server` ([`server`], [`s3`], [`serve`]): the reference server;
//! - [`explore`]: compares two services on random sequences of requests;
//! - [`soak`]: checks backups, restores and exports under load and faults;
//! - [`sql`]: the same for stores that speak PostgreSQL's protocol;
//! - [`verify_export`]: verifies and compares exports on disk or in S3;
//! - [`bench`]: compares the speed of services;
//! - [`signals`]: handles Ctrl-C and SIGTERM.

pub mod cli;

pub use lookback_bench as bench;
pub use lookback_command as signals;
pub use lookback_explore as explore;
pub use lookback_runner::{
    aws, bind, case, corpus, expectations, explain, pattern, report, resume, run, target, tier,
    traces,
};
pub use lookback_server::{s3, serve, server};
pub use lookback_soak as soak;
pub use lookback_sql as sql;
pub use lookback_verify_export as verify_export;

//! Support code for Lookback's command-line programs.
//!
//! - Errors: [`CommandError`], [`report_error`].
//! - Terminal output that is safe for untrusted text: [`print()`], [`print_diagnostic`], [`log()`].
//! - Numbers with their noun: [`counted`].
//! - Files: [`read`]; [`begin_run`], [`accept_options`] and [`write_report`] for what a run produces; [`update`] for
//!   what the user keeps.
//! - Warnings, which every report lists: [`warn`]. Secrets, which no report may contain: [`hide_secrets`].
//! - Interrupts: [`listen`].

mod bar;
mod error;
mod help;
mod input;
mod lock;
mod log;
pub mod modes;
mod output;
mod outputs;
mod plural;
mod process_group;
mod replace;
mod sanitise;
mod secrets;
mod shard;
mod shell;
mod signals;
mod stack;
mod start_command;
mod warnings;
mod watchdog;

pub use bar::Bar;
pub use error::{CommandError, EXIT_ERROR, INTERRUPTED, chain, report_error, report_usage_error};
pub use help::with_short_help;
pub use input::{decoded, read};
pub use lock::Lock;
pub use log::{log, log_verbosely};
pub use output::columns;
pub use output::{print, print_verbatim, replace_section};
pub use outputs::{accept_options, begin_run, end_run, fail_at_end};
pub use outputs::{create, write, write_report};
pub use plural::counted;
pub use process_group::{GroupSignal, ProcessGroup};
pub use replace::{discard, ensure_updatable, replace, update};
pub use sanitise::{print_diagnostic, sanitised};
pub use secrets::{hide_secrets, hide_secrets_in_log, service_name};
pub use shard::Shard;
pub use shell::{IS_OPTIMISED, note_if_unoptimised};
pub use shell::{program, quote, relative};
pub use signals::is_interrupted;
pub use signals::{Signals, listen};
pub use stack::on_large_stack;
pub use start_command::program_of;
pub use warnings::{keep_warning, warn, warnings};
pub use watchdog::Watchdog;

//! Support code for Lookback's command-line programs.
//!
//! - Errors: [`CommandError`], [`report_error`].
//! - Terminal output that is safe for untrusted text: [`print()`], [`print_diagnostic`], [`log()`].
//! - Numbers with their noun: [`counted`].
//! - Files: [`read`], and the atomic [`write()`].
//! - Interrupts: [`listen`].

mod bar;
mod error;
mod help;
mod log;
pub mod modes;
mod output;
mod plural;
mod process_group;
mod replace;
mod sanitise;
mod shard;
mod shell;
mod signals;
mod stack;

pub use bar::Bar;
pub use error::{CommandError, EXIT_ERROR, INTERRUPTED, chain, report_error, report_usage_error};
pub use help::with_short_help;
pub use log::{log, log_verbosely};
pub use output::columns;
pub use output::{print, print_verbatim, read, replace_section, write};
pub use plural::counted;
pub use process_group::{GroupSignal, ProcessGroup};
pub use replace::{discard, replace};
pub use sanitise::{print_diagnostic, sanitised};
pub use shard::Shard;
pub use shell::{IS_OPTIMISED, note_if_unoptimised};
pub use shell::{program, quote, relative};
pub use signals::is_interrupted;
pub use signals::{Signals, listen};
pub use stack::on_large_stack;

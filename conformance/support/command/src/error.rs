//! One-line error messages and exit codes.

use std::error::Error;
use std::process::ExitCode;

use clap::error::ErrorKind;

use crate::print;

/// Exit code of a command that could not run, as opposed to one that found a failure.
pub const EXIT_ERROR: u8 = 2;
/// Exit code after an interrupt, as shells report it for Ctrl-C.
pub const INTERRUPTED: u8 = 130;

/// A command could not run. The message is one line and says what to do.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct CommandError(pub String);

impl CommandError {
    /// The error for a file that the user has named, and that cannot be written.
    pub fn unwritable(path: &std::path::Path, error: std::io::Error) -> Self {
        let path = path.display();
        Self(format!("cannot write {path}: {error}; give another file"))
    }
}

impl CommandError {
    /// The error of a run that has panicked: one of Lookback's own invariants is broken. The panic has printed which.
    pub fn internal(seed: Option<u64>) -> Self {
        let seed = seed.map(|it| format!(" with the seed {it}"));
        Self(format!(
            "internal error; this is a defect of Lookback and not of the service, so please report the lines above{}",
            seed.unwrap_or_default()
        ))
    }
}

/// Prints the error and returns [`EXIT_ERROR`].
pub fn report_error(error: &CommandError) -> ExitCode {
    crate::print_diagnostic(&format!("error: {error}"));
    ExitCode::from(EXIT_ERROR)
}

/// Prints a usage error on one line. Requests for help or the version are printed in full and succeed, and a missing
/// command gets the help.
pub fn report_usage_error(error: &clap::Error) -> ExitCode {
    if matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) {
        print(&error.to_string());
        return ExitCode::SUCCESS;
    }
    let text = error.to_string();
    if error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        crate::print_diagnostic(text.trim_end());
        return ExitCode::from(EXIT_ERROR);
    }
    let lines: Vec<&str> = text
        .lines()
        .map(str::trim)
        .take_while(|line| !line.starts_with("Usage:") && !line.starts_with("For more information"))
        .filter(|line| !line.is_empty())
        .collect();
    crate::print_diagnostic(&format!("{} (see `lookback help`)", lines.join(" ").replace(" tip: ", "; tip: ")));
    ExitCode::from(EXIT_ERROR)
}

/// Formats an error and its sources on one line.
pub fn chain(error: &dyn Error) -> String {
    let mut message = error.to_string();
    let mut cause = error.source();
    while let Some(inner) = cause {
        let text = inner.to_string();
        if !message.contains(&text) {
            message.push_str(": ");
            message.push_str(&text);
        }
        cause = inner.source();
    }
    message
}

//! What GitHub Actions shows of a step: annotations, and a job summary in Markdown.

use std::env;
use std::fs::OpenOptions;
use std::io::Write as _;

use lookback_command::{CommandError, hide_secrets, sanitised, warnings};

/// How many annotations a step may have; GitHub drops the rest silently.
pub const ANNOTATIONS_MAX: usize = 10;
/// The size limit of a summary, in bytes: GitHub drops a summary above 1 MiB.
pub const SUMMARY_BYTES_MAX: usize = 900 << 10;

pub fn is_in_github_actions() -> bool {
    env::var_os("GITHUB_ACTIONS").is_some()
}

/// The line of a log that annotates the step with an error.
pub fn annotation(title: &str, message: &str) -> String {
    let title = escape_workflow_command(title).replace(':', "%3A").replace(',', "%2C");
    let message = escape_workflow_command(message);
    format!("::error title={title}::{message}\n")
}

pub fn escape_workflow_command(text: &str) -> String {
    sanitised(text).replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// Appends a text and the run's warnings to the job summary, if there is one.
///
/// # Errors
/// Its file cannot be written, and there is no run that could end with that after its other reports.
pub fn append_job_summary(text: &str) -> Result<(), CommandError> {
    let Some(path) = env::var_os("GITHUB_STEP_SUMMARY") else {
        return Ok(());
    };
    // Indented lines are code, so a warning that quotes a service stays text.
    let warnings =
        warnings().into_iter().map(|it| format!("\n**Warning**\n\n    {}\n", sanitised(&it).replace('\n', "\n    ")));
    let text = hide_secrets(text).into_owned() + &String::from_iter(warnings);
    let file = OpenOptions::new().create(true).append(true).open(&path);
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(|error| CommandError(format!("GITHUB_STEP_SUMMARY: {error}")))
        .or_else(lookback_command::fail_at_end)
}

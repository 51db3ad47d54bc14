//! Writes a report file whole or not at all. On the way, it adds the run's warnings and the [`mark`] that identifies
//! Lookback's reports, and hides secrets.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::atomic::Ordering;

use super::{Named, Output, RUN, fail_at_end, identity, lock, mark};
use crate::output::is_standard_output;
use crate::{CommandError, hide_secrets, sanitised, warnings};

/// The latest version of a report. A command may write several, so that a kill leaves the results so far.
pub(super) struct Latest {
    text: String,
    /// How many warnings there were when it was written. `None` if it waits for the end of the run.
    warning_count: Option<usize>,
}

/// The option for this report's format, guessed from its first characters.
fn option_of(text: &str) -> &'static str {
    match text {
        _ if text.starts_with("<?xml") => "junit",
        _ if text.starts_with('<') => "html",
        _ => "json",
    }
}

/// Writes a report. Returns false if the write is deferred to the end of the run, or has failed. A failure does not
/// stop other reports: it is recorded, and the run ends with that error.
///
/// # Errors
/// The file cannot be written, and `begin_run` was not called, so the error cannot be recorded.
pub fn write_report(path: &Path, text: &str) -> Result<bool, CommandError> {
    // Several formats may go to the same path, such as /dev/null.
    let of_form = Output::of(path).find(|it| it.named.is(&[option_of(text)]));
    let Some(output) = of_form.or_else(|| Output::of(path).next()) else {
        let unnamed =
            Output::new(Named { option: option_of(text).to_owned(), path: path.to_owned(), is_folder: false });
        return was_written(write(&unnamed, text));
    };
    let is_accepted = RUN.get().is_some_and(|it| it.is_accepted.load(Ordering::Relaxed));
    // A stream takes only one version. An earlier report stays for as long as the options may still be rejected.
    let must_wait = identity(path).is_none() || (!is_accepted && path.exists());
    let written = (!must_wait).then(|| write(output, text));
    *lock(&output.report) = written
        .as_ref()
        .is_none_or(Result::is_ok)
        .then(|| Latest { text: text.to_owned(), warning_count: (!must_wait).then(|| warnings().len()) });
    written.map_or(Ok(false), was_written)
}

fn was_written(result: Result<(), CommandError>) -> Result<bool, CommandError> {
    match result {
        Ok(()) => Ok(true),
        Err(error) => fail_at_end(error).map(|()| false),
    }
}

/// Writes a report that has waited, or that lacks a later warning, such as one from stopping the service.
pub(super) fn finish(output: &Output, is_rejected: bool) -> Result<(), CommandError> {
    let is_file = identity(&output.named.path).is_some();
    match lock(&output.report).take() {
        Some(latest) if latest.warning_count == Some(warnings().len()) => Ok(()),
        Some(latest) if !(is_rejected && is_file) => write(output, &latest.text),
        _ => Ok(()),
    }
}

fn write(output: &Output, text: &str) -> Result<(), CommandError> {
    let text = match output.named.option.as_str() {
        "json" => mark::add_to_json(&warnings::json_with_warnings(text)),
        "junit" => warnings::junit_with_warnings(text).into_owned(),
        "html" => mark::add_to_html(&warnings::html_with_warnings(text)),
        // shields.io rejects a badge with a member that it does not know.
        _ => text.to_owned(),
    };
    let text = hide_secrets(&text);
    // A CI system would obey commands such as `::error::` in its log. Escaping them does not change a JSON value, and
    // the other formats are already escaped.
    let text = match is_standard_output(&output.named.path) {
        true => sanitised(&text).into(),
        false => text,
    };
    match output.create(text.as_bytes()) {
        // A reader such as `head` has had enough.
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(()),
        Err(error) => Err(CommandError::unwritable(&output.named.path, error)),
        Ok(_) => Ok(()),
    }
}

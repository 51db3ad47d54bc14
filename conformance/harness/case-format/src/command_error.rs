//! Converts this crate's errors into the error that ends a command.

use lookback_command::CommandError;

use crate::case::error::CaseError;
use crate::corpus::CorpusError;

impl From<CorpusError> for CommandError {
    fn from(error: CorpusError) -> Self {
        if let CorpusError::Cases(errors) = &error {
            for error in errors.iter().take(20) {
                eprint!("{}", render(error));
            }
        }
        Self(match &error {
            CorpusError::Cases(errors) => {
                let first = errors.first().map(ToString::to_string).unwrap_or_default();
                format!("{error}, the first at {first}; fix what is marked above")
            }
            _ => error.to_string(),
        })
    }
}

/// Renders an error with an excerpt of its file.
fn render(error: &CaseError) -> String {
    let mut text = String::new();
    match miette::GraphicalReportHandler::new().render_report(&mut text, error) {
        Ok(()) => text,
        Err(_) => format!("{error}\n"),
    }
}

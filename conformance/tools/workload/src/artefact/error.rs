//! The ways in which an admin operation fails.

use lookback_client::Answer;
use lookback_client::pagination::EndlessListing;

/// Why a backup, restore, export or table deletion failed. Errors are counted by message, so messages must not contain
/// ids or times.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum AdminError {
    #[error("the service does not offer {0}")]
    Unsupported(String),
    /// `error` is the name of the service's error, or else the HTTP status.
    #[error("{operation}: {error}")]
    Rejected { operation: String, error: String },
    #[error("point-in-time recovery is disabled although it was enabled")]
    RecoveryDisabled,
    #[error("an export has failed: {0}")]
    ExportFailed(String),
    /// Any other reason why a check could not be completed.
    #[error("{0}")]
    Inconclusive(String),
    /// An export's files are missing, unreadable or inconsistent with its manifests (EXPORT-FORMAT-017).
    #[error("the files of an export contradict each other: {1}")]
    CorruptExport(Cause, String),
    #[error("a table with point-in-time recovery was deleted, and no SYSTEM backup is listed (SYSTEM-BACKUP-001)")]
    NoSystemBackup,
    /// Any other violation of a guarantee.
    #[error("{1}")]
    Violation(Cause, String),
    /// There was nothing to check, and the service is not at fault.
    #[error("{0}")]
    Skipped(String),
}

/// Identifies a violation in the file of `--expectations`, such as `on-demand-backup: gone`. Unlike the violation's
/// message, it has no details.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Cause {
    path: String,
    kind: String,
    counts_once: bool,
}

impl Cause {
    pub fn new(path: impl Into<String>, kind: impl Into<String>) -> Self {
        Self { path: path.into(), kind: kind.into(), counts_once: false }
    }

    /// Marks this as a defect of a source table. It counts once, however many restored tables repeat it.
    pub fn of_source(self) -> Self {
        Self { counts_once: true, ..self }
    }

    fn text(&self) -> String {
        format!("{}: {}", self.path, self.kind)
    }
}

impl From<String> for AdminError {
    fn from(message: String) -> Self {
        Self::Inconclusive(message)
    }
}

impl From<&str> for AdminError {
    fn from(message: &str) -> Self {
        message.to_owned().into()
    }
}

impl AdminError {
    /// The cause, if this can be a violation.
    pub fn cause(&self) -> Option<String> {
        match self {
            Self::Violation(it, _) | Self::CorruptExport(it, _) => Some(it.text()),
            Self::NoSystemBackup => Some(super::UNLISTED_SYSTEM_BACKUP.to_owned()),
            _ => None,
        }
    }

    pub fn counts_once(&self) -> bool {
        matches!(self, Self::Violation(cause, _) if cause.counts_once)
    }

    /// Assigns a violation to a recovery path. The steps that several recovery paths share do not know theirs.
    pub fn on_path(mut self, path: &str) -> Self {
        if let Self::Violation(cause, _) | Self::CorruptExport(cause, _) = &mut self {
            path.clone_into(&mut cause.path);
        }
        self
    }

    /// Whether the service returned an error whose name contains `name`.
    pub fn is_rejection(&self, name: &str) -> bool {
        matches!(self, Self::Rejected { error, .. } if error.contains(name))
    }

    /// The error for a paginated read that does not end. Many pages are legal, but a repeated cursor is not.
    pub fn endless_pagination(operation: &str, cause: EndlessListing) -> Self {
        match cause {
            EndlessListing::RepeatedCursor(_) => {
                Self::Violation(Cause::new(operation, "repeated cursor"), format!("{operation} repeats a cursor"))
            }
            _ => Self::Inconclusive(format!("{operation} returns {cause}")),
        }
    }

    /// Downgrades an error of the clean-up to [`Self::Skipped`]. A failed deletion does not affect the outcome, because
    /// the data has already been read.
    pub fn during_clean_up(self) -> Self {
        match self {
            Self::Rejected { .. } | Self::Inconclusive(_) => Self::Skipped(self.to_string()),
            other => other,
        }
    }
}

/// Returns a successful response unchanged, and converts any other into an [`AdminError`].
pub(super) fn require_success(operation: &str, answer: Answer) -> Result<Answer, AdminError> {
    if answer.is_ok() {
        return Ok(answer);
    }
    let operation = operation.to_owned();
    if answer.error() == Some("UnsupportedOperationException") || answer.not_implemented().is_some() {
        return Err(AdminError::Unsupported(operation));
    }
    let status = || format!("HTTP {}", answer.raw.status);
    let error = answer.error().map_or_else(status, str::to_owned);
    Err(AdminError::Rejected { operation, error })
}

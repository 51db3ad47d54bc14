//! What a [`Saver`](super::Saver) reports about each finding, so that its caller can tell the user. In every event, `cause` is the
//! symptom by which the finding is known, and `path` is its case file. The *test* of a case is its pytest file.

use std::path::Path;

use lookback_reproduce::Reproduction;

use super::drafts::Stored;
use crate::judge::items::difference::Cause;

/// What became of one finding.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum SaveEvent<'a> {
    /// Its program was shrunk and saved as a case.
    #[non_exhaustive]
    Saved {
        /// The description of the difference.
        cause: &'a str,
        /// The file of the case.
        path: &'a Path,
        /// The number of steps of the case, apart from waits.
        steps: usize,
        /// The shrunk case, and the path of its pytest file.
        test: Option<(&'a Reproduction, &'a Path)>,
        /// Whether later runs replay it.
        is_regression: bool,
    },
    /// It shrank to the same calls as the existing case at `path`, which now covers this cause too.
    #[non_exhaustive]
    Merged { cause: &'a str, path: &'a Path },
    /// Its case is saved without a test, because the case in the file `lookalike` seems to show the same defect and has one.
    #[non_exhaustive]
    Lookalike {
        cause: &'a str,
        path: &'a Path,
        lookalike: &'a Path,
    },
    /// Shrinking it revealed a different defect, which was saved as a case of its own.
    #[non_exhaustive]
    Other { cause: &'a str, path: &'a Path },
    /// Its case is saved without a test.
    #[non_exhaustive]
    NotShrunk {
        cause: &'a str,
        path: &'a Path,
        why: &'a str,
    },
    /// Its item program did not show the difference again, so nothing was saved.
    #[non_exhaustive]
    NotReproduced {
        cause: &'a Cause,
        /// The number of the program.
        program: u64,
    },
}

impl<'a> SaveEvent<'a> {
    /// The event for a finding after shrinking. `shrunk` is the result of that, and `stored` says how it was saved. `is_regression` says
    /// whether later runs replay its case.
    pub(super) fn of_stored(
        cause: &'a str,
        stored: &'a Stored,
        shrunk: &'a Reproduction,
        is_regression: bool,
    ) -> Self {
        match stored {
            Stored::Own(paths) => match &paths.test {
                Some(test) => Self::Saved {
                    cause,
                    path: &paths.case,
                    steps: shrunk.call_count(),
                    test: Some((shrunk, test)),
                    is_regression,
                },
                None => Self::NotShrunk {
                    cause,
                    path: &paths.case,
                    why: shrunk.why_no_test(),
                },
            },
            Stored::Lookalike { case, lookalike } => Self::Lookalike {
                cause,
                path: case,
                lookalike,
            },
            Stored::Merged { case } => Self::Merged { cause, path: case },
        }
    }
}

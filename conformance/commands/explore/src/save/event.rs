//! What a [`Saver`](super::Saver) reports about each finding, so that its caller can tell the user.

use std::path::Path;

use lookback_reproduce::Reproduction;

use super::drafts::Stored;

/// What became of one finding.
#[derive(Clone, Copy, Debug)]
pub struct SaveEvent<'a> {
    /// The symptom by which the finding is known.
    pub cause: &'a str,
    /// The file of its case, if one was saved.
    pub case: Option<&'a Path>,
    pub outcome: SaveOutcome<'a>,
}

/// Whether a finding has got a pytest file, or else why not.
#[derive(Clone, Copy, Debug)]
pub enum SaveOutcome<'a> {
    /// It was shrunk, and has the pytest file `test`.
    Tested {
        shrunk: &'a Reproduction,
        test: &'a Path,
    },
    /// It was shrunk, and fails only at some times of day, which a pytest file cannot set.
    TimeBound {
        shrunk: &'a Reproduction,
    },
    /// Its case only records the responses.
    Observed,
    /// The case in the file `original` makes the same calls, or seems to show the same defect.
    Duplicate {
        original: &'a Path,
    },
    /// It is a different defect, which has shown while another finding was shrunk.
    Other,
    NotShrunk {
        why: &'a str,
    },
}

impl Stored {
    /// The file of the case that covers the finding.
    pub(super) fn case(&self) -> &Path {
        match self {
            Self::Own(paths) => &paths.case,
            Self::Lookalike { case, .. } | Self::Merged { case } => case,
        }
    }

    /// `shrunk` is what has been stored.
    pub(super) fn outcome<'a>(&'a self, shrunk: &'a Reproduction) -> SaveOutcome<'a> {
        match self {
            Self::Own(paths) => match &paths.test {
                Some(test) => SaveOutcome::Tested { shrunk, test },
                None if shrunk.times_of_day.is_some() => SaveOutcome::TimeBound { shrunk },
                None => SaveOutcome::NotShrunk { why: shrunk.why_no_test() },
            },
            Self::Lookalike { lookalike, .. } => SaveOutcome::Duplicate { original: lookalike },
            Self::Merged { case } => SaveOutcome::Duplicate { original: case },
        }
    }
}

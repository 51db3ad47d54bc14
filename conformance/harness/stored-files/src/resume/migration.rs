//! Migrates `--resume` files of releases up to 0.9.0, which hold only a checksum of each case and no copy of it.

use lookback_case_format::case::Case;

use crate::resume::state::{CaseProgress, Stage, checksum, hash};

/// Whether a case matches a saved checksum. Version 1 of the format hashed the whole case.
pub fn is_unchanged(case: &Case, saved: &str) -> bool {
    hash(case) == saved || checksum(&case.source()) == saved
}

/// Handles an entry whose case has changed to `current`, or no longer exists. Returns the case to use, and a phrase
/// that tells the user what happens to it.
pub(crate) fn migrate(id: &str, entry: &mut CaseProgress, current: Option<&Case>) -> (Case, &'static str) {
    let mut case = current.cloned().unwrap_or_else(|| Case::placeholder(id));
    let fate = match (&entry.stage, current) {
        (Stage::Judged(_), _) => {
            // The verdict belongs to the old steps, so an expectation file must not record it for the current ones.
            case.forget_source();
            "it keeps its verdict"
        }
        (_, Some(_)) => {
            entry.stage = Stage::Begun;
            "it starts again"
        }
        // Its tables may have waited for weeks, and the user may only have forgotten an option.
        (_, None) => "it stays pending until you give its --case-file or --corpus",
    };
    (case, fate)
}

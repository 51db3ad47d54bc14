//! Migrates the files of `--resume` up to release 0.9.0, which have only a checksum of each case.

use lookback_case_format::case::Case;
use serde_json::Value;

use crate::resume::state::{CaseProgress, Stage, checksum, hash};

/// Whether a case matches a saved checksum. Version 1 of the format hashed the whole case.
pub fn is_unchanged(case: &Case, saved: &str) -> bool {
    hash(case) == saved || checksum(&case.source) == saved
}

/// Goes on with an entry whose case has changed to `today`, or is gone. Returns the case that stands for it, and what
/// becomes of it.
pub(crate) fn migrate(id: &str, entry: &mut CaseProgress, today: Option<&Case>) -> (Case, &'static str) {
    let mut case = today.cloned().unwrap_or_else(|| Case::placeholder(id));
    let fate = match (&entry.stage, today) {
        (Stage::Judged(_), _) => {
            // Expectations must not take the verdict for one of today's text.
            case.source = Value::Null;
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

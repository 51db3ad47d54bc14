//! The fallback for a recording of another release that cannot be replayed: its recorded verdict is reported.

use lookback_findings::verdict::{CaseResult, Verdict};

use crate::recording::file::{Header, RecordedCase};

/// The recorded result of an entry that cannot be replayed, if another release made the recording. That release may
/// have sent other requests, so its verdict is kept.
pub fn recorded_result(header: &Header, entry: &RecordedCase) -> Option<CaseResult> {
    let lacks_verdict = matches!(entry.verdict, Verdict::Indeterminate | Verdict::Pending);
    let is_of_this_release = header.lookback == env!("CARGO_PKG_VERSION");
    if lacks_verdict || entry.invalid_reason.is_some() || is_of_this_release {
        return None;
    }
    let reason = format!("as lookback {} has recorded it", header.lookback);
    let reason = (entry.verdict != Verdict::Pass).then_some(reason);
    Some(CaseResult::new(&entry.case, entry.verdict, reason))
}

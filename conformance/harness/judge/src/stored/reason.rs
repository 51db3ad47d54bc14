//! Recovers the kind of a reason (why a case has neither passed nor failed) from its text, which is all that files
//! hold.

use lookback_client::Unreachable;
use lookback_findings::finding::{Finding, Findings};
use lookback_findings::verdict::reason::{Prerequisite, Reason, ReasonKind};

/// The kinds whose text has a fixed prefix. The order matters: the prefix of `StateNotReached` also matches the three
/// kinds before it.
const KINDS: [ReasonKind; 18] = [
    ReasonKind::TransientStatusMissed,
    ReasonKind::TimerNotAwaited,
    ReasonKind::RejectsValidToo,
    ReasonKind::StateNotReached,
    ReasonKind::RunTimeLimit,
    ReasonKind::ResumedLate,
    ReasonKind::NotRun,
    ReasonKind::FaultyCase,
    ReasonKind::Declared,
    ReasonKind::NoS3,
    ReasonKind::NoBucket,
    ReasonKind::Missing(Prerequisite::MovableClock),
    ReasonKind::Missing(Prerequisite::TwoAccounts),
    ReasonKind::Missing(Prerequisite::TwoRegions),
    ReasonKind::Missing(Prerequisite::S3),
    ReasonKind::Missing(Prerequisite::DedicatedBucket),
    ReasonKind::Missing(Prerequisite::Http),
    ReasonKind::Missing(Prerequisite::Restarts),
];

pub fn read(text: String) -> Reason {
    let kind = kind_of(&text);
    Reason { kind, text }
}

pub fn kind_of(text: &str) -> ReasonKind {
    if let Some(kind) = KINDS.into_iter().find(|it| text.starts_with(it.prefix())) {
        return kind;
    }
    // Such a reason starts with the step that sent the request.
    if text.contains(&Unreachable::Broken(String::new()).to_string()) {
        return ReasonKind::RequestFailed;
    }
    let (operation, _) = text.split_once(": ").unwrap_or_default();
    ReasonKind::of_refused(operation.into())
}

/// Completes findings that were deserialised.
pub fn restore_kinds(findings: &mut Findings) {
    for finding in &mut findings.0 {
        restore_kind(finding);
    }
}

pub(super) fn restore_kind(finding: &mut Finding) {
    if finding.early_end_verdict().is_some() {
        finding.reason_kind = kind_of(&finding.why_unchecked());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_is_found_again_in_its_text() {
        for kind in KINDS.into_iter().chain([ReasonKind::Refused("Scan")]) {
            let reason = kind.because(": details");
            assert_eq!(read(reason.text.clone()), reason);
        }
    }

    /// The texts are literal because stored files contain them.
    #[test]
    fn stored_reasons_keep_their_kind() {
        use ReasonKind::*;
        for (reason, kind) in [
            ("not settled in time, the case allows 300 s", RunTimeLimit),
            ("continued too late by 90 s: steps/3", ResumedLate),
            ("not shown: the status was never CREATING", StateNotReached),
            ("not shown: the status ended too soon: CREATING", TransientStatusMissed),
            ("needs a movable clock", Missing(Prerequisite::MovableClock)),
            ("needs S3: --s3-endpoint", Missing(Prerequisite::S3)),
            ("CreateBackup: HTTP 501", Refused("CreateBackup")),
            ("steps/0 CreateBackup: HTTP 503", Other),
        ] {
            assert_eq!(kind_of(reason), kind, "{reason}");
        }
    }

    #[test]
    fn a_failed_request_is_recognised_behind_its_step() {
        let reason = format!("steps/0 Scan: {}", Unreachable::Broken("reset".to_owned()));
        assert_eq!(kind_of(&reason), ReasonKind::RequestFailed);
    }
}

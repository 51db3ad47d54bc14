//! What the ending of a case means for a recovery path whose items it has not compared.

use lookback_gate::evidence::paths::{self, Path};
use lookback_gate::evidence::{Coverage, LACKS};

use super::Verdict;
use super::reason::{Absence, NOT_RUN, Prerequisite, ReasonKind};
use crate::finding::RecoveryPath;
use crate::words::plain_names;

impl RecoveryPath {
    pub fn subject(self) -> Path {
        match self {
            Self::Backup => paths::BACKUP,
            Self::SystemBackup => paths::SYSTEM_BACKUP,
            Self::PointInTime => paths::POINT_IN_TIME,
            Self::Export => paths::EXPORT,
            Self::Incremental => paths::INCREMENTAL_EXPORT,
            Self::Import => paths::IMPORT,
        }
    }
}

/// The coverage of a path by a case that has ended early with this verdict and reason.
pub fn of_ending(path: RecoveryPath, verdict: Verdict, reason: &str) -> Coverage {
    let path = path.subject();
    match (Absence::parse(reason), ReasonKind::parse(reason)) {
        (_, kind) if verdict == Verdict::Indeterminate => {
            let advice = match kind {
                ReasonKind::RunTimeLimit => "run again with a higher --max-wait",
                _ if reason.starts_with(NOT_RUN) => "see why the service does not start",
                _ => "run again",
            };
            path.missing(plain_names(reason), advice)
        }
        (Some(Absence::Declared), _) => Coverage::left_out(LACKS),
        (Some(Absence::Refused(operation)), _) => path.without(operation),
        (Some(Absence::Buckets), _) | (_, ReasonKind::Missing(Prerequisite::S3)) => {
            Coverage::left_out("the lack of S3 (--s3-endpoint)")
        }
        (_, ReasonKind::Missing(Prerequisite::MovableClock)) => Coverage::left_out("--max-wait"),
        (_, ReasonKind::Missing(_)) => Coverage::left_out("the test setup"),
        (_, ReasonKind::TransientStatusMissed) => Coverage::left_out("timing"),
        _ => Coverage::missing(plain_names(reason), "fix that"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verdict::reason::CUT_SHORT;

    #[test]
    fn only_a_wait_that_has_run_out_asks_for_a_longer_one() {
        for (reason, advice) in [
            (CUT_SHORT, "run again with a higher --max-wait"),
            (NOT_RUN, "see why the service does not start"),
            ("the service is broken: its process has ended", "run again"),
        ] {
            let coverage = of_ending(RecoveryPath::Backup, Verdict::Indeterminate, reason);
            assert_eq!(coverage, paths::BACKUP.missing(reason, advice));
        }
    }
}

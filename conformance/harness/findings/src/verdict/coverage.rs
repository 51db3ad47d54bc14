//! Says why a *recovery path* (a kind of backup, restore, export or import) was not tested when its case ended before
//! comparing the items. The path was either left out, as by `--lacks`, or its result is missing, with advice for the
//! user.

use lookback_gate::evidence::paths::{self, Path};
use lookback_gate::evidence::{Coverage, LACKS};

use super::reason::{Prerequisite, Reason, ReasonKind};
use super::{CaseResult, Verdict};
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

/// The coverage of any path by a case that a crash has ended. The service offers the path, so `--lacks` is no remedy.
pub fn of_crash(run: &CaseResult) -> Option<Coverage> {
    let (check_log, (verdict, reason)) = (&run.check_log, run.ending());
    let has_crashed = check_log.met_broken_service || check_log.outage.is_some() || check_log.calls.fatal.is_some();
    (has_crashed && verdict == Verdict::Indeterminate)
        .then(|| Coverage::missing(plain_names(&reason), "repair the crashes, or run again"))
}

/// The coverage of a path by a case that has ended early with this verdict and reason.
pub fn of_ending(path: RecoveryPath, verdict: Verdict, reason: &Reason) -> Coverage {
    let path = path.subject();
    match reason.kind {
        ReasonKind::MinutesOver => Coverage::missing(plain_names(reason), "give more --minutes"),
        kind if verdict == Verdict::Indeterminate => {
            let advice = match kind {
                ReasonKind::RunTimeLimit => "run again with a higher --max-wait",
                ReasonKind::NotRun => "see why the service does not start",
                _ => "run again",
            };
            path.missing(plain_names(reason), advice)
        }
        ReasonKind::Declared => Coverage::left_out(LACKS),
        ReasonKind::Refused(operation) => path.without(operation.into()),
        kind if kind.lacks_buckets() => Coverage::left_out("the lack of S3 (--s3-endpoint)"),
        ReasonKind::Missing(Prerequisite::MovableClock) => Coverage::left_out("--max-wait"),
        ReasonKind::Missing(_) => Coverage::left_out("the test setup"),
        kind if kind.depends_on_timing() => Coverage::left_out("timing"),
        _ => Coverage::missing(plain_names(reason), "fix that"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crash_asks_for_its_repair() {
        let mut run = CaseResult::new("a", Verdict::Indeterminate, Some("why".to_owned()));
        assert_eq!(of_crash(&run), None);
        run.check_log.met_broken_service = true;
        let coverage = Coverage::missing("why", "repair the crashes, or run again");
        assert_eq!(of_crash(&run), Some(coverage));
    }

    #[test]
    fn only_a_wait_that_has_run_out_asks_for_a_longer_one() {
        for (kind, advice) in [
            (ReasonKind::RunTimeLimit, "run again with a higher --max-wait"),
            (ReasonKind::NotRun, "see why the service does not start"),
            (ReasonKind::Other, "run again"),
        ] {
            let reason = kind.because(": details");
            let coverage = of_ending(RecoveryPath::Backup, Verdict::Indeterminate, &reason);
            assert_eq!(coverage, paths::BACKUP.missing(reason.text, advice));
        }
    }
}

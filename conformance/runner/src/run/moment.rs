//! What the service takes a moment for: soon after a change it may still answer as before it, and no case fails for that.
//!
//! Only an answer that shows this is asked for again, and only for so long. What is wrong for good fails as ever, and
//! a case that is about the first moments says `until` with a `within_s` of its own.

use super::Answer;
use super::poll::Poll;
use super::session::{Session, Stop};
use crate::case::Expectation;

/// Answers that may change by themselves.
struct Moment {
    /// The changes that it follows; none where the answer itself says to come back.
    after: &'static [&'static str],
    /// The operations that answer so.
    calls: &'static [&'static str],
    /// For how long at most, in seconds.
    within_s: f64,
    /// Whether this answer shows it, where that was expected.
    is_shown: fn(&Answer, &Expectation) -> bool,
}

const MOMENTS: [Moment; 9] = [
    // Continuous backups of a new table are still being set up.
    Moment {
        after: &[],
        calls: &["CreateBackup", "UpdateContinuousBackups"],
        within_s: 90.0,
        is_shown: |answer, _| answer.error() == Some("ContinuousBackupsUnavailableException"),
    },
    // "Table tags are being updated"
    Moment {
        after: &[],
        calls: &["DeleteTable"],
        within_s: 60.0,
        is_shown: |answer, _| {
            answer.error() == Some("ResourceInUseException")
                && answer
                    .message()
                    .is_some_and(|text| text.contains("tags are being updated"))
        },
    },
    // The same, for the next change of tags. Too many tags are a ValidationException.
    Moment {
        after: &[],
        calls: &["TagResource", "UntagResource"],
        within_s: 60.0,
        is_shown: |answer, _| answer.error() == Some("LimitExceededException"),
    },
    // Recovery is on, and its window cannot be used yet.
    Moment {
        after: &["UpdateContinuousBackups"],
        calls: &["RestoreTableToPointInTime", "ExportTableToPointInTime"],
        within_s: 90.0,
        is_shown: |answer, _| {
            let names = [
                "PointInTimeRecoveryUnavailableException",
                "InvalidRestoreTimeException",
                "InvalidExportTimeException",
            ];
            answer.error().is_some_and(|error| names.contains(&error))
        },
    },
    Moment {
        after: &["UpdateContinuousBackups"],
        calls: &["DescribeContinuousBackups"],
        within_s: 10.0,
        is_shown: succeeds_differently,
    },
    // A name that was just given up.
    Moment {
        after: &["DeleteTable"],
        calls: &["RestoreTableFromBackup", "RestoreTableToPointInTime"],
        within_s: 60.0,
        is_shown: |answer, expectation| {
            answer.error() == Some("TableAlreadyExistsException") && !expectation.wants_error()
        },
    },
    Moment {
        after: &["CreateBackup", "DeleteBackup"],
        calls: &["ListBackups"],
        within_s: 10.0,
        is_shown: succeeds_differently,
    },
    Moment {
        after: &["ExportTableToPointInTime", "ImportTable"],
        calls: &["ListExports", "ListImports"],
        within_s: 10.0,
        is_shown: succeeds_differently,
    },
    Moment {
        after: &["DeleteBackup"],
        calls: &["DescribeBackup"],
        within_s: 10.0,
        is_shown: |answer, _| {
            answer
                .at("/BackupDescription/BackupDetails/BackupStatus")
                .is_some_and(|status| status == "DELETED")
        },
    },
];

/// A listing or a description that has not caught up yet.
fn succeeds_differently(answer: &Answer, expectation: &Expectation) -> bool {
    answer.is_ok() && !expectation.wants_error()
}

/// Whether other answers depend on how long ago this operation succeeded.
pub(super) fn is_followed(operation: &str) -> bool {
    MOMENTS
        .iter()
        .any(|moment| moment.after.contains(&operation))
}

impl Session<'_> {
    /// Whether the last answer, which is not what was expected, may become it by itself: then this has waited a little, and
    /// the request is to be sent again. `poll` is the same for all tries of a step.
    pub(super) async fn takes_a_moment(
        &mut self,
        expectation: &Expectation,
        poll: &mut Option<Poll>,
    ) -> Result<bool, Stop> {
        let Some(left_s) = self.moment_left_s(expectation).await? else {
            return Ok(false);
        };
        if poll.is_none() {
            *poll = Some(Poll::new(self, left_s, None));
        }
        let Some(poll) = poll else { return Ok(false) };
        if poll.pause(self).await? {
            return Ok(true);
        }
        match poll.over(self.fail_words("another answer", "this one again and again")) {
            Stop::Fail(_) => Ok(false),
            cut_short => Err(cut_short),
        }
    }

    async fn moment_left_s(&self, expectation: &Expectation) -> Result<Option<f64>, Stop> {
        let Some((request, Some(answer))) = &self.last else {
            return Ok(None);
        };
        let Some(moment) = MOMENTS.iter().find(|moment| {
            moment.calls.contains(&request.operation.as_str())
                && (moment.is_shown)(answer, expectation)
        }) else {
            return Ok(None);
        };
        if moment.after.is_empty() {
            return Ok(Some(moment.within_s));
        }
        let changed_s = moment
            .after
            .iter()
            .filter_map(|name| self.changed_s.get(*name));
        let Some(changed_s) = changed_s.copied().reduce(f64::max) else {
            return Ok(None);
        };
        // A slow answer shows the state at the time of its request.
        let asked_s = self.clock_s().await? - answer.raw.latency.as_secs_f64().floor();
        let left_s = changed_s + moment.within_s - asked_s;
        Ok(Some(left_s).filter(|left_s| *left_s > 0.0))
    }
}

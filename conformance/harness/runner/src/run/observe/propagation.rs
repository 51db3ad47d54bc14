//! Propagation delays: shortly after a change, a correct service may still respond as it did before.
//!
//! Only responses that match a known delay are retried, and only for a limited time. A case that tests the delay itself
//! polls explicitly (`until`), with its own time limit (`within_s`).
//!
//! | after | the service may still | for |
//! |---|---|---|
//! | the creation of a table | reject CreateBackup and UpdateContinuousBackups with ContinuousBackupsUnavailableException | 90 s |
//! | UpdateContinuousBackups | reject a restore or an export because of its time, or because recovery is unavailable | 90 s |
//! | a change of tags | reject DeleteTable, or the next change of tags | 60 s |
//! | the creation of an index | reject its deletion while it is being allocated | 120 s |
//! | DeleteTable | reject a restore to that name with TableAlreadyExistsException | 60 s |
//! | UpdateContinuousBackups | describe the earlier settings | 10 s |
//! | a new backup, export or import, or DeleteBackup | return the earlier listing, or describe the backup as DELETED | 10 s |
//! | a write | return [earlier states](lookback_differential_fields::stale) of items to an eventually consistent read | 30 s |
//!
//! If `--max-wait` is shorter than such a delay, the case is indeterminate.

use std::time::Duration;

use lookback_case_format::case::Expectation;
use lookback_client::Operation::{
    self, CreateBackup, DeleteBackup, DeleteTable, DescribeBackup, DescribeContinuousBackups, ExportTableToPointInTime,
    ImportTable, ListBackups, ListExports, ListImports, RestoreTableFromBackup, RestoreTableToPointInTime, TagResource,
    UntagResource, UpdateContinuousBackups, UpdateTable,
};
use lookback_client::Request;
use lookback_differential_fields::stale::{Change, ItemStates, is_eventually_consistent};
use lookback_findings::finding::{Finding, Got, Wanted};
use lookback_findings::json::Json;
use lookback_findings::margins::INDEX_WITHIN_S;
use lookback_judge::journal::Stop;

use super::overtime::work_in_progress;
use super::poll::Poll;
use super::session::Session;
use crate::run::Answer;

/// A known kind of temporarily stale response.
struct PropagationDelay {
    /// The operations that start the delay; empty if the error itself shows that the condition is temporary.
    started_by: &'static [Operation],
    /// The affected operations.
    affects: &'static [Operation],
    /// The maximum duration, in seconds.
    within_s: f64,
    /// Whether an unexpected response looks like this delay.
    matches_answer: fn(&Answer, &Expectation) -> bool,
}

const DELAYS: [PropagationDelay; 10] = [
    // Continuous backups of a new table are still being set up.
    PropagationDelay {
        started_by: &[],
        affects: &[CreateBackup, UpdateContinuousBackups],
        within_s: 90.0,
        matches_answer: |answer, _| answer.error() == Some("ContinuousBackupsUnavailableException"),
    },
    // A tag update in progress blocks the deletion of its table.
    PropagationDelay {
        started_by: &[],
        affects: &[DeleteTable],
        within_s: 60.0,
        matches_answer: |answer, _| {
            answer.error() == Some("ResourceInUseException") && says(answer, "tags are being updated")
        },
    },
    // A new index may refuse its deletion until its backfill has begun (record 20.13).
    PropagationDelay {
        started_by: &[],
        affects: &[UpdateTable],
        within_s: 120.0,
        matches_answer: |answer, expectation| {
            answer.error() == Some("ResourceInUseException")
                && !expectation.wants_error()
                && says(answer, "resource allocation phase")
        },
    },
    // A tag update in progress also blocks the next one. Too many tags give a ValidationException, so retries cannot
    // hide that.
    PropagationDelay {
        started_by: &[],
        affects: &[TagResource, UntagResource],
        within_s: 60.0,
        matches_answer: |answer, _| answer.error() == Some("LimitExceededException"),
    },
    // Point-in-time recovery is enabled, but not usable yet.
    PropagationDelay {
        started_by: &[UpdateContinuousBackups],
        affects: &[RestoreTableToPointInTime, ExportTableToPointInTime],
        within_s: 90.0,
        matches_answer: |answer, _| {
            let names = [
                "PointInTimeRecoveryUnavailableException",
                "InvalidRestoreTimeException",
                "InvalidExportTimeException",
            ];
            answer.error().is_some_and(|error| names.contains(&error))
        },
    },
    PropagationDelay {
        started_by: &[UpdateContinuousBackups],
        affects: &[DescribeContinuousBackups],
        within_s: 10.0,
        matches_answer: is_unexpected_success_body,
    },
    // The name of a deleted table is not free yet.
    PropagationDelay {
        started_by: &[DeleteTable],
        affects: &[RestoreTableFromBackup, RestoreTableToPointInTime],
        within_s: 60.0,
        matches_answer: |answer, expectation| {
            answer.error() == Some("TableAlreadyExistsException") && !expectation.wants_error()
        },
    },
    PropagationDelay {
        started_by: &[CreateBackup, DeleteBackup],
        affects: &[ListBackups],
        within_s: 10.0,
        matches_answer: is_unexpected_success_body,
    },
    PropagationDelay {
        started_by: &[ExportTableToPointInTime, ImportTable],
        affects: &[ListExports, ListImports],
        within_s: 10.0,
        matches_answer: is_unexpected_success_body,
    },
    PropagationDelay {
        started_by: &[DeleteBackup],
        affects: &[DescribeBackup],
        within_s: 10.0,
        matches_answer: |answer, _| answer.is("/BackupDescription/BackupDetails/BackupStatus", "DELETED"),
    },
];

fn says(answer: &Answer, phrase: &str) -> bool {
    answer.message().is_some_and(|it| it.contains(phrase))
}

/// Whether a request succeeded as expected, so that only the body can be wrong, as in a stale listing or description.
fn is_unexpected_success_body(answer: &Answer, expectation: &Expectation) -> bool {
    answer.is_ok() && !expectation.wants_error()
}

/// If the response itself says that the operation is not possible yet: for how many seconds that may last.
pub fn temporary_error_s(operation: Operation, answer: &Answer) -> Option<f64> {
    let mut delays = DELAYS.iter().filter(|it| it.started_by.is_empty());
    let delay =
        delays.find(|it| it.affects.contains(&operation) && (it.matches_answer)(answer, &Expectation::default()))?;
    Some(delay.within_s)
}

pub fn starts_delay(operation: Operation) -> bool {
    DELAYS.iter().any(|delay| delay.started_by.contains(&operation))
}

/// If a propagation delay may explain the last response, pauses and returns true: the request should be retried. All
/// tries of a step share `poll`.
pub async fn wait_for_propagation(
    session: &mut Session<'_>,
    expectation: &Expectation,
    poll: &mut Option<Poll>,
) -> Result<bool, Stop> {
    let Some(left_s) = delay_left_s(session, expectation).await? else {
        return Ok(false);
    };
    let poll = poll.get_or_insert_with(|| Poll::new(session, left_s, None).without_overtime());
    let got = Got::words("this one again and again");
    let finding = Finding::at("", Wanted::words("another answer"), got);
    poll.retries(session, || vec![finding]).await
}

/// The seconds for which a propagation delay may still explain the last response; `None` if no delay applies.
async fn delay_left_s(session: &Session<'_>, expectation: &Expectation) -> Result<Option<f64>, Stop> {
    let Some((request, Some(answer))) = &session.calls.last_exchange else {
        return Ok(None);
    };
    if is_eventually_consistent(request) && !expectation.wants_error() {
        let may_lag = Box::pin(may_lag(session, request, answer)).await;
        let is_repeated = session.env.journal.flag("repeats_stale_read", may_lag);
        return Ok(is_repeated.then_some(INDEX_WITHIN_S));
    }
    let Some(delay) = DELAYS
        .iter()
        .find(|delay| delay.affects.contains(&request.operation) && (delay.matches_answer)(answer, expectation))
    else {
        return Ok(None);
    };
    if delay.started_by.is_empty() {
        return Ok(Some(delay.within_s));
    }
    let delay_started_s = delay.started_by.iter().filter_map(|it| session.resources.timed.last_success_s.get(it));
    let Some(delay_started_s) = delay_started_s.copied().reduce(f64::max) else {
        return Ok(None);
    };
    // A slow response shows the state at the time of its request.
    let requested_at_s = session.env.clock_s().await? - answer.raw.latency.as_secs_f64().floor();
    let left_s = delay_started_s + delay.within_s - requested_at_s;
    Ok(Some(left_s).filter(|left_s| *left_s > 0.0))
}

/// Whether an eventually consistent read shows earlier states of its items, or was put off by an index that is being
/// filled.
async fn may_lag(session: &Session<'_>, read: &Request, answer: &Answer) -> bool {
    let Some(response) = answer.json.as_ref().filter(|_| answer.is_ok()) else {
        return work_in_progress(read.operation, answer).is_some();
    };
    let requests = session.env.journal.current().requests();
    let writes = requests.iter().filter(|it| !it.operation.is_read());
    let changes = Vec::from_iter(writes.map(|it| Change { pause: Duration::ZERO, request: Request::clone(it) }));
    let identities = &session.env.target.describe().identities;
    let states = ItemStates::of(identities, &changes, read).await;
    states.may_be_stale(response)
}

//! Builds the [`CheckLog`] of a journal: which checks ran, which steps belong to which restore, export or import (a
//! [`LoggedJob`]), and how the case ended. A *check* is one thing that a step judges, such as its response or one way
//! of reading a table's items.
//!
//! `Journal::result` calls this. The comparison with a baseline build needs the check log to tell a check that passed
//! from one that never ran.

use std::collections::BTreeSet;

use lookback_findings::finding::Findings;
use lookback_findings::verdict::check_log::{CheckId, CheckLog, LoggedJob, RunEnding};

use super::{Fact, FindingRole, Journal, Sender, Stop};

impl Journal {
    pub(super) fn check_log(&self) -> CheckLog {
        let mut check_log = CheckLog::default();
        // The keys of the items whose writes have not gone as the case planned. It is unknown what those items should
        // be, so every later check is recorded as saying nothing about them.
        let mut diverged_keys = BTreeSet::new();
        for (step, fact) in &self.entries {
            let position = step.position.clone();
            match fact {
                // Only the case's own requests count, and not those that the runner adds, for example to clean up.
                Fact::Call(call) if call.sender == Sender::Step => {
                    check_log.calls.note(call.operation, position, call.is_ok);
                }
                Fact::Exchange(exchange) => {
                    check_log.exchanges.insert(position, exchange.clone());
                }
                Fact::Checked(subject, unjudged_keys) => {
                    let check = CheckId { position, subject: subject.clone() };
                    let excluded_keys = diverged_keys.union(unjudged_keys).cloned().collect();
                    check_log.note(check, excluded_keys);
                }
                // The verdict may leave out these two kinds of finding. A `Relation`, a broken rule that all responses
                // must satisfy, is reported only if no step reports the same, and a `BesideBaseline` never fails a
                // case. The check log keeps them all, so that two builds can be compared in them.
                Fact::Wrong(FindingRole::Relation | FindingRole::BesideBaseline, Findings(findings)) => {
                    check_log.further_findings.extend_from_slice(findings);
                }
                Fact::FieldsNotCompared(why) => check_log.fields_not_compared.push(*why),
                Fact::UnreadExport => {
                    check_log.unread_exports.insert(position);
                }
                Fact::Diverged(keys) => diverged_keys.extend(keys.iter().cloned()),
                Fact::StartedJob(names) => {
                    check_log.jobs.push(LoggedJob { names: names.clone(), steps: vec![position], is_compared: false })
                }
                Fact::DescribedJob(arn) => {
                    if let Some(job) = last_job_named(&mut check_log, arn) {
                        job.steps.push(position);
                    }
                }
                Fact::Used { name, compares } => {
                    // Once the items of a job are compared, its table is an ordinary one, and later steps are not about
                    // the job.
                    if let Some(job) = last_job_named(&mut check_log, name)
                        && !job.is_compared
                    {
                        job.steps.push(position);
                        job.is_compared = *compares;
                    }
                }
                Fact::Omitted(kinds) => check_log.omitted_indexes.clone_from(kinds),
                &Fact::NotRejected { can_be_watched } => {
                    check_log.ending = Some(RunEnding::NotRejected { position, can_be_watched });
                }
                Fact::Ended(Ok(())) => check_log.calls.is_complete = true,
                Fact::Ended(Err(stop)) => {
                    // If the case has stopped at an invalid request that the service did not reject, the arm for
                    // `NotRejected` has already set that more precise ending, which stays.
                    check_log.ending.get_or_insert(ending_of(stop, position));
                }
                _ => {}
            }
        }
        check_log
    }
}

/// The most recently started job that is known by `name`, which is its ARN or the name of the table that it has made.
fn last_job_named<'t>(check_log: &'t mut CheckLog, name: &String) -> Option<&'t mut LoggedJob> {
    check_log.jobs.iter_mut().rfind(|job| job.names.contains(name))
}

/// Why the case has not run to its end, given that the step at `position` has stopped it.
fn ending_of(stop: &Stop, position: String) -> RunEnding {
    match stop {
        Stop::StateNotReached(_) => RunEnding::PreconditionUnmet,
        Stop::StatusMissed(_) => RunEnding::StatusMissed,
        Stop::Indeterminate(_) => RunEnding::Indeterminate,
        _ => RunEnding::At(position),
    }
}

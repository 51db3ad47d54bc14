//! Distinguishes a job (such as a restore) that never ends from a slow one, on a service with a movable clock.
//!
//! A job is *stuck* if it stays in progress for hours of that clock and for 30 s of real time, although the service has
//! finished a job of the same kind and size in a tenth of that real time. A run waits that long only once for each kind
//! of job. If there is no comparable job, the limit is a minute, or ten minutes with bulk data. Either way,
//! [`unfinished::examine`] makes the final decision, after moving the clock by days.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

use futures::future::BoxFuture;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::{Corpus, Source};
use lookback_client::{Operation, Request};
use lookback_findings::sync::lock;
use lookback_judge::tracker::requests::starts_job;
use lookback_launch::unfinished::{self, Examination};
use lookback_reporting::incidents::Incident;
use tokio::time::Instant;

use super::env::Env;
use super::faults::job_arn;
use super::overtime::work_in_progress;
use super::session::Session;
use crate::run::{Answer, Options, judge_case};

const FIRST_WAIT_MIN: Duration = Duration::from_secs(30);
const LATER_WAIT_MIN: Duration = Duration::from_secs(2);
/// The real time that a job on bulk data deserves if nothing tells how fast the service is.
const BULK_REAL_TIME_MIN: Duration = Duration::from_secs(600);
/// How many times as long as a comparable one a job may take.
const SLOWNESS_MAX: u32 = 10;
const JOB_POLLS: [Operation; 4] =
    [Operation::DescribeTable, Operation::DescribeBackup, Operation::DescribeExport, Operation::DescribeImport];

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct WorkKind {
    operation: Operation,
    has_bulk_data: bool,
    /// Whether its case injects faults, after which a job may be stuck for reasons of its own.
    has_faults: bool,
}

/// What a run has seen of its service's jobs.
#[derive(Debug, Default)]
pub struct JobHistory {
    /// The shortest real time in which a job has ended, by its operation and whether it had bulk data.
    fastest: Mutex<BTreeMap<(Operation, bool), Duration>>,
    stuck: Mutex<BTreeSet<WorkKind>>,
}

impl JobHistory {
    /// The real time that a job deserves, if the service has ended a comparable one.
    fn allowance(&self, kind: &WorkKind) -> Option<Duration> {
        let fastest = lock(&self.fastest);
        let took = fastest.get(&(kind.operation, kind.has_bulk_data))?;
        Some(*took * SLOWNESS_MAX)
    }
}

/// The jobs of one case that have not been seen to end, by the name or the ARN that describes them.
#[derive(Default)]
pub struct Jobs(BTreeMap<String, (WorkKind, Instant)>);

/// The name or the ARN of what a poll asks about.
fn subject(request: &Request) -> Option<String> {
    let is_poll = request.operation == Operation::ListBackups || request.operation.is_describe();
    let input = is_poll.then(|| request.input())?;
    input.table_name.as_deref().or(input.job_arn()).map(str::to_owned)
}

fn suspected_incident(poll: &Request, answer: &Answer) -> Option<Incident> {
    unfinished::incident(poll.operation.name(), answer.json.as_ref()?)
}

/// A short case of the catalogue that starts a job of this operation, and waits for its items.
fn plainest_case(operation: Operation) -> Option<Case> {
    let id = match operation {
        Operation::CreateBackup | Operation::RestoreTableFromBackup => "restore/empty-table",
        Operation::RestoreTableToPointInTime => "pitr-restore/latest-holds-what-is-older-than-the-enable",
        Operation::ExportTableToPointInTime => "export-format/version-of-a-full-export",
        Operation::ImportTable => "import/nothing-to-import",
        Operation::CreateTable => "table/items-of-a-creating-table-are-not-found",
        Operation::UpdateTable => "table/new-index-leaves-out-other-types",
        Operation::DeleteTable => "survival/restored-table-outlives-its-backup",
        _ => return None,
    };
    let corpus = Corpus::load_selected(&Source::BuiltIn, &|it| it == id).ok()?;
    corpus.cases.into_iter().find(|it| it.id == id)
}

impl Jobs {
    /// Notes the job that a call has started. If the response shows that a job has ended, notes how long it took.
    pub(super) fn note(&mut self, env: Env<'_>, request: &Request, answer: &Answer) {
        let operation = request.operation;
        let program = env.program;
        if !answer.is_ok() || !env.may_need_real_time() {
            return;
        }
        if starts_job(operation) || [Operation::CreateTable, Operation::DeleteTable].contains(&operation) {
            let table = request.input().new_or_named_table();
            let name = job_arn(answer).and_then(|it| it.as_str()).or(table);
            let kind = WorkKind {
                operation,
                has_bulk_data: program.has_bulk_data(),
                has_faults: program.faults().next().is_some(),
            };
            self.0.extend(name.map(|it| (it.to_owned(), (kind, Instant::now()))));
        } else if JOB_POLLS.contains(&operation)
            && work_in_progress(operation, answer).is_none()
            && let Some((kind, began)) = subject(request).and_then(|it| self.0.remove(&it))
        {
            let mut fastest = lock(&env.shared().jobs.fastest);
            let key = (kind.operation, kind.has_bulk_data);
            let took = fastest.entry(key).or_insert(Duration::MAX);
            *took = began.elapsed().min(*took);
        }
    }
}

impl Session<'_> {
    /// The kind of job that the last request has asked about.
    fn polled_job(&self) -> Option<&WorkKind> {
        let name = subject(self.calls.last_request()?)?;
        let (kind, _) = self.resources.jobs.0.get(&name)?;
        Some(kind)
    }

    /// Whether an earlier job of the same kind was stuck, and the polled job has `waited` long enough to be stuck too.
    pub(super) fn is_stuck_again(&self, waited: Duration) -> bool {
        let history = &self.env.shared().jobs;
        let kind = self.polled_job();
        let kind = kind.filter(|it| lock(&history.stuck).contains(*it));
        let allowance = kind.map(|it| history.allowance(it).unwrap_or_default());
        allowance.is_some_and(|it| waited > it.max(LATER_WAIT_MIN))
    }

    /// Takes note that the job has used up all the time that its case allows.
    pub(super) fn note_stuck(&self) {
        lock(&self.env.shared().jobs.stuck).extend(self.polled_job().cloned());
    }

    /// Whether the job is stuck, after a poll has `waited` for it in real time.
    pub(super) async fn is_stuck(&self, waited: Duration) -> bool {
        let history = &self.env.shared().jobs;
        let Some(kind) = self.polled_job().filter(|_| waited >= FIRST_WAIT_MIN) else {
            return self.is_stuck_again(waited);
        };
        if history.allowance(kind).is_none() && !kind.has_bulk_data {
            self.run_plainest_case(kind.operation, waited / SLOWNESS_MAX).await;
        }
        let is_stuck = history.allowance(kind).is_some_and(|it| waited > it);
        if is_stuck {
            self.note_stuck();
        }
        is_stuck
    }

    /// Examines the work of the last request, whose poll has run out after `waited` in real time, and logs it if it
    /// never ends. `has_had_time` says that the case's own limit or a comparable job shows that time to be enough.
    pub(super) async fn examine_work(&self, waited: Duration, has_had_time: bool) -> Examination {
        match &self.calls.last_exchange {
            Some((poll, Some(answer))) => self.examine(poll, answer, waited, has_had_time).await,
            _ => Examination::Unknown,
        }
    }

    /// Whether the run has already found that work of the kind that this response describes never ends.
    pub(super) fn has_logged_as_endless(&self, poll: &Request, answer: &Answer) -> bool {
        let logged = self.env.shared().incidents.incidents();
        suspected_incident(poll, answer).is_some_and(|suspected| logged.iter().any(|it| it.title == suspected.title))
    }

    /// Like [`Self::examine_work`], for the work that `answer` describes.
    pub(super) async fn examine(
        &self,
        poll: &Request,
        answer: &Answer,
        waited: Duration,
        has_had_time: bool,
    ) -> Examination {
        let real_time_min = match self.env.program.has_bulk_data() {
            true => BULK_REAL_TIME_MIN,
            false => unfinished::REAL_TIME_MIN,
        };
        let is_due = self.env.may_need_real_time() && (has_had_time || waited >= real_time_min);
        if !is_due {
            return Examination::Unknown;
        }
        let log = &self.env.shared().incidents;
        let examination = match suspected_incident(poll, answer) {
            // Shrinking meets one defect many times, and each examination takes seconds and uses up a process.
            Some(incident) if self.has_logged_as_endless(poll, answer) => Examination::NeverEnds(incident),
            _ => unfinished::examine(self.env.service, poll).await,
        };
        if let Examination::NeverEnds(incident) = &examination {
            self.note_stuck();
            log.add_case(log.add(incident.clone()), &self.env.program.id);
        } else if let (Examination::Slow, Some(kind)) = (&examination, self.polled_job()) {
            lock(&self.env.shared().jobs.stuck).remove(kind);
        }
        examination
    }

    /// Runs a simple case with the same kind of job, only to measure how long the service takes for it.
    fn run_plainest_case<'s>(&'s self, operation: Operation, limit: Duration) -> BoxFuture<'s, ()> {
        Box::pin(async move {
            let Some(case) = plainest_case(operation) else {
                return;
            };
            let options = Options {
                prefix: self.resources.prefix.clone(),
                wait_s_max: limit.as_secs_f64(),
                keeper: None,
                ..self.env.options.clone()
            };
            drop(judge_case(self.env.service, &case, 0, &options).await);
            lock(&options.shared.current_steps).remove(&case.id);
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_operation_that_starts_a_job_has_a_case_that_calls_it() {
        let operations = Operation::ALL.iter().copied();
        let starting = operations.filter(|it| starts_job(*it));
        for operation in starting.chain([Operation::CreateTable, Operation::DeleteTable]) {
            let case = plainest_case(operation).unwrap_or_else(|| panic!("{operation}"));
            assert!(case.program().has_call(operation), "{operation}");
        }
    }
}

//! Decides when a throttle is a defect. Every throttle is retried, and counted.
//!
//! | a throttle of an operation with a documented rate | in a case that cites this rate | in any other case |
//! | --- | --- | --- |
//! | other clients may use the service | the rate is not judged | |
//! | the times of our calls prove that it was within the rate | the case fails | the promise about rates is broken |
//! | our own calls may have exceeded the rate | the case needs a paced run | |
//!
//! A *paced* run repeats the case while no other case runs. It sends as many calls in a row as a second allows, and
//! then waits for over a second. However slow the machine or the network is, the service cannot then have received more
//! than documented, so any throttle fails the case.
//!
//! If a case's first clause says that a backup, restore or export uses none of the table's capacity, a throttled read
//! or write, or any ProvisionedThroughputExceededException, fails the call at once. Such a case has to stay within its
//! table's capacity.

pub(crate) mod load;
mod moment;
mod sender;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_case_format::case::rates::QUIET_S;
use lookback_case_format::program::Program;
use lookback_client::Operation::{
    self, CreateBackup, DeleteBackup, DescribeBackup, DescribeContinuousBackups, ListBackups, ListTagsOfResource,
    RestoreTableFromBackup,
};
use lookback_client::pace::per_second;
use lookback_client::{Description, Request};
use lookback_findings::finding::{Finding, Got, Place, Wanted};
use lookback_findings::sync::lock;
use lookback_findings::verdict::Throttles;
use lookback_judge::journal::Stop;
use tokio::sync::{OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock};

use super::env::Env;
use crate::run::{Answer, Options, Shared, Slot};
use moment::Moment;

/// The operations with a documented rate, and the clauses that state it.
const RATE_CLAUSES: [(Operation, &str); 7] = [
    (CreateBackup, "RATE-001"),
    (DeleteBackup, "RATE-002"),
    (DescribeBackup, "RATE-003"),
    (ListBackups, "RATE-004"),
    (RestoreTableFromBackup, "RATE-005"),
    (DescribeContinuousBackups, "RATE-006"),
    (ListTagsOfResource, "RATE-015"),
];
/// The clauses by which a job uses none of a table's capacity. The calls of their cases stay within that capacity.
const CAPACITY_CLAUSES: [&str; 3] = ["BACKUP-CREATE-009", "RESTORE-031", "EXPORT-FULL-011"];
/// The pause after the calls of a second, in seconds. It is a little longer than that, for services with a coarse
/// clock.
const PAUSE_S: f64 = 1.1;
const TURN_POLL: Duration = Duration::from_millis(200);

/// The throttles of a run, and the cases that need a paced run because of them.
#[derive(Debug, Default)]
pub(crate) struct ThrottledCases {
    /// The cases whose rate is not judged yet, because our own calls may have exceeded it.
    pub suspects: BTreeSet<String>,
    /// The cases whose next run is paced.
    pub paced: BTreeSet<String>,
    seen: Throttles,
    /// Each running program holds this lock for reading, and a paced program for writing, so that it runs alone even if
    /// several engines share the service.
    turns: Arc<RwLock<()>>,
}

/// The permission of a program to use the service, beside others or alone.
pub(crate) struct Turn {
    _shared: Option<OwnedRwLockReadGuard<()>>,
    _alone: Option<OwnedRwLockWriteGuard<()>>,
}

/// Judges the throttles of one case, and paces its calls in a paced run.
#[derive(Default)]
pub struct Pacer {
    /// Whether this is a paced run, beside which no other case runs.
    runs_alone: bool,
    /// How many calls may follow without a pause; `None` if calls that were not counted may have come before.
    room: Option<usize>,
    /// Whether a throttle has failed the case. Further ones add nothing to that.
    has_failed: bool,
}

impl Options {
    /// What the throttles so far say about the rate limits, with those of earlier invocations of `--resume`.
    pub fn throttles(&self) -> Throttles {
        let seen = lock(&self.shared.throttled_cases).seen.clone();
        match &self.keeper {
            Some(store) => store.with_earlier_throttles(&seen),
            None => seen,
        }
    }

    /// Notes a throttle that other clients of the service may have caused.
    pub fn note_throttle_of_others(&self) {
        self.note_throttles(&Throttles { may_be_of_others: true, ..Throttles::default() });
    }

    fn note_throttles(&self, new: &Throttles) {
        lock(&self.shared.throttled_cases).seen.add(new);
        if let Some(store) = &self.keeper {
            store.with_earlier_throttles(new);
        }
    }
}

impl Shared {
    /// The number of throttles that the steps of cases did not expect.
    pub fn throttles(&self) -> usize {
        self.throttles.load(Ordering::Relaxed)
    }

    /// Waits until a program may begin. A paced one waits for all others to end, without keeping any from beginning.
    pub(crate) async fn take_turn(&self, id: &str, slot: &Slot) -> Turn {
        let turns = lock(&self.throttled_cases).turns.clone();
        let is_paced = self.is_paced(id);
        loop {
            let (shared, alone) = match is_paced {
                true => (None, turns.clone().try_write_owned().ok()),
                false => (turns.clone().try_read_owned().ok(), None),
            };
            if shared.is_some() || alone.is_some() {
                slot.acquire().await;
                return Turn { _shared: shared, _alone: alone };
            }
            // The programs that this one waits for may need its concurrency slot.
            slot.release();
            tokio::time::sleep(TURN_POLL).await;
        }
    }

    /// Whether this is the second run of a throttled case.
    pub(crate) fn is_paced(&self, id: &str) -> bool {
        lock(&self.throttled_cases).paced.contains(id)
    }

    /// Whether a case was throttled, perhaps lawfully, and so needs a paced run.
    pub fn is_throttled(&self, id: &str) -> bool {
        lock(&self.throttled_cases).suspects.contains(id)
    }
}

/// Whether the service rejects a request for its rate. HTTP 502, 503 and 504 may come from something in front of it.
fn is_rate_error(answer: &Answer) -> bool {
    answer.is_throttle() && answer.raw.status < 500
}

/// Whether a response is a throttle that the case has to judge like any other response, because a job must not cause
/// it.
pub(crate) fn is_caused_by_job(program: &Program, request: &Request, answer: &Answer) -> bool {
    let uses_capacity =
        request.operation.is_about_items() || answer.error() == Some("ProvisionedThroughputExceededException");
    program.clause().is_some_and(|it| CAPACITY_CLAUSES.contains(&it)) && is_rate_error(answer) && uses_capacity
}

/// Whether the run is taken to be the only client of a service: one on this machine, or one whose clock it moves.
fn is_exclusive(target: &Description) -> bool {
    let is_local = |url: &str| {
        let host = url.split_once("://").map_or(url, |(_, rest)| rest);
        let host = host.split('/').next().unwrap_or_default();
        let host = host.rsplit_once(':').map_or(host, |(host, _)| host);
        let address = host.trim_matches(['[', ']']).parse::<std::net::IpAddr>();
        host == "localhost" || address.is_ok_and(|it| it.is_loopback() || it.is_unspecified())
    };
    target.name != "aws" && (target.movable_clock || target.url.as_deref().is_none_or(is_local))
}

/// The documented calls per second of an operation, if the case is about them.
fn cited_rate(program: &Program, operation: Operation) -> Option<usize> {
    let is_cited = RATE_CLAUSES.contains(&(operation, program.clause()?));
    let rate = per_second(operation.name()).filter(|_| is_cited)?;
    Some(rate as usize)
}

/// The finding of a throttle below the documented `rate`.
fn finding(rate: usize, got: String) -> Finding {
    let wanted = format!("no throttle within the documented {rate} calls a second");
    Finding::new(Place::Rate, Wanted::Words(wanted), Got::Words(got))
}

impl Pacer {
    /// Starts to pace calls if this is the second run of a throttled case.
    pub(crate) fn begin(&mut self, env: Env<'_>) {
        let is_paced = env.shared().is_paced(&env.program.id);
        self.runs_alone = env.journal.flag("is_paced", is_paced);
    }

    pub(crate) fn runs_alone(&self) -> bool {
        self.runs_alone
    }

    /// In a paced run, waits until the rate has room for a request and for the `further_count` calls that go with it.
    pub(crate) async fn pace(&mut self, env: Env<'_>, request: &Request, further_count: usize) -> Result<(), Stop> {
        let is_paced = self.runs_alone && !env.journal.is_replay();
        let Some(rate) = cited_rate(env.program, request.operation).filter(|_| is_paced) else {
            return Ok(());
        };
        let room = match self.room {
            Some(room) if room > further_count => room,
            too_little => {
                let pause_s = too_little.map_or(QUIET_S, |_| PAUSE_S);
                let now = Moment::now(env).await?;
                now.wait_on_both_clocks(env, pause_s).await?;
                rate
            }
        };
        self.room = Some(room - 1);
        Ok(())
    }

    /// Counts a throttle, and returns a finding if it fails the case. The case goes on either way.
    pub(crate) fn note(&mut self, env: Env<'_>, request: &Request, answer: &Answer) -> Option<Finding> {
        if !is_rate_error(answer) {
            return None;
        }
        env.shared().throttles.fetch_add(1, Ordering::Relaxed);
        let operation = request.operation;
        let is_within_rate = env.journal.flag("is_within_rate", answer.raw.is_within_rate);
        if is_within_rate && is_exclusive(env.target.describe()) {
            env.options
                .note_throttles(&Throttles { below_limit: [operation.to_string()].into(), ..Throttles::default() });
        }
        let rate = cited_rate(env.program, operation)?;
        let got = format!("{}, although no second had more calls", answer.outline());
        self.fails_case(env, is_within_rate).then(|| finding(rate, got))
    }

    /// Rules on a throttle in an operation whose rate the case is about. Returns whether it is the first that fails the
    /// case.
    fn fails_case(&mut self, env: Env<'_>, is_within_rate: bool) -> bool {
        if self.has_failed {
            return false;
        }
        if !is_exclusive(env.target.describe()) {
            env.options.note_throttle_of_others();
            return false;
        }
        self.has_failed = is_within_rate || self.runs_alone;
        let suspects = &mut lock(&env.shared().throttled_cases).suspects;
        if is_within_rate {
            suspects.remove(&env.program.id);
        } else {
            suspects.insert(env.program.id.clone());
        }
        self.has_failed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_local_service_or_one_with_a_moved_clock_is_exclusive() {
        for (name, url, movable_clock, expected) in [
            ("e", "http://127.0.0.1:8000", false, true),
            ("e", "http://[::1]:8000/a:b", false, true),
            ("e", "http://localhost", false, true),
            ("e", "http://staging.test:8000", true, true),
            ("e", "http://localhost.test:8000", false, false),
            ("aws", "http://127.0.0.1:8000", false, false),
        ] {
            let target = Description {
                name: name.to_owned(),
                url: Some(url.to_owned()),
                movable_clock,
                http: true,
                lacks: [].into(),
                identities: Default::default(),
            };
            assert_eq!(is_exclusive(&target), expected, "{name} at {url}");
        }
    }
}

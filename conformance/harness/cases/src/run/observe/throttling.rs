//! Decides when a throttle is a defect. Every other throttle is retried, and counted.
//!
//! A case that cites the rate of an operation, and is throttled in it, runs a second time: alone, after a pause, and with each
//! call of that operation *paced*, that is, sent a whole interval after the response to the previous one. However slow the machine
//! or the network is, the service cannot then have received them faster than documented, so any throttle fails the case.
//!
//! Other clients could use up the rate, so this applies only in process, on loopback or with a movable clock, and never with
//! `--aws`. If the first clause says that a job uses no capacity, a throttled read or write, or any
//! ProvisionedThroughputExceededException, fails the call at once. Such a case has to stay within its table's capacity.

pub(crate) mod load;

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_client::pace::per_second;
use lookback_client::{Description, Request};
use tokio::time::Instant;

use super::env::Env;
use crate::finding::{Finding, Got, Place, Wanted};
use crate::journal::Stop;
use crate::program::Program;
use crate::run::{Answer, Shared};
use crate::sync::lock;

/// The operations with a documented rate, and the clauses that state it.
const RATE_CLAUSES: [(&str, &str); 7] = [
    ("CreateBackup", "RATE-001"),
    ("DeleteBackup", "RATE-002"),
    ("DescribeBackup", "RATE-003"),
    ("ListBackups", "RATE-004"),
    ("RestoreTableFromBackup", "RATE-005"),
    ("DescribeContinuousBackups", "RATE-006"),
    ("ListTagsOfResource", "RATE-015"),
];
/// The clauses by which a job uses none of a table's capacity. The calls of their cases stay within that capacity.
const CAPACITY_CLAUSES: [&str; 3] = ["BACKUP-CREATE-009", "RESTORE-031", "EXPORT-FULL-011"];
/// How much longer the interval is than the rate requires, for services with a coarse clock.
const INTERVAL_FACTOR: f64 = 1.1;
/// The pause before the first paced call, in which the service forgets the calls of earlier cases, in seconds.
const QUIET_S: f64 = 2.0;

/// The cases that were throttled in an operation whose rate they cite.
#[derive(Debug, Default)]
pub(crate) struct ThrottledCases {
    pub suspects: BTreeSet<String>,
    /// Those whose next run is their second one.
    pub paced: BTreeSet<String>,
    /// Whether one was throttled on a service that other clients may use too, which says nothing about its rate.
    has_excused: bool,
}

/// When the last paced call got its response: on this machine, and on the target's clock.
type PacedAnswer = Option<(Instant, f64)>;

/// Set while the calls of the operation whose rate the case cites are paced.
#[derive(Default)]
pub struct Pacer(Option<PacedAnswer>);

impl Shared {
    /// The number of throttles that the steps of cases did not expect.
    pub fn throttles(&self) -> usize {
        self.throttles.load(Ordering::Relaxed)
    }

    /// Whether a case about a rate has passed only because other clients may have caused its throttles.
    pub fn has_excused_throttle(&self) -> bool {
        lock(&self.throttled_cases).has_excused
    }

    /// Whether this is the second run of a throttled case.
    pub(crate) fn is_paced(&self, id: &str) -> bool {
        lock(&self.throttled_cases).paced.contains(id)
    }

    pub fn is_throttled(&self, id: &str) -> bool {
        lock(&self.throttled_cases).suspects.contains(id)
    }
}

/// Whether the service rejects a request for its rate. HTTP 502, 503 and 504 may come from something in front of it.
fn is_rate_error(answer: &Answer) -> bool {
    answer.is_throttle() && answer.raw.status < 500
}

/// Whether a response is a throttle that the case has to judge like any other response, because a job must not cause it.
pub(crate) fn is_caused_by_job(program: &Program, request: &Request, answer: &Answer) -> bool {
    let uses_capacity = super::poll::is_item_operation(&request.operation)
        || answer.error() == Some("ProvisionedThroughputExceededException");
    program
        .clause()
        .is_some_and(|it| CAPACITY_CLAUSES.contains(&it))
        && is_rate_error(answer)
        && uses_capacity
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

impl Pacer {
    /// Starts to pace calls if this is the second run of a throttled case.
    pub(crate) fn begin(&mut self, env: Env<'_>) {
        let is_paced = env.shared().is_paced(&env.program.id);
        self.0 = env.journal.flag("is_paced", is_paced).then_some(None);
    }

    /// Whether this is the second run of a throttled case, in which no other case runs.
    fn runs_alone(&self) -> bool {
        self.0.is_some()
    }

    /// The documented calls per second of a request's operation, if the case is about them.
    fn cited_rate(env: Env<'_>, request: &Request) -> Option<u32> {
        let is_cited = RATE_CLAUSES.contains(&(request.operation.as_str(), env.program.clause()?));
        per_second(&request.operation).filter(|_| is_cited)
    }

    /// Waits until a paced request is due. A service may measure its rate by a movable clock or in real time, so the interval
    /// passes on both.
    pub(crate) async fn pace(&self, env: Env<'_>, request: &Request) -> Result<(), Stop> {
        let (Some(last), Some(rate)) = (self.0, Self::cited_rate(env, request)) else {
            return Ok(());
        };
        let (interval_s, (answered, answered_s)) = match last {
            Some(last) => (INTERVAL_FACTOR / f64::from(rate), last),
            None => (QUIET_S, (Instant::now(), env.clock_s().await?)),
        };
        if !env.journal.is_replay() {
            tokio::time::sleep_until(answered + Duration::from_secs_f64(interval_s)).await;
        }
        let left_s = answered_s + interval_s - env.clock_s().await?;
        match left_s > 0.0 {
            true => env.sleep(left_s.min(interval_s)).await,
            false => Ok(()),
        }
    }

    /// Counts a throttle, and returns a finding if the request was paced. The case goes on either way.
    pub(crate) async fn note(
        &mut self,
        env: Env<'_>,
        request: &Request,
        answer: &Answer,
    ) -> Result<Option<Finding>, Stop> {
        let (shared, is_throttled) = (&env.options.shared, is_rate_error(answer));
        shared
            .throttles
            .fetch_add(is_throttled.into(), Ordering::Relaxed);
        let rate = Self::cited_rate(env, request);
        let Some(rate) = rate.filter(|_| is_exclusive(env.target.describe())) else {
            lock(&shared.throttled_cases).has_excused |= is_throttled && rate.is_some();
            return Ok(None);
        };
        match (self.0, is_throttled) {
            (None, false) => {}
            (None, true) => {
                let mut programs = lock(&shared.throttled_cases);
                programs.suspects.insert(env.program.id.clone());
            }
            (Some(_), false) => self.0 = Some(Some((Instant::now(), env.clock_s().await?))),
            (Some(_), true) => {
                self.0 = None;
                let wanted = format!("no throttle below the documented {rate} calls a second");
                let got = format!(
                    "{}, although no call was sent within {} ms of the answer to another",
                    answer.outline(),
                    1000 / rate
                );
                let finding = Finding::new(Place::Rate, Wanted::Words(wanted), Got::Words(got));
                return Ok(Some(finding));
            }
        }
        Ok(None)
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

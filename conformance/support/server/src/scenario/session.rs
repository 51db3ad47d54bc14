//! Runs a scenario on one server: selects and records the faults, and advances the clock for a client that waits.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use lookback_faults::{Fault, PlacedFault};
use lookback_protocol::time::{HOUR_US, MINUTE_US, SECOND_US};

use super::{ACCOUNT, Choice, Exclusion, Scenario};
use crate::server::clock::{ClockKind, machine_us};
use crate::server::scheduler::Scheduler;
use crate::server::{Config, Error, Running, Server, faults, new_service};

/// The maximum number of random faults for one request and its retries. SDKs make three attempts by default, and a correct
/// program must not run out of attempts.
const FAULTS_PER_REQUEST_MAX: u8 = 2;
/// Elapsed real time is added to the clock in steps of at least this size, so that a quick run sees the same times in every
/// repetition.
const REAL_STEP_MIN: Duration = Duration::from_secs(1);
/// How far a repeated DescribeContinuousBackups moves the clock: the usual lag of LatestRestorableDateTime behind the present.
const RESTORABLE_STEP_US: i64 = 5 * MINUTE_US;
/// The maximum number of read requests that are remembered. A repeated read counts as a poll.
const REMEMBERED_READS_MAX: usize = 10_000;

/// What the clients of a session have done so far.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Activity {
    /// The number of DynamoDB and S3 calls.
    pub calls: u64,
    /// The scenario that repeats the session: its choices, and the faults that were injected.
    pub scenario: Scenario,
    /// Whether a request contained a timestamp, such as RestoreDateTime.
    pub sent_timestamp: bool,
    /// Whether such a timestamp seems to come from this machine's clock, while the server's was ahead of it.
    pub sent_machine_time: bool,
    /// Whether a client read or moved the server's clock.
    pub used_server_clock: bool,
}

/// One run of a scenario.
#[derive(Debug)]
pub struct Session {
    source: FaultSource,
    state: Mutex<State>,
}

#[derive(Debug)]
enum FaultSource {
    Fixed(Vec<PlacedFault>),
    Random { exclusions: Vec<Exclusion> },
}

#[derive(Debug)]
struct State {
    activity: Activity,
    calls_by_operation: BTreeMap<String, u64>,
    /// The number of faults injected so far, by the hash of the request's operation and content.
    faults_by_request: BTreeMap<u64, u8>,
    /// The hashes of the reads that were served since the last write.
    reads: BTreeSet<u64>,
    /// The real instant up to which elapsed time has been added to the server's clock.
    clock_synced_at: Instant,
    /// The server's times at the calls so far, which its responses may have told the client.
    call_times_us: BTreeSet<i64>,
}

impl Session {
    /// A session with exactly these faults and choices.
    pub fn replay(scenario: &Scenario) -> Arc<Self> {
        Self::new(
            scenario.seed,
            scenario.choices.clone(),
            FaultSource::Fixed(scenario.faults.clone()),
        )
    }

    /// A session whose faults and choices are generated at random from a seed.
    pub fn random(seed: u64, exclusions: &[Exclusion]) -> Arc<Self> {
        let mut choices = Choice::random_subset(seed);
        choices.retain(|choice| exclusions.iter().all(|it| it.name() != choice.name));
        Self::new(
            seed,
            choices,
            FaultSource::Random {
                exclusions: exclusions.to_vec(),
            },
        )
    }

    fn new(seed: u64, choices: Vec<Choice>, source: FaultSource) -> Arc<Self> {
        let scenario = Scenario {
            choices,
            ..Scenario::empty(seed)
        };
        let state = Mutex::new(State {
            activity: Activity {
                scenario,
                ..Activity::default()
            },
            calls_by_operation: BTreeMap::new(),
            faults_by_request: BTreeMap::new(),
            reads: BTreeSet::new(),
            clock_synced_at: Instant::now(),
            call_times_us: BTreeSet::new(),
        });
        Arc::new(Self { source, state })
    }

    /// Starts an empty server for this session on a free loopback port.
    ///
    /// # Errors
    /// No port can be opened.
    pub async fn serve(self: &Arc<Self>, clock: ClockKind) -> Result<Running, Error> {
        let mut config = Config {
            clock,
            ..Config::default()
        };
        self.configure(&mut config);
        let service = Box::new(new_service(config.settings.clone()));
        Server::start_on(None, config, service, Some(Arc::clone(self))).await
    }

    /// Applies the scenario's behaviours to `config`, and the default account and start time of `lookback rehearse`.
    #[doc(hidden)]
    pub fn configure(&self, config: &mut Config) {
        config.settings.choices = self.state().activity.scenario.model_choices();
        config
            .accounts
            .account
            .get_or_insert_with(|| ACCOUNT.to_owned());
        if config.clock != ClockKind::Real {
            // A whole second, so that timestamps are rounded alike in every run.
            config
                .start_us
                .get_or_insert_with(|| machine_us() / SECOND_US * SECOND_US);
        }
    }

    /// What has happened so far.
    pub fn activity(&self) -> Activity {
        self.state().activity.clone()
    }

    /// The faults of a replay that no call has reached yet.
    pub(crate) fn unreached_faults(&self) -> Vec<String> {
        let FaultSource::Fixed(faults) = &self.source else {
            return Vec::new();
        };
        let injected = &self.state().activity.scenario.faults;
        let unreached = faults.iter().filter(|fault| !injected.contains(fault));
        unreached.map(ToString::to_string).collect()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts a call, advances the automatic clock and returns the fault to inject, if any. `content` (the body, or the URI of an
    /// S3 call) identifies retries of the same request.
    pub(crate) async fn before_call(
        &self,
        scheduler: &Scheduler,
        operation: &str,
        content: &[u8],
    ) -> Option<Fault> {
        if !faults::is_operation(operation) {
            return None;
        }
        let (fault, is_poll) = self.record(operation, content);
        self.advance_auto_clock(scheduler, is_poll.then_some(operation))
            .await;
        let now_us = scheduler.lock().await.clock.now_us();
        self.record_times(now_us, timestamps_us(operation, content));
        fault
    }

    /// Records that a client uses the clock route, and first adds the elapsed real time to the automatic clock.
    pub(crate) async fn before_clock_request(&self, scheduler: &Scheduler, body: &[u8]) {
        self.state().activity.used_server_clock = true;
        // Advancing the clock now could take it past the time that the client is about to set.
        if !String::from_utf8_lossy(body).contains("\"set\"") {
            self.advance_auto_clock(scheduler, None).await;
        }
    }

    /// Notes the server's time at a call, and the timestamps that the call has sent.
    fn record_times(&self, now_us: i64, sent_us: Vec<i64>) {
        let state = &mut *self.state();
        state.call_times_us.insert(now_us);
        let machine_us_max = machine_us() + SECOND_US;
        for sent_us in sent_us {
            // SDKs keep milliseconds.
            let mut told = state
                .call_times_us
                .range(sent_us.saturating_sub(1_000)..=sent_us.saturating_add(1_000));
            state.activity.sent_timestamp = true;
            state.activity.sent_machine_time |=
                sent_us <= machine_us_max && machine_us_max < now_us && told.next().is_none();
        }
    }

    /// Counts a call. Returns its fault, and whether it repeats a read that was served.
    fn record(&self, operation: &str, content: &[u8]) -> (Option<Fault>, bool) {
        let mut hasher = DefaultHasher::new();
        (operation, content).hash(&mut hasher);
        let request = hasher.finish();
        let state = &mut *self.state();
        state.activity.calls += 1;
        let nth = state
            .calls_by_operation
            .entry(operation.to_owned())
            .or_default();
        *nth += 1;
        let earlier_faults = state.faults_by_request.remove(&request).unwrap_or(0);
        let planned_fault = match &self.source {
            FaultSource::Fixed(faults) => faults
                .iter()
                .find(|it| it.nth == *nth && it.operation == operation)
                .cloned(),
            FaultSource::Random { .. } if earlier_faults >= FAULTS_PER_REQUEST_MAX => None,
            FaultSource::Random { exclusions } => {
                PlacedFault::draw(state.activity.scenario.seed, operation, *nth)
                    .filter(|planned_fault| !exclusions.iter().any(|it| it.covers(planned_fault)))
            }
        };
        // The count is never reset, because identical requests of several threads cannot be told apart.
        let faults = earlier_faults.saturating_add(planned_fault.is_some().into());
        if faults > 0 {
            state.faults_by_request.insert(request, faults);
        }
        let is_read = is_read(operation);
        if !is_read || state.reads.len() >= REMEMBERED_READS_MAX {
            state.reads.clear();
        }
        let is_poll = is_read && planned_fault.is_none() && !state.reads.insert(request);
        state.activity.scenario.faults.extend(planned_fault.clone());
        (
            planned_fault.map(|planned_fault| planned_fault.fault),
            is_poll,
        )
    }

    /// Adds to the automatic clock ([`ClockKind::Auto`]) the real time that has elapsed, once that reaches [`REAL_STEP_MIN`].
    /// If the call is a poll (`polled_operation`), also skips ahead to the event that the client is probably waiting for.
    async fn advance_auto_clock(&self, scheduler: &Scheduler, polled_operation: Option<&str>) {
        let mut model = scheduler.lock().await;
        if model.clock.kind() != ClockKind::Auto {
            return;
        }
        let mut state = self.state();
        let elapsed = state.clock_synced_at.elapsed();
        let mut now_us = model.clock.now_us();
        if elapsed >= REAL_STEP_MIN {
            state.clock_synced_at += elapsed;
            now_us += elapsed.as_micros() as i64;
        }
        let awaited_us = match polled_operation {
            Some("DescribeContinuousBackups") => Some(now_us + RESTORABLE_STEP_US),
            // Events more than an hour away are expiries (of backups, for example), which polling must not trigger.
            Some(_) => model
                .backend
                .next_due(now_us)
                .filter(|due_us| due_us - now_us <= HOUR_US),
            None => None,
        };
        // This fails only beyond the clock's maximum time, and then leaves the clock unchanged.
        let _ = model.clock.set(awaited_us.unwrap_or(now_us));
    }
}

fn is_read(operation: &str) -> bool {
    let verbs = [
        "Describe",
        "List",
        "Get",
        "Head",
        "Query",
        "Scan",
        "BatchGet",
        "TransactGet",
    ];
    verbs.iter().any(|verb| operation.starts_with(verb))
}

/// The points in time that a request names.
fn timestamps_us(operation: &str, body: &[u8]) -> Vec<i64> {
    if !operation.ends_with("ToPointInTime") && operation != "ListBackups" {
        return Vec::new();
    }
    let request: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
    let pointers = [
        "/RestoreDateTime",
        "/ExportTime",
        "/IncrementalExportSpecification/ExportFromTime",
        "/TimeRangeLowerBound",
        "/TimeRangeUpperBound",
    ];
    let seconds = pointers
        .iter()
        .filter_map(|it| request.pointer(it)?.as_f64());
    seconds.map(|it| (it * 1e6) as i64).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_request_gets_at_most_two_random_faults() {
        let faults = |seed| {
            let session = Session::random(seed, &[]);
            (0..10)
                .filter_map(|_| session.record("PutItem", b"{}").0)
                .count()
        };
        assert_eq!((0..200).map(faults).max(), Some(2));
    }

    #[test]
    fn excluded_faults_and_choices_are_never_generated() {
        let exclusions = ["Scan", "lose_answer", "backup_cut"].map(|name| name.parse().unwrap());
        let mut text = String::new();
        for seed in 0..200 {
            let session = Session::random(seed, &exclusions);
            session.record("Scan", b"");
            session.record("Query", b"");
            text.extend(session.activity().scenario.describe());
        }
        assert!(text.contains("Query") && text.contains("backup_time"));
        assert!(
            !text.contains("Scan") && !text.contains("the answer") && !text.contains("backup_cut")
        );
    }

    #[test]
    fn a_retry_or_a_read_after_a_write_is_not_a_poll() {
        let faults = vec![PlacedFault::new("Scan", 1, Fault::LoseAnswer)];
        let session = Session::replay(&Scenario {
            faults,
            ..Scenario::empty(1)
        });
        let polls = ["Scan", "Scan", "Scan", "PutItem", "PutItem", "Scan"]
            .map(|name| session.record(name, b"").1);
        assert_eq!(polls, [false, false, true, false, false, false]);
    }
}

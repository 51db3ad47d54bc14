//! Runs a scenario on one server: selects and records the faults, and advances the clock for a client that waits.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use lookback_faults::{Fault, PlacedFault};
use lookback_protocol::time::{MINUTE_US, SECOND_US};

use super::sleeps::Sleeps;
use super::{ACCOUNT, Choice, Exclusion, Scenario};
use crate::server::clock::{ClockKind, machine_us};
use crate::server::patience::{Patience, is_read, request_hash};
use crate::server::scheduler::Model;
use crate::server::{Config, Error, Running, Server, new_service};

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
    /// The sum of the client's sleeps that took no real time.
    #[doc(hidden)]
    pub skipped: Duration,
    /// Whether the client has waited in real time, so that long waits did not test its patience.
    #[doc(hidden)]
    pub is_wait_cut_short: bool,
    /// Whether the client has said that its set-up is complete.
    #[doc(hidden)]
    pub has_ended_set_up: bool,
    /// Whether the client has tried to create or import a table.
    #[doc(hidden)]
    pub has_created_table: bool,
    /// The operation, error and message of the last request other than to S3, if the server has rejected it.
    #[doc(hidden)]
    pub last_rejection: Option<String>,
}

/// One run of a scenario.
#[derive(Debug)]
pub struct Session {
    source: FaultSource,
    state: Mutex<State>,
    patience: Arc<Patience>,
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
    /// How many of those calls belong to the client's set-up, which gets no random faults. `None` while it lasts.
    set_up_calls: Option<BTreeMap<String, u64>>,
    sleeps: Option<Sleeps>,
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
            set_up_calls: Some(BTreeMap::new()),
            sleeps: None,
            faults_by_request: BTreeMap::new(),
            reads: BTreeSet::new(),
            clock_synced_at: Instant::now(),
            call_times_us: BTreeSet::new(),
        });
        Arc::new(Self {
            source,
            state,
            patience: Arc::default(),
        })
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
        let scenario = self.state().activity.scenario.clone();
        config.settings.choices = scenario.model_choices();
        config.has_long_waits = scenario.has_long_waits();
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
        let mut state = self.state();
        self.take_skipped(&mut state);
        state.activity.is_wait_cut_short = self.patience.is_cut_short();
        state.activity.clone()
    }

    /// The faults of a replay that no call has reached yet.
    pub(crate) fn unreached_faults(&self) -> Vec<String> {
        let FaultSource::Fixed(faults) = &self.source else {
            return Vec::new();
        };
        let injected = &self.state().activity.scenario.faults;
        let unreached = faults.iter().filter(|fault| !injected.contains(fault));
        let untested_wait = self.patience.is_cut_short().then(|| {
            "long_waits, which needs sleeps that move the server's clock (sync_clock)".to_owned()
        });
        unreached
            .map(ToString::to_string)
            .chain(untested_wait)
            .collect()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn patience(&self) -> Arc<Patience> {
        Arc::clone(&self.patience)
    }

    /// Makes the file through which the clock library reports the sleeps that it skips, and returns its path.
    ///
    /// # Errors
    /// The file cannot be made.
    #[doc(hidden)]
    pub fn skip_sleeps(&self) -> std::io::Result<PathBuf> {
        let sleeps = Sleeps::new()?;
        let path = sleeps.path().to_owned();
        self.state().sleeps = Some(sleeps);
        Ok(path)
    }

    /// Draws no faults until the client says that its set-up is complete.
    #[doc(hidden)]
    pub fn spare_set_up(&self) {
        self.state().set_up_calls = None;
    }

    /// Notes that the client's set-up is complete. Only the first such note counts.
    pub(crate) fn end_set_up(&self) {
        let state = &mut *self.state();
        state.activity.has_ended_set_up = true;
        state
            .set_up_calls
            .get_or_insert_with(|| state.calls_by_operation.clone());
    }

    /// Records that a client uses the clock route, and first adds the elapsed time to the automatic clock.
    pub(crate) fn before_clock_request(&self, model: &mut Model, body: &[u8]) {
        self.state().activity.used_server_clock = true;
        // Advancing the clock now could take it past the time that the client is about to set.
        if !String::from_utf8_lossy(body).contains("\"set\"") {
            self.add_elapsed_time(model);
        }
    }

    /// Notes the response to a call: the body of its `rejection`, unless it was accepted or had a fault.
    pub(crate) fn record_response(&self, operation: &str, rejection: Option<&[u8]>) {
        self.state().activity.last_rejection = rejection.map(|body| {
            let error: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
            let text = |name: &str| error.get(name).and_then(|it| it.as_str());
            let code = text("__type").and_then(|it| it.rsplit('#').next());
            let parts = [Some(operation), code, text("message").or(text("Message"))];
            Vec::from_iter(parts.into_iter().flatten().filter(|it| !it.is_empty())).join(": ")
        });
    }

    /// Notes the server's time at a call, and the timestamps that the call has sent.
    pub(crate) fn record_times(&self, now_us: i64, operation: &str, body: &[u8]) {
        let state = &mut *self.state();
        state.call_times_us.insert(now_us);
        let machine_us_max = machine_us() + state.activity.skipped.as_micros() as i64 + SECOND_US;
        for sent_us in timestamps_us(operation, body) {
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
    pub(crate) fn record(&self, operation: &str, content: &[u8]) -> (Option<Fault>, bool) {
        let request = request_hash(operation, content);
        let state = &mut *self.state();
        state.activity.calls += 1;
        state.activity.has_created_table |= matches!(operation, "CreateTable" | "ImportTable");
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
                let set_up_calls = state.set_up_calls.as_ref();
                set_up_calls
                    .map(|calls| *nth - calls.get(operation).unwrap_or(&0))
                    .and_then(|nth| PlacedFault::draw(state.activity.scenario.seed, operation, nth))
                    .map(|drawn| PlacedFault::new(operation, *nth, drawn.fault))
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

    /// Adds to the automatic clock ([`ClockKind::Auto`]) the sleeps that were skipped, and the real time that has elapsed, once
    /// that reaches [`REAL_STEP_MIN`].
    pub(crate) fn add_elapsed_time(&self, model: &mut Model) {
        if model.clock.kind() != ClockKind::Auto {
            return;
        }
        let mut state = self.state();
        let mut passed = self.take_skipped(&mut state);
        let elapsed = state.clock_synced_at.elapsed();
        if elapsed >= REAL_STEP_MIN {
            state.clock_synced_at += elapsed;
            passed += elapsed;
        }
        // This fails only beyond the clock's maximum time, and then leaves the clock unchanged.
        let _ = model.clock.advance(passed.as_micros() as u64);
    }

    /// The time that the client has skipped since this was last asked.
    fn take_skipped(&self, state: &mut State) -> Duration {
        let skipped = state.sleeps.as_mut().and_then(|it| it.take_skipped().ok());
        let skipped = skipped.unwrap_or_default();
        if !skipped.is_zero() {
            state.activity.skipped += skipped;
            self.patience.note_sleep();
        }
        skipped
    }
}

/// Moves the automatic clock to the event that a client which repeats a read is probably waiting for.
pub(crate) fn skip_to_awaited_event(model: &mut Model, operation: &str, jump_us_max: i64) {
    let now_us = model.clock.now_us();
    let awaited_us = match operation {
        "DescribeContinuousBackups" => Some(now_us + RESTORABLE_STEP_US),
        _ => model.backend.next_due(now_us),
    };
    if let Some(awaited_us) = awaited_us.filter(|it| it - now_us <= jump_us_max)
        && model.clock.kind() == ClockKind::Auto
    {
        let _ = model.clock.set(awaited_us);
    }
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
    fn a_set_up_gets_no_faults_and_does_not_lower_the_rate_after_it() {
        let faults_after = |set_up_calls: u64, seed| {
            let session = Session::random(seed, &[]);
            session.spare_set_up();
            for number in 0..set_up_calls {
                assert_eq!(session.record("PutItem", &number.to_le_bytes()).0, None);
            }
            session.end_set_up();
            session.record("PutItem", b"");
            let faults = session.activity().scenario.faults.into_iter();
            Vec::from_iter(faults.map(|it| (it.nth - set_up_calls, it.fault)))
        };
        assert!((0..50).all(|seed| faults_after(0, seed) == faults_after(100, seed)));
        assert!((0..50).any(|seed| !faults_after(100, seed).is_empty()));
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

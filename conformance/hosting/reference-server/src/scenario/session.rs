//! Runs a scenario on one server: selects and records the faults.
//!
//! Depending on the seed, 3 % to 40 % of the calls get a fault, and fewer after an operation's fourth call. Identical
//! requests get at most two, so an SDK's three attempts are enough. The response to CompleteMultipartUpload is never
//! lost, and only the first export, import or job of a kind fails.

mod jobs;
mod test_servers;
mod time;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lookback_client::aws_backup;
use lookback_faults::{Fault, PlacedFault};

use super::choice::BACKUPS_ENABLING;
use super::set_ups::{Mark, SetUps};
use super::{ACCOUNT, Choice, Exclusion, Scenario};
use crate::server::clock::ClockKind;
use crate::server::patience::{Patience, is_read, request_hash};
use crate::server::scheduler::Model;
use crate::server::{Accounts, Config, Error, Running, Server, new_service};
use test_servers::TestServer;
use time::Time;
pub(crate) use time::skip_to_awaited_event;

/// The maximum number of random faults for one request and its retries. SDKs make three attempts by default, and a
/// correct program must not run out of attempts.
const FAULTS_PER_REQUEST_MAX: u8 = 2;
/// The maximum number of read requests that are remembered. A repeated read counts as a poll.
const REMEMBERED_READS_MAX: usize = 10_000;

/// What the clients of a session have done so far.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Activity {
    /// The number of calls of DynamoDB, S3 and AWS Backup.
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
    pub skipped: Duration,
    /// Whether the client has waited in real time, so that long waits did not test its patience.
    pub is_wait_cut_short: bool,
    /// Whether a long wait was skipped for a client that polled without sleeping.
    pub is_wait_skipped: bool,
    /// Whether skipped sleeps have lasted longer than a timer of the client, which stays real.
    pub is_timer_outlasted: bool,
    /// Whether the client has ended a second set-up without saying where it began.
    pub has_unmarked_set_up: bool,
    /// What the client has said about its set-ups, for each test that has a server of its own, and for `None`.
    marks: BTreeMap<Option<String>, Vec<Mark>>,
    /// Whether the client has tried to create or import a table.
    pub has_created_table: bool,
    /// The operation, error and message of the last request other than to S3, if the server has rejected it.
    pub last_rejection: Option<String>,
    has_called_aws_backup: bool,
    /// What AWS Backup has done without an error response, and the client may have overlooked.
    pub remarks: Vec<String>,
}

/// One run of a scenario.
#[derive(Debug)]
pub struct Session {
    source: FaultSource,
    state: Mutex<State>,
    patience: Arc<Patience>,
}

#[derive(Clone, Debug)]
enum FaultSource {
    Fixed(Vec<PlacedFault>),
    Random { exclusions: Vec<Exclusion> },
}

#[derive(Debug)]
struct State {
    activity: Activity,
    calls_by_operation: BTreeMap<String, u64>,
    set_ups: SetUps,
    /// The marks of the first run, for the tests.
    expected_marks: BTreeMap<Option<String>, Vec<Mark>>,
    /// The kind of clock, if this is the server that `lookback rehearse` has started, which gives each test another.
    rehearsal_clock: Option<ClockKind>,
    tests: Vec<TestServer>,
    /// The server of a test's session, until the test ends.
    server: Option<Running>,
    /// The number of faults injected so far, by the hash of the request's operation and content.
    faults_by_request: BTreeMap<u64, u8>,
    /// The series of scheduled jobs that have begun, by their hashes, and whether one of their jobs has failed.
    job_series: BTreeMap<u64, bool>,
    /// The hashes of the reads that were served since the last write.
    reads: BTreeSet<u64>,
    /// The last request, and how often it has come in a row.
    repeated: (u64, u32),
    time: Time,
}

impl Session {
    /// A session with exactly these faults and choices.
    pub fn replay(scenario: &Scenario) -> Arc<Self> {
        Self::new(scenario, FaultSource::Fixed(scenario.faults.clone()))
    }

    /// A session whose faults and choices are generated at random from a seed.
    pub fn random(seed: u64, exclusions: &[Exclusion]) -> Arc<Self> {
        let mut choices = Choice::random_subset(seed);
        choices.retain(|choice| exclusions.iter().all(|it| it.name() != choice.name));
        let scenario = Scenario { choices, ..Scenario::empty(seed) };
        let exclusions = exclusions.to_vec();
        Self::new(&scenario, FaultSource::Random { exclusions })
    }

    /// The faults come from `source` alone.
    fn new(scenario: &Scenario, source: FaultSource) -> Arc<Self> {
        let patience = Arc::new(Patience::new(!scenario.is_of_version_1));
        let scenario = Scenario { faults: Vec::new(), ..scenario.clone() };
        let state = Mutex::new(State {
            activity: Activity { scenario, ..Activity::default() },
            calls_by_operation: BTreeMap::new(),
            set_ups: SetUps::default(),
            expected_marks: BTreeMap::new(),
            rehearsal_clock: None,
            tests: Vec::new(),
            server: None,
            faults_by_request: BTreeMap::new(),
            job_series: BTreeMap::new(),
            reads: BTreeSet::new(),
            repeated: (0, 0),
            time: Time::new(),
        });
        Arc::new(Self { source, state, patience })
    }

    /// Starts an empty server for this session on a free loopback port.
    ///
    /// # Errors
    /// No port can be opened.
    pub async fn serve(self: &Arc<Self>, clock: ClockKind) -> Result<Running, Error> {
        self.state().rehearsal_clock = Some(clock);
        self.start_server(clock, None).await
    }

    /// `accounts` are those of a fixture.
    async fn start_server(self: &Arc<Self>, clock: ClockKind, accounts: Option<Accounts>) -> Result<Running, Error> {
        let mut config = Config { clock, ..Config::default() };
        self.configure(&mut config);
        config.accounts = accounts.unwrap_or(config.accounts);
        let service = Box::new(new_service(config.settings.clone()));
        Server::start_on(None, config, service, Some(Arc::clone(self))).await
    }

    /// Applies the scenario's behaviours to `config`, and the default account and start time of `lookback rehearse`.
    pub fn configure(&self, config: &mut Config) {
        let scenario = self.state().activity.scenario.clone();
        config.settings.choices = scenario.model_choices();
        config.has_long_waits = scenario.has_long_waits();
        if config.accounts.account.is_none() {
            config.accounts.account = Some(ACCOUNT.to_owned());
            config.accounts.is_default = true;
        }
        if config.clock != ClockKind::Real {
            config.start_us.get_or_insert_with(|| self.state().time.start_us);
        }
    }

    /// What has happened so far.
    pub fn activity(&self) -> Activity {
        let state = &mut *self.state();
        self.take_skipped(state);
        let mut activity = Activity {
            is_wait_cut_short: self.patience.is_cut_short(),
            is_wait_skipped: self.patience.has_skipped_a_wait(),
            is_timer_outlasted: state.time.is_timer_outlasted(),
            has_unmarked_set_up: state.set_ups.has_unmarked_beginning(),
            marks: [(None, state.set_ups.seen.clone())].into(),
            ..state.activity.clone()
        };
        for test in &state.tests {
            test.add_to(&mut activity);
        }
        // Without such a call these choices have done nothing, so they are neither shrunk nor saved.
        if !activity.has_called_aws_backup {
            activity.scenario.choices.retain(|it| !it.is_of_aws_backup());
        } else if state.calls_by_operation.contains_key("ListBackups") {
            let remark = "ListBackups of DynamoDB never lists the recovery points of AWS Backup";
            activity.remarks.push(remark.to_owned());
        }
        activity
    }

    /// The real time that the client has spent on polls between skipped sleeps, which is no hang.
    pub fn polling_time(&self) -> Duration {
        let tests = &self.state().tests;
        self.patience.polling_time() + tests.iter().map(TestServer::polling_time).sum::<Duration>()
    }

    /// The faults of a replay that no call has reached yet.
    pub(crate) fn unreached_faults(&self) -> Vec<String> {
        let FaultSource::Fixed(faults) = &self.source else {
            return Vec::new();
        };
        let scenario = &self.state().activity.scenario;
        let injected = &scenario.faults;
        // A fixture's server has the environment of its test, and cannot change it.
        let zone = scenario.time_zone().filter(|zone| std::env::var("TZ").as_deref() != Ok(*zone));
        let untested_zone = zone.map(|zone| format!("time_zone, which needs a test that runs with TZ={zone}"));
        let unreached = faults.iter().filter(|fault| !injected.contains(fault));
        let untested_wait = self
            .patience
            .is_cut_short()
            .then(|| "long_waits, which needs sleeps that move the server's clock (sync_clock)".to_owned());
        unreached.map(ToString::to_string).chain(untested_wait).chain(untested_zone).collect()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn patience(&self) -> Arc<Patience> {
        Arc::clone(&self.patience)
    }

    /// Draws no faults for the calls that the client has marked as set-ups in an earlier run.
    pub fn spare_set_ups(&self, earlier: &Activity) {
        let mut state = self.state();
        state.set_ups.expected = earlier.marks.get(&None).cloned().unwrap_or_default();
        state.expected_marks.clone_from(&earlier.marks);
    }

    pub(crate) fn mark(&self, mark: Mark) {
        self.state().set_ups.mark(mark);
    }

    /// Whether the last request has come more often than an SDK sends it by itself, so that the client is waiting.
    pub(crate) fn is_client_insisting(&self) -> bool {
        const SDK_ATTEMPTS_MAX: u32 = 11;
        self.state().repeated.1 > SDK_ATTEMPTS_MAX
    }

    /// Whether the clock has to stay where DescribeTable finds a table ACTIVE, so that it cannot be backed up yet.
    pub(crate) fn stops_at_active(&self) -> bool {
        let scenario = &self.state().activity.scenario;
        !scenario.is_of_version_1 && scenario.choices.iter().any(|it| it.name == BACKUPS_ENABLING)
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

    pub(crate) fn record_remarks(&self, model: &mut Model) {
        if let Some(service) = model.backend.files() {
            service.aws_backup_remarks().clone_into(&mut self.state().activity.remarks);
        }
    }

    /// Counts a call or a job, and returns the replay's fault for it, or a random one that `may_draw` accepts.
    fn next_fault(&self, state: &mut State, operation: &str, may_draw: impl Fn(&Fault) -> bool) -> Option<PlacedFault> {
        let nth = state.calls_by_operation.entry(operation.to_owned()).or_default();
        *nth += 1;
        let nth_in_span = state.set_ups.count(operation);
        // `lookback serve` has one server, which stands for that of any test.
        let is_own = |it: &&PlacedFault| it.test.is_none() || state.rehearsal_clock.is_none();
        match &self.source {
            FaultSource::Fixed(faults) => {
                faults.iter().filter(is_own).find(|it| it.nth == *nth && it.operation == operation).cloned()
            }
            FaultSource::Random { exclusions } => nth_in_span
                .and_then(|nth| PlacedFault::draw(state.activity.scenario.seed, operation, nth))
                .filter(|drawn| may_draw(&drawn.fault))
                .map(|drawn| PlacedFault::new(operation, *nth, drawn.fault))
                .filter(|planned_fault| !exclusions.iter().any(|it| it.covers(planned_fault))),
        }
    }

    /// Counts a call. Returns its fault, and whether it repeats a read that was served.
    pub(crate) fn record(&self, operation: &str, content: &[u8]) -> (Option<Fault>, bool) {
        let request = request_hash(operation, content);
        let state = &mut *self.state();
        state.activity.calls += 1;
        let (last, count) = state.repeated;
        state.repeated = (request, if last == request { count.saturating_add(1) } else { 1 });
        state.activity.has_created_table |= matches!(operation, "CreateTable" | "ImportTable");
        state.activity.has_called_aws_backup |= aws_backup::is_operation(operation);
        let earlier_faults = state.faults_by_request.remove(&request).unwrap_or(0);
        let planned_fault = self.next_fault(state, operation, |fault| {
            earlier_faults < FAULTS_PER_REQUEST_MAX && (*fault != Fault::StaleRead || may_be_stale(content))
        });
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
        (planned_fault.map(|planned_fault| planned_fault.fault), is_poll)
    }
}

/// Whether a read asks for eventual consistency, and not for an index.
fn may_be_stale(body: &[u8]) -> bool {
    let request: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
    request.get("ConsistentRead") != Some(&true.into()) && request.get("IndexName").is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_request_gets_at_most_two_random_faults() {
        let faults = |seed| {
            let session = Session::random(seed, &[]);
            (0..10).filter_map(|_| session.record("PutItem", b"{}").0).count()
        };
        assert_eq!((0..200).map(faults).max(), Some(2));
    }

    #[test]
    fn a_set_up_gets_no_faults_and_does_not_lower_the_rate_after_it() {
        let faults_after = |set_up_calls: u64, seed| {
            let session = Session::random(seed, &[]);
            let first = Session::replay(&Scenario::empty(seed));
            first.mark(Mark::Start);
            session.spare_set_ups(&first.activity());
            for number in 0..set_up_calls {
                assert_eq!(session.record("PutItem", &number.to_le_bytes()).0, None);
            }
            session.mark(Mark::Start);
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
        assert!(!text.contains("Scan") && !text.contains("the answer") && !text.contains("backup_cut"));
    }

    #[test]
    fn the_choices_of_aws_backup_count_only_for_a_client_that_calls_it() {
        let has_them = |operation| {
            let session = Session::random(1, &[]);
            session.record(operation, b"");
            let choices = session.activity().scenario.choices;
            choices.iter().any(Choice::is_of_aws_backup)
        };
        assert_eq!(["CreateBackup", "StartBackupJob"].map(has_them), [false, true]);
    }

    #[test]
    fn a_retry_or_a_read_after_a_write_is_not_a_poll() {
        let faults = vec![PlacedFault::new("Scan", 1, Fault::LoseAnswer)];
        let session = Session::replay(&Scenario { faults, ..Scenario::empty(1) });
        let polls = ["Scan", "Scan", "Scan", "PutItem", "PutItem", "Scan"].map(|name| session.record(name, b"").1);
        assert_eq!(polls, [false, false, true, false, false, false]);
    }
}

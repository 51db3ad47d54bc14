//! Keeps the automatic clock of a session and the clock of its client together.
//!
//! The server adds the client's sleeps and its real time. The client's wall clock gets the *lead*: whatever else has
//! moved the server's. It then shows the server's time, plus the real time that the server has not added yet.
//!
//! | the command | the clock |
//! | --- | --- |
//! | polls a status with `Describe*` | jumps to the end of that status |
//! | repeats DescribeContinuousBackups without a write in between | advances five minutes |
//! | repeats a listing of a bucket in that way | jumps to the next file of an export, or to an earlier event |
//! | repeats another read in that way, such as GetObject for a manifest | jumps to the next pending event, up to an hour ahead |
//! | sleeps for a second or more after a call | advances by that time, and the sleep returns at once |
//! | computes, or sleeps in another way | follows real time, in steps of at least a second |

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use lookback_protocol::time::{MINUTE_US, SECOND_US};

use super::{Session, State};
use crate::scenario::sleeps::Sleeps;
use crate::server::clock::{ClockKind, machine_us};
use crate::server::scheduler::Model;

/// Elapsed real time is added to the clock in steps of at least this size, so that a quick run sees the same times in
/// every repetition.
const REAL_STEP_MIN: Duration = Duration::from_secs(1);
/// How far a repeated DescribeContinuousBackups moves the clock: the usual lag of LatestRestorableDateTime behind the
/// present.
const RESTORABLE_STEP_US: i64 = 5 * MINUTE_US;
/// A client whose signature is dated within this time of the server's is on the server's clock.
const SIGNATURE_SKEW_US_MAX: i64 = 3 * SECOND_US;

/// Sets the lead of the client's wall clock, in microseconds.
struct Follower(Box<dyn FnMut(i64) + Send>);

impl std::fmt::Debug for Follower {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Follower")
    }
}

#[derive(Debug)]
pub(super) struct Time {
    /// Where the server's clock starts: a whole second, so that timestamps are rounded alike in every run.
    pub start_us: i64,
    /// The real instant up to which elapsed time has been added to the server's clock, and this machine's time then.
    synced_at: Instant,
    synced_machine_us: i64,
    sleeps: Option<Arc<Sleeps>>,
    /// The part of the skipped sleeps that the server knows of.
    skipped: Duration,
    /// It is kept when the client no longer follows, because it may own the files of the client's clock.
    follower: Option<Follower>,
    is_followed: bool,
    lead_us: i64,
    /// The times that responses may have told the client.
    told_us: BTreeSet<i64>,
}

impl Time {
    pub fn new() -> Self {
        Self::ahead_by(0)
    }

    fn ahead_by(offset_us: i64) -> Self {
        let now_us = machine_us();
        let start_us = (now_us + offset_us) / SECOND_US * SECOND_US;
        Self {
            start_us,
            synced_at: Instant::now(),
            synced_machine_us: now_us,
            sleeps: None,
            skipped: Duration::ZERO,
            follower: None,
            is_followed: false,
            lead_us: start_us - now_us,
            told_us: BTreeSet::new(),
        }
    }

    /// Leaves the client's clock to a fixture, which has an option for it.
    pub fn release_client(&mut self) {
        self.show_lead(self.lead_us.max(0));
        self.is_followed = false;
    }

    /// The time of another server for the same client.
    pub fn for_another_server(&self) -> Self {
        let sum = self.sleeps.as_ref().and_then(|it| it.sum_and_permit().ok());
        let skipped = sum.unwrap_or_default();
        Self {
            sleeps: self.sleeps.clone(),
            skipped,
            ..Self::ahead_by(self.lead_us.max(0) + skipped.as_micros() as i64)
        }
    }

    /// The client's later sleeps are no matter of a server that has stopped.
    pub fn stop(&mut self) {
        self.sleeps = None;
    }

    pub fn is_timer_outlasted(&self) -> bool {
        self.sleeps.as_ref().is_some_and(|it| it.have_outlasted_a_timer())
    }

    fn show_lead(&mut self, lead_us: i64) {
        if let (Some(Follower(show)), true) = (&mut self.follower, self.is_followed) {
            self.lead_us = lead_us;
            show(lead_us);
        }
    }

    /// The real time that has elapsed since the last step, if that is at least `step_min`.
    fn take_elapsed(&mut self, step_min: Duration) -> Duration {
        let elapsed_us = self.synced_at.elapsed().as_micros() as u64;
        let elapsed = Duration::from_micros(elapsed_us);
        if elapsed < step_min {
            return Duration::ZERO;
        }
        self.synced_at += elapsed;
        self.synced_machine_us += elapsed.as_micros() as i64;
        elapsed
    }
}

impl Session {
    /// Makes the file through which the clock library reports the sleeps that it skips, and returns its path.
    /// `show_lead` gets the microseconds that the library has to add besides, whenever they change.
    ///
    /// # Errors
    /// The file cannot be made.
    pub fn share_clock(&self, show_lead: impl FnMut(i64) + Send + 'static) -> std::io::Result<PathBuf> {
        let sleeps = Sleeps::new()?;
        let (path, time) = (sleeps.path().to_owned(), &mut self.state().time);
        time.sleeps = Some(Arc::new(sleeps));
        time.follower = Some(Follower(Box::new(show_lead)));
        time.is_followed = true;
        time.show_lead(time.lead_us);
        Ok(path)
    }

    /// Moves the client's wall clock to the server's, before it gets a response.
    pub(crate) fn lead_client(&self, model: &mut Model) {
        let time = &mut self.state().time;
        let known_us = time.synced_machine_us + time.skipped.as_micros() as i64;
        let lead_us = model.clock.now_us() - known_us;
        if lead_us > time.lead_us {
            time.show_lead(lead_us);
        }
    }

    /// Records that a client uses the clock route, and first adds the elapsed time to the automatic clock.
    pub(crate) fn before_clock_request(&self, model: &mut Model, body: &[u8]) {
        self.state().activity.used_server_clock = true;
        // Advancing the clock now could take it past the time that the client is about to set.
        if !String::from_utf8_lossy(body).contains("\"set\"") {
            self.add_elapsed_time(model);
        }
    }

    /// Notes the server's time at a call, and the timestamps that the call has sent. `signed` is its X-Amz-Date.
    pub(crate) fn record_times(&self, model: &mut Model, operation: &str, body: &[u8], signed: Option<&str>) {
        let (state, timestamps_us) = (&mut *self.state(), timestamps_us(operation, body));
        let (time, activity) = (&mut state.time, &mut state.activity);
        // The client's present must not be in the server's future.
        if time.is_followed && timestamps_us.iter().any(|it| *it > model.clock.now_us()) {
            let _ = model.clock.advance(time.take_elapsed(Duration::ZERO).as_micros() as u64);
        }
        let now_us = model.clock.now_us();
        time.told_us.insert(now_us);
        let machine_us_max = machine_us() + time.skipped.as_micros() as i64 + SECOND_US;
        for sent_us in timestamps_us {
            let signed = signed.and_then(|it| it.parse::<jiff::Timestamp>().ok());
            let is_on_server_clock =
                signed.is_some_and(|it| (it.as_microsecond() - now_us).abs() <= SIGNATURE_SKEW_US_MAX);
            // SDKs keep milliseconds.
            let mut told = time.told_us.range(sent_us.saturating_sub(1_000)..=sent_us.saturating_add(1_000));
            activity.sent_timestamp = true;
            activity.sent_machine_time |=
                sent_us <= machine_us_max && machine_us_max < now_us && !is_on_server_clock && told.next().is_none();
        }
    }

    /// Notes the ends of the recovery window that a response to DescribeContinuousBackups has told the client.
    pub(crate) fn record_window(&self, body: &[u8]) {
        let response: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
        let window = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription";
        for end in ["Earliest", "Latest"] {
            let told = response.pointer(&format!("{window}/{end}RestorableDateTime"));
            let told_us = told.and_then(|it| it.as_f64()).map(|it| (it * 1e6) as i64);
            self.state().time.told_us.extend(told_us);
        }
    }

    /// Adds to the automatic clock ([`ClockKind::Auto`]) the sleeps that were skipped, and the real time that has
    /// elapsed, once that reaches [`REAL_STEP_MIN`].
    pub(crate) fn add_elapsed_time(&self, model: &mut Model) {
        if model.clock.kind() != ClockKind::Auto {
            return;
        }
        let mut state = self.state();
        let passed = self.take_skipped(&mut state) + state.time.take_elapsed(REAL_STEP_MIN);
        // This fails only beyond the clock's maximum time, and then leaves the clock unchanged.
        let _ = model.clock.advance(passed.as_micros() as u64);
    }

    /// The time that the client has skipped since this was last asked.
    pub(super) fn take_skipped(&self, state: &mut State) -> Duration {
        let time = &mut state.time;
        let sum = time.sleeps.as_ref().and_then(|it| it.sum_and_permit().ok());
        let skipped = sum.unwrap_or_default().saturating_sub(time.skipped);
        if !skipped.is_zero() {
            time.skipped += skipped;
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
        "ListObjects" | "ListObjectsV2" => {
            let stage_us = model.backend.files().and_then(|it| it.next_export_stage_us(now_us));
            stage_us.into_iter().chain(model.backend.next_due(now_us)).min()
        }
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
    let seconds = pointers.iter().filter_map(|it| request.pointer(it)?.as_f64());
    seconds.map(|it| (it * 1e6) as i64).collect()
}

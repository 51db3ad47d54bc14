//! Asks again until something holds, with pauses that grow.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::Answer;
use super::items::INDEX_WITHIN_S;
use super::session::{Session, Stop};
use super::suspend::Pause;
use super::verdict::CUT_SHORT;
use crate::case::{Case, Step, generated};
use crate::tier::path::flattened;

/// The first pause, in seconds, where a case does not say.
const FIRST_S: f64 = 0.25;
/// The longest pause on a real clock, in seconds.
const LONGEST_S: f64 = 5.0;
/// The longest pause on a movable clock, in seconds.
const LONGEST_VIRTUAL_S: f64 = 20.0;

/// Polls that may last so long are continued by a later run, where there can be one, in seconds.
const DAYS_LONG_S: f64 = 3600.0;

/// How long an answer may stay the same before a poll that cannot end with a verdict is given up, in seconds.
const UNCHANGED_S: f64 = 20.0;

/// How long an answer may stay the same before its case makes room for another, in seconds.
const IDLE_S: f64 = 3.0;

/// How long a description without a pending status, or the rejection of an invalid request, may be stale, in seconds.
const DESCRIPTION_STALE_S: f64 = 10.0;
/// How long a listing of tags or backups may be stale, in seconds: the cases about that delay allow no more.
const LISTING_STALE_S: f64 = 60.0;
/// After so many polls that got more time for a pending status in vain, no further one gets it.
const STUCK_POLLS_MAX: usize = 8;

/// Whether an answer says that the service is still working on something.
fn is_pending(answer: &Answer) -> bool {
    let text = String::from_utf8_lossy(&answer.raw.body);
    ["ING\"", "IN_PROGRESS", "backfilling"]
        .iter()
        .any(|sign| text.contains(sign))
}

/// After how long an answer that has not changed and shows nothing pending is final, where that is known.
fn final_after_s(operation: &str, answer: &Answer) -> Option<f64> {
    let is_on_items = operation.contains("Item") || matches!(operation, "Query" | "Scan");
    match operation {
        "DescribeTable" | "DescribeBackup" | "DescribeExport" | "DescribeImport"
            if answer.is_ok() =>
        {
            Some(DESCRIPTION_STALE_S)
        }
        "ListTagsOfResource" | "ListBackups" => Some(LISTING_STALE_S),
        _ if is_on_items && answer.error() == Some("ValidationException") => {
            Some(DESCRIPTION_STALE_S)
        }
        _ => None,
    }
}

/// Estimates the seconds that a case is idle on a real clock: its waits, and its longest poll if that one never succeeds.
/// The estimate only decides the order in which cases start.
pub(super) fn estimated_idle_s(case: &Case) -> f64 {
    let polls = flattened(&case.steps).into_iter().map(|step| match step {
        Step::Call(call) if call.until.is_some() => {
            let limit_s = if call.call.starts_with("Describe") {
                DESCRIPTION_STALE_S
            } else if call.else_unspecified.is_some() || call.not_promised.is_some() {
                UNCHANGED_S
            } else {
                LISTING_STALE_S
            };
            let within_s = call.within_s.as_ref().and_then(|it| it.number());
            within_s.unwrap_or(limit_s).min(limit_s)
        }
        Step::Items(items)
            if items.index.is_some() || generated::reference(items.are.as_ref()).is_some() =>
        {
            INDEX_WITHIN_S
        }
        _ => 0.0,
    });
    case.waits_s() + polls.fold(0.0, f64::max)
}

/// A bounded series of pauses.
pub(super) struct Poll {
    within_s: f64,
    allowed_s: f64,
    every_s: Option<f64>,
    next_s: f64,
    /// How long it had lasted when the last request was sent. A slow answer thus never ends it before its time.
    passed_s: f64,
    /// How long it has lasted in earlier runs.
    before_s: f64,
    /// Whether a later run can go on with it.
    can_pause: bool,
    started: Instant,
    longest_s: f64,
    is_virtual: bool,
    /// The last answer, and how long the poll had lasted when it first came.
    seen: Option<(Vec<u8>, f64)>,
    /// Whether its end can be a failure: only then is it worth more time than the run gives to polls.
    judges: bool,
    /// Whether more time would not change the answer.
    is_final: bool,
}

impl Poll {
    /// For at most `within_s`; on a real clock never longer than the run's bound.
    pub fn new(session: &mut Session<'_>, within_s: f64, every_s: Option<f64>) -> Self {
        let is_virtual = session.is_virtual();
        session.attempt.transient = None;
        let reentry = session.reentry.take();
        let before_s = reentry.map_or(0.0, |reentry| reentry.polled_s);
        let left_s = (within_s - before_s).max(0.0);
        let allowed_s = if is_virtual {
            left_s
        } else {
            left_s.min(session.options.poll_s_max())
        };
        // The preparation is no place that a later run could go on from.
        let can_pause =
            session.options.keeper.is_some() && !session.path.is_empty() && within_s >= DAYS_LONG_S;
        let longest_s = if is_virtual {
            LONGEST_VIRTUAL_S
        } else {
            LONGEST_S
        };
        let next_s = every_s.unwrap_or(FIRST_S);
        let started = Instant::now();
        Self {
            within_s,
            allowed_s,
            every_s,
            next_s,
            passed_s: 0.0,
            before_s,
            can_pause,
            started,
            longest_s,
            is_virtual,
            seen: None,
            judges: true,
            is_final: false,
        }
    }

    /// The same for a poll whose end is no failure.
    pub fn without_verdict(self) -> Self {
        Self {
            judges: false,
            ..self
        }
    }

    fn elapsed_s(&self) -> f64 {
        match self.is_virtual {
            true => self.passed_s,
            false => self.passed_s.max(self.started.elapsed().as_secs_f64()),
        }
    }

    /// Whether a poll for which the case allows more time than the run should end at the last answer: that is final, or no
    /// verdict will come. Extends the poll up to the run's longest wait where that promises a verdict.
    fn is_exhausted(&mut self, session: &Session<'_>) -> bool {
        let Some((request, Some(answer))) = &session.last else {
            return false;
        };
        let wait_s_max = session.options.wait_s_max;
        let own_s = self.within_s - self.before_s;
        let extended_s = own_s.min(wait_s_max).max(self.allowed_s);
        if is_pending(answer) {
            self.seen = None;
            let stuck = &session.options.shared.stuck_polls;
            if self.passed_s >= extended_s {
                stuck.fetch_add(1, Ordering::Relaxed);
            } else if self.judges && stuck.load(Ordering::Relaxed) < STUCK_POLLS_MAX {
                self.allowed_s = extended_s;
            }
            return false;
        }
        let since_s = match &self.seen {
            Some((body, since_s)) if *body == answer.raw.body => *since_s,
            _ => self.passed_s,
        };
        self.seen = Some((answer.raw.body.clone(), since_s));
        let unchanged_s = self.passed_s - since_s;
        // A case that polls for hours waits for something that no status announces.
        let final_s = final_after_s(&request.operation, answer)
            .filter(|final_s| *final_s <= wait_s_max && self.within_s < DAYS_LONG_S);
        if !self.judges || (final_s.is_none() && own_s > wait_s_max) {
            return unchanged_s > UNCHANGED_S;
        }
        self.allowed_s = extended_s;
        self.is_final = final_s.is_some_and(|final_s| unchanged_s >= final_s);
        self.is_final
    }

    /// Whether the run ends it before the case would.
    fn is_cut(&self) -> bool {
        self.allowed_s < self.within_s - self.before_s
    }

    /// Pauses; `false` if there is no time left.
    pub async fn pause(&mut self, session: &Session<'_>) -> Result<bool, Stop> {
        session.check_interrupted()?;
        let is_bounded_by_the_run =
            !self.is_virtual && self.within_s - self.before_s > session.options.poll_s_max();
        if (is_bounded_by_the_run && self.is_exhausted(session)) || self.passed_s >= self.allowed_s
        {
            return Ok(false);
        }
        // Polls that see no change wait together. The case ends without its slot: queueing again would distort its times.
        if self
            .seen
            .as_ref()
            .is_some_and(|(_, since_s)| self.passed_s - since_s > IDLE_S)
        {
            session.slot.release().await;
        }
        let pause_s = self
            .next_s
            .min(self.allowed_s - self.elapsed_s())
            .max(0.001);
        session
            .target
            .wait(Duration::from_secs_f64(pause_s))
            .await
            .map_err(|error| Stop::Indeterminate(error.to_string()))?;
        self.passed_s += pause_s;
        self.passed_s = self.elapsed_s();
        if self.every_s.is_none() {
            self.next_s = (self.next_s * 1.5).min(self.longest_s);
        }
        Ok(true)
    }

    /// What it means that the time is up: `fail` if the case's own time is or the answer is final, else not behaviour.
    pub fn over(&self, fail: Stop) -> Stop {
        if self.is_cut() && self.can_pause {
            return Stop::Pause(Pause::Poll {
                polled_s: self.before_s + self.started.elapsed().as_secs_f64(),
                within_s: self.within_s,
            });
        }
        if self.is_cut() && !self.is_final {
            let last = match &fail {
                Stop::Fail(failure) => failure.told(),
                _ => String::new(),
            };
            return Stop::Indeterminate(format!(
                "{CUT_SHORT}, the case allows {} s and the run {} s (see --max-wait): {last}",
                self.within_s, self.allowed_s
            ));
        }
        fail
    }
}

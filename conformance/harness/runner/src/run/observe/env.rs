//! The fixed environment of a running case: the service under test, its clock, and the options of the run.

use std::time::Duration;

use futures::future::BoxFuture;
use lookback_case_format::program::Program;
use lookback_client::s3::Buckets;
use lookback_client::wait::Wait;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_differential_fields::fields::LiveService;
use lookback_findings::verdict::reason::{Prerequisite, ReasonKind};
use lookback_judge::journal::{Fact, Stop};
use lookback_launch::started::Instance;
use lookback_stored_files::recording::JournalWriter;
use tokio::time::Instant;

use super::service_clock::clock_ahead_s;
use crate::run::schedule::slots::Slot;
use crate::run::{Answer, Options, Policy, Shared, UnsupportedCapabilities};

/// A case releases its concurrency slot to another case during waits of at least this many seconds.
const RELEASE_SLOT_WAIT_S_MIN: f64 = 2.5;
/// The same for a wait of unknown length, once it has lasted this long.
const RELEASE_SLOT_AFTER: Duration = Duration::from_millis(300);
/// The interval at which a waiting case checks for an interruption, in seconds.
const INTERRUPT_CHECK_S: f64 = 0.5;

#[derive(Clone, Copy)]
pub struct Env<'a> {
    /// The service under test. With `--record`, a wrapper that logs each call in the journal.
    pub target: &'a dyn Target,
    /// The same service without that wrapper, for calls that the session logs itself or that are not to be logged.
    pub service: &'a dyn Target,
    pub program: &'a Program,
    pub options: &'a Options,
    /// The case's permission to run, which limits the number of concurrent cases.
    pub slot: &'a Slot,
    pub journal: &'a JournalWriter,
    /// The process of the service, if Lookback has started it.
    pub instance: Option<&'a Instance>,
}

impl<'a> Env<'a> {
    pub fn shared(&self) -> &'a Shared {
        &self.options.shared
    }

    pub fn policy(&self) -> Policy {
        self.options.policy
    }

    /// Whether the target's clock is movable, so that waits take no real time.
    pub fn has_movable_clock(&self) -> bool {
        self.target.describe().movable_clock
    }

    /// The current time in seconds: from the target's clock if that is movable, else from this machine's.
    pub async fn clock_s(&self) -> Result<f64, Stop> {
        Ok(self.target.now().await?)
    }

    /// The current time in seconds, as the target's timestamps would state it.
    pub async fn service_clock_s(&self) -> Result<f64, Stop> {
        let now_s = self.clock_s().await? + self.clock_ahead_s().await?;
        self.journal.note(Fact::ClockShowed(now_s));
        Ok(now_s)
    }

    /// How far the target's clock is ahead of [`Self::clock_s`], measured once per run.
    async fn clock_ahead_s(&self) -> Result<f64, Stop> {
        if self.has_movable_clock() {
            return Ok(0.0);
        }
        let cached = &self.options.shared.clock_ahead_s;
        let measure = clock_ahead_s(self.target);
        let ahead_s = self.journal.shared_input("clock_ahead_s", cached, measure);
        Ok(ahead_s.await?)
    }

    /// Ends the case if a request uses a capability that is declared missing.
    pub fn check_offered(&self, request: &Request) -> Result<(), Stop> {
        let reason = self.lacks().reason_not_to_send(request);
        reason.map_or(Ok(()), |why| Err(Stop::Unsupported(why)))
    }

    pub fn lacks(&self) -> &'a UnsupportedCapabilities {
        &self.shared().lacks
    }

    /// Notes an unexpected rejection, as a hint that the target lacks a feature that the request uses.
    pub fn note_rejected(&self, request: &Request, answer: &Answer) {
        self.lacks().note_rejected(self.program, request, answer);
    }

    /// Ends the case if the run was interrupted, or its time is up.
    pub fn check_interrupted(&self) -> Result<(), Stop> {
        if self.options.has_to_stop() {
            return Err(Stop::Indeterminate("interrupted".into()));
        }
        if self.shared().time_limit.ends_work() {
            return Err(Stop::Indeterminate(
                ReasonKind::MinutesOver.because("--minutes ended before the service had finished"),
            ));
        }
        Ok(())
    }

    /// Whether the target has a movable clock, but may still work in threads or on real timers. The in-process model
    /// never does, because it is idle between calls.
    pub fn may_need_real_time(&self) -> bool {
        self.has_movable_clock() && self.target.describe().url.is_some()
    }

    /// The target's S3.
    pub fn buckets(&self) -> Result<&'a dyn Buckets, Stop> {
        let target = self.target;
        target.buckets().ok_or_else(|| Stop::Unsupported(Prerequisite::S3.reason()))
    }

    /// Lets other cases run once a wait in real time has turned out to be long. This case then finishes without a slot.
    pub fn release_slot_after(&self, wait: &Wait) {
        if wait.elapsed() > RELEASE_SLOT_AFTER {
            self.slot.release();
        }
    }

    /// Waits, and lets other cases run meanwhile if that takes long.
    pub async fn wait_without_slot(&self, seconds: f64) -> Result<(), Stop> {
        if seconds < RELEASE_SLOT_WAIT_S_MIN || self.has_movable_clock() {
            return self.sleep(seconds).await;
        }
        self.slot.release();
        let waited = self.wait_interruptibly(seconds).await;
        self.slot.acquire().await;
        waited
    }

    /// Waits in short sleeps, and ends the case if the run is interrupted meanwhile.
    pub async fn wait_interruptibly(&self, seconds: f64) -> Result<(), Stop> {
        let started = Instant::now();
        let mut left_s = seconds;
        // Use a single sleep on a movable clock, when a recorded run is replayed, or when there is no wait limit: a run
        // that estimates costs simulates waits of months, which must not take millions of sleeps.
        let is_real = !self.journal.is_replay() && !self.has_movable_clock();
        let interval_s = match is_real && self.options.wait_s_max.is_finite() {
            true => INTERRUPT_CHECK_S,
            false => seconds,
        };
        while left_s > 0.0 {
            self.check_interrupted()?;
            self.sleep(left_s.min(interval_s)).await?;
            left_s -= interval_s;
            if !self.has_movable_clock() {
                // Each sleep ends a little late, which adds up over a thousand of them.
                left_s = left_s.min(seconds - started.elapsed().as_secs_f64());
            }
        }
        Ok(())
    }

    pub async fn sleep(&self, seconds: f64) -> Result<(), Stop> {
        self.journal.note(Fact::Waited(seconds));
        Ok(self.target.wait(Duration::from_secs_f64(seconds)).await?)
    }

    /// Sends a request once, as soon as the target takes connections.
    pub async fn call(&self, request: &Request) -> Result<RawAnswer, Unreachable> {
        let mut backoff = self.options.backoff();
        loop {
            match self.service.call(request).await {
                Err(Unreachable::Refused(_)) if backoff.reconnects().await => {}
                answer => return answer,
            }
        }
    }
}

impl LiveService for Env<'_> {
    fn program(&self) -> &Program {
        self.program
    }

    fn compares_fields(&self) -> bool {
        self.policy().compares_fields && self.program.compares_fields
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Option<RawAnswer>> {
        Box::pin(async { Env::call(self, request).await.ok() })
    }

    fn clock_s(&self) -> BoxFuture<'_, Option<f64>> {
        Box::pin(async { self.service_clock_s().await.ok() })
    }
}

//! Extends a wait until the service has caught up with it, in two ways that a number of seconds cannot express.
//!
//! - The latest restorable time lags by five minutes on DynamoDB, and by more or by nothing on other services.
//! - Moving the clock by a week is not the same as running for a week. A service may delete expired items on a real
//!   timer, and the deletion then happens after the jump, not during it.
//!
//! Neither is a check. Once the service has had its time the case continues, and its next steps judge the service.
//!
//! The wait for expired items follows a jump of two days or more, and needs a `--max-wait` of at least 60. A wrong lag
//! is only a finding of the tier `behaviour`: a restore is expected to hold the items of the time that the service
//! reports.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;
use std::time::Duration;

use lookback_client::Operation::{DeleteTable, DescribeContinuousBackups, UpdateContinuousBackups, UpdateTimeToLive};
use lookback_client::wait::Wait;
use lookback_client::{Caller, Operation, Request, retry};
use lookback_findings::json::Json;
use lookback_findings::margins::{DAY_S, EXPIRY_WAIT_S_MIN, NO_LAG_WAIT_S, WINDOW_EXTENSION_S_MAX, WINDOW_WAITS_S};
use lookback_findings::verdict::reason::ReasonKind;
use lookback_judge::journal::Stop;
use serde_json::{Value, json};

use crate::run::Answer;
use crate::run::observe::env::Env;
use crate::run::observe::session::Session;
use crate::run::observe::source_scan::end_states;

/// A wait whose length is in [`WINDOW_WAITS_S`] ends only when the latest restorable time is this many seconds after
/// the start of the wait. That is what the shortest such wait leaves after DynamoDB's lag, less a second for rounding.
const WINDOW_MARGIN_S: f64 = 59.0;
/// Expired items are awaited this long before the end of a wait, so that their deletion is in the recovery window
/// afterwards.
const AFTER_EXPIRY_S: f64 = 3600.0;
/// How long the smoke profile waits for expired items in real time: for a thread that the jump of the clock has woken.
const SMOKE_EXPIRY_WAIT_S: f64 = 0.2;
/// Emulators look for expired items up to this many seconds apart, so a shorter wait shows nothing.
const EXPIRY_PERIOD_S: f64 = 60.0;
/// The real time that one such pass over the tables may take on top of that, in seconds.
const EXPIRY_PASS_S: f64 = 10.0;
/// An item is awaited if it expired this many days ago: later than the two days of TTL-006, and earlier than the five
/// years after which it is kept.
const OVERDUE_DAYS: std::ops::Range<f64> = 3.0..1800.0;

/// The tables of a case in which something happens while time passes.
#[derive(Debug, Default)]
pub struct Timed {
    /// The tables for which the case has configured point-in-time recovery.
    recovering: BTreeSet<String>,
    /// The tables with a time to live, and its attribute.
    expiring: BTreeMap<String, String>,
    /// For each operation whose effect may become visible only after a delay, when it last succeeded, on the target's
    /// clock.
    pub last_success_s: BTreeMap<Operation, f64>,
}

impl Timed {
    /// Whether a real timer of the service may still delete items of this case.
    pub fn may_see_expiry(&self, env: Env<'_>) -> bool {
        let seen = &env.options.shared.expiry;
        let is_hopeless = seen.time_out.get().is_some() && seen.deletion.get().is_none();
        env.may_need_real_time() && !self.expiring.is_empty() && !is_hopeless
    }

    /// If a wait of `seconds` is meant to cover the lag of point-in-time recovery: the time that the latest restorable
    /// times have to reach.
    pub async fn window_goal_s(&self, env: Env<'_>, seconds: f64) -> Result<Option<f64>, Stop> {
        let is_for_lag = WINDOW_WAITS_S.contains(&seconds) && !self.recovering.is_empty();
        match is_for_lag {
            true => Ok(Some(env.service_clock_s().await? + WINDOW_MARGIN_S)),
            false => Ok(None),
        }
    }

    pub async fn wait_for_windows(&self, env: Env<'_>, goal_s: f64) -> Result<(), Stop> {
        let mut left_s = match env.has_movable_clock() {
            true => WINDOW_EXTENSION_S_MAX,
            false => WINDOW_EXTENSION_S_MAX.min(env.options.wait_s_max),
        };
        while let Some(latest_s) = self.latest_restorable_s(env).await
            && latest_s < goal_s
            && left_s > 0.0
        {
            let pause_s = (goal_s - latest_s).max(WINDOW_MARGIN_S).min(left_s);
            env.wait_interruptibly(pause_s).await?;
            left_s -= pause_s;
        }
        Ok(())
    }

    /// Waits a few seconds, and returns whether the recovery windows have followed at once; `None` if the service
    /// reports none.
    pub async fn has_no_lag(&self, env: Env<'_>) -> Result<Option<bool>, Stop> {
        let started_s = env.service_clock_s().await?;
        env.wait_without_slot(NO_LAG_WAIT_S).await?;
        let latest_s = self.latest_restorable_s(env).await;
        Ok(latest_s.map(|it| it >= started_s + NO_LAG_WAIT_S / 2.0))
    }

    /// The earliest of the latest restorable times that the service reports for the case's tables.
    async fn latest_restorable_s(&self, env: Env<'_>) -> Option<f64> {
        let pointer = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/LatestRestorableDateTime";
        let mut times_s = Vec::new();
        for table in &self.recovering {
            let request = Request::of(DescribeContinuousBackups, &json!({ "TableName": table }));
            if env.check_offered(&request).is_ok() {
                let answer = retry::call(env.target, &request).await.ok();
                times_s.extend(answer.and_then(|it| it.at(pointer)?.as_f64()));
            }
        }
        times_s.into_iter().reduce(f64::min)
    }

    /// Whether a real timer may still delete items of this case, and `--max-wait` is too short to tell.
    pub fn lacks_time_for_expiry(&self, env: Env<'_>) -> bool {
        self.may_see_expiry(env) && env.options.wait_s_max < EXPIRY_PERIOD_S
    }

    /// Whether a lookup has returned an item that should have been deleted days ago.
    pub async fn returns_overdue_item(&self, env: Env<'_>, request: &Request, answer: &Answer) -> bool {
        let attribute = request.input().table_name.as_ref().and_then(|it| self.expiring.get(it));
        let Some((attribute, item)) = attribute.zip(answer.at("/Item")) else {
            return false;
        };
        let now_s = env.service.now().await;
        now_s.is_ok_and(|it| is_overdue(item, attribute, it))
    }

    /// A wait in real time alone, with pauses short enough to notice a timer.
    pub fn real_wait(&self, env: Env<'_>, limit_s: f64) -> Wait {
        let limit_s_max = match self.may_see_expiry(env) && !self.lacks_time_for_expiry(env) {
            true => env.options.wait_s_max.max(EXPIRY_PERIOD_S + EXPIRY_PASS_S),
            false => env.options.wait_s_max,
        };
        let wait = Wait::of_seconds(limit_s.min(limit_s_max)).with_virtual_limit(Duration::ZERO);
        wait.with_pauses(Duration::from_millis(10), 0.5, Duration::from_secs(1))
    }

    /// Takes note of a request that has succeeded.
    pub fn note(&mut self, request: &Request) {
        let operations = [UpdateContinuousBackups, UpdateTimeToLive, DeleteTable];
        if !operations.contains(&request.operation) {
            return;
        }
        let input = request.input();
        let Some(table) = input.table_name.clone() else {
            return;
        };
        match input.time_to_live_attribute.clone() {
            // A later table of the same name starts without a time to live.
            None if request.operation == DeleteTable => {
                if request.caller == Caller::Own {
                    self.expiring.remove(&table);
                }
            }
            None => drop(self.recovering.insert(table)),
            Some(name) if input.enables_time_to_live => {
                self.expiring.insert(table, name);
            }
            Some(_) => drop(self.expiring.remove(&table)),
        }
    }
}

/// What a run has seen of the deletion of expired items. A service that has never deleted one is waited for only once.
#[derive(Debug, Default)]
pub struct ExpirySeen {
    deletion: OnceLock<()>,
    time_out: OnceLock<()>,
}

/// Lets the part of a long wait pass after which items should have expired, and waits for that. Returns the seconds
/// left.
pub async fn pass_expiry(session: &mut Session<'_>, seconds: f64) -> Result<f64, Stop> {
    let env = session.env;
    let journal = env.journal;
    let is_long = seconds >= EXPIRY_WAIT_S_MIN;
    if is_long && let Some(tracker) = session.tracker() {
        let ended = tracker.states_ended_by_expiry();
        end_states(session, ended, true).await?;
    }
    let awaits_expiry = is_long && session.resources.timed.may_see_expiry(env);
    if !journal.flag("awaits_expiry", awaits_expiry) {
        return Ok(seconds);
    }
    env.sleep(seconds - AFTER_EXPIRY_S).await?;
    let skips_timer = journal.flag("awaits_no_timer", env.policy().skips_real_timers);
    let limit_s = if skips_timer { SMOKE_EXPIRY_WAIT_S } else { f64::INFINITY };
    let mut wait = session.resources.timed.real_wait(env, limit_s);
    let mut has_waited = false;
    while has_overdue_item(session).await? {
        env.check_interrupted()?;
        env.release_slot_after(&wait);
        let goes_on =
            !journal.is_replay() && session.resources.timed.may_see_expiry(env) && wait.pause(env.target).await.is_ok();
        if !journal.flag("awaits_expiry", goes_on) {
            if skips_timer {
                let why = "expired items are still there; --profile quick waits a minute for their deletion";
                return Err(Stop::StatusMissed(ReasonKind::TimerNotAwaited.because(why)));
            }
            let lacks_time = session.resources.timed.lacks_time_for_expiry(env);
            if journal.flag("lacks_time_for_expiry", lacks_time) {
                let why = ": expired items are still there, and a real timer may need a minute; raise --max-wait";
                return Err(Stop::Indeterminate(ReasonKind::RunTimeLimit.because(why)));
            }
            env.shared().expiry.time_out.get_or_init(|| ());
            return Ok(AFTER_EXPIRY_S);
        }
        has_waited = true;
    }
    if has_waited {
        env.shared().expiry.deletion.get_or_init(|| ());
    }
    Ok(AFTER_EXPIRY_S)
}

fn is_overdue(item: &Value, attribute: &str, now_s: f64) -> bool {
    let expiry_s = item.get(attribute).and_then(|it| it.text("N")?.parse::<f64>().ok());
    expiry_s.is_some_and(|expiry_s| OVERDUE_DAYS.contains(&((now_s - expiry_s) / DAY_S)))
}

async fn has_overdue_item(session: &mut Session<'_>) -> Result<bool, Stop> {
    let now_s = session.env.clock_s().await?;
    for (table, attribute) in session.resources.timed.expiring.clone() {
        // The case may have deleted the table.
        let Ok(items) = session.scan(&table, None).await else {
            continue;
        };
        if items.iter().any(|it| is_overdue(it, &attribute, now_s)) {
            return Ok(true);
        }
    }
    Ok(false)
}

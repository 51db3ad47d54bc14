//! The steps that test rate limits. `$rates` sends patterns of calls within the documented rates, which must not be
//! throttled. `$burst` exceeds the rate of ListBackups, to see whether the service enforces it.
//!
//! A throttle in a pattern is *proved* to be a defect if neither another case nor a jump of the clock can have caused
//! it. Otherwise the pattern is sent again, and its pauses then also pass in real time. If it stays throttled without
//! proof, [it is judged](super) like a throttle of any other step.

use lookback_case_format::case::CallStep;
use lookback_case_format::case::generated::{BURST, RATES};
use lookback_case_format::case::rates::{Beat, QUIET_S, RatePattern, SameCalls, judged_rate};
use lookback_client::Operation::{self, ListBackups, RestoreTableFromBackup};
use lookback_client::Request;
use lookback_findings::finding::{Insight, StepId};
use lookback_findings::json::Json;
use lookback_findings::verdict::reason::ReasonKind;
use lookback_judge::journal::Stop;
use serde_json::Value;

use super::finding;
use super::moment::Moment;
use super::sender::{PatternSender, RateTally, Throttle, most_telling};
use crate::run::observe::session::Session;

/// A burst has as many calls as the documented rate allows in this many seconds. It clearly exceeds that rate only if
/// it is over in half that time.
const BURST_S: u16 = 6;
const BURST_OPERATION: Operation = ListBackups;
/// For how many seconds throttled calls are repeated if other cases may have caused the throttle. The alternative, a
/// paced run, has to wait until all other cases have ended.
const RETRIES_S_MAX: f64 = 30.0;

/// What a burst has shown.
#[derive(Default)]
struct Burst {
    /// A throttle among its first calls, which the rate allows.
    early_throttle: Option<Throttle>,
    /// `None` if the calls were too slow to tell.
    is_throttled: Option<bool>,
}

pub(crate) fn is_load(step: &CallStep) -> bool {
    [RATES, BURST].contains(&step.call)
}

/// Runs either step. Its calls depend on timing, so a recording has only its result.
pub(crate) async fn run_load(session: &mut Session<'_>, step: &CallStep) -> Result<(), Stop> {
    let input = session.value(&step.input).await?;
    // The pacer does not count the calls of this step, so tell it that it no longer knows how many may follow without a
    // pause.
    session.calls.pacer.room = None;
    let mut sender = PatternSender::new(session);
    if step.call == RATES { sender.judge_rates(&input).await } else { sender.observe_burst(&input).await }
}

impl PatternSender<'_, '_> {
    /// Without patterns, the `input` has the `TableName` of an empty table, and the `BackupArn` of one of its backups.
    async fn judge_rates(&mut self, input: &Value) -> Result<(), Stop> {
        let env = self.session.env;
        let patterns = match RatePattern::of_input(input) {
            Some(patterns) => patterns.map_err(|why| self.session.give_up(why))?,
            None => {
                let (table, arn) = (input.at("TableName"), input.at("BackupArn"));
                vec![RatePattern::of_full_rates(table, arn)]
            }
        };
        let mut throttle = None;
        for pattern in patterns.iter().filter(|_| !env.journal.is_replay()) {
            throttle = self.throttle_in(pattern).await?;
            if throttle.is_some() {
                break;
            }
        }
        if let Some(throttle) = env.journal.input("throttle", throttle) {
            self.judge(throttle);
        }
        self.delete_backups().await
    }

    /// Sends a pattern, and proves and explains a throttle as far as it can.
    async fn throttle_in(&mut self, pattern: &RatePattern) -> Result<Option<Throttle>, Stop> {
        self.waits_in_real_time = self.session.calls.pacer.runs_alone;
        let Some(mut throttle) = self.send_and_prove(pattern).await? else {
            return Ok(None);
        };
        self.waits_in_real_time = self.session.env.may_need_real_time();
        // Try a single call first. The service may have a daily or total limit that is now used up, which a repetition
        // of the pattern might not reach again.
        let one_call = RatePattern::of_beat(Beat {
            rounds: 1,
            calls: vec![SameCalls::new(throttle.operation, throttle.input.clone(), 1)],
            ..Beat::default()
        });
        // A throttle that is proved counts even if the run ends before it is explained.
        let later = match self.send_and_prove(&one_call).await {
            Err(_) if throttle.is_within_rate => None,
            later => later?,
        };
        let is_lasting = later.is_some_and(|it| it.is_within_rate);
        throttle.is_within_rate |= is_lasting;
        let first_retry = Moment::now(self.session.env).await?;
        while !throttle.is_within_rate && self.may_retry(first_retry).await? {
            match self.send_and_prove(pattern).await? {
                Some(again) => throttle = again,
                None => return Ok(None),
            }
        }
        match &pattern.name {
            // The restores of a pattern are all rejected, so they fill no quota.
            _ if throttle.operation == RestoreTableFromBackup && throttle.is_of_quota() => {
                let summary = "RestoreTableFromBackup fails with LimitExceededException after many restores have ended or were rejected";
                throttle.summary = Some(summary.to_owned());
            }
            Some(name) => throttle.summary = Some(summary(&throttle, name, is_lasting)),
            None if throttle.is_within_rate => {
                let is_shared = self.is_shared(pattern, throttle.operation.name()).await;
                throttle.is_shared = is_shared.unwrap_or(false);
            }
            None => {}
        }
        Ok(Some(throttle))
    }

    /// A case that may move the clock has the service to itself.
    fn is_alone(&self) -> bool {
        self.session.calls.pacer.runs_alone || self.session.env.has_movable_clock()
    }

    async fn may_retry(&self, first_try: Moment) -> Result<bool, Stop> {
        let now = Moment::now(self.session.env).await?;
        Ok(now.service_s - first_try.service_s < RETRIES_S_MAX)
    }

    async fn send_and_prove(&mut self, pattern: &RatePattern) -> Result<Option<Throttle>, Stop> {
        let env = self.session.env;
        let is_proved = self.is_alone() && (self.waits_in_real_time || !env.may_need_real_time());
        let mut throttle = self.send(pattern).await?;
        if let Some(throttle) = &mut throttle {
            throttle.is_within_rate |= is_proved;
        }
        Ok(throttle)
    }

    /// Whether an operation is not throttled by itself, and is throttled again beside the others.
    async fn is_shared(&mut self, pattern: &RatePattern, throttled: &str) -> Result<bool, Stop> {
        let alone = pattern.clone().only(throttled.into());
        Ok(self.send(&alone).await?.is_none() && self.send(pattern).await?.is_some())
    }

    /// Records a failure, unless others may have caused the throttle.
    fn judge(&mut self, throttle: Throttle) {
        let session = &mut *self.session;
        let pacer = &mut session.calls.pacer;
        if !pacer.fails_case(session.env, throttle.is_within_rate) {
            return;
        }
        let (position, circumstance) = if throttle.is_shared {
            let circumstance = "only while other operations are called at their own rates";
            (StepId::BESIDE_OTHER_OPERATIONS, circumstance)
        } else {
            (StepId::AT_ANY_STEP, "although no second had more calls")
        };
        let got = format!("{}, {circumstance}", throttle.response);
        let rate = judged_rate(throttle.operation).unwrap_or_default();
        let mut finding = finding(rate.into(), got);
        finding.insight = throttle.summary.map(Insight::Generated);
        session.calls.last_exchange = None;
        let step = StepId::of_any_call(position, throttle.operation);
        session.record_mismatch(session.findings(vec![finding]).in_step(&step));
    }

    /// Ends the case as unspecified unless a burst of ListBackups is throttled.
    async fn observe_burst(&mut self, input: &Value) -> Result<(), Stop> {
        let env = self.session.env;
        env.check_offered(&Request::of(BURST_OPERATION, input))?;
        let mut burst = Burst::default();
        if !env.journal.is_replay() {
            let first_try = Moment::now(env).await?;
            loop {
                burst = self.burst(input.at("TableName")).await?;
                let is_unproved = burst.early_throttle.iter().any(|it| !it.is_within_rate);
                if self.is_alone() || !is_unproved || !self.may_retry(first_try).await? {
                    break;
                }
            }
        }
        // A replay takes these from its recording, which has a throttle only after this flag.
        let has_early_throttle = env.journal.flag("has_early_throttle", burst.early_throttle.is_some());
        if has_early_throttle && let Some(throttle) = env.journal.input("throttle", burst.early_throttle) {
            self.judge(throttle);
        }
        match env.journal.input("is_throttled", burst.is_throttled) {
            Some(true) => Ok(()),
            Some(false) => Err(Stop::NotPromised("a service need not enforce the limits".into())),
            None => Err(Stop::StatusMissed(
                ReasonKind::TransientStatusMissed.because("the calls came no faster than the limit allows"),
            )),
        }
    }

    /// Sends one call at a time, so that all use one connection. DynamoDB was recorded to enforce the limit only within
    /// a connection.
    async fn burst(&mut self, table: &Value) -> Result<Burst, Stop> {
        let env = self.session.env;
        let rate = judged_rate(BURST_OPERATION).unwrap_or_default();
        self.waits_in_real_time = self.session.calls.pacer.runs_alone;
        self.pause(QUIET_S).await?;
        let one_call =
            Beat { calls: vec![SameCalls::about(BURST_OPERATION, table, &Value::Null, 1)], ..Beat::default() };
        let started = Moment::now(env).await?;
        let mut early = RateTally::default();
        let mut late = RateTally::default();
        for number in 0..BURST_S * rate {
            for (calls, answer) in self.send_beat(&one_call).await? {
                let request = Request::of(calls.call, &calls.input);
                self.session.check_supported(&request, &answer)?;
                let tally = if number < rate { &mut early } else { &mut late };
                tally.add(calls, &answer);
            }
        }
        let took_s = Moment::now(env).await?.service_s - started.service_s;
        let is_throttled = !early.throttles.is_empty() || !late.throttles.is_empty();
        let is_conclusive = is_throttled || took_s <= f64::from(BURST_S) / 2.0;
        Ok(Burst { early_throttle: most_telling(early.throttles), is_throttled: is_conclusive.then_some(is_throttled) })
    }
}

/// Describes a throttle in the pattern `name`, for the row about rate limits in the report of promises.
fn summary(throttle: &Throttle, name: &str, is_lasting: bool) -> String {
    let operation = throttle.operation;
    let rate = judged_rate(operation).unwrap_or_default();
    let symptom = match &throttle.error {
        Some(error) => format!("fails with {error}"),
        None => format!("is throttled below {rate} calls a second"),
    };
    let end = if is_lasting { ", and still after a pause" } else { "" };
    format!("{operation} {symptom} {name}{end}")
}

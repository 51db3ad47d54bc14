//! The steps `$rates`, which sends every documented rate in full, and `$burst`, which exceeds one.
//!
//! A *trial* divides each second into slices, and sends the calls of a slice at the same time, for all operations together. A slice
//! waits until a second has passed since the responses to the slice one second before it. However slow the machine is, the service
//! then never gets more calls in a second than documented.
//!
//! Other cases may add their calls to those of a trial, so [its throttles are judged](super) like those of any step.

use std::collections::VecDeque;

use futures::future::join_all;
use lookback_client::Request;
use lookback_client::pace::per_second;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::moment::Moment;
use super::{QUIET_S, finding, is_rate_error};
use crate::case::CallStep;
use crate::case::generated::{BURST, RATES};
use crate::finding::StepId;
use crate::journal::Stop;
use crate::json::{Json, body_of};
use crate::run::Answer;
use crate::run::observe::session::Session;
use crate::verdict::reason::ReasonKind;

/// The operations whose rates are judged.
const LIMITED: [&str; 6] = [
    "CreateBackup",
    "DeleteBackup",
    "DescribeBackup",
    "ListBackups",
    "RestoreTableFromBackup",
    "DescribeContinuousBackups",
];
/// It has no documented rate, and is only sent beside them: a service may count every request towards one limit.
const BYSTANDER: (&str, usize) = ("GetItem", 10);
/// A limiter's bucket starts with a second's calls, so only time shows that it is refilled too slowly. Over five seconds, one that
/// refills at less than four fifths of the documented rate runs empty.
const TRIAL_S: usize = 5;
const SLICES_PER_SECOND: usize = 5;
/// How much longer each pause is than the rate requires, for services with a coarse clock.
const PAUSE_FACTOR: f64 = 1.02;
/// A burst has as many calls as the documented rate allows in this many seconds. It clearly exceeds that rate only if it is over in
/// half that time.
const BURST_S: usize = 6;
const BURST_OPERATION: &str = "ListBackups";

/// How long the deletion of the backups waits for those that are still being created, in seconds.
const CREATING_S_MAX: f64 = 1800.0;

/// A call that was rejected for its rate.
#[derive(Clone, Serialize, Deserialize)]
struct Throttle {
    operation: String,
    response: String,
    /// Whether no other case can have caused it.
    #[serde(default)]
    is_within_rate: bool,
    /// Whether the operation is throttled only beside others.
    is_shared: bool,
}

impl Throttle {
    fn of(operation: &str, answer: &Answer) -> Self {
        Self {
            operation: operation.to_owned(),
            response: answer.outline(),
            // The other rejections may be due to a quota or a load, which other cases share.
            is_within_rate: answer.raw.is_within_rate && is_rate_error(answer),
            is_shared: false,
        }
    }
}

/// What the calls of one operation in a trial have got.
#[derive(Clone, Default)]
struct RateTally {
    sent_count: usize,
    throttles: Vec<Throttle>,
    server_errors: Vec<Throttle>,
}

impl RateTally {
    fn add(&mut self, operation: &str, answer: &Answer) {
        self.sent_count += 1;
        if is_limit(answer) {
            self.throttles.push(Throttle::of(operation, answer));
        } else if answer.raw.status >= 500 && answer.not_implemented().is_none() {
            self.server_errors.push(Throttle::of(operation, answer));
        }
    }

    /// A few server errors may have any cause, and an operation that always fails says nothing about its rate.
    fn rejections(mut self) -> Vec<Throttle> {
        let error_count = self.server_errors.len();
        let is_overloaded = error_count * 4 >= self.sent_count && error_count < self.sent_count;
        if is_overloaded {
            self.throttles.append(&mut self.server_errors);
        }
        self.throttles
    }
}

/// The first throttle that was certainly within the rate, or else the first.
fn most_telling(throttles: impl IntoIterator<Item = Throttle>) -> Option<Throttle> {
    throttles.into_iter().min_by_key(|it| !it.is_within_rate)
}

/// What a burst has shown.
#[derive(Default)]
struct Burst {
    /// A throttle among its first calls, which the rate allows.
    early_throttle: Option<Throttle>,
    /// `None` if the calls were too slow to tell.
    is_throttled: Option<bool>,
}

fn is_limit(answer: &Answer) -> bool {
    is_rate_error(answer) || answer.error() == Some("LimitExceededException")
}

fn rate_of(operation: &str) -> usize {
    per_second(operation).map_or(BYSTANDER.1, |it| it as usize)
}

pub(crate) fn is_load(step: &CallStep) -> bool {
    [RATES, BURST].contains(&step.call.as_str())
}

/// Runs either step. Its calls depend on timing, so a recording has only its result.
pub(crate) async fn run_load(session: &mut Session<'_>, step: &CallStep) -> Result<(), Stop> {
    let input = session.value(&step.input).await?;
    // The pacer does not count the calls of this step, so tell it that it no longer knows how many may follow without a pause.
    session.calls.pacer.room = None;
    let mut load = RateLoad {
        waits_in_real_time: session.calls.pacer.runs_alone,
        session,
        input,
        created_count: 0,
        backups: VecDeque::new(),
    };
    if step.call == RATES {
        load.judge_rates().await
    } else {
        load.observe_burst().await
    }
}

struct RateLoad<'l, 'a> {
    session: &'l mut Session<'a>,
    /// Has the `TableName` of an empty table, and for `$rates` the `BackupArn` of one of its backups.
    input: Value,
    created_count: usize,
    /// The ARNs of the backups that are there to be deleted.
    backups: VecDeque<Value>,
    /// A service with a movable clock may still measure its rates in real time.
    waits_in_real_time: bool,
}

impl RateLoad<'_, '_> {
    async fn judge_rates(&mut self) -> Result<(), Stop> {
        let journal = self.session.env.journal;
        let mut throttle = None;
        if !journal.is_replay() {
            throttle = self.trial(&LIMITED).await?;
        }
        if let Some(throttle) = &mut throttle
            && (throttle.is_within_rate || self.session.calls.pacer.runs_alone)
        {
            // The throttle counts even if the run ends before it is explained.
            throttle.is_shared = self.is_shared(&throttle.operation).await.unwrap_or(false);
        }
        if let Some(throttle) = journal.input("throttle", throttle) {
            self.judge(throttle);
        }
        self.delete_backups().await
    }

    /// Whether an operation is not throttled by itself, and is throttled again beside the others.
    async fn is_shared(&mut self, throttled: &str) -> Result<bool, Stop> {
        self.waits_in_real_time = true;
        let alone = Vec::from_iter(LIMITED.into_iter().filter(|it| *it == throttled));
        Ok(self.trial(&alone).await?.is_none() && self.trial(&LIMITED).await?.is_some())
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
        session.calls.last_exchange = None;
        let findings = session.findings(vec![finding(rate_of(&throttle.operation), got)]);
        let step = StepId::of_any_call(position, &throttle.operation);
        session.record_mismatch(findings.in_step(&step));
    }

    /// Deletes the backups of the trials on a movable clock. The clean-up at the end of the case would take far longer, because
    /// it keeps to the rate of DeleteBackup in real time.
    async fn delete_backups(&mut self) -> Result<(), Stop> {
        let calls = vec!["DeleteBackup"; rate_of("DeleteBackup")];
        self.waits_in_real_time = false;
        let mut pause_s = PAUSE_FACTOR;
        let mut patience_s = CREATING_S_MAX;
        while self.session.env.has_movable_clock() && !self.backups.is_empty() && patience_s > 0.0 {
            self.pause(pause_s).await?;
            let count_before = self.backups.len();
            self.send_together(&calls).await?;
            if self.backups.len() < count_before {
                pause_s = PAUSE_FACTOR;
            } else {
                patience_s -= pause_s;
                pause_s *= 2.0;
            }
        }
        Ok(())
    }

    /// Sends the rates of these operations, until one of them is throttled.
    async fn trial(&mut self, operations: &[&'static str]) -> Result<Option<Throttle>, Stop> {
        let env = self.session.env;
        self.pause(QUIET_S).await?;
        let interval_s = PAUSE_FACTOR / SLICES_PER_SECOND as f64;
        let bystander = (operations.len() > 1).then_some(BYSTANDER.0);
        let mut tallies = vec![RateTally::default(); operations.len()];
        let mut answered: Vec<Moment> = Vec::new();
        for slice in 0..TRIAL_S * SLICES_PER_SECOND {
            let second_before = slice.checked_sub(SLICES_PER_SECOND);
            if let Some(moment) = second_before.and_then(|it| answered.get(it)) {
                self.wait_until(*moment, PAUSE_FACTOR).await?;
            }
            let mut calls = Vec::new();
            for operation in operations.iter().copied().chain(bystander) {
                calls.extend(vec![operation; rate_of(operation) / SLICES_PER_SECOND]);
            }
            let started = Moment::now(env).await?;
            for (operation, answer) in self.send_together(&calls).await? {
                let position = operations.iter().position(|it| *it == operation);
                if let Some(tally) = position.and_then(|it| tallies.get_mut(it)) {
                    tally.add(operation, &answer);
                }
            }
            answered.push(Moment::now(env).await?);
            if tallies.iter().any(|it| !it.throttles.is_empty()) {
                break;
            }
            self.wait_until(started, interval_s).await?;
        }
        Ok(most_telling(
            tallies.into_iter().flat_map(RateTally::rejections),
        ))
    }

    /// Ends the case as unspecified unless a burst of ListBackups is throttled.
    async fn observe_burst(&mut self) -> Result<(), Stop> {
        let env = self.session.env;
        env.check_offered(&Request::of(BURST_OPERATION, &self.input))?;
        let mut burst = Burst::default();
        if !env.journal.is_replay() {
            burst = self.burst().await?;
        }
        // A replay takes these from its recording, which has a throttle only after this flag.
        let has_early_throttle = env
            .journal
            .flag("has_early_throttle", burst.early_throttle.is_some());
        if has_early_throttle
            && let Some(throttle) = env.journal.input("throttle", burst.early_throttle)
        {
            self.judge(throttle);
        }
        match env.journal.input("is_throttled", burst.is_throttled) {
            Some(true) => Ok(()),
            Some(false) => Err(Stop::NotPromised(
                "a service need not enforce the limits".into(),
            )),
            None => Err(Stop::StatusMissed(
                ReasonKind::TransientStatusMissed
                    .because("the calls came no faster than the limit allows"),
            )),
        }
    }

    /// Sends one call at a time, so that all use one connection. DynamoDB was recorded to enforce the limit only within a connection.
    async fn burst(&mut self) -> Result<Burst, Stop> {
        let env = self.session.env;
        let rate = rate_of(BURST_OPERATION);
        if self.session.calls.pacer.runs_alone {
            self.pause(QUIET_S).await?;
        }
        let request = Request::of(BURST_OPERATION, &self.input);
        let started = Moment::now(env).await?;
        let mut early = RateTally::default();
        let mut late = RateTally::default();
        for number in 0..BURST_S * rate {
            for (operation, answer) in self.send_together(&[BURST_OPERATION]).await? {
                self.session.check_supported(&request, &answer)?;
                let tally = if number < rate { &mut early } else { &mut late };
                tally.add(operation, &answer);
            }
        }
        let took_s = Moment::now(env).await?.service_s - started.service_s;
        let is_throttled = !early.throttles.is_empty() || !late.throttles.is_empty();
        let is_conclusive = is_throttled || took_s <= BURST_S as f64 / 2.0;
        Ok(Burst {
            early_throttle: most_telling(early.throttles),
            is_throttled: is_conclusive.then_some(is_throttled),
        })
    }

    /// Sends one call of each of these operations at the same time, without retries.
    async fn send_together(
        &mut self,
        operations: &[&'static str],
    ) -> Result<Vec<(&'static str, Answer)>, Stop> {
        let env = self.session.env;
        env.check_interrupted()?;
        let mut requests = Vec::from_iter(
            operations
                .iter()
                .filter_map(|it| Some((*it, self.request(it)?))),
        );
        requests.retain(|(_, request)| env.check_offered(request).is_ok());
        let responses = join_all(requests.iter().map(|(_, request)| env.call(request))).await;
        let mut answers = Vec::new();
        for ((operation, request), response) in requests.into_iter().zip(responses) {
            // A lost connection says nothing about a rate, and the steps that follow find a service that is gone.
            let answer = response.ok().map(Answer::new);
            self.session
                .resources
                .created
                .note(&request, answer.as_ref());
            let Some(answer) = answer else { continue };
            self.backups
                .extend(answer.at("/BackupDetails/BackupArn").cloned());
            let may_work_later =
                is_limit(&answer) || answer.error() == Some("BackupInUseException");
            if operation == "DeleteBackup" && may_work_later {
                self.backups
                    .push_back(body_of(&request).at("BackupArn").clone());
            }
            answers.push((operation, answer));
        }
        Ok(answers)
    }

    /// `None` for DeleteBackup while there is nothing to delete.
    fn request(&mut self, operation: &str) -> Option<Request> {
        let table = self.input.at("TableName");
        let arn = self.input.at("BackupArn");
        let input = match operation {
            "CreateBackup" => {
                self.created_count += 1;
                let name = format!("{}-{}", self.session.resources.prefix, self.created_count);
                json!({ "TableName": table, "BackupName": name })
            }
            "DeleteBackup" => json!({ "BackupArn": self.backups.pop_front()? }),
            "DescribeBackup" => json!({ "BackupArn": arn }),
            "ListBackups" => json!({ "TableName": table, "Limit": 10 }),
            // Real restores would exceed the quota of 50 at a time (RATE-007). A rejected request counts towards the rate too.
            "RestoreTableFromBackup" => json!({ "BackupArn": arn, "TargetTableName": table }),
            "GetItem" => json!({ "TableName": table, "Key": { "pk": { "S": "absent" } } }),
            _ => json!({ "TableName": table }),
        };
        Some(Request::of(operation, &input))
    }

    async fn pause(&self, seconds: f64) -> Result<(), Stop> {
        let now = Moment::now(self.session.env).await?;
        self.wait_until(now, seconds).await
    }

    /// Waits until `seconds` have passed since a moment.
    async fn wait_until(&self, since: Moment, seconds: f64) -> Result<(), Stop> {
        if self.waits_in_real_time {
            since.wait_on_both_clocks(self.session.env, seconds).await
        } else {
            since.wait_on_service(self.session.env, seconds).await
        }
    }
}

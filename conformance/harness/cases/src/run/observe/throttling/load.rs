//! The steps `$rates`, which sends every documented rate in full, and `$burst`, which exceeds one.
//!
//! A *trial* divides each second into slices, and sends the calls of a slice at the same time, for all operations together. A slice
//! waits until a second has passed since the responses to the slice one second before it. However slow the machine is, the service
//! then never gets more calls in a second than documented.
//!
//! The first run of a case makes one trial, in which a throttle may also be due to other cases. The second run is alone, and has
//! two trials, of which any throttle is a defect:
//!
//! 1. one call at a time, each a whole interval after the previous response. Even a limit without any burst allows that, but a slow
//!    service gets less than the full rate;
//! 2. several calls at a time, of the operations that have just accepted half a second's calls at once. Two slices may arrive
//!    together, which is less than that.

use std::collections::VecDeque;
use std::time::Duration;

use futures::future::join_all;
use lookback_client::Request;
use lookback_client::pace::per_second;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{QUIET_S, is_exclusive, is_rate_error};
use crate::case::CallStep;
use crate::case::generated::{BURST, RATES};
use crate::finding::{Finding, Got, Place, StepId, Wanted};
use crate::journal::Stop;
use crate::json::{Json, body_of};
use crate::run::Answer;
use crate::run::observe::session::Session;
use crate::sync::lock;
use crate::verdict::reason::STATUS_MISSED;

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
/// A token bucket starts full, so only time shows that it is refilled too slowly. This long a trial shows four fifths of the rate.
const TRIAL_S: usize = 5;
/// How much longer each pause is than the rate requires, for services with a coarse clock.
const PAUSE_FACTOR: f64 = 1.02;
/// The calls of a burst, in seconds of the documented rate. They are too many for a bucket if they take at most half that time.
const BURST_S: usize = 6;

/// How long the deletion of the backups waits for those that are still being created, in seconds.
const CREATING_S_MAX: f64 = 1800.0;

/// How a trial spreads the calls of a second.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Spacing {
    OneAtATime,
    SeveralAtATime,
}

impl Spacing {
    fn slices_per_second(self) -> usize {
        match self {
            Self::OneAtATime => 50,
            Self::SeveralAtATime => 5,
        }
    }
}

/// An instant on this machine, and on the clock of the service, which may be one that only Lookback moves.
#[derive(Clone, Copy)]
struct Moment {
    real: Instant,
    service_s: f64,
}

/// A call within the limits that was rejected for its rate.
#[derive(Serialize, Deserialize)]
struct Throttle {
    operation: String,
    response: String,
    /// Whether the operation is throttled only beside others.
    is_shared: bool,
}

/// What the calls of one operation in a trial have got.
#[derive(Clone, Default)]
struct Tally {
    sent_count: usize,
    throttle: Option<String>,
    server_errors: Vec<String>,
}

impl Tally {
    fn add(&mut self, answer: &Answer) {
        self.sent_count += 1;
        if is_limit(answer) {
            self.throttle.get_or_insert_with(|| answer.outline());
        } else if answer.raw.status >= 500 && answer.not_implemented().is_none() {
            self.server_errors.push(answer.outline());
        }
    }

    /// A few server errors may have any cause, and an operation that always fails says nothing about its rate.
    fn rejection(self) -> Option<String> {
        let count = self.server_errors.len();
        let is_overloaded = count * 4 >= self.sent_count && count < self.sent_count;
        let server_error = self.server_errors.into_iter().next();
        self.throttle.or(server_error.filter(|_| is_overloaded))
    }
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
    let mut load = Load {
        session,
        input,
        created_count: 0,
        backups: VecDeque::new(),
        waits_in_real_time: false,
    };
    match step.call == RATES {
        true => load.judge_rates().await,
        false => load.observe_burst().await,
    }
}

struct Load<'l, 'a> {
    session: &'l mut Session<'a>,
    /// Has the `TableName` of an empty table, and for `$rates` the `BackupArn` of one of its backups.
    input: Value,
    created_count: usize,
    /// The ARNs of the backups that are there to be deleted.
    backups: VecDeque<Value>,
    /// A service with a movable clock may still measure its rates in real time.
    waits_in_real_time: bool,
}

impl Load<'_, '_> {
    async fn judge_rates(&mut self) -> Result<(), Stop> {
        let env = self.session.env;
        let is_alone = self.session.calls.pacer.runs_alone();
        let throttle = match (env.journal.is_replay(), is_alone) {
            (true, _) => None,
            (false, true) => self.prove_throttle().await?,
            (false, false) => self.trial(&LIMITED, Spacing::SeveralAtATime).await?,
        };
        self.delete_backups().await?;
        let Some(throttle) = env.journal.input("throttle", throttle) else {
            return Ok(());
        };
        if !is_alone {
            let mut cases = lock(&env.shared().throttled_cases);
            if is_exclusive(env.target.describe()) {
                cases.suspects.insert(env.program.id.clone());
            } else {
                cases.has_excused = true;
            }
            return Ok(());
        }
        let rate = rate_of(&throttle.operation);
        let (position, circumstance) = match throttle.is_shared {
            true => (
                StepId::BESIDE_OTHER_OPERATIONS,
                "only while other operations are called at their own rates",
            ),
            false => ("steps/*", "although no second had more calls"),
        };
        let wanted = Wanted::Words(format!(
            "no throttle at the documented {rate} calls a second"
        ));
        let got = Got::Words(format!("{}, {circumstance}", throttle.response));
        self.session.calls.last_exchange = None;
        let findings = self
            .session
            .findings(vec![Finding::new(Place::Rate, wanted, got)]);
        let step = StepId::of_any_call(position, &throttle.operation);
        self.session.record_mismatch(findings.in_step(&step));
        Ok(())
    }

    async fn prove_throttle(&mut self) -> Result<Option<Throttle>, Stop> {
        self.waits_in_real_time = true;
        let mut spacing = Spacing::OneAtATime;
        let mut throttle = self.trial(&LIMITED, spacing).await?;
        if throttle.is_none() {
            spacing = Spacing::SeveralAtATime;
            let operations = self.operations_with_a_burst().await?;
            throttle = self.trial(&operations, spacing).await?;
        }
        if let Some(throttle) = &mut throttle {
            let operation = LIMITED.into_iter().filter(|it| *it == throttle.operation);
            let alone = self.trial(&Vec::from_iter(operation), spacing).await?;
            throttle.is_shared = alone.is_none();
        }
        Ok(throttle)
    }

    /// Deletes the backups of the trials on a movable clock. The clean-up would keep to the rate of DeleteBackup in real time.
    async fn delete_backups(&mut self) -> Result<(), Stop> {
        let calls = vec!["DeleteBackup"; rate_of("DeleteBackup")];
        self.waits_in_real_time = false;
        let (mut pause_s, mut patience_s) = (PAUSE_FACTOR, CREATING_S_MAX);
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

    /// The operations that accept half a second's calls at once.
    async fn operations_with_a_burst(&mut self) -> Result<Vec<&'static str>, Stop> {
        let mut operations = Vec::new();
        for operation in LIMITED {
            self.pause(QUIET_S / 2.0).await?;
            let calls = vec![operation; rate_of(operation).div_ceil(2)];
            let answers = self.send_together(&calls).await?;
            if !answers.iter().any(|(_, answer)| is_limit(answer)) {
                operations.push(operation);
            }
        }
        Ok(operations)
    }

    /// Sends the rates of these operations, and returns a throttle of the first one that gets any.
    async fn trial(
        &mut self,
        operations: &[&'static str],
        spacing: Spacing,
    ) -> Result<Option<Throttle>, Stop> {
        self.pause(QUIET_S).await?;
        let slices_per_second = spacing.slices_per_second();
        let interval_s = PAUSE_FACTOR / slices_per_second as f64;
        let bystander = (operations.len() > 1).then_some(BYSTANDER.0);
        let mut tallies = vec![Tally::default(); operations.len()];
        let mut answered: Vec<Moment> = Vec::new();
        for slice in 0..TRIAL_S * slices_per_second {
            let second_before = slice.checked_sub(slices_per_second);
            if let Some(moment) = second_before.and_then(|it| answered.get(it)) {
                self.wait_until(*moment, PAUSE_FACTOR).await?;
            }
            let mut calls = Vec::new();
            for operation in operations.iter().copied().chain(bystander) {
                let due_by = |slice| rate_of(operation) * slice / slices_per_second;
                calls.extend(vec![operation; due_by(slice + 1) - due_by(slice)]);
            }
            let started = self.now().await?;
            for (operation, answer) in self.send_together(&calls).await? {
                let position = operations.iter().position(|it| *it == operation);
                if let Some(tally) = position.and_then(|it| tallies.get_mut(it)) {
                    tally.add(&answer);
                }
            }
            let ended = self.now().await?;
            answered.push(ended);
            if tallies.iter().any(|it| it.throttle.is_some()) {
                break;
            }
            let is_strict = spacing == Spacing::OneAtATime;
            self.wait_until(if is_strict { ended } else { started }, interval_s)
                .await?;
        }
        let mut rejections = operations.iter().zip(tallies);
        Ok(rejections.find_map(|(operation, tally)| {
            Some(Throttle {
                operation: (*operation).to_owned(),
                response: tally.rejection()?,
                is_shared: false,
            })
        }))
    }

    /// Ends the case as unspecified unless a burst of ListBackups is throttled. One call at a time keeps to one connection, for which
    /// alone DynamoDB was recorded to enforce the limit.
    async fn observe_burst(&mut self) -> Result<(), Stop> {
        let env = self.session.env;
        let operation = "ListBackups";
        env.check_offered(&Request::of(operation, &self.input))?;
        let mut is_throttled = None;
        if !env.journal.is_replay() {
            let started = self.now().await?;
            let mut tally = Tally::default();
            for _ in 0..BURST_S * rate_of(operation) {
                for (_, answer) in self.send_together(&[operation]).await? {
                    self.session
                        .check_supported(&Request::of(operation, &self.input), &answer)?;
                    tally.add(&answer);
                }
            }
            let took_s = self.now().await?.service_s - started.service_s;
            let is_conclusive = tally.throttle.is_some() || took_s <= BURST_S as f64 / 2.0;
            is_throttled = is_conclusive.then_some(tally.throttle.is_some());
        }
        match env.journal.input("is_throttled", is_throttled) {
            Some(true) => Ok(()),
            Some(false) => Err(Stop::NotPromised(
                "a service need not enforce the limits".to_owned(),
            )),
            None => Err(Stop::StatusMissed(format!(
                "{STATUS_MISSED}the calls came no faster than the limit allows"
            ))),
        }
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
        let (table, arn) = (self.input.at("TableName"), self.input.at("BackupArn"));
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

    async fn now(&self) -> Result<Moment, Stop> {
        let service_s = self.session.env.service.now().await?;
        Ok(Moment {
            real: Instant::now(),
            service_s,
        })
    }

    async fn pause(&self, seconds: f64) -> Result<(), Stop> {
        self.wait_until(self.now().await?, seconds).await
    }

    /// Waits until `seconds` have passed since a moment.
    async fn wait_until(&self, since: Moment, seconds: f64) -> Result<(), Stop> {
        if self.waits_in_real_time {
            tokio::time::sleep_until(since.real + Duration::from_secs_f64(seconds)).await;
        }
        let left_s = since.service_s + seconds - self.now().await?.service_s;
        if left_s > 0.0 {
            let service = self.session.env.service;
            service
                .wait(Duration::from_secs_f64(left_s.min(seconds)))
                .await?;
        }
        Ok(())
    }
}

//! Sends a [pattern](RatePattern) of calls without retries, and finds the calls that are rejected for a limit.
//!
//! A pattern is a series of *beats*: groups of calls that are sent together. At a rate of 10 calls a second, call 11
//! waits until a second after the response to call 1. However slow the machine is, the service then never gets more
//! calls in a second than documented, except from a beat that is meant to exceed the rate.

use std::collections::{BTreeMap, VecDeque};

use futures::future::join_all;
use lookback_case_format::case::rates::{Beat, LIMITED, QUIET_S, RatePattern, SameCalls, judged_rate};
use lookback_case_format::program::DAY_S;
use lookback_client::Operation::{self, CreateBackup, DeleteBackup};
use lookback_client::Request;
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::is_rate_error;
use super::moment::Moment;
use crate::run::Answer;
use crate::run::observe::session::Session;

/// The pause that stands for a second. It is a little longer, for services with a coarse clock.
const SECOND_S: f64 = 1.02;
/// More connections at once may overflow the backlog of a small server.
const CONCURRENT_CALLS_MAX: usize = 25;
/// Among fewer calls, server errors may be chance.
const OVERLOAD_CALLS_MIN: usize = 25;
/// How long the deletion of the backups waits for those that are still being created, in seconds.
const CREATING_S_MAX: f64 = 1800.0;

const QUOTA_ERROR: &str = "LimitExceededException";

/// A call that was rejected for a limit.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Throttle {
    pub operation: Operation,
    pub response: String,
    /// Whether no other case can have caused it.
    #[serde(default)]
    pub is_within_rate: bool,
    /// Whether the operation is throttled only beside others.
    pub is_shared: bool,
    /// What has happened in a pattern with a name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<String>,
    #[serde(skip)]
    pub error: Option<String>,
    #[serde(skip)]
    pub input: Value,
}

impl Throttle {
    pub fn is_of_quota(&self) -> bool {
        self.error.as_deref() == Some(QUOTA_ERROR)
    }

    fn of(calls: &SameCalls, answer: &Answer) -> Self {
        let error = answer.error().unwrap_or("a server error");
        Self {
            operation: calls.call,
            response: answer.outline(),
            // The other rejections may be due to a quota or a load, which other cases share.
            is_within_rate: answer.raw.is_within_rate && is_rate_error(answer),
            is_shared: false,
            summary: None,
            error: (!answer.is_throttle()).then(|| error.to_owned()),
            input: calls.input.clone(),
        }
    }
}

/// The outcomes of all calls with the same request.
#[derive(Default)]
pub(super) struct RateTally {
    sent_count: usize,
    pub throttles: Vec<Throttle>,
    server_errors: Vec<Throttle>,
}

impl RateTally {
    pub fn add(&mut self, calls: &SameCalls, answer: &Answer) {
        self.sent_count += 1;
        if is_limit(answer) {
            self.throttles.push(Throttle::of(calls, answer));
        } else if answer.raw.status >= 500 && answer.not_implemented().is_none() {
            self.server_errors.push(Throttle::of(calls, answer));
        }
    }

    /// A few server errors may have any cause, and a request that always fails says nothing about its rate.
    fn rejections(mut self) -> Vec<Throttle> {
        let error_count = self.server_errors.len();
        let is_overloaded = self.sent_count >= OVERLOAD_CALLS_MIN
            && error_count * 4 >= self.sent_count
            && error_count < self.sent_count;
        if is_overloaded {
            self.throttles.append(&mut self.server_errors);
        }
        self.throttles
    }
}

/// The first throttle that was certainly within the rate, or else the first.
pub(super) fn most_telling(throttles: impl IntoIterator<Item = Throttle>) -> Option<Throttle> {
    throttles.into_iter().min_by_key(|it| !it.is_within_rate)
}

fn is_limit(answer: &Answer) -> bool {
    is_rate_error(answer) || answer.error() == Some(QUOTA_ERROR)
}

/// The latest calls of one operation, newest first: when each was answered, and for how many seconds after that it
/// counts against the rate.
type RecentCalls = VecDeque<(Moment, f64)>;

pub(super) struct PatternSender<'l, 'a> {
    pub session: &'l mut Session<'a>,
    /// A service with a movable clock may still measure its rates in real time.
    pub waits_in_real_time: bool,
    created_count: usize,
    /// The ARNs of the backups that are there to be deleted.
    backups: VecDeque<Value>,
    /// This backup is deleted again when `backups` is empty, because a rejected request counts towards the rate too.
    last_deleted: Option<Value>,
}

impl<'l, 'a> PatternSender<'l, 'a> {
    pub fn new(session: &'l mut Session<'a>) -> Self {
        Self { session, waits_in_real_time: false, created_count: 0, backups: VecDeque::new(), last_deleted: None }
    }

    /// Sends a pattern, until a call within its rate is throttled.
    pub async fn send(&mut self, pattern: &RatePattern) -> Result<Option<Throttle>, Stop> {
        let env = self.session.env;
        self.pause(QUIET_S).await?;
        let mut began = Moment::now(env).await?;
        if let Some(time_ms) = pattern.time_of_day_ms.filter(|_| env.has_movable_clock()) {
            let left_s = (f64::from(time_ms) / 1e3 - began.service_s).rem_euclid(DAY_S.into());
            began.wait_on_service(env, left_s).await?;
            began = Moment::now(env).await?;
        }
        let mut taken = LIMITED.map(|it| (it, RecentCalls::new()));
        let mut tallies: BTreeMap<(&str, String), RateTally> = BTreeMap::new();
        let beats = pattern.beats.iter();
        for beat in beats.flat_map(|it| std::iter::repeat_n(it, it.rounds.into())) {
            for (operation, taken) in &taken {
                self.wait_for_room(beat, *operation, taken).await?;
            }
            (began.wait_on_service(env, f64::from(beat.after_ms) / 1e3)).await?;
            began = Moment::now(env).await?;
            for (calls, answer) in self.send_beat(beat).await? {
                if LIMITED.contains(&calls.call) && !beat.exceeds_rate(calls.call) {
                    let tally = tallies.entry((calls.call.name(), calls.input.to_string()));
                    tally.or_default().add(calls, &answer);
                }
            }
            if tallies.values().any(|it| !it.throttles.is_empty()) {
                break;
            }
            let answered = Moment::now(env).await?;
            for (operation, taken) in &mut taken {
                let is_excess = beat.exceeds_rate(*operation);
                let taken_s = if is_excess { QUIET_S } else { SECOND_S };
                (0..beat.count_of(*operation)).for_each(|_| taken.push_front((answered, taken_s)));
                taken.truncate(judged_rate(*operation).unwrap_or_default().into());
            }
        }
        let mut rejections = Vec::from_iter(tallies.into_values().flat_map(RateTally::rejections));
        rejections.sort_by_key(|throttle| LIMITED.iter().position(|it| *it == throttle.operation));
        Ok(most_telling(rejections))
    }

    async fn wait_for_room(&self, beat: &Beat, operation: Operation, taken: &RecentCalls) -> Result<(), Stop> {
        let count = beat.count_of(operation);
        let rate = usize::from(judged_rate(operation).unwrap_or_default());
        match taken.get(rate.saturating_sub(count)).filter(|_| count > 0) {
            Some((answered, taken_s)) => self.wait_until(*answered, *taken_s).await,
            None => Ok(()),
        }
    }

    /// Deletes the backups of the patterns on a movable clock. The clean-up at the end of the case would take far
    /// longer, because it keeps to the rate of DeleteBackup in real time.
    pub async fn delete_backups(&mut self) -> Result<(), Stop> {
        self.waits_in_real_time = false;
        let rate = judged_rate(DeleteBackup).unwrap_or_default();
        let mut pause_s = SECOND_S;
        let mut patience_s = CREATING_S_MAX;
        while self.session.env.has_movable_clock() && !self.backups.is_empty() && patience_s > 0.0 {
            self.pause(pause_s).await?;
            let count_before = self.backups.len();
            let count = u16::try_from(count_before).map_or(rate, |it| it.min(rate));
            let beat = Beat { calls: vec![SameCalls::new(DeleteBackup, json!({}), count)], ..Beat::default() };
            self.send_beat(&beat).await?;
            if self.backups.len() < count_before {
                pause_s = SECOND_S;
            } else {
                patience_s -= pause_s;
                pause_s *= 2.0;
            }
        }
        Ok(())
    }

    /// Sends the calls of a beat once.
    pub async fn send_beat<'b>(&mut self, beat: &'b Beat) -> Result<Vec<(&'b SameCalls, Answer)>, Stop> {
        let env = self.session.env;
        env.check_interrupted()?;
        let mut requests = Vec::new();
        for calls in &beat.calls {
            requests.extend((0..calls.count).filter_map(|_| Some((calls, self.request(calls)?))));
        }
        requests.retain(|(_, request)| env.check_offered(request).is_ok());
        let concurrent_count = match beat.is_in_a_row {
            true => 1,
            false => CONCURRENT_CALLS_MAX,
        };
        let mut answers = Vec::new();
        for together in requests.chunks(concurrent_count) {
            let responses = join_all(together.iter().map(|(_, request)| env.call(request))).await;
            for ((calls, request), response) in together.iter().zip(responses) {
                // A lost connection says nothing about a rate, and the steps that follow find a service that is gone.
                let answer = response.ok().map(Answer::new);
                let created = &mut self.session.resources.created;
                created.note(request, answer.as_ref());
                let Some(answer) = answer else { continue };
                self.note_backups(calls, request, &answer);
                answers.push((*calls, answer));
            }
        }
        Ok(answers)
    }

    fn note_backups(&mut self, calls: &SameCalls, request: &Request, answer: &Answer) {
        let created = answer.at("/BackupDetails/BackupArn");
        self.backups.extend(created.cloned());
        if deletes_own_backup(calls) {
            let arn = json!(request.input().backup_arn);
            let may_work_later = is_limit(answer) || answer.error() == Some("BackupInUseException");
            match may_work_later {
                true => self.backups.push_back(arn),
                false => self.last_deleted = Some(arn),
            }
        }
    }

    /// `None` for DeleteBackup while there has been nothing to delete.
    fn request(&mut self, calls: &SameCalls) -> Option<Request> {
        let mut input = calls.input.clone();
        if calls.call == CreateBackup {
            self.created_count += 1;
            let name = format!("{}-{}", self.session.resources.prefix, self.created_count);
            input.set("BackupName", name);
        } else if deletes_own_backup(calls) {
            let arn = self.backups.pop_front();
            input.set("BackupArn", arn.or_else(|| self.last_deleted.clone())?);
        }
        Some(Request { keeps_own_pace: LIMITED.contains(&calls.call), ..Request::of(calls.call, &input) })
    }

    pub async fn pause(&self, seconds: f64) -> Result<(), Stop> {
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

fn deletes_own_backup(calls: &SameCalls) -> bool {
    calls.call == DeleteBackup && calls.input.get("BackupArn").is_none()
}

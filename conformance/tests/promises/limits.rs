//! Rate limiters, lawful ones and others, in front of a model that takes time to respond.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_in_process::model::Model as ModelTarget;
use lookback_reference::Settings;
use tokio::time::Instant;

use super::profile::Subject;
use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::prelude::*;

/// The documented calls a second.
pub const DOCUMENTED: [(&str, f64); 6] = [
    ("CreateBackup", 50.0),
    ("DeleteBackup", 10.0),
    ("DescribeBackup", 10.0),
    ("ListBackups", 5.0),
    (RESTORE_FROM_BACKUP, 10.0),
    ("DescribeContinuousBackups", 10.0),
];

#[derive(Clone, Copy, Debug)]
pub enum Algorithm {
    /// It holds the calls of one second.
    Bucket,
    SlidingWindow,
    FixedWindow,
    /// It allows no burst at all, and so refuses calls within the limit.
    Spacing,
    /// A bucket that rejects everything for ten minutes once it has been empty.
    Lockout,
    /// A bucket from which rejected calls take tokens too, so that it runs into debt.
    Debt,
    /// A bucket that is refilled at nine tenths of the rate.
    SlowRefill,
    /// A bucket that gains only the whole tokens which the time since the last call has earned.
    WholeTokens,
    /// It counts calls until there is a pause of a second.
    UntilPause,
    /// A window of a second, which is named by its second in a period of so many.
    RecurringWindow(u32),
    /// A window of a second, and another of so many seconds that allows so many calls.
    LongWindow(u32, usize),
    /// A bucket that is empty after a pause of more milliseconds than a signed number of 32 bits holds.
    Overflow,
}

#[derive(Clone, Debug)]
pub struct Limited {
    pub algorithm: Algorithm,
    /// The space-separated operations of each limiter, and its calls a second.
    pub limits: Vec<(&'static str, f64)>,
    /// How long each call takes. Calls at the same time do not delay each other.
    pub latency: Duration,
    /// Whether it measures real time, although the service has a movable clock.
    pub is_in_real_time: bool,
}

impl Limited {
    pub fn new(algorithm: Algorithm, limits: &[(&'static str, f64)]) -> Self {
        Self { algorithm, limits: limits.to_vec(), latency: Duration::from_millis(1), is_in_real_time: false }
    }

    pub fn in_real_time(mut self) -> Self {
        self.is_in_real_time = true;
        self
    }

    /// So slow that one caller makes 15 calls a second.
    pub fn slow(self) -> Self {
        let latency = Duration::from_millis(65);
        Self { latency, ..self }
    }
}

impl Subject for Limited {
    fn start(&self) -> ModifiedTarget {
        let limiter = Limiter {
            settings: self.clone(),
            started: Instant::now(),
            jumped: Mutex::default(),
            states: Mutex::default(),
        };
        let model = Arc::new(ModelTarget::new(Settings::default()));
        let mut target = ModifiedTarget::with_hooks(model, Arc::new(limiter));
        if self.is_in_real_time {
            // The model runs in this process, and its address is only a description.
            target.description.url = Some("http://localhost".to_owned());
            target.description.http = true;
        }
        target
    }
}

/// Its clock is tokio's, which the tests pause, so that it behaves like a real one.
struct Limiter {
    settings: Limited,
    started: Instant,
    /// How far the service's clock is ahead of that.
    jumped: Mutex<Duration>,
    states: Mutex<BTreeMap<&'static str, State>>,
}

#[derive(Default)]
struct State {
    accepted_s: VecDeque<f64>,
    /// When the bucket is full again.
    full_s: f64,
    locked_until_s: f64,
    /// The time of the latest call.
    last_s: Option<f64>,
    /// For the algorithms that count: the tokens that are missing, or the calls since a pause.
    used: f64,
}

impl State {
    fn accepts(&mut self, algorithm: Algorithm, rate: f64, now_s: f64) -> bool {
        let count_since = |start_s| {
            let newest_first = self.accepted_s.iter().rev();
            newest_first.take_while(|it| **it >= start_s).count() as f64
        };
        let pause_s = now_s - self.last_s.replace(now_s).unwrap_or(now_s);
        let token_s = match algorithm {
            Algorithm::SlowRefill => 1.0 / (0.9 * rate),
            _ => 1.0 / rate,
        };
        let full_s = self.full_s.max(now_s) + token_s;
        let has_token = full_s <= now_s + rate * token_s + 1e-6;
        self.used = match algorithm {
            Algorithm::WholeTokens => (self.used - (pause_s * rate).floor()).max(0.0),
            _ if pause_s >= 1.0 => 0.0,
            _ => self.used,
        };
        let is_accepted = match algorithm {
            Algorithm::Bucket | Algorithm::Debt | Algorithm::SlowRefill => has_token,
            Algorithm::SlidingWindow => count_since(now_s - 1.0 + 1e-6) < rate,
            Algorithm::FixedWindow => count_since(now_s.floor()) < rate,
            Algorithm::Spacing => count_since(now_s - 1.0 / rate + 1e-9) == 0.0,
            Algorithm::Lockout => has_token && now_s >= self.locked_until_s,
            Algorithm::WholeTokens | Algorithm::UntilPause => self.used < rate,
            Algorithm::RecurringWindow(period_s) => {
                let name = |time_s: f64| time_s.floor() % f64::from(period_s);
                let newest_first = self.accepted_s.iter().rev();
                (newest_first.take_while(|it| name(**it) == name(now_s)).count() as f64) < rate
            }
            Algorithm::LongWindow(length_s, calls_max) => {
                has_token && count_since(now_s - f64::from(length_s)) < calls_max as f64
            }
            Algorithm::Overflow => has_token && pause_s * 1e3 <= f64::from(i32::MAX),
        };
        if matches!(algorithm, Algorithm::Debt) {
            self.full_s = full_s;
        }
        if is_accepted {
            self.used += 1.0;
            self.accepted_s.push_back(now_s);
            self.full_s = full_s;
        } else if !has_token {
            self.locked_until_s = now_s + 600.0;
        }
        is_accepted
    }
}

#[async_trait]
impl Hooks for Limiter {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        tokio::time::sleep(self.settings.latency).await;
        let mut limits = self.settings.limits.iter();
        let limit = limits.find(|it| split_list(it.0).any(|it| it == request.operation.name()));
        let is_accepted = limit.is_none_or(|(operations, rate)| {
            let mut states = self.states.lock().unwrap();
            let now_s = self.started.elapsed().as_secs_f64();
            states.entry(operations).or_default().accepts(self.settings.algorithm, *rate, now_s)
        });
        if is_accepted {
            return inner.call(request).await;
        }
        let reply = Reply::error("ThrottlingException", "Rate exceeded");
        Ok(RawAnswer { status: reply.status, body: reply.body.to_string().into_bytes(), ..RawAnswer::default() })
    }

    async fn wait(&self, inner: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        if self.settings.is_in_real_time {
            *self.jumped.lock().unwrap() += time;
        } else {
            tokio::time::sleep(time).await;
        }
        inner.wait(time).await
    }

    async fn now(&self, _: &dyn Target) -> Result<f64, Unreachable> {
        Ok((self.started.elapsed() + *self.jumped.lock().unwrap()).as_secs_f64())
    }
}

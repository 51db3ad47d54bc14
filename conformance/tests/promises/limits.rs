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
}

#[derive(Clone, Debug)]
pub struct Limited {
    pub algorithm: Algorithm,
    /// The space-separated operations of each limiter, and its calls a second.
    pub limits: Vec<(&'static str, f64)>,
    /// How long each call takes. Calls at the same time do not delay each other.
    pub latency: Duration,
}

impl Limited {
    pub fn new(algorithm: Algorithm, limits: &[(&'static str, f64)]) -> Self {
        Self {
            algorithm,
            limits: limits.to_vec(),
            latency: Duration::from_millis(1),
        }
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
            states: Mutex::default(),
        };
        ModifiedTarget::with_hooks(
            Arc::new(ModelTarget::new(Settings::default())),
            Arc::new(limiter),
        )
    }
}

/// Its clock is tokio's, which the tests pause, so that it behaves like a real one.
struct Limiter {
    settings: Limited,
    started: Instant,
    states: Mutex<BTreeMap<&'static str, State>>,
}

#[derive(Default)]
struct State {
    accepted_s: VecDeque<f64>,
    /// When the bucket is full again.
    full_s: f64,
    locked_until_s: f64,
}

impl State {
    fn accepts(&mut self, algorithm: Algorithm, rate: f64, now_s: f64) -> bool {
        self.accepted_s.retain(|it| *it > now_s - 1.0);
        let count_since =
            |start_s| self.accepted_s.iter().filter(|it| **it >= start_s).count() as f64;
        let full_s = self.full_s.max(now_s) + 1.0 / rate;
        let has_token = full_s <= now_s + 1.0 + 1e-9;
        let is_accepted = match algorithm {
            Algorithm::Bucket => has_token,
            Algorithm::SlidingWindow => count_since(now_s - 1.0) < rate,
            Algorithm::FixedWindow => count_since(now_s.floor()) < rate,
            Algorithm::Spacing => count_since(now_s - 1.0 / rate + 1e-9) == 0.0,
            Algorithm::Lockout => has_token && now_s >= self.locked_until_s,
        };
        if is_accepted {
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
        let limit = limits.find(|it| split_list(it.0).any(|it| it == request.operation));
        let is_accepted = limit.is_none_or(|(operations, rate)| {
            let mut states = self.states.lock().unwrap();
            let now_s = self.started.elapsed().as_secs_f64();
            states
                .entry(operations)
                .or_default()
                .accepts(self.settings.algorithm, *rate, now_s)
        });
        if is_accepted {
            return inner.call(request).await;
        }
        let reply = Reply::error("ThrottlingException", "Rate exceeded");
        Ok(RawAnswer {
            status: reply.status,
            body: reply.body.to_string().into_bytes(),
            ..RawAnswer::default()
        })
    }

    async fn wait(&self, inner: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        tokio::time::sleep(time).await;
        inner.wait(time).await
    }

    async fn now(&self, _: &dyn Target) -> Result<f64, Unreachable> {
        Ok(self.started.elapsed().as_secs_f64())
    }
}

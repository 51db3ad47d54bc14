//! The builder for a [`Rehearsal`], the in-process DynamoDB model that SDK clients connect to.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use lookback_reference::{Choices, Service, Settings, Throttling};

use crate::backend::Backend;
use crate::clock::{Clock, Time};
use crate::rehearsal::Rehearsal;

/// When a rehearsal begins by default: 1 January 2026.
const START: Duration = Duration::from_secs(1_767_225_600);

/// Configures a [`Rehearsal`].
#[derive(Clone, Debug)]
#[must_use = "a set-up does nothing until it is begun"]
pub struct Setup {
    settings: Settings,
    clock: Clock,
    start: SystemTime,
    recorded: bool,
}

impl Default for Setup {
    fn default() -> Self {
        Self { settings: Settings::default(), clock: Clock::default(), start: UNIX_EPOCH + START, recorded: false }
    }
}

impl Setup {
    /// How the service behaves where DynamoDB's documentation allows several behaviours. Default:
    /// [`Choices::exact`].
    pub fn choices(mut self, choices: Choices) -> Self {
        self.settings.choices = choices;
        self
    }

    /// Which rates and quotas the service enforces. Default: none.
    pub fn throttling(mut self, throttling: Throttling) -> Self {
        self.settings.throttling = throttling;
        self
    }

    /// How time passes. Default: [`Clock::own`].
    pub fn clock(mut self, clock: Clock) -> Self {
        self.clock = clock;
        self
    }

    /// The service's start time. Default: 1 January 2026, midnight UTC.
    pub fn starting_at(mut self, start: SystemTime) -> Self {
        self.start = start;
        self
    }

    /// Keeps every request and response in memory, for [`Rehearsal::transcript`].
    pub fn recorded(mut self) -> Self {
        self.recorded = true;
        self
    }

    /// Builds the rehearsal.
    pub fn begin(self) -> Rehearsal {
        let since_epoch = self.start.duration_since(UNIX_EPOCH).unwrap_or_default();
        let start_us = i64::try_from(since_epoch.as_micros()).unwrap_or(i64::MAX);
        let seed = self.settings.choices.seed;
        let time = Time::new(self.clock, start_us);
        let service = Service::new(self.settings);
        Rehearsal::from_backend(Arc::new(Backend::new(service, time, seed, self.recorded)))
    }
}

//! The state of a running case: its variables, its resources and its current step.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use lookback_client::ledger::Ledger;
use lookback_traffic::dataset::ContentsCache;
use serde_json::Value;

use super::assembled::{self, Assembled};
use super::omitted_indexes::OmittedIndexes;
use super::service_clock::clock_ahead_s;
use crate::bind::{BindError, Bindings, mentions};
use crate::case::{Case, Expectation, Quantity};
use crate::finding::{Finding, Findings, Got, StepId, StepKind, Wanted};
use crate::judge::{insight, response};
use crate::pattern::difference::shortened;
use crate::run::Answer;
use crate::run::Options;
use crate::run::schedule::attempt::Attempt;
use crate::run::schedule::slots::Slot;
use crate::run::steps::catch_up::Timed;
use crate::run::steps::mismatch::Mismatches;
use crate::run::steps::suspend::{ResumePoint, Suspension};
use crate::target::buckets::ListedObject;
use crate::target::{Request, Target};
use crate::verdict::{Observed, Trail};

/// The longest request that a report shows, in characters.
const DISPLAYED_CHARS_MAX: usize = 1500;

/// The reason why a case ends early.
#[derive(Clone, Debug)]
pub(in crate::run) enum Stop {
    /// An expectation did not hold.
    Fail(Findings),
    /// Later steps depend on a mismatch that is already recorded.
    Blocked,
    /// The target does not offer a capability that the case needs.
    Unsupported(String),
    /// A throttle, time-out or similar event prevents a verdict.
    Indeterminate(String),
    /// The target never reached the state that the case tests.
    StateNotReached(String),
    /// The same, where that state is a transient status.
    StatusMissed(String),
    /// The response differs from behaviour observed on DynamoDB, but no documentation promises that behaviour.
    NotPromised(String),
    /// The step takes so long that a later invocation must resume it.
    Suspend(Suspension),
    /// The target is unreachable, which ends the whole run.
    TargetLost(String),
}

/// A running case.
pub(in crate::run) struct Session<'a> {
    pub target: &'a dyn Target,
    pub case: &'a Case,
    pub options: &'a Options,
    /// The case's permission to run, which limits the number of concurrent cases.
    pub slot: &'a Slot,
    pub attempt: Attempt<'a>,
    /// The prefix of the case's resource names, which steps refer to as `${case}`.
    pub prefix: String,
    /// The values of the `${name}` variables.
    pub bindings: Bindings,
    pub created: Ledger,
    /// The responses that were recorded without a check.
    pub observed: Vec<Observed>,
    pub trail: Trail,
    /// The failures that the case has continued past.
    pub mismatches: Mismatches,
    pub relations: super::relations::CitedRelations<'a>,
    /// The secondary indexes that are left out because the target does not offer them.
    pub omitted_indexes: OmittedIndexes,
    /// The expected items of the generated data that the case has used.
    pub datasets: ContentsCache,
    /// The `${name}` variable that the current step needed and that has no value.
    pub missing_variable: Option<String>,
    /// The current position for messages, including the current values of loop variables.
    pub step_location: Vec<String>,
    /// The current position as indices into the case's nested steps. A loop (`each`) adds its iteration and the index in its
    /// body.
    pub step_path: Vec<usize>,
    /// Set in a resumed case until the suspended step is reached.
    pub resume_point: Option<ResumePoint>,
    /// How late the case was resumed, in seconds.
    pub late_s: f64,
    /// A short description of the current step, such as `CreateBackup`.
    pub step_label: String,
    pub step_kind: StepKind,
    /// For each operation whose effect may become visible only after a delay, when it last succeeded, on the target's clock.
    pub last_success_s: BTreeMap<String, f64>,
    pub timed: Timed,
    /// The request that started each export, by its ARN.
    pub export_requests: BTreeMap<String, Request>,
    /// The data files of each export that has ended before the next one under its prefix started, if no manifest lists them.
    pub export_files: BTreeMap<String, Vec<ListedObject>>,
    /// Set while the calls of the operation whose rate the case cites are paced.
    pub pacing: Option<super::throttling::PacedAnswer>,
    pub controls: super::control::Controls,
    pub detours: super::detour::Detours,
    pub meanwhile: super::meanwhile::Meanwhile,
    /// How much of a started service's output belongs to earlier steps.
    pub skipped_output_bytes: u64,
    /// Whether generated items are being read. `last_exchange` then keeps only a page's raw bytes, because cloning its parsed
    /// JSON is slow.
    pub is_reading_bulk: bool,
    /// The last request and its response.
    pub last_exchange: Option<(Request, Option<Answer>)>,
}

impl Session<'_> {
    /// Whether the target's clock is movable, so that waits take no real time.
    pub fn has_movable_clock(&self) -> bool {
        self.target.describe().movable_clock
    }

    pub fn step_id(&self) -> StepId {
        StepId {
            position: self.step_location.join("/"),
            index: self.step_path.first().copied(),
            label: self.step_label.clone(),
            kind: self.step_kind.clone(),
        }
    }

    /// The name of the current step, such as `steps/2 CreateBackup`.
    pub fn step(&self) -> String {
        self.step_id().name()
    }

    /// These findings at the current step, with the last request and its response.
    pub fn findings(&self, findings: Vec<Finding>) -> Findings {
        let mut findings = Findings(findings).in_step(&self.step_id());
        let answer = self.last_exchange.as_ref().and_then(|it| it.1.as_ref());
        let failure = findings
            .0
            .iter()
            .find_map(|it| insight::of_failure(it, answer?));
        if let Some((first, (request, answer))) =
            findings.0.first_mut().zip(self.last_exchange.as_ref())
        {
            let body = shortened(&String::from_utf8_lossy(&request.body), DISPLAYED_CHARS_MAX);
            // The last request has nothing to do with files.
            let is_of_files = answer.as_ref().and_then(Assembled::of) == Some(Assembled::Files);
            first.request = (!is_of_files).then(|| format!("{} {body}", request.operation));
            first.response = answer.as_ref().map(assembled::shown);
            first.insight = first.insight.take().or(failure);
        }
        findings
    }

    /// A failure at the current step.
    pub fn fail(&self, findings: Vec<Finding>) -> Stop {
        Stop::Fail(self.findings(findings))
    }

    /// A failure of the current step as a whole. Expectations hold a checksum of both phrases if the step compares items.
    pub fn fail_with(&self, expected: &str, got: &str) -> Stop {
        let (wanted, got) = (
            Wanted::Phrase(expected.to_owned()),
            Got::Phrase(got.to_owned()),
        );
        self.fail(vec![Finding::at("", wanted, got)])
    }

    /// The failure of a step whose values cannot be substituted or computed.
    pub fn fail_to_bind(&mut self, expected: &str, error: &BindError) -> Stop {
        if let BindError::Unknown(name) = error {
            self.missing_variable = Some(name.clone());
        }
        self.fail_with(expected, &error.to_string())
    }

    /// Binds `${now}` if one of the values uses it.
    pub async fn read_clock(&mut self, values: &[&Value]) -> Result<(), Stop> {
        // A resumed poll repeats its original request.
        if self.resume_point.is_some() && self.bindings.get("now").is_some() {
            return Ok(());
        }
        if values.iter().any(|value| mentions(value, "now")) {
            let now = self.service_clock_s().await?;
            self.bindings.set("now", (now * 1000.0).round() / 1000.0);
        }
        Ok(())
    }

    /// The current time in seconds: from the target's clock if that is movable, else from this machine's.
    pub async fn clock_s(&self) -> Result<f64, Stop> {
        let now = self.target.now().await;
        now.map_err(|error| Stop::Indeterminate(error.to_string()))
    }

    /// The current time in seconds, as the target's timestamps would state it.
    pub async fn service_clock_s(&self) -> Result<f64, Stop> {
        Ok(self.clock_s().await? + self.clock_ahead_s().await?)
    }

    /// How far the target's clock is ahead of [`Self::clock_s`], measured once per run.
    async fn clock_ahead_s(&self) -> Result<f64, Stop> {
        if self.has_movable_clock() {
            return Ok(0.0);
        }
        let cached = &self.options.shared.clock_ahead_s;
        let ahead_s = self
            .attempt
            .tape
            .shared_input("clock_ahead_s", cached, clock_ahead_s(self.target))
            .await;
        ahead_s.map_err(|error| Stop::Indeterminate(error.to_string()))
    }

    /// Substitutes every `${name}` in a value.
    pub async fn value(&mut self, value: &Value) -> Result<Value, Stop> {
        self.read_clock(&[value]).await?;
        self.bindings
            .value(value)
            .map_err(|error| self.fail_to_bind("a bound name", &error))
    }

    /// Substitutes every `${name}` in a text.
    pub async fn text(&mut self, text: &str) -> Result<String, Stop> {
        match self.value(&Value::from(text)).await? {
            Value::String(text) => Ok(text),
            other => Ok(other.to_string()),
        }
    }

    /// Resolves a number that may be given as `${name}`; `default` if the step omits it.
    pub async fn quantity(
        &mut self,
        quantity: Option<&Quantity>,
        default: f64,
    ) -> Result<f64, Stop> {
        match quantity {
            None => Ok(default),
            Some(Quantity::Number(number)) => Ok(*number),
            Some(Quantity::Binding(text)) => {
                let value = self.value(&Value::from(text.as_str())).await?;
                value
                    .as_f64()
                    .ok_or_else(|| self.fail_with("a number", &value.to_string()))
            }
        }
    }

    /// Substitutes every `${name}` in an expectation.
    pub async fn expectation(&mut self, expectation: &Expectation) -> Result<Expectation, Stop> {
        let json = serde_json::to_value(expectation).unwrap_or_default();
        self.read_clock(&[&json]).await?;
        response::bound(expectation, &self.bindings)
            .map_err(|error| self.fail_to_bind("a bound name", &error))
    }

    /// Records a response without checking it.
    pub fn observe(&mut self, answer: &Answer) {
        self.observed.push(Observed {
            step: self.step(),
            answer: assembled::shown(answer),
        });
    }

    /// Ends the case if the run was interrupted.
    pub fn check_interrupted(&self) -> Result<(), Stop> {
        if self.options.shared.interrupted.load(Ordering::Relaxed) {
            return Err(Stop::Indeterminate("interrupted".to_owned()));
        }
        Ok(())
    }
}

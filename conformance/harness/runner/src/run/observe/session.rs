//! The state of a running case.
//!
//! A step reports through these methods of [`Session`]:
//!
//! | methods | effect |
//! | --- | --- |
//! | `note` | writes any fact to the case's journal |
//! | `note_checked`, `note_fields`, `observe` | write facts that do not fail the case |
//! | `record_mismatch` | writes a failure, and lets the step go on |
//! | `findings`, `of_any_step` | write nothing, and only add the step and the last call to findings |
//! | `fail`, `fail_with`, `give_up` | write nothing, and build the [`Stop`] that the step returns to end early |

use lookback_case_format::bind::Bindings;
use lookback_case_format::pattern::difference::shortened;
use lookback_client::{Caller, Operation};
use lookback_differential_fields::fields::FieldComparison;
use lookback_findings::finding::{Finding, Findings, Got, StepId, Wanted};
use lookback_findings::verdict::check_log::CheckSubject;
use lookback_judge::journal::{Fact, FindingRole, Stop};
use lookback_judge::judge::insight;
use lookback_judge::tracker::{State, TableTracker};

use super::assembled::{self, Assembled};
use super::calls::{Calls, Exchange};
use super::cursor::Cursor;
use super::env::Env;
use super::observers::Observers;
use super::resources::Resources;
use crate::run::Answer;
use crate::run::schedule::attempt::{AmbiguousWrite, Attempt, AttemptPlan};
use crate::run::steps::suspend::save_failure;

/// The longest request that a report shows, in characters.
const DISPLAYED_CHARS_MAX: usize = 1500;

/// A running case. Steps use it to send requests, to resolve variables and to write the journal.
pub struct Session<'a> {
    pub env: Env<'a>,
    pub attempt: Attempt,
    pub at: Cursor,
    /// The values of the `${name}` variables.
    pub bindings: Bindings,
    pub resources: Resources,
    pub calls: Calls,
    pub observers: Observers<'a>,
}

impl<'a> Session<'a> {
    /// `number` makes the names of its resources unique within the run.
    pub fn new(env: Env<'a>, number: usize, plan: AttemptPlan) -> Self {
        let identities = &env.target.describe().identities;
        let prefix = env.journal.input("prefix", env.options.case_prefix(number));
        let mut bindings = Bindings::new();
        bindings.set("case", prefix.as_str());
        bindings.set("other_account", identities.other_account.as_str());
        bindings.set("other_region", identities.other_region.as_str());
        Self {
            env,
            observers: Observers::new(env, &prefix, &plan),
            resources: Resources::new(env, prefix),
            attempt: Attempt { plan, ..Attempt::default() },
            at: Cursor::default(),
            bindings,
            calls: Calls::default(),
        }
    }

    pub fn note(&mut self, fact: impl Into<Fact>) {
        let step = self.at.id();
        let fact = fact.into();
        self.observers.follow(&step, &fact);
        self.env.journal.current().note(step, fact);
    }

    /// The states that the case's tables have gone through; `None` if the case takes no recovery path.
    pub fn tracker(&self) -> Option<&TableTracker> {
        self.observers.tracker()
    }

    /// Asks the table tracker a question; `false` if there is no tracker.
    pub fn knows(&self, question: impl FnOnce(&TableTracker) -> bool) -> bool {
        self.tracker().is_some_and(question)
    }

    pub fn state_of(&self, table: &str) -> Option<State> {
        self.tracker()?.state_of(table)
    }

    /// Notes that the current step has made its check.
    pub fn note_checked(&mut self) {
        self.note(Fact::Checked(CheckSubject::Step, Default::default()));
    }

    /// Records a failure that does not end its step.
    pub fn record_mismatch(&mut self, mut failure: Findings) {
        // `show` attaches what the service has printed so far, and `skip` keeps later failures from repeating it.
        self.observers.output.show(self.env, &self.at, &mut failure);
        self.observers.output.skip(self.env);
        save_failure(self, &failure);
        self.note(Fact::Wrong(FindingRole::Fails, failure));
    }

    /// Ends the case without a verdict, at the current step.
    pub fn give_up(&self, why: impl std::fmt::Display) -> Stop {
        Stop::Indeterminate(format!("{at}: {why}", at = self.at).into())
    }

    /// Begins the runner's own requests, such as source scans, which are sent as `caller` and are no part of the case.
    /// Pass the result to [`Self::step_back`] afterwards, to restore what the case's own calls had left.
    pub fn step_aside(&mut self, caller: Caller) -> Aside {
        Aside {
            last_exchange: self.calls.last_exchange.take(),
            ambiguous_write: self.attempt.ambiguous_write.take(),
            transient_status: self.attempt.transient_status.take(),
            previous_caller: self.observers.source_scans.aside.replace(caller),
        }
    }

    pub fn step_back(&mut self, was: Aside) {
        self.calls.last_exchange = was.last_exchange;
        self.attempt.ambiguous_write = was.ambiguous_write;
        self.attempt.transient_status = was.transient_status;
        self.observers.source_scans.aside = was.previous_caller;
    }

    /// These findings at the current step, with the last request and its response.
    pub fn findings(&self, findings: Vec<Finding>) -> Findings {
        let mut findings = Findings(findings).in_step(&self.at.id());
        let Some(request) = self.calls.last_request() else {
            return findings;
        };
        let answer = self.calls.last_answer();
        let insight = findings.0.iter().find_map(|it| insight::of_failure(it, answer?));
        if let Some(first) = findings.0.first_mut() {
            let body = shortened(&String::from_utf8_lossy(&request.body), DISPLAYED_CHARS_MAX);
            // If the answer was assembled from files in S3, the last request did not produce it, and would mislead.
            let is_of_files = answer.and_then(Assembled::of) == Some(Assembled::Files);
            first.request = (!is_of_files).then(|| format!("{} {body}", request.operation));
            first.response = answer.map(assembled::shown);
            first.insight = first.insight.take().or(insight);
        }
        findings
    }

    /// A finding of the last call that names no step, because timing decides which one shows it.
    pub fn of_any_step(&self, operation: Operation, finding: Finding) -> Findings {
        let step = StepId::of_any_call("steps/any", operation);
        self.findings(vec![finding]).in_step(&step)
    }

    /// Tells the *shadow* when the writes so far have happened. The shadow is an instance of the reference model that
    /// follows the case, so that all fields of the service's responses can be compared with its own.
    pub async fn note_time(&mut self) {
        if let Some(shadow) = &mut self.observers.shadow {
            // Without the time, the shadow gives up its model, and counts the comparisons that it then cannot make.
            let _ = shadow.note_time(&self.env).await;
        }
    }

    /// Notes fields that differ from the reference model's. They fail no case, and matter only when two builds are
    /// compared: a difference is a regression if the earlier build lacks it ([`FindingRole::BesideBaseline`]).
    pub fn note_fields(&mut self, operation: Operation, comparisons: Vec<FieldComparison>) {
        for comparison in comparisons {
            match comparison {
                FieldComparison::Equal => {}
                FieldComparison::Different(new) => new.into_iter().for_each(|finding| {
                    let findings = self.of_any_step(operation, finding);
                    self.note(Fact::Wrong(FindingRole::BesideBaseline, findings));
                }),
                FieldComparison::NotMade(why) => self.note(Fact::FieldsNotCompared(why)),
            }
        }
    }

    /// A failure at the current step.
    pub fn fail(&self, findings: Vec<Finding>) -> Stop {
        Stop::Fail(self.findings(findings))
    }

    /// A failure of the current step as a whole.
    ///
    /// If the step compares items, do not reword `expected` or `got` without a migration. Users' expectation files hold
    /// a checksum of both phrases, and would no longer match their known failures.
    pub fn fail_with(&self, expected: &str, got: &str) -> Stop {
        let wanted = Wanted::Phrase(expected.to_owned());
        let got = Got::Phrase(got.to_owned());
        self.fail(vec![Finding::at("", wanted, got)])
    }

    /// Records a response without checking it.
    pub fn observe(&mut self, answer: &Answer) {
        self.note(Fact::Observed(assembled::shown(answer)));
    }
}

/// The state that [`Session::step_aside`] saves and [`Session::step_back`] restores.
pub struct Aside {
    last_exchange: Option<Exchange>,
    ambiguous_write: Option<AmbiguousWrite>,
    transient_status: Option<super::transient::TransientStatus>,
    /// The caller of an enclosing `step_aside`; `None` if the case itself was sending requests.
    previous_caller: Option<Caller>,
}

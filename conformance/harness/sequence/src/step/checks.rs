//! Reads and changes what a step expects of its response, for the shrinker and the test writer.
//!
//! An [`Expectation`] describes a response: its status, its error, and a *pattern* that its body must match. An
//! ordinary call has one in `expect`. A step that *polls* instead repeats its request until the response matches
//! `until`, and each earlier response must match `always`.

use lookback_case_format::case::{Expectation, OneOrMany, Quantity};
use lookback_case_format::program::build::{body, status};
use lookback_client::Operation::BatchWriteItem;
use serde_json::{Value, json};

use super::{Action, Step};
use crate::json::any_string;

impl Step {
    /// The field that holds the expectation for the step's last response. The outer `None` means that this kind of step
    /// has no such field, and the inner one that the field is not set.
    pub fn expectation_mut(&mut self) -> Option<&mut Option<Expectation>> {
        match &mut self.action {
            Action::Call(call) => {
                let polls = call.until.is_some();
                let field = if polls { &mut call.until } else { &mut call.expect };
                Some(field)
            }
            Action::Pages(it) => Some(&mut it.expect),
            Action::Objects(it) => Some(&mut it.expect),
            Action::Object(it) => Some(&mut it.expect),
            Action::Export(it) => Some(&mut it.expect),
            _ => None,
        }
    }

    /// Sets the expectation for the last response. Does nothing if this kind of step has none, such as a wait.
    pub fn set_expectation(&mut self, expectation: Option<Expectation>) {
        if let Some(field) = self.expectation_mut() {
            *field = expectation;
        }
    }

    /// Its expectation, unless it polls.
    pub fn expected_once(&self) -> Option<&Expectation> {
        self.expectation().filter(|_| !self.polls())
    }

    /// The pattern for the body of its last response, or null.
    pub fn expected_body(&self) -> &Value {
        let pattern = self.expectation().and_then(|it| it.body.as_ref());
        pattern.unwrap_or(&Value::Null)
    }

    /// Whether any string in the step's expectation satisfies `holds`.
    pub fn expects_text(&self, holds: impl Fn(&str) -> bool) -> bool {
        any_string(&json!(self.expectation()), holds)
    }

    /// Whether its expectation has exactly this text.
    pub fn expects(&self, text: &str) -> bool {
        self.expects_text(|it| it == text)
    }

    /// Whether it allows several responses.
    pub fn has_alternatives(&self) -> bool {
        self.expectation().is_some_and(|it| !it.any_of.is_empty())
    }

    /// What a polling step expects of every response before the last.
    pub fn always(&self) -> Option<&Expectation> {
        self.call()?.always.as_ref()
    }

    /// The errors after which its poll goes on.
    pub fn retried_errors(&self) -> Option<&OneOrMany> {
        self.always()?.error.as_ref()
    }

    /// Whether any response will do, even an error.
    pub fn accepts_any_response(&self) -> bool {
        self.call().is_some_and(|it| it.observe)
    }

    /// The step's *excuse*: the reason why an unexpected response makes the case inconclusive instead of failed.
    pub fn excuse(&self) -> Option<&String> {
        let call = self.call()?;
        call.else_unspecified.as_ref().or(call.not_promised.as_ref())
    }

    /// Whether any successful response will do.
    pub fn wants_only_success(&self) -> bool {
        let is_only_success = |it: &Expectation| *it == Expectation::default() || *it == status(200);
        self.expectation().is_none_or(is_only_success)
    }

    /// Whether it has to succeed, and nothing more. A step that accepts even an error has no expectation either, and
    /// does not count.
    pub fn has_only_to_succeed(&self) -> bool {
        self.wants_only_success() && !self.accepts_any_response()
    }

    /// The time limit of a poll, or of the scans of an index.
    pub fn within_s(&self) -> Option<f64> {
        match &self.action {
            Action::Items(it) => it.within_s.as_ref()?.number(),
            action => action.call()?.within_s.as_ref()?.number(),
        }
    }

    /// Sets the time limit that [`Step::within_s`] returns.
    pub fn set_within_s(&mut self, seconds: f64) {
        let limit = Some(Quantity::Number(seconds));
        match &mut self.action {
            Action::Items(it) => it.within_s = limit,
            _ => self.change_call(|it| it.within_s = limit),
        }
    }

    /// Removes the step's expectations and its polling, so that it demands only that one request succeeds. Its
    /// [lists](Step::lists) stay.
    pub fn remove_checks(&mut self) {
        self.change_call(|call| {
            call.until = None;
            call.always = None;
            call.within_s = None;
            call.every_s = None;
            call.observe = false;
            call.else_unspecified = None;
            call.not_promised = None;
        });
        self.set_expectation(None);
    }

    /// Replaces all expectations and the polling of the step by this expectation.
    pub fn expect_only(&mut self, expectation: Expectation) {
        self.remove_checks();
        self.set_expectation(Some(expectation));
    }

    /// Like [`Step::expect_only`], with a pattern for the body of the response.
    pub fn expecting(self, pattern: Value) -> Self {
        self.with(|it| it.expect_only(body(pattern)))
    }

    /// Makes a call repeat while it gets one of these errors.
    pub fn retry(&mut self, errors: &[&str], within_s: i64) {
        self.remove_checks();
        self.change_call(|it| *it = std::mem::take(it).retried(errors, within_s));
    }

    /// Makes a write expect success. A correct service may leave some writes of a batch unprocessed (clause ITEM-016 in
    /// `corpus/clauses`), so a batch of several is repeated until none are left.
    pub fn expect_success(&mut self) {
        self.remove_checks();
        if self.calls(BatchWriteItem) && self.entries().len() > 1 {
            self.change_call(|it| *it = std::mem::take(it).until_processed());
        }
    }
}

//! Writes the Python for requests that boto3 cannot send, or whose responses it would alter. The module `calls` uses
//! it. Such a request goes through the Python helper `send`, and the test keeps its raw HTTP response in the variable
//! `reply`.
//!
//! `self.wire()` translates values and expectations into Python in the form that they have on the wire. A step *binds*
//! a variable if it stores a part of its response for later steps.

use lookback_case_format::case::{Expectation, Quantity};
use lookback_client::tokens::token_field;
use lookback_findings::finding::{Got, Wanted};
use lookback_sequence::json::{any_string, operator};
use lookback_sequence::step::Step;
use serde_json::{Value, json};

use super::conditions::{self, IfAbsent};
use super::shapes;
use super::values::{joined, quoted};
use super::writer::TestWriter;

/// Whether a step demands something of its response that boto3 does not pass on.
fn looks_at_wire(step: &Step) -> bool {
    let Some(expectation) = step.expectation() else {
        return false;
    };
    let is_unusual = |status: &Quantity| !matches!(status.number(), Some(200.0 | 400.0));
    // The step checks the headers, whether the body has any bytes, or a status other than the usual two.
    let looks_at_http = expectation.looks_at_http()
        || expectation.empty.is_some()
        || expectation.status.as_ref().is_some_and(is_unusual);

    // boto3 reshapes the body of an error.
    let looks_at_fields = expectation.body.is_some() || !expectation.absent.is_empty() || step.binds();
    let looks_at_raw_error = (expectation.wants_error() && looks_at_fields) || step.expects("SerializationException");

    // boto3 adds fields of its own to a response, which would fail a pattern that allows no further fields.
    let lists_all_fields = matches!(operator(step.expected_body()), Some(("$exactly" | "$members", _)));

    // One alternative may be a success and another an error, and only a raw reply has the same form for both.
    looks_at_http || looks_at_raw_error || lists_all_fields || step.has_alternatives()
}

/// Whether boto3 would reject a request, or send another one.
fn is_beyond_boto3(step: &Step) -> bool {
    // boto3 cannot leave out a token, as `null` asks for.
    let token = step.operation().and_then(token_field);
    let is_about_missing_token = token.is_some_and(|it| step.input().get(it) == Some(&Value::Null));
    let is_malformed = !step.input().is_object() || !shapes::is_known(step);
    step.raw().is_some() || is_malformed || is_about_missing_token
}

/// Whether a field of a request holds a time. `UseLatestRestorableTime` is a flag, and does not.
fn is_time_parameter(name: &str) -> bool {
    (name.ends_with("Time") && !name.starts_with("Use")) || name.starts_with("TimeRange")
}

impl TestWriter<'_> {
    /// Whether a step's request has to be sent as raw HTTP.
    pub(super) fn needs_wire(&self, step: &Step) -> bool {
        // boto3 may cut the fraction off a time in a request. That matters only if the test also uses or checks a time
        // in a response.
        let needs_exact_time = self.reads_times && any_string(step.input(), is_time_parameter);
        // boto3 raises an exception for an error, but these steps need the response as a value in any case: to bind
        // variables from it, or to skip the test if it is not the expected error. A step has an excuse if what it
        // expects is not guaranteed.
        let takes_any_response =
            (step.accepts_any_response() && step.binds()) || (step.excuse().is_some() && step.wants_error());
        let needs_raw_request = is_beyond_boto3(step) || needs_exact_time;
        let needs_raw_response = looks_at_wire(step) || takes_any_response || self.has_hidden_failure(step);
        needs_raw_request || needs_raw_response
    }

    /// Whether boto3 would hide the failure of this step. It hides unknown fields, nulls, wrong types and the HTTP
    /// status of an error.
    fn has_hidden_failure(&self, step: &Step) -> bool {
        let Some(finding) = self.finding_of(step) else {
            return false;
        };
        match (&finding.wanted, &finding.got) {
            // The response has a field beyond those that the pattern allows.
            (Wanted::NoSuchMember, _) => true,
            (Wanted::Operator(name, _), Got::Value(_)) if name == "$type" => true,
            (_, Got::Value(got)) => got.json == "null",
            (_, got) => step.wants_error() && got.reply().is_some_and(|it| it.status > 400),
        }
    }

    /// Writes the statements that send a request once, check the reply, and bind the step's variables.
    pub(super) fn write_raw_call(&mut self, step: &Step, expectation: &Expectation) {
        self.write_send(step);
        if !step.accepts_any_response() {
            let conditions = self.wire().of_reply(expectation, IfAbsent::in_step(step));
            self.assert_or_skip(step, &conditions);
        }
        self.assign_variables(step, "reply.body");
    }

    /// Writes a loop that polls until the response matches `until`, and asserts that each earlier response matches
    /// `always`. `limit` is the Python expression for the timeout.
    pub(super) fn write_checked_poll(&mut self, step: &Step, always: &Expectation, until: &Expectation, limit: &str) {
        self.line(&format!("for _ in polls({limit}):"));
        self.indented(|writer| {
            writer.write_send(step);
            // An early response may lack a field that `until` mentions. The condition then has to be false, and must
            // not raise an exception.
            let has_ended = writer.wire().of_reply(until, IfAbsent::IsFalse);
            writer.line(&format!("if {}:", conditions::all_of(&has_ended)));
            writer.line("    break");
            writer.assert(&writer.wire().of_reply(always, IfAbsent::Raises));
        });
        // This fails if the loop has ended by its timeout.
        self.assert(&self.wire().of_reply(until, IfAbsent::Raises));
    }

    /// Writes the call of `send`, and assigns its result to `reply` unless the result is unused.
    fn write_send(&mut self, step: &Step) {
        let python = self.wire();
        let mut arguments = vec![self.client(step), quoted(&step.label()), python.value(&step.wire_body())];
        let mut raw = step.raw().cloned().unwrap_or_default();
        if let Some(target) = raw.target {
            raw.headers.insert("X-Amz-Target".to_owned(), target);
        }
        if !raw.headers.is_empty() {
            arguments.push(format!("headers={}", python.value(&json!(raw.headers))));
        }
        for (keyword, text) in [("method", raw.method), ("path", raw.path)] {
            if let Some(text) = text {
                arguments.push(format!("{keyword}={}", python.value(&Value::from(text))));
            }
        }
        let call = format!("send({})", joined(arguments));
        if step.accepts_any_response() && self.used_bindings(step).is_empty() {
            self.line(&call);
        } else {
            self.line(&format!("reply = {call}"));
        }
    }
}

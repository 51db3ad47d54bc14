//! The [`TestWriter`], which accumulates the body of a generated test, and the statements that all kinds of step share.
//! The other modules of `pytest` add methods to it.
//!
//! A test is meant to fail at one step, the *final check*, which has the mark `is_check`. The writer knows how that
//! step has failed, and writes it so that the failure shows clearly and soon.

use std::collections::BTreeSet;

use lookback_findings::finding::{Finding, Got};
use lookback_sequence::json::segments;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Action, Step};

use super::conditions::negation;
use super::delays::THROTTLES;
use super::layout;
use super::names::PythonNames;
use super::values::{Python, PythonEncoding, joined, quoted};
use crate::timing::PATIENCE_S;

/// The setting by which boto3 returns times as the numbers that the service has sent, and not as `datetime`.
pub const RAW_TIMES: &str = "raw_times";
/// The setting by which no poll waits long.
pub const GIVES_UP_EARLY: &str = "gives_up_early";
/// The level of indentation inside the test function.
const BODY_LEVEL: usize = 1;

pub struct TestWriter<'s> {
    pub sequence: &'s Sequence,
    /// What the final check has found. `None` for the test of a whole case.
    finding: Option<&'s Finding>,
    /// The Python names of the case's variables.
    pub names: PythonNames,
    /// Whether a time in a response is used or checked.
    pub reads_times: bool,
    /// The errors after which the client repeats a request.
    pub transient_errors: BTreeSet<String>,
    /// The settings of the helpers that the test turns on.
    pub flags: BTreeSet<&'static str>,
    /// The case variables that any step refers to. The others need no assignment.
    used_variables: BTreeSet<String>,
    /// The indentation of the next line.
    level: usize,
    /// The Python that has been written so far.
    pub text: String,
}

impl<'s> TestWriter<'s> {
    pub fn new(sequence: &'s Sequence, finding: Option<&'s Finding>) -> Self {
        let reads_times = sequence.any(reads_time);
        let mut writer = Self {
            sequence,
            finding,
            names: PythonNames::default(),
            reads_times,
            transient_errors: BTreeSet::new(),
            flags: BTreeSet::new(),
            used_variables: sequence.iter().flat_map(step::variables).collect(),
            level: BODY_LEVEL,
            text: String::new(),
        };
        // The client retries throttles, unless the test is about them.
        for error in THROTTLES {
            if !sequence.mentions(error) && !writer.is_under_test(error) {
                writer.transient_errors.insert(error.to_owned());
            }
        }
        if reads_times {
            writer.flags.insert(RAW_TIMES);
        }
        writer
    }

    /// Writes values as boto3 takes and returns them.
    pub fn boto3(&self) -> Python<'_> {
        self.names.python(PythonEncoding::Boto3)
    }

    /// Writes values as they are on the wire.
    pub fn wire(&self) -> Python<'_> {
        self.names.python(PythonEncoding::Wire)
    }

    /// What a step has found, if it is the one that has failed.
    pub fn finding_of(&self, step: &Step) -> Option<&'s Finding> {
        self.finding.filter(|_| step.marks.is_check)
    }

    /// Whether the service has wrongly responded with this error.
    pub fn is_under_test(&self, error: &str) -> bool {
        let reply = self.finding.and_then(|finding| finding.got.reply());
        reply.is_some_and(|it| it.error.as_deref() == Some(error))
    }

    /// If the failure is a table or job that stays in progress forever, makes the helpers stop waiting for it early.
    /// Otherwise the final check and the clean-up would each wait until their full timeout.
    ///
    /// This has nothing to do with the mark `timing.is_stuck`, which is about the latest restorable time.
    pub fn give_up_early_if_stuck(&mut self, step: &Step) {
        let Some(finding) = self.finding_of(step) else {
            return;
        };
        if stays_in_progress(step, finding) {
            self.flags.insert(GIVES_UP_EARLY);
        }
    }

    /// Adds a statement, wrapped if it is too long.
    pub fn line(&mut self, line: &str) {
        self.text += &layout::wrapped(line, self.level);
    }

    /// Indents what `write` adds by one more level.
    pub fn indented(&mut self, write: impl FnOnce(&mut Self)) {
        self.level += 1;
        write(self);
        self.level -= 1;
    }

    /// Wraps what `write` adds in a loop that retries until its assertions pass or `within_s` expires. Adds no loop if
    /// that is `None`.
    pub fn in_polling_loop(&mut self, step: &Step, within_s: Option<f64>, write: impl FnOnce(&mut Self)) {
        let Some(within_s) = within_s else {
            write(self);
            return;
        };
        // The helper `patience` cuts a timeout to `PATIENCE_S` unless the test runs with full waits. Only the final
        // check is expected to time out, so only it needs that.
        if step.marks.is_check && within_s > PATIENCE_S {
            self.line(&format!("for attempt in attempts(patience({within_s})):"));
        } else {
            self.line(&format!("for attempt in attempts({within_s}):"));
        }
        self.indented(|writer| {
            writer.line("with attempt:");
            writer.indented(write);
        });
    }

    pub fn assert(&mut self, conditions: &[String]) {
        for condition in conditions {
            self.line(&format!("assert {condition}"));
        }
    }

    /// Asserts the conditions. A step with an [excuse](Step::excuse) demands something that is not promised, so unless
    /// it polls, a mismatch skips the test instead.
    pub fn assert_or_skip(&mut self, step: &Step, conditions: &[String]) {
        match step.excuse() {
            Some(reason) if !step.polls() && !conditions.is_empty() => {
                self.line(&format!("if {}:", negation(conditions)));
                self.indented(|writer| writer.line(&format!("pytest.skip({})", quoted(reason))));
            }
            _ => self.assert(conditions),
        }
    }

    /// The variables that a step takes from its response and that the test uses, as pairs of a name and a JSON pointer.
    pub fn used_bindings<'v>(&self, step: &'v Step) -> Vec<(&'v String, &'v String)> {
        let bindings = step.bound();
        bindings.filter(|(name, _)| self.used_variables.contains(*name)).collect()
    }

    /// Assigns the variables of a step. `response` is the Python expression for its response.
    pub fn assign_variables(&mut self, step: &Step, response: &str) {
        for (variable, pointer) in self.used_bindings(step) {
            let path = segments(pointer).into_iter().map(|it| subscript(&it));
            let value = if step.accepts_any_response() {
                // The response may be an error, which lacks the field.
                self.names.optional.insert(variable.clone());
                format!("optional({response}, [{}])", joined(path))
            } else {
                let subscripts = Vec::from_iter(path.map(|key| format!("[{key}]")));
                format!("{response}{}", subscripts.concat())
            };
            let name = self.names.define(variable, variable);
            self.line(&format!("{name} = {value}"));
        }
    }
}

/// Whether the finding of a step is that a table or a job has not finished its work.
fn stays_in_progress(step: &Step, finding: &Finding) -> bool {
    // CREATING, UPDATING, DELETING and so on for a table, and IN_PROGRESS for an export or an import.
    let is_pending = |status: &str| status.ends_with("ING") || status == "IN_PROGRESS";
    if let Got::Status(status) = &finding.got {
        return is_pending(status);
    }
    match finding.got.string() {
        Some(status) => is_pending(&status),
        // No status was reported. A wait for a table has then run out of time.
        None => matches!(step.action, Action::Table(_)),
    }
}

/// Whether a step stores or checks a time of its response.
fn reads_time(step: &Step) -> bool {
    let is_time = |field: &str| field.ends_with("Time");
    step.bound().any(|(_, pointer)| is_time(pointer)) || step.expects_text(is_time)
}

/// A segment of a JSON pointer as an index or a key of Python.
fn subscript(segment: &str) -> String {
    match segment.parse::<usize>() {
        Ok(index) => index.to_string(),
        Err(_) => quoted(segment),
    }
}

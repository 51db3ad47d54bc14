//! Writes the Python statements of a `call` or `pages` step, for `Writer::step`.
//!
//! A request is a plain call of boto3 wherever that sends and shows what the case needs. The others are written by `wire`.
//!
//! The *check* is the step that fails, which is the last step of a shrunk case.

use std::collections::BTreeMap;

use lookback_cases::case::Expectation;
use lookback_cases::finding::Finding;
use lookback_cases::margins::DESCRIPTION_STALE_S;
use lookback_cases::program::build;
use lookback_protocol::wire::Operation::{
    self, DescribeBackup, DescribeContinuousBackups, DescribeExport, DescribeImport, ListBackups,
    ListExports, ListImports,
};

use super::conditions::{Absence, Subject};
use super::delays::is_retry;
use super::values::{Encoding, quoted};
use super::writer::Writer;
use crate::json::{Json, any_string, only_field, operator};
use crate::step::{IMPORT_STATUS, Step};

/// The timeout of a polling step that specifies none.
const POLL_S: f64 = 60.0;
/// A longer request gets a line of its own, even if only one field of its response is used.
const INLINE_CHARS_MAX: usize = 63;
/// The path to the description of point-in-time recovery. It is too long to repeat in each assertion.
const RECOVERY: [&str; 2] = [
    "ContinuousBackupsDescription",
    "PointInTimeRecoveryDescription",
];
/// These reads may be stale, so a test repeats them.
const STALE_READS: [Operation; 4] = [
    DescribeContinuousBackups,
    ListBackups,
    ListExports,
    ListImports,
];

/// A kind of job for whose end `helpers.py` can wait.
struct Job {
    describe: Operation,
    arn_field: &'static str,
    status_pointer: &'static str,
    helper: &'static str,
}

const JOBS: [Job; 3] = [
    Job {
        describe: DescribeBackup,
        arn_field: "BackupArn",
        status_pointer: "/BackupDescription/BackupDetails/BackupStatus",
        helper: "wait_for_backup",
    },
    Job {
        describe: DescribeExport,
        arn_field: "ExportArn",
        status_pointer: "/ExportDescription/ExportStatus",
        helper: "wait_for_export",
    },
    Job {
        describe: DescribeImport,
        arn_field: "ImportArn",
        status_pointer: IMPORT_STATUS,
        helper: "wait_for_import",
    },
];

/// The job whose end a step polls for.
fn awaited_job(step: &Step) -> Option<&'static Job> {
    let job = JOBS.iter().find(|job| step.calls(job.describe))?;
    let status = step.expected_body().at(job.status_pointer);
    let is_no_end = |status: &str| matches!(status, "CREATING" | "IN_PROGRESS" | "DELETED");
    (step.polls() && !status.is_null() && !any_string(status, is_no_end)).then_some(job)
}

/// The timeout for polling until the response is as expected. `None` if the step needs no polling of its own.
fn poll_limit_s(step: &Step) -> Option<f64> {
    if step.polls() && !is_retry(step) {
        return Some(step.within_s().unwrap_or(POLL_S));
    }
    let asserts_body = !step.expected_body().is_null() && step.excuse().is_none();
    (step.calls_any(&STALE_READS) && asserts_body).then_some(DESCRIPTION_STALE_S)
}

/// A step and its expectation relative to the description of point-in-time recovery, if they look at nothing else.
fn within_recovery(step: &Step, expectation: &Expectation) -> Option<(Step, Expectation)> {
    let (outer, body) = only_field(expectation.body.as_ref()?)?;
    let (inner, body) = only_field(body)?;
    let has_plain_fields = body.fields("").next().is_some() && operator(body).is_none();
    if [outer, inner] != RECOVERY || !expectation.absent.is_empty() || !has_plain_fields {
        return None;
    }
    let path = format!("/{outer}/{inner}");
    let mut relative = BTreeMap::new();
    for (name, pointer) in step.bound() {
        relative.insert(name.clone(), pointer.strip_prefix(&path)?.to_owned());
    }
    let mut step = step.clone();
    step.change_bindings(|bindings| *bindings = relative);
    Some((step, build::body(body.clone())))
}

impl Writer<'_> {
    pub(super) fn call(&mut self, step: &Step) {
        let delay_s = self.note_delays(step);
        let breaks_invariant = self.breaks_invariant(step);
        if !breaks_invariant && let Some(job) = awaited_job(step) {
            let arn = self.boto3().value(step.input().at(job.arn_field));
            let request = format!("{}({}, {arn})", job.helper, self.client(step));
            self.note_stuck(step);
            return self.check_body(step, &request, step.expectation(), Encoding::Boto3);
        }
        if step.marks.is_check
            && !is_retry(step)
            && let Some((always, until)) = step.always().zip(step.expectation())
        {
            let within_s = step.within_s().unwrap_or(POLL_S);
            // An invalid intermediate response fails the test at once, so the timeout can stay. Otherwise the failure is that polling
            // never ends, and `patience` shortens the timeout.
            let limit = if breaks_invariant {
                within_s.to_string()
            } else {
                format!("patience({within_s})")
            };
            return self.watch(step, always, until, &limit);
        }
        let success = Expectation::default();
        let (expectation, within_s) = if step.is_repeated_batch() {
            // The helper `write_batch` does the polling.
            (&success, delay_s)
        } else {
            (
                step.expectation().unwrap_or(&success),
                poll_limit_s(step).or(delay_s),
            )
        };
        self.polling(step, within_s, |writer| writer.call_once(step, expectation));
    }

    /// Whether a polling step failed because an intermediate response violated its `always` expectation.
    fn breaks_invariant(&self, step: &Step) -> bool {
        let Some(finding) = self.finding_of(step) else {
            return false;
        };
        let is_of_goal = finding
            .pointer()
            .is_some_and(|it| step.expected_body().has(it));
        step.always().is_some() && !is_of_goal
    }

    fn call_once(&mut self, step: &Step, expectation: &Expectation) {
        if step.call().is_some() && step.fault().is_none() && self.needs_wire(step) {
            return self.call_on_wire(step, expectation);
        }
        let response_or_error = self.invocation(step).catching_errors();
        if step.observes() {
            self.line(&response_or_error);
        } else if step.wants_error() {
            self.line(&format!("response = {response_or_error}"));
            self.require(step, &self.boto3().of_client_error(expectation));
        } else if self
            .finding_of(step)
            .is_some_and(Finding::is_wrong_rejection)
        {
            // A failed assertion reads better than an exception.
            self.line(&format!("response = {response_or_error}"));
            self.line("assert \"Error\" not in response, response[\"Error\"]");
            let response = Subject::named("response", Absence::Raises);
            self.require(step, &self.boto3().of_body(&response, expectation));
        } else {
            self.check_body(
                step,
                &self.request(step),
                Some(expectation),
                Encoding::Boto3,
            );
        }
    }

    /// Evaluates `request`, checks its result, and binds the step's variables.
    pub(super) fn check_body(
        &mut self,
        step: &Step,
        request: &str,
        expectation: Option<&Expectation>,
        encoding: Encoding,
    ) {
        let success = Expectation::default();
        let expectation = expectation.unwrap_or(&success);
        if let Some((step, expectation)) = within_recovery(step, expectation) {
            self.line(&format!("response = {request}"));
            let path = RECOVERY
                .map(|it| format!(".get({}, {{}})", quoted(it)))
                .concat();
            return self.check_as(
                "found",
                &step,
                &format!("response{path}"),
                &expectation,
                encoding,
            );
        }
        let name = if step.call().is_some() {
            "response"
        } else {
            "found"
        };
        self.check_as(name, step, request, expectation, encoding);
    }

    /// Like `check_body`, but stores the result in the Python variable `name` if it needs a variable.
    fn check_as(
        &mut self,
        name: &str,
        step: &Step,
        request: &str,
        expectation: &Expectation,
        encoding: Encoding,
    ) {
        let subject = Subject::named(name, Absence::in_step(step));
        let conditions = self.names.python(encoding).of_body(&subject, expectation);
        let binding_count = self.used_bindings(step).len();
        if conditions.is_empty() && binding_count == 0 {
            self.line(request);
        } else if conditions.is_empty() && binding_count == 1 && request.len() <= INLINE_CHARS_MAX {
            self.bind(step, request);
        } else {
            self.line(&format!("{name} = {request}"));
            self.require(step, &conditions);
            self.bind(step, name);
        }
    }
}

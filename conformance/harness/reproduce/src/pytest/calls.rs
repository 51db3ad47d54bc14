//! Writes the Python statements of a `call` step (one request) or a `pages` step (all pages of a read), for
//! `TestWriter::write_step`.
//!
//! A request becomes a plain call of boto3 if boto3 can send it unchanged, and shows as much of the response as the
//! case needs. Otherwise the module `wire` writes it as raw HTTP.
//!
//! A step that *polls* repeats its request until the response matches its expectation, and each earlier response has to
//! match [`Step::always`]. The one step at which the test is meant to fail has the mark `is_check`.

use std::collections::BTreeMap;

use lookback_case_format::case::Expectation;
use lookback_case_format::program::build;
use lookback_client::Operation::{
    self, DescribeBackup, DescribeContinuousBackups, DescribeExport, DescribeImport, ListBackups, ListExports,
    ListImports,
};
use lookback_findings::finding::Finding;
use lookback_findings::margins::DESCRIPTION_STALE_S;
use lookback_sequence::json::{Json, any_string, only_field, operator};
use lookback_sequence::step::{IMPORT_STATUS, Step};

use super::conditions::{IfAbsent, ResponsePart};
use super::delays::is_retry;
use super::requests::is_repeated_batch;
use super::values::{PythonEncoding, quoted};
use super::writer::TestWriter;

/// The timeout of a polling step that specifies none.
const POLL_S: f64 = 60.0;
/// A longer request gets a line of its own, even if only one field of its response is used.
const INLINE_CHARS_MAX: usize = 63;
/// The path to the description of point-in-time recovery. It is too long to repeat in each assertion.
const RECOVERY: [&str; 2] = ["ContinuousBackupsDescription", "PointInTimeRecoveryDescription"];
/// These reads may be stale, so a test repeats them.
const STALE_READS: [Operation; 4] = [DescribeContinuousBackups, ListBackups, ListExports, ListImports];

/// A kind of job for whose end `helpers.py` can wait.
struct AwaitedJob {
    describe: Operation,
    arn_field: &'static str,
    status_pointer: &'static str,
    helper: &'static str,
}

const JOBS: [AwaitedJob; 3] = [
    AwaitedJob {
        describe: DescribeBackup,
        arn_field: "BackupArn",
        status_pointer: "/BackupDescription/BackupDetails/BackupStatus",
        helper: "wait_for_backup",
    },
    AwaitedJob {
        describe: DescribeExport,
        arn_field: "ExportArn",
        status_pointer: "/ExportDescription/ExportStatus",
        helper: "wait_for_export",
    },
    AwaitedJob {
        describe: DescribeImport,
        arn_field: "ImportArn",
        status_pointer: IMPORT_STATUS,
        helper: "wait_for_import",
    },
];

/// The job whose end a step polls for.
fn awaited_job(step: &Step) -> Option<&'static AwaitedJob> {
    let job = JOBS.iter().find(|job| step.calls(job.describe))?;
    let awaited_status = step.expected_body().at(job.status_pointer);
    if !step.polls() || awaited_status.is_null() {
        return None;
    }
    // The helpers wait until a job has completed or failed, so they cannot wait for these.
    let is_other_status = |status: &str| matches!(status, "CREATING" | "IN_PROGRESS" | "DELETED");
    if any_string(awaited_status, is_other_status) {
        return None;
    }
    Some(job)
}

/// The timeout for polling until the response is as expected. `None` if the step needs no such loop, for example
/// because it polls only to get past some errors (`is_retry`), which `register_retries` takes care of.
fn poll_limit_s(step: &Step) -> Option<f64> {
    if step.polls() && !is_retry(step) {
        return Some(step.within_s().unwrap_or(POLL_S));
    }
    // A step with an excuse demands something that DynamoDB does not promise. A mismatch skips the test, so it is not
    // worth polling for.
    let asserts_body = !step.expected_body().is_null() && step.excuse().is_none();
    if step.calls_any(&STALE_READS) && asserts_body {
        return Some(DESCRIPTION_STALE_S);
    }
    None
}

/// If a step looks only at fields below [`RECOVERY`], returns the step and its expectation without that part of their
/// paths. The test then reads the description into a variable once.
fn within_recovery(step: &Step, expectation: &Expectation) -> Option<(Step, Expectation)> {
    let (outer, body) = only_field(expectation.body.as_ref()?)?;
    let (inner, body) = only_field(body)?;
    // An operator of a pattern, such as `$exactly`, applies to the description as a whole, and is no field of it.
    let has_plain_fields = body.fields("").next().is_some() && operator(body).is_none();
    let is_only_about_recovery = [outer, inner] == RECOVERY && expectation.absent.is_empty();
    if !is_only_about_recovery || !has_plain_fields {
        return None;
    }
    let path = format!("/{outer}/{inner}");
    // The step's variables are read from the response by JSON pointers, which have to lose the same prefix.
    let mut relative = BTreeMap::new();
    for (name, pointer) in step.bound() {
        relative.insert(name.clone(), pointer.strip_prefix(&path)?.to_owned());
    }
    let mut step = step.clone();
    step.change_bindings(|bindings| *bindings = relative);
    Some((step, build::body(body.clone())))
}

impl TestWriter<'_> {
    /// Writes a request with its assertions, and with the loop that repeats it if it needs one. It takes the first of
    /// three forms that fits. The order matters, because a check that polls a job may fit all of them.
    ///
    /// 1. A poll for the end of a job becomes one call of a helper, such as `wait_for_export`.
    /// 2. A poll at which the test is meant to fail becomes a loop that asserts the responses before the last too.
    /// 3. Any other request is written once, within a plain polling loop if it needs one.
    pub(super) fn write_call(&mut self, step: &Step) {
        // This tells the test's client which errors to retry, for all forms. It returns a timeout if the step needs a
        // retry loop of its own, which only the third form writes.
        let retry_limit_s = self.register_retries(step);
        // The helper that waits for a job returns only the last response, so it cannot show a failure in an earlier
        // one.
        let is_last_response_enough = !self.has_wrong_intermediate_response(step);
        if is_last_response_enough && let Some(job) = awaited_job(step) {
            self.write_wait_for_job(step, job);
        } else if step.marks.is_check
            && !is_retry(step)
            && let (Some(always), Some(until)) = (step.always(), step.expectation())
        {
            self.write_checked_poll(step, always, until, &self.timeout_of_failing_poll(step));
        } else {
            self.write_plain_call(step, retry_limit_s);
        }
    }

    /// Writes a request and its assertions, in a loop if the step polls for a response or has a `retry_limit_s`. If
    /// both apply, the one loop has the timeout of the poll.
    fn write_plain_call(&mut self, step: &Step, retry_limit_s: Option<f64>) {
        let success = Expectation::default();
        let (expectation, limit_s) = if is_repeated_batch(step) {
            // The helper `write_batch` repeats a BatchWriteItem until all its writes are processed, so there is nothing
            // more to assert or to poll for.
            (&success, retry_limit_s)
        } else {
            let expectation = step.expectation().unwrap_or(&success);
            (expectation, poll_limit_s(step).or(retry_limit_s))
        };
        self.in_polling_loop(step, limit_s, |writer| {
            writer.write_call_once(step, expectation);
        });
    }

    fn write_wait_for_job(&mut self, step: &Step, job: &AwaitedJob) {
        let arn = self.boto3().value(step.input().at(job.arn_field));
        let request = format!("{}({}, {arn})", job.helper, self.client(step));
        // If the failure is that the job never ends, the test should not wait for its full timeout.
        self.give_up_early_if_stuck(step);
        self.write_result(step, &request, step.expectation(), PythonEncoding::Boto3);
    }

    /// The Python expression for the timeout of a poll at which the test is meant to fail.
    fn timeout_of_failing_poll(&self, step: &Step) -> String {
        let within_s = step.within_s().unwrap_or(POLL_S);
        if self.has_wrong_intermediate_response(step) {
            // That response fails the test at once, so the timeout can stay.
            return within_s.to_string();
        }
        // The failure is that polling never ends. The helper `patience` shortens the timeout on an emulator.
        format!("patience({within_s})")
    }

    /// Whether a polling step failed because an intermediate response violated its `always` expectation.
    fn has_wrong_intermediate_response(&self, step: &Step) -> bool {
        let Some(finding) = self.finding_of(step) else {
            return false;
        };
        // The finding does not say which response was wrong. If it points at a field that the final expectation has, it
        // was the last.
        let is_about_last_response = finding.pointer().is_some_and(|it| step.expected_body().has(it));
        step.always().is_some() && !is_about_last_response
    }

    /// Writes one request and its assertions, without a loop.
    fn write_call_once(&mut self, step: &Step, expectation: &Expectation) {
        // The helpers for pages and for faults work only with boto3.
        let can_use_wire = step.call().is_some() && step.fault().is_none();
        if can_use_wire && self.needs_wire(step) {
            self.write_raw_call(step, expectation);
            return;
        }
        let response_or_error = self.invocation(step).catching_errors();
        let was_wrongly_rejected = self.finding_of(step).is_some_and(Finding::is_wrong_rejection);
        if step.accepts_any_response() {
            // Any response will do, even an error.
            self.line(&response_or_error);
        } else if step.wants_error() {
            self.line(&format!("response = {response_or_error}"));
            // `assert_or_skip` writes a `pytest.skip` in place of the assertion if the step demands something that is
            // not promised.
            self.assert_or_skip(step, &self.boto3().of_client_error(expectation));
        } else if was_wrongly_rejected {
            // A failed assertion reads better than an exception.
            self.line(&format!("response = {response_or_error}"));
            self.line("assert \"Error\" not in response, response[\"Error\"]");
            let response = ResponsePart::named("response", IfAbsent::Raises);
            self.assert_or_skip(step, &self.boto3().of_body(&response, expectation));
        } else {
            let request = self.request(step);
            self.write_result(step, &request, Some(expectation), PythonEncoding::Boto3);
        }
    }

    /// Writes statements that evaluate the Python expression `request`, assert its result, and assign the step's
    /// variables from it.
    pub(super) fn write_result(
        &mut self,
        step: &Step,
        request: &str,
        expectation: Option<&Expectation>,
        encoding: PythonEncoding,
    ) {
        let success = Expectation::default();
        let expectation = expectation.unwrap_or(&success);
        if let Some((step, expectation)) = within_recovery(step, expectation) {
            self.line(&format!("response = {request}"));
            let path = RECOVERY.map(|it| format!(".get({}, {{}})", quoted(it))).concat();
            let description = format!("response{path}");
            self.write_result_named("found", &step, &description, &expectation, encoding);
            return;
        }
        let name = if step.call().is_some() { "response" } else { "found" };
        self.write_result_named(name, step, request, expectation, encoding);
    }

    /// Like `write_result`, but stores the result in the Python variable `name` if it needs a variable.
    fn write_result_named(
        &mut self,
        name: &str,
        step: &Step,
        request: &str,
        expectation: &Expectation,
        encoding: PythonEncoding,
    ) {
        // `IfAbsent` says whether a condition may raise an exception if a field of the result is missing.
        let subject = ResponsePart::named(name, IfAbsent::in_step(step));
        let conditions = self.names.python(encoding).of_body(&subject, expectation);
        let binding_count = self.used_bindings(step).len();
        if conditions.is_empty() && binding_count == 0 {
            self.line(request);
        } else if conditions.is_empty() && binding_count == 1 && request.len() <= INLINE_CHARS_MAX {
            self.assign_variables(step, request);
        } else {
            self.line(&format!("{name} = {request}"));
            self.assert_or_skip(step, &conditions);
            self.assign_variables(step, name);
        }
    }
}

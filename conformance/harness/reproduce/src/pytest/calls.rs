//! The statements of a `call` or `pages` step.
//!
//! A request is a plain call of boto3 wherever that sends and shows what the case needs. The others go through `send`.

use lookback_cases::case::{Expectation, Quantity};
use lookback_cases::finding::{Got, Wanted};
use lookback_cases::program::build;
use serde_json::{Value, json};

use super::conditions::Subject;
use super::delays::is_retry;
use super::steps::Writer;
use super::values::{joined, quoted};
use crate::json::{Json, any_string, only_field, operator};
use crate::step::Step;

/// This path is too long to repeat in each condition.
const RECOVERY: [&str; 2] = [
    "ContinuousBackupsDescription",
    "PointInTimeRecoveryDescription",
];
/// These reads may be stale for so many seconds.
const STALE_READS: ([&str; 4], f64) = (
    [
        "DescribeContinuousBackups",
        "ListBackups",
        "ListExports",
        "ListImports",
    ],
    10.0,
);
/// For each kind of job: its operation, the field with its ARN, the pointer to its status, and the helper that waits for it.
const JOBS: [[&str; 4]; 3] = [
    [
        "DescribeBackup",
        "BackupArn",
        "/BackupDescription/BackupDetails/BackupStatus",
        "wait_for_backup",
    ],
    [
        "DescribeExport",
        "ExportArn",
        "/ExportDescription/ExportStatus",
        "wait_for_export",
    ],
    [
        "DescribeImport",
        "ImportArn",
        "/ImportTableDescription/ImportStatus",
        "wait_for_import",
    ],
];

/// A step and its expectation relative to the description of point-in-time recovery, if they look at nothing else.
fn within_recovery(step: &Step, expectation: &Expectation) -> Option<(Step, Expectation)> {
    let (outer, body) = only_field(expectation.body.as_ref()?)?;
    let (inner, body) = only_field(body)?;
    ([outer, inner] == RECOVERY
        && expectation.absent.is_empty()
        && body.fields("").next().is_some()
        && operator(body).is_none())
    .then_some(())?;
    let path = format!("/{outer}/{inner}");
    let relative =
        |(name, it): (&String, &String)| Some((name.clone(), it.strip_prefix(&path)?.to_owned()));
    let (bind, mut step) = (
        step.bound().map(relative).collect::<Option<_>>()?,
        step.clone(),
    );
    step.change_bindings(|it| *it = bind);
    Some((step, build::body(body.clone())))
}

impl Writer<'_> {
    fn needs_wire(&self, step: &Step) -> bool {
        let (input, binds) = (step.input(), step.bound().next().is_some());
        let looks_at_wire = step.expectation().is_some_and(|it| {
            let is_odd = |it: &Quantity| !matches!(it.number(), Some(200.0 | 400.0));
            let has_parts = it.body.is_some() || !it.absent.is_empty() || binds;
            !it.any_of.is_empty()
                || it.looks_at_http()
                || it.empty.is_some()
                || it.status.as_ref().is_some_and(is_odd)
                || (it.wants_error() && has_parts)
        }) || matches!(
            operator(step.expected_body()),
            Some(("$exactly" | "$members", _))
        ) || step.expects_text(|it| it == "SerializationException");
        // boto3 hides unknown fields, nulls, wrong types and the HTTP status of an error.
        let is_hidden =
            self.finding
                .filter(|_| self.is_check)
                .is_some_and(|it| match (&it.wanted, &it.got) {
                    (Wanted::NoSuchMember, _) => true,
                    (Wanted::Operator(name, _), Got::Value(_)) if name == "$type" => true,
                    (_, Got::Value(it)) => it.json == "null",
                    (_, got) => step.wants_error() && got.reply().is_some_and(|it| it.status > 400),
                });
        // It may also cut the fraction off a time.
        let has_exact_time = self.reads_times
            && any_string(input, |it| {
                (it.ends_with("Time") && !it.starts_with("Use")) || it.starts_with("TimeRange")
            });
        let is_unknown = !input.is_object() || !super::shapes::is_known(step);
        let is_open = (step.observes() && binds) || (step.excuse().is_some() && step.wants_error());
        // boto3 would make one up.
        let lacks_token = step.calls("ImportTable") && !input.has("ClientToken");
        let is_unknown = is_unknown || (lacks_token && step.wants_error());
        step.raw().is_some()
            || looks_at_wire
            || is_hidden
            || has_exact_time
            || is_unknown
            || is_open
    }

    pub(super) fn call(&mut self, step: &Step) {
        let mut expectation = step.expectation();
        let (is_retry, polls_s) = (is_retry(step), self.note_delays(step));
        let has_ended = |status: &Value| {
            !status.is_null()
                && !any_string(status, |it| {
                    matches!(it, "CREATING" | "IN_PROGRESS" | "DELETED")
                })
        };
        let breaks_invariant = self.is_check
            && step.always().is_some()
            && self
                .finding
                .is_some_and(|it| !it.pointer().is_some_and(|it| step.expected_body().has(it)));
        let job = JOBS.iter().find(|it| {
            step.calls(it[0])
                && step.polls()
                && has_ended(step.expected_body().at(it[2]))
                && !breaks_invariant
        });
        if let Some([_, field, _, helper]) = job {
            let request = format!(
                "{helper}({}, {})",
                self.client(step),
                self.names.value(step.input().at(field))
            );
            self.note_stuck(step);
            return self.check_body(step, &request, expectation);
        } else if self.is_check
            && !is_retry
            && let Some((always, until)) = step.always().zip(expectation)
        {
            return self.watch(step, [always, until], breaks_invariant);
        } else if self.is_repeated_batch(step) {
            expectation = None;
        }
        let within_s = match step.polls() && !is_retry && expectation.is_some() {
            true => Some(step.within_s().unwrap_or(60.0)),
            false => (step.calls_any(&STALE_READS.0)
                && !step.expected_body().is_null()
                && step.excuse().is_none())
            .then_some(STALE_READS.1),
        };
        let success = Expectation::default();
        self.polling(within_s.or(polls_s), |writer| {
            writer.call_once(step, expectation.unwrap_or(&success))
        });
    }

    fn call_once(&mut self, step: &Step, expectation: &Expectation) {
        if step.call().is_some() && step.fault().is_none() && self.needs_wire(step) {
            self.send(step);
            if !step.observes() {
                let is_lenient = step.excuse().is_some();
                self.require(step, &self.names.of_reply(expectation, is_lenient, false));
            }
            self.names.is_wire = false;
            return self.bind(step, "reply.body");
        }
        let (function, arguments) = self.invocation(step);
        // `response_of` passes on only keywords.
        let request = match arguments
            .iter()
            .all(|it| it.starts_with("**") || it.starts_with(char::is_uppercase))
        {
            true => format!(
                "response_of({})",
                joined([function].into_iter().chain(arguments))
            ),
            false => format!("response_of(lambda: {})", self.request(step)),
        };
        let is_rejected = self.is_check && self.finding.is_some_and(|it| it.is_wrong_rejection());
        if step.observes() {
            self.line(&request);
        } else if step.wants_error() {
            self.line(&format!("response = {request}"));
            let subjects = [
                "response.get(\"Error\", {}).get(\"Code\")",
                "response[\"Error\"].get(\"Message\", \"\")",
            ];
            let mut conditions = self.names.of_error(subjects, expectation);
            let status = "response[\"ResponseMetadata\"][\"HTTPStatusCode\"] == 400".to_owned();
            conditions.insert(usize::from(expectation.error.is_some()), status);
            self.require(step, &conditions);
        } else if is_rejected {
            self.line(&format!("response = {request}"));
            self.line("assert \"Error\" not in response, response[\"Error\"]");
            let response = Subject::named("response");
            self.require(step, &self.names.of_body(&response, expectation));
        } else {
            self.check_body(step, &self.request(step), Some(expectation));
        }
    }

    /// Evaluates `request`, checks its result, and binds the step's variables.
    pub(super) fn check_body(
        &mut self,
        step: &Step,
        request: &str,
        expectation: Option<&Expectation>,
    ) {
        let success = Expectation::default();
        let expectation = expectation.unwrap_or(&success);
        if let Some((step, expectation)) = within_recovery(step, expectation) {
            self.line(&format!("response = {request}"));
            let path = RECOVERY
                .map(|it| format!(".get({}, {{}})", quoted(it)))
                .concat();
            return self.check_as("found", &step, &format!("response{path}"), &expectation);
        }
        let name = step.call().map_or("found", |_| "response");
        self.check_as(name, step, request, expectation);
    }

    fn check_as(&mut self, name: &str, step: &Step, request: &str, expectation: &Expectation) {
        let subject = match step.excuse() {
            Some(_) => Subject::named(name).lenient(),
            None => Subject::named(name),
        };
        let conditions = self.names.of_body(&subject, expectation);
        match (conditions.len(), self.used_bindings(step).len()) {
            (0, 0) => self.line(request),
            (0, 1) if request.len() < 64 => self.bind(step, request),
            _ => {
                self.line(&format!("{name} = {request}"));
                self.require(step, &conditions);
                self.bind(step, name);
            }
        }
    }

    /// Leaves the names in the mode of the wire.
    fn send(&mut self, step: &Step) {
        self.names.is_wire = true;
        let body = self.names.value(&step.wire_body());
        let mut raw = step.raw().cloned().unwrap_or_default();
        (raw.headers).extend(raw.target.map(|it| ("X-Amz-Target".to_owned(), it)));
        let options = [
            (
                "headers",
                json!(Some(raw.headers).filter(|it| !it.is_empty())),
            ),
            ("method", json!(raw.method)),
            ("path", json!(raw.path)),
        ];
        let options = options
            .into_iter()
            .filter(|it| !it.1.is_null())
            .map(|(name, it)| format!("{name}={}", self.names.value(&it)));
        let assignment = if step.observes() && self.used_bindings(step).is_empty() {
            ""
        } else {
            "reply = "
        };
        self.line(&format!(
            "{assignment}send({})",
            joined(
                [self.client(step), quoted(&step.label()), body]
                    .into_iter()
                    .chain(options)
            )
        ));
    }

    /// A poll that also checks the responses before its last one.
    fn watch(&mut self, step: &Step, [always, until]: [&Expectation; 2], breaks_invariant: bool) {
        let within_s = step.within_s().unwrap_or(60.0);
        self.line(&match breaks_invariant {
            true => format!("for _ in polls({within_s}):"),
            false => format!("for _ in polls(patience({within_s})):"),
        });
        self.level += 1;
        self.send(step);
        self.line(&format!(
            "if {}:",
            super::conditions::all(&self.names.of_reply(until, true, false))
        ));
        self.line("    break");
        self.assert(&self.names.of_reply(always, false, false));
        self.level -= 1;
        self.assert(&self.names.of_reply(until, false, false));
    }
}

//! Keeps the [trail](crate::verdict::Trail) of a case.

use std::collections::BTreeSet;

use lookback_client::ledger::created_table_pointer;
use serde_json::Value;

use crate::case::Step;
use crate::case::paths::compares_data;
use crate::finding::{Finding, Got, RecoveryPath, Wanted};
use crate::run::observe::session::{Session, Stop};
use crate::verdict::trail::{CheckId, Ending, Exchange, Job};

/// Where the response that starts a job has its ARN.
const JOB_ARNS: [&str; 2] = [
    "/ImportTableDescription/ImportArn",
    "/ExportDescription/ExportArn",
];
/// The members by which a request names a job or its table.
const JOB_MEMBERS: [&str; 3] = ["ImportArn", "ExportArn", "TableName"];

impl Session<'_> {
    /// Notes that the current step has made its check.
    pub(in crate::run) fn note_checked(&mut self) {
        let id = CheckId::of_step(self.step_id().position);
        self.trail.note(id, &BTreeSet::new());
    }

    /// Notes that the current step has passed, or has ended the case without failing it although the service is the cause.
    pub(in crate::run) fn note_on_trail(&mut self, outcome: &Result<(), Stop>) {
        if let Some((request, answer)) = &self.last_exchange {
            self.trail.exchanges.insert(
                self.step_id().position,
                Exchange::of(request, answer.as_ref()),
            );
        }
        let (wanted, got) = match (outcome, &self.last_exchange) {
            (Ok(()), _) => return self.note_checked(),
            (Err(Stop::Unsupported(_)), Some((request, Some(answer)))) if !answer.is_ok() => (
                Wanted::Success(request.operation.to_string()),
                answer.into(),
            ),
            (Err(Stop::NotPromised(_)), Some((_, Some(answer)))) => (
                Wanted::words("the response that DynamoDB is seen to give"),
                Got::Words(answer.shown()),
            ),
            _ => return,
        };
        let refusal = self.findings(vec![Finding::at("", wanted, got)]);
        self.trail.further_findings.extend(refusal.0);
    }

    /// Notes the job that a step has started, or that it is about.
    pub(super) fn note_job(&mut self, step: &Step) {
        let text = |value: Option<&Value>| Some(value?.as_str()?.to_owned());
        let input = match step {
            Step::Call(it) => self.bindings.value(&it.input),
            Step::Pages(it) => self.bindings.value(&it.input),
            Step::Items(it) => self.bindings.text(&it.items),
            Step::Table(it) => self.bindings.text(&it.table),
            Step::Export(it) => self.bindings.text(&it.export),
            _ => return,
        };
        let (input, position) = (input.unwrap_or_default(), self.step_id().position);
        if let (Step::Call(call), Some(_)) = (step, RecoveryPath::started_by(self.case, step)) {
            let answer = self.last_exchange.as_ref().and_then(|it| it.1.as_ref());
            let table = created_table_pointer(&call.call).and_then(|at| input.pointer(at));
            let arns = JOB_ARNS.map(|at| answer?.at(at));
            return self.trail.jobs.push(Job {
                names: arns.into_iter().chain([table]).filter_map(text).collect(),
                steps: vec![position],
                is_compared: false,
            });
        }
        let mut names = JOB_MEMBERS
            .iter()
            .map(|it| input.get(it))
            .chain([Some(&input)]);
        let Some(name) = names.find_map(text) else {
            return;
        };
        let job = self
            .trail
            .jobs
            .iter_mut()
            .rfind(|it| it.names.contains(&name));
        // Once its items are compared, its table is a live one.
        let describes_job = ["ImportArn", "ExportArn"]
            .iter()
            .any(|it| input.get(it).is_some());
        if let Some(job) = job.filter(|it| describes_job || !it.is_compared) {
            job.steps.push(position);
            job.is_compared |= compares_data(step);
        }
    }

    /// Notes how the steps of the case have ended.
    pub(in crate::run) fn note_ending(&mut self, outcome: &Result<(), Stop>) {
        self.trail.omitted_indexes = self.omitted_indexes.features();
        let ending = outcome.as_ref().err().map(|stop| match stop {
            Stop::StateNotReached(_) => Ending::PreconditionUnmet,
            Stop::StatusMissed(_) => Ending::StatusMissed,
            Stop::Indeterminate(_) => Ending::Indeterminate,
            _ => Ending::At(self.step_id().position),
        });
        self.trail.calls.is_complete = outcome.is_ok();
        self.trail.ending = self.trail.ending.take().or(ending);
    }
}

//! Guesses whether two shrunk cases fail because of the same defect, so that only one test is written for it.
//!
//! The *symptom* is how a case fails. Its *triggers* are the operations, options and unusual values that remain after shrinking. The
//! *check* is the last step, which fails.
//!
//! Wrongly merging two defects costs little: the second case is kept, and gets its test once the first one passes.

use std::collections::BTreeSet;

use lookback_cases::case::Case;
use lookback_cases::finding::{Got, Insight};
use lookback_protocol::wire::Operation::{DeleteItem, PutItem};
use serde_json::{Value, json};

use crate::json::{Json, Strings};
use crate::reproduction::Reproduction;
use crate::sequence::Sequence;
use crate::step::{Action, Step};
use crate::symptom::{Failure, Symptom};
use crate::{Trigger, edit, literal};

/// Equal for cases that probably fail for the same reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Defect {
    /// A text that is only ever compared with another.
    symptom: String,
    /// The features of the requests that cause the failure. Empty if the symptom alone identifies the defect.
    triggers: BTreeSet<String>,
    /// The field that a response lacks.
    absent_field: Option<String>,
}

/// The operations, options and unusual values that remain after shrinking. PutItem and DeleteItem do not count as operations here,
/// because they only set up the table's contents.
fn triggers(steps: &[Step]) -> BTreeSet<String> {
    let mut triggers = BTreeSet::new();
    for step in steps.iter().filter(|it| !it.awaits_work()) {
        for (_, value) in edit::sent_items(step).into_iter().flatten() {
            if !edit::is_plain(&value) {
                triggers.insert(value.to_string());
            }
        }
        options_of(step).each_string(&mut |text| {
            if !text.contains("${") {
                triggers.insert(text.to_owned());
            }
        });
        if !step.calls_any(&[PutItem, DeleteItem]) {
            triggers.extend(step.operation().map(str::to_owned));
        }
        triggers.extend(step.fault().map(|fault| fault.noun().to_owned()));
    }
    triggers
}

/// What a step sends, apart from its table and its items.
fn options_of(step: &Step) -> Value {
    let mut options = match &step.action {
        Action::Put(put) => {
            let lines_of_text = Vec::from_iter(step.sent().iter().filter(|it| it.is_string()));
            json!([lines_of_text, put.compress])
        }
        Action::Restart(restart) => json!(restart),
        _ => step.input().clone(),
    };
    for field in ["TableName", "Item", "Key"] {
        options.unset(field);
    }
    options
}

/// The path of the field that a response lacks, without its first segment, such as `TableDescription`.
fn absent_field(check: &Step, failure: &Failure) -> Option<String> {
    let finding = failure.finding();
    if finding.got != Got::Nothing || check.reads_items() {
        return None;
    }
    let pointer = finding.wildcard_pointer()?;
    let (_description, field) = pointer.get(1..)?.split_once('/')?;
    Some(field.to_owned())
}

/// A symptom that identifies its defect, whichever calls lead to it.
fn decisive_symptom(sequence: &Sequence, failure: &Failure) -> Option<String> {
    let finding = failure.finding();
    let requests = sequence
        .iter()
        .filter(|it| it.writes_items() || it.reads_items());
    let of_requests = BTreeSet::from_iter(requests.flat_map(|it| Trigger::all_of(it.input())));
    if finding.recovery_path().is_none()
        && let Some(decisive) = Trigger::decisive(&of_requests)
    {
        return Some(format!("{decisive:?}"));
    }
    Some(finding.harm()?.words())
}

/// The symptom of a failure, and its triggers. The triggers are empty if the symptom alone identifies the defect.
fn symptom_and_triggers(sequence: &Sequence, failure: &Failure) -> (String, BTreeSet<String>) {
    let finding = failure.finding();
    let check = sequence.check();
    let alone = |symptom| (symptom, BTreeSet::new());
    let with_triggers = |symptom| (symptom, triggers(&sequence.steps));
    if let Some(symptom) = decisive_symptom(sequence, failure) {
        return alone(symptom);
    }
    if let Some(job) = failure.job_failure() {
        let has_ended_as_failed = matches!(
            finding.insight,
            Some(Insight::Failure { .. } | Insight::FailedImport { .. })
        );
        if !has_ended_as_failed {
            // All kinds of export share the code that writes files, so the kind of export does not count.
            return alone(format!("{:?}", job.kind));
        }
        let is_export = check.is_export() || check.input().has("ExportArn");
        let symptom = format!("{is_export} {:?}", job.wording);
        if job.wording.is_empty() {
            return with_triggers(symptom);
        }
        return alone(symptom);
    }
    if finding.got == Got::OtherFormat {
        return alone(format!("{:?}", finding.got));
    }
    let symptom = failure.symptom();
    // One defect makes items missing, extra or changed, depending on the writes before it. So the kind of mismatch does not count.
    if let Symptom::Items(_) = symptom {
        let item_count = check.lists().all().flatten().count().max(1);
        let is_of_index = check.index().is_some();
        return with_triggers(format!("{:?} {is_of_index} {item_count}", finding.blamed));
    }
    // If one kind of read fails on a table's items, the others probably do too. So take the triggers from the setup only.
    let has_items = sequence.setup().iter().any(|step| step.writes_items());
    if finding.got.is_error() && check.reads_items() && has_items {
        return (format!("{symptom:?}"), triggers(sequence.setup()));
    }
    // A field is usually missing from both the Create and the Describe response. So ignore reads, and take the triggers only from the
    // steps that change something.
    if let Some(field) = absent_field(check, failure) {
        let changes = sequence.iter().filter(|step| step.is_change());
        return (
            format!("lacks {field}"),
            changes.map(|it| it.label()).collect(),
        );
    }
    let has_message = matches!(&symptom, Symptom::Outcome { wording, .. } if !wording.is_empty());
    let symptom = format!("{} {symptom:?}", finding.operation());
    if has_message && !check.wants_error() {
        return alone(symptom);
    }
    with_triggers(symptom)
}

impl Defect {
    fn of(sequence: &Sequence, failure: &Failure) -> Self {
        let (symptom, triggers) = symptom_and_triggers(sequence, failure);
        Self {
            symptom,
            triggers,
            absent_field: absent_field(sequence.check(), failure),
        }
    }

    /// Whether a test for this defect also covers `other`.
    pub fn covers(&self, other: &Self) -> bool {
        if self == other {
            return true;
        }
        // A service that ignores an option also leaves it out of its responses.
        match (&self.absent_field, &other.absent_field) {
            (None, Some(field)) => {
                field.ends_with("Specification") && self.triggers.contains(field)
            }
            _ => false,
        }
    }

    /// The defect of a saved case that has failed again.
    pub fn of_case(case: &Case, failure: &Failure) -> Option<Self> {
        Some(Self::of(&literal::sequence(case, None)?, failure))
    }
}

impl Reproduction {
    /// The defect of this reproduction. It is computed from the case file, where an import's source is text instead of items, so that it
    /// equals the result of [`Defect::of_case`] for the saved case.
    pub fn defect(&self) -> Option<Defect> {
        Defect::of_case(&self.case()?, &self.failure)
    }
}

//! Guesses whether two shrunk cases fail because of the same defect, so that `check` and `explore` write only one test
//! for it.
//!
//! A defect is identified by its *symptom*, which is how the final check fails. If the symptom is too common for that,
//! its *triggers* count too: the operations, options and unusual values that remain after shrinking.
//!
//! Wrongly merging two defects costs little: a later run finds the second one, once the first is repaired.

use std::collections::BTreeSet;

use lookback_case_format::case::Case;
use lookback_client::Operation::{CreateTable, DeleteItem, PutItem};
use lookback_findings::finding::{Got, Harm, Insight};
use lookback_sequence::json::{Json, Strings};
use lookback_sequence::literal;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{Action, Step};
use lookback_sequence::symptom::{FailureSymptom, JobFailure, TrackedFailure};
use serde_json::{Value, json};

use crate::reproduction::Reproduction;
use crate::{Trigger, edit};

/// Equal for cases that probably fail for the same reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LikelyDefect {
    /// A text that is only ever compared with another.
    symptom: String,
    /// The features of the requests that cause the failure. Empty if the symptom alone identifies the defect.
    triggers: BTreeSet<String>,
    /// The field that the response lacks, if that is the failure. See [`absent_field`].
    absent_field: Option<String>,
}

impl LikelyDefect {
    /// For a symptom that identifies its defect, whichever calls lead to it.
    fn by_symptom(symptom: String) -> Self {
        Self::with_triggers(symptom, &[])
    }

    /// For a symptom that several defects may have. The triggers in `steps` tell them apart.
    fn with_triggers(symptom: String, steps: &[Step]) -> Self {
        Self { symptom, triggers: triggers(steps), absent_field: None }
    }
}

/// The operations, options and unusual values that remain after shrinking. PutItem and DeleteItem do not count as
/// operations here, because they only set up the table's contents.
fn triggers(steps: &[Step]) -> BTreeSet<String> {
    let mut triggers = BTreeSet::new();
    for step in steps.iter().filter(|it| !it.awaits_work()) {
        for (_, value) in edit::sent_items(step).into_iter().flatten() {
            // Shrinking replaces values by plain ones, such as `a` or `1`, wherever it can. So any other value probably
            // matters.
            if !edit::is_plain(&value) {
                triggers.insert(value.to_string());
            }
        }
        options_of(step).each_string(&mut |text| {
            // A text with a variable is typically a name or an ARN from this run, which says nothing about the defect.
            if !text.contains("${") {
                triggers.insert(text.to_owned());
            }
        });
        if !step.calls_any(&[PutItem, DeleteItem]) {
            triggers.extend(step.operation().map(|it| it.to_string()));
        }
        triggers.extend(step.fault().map(|fault| fault.noun().to_owned()));
    }
    triggers
}

/// What a step sends, apart from its table and its items.
fn options_of(step: &Step) -> Value {
    let mut options = match &step.action {
        // This is an upload to S3, not a PutItem. Of its lines, those that are JSON objects are items, and are left
        // out.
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

/// If the failure is that a response lacks a field: the JSON pointer to that field, without its first segment. For
/// example, `/Table/SSEDescription` gives `SSEDescription`. The first segment is dropped because it differs between the
/// responses that describe one resource: CreateTable has `/TableDescription` there.
fn absent_field(check: &Step, failure: &TrackedFailure) -> Option<String> {
    let finding = failure.finding();
    if finding.got != Got::Nothing || check.reads_items() {
        return None;
    }
    let pointer = finding.wildcard_pointer()?;
    let without_leading_slash = pointer.get(1..)?;
    let (_first_segment, field) = without_leading_slash.split_once('/')?;
    Some(field.to_owned())
}

/// The features of the sequence's reads and writes of items, as text, if they identify a defect whichever operation
/// shows it. That is so if they include an operator or a function of expressions, such as `begins_with`, or an ARN as
/// TableName. See [`Trigger::decisive`].
fn decisive_features(sequence: &Sequence) -> Option<String> {
    let mut features = BTreeSet::new();
    for step in &sequence.steps {
        if step.writes_items() || step.reads_items() {
            features.extend(Trigger::all_of(step.input()));
        }
    }
    let decisive = Trigger::decisive(&features)?;
    Some(format!("{decisive:?}"))
}

/// The defect of an import or an export that has not delivered its items.
fn defect_of_job(sequence: &Sequence, failure: &TrackedFailure, job: &JobFailure<'_>) -> LikelyDefect {
    let has_ended_as_failed =
        matches!(failure.finding().insight, Some(Insight::Failure { .. } | Insight::FailedImport { .. }));
    if !has_ended_as_failed {
        // Its files are missing or unreadable. All kinds of export share the code that writes files, so the kind does
        // not count.
        return LikelyDefect::by_symptom(format!("{:?}", job.kind));
    }
    let check = sequence.check();
    let is_export = check.is_export() || check.input().has("ExportArn");
    // `wording` is the first words of the job's failure message. If there is a message, it is specific enough to
    // identify the defect.
    let symptom = format!("{is_export} {:?}", job.wording);
    if job.wording.is_empty() {
        LikelyDefect::with_triggers(symptom, &sequence.steps)
    } else {
        LikelyDefect::by_symptom(symptom)
    }
}

/// The defect of a comparison that has found wrong items. One defect makes items missing, extra or changed, depending
/// on the writes before it, so the kind of mismatch does not count.
fn defect_of_wrong_items(sequence: &Sequence, failure: &TrackedFailure) -> LikelyDefect {
    let check = sequence.check();
    // `blamed` says what has made the items wrong, such as one kind of restore, or the live table itself.
    let blamed = &failure.finding().blamed;
    let is_of_index = check.index().is_some();
    // A check that expects no item counts like one that expects a single item: either is about one wrong item.
    let item_count = check.lists().all().flatten().count().max(1);
    LikelyDefect::with_triggers(format!("{blamed:?} {is_of_index} {item_count}"), &sequence.steps)
}

/// The defect of a call that has got a wrong response.
fn defect_of_response(sequence: &Sequence, failure: &TrackedFailure) -> LikelyDefect {
    let finding = failure.finding();
    let check = sequence.check();
    let symptom = failure.symptom();
    // If one kind of read fails on a table's items, the others probably do too. So take the triggers from the setup
    // only.
    let has_items = sequence.setup().iter().any(|step| step.writes_items());
    if finding.got.is_error() && check.reads_items() && has_items {
        return LikelyDefect::with_triggers(format!("{symptom:?}"), sequence.setup());
    }
    // A field is usually missing from both the Create and the Describe response. So ignore reads, and take the triggers
    // only from the steps that change something.
    if let Some(field) = absent_field(check, failure) {
        let changes = sequence.iter().filter(|step| step.is_change());
        return LikelyDefect {
            triggers: changes.map(|step| step.label()).collect(),
            ..LikelyDefect::by_symptom(format!("lacks {field}"))
        };
    }
    // The message with which a valid request is rejected is specific enough to identify the defect.
    let has_message = matches!(&symptom, FailureSymptom::Outcome { wording, .. } if !wording.is_empty());
    let symptom = format!("{} {symptom:?}", finding.operation());
    if has_message && !check.wants_error() {
        LikelyDefect::by_symptom(symptom)
    } else {
        LikelyDefect::with_triggers(symptom, &sequence.steps)
    }
}

/// A change that a restart has undone shows in many later calls, such as a description, a listing and a restore. So
/// only the calls before that restart count. `None` if they do no more than fill a table, or if the restart has done
/// harm of its own.
fn defect_of_restart(sequence: &Sequence, failure: &TrackedFailure) -> Option<LikelyDefect> {
    let restart = sequence.steps.iter().rposition(Step::is_restart)?;
    let before = sequence.steps.get(..restart)?;
    let is_change = |it: &&Step| it.is_change() && !it.writes_items() && !it.calls(CreateTable);
    let changes = Vec::from_iter(before.iter().filter(is_change).cloned());
    let harm = failure.finding().harm();
    let is_forgotten = harm.is_none_or(|it| matches!(it, Harm::ChangedDescription { .. }));
    (is_forgotten && !changes.is_empty())
        .then(|| LikelyDefect::with_triggers("forgotten at a restart".to_owned(), &changes))
}

/// Applies the first rule that fits a failure. The rules go from the most specific to the most general.
fn defect_of(sequence: &Sequence, failure: &TrackedFailure) -> LikelyDefect {
    let finding = failure.finding();
    // If a way of recovering items, such as a restore or an export, is to blame, the expressions in the requests do not
    // identify the defect.
    if finding.recovery_path().is_none()
        && let Some(features) = decisive_features(sequence)
    {
        return LikelyDefect::by_symptom(features);
    }
    if let Some(defect) = defect_of_restart(sequence, failure) {
        return defect;
    }
    // A harm is the damage that an injected fault has done, such as a table that a restart has lost.
    if let Some(harm) = finding.harm() {
        return LikelyDefect::by_symptom(harm.words());
    }
    if let Some(job) = failure.job_failure() {
        return defect_of_job(sequence, failure, &job);
    }
    // An export has written DynamoDB JSON although it was asked for Ion.
    if finding.got == Got::OtherFormat {
        return LikelyDefect::by_symptom(format!("{:?}", finding.got));
    }
    match failure.symptom() {
        FailureSymptom::Items(_) => defect_of_wrong_items(sequence, failure),
        _ => defect_of_response(sequence, failure),
    }
}

impl LikelyDefect {
    /// Whether a test for this defect also covers `other`.
    pub fn covers(&self, other: &Self) -> bool {
        if self == other {
            return true;
        }
        // Suppose that a service ignores the option `FilterSpecification`. One case (`self`) then finds wrong items,
        // and has the option among its triggers. Another (`other`) finds that the response lacks the field
        // `FilterSpecification`. Both show the same defect, and the first test is enough.
        match (&self.absent_field, &other.absent_field) {
            (None, Some(field)) => field.ends_with("Specification") && self.triggers.contains(field),
            _ => false,
        }
    }

    /// The defect of a saved case that has failed again.
    pub fn of_case(case: &Case, failure: &TrackedFailure) -> Option<Self> {
        let sequence = literal::sequence(case, None)?;
        Some(Self { absent_field: absent_field(sequence.check(), failure), ..defect_of(&sequence, failure) })
    }
}

impl Reproduction {
    /// The defect of this reproduction. It is computed from the case file, so that it equals the result of
    /// [`LikelyDefect::of_case`] for the saved case. `self.sequence` could give other triggers, because it holds an
    /// import's source as items where the file has text.
    pub fn defect(&self) -> Option<LikelyDefect> {
        LikelyDefect::of_case(&self.case()?, &self.failure)
    }
}

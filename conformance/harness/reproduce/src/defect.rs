//! Tells whether two shrunk cases show one defect, so that it gets one test.
//!
//! A wrong guess costs little: the second case is kept, and gets its test once the first one passes.

use std::collections::BTreeSet;

use lookback_cases::case::Case;
use lookback_cases::finding::{Got, Insight};
use serde_json::json;

use crate::json::{Json, Strings};
use crate::reproduction::Reproduction;
use crate::sequence::Sequence;
use crate::step::{Action, Step};
use crate::symptom::{Failure, Symptom};
use crate::{Trigger, edit, literal};

/// Equal for cases that probably fail for the same reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Defect {
    symptom: String,
    /// What it needs, unless the symptom says enough.
    triggers: BTreeSet<String>,
    /// The field that a response lacks.
    absent_field: Option<String>,
}

/// The operations, options and unusual values that have survived shrinking. Plain puts and deletions only give a table a history.
fn triggers(steps: &[Step]) -> BTreeSet<String> {
    let mut triggers = BTreeSet::new();
    for step in steps.iter().filter(|it| !it.awaits_work()) {
        let values = edit::sent_items(step)
            .into_iter()
            .flat_map(|it| it.into_values());
        triggers.extend(
            values
                .filter(|it| !edit::is_plain(it))
                .map(|it| it.to_string()),
        );
        let mut input = match &step.action {
            Action::Put(it) => {
                let lines = step.sent().iter().filter(|it| it.is_string());
                json!([Vec::from_iter(lines), it.compress])
            }
            Action::Restart(it) => json!(it),
            _ => step.input().clone(),
        };
        for field in ["TableName", "Item", "Key"] {
            input.unset(field);
        }

        input.each_string(&mut |it| triggers.extend((!it.contains("${")).then(|| it.to_owned())));

        let operation = step
            .operation()
            .filter(|it| !matches!(*it, "PutItem" | "DeleteItem"));
        triggers.extend(operation.map(str::to_owned));
        triggers.extend(step.fault().map(|it| it.noun().to_owned()));
    }
    triggers
}

/// The operations that change something.
fn changes(sequence: &Sequence) -> BTreeSet<String> {
    let steps = sequence.select(Step::is_change);
    steps.map(|it| it.1.label()).collect()
}

impl Defect {
    fn of(sequence: &Sequence, failure: &Failure) -> Self {
        let (finding, check) = (&failure.0, sequence.check());
        let (all, none) = (|| triggers(&sequence.steps), BTreeSet::new);
        let is_export = check.is_export() || check.input().has("ExportArn");
        let has_failed = matches!(
            finding.insight,
            Some(Insight::Failure { .. } | Insight::FailedImport { .. })
        );
        let pointer = finding.wildcard_pointer();
        let absent_field = pointer
            .as_deref()
            .filter(|_| finding.got == Got::Nothing && !check.reads_items())
            .and_then(|it| Some(it.get(1..)?.split_once('/')?.1.to_owned()));
        let calls = sequence.select(|it| it.writes_items() || it.reads_items());
        let of_requests = BTreeSet::from_iter(calls.flat_map(|it| Trigger::all_of(it.1.input())));
        let key = Trigger::key(&of_requests).filter(|_| finding.recovery_path().is_none());
        let (symptom, triggers) = match (failure.job_failure(), failure.symptom()) {
            _ if let Some(key) = key => (format!("{key:?}"), none()),
            _ if let Some(harm) = finding.harm() => (harm.words(), none()),
            (Some((_, words)), _) if has_failed => (
                format!("{is_export} {words:?}"),
                if words.is_empty() { all() } else { none() },
            ),
            // All kinds of export write their files alike.
            (Some((kind, _)), _) => (format!("{kind:?}"), none()),
            _ if finding.got == Got::OtherFormat => (format!("{:?}", finding.got), none()),
            // One defect makes items missing, extra or changed, depending on the writes before it.
            (_, Symptom::Items(_)) => {
                let count = check.lists().into_iter().flatten().flatten().count();
                (
                    format!(
                        "{:?} {} {}",
                        finding.blamed,
                        check.index().is_some(),
                        count.max(1)
                    ),
                    all(),
                )
            }
            // A table that one read fails on fails the others too.
            (_, symptom)
                if finding.got.is_error()
                    && check.reads_items()
                    && sequence.setup().iter().any(|it| it.writes_items()) =>
            {
                (format!("{symptom:?}"), triggers(sequence.setup()))
            }
            // The response that creates something lacks what its description lacks.
            _ if let Some(field) = &absent_field => (format!("lacks {field}"), changes(sequence)),
            (_, symptom) => {
                let says_enough = matches!(&symptom, Symptom::Outcome(_, _, words) if !words.is_empty())
                    && !check.wants_error();
                (
                    format!("{} {symptom:?}", finding.operation()),
                    if says_enough { none() } else { all() },
                )
            }
        };
        Self {
            symptom,
            triggers,
            absent_field,
        }
    }

    /// Whether a test of this defect stands for the other too. A service that ignores an option also leaves it out of its responses.
    pub fn covers(&self, other: &Self) -> bool {
        let is_option =
            |field: &String| field.ends_with("Specification") && self.triggers.contains(field);
        self == other
            || (self.absent_field.is_none() && other.absent_field.as_ref().is_some_and(is_option))
    }

    /// The defect of a saved case that has failed again.
    pub fn of_case(case: &Case, failure: &Failure) -> Option<Self> {
        Some(Self::of(&literal::sequence(case, None)?, failure))
    }
}

impl Reproduction {
    /// It is computed from the case file, in which an import has text in place of items, as it is for a saved case.
    pub fn defect(&self) -> Option<Defect> {
        Defect::of_case(&self.case()?, &self.failure)
    }
}

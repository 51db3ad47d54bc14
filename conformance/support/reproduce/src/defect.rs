//! Tells whether two shrunk cases show one defect, so that it gets one test.
//!
//! A wrong guess costs little: the second case is kept, and gets its test once the first one passes.

use std::collections::BTreeSet;

use lookback_cases::case::Case;
use lookback_cases::finding::{Insight, Wanted};

use crate::json::{Json, each_string};
use crate::reproduction::Reproduction;
use crate::sequence::Sequence;
use crate::symptom::{Failure, Symptom};
use crate::{edit, literal, step};

/// Equal for cases that probably fail for the same reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Defect {
    symptom: String,
    /// What it needs, unless the symptom says enough.
    triggers: BTreeSet<String>,
}

/// The operations, options, unusual values and number of items that have survived shrinking. Plain puts and deletions only give a table a history.
fn triggers(sequence: &Sequence) -> BTreeSet<String> {
    let count = step::LISTS
        .iter()
        .map(|it| sequence.check().list(it).len())
        .sum::<usize>();
    let mut triggers = BTreeSet::from([format!("{} items", count.max(1))]);
    for step in sequence.steps.iter().filter(|it| !step::awaits_work(it)) {
        let values = edit::sent_items(step)
            .into_iter()
            .flat_map(|it| it.into_values());
        triggers.extend(
            values
                .filter(|it| !edit::is_plain(it))
                .map(|it| it.to_string()),
        );
        let mut input = step.at("in").clone();
        for field in ["TableName", "Item", "Key"] {
            input.unset(field);
        }
        let lines = step.list("lines").iter().filter(|it| it.is_string());
        for value in lines.chain([&input, step.at("compress")]) {
            each_string(value, &mut |it| {
                triggers.extend((!it.contains("${")).then(|| it.to_owned()))
            });
        }
        let operation =
            Some(step::operation(step)).filter(|it| !matches!(*it, "PutItem" | "DeleteItem"));
        triggers.extend(operation.map(str::to_owned));
    }
    triggers
}

impl Defect {
    fn of(sequence: &Sequence, failure: &Failure) -> Self {
        let (finding, check) = (&failure.0, sequence.check());
        let is_export = check.has("export") || check.has("/in/ExportArn");
        let (symptom, says_enough) = match (failure.job_failure(), failure.symptom()) {
            (Some((_, words)), _) if !words.is_empty() => (format!("{is_export} {words:?}"), true),
            (Some((kind, _)), _) => {
                let is_of_files = !matches!(
                    finding.insight,
                    Some(Insight::Failure { .. } | Insight::FailedImport { .. })
                );
                (format!("{kind:?}"), is_of_files)
            }
            // One defect makes items missing, extra or changed, depending on the writes before it.
            (_, Symptom::Items(_)) => (
                format!("{:?} {}", finding.blamed, check.has("index")),
                false,
            ),
            (_, symptom) => {
                let says_enough = match &symptom {
                    Symptom::Outcome(_, _, words) => {
                        !words.is_empty() && !matches!(finding.wanted, Wanted::Error(_))
                    }
                    // Any earlier call may be what a description has wrong.
                    Symptom::Other(..) => !step::is_read(check),
                    _ => false,
                };
                (format!("{} {symptom:?}", finding.operation()), says_enough)
            }
        };
        let triggers = if says_enough {
            BTreeSet::new()
        } else {
            triggers(sequence)
        };
        Self { symptom, triggers }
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

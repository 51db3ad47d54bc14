//! Reports the *excused* differences: those between the service and the reference model that do not fail a run, because
//! nothing shows which of the two behaves like DynamoDB.
//!
//! For each response field and error, `corpus/api/fields.txt` has either evidence of what DynamoDB does, or a
//! *tolerance*: a reason why a correct service may differ from the model. The report groups the differences by their
//! tolerances, in lines of the form `COUNT in SUBJECTS: TOLERANCE`.

use std::collections::BTreeMap;

use lookback_command::counted;
use serde::Serialize;

use crate::difference::ItemCause;
use crate::results::ItemReport;

/// The most subjects that the text names for one tolerance. The JSON has all.
const SUBJECTS_MAX: usize = 2;

/// The differences that one tolerance excuses.
#[derive(Serialize)]
pub struct Excused {
    /// The text of the tolerance.
    reason: &'static str,
    /// How many responses have them.
    count: u64,
    /// Their causes (the operation, and how its responses differ), in the wording of a file of `--expectations`.
    causes: Vec<String>,
    /// What the differences are in: the name of a field, or of the operation if a difference is in no particular field.
    #[serde(skip)]
    subjects: Vec<String>,
}

impl Excused {
    fn line(&self) -> String {
        let shown = Vec::from_iter(self.subjects.iter().take(SUBJECTS_MAX).map(String::as_str));
        let more = match self.subjects.len() - shown.len() {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        format!("    {} in {}{more}: {}\n", self.count, shown.join(", "), self.reason)
    }
}

impl ItemReport {
    /// The excused differences by their tolerances, the most frequent first.
    pub fn excused(&self) -> Vec<Excused> {
        let mut by_reason = BTreeMap::new();
        for report in self.without_evidence() {
            let cause = &report.cause;
            // `examples` has every request with this cause. The tolerance is looked up for each, because it may depend
            // on the request.
            for reason in report.examples.iter().filter_map(|it| cause.tolerance(&it.request)) {
                let excused = by_reason.entry(reason).or_insert_with(|| Excused {
                    reason,
                    count: 0,
                    causes: Vec::new(),
                    subjects: Vec::new(),
                });
                excused.count += 1;
                add_new(&mut excused.causes, cause.to_string());
                add_new(&mut excused.subjects, subject_of(cause).to_owned());
            }
        }
        let mut all = Vec::from_iter(by_reason.into_values());
        all.sort_by_key(|it| std::cmp::Reverse(it.count));
        all
    }

    /// A heading, and a line for each tolerance. Empty if nothing was excused.
    pub(super) fn excused_text(&self) -> String {
        let all = self.excused();
        if all.is_empty() {
            return String::new();
        }
        let count = counted(all.iter().map(|it| it.count).sum::<u64>(), "difference");
        let mut text = format!("  excused: {count} from the model; only --strict counts them\n");
        text.extend(all.iter().map(Excused::line));
        text
    }
}

/// The innermost field in which the responses differ, or else the operation. `cause.at` is a path into the response,
/// and the names of DynamoDB's fields are those of its segments that begin with a capital.
fn subject_of(cause: &ItemCause) -> &str {
    let mut names = cause.at.rsplit('/');
    let name = names.find(|it| it.starts_with(char::is_uppercase));
    name.unwrap_or(cause.operation.name())
}

fn add_new(list: &mut Vec<String>, text: String) {
    if !list.contains(&text) {
        list.push(text);
    }
}

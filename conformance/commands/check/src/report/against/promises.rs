//! The rows of the promises on both builds.

use lookback_gate::baseline::{BaselineStanding, ChangedRow, Entry};

use crate::report::Report;
use crate::report::promises::Answer;

pub(super) fn rows([of_baseline, of_change]: [&Report; 2]) -> Vec<ChangedRow> {
    let pairs = of_baseline.promises.iter().zip(&of_change.promises);
    let rows = pairs.map(|(before, now)| ChangedRow {
        path: now.text.to_owned(),
        baseline: before.in_words(),
        change: now.in_words(),
    });
    rows.collect()
}

/// An entry for each promise that only the baseline keeps, unless one of the `entries` stands for it. The throttles of a whole run, for
/// example, belong to no case. `is_accepted` says whether `--accept` names a promise.
pub(super) fn unexplained(
    [of_baseline, of_change]: [&Report; 2],
    entries: &[Entry],
    is_accepted: impl Fn(&str) -> bool,
) -> Vec<Entry> {
    let is_red = entries
        .iter()
        .any(|it| it.standing <= BaselineStanding::Undecided);
    let mut unexplained = Vec::new();
    for (before, now) in of_baseline.promises.iter().zip(&of_change.promises) {
        let has_entry = |id: &String| entries.iter().any(|it| it.cases.contains(id));
        let has_accepted = entries
            .iter()
            .any(|it| it.standing == BaselineStanding::Accepted);
        let is_explained = is_red || now.case.as_ref().map_or(has_accepted, has_entry);
        if before.answer == Answer::Kept && now.answer != Answer::Kept && !is_explained {
            let title = format!("only the baseline keeps the promise that {}", now.text);
            unexplained.push(match is_accepted(now.id) {
                true => Entry::new(BaselineStanding::Accepted, title),
                false => Entry::new(BaselineStanding::Undecided, title)
                    .with("why", now.in_words())
                    .with("accept", format!("--accept {}", now.id)),
            });
        }
    }
    unexplained
}

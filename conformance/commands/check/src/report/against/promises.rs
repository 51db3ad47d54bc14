//! Compares the answers (kept, broken and so on) that the baseline and the changed build get for each promise.

use lookback_gate::baseline::{BaselineStanding, ComparedPromise, Entry, PromiseCell};

use crate::report::Report;
use crate::report::promises::{Answer, PromiseRow};

fn cell(row: &PromiseRow) -> PromiseCell {
    PromiseCell {
        answer: row.shown.as_deref().unwrap_or(row.answer.word()).to_owned(),
        reason: row.reason.clone().filter(|_| row.answer != Answer::Kept),
        style: row.style().to_owned(),
    }
}

/// A promise that both builds break is *broken in a new way* if the case that breaks it now is among the regressions of
/// `entries`.
pub(super) fn rows([of_baseline, of_change]: [&Report; 2], entries: &[Entry]) -> Vec<ComparedPromise> {
    let is_regression = |id: &String| {
        let mut of_case = entries.iter().filter(|it| it.cases.contains(id));
        of_case.any(|it| it.standing == BaselineStanding::Worse)
    };
    let pairs = of_baseline.promises.iter().zip(&of_change.promises);
    let rows = pairs.map(|(before, now)| {
        let mut change = cell(now);
        let are_broken = [before, now].iter().all(|it| it.answer == Answer::Broken);
        if are_broken && (before.reason != now.reason && now.case.iter().any(is_regression)) {
            change.answer += " in a new way";
        }
        ComparedPromise { promise: now.text.to_owned(), baseline: cell(before), change }
    });
    rows.collect()
}

/// An entry for each promise that only the baseline keeps, unless one of the `entries` stands for it. The throttles of
/// a whole run, for example, belong to no case. `is_accepted` says whether `--accept` names a promise.
pub(super) fn unexplained(
    [of_baseline, of_change]: [&Report; 2],
    entries: &[Entry],
    is_accepted: impl Fn(&str) -> bool,
) -> Vec<Entry> {
    let is_red = entries.iter().any(|it| it.standing <= BaselineStanding::Undecided);
    let mut unexplained = Vec::new();
    for (before, now) in of_baseline.promises.iter().zip(&of_change.promises) {
        let has_entry = |id: &String| {
            let mut non_notes = entries.iter().filter(|it| it.standing != BaselineStanding::Note);
            non_notes.any(|it| it.cases.contains(id))
        };
        let has_accepted = entries.iter().any(|it| it.standing == BaselineStanding::Accepted);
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

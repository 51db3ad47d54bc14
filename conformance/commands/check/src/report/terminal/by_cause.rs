//! Many cases in few lines: their most important causes, each with its smallest example.

use std::collections::BTreeMap;

use lookback_command::counted;

use super::case;
use crate::report::JudgedCase;
use crate::report::causes::{self, Cause};
use crate::run::Verdict;
use crate::tier::Tier;
use lookback_gate::lines::wrapped;

/// How many of the causes without an example get a line.
const NAMED_CAUSES_MAX: usize = 5;

/// Renders as many causes as fit into `lines_max` lines, and counts the others. A cause that keeps a path from being judged, in
/// one of `blocked_ids`, comes first.
pub(super) fn render(
    cases: &[&JudgedCase],
    blocked_ids: &[String],
    lines_max: usize,
    columns: Option<usize>,
) -> String {
    let mut causes = causes::group_by(cases.iter().copied(), JudgedCase::new_findings);
    causes.sort_by_key(|it| it.is_weak || !it.cases.iter().any(|id| blocked_ids.contains(id)));
    let without_cause = cases.iter().filter(|case| {
        let mut grouped = causes.iter().flat_map(|cause| &cause.cases);
        !grouped.any(|id| *id == case.id)
    });
    let mut by_verdict = BTreeMap::<Verdict, Vec<&JudgedCase>>::new();
    for case in without_cause {
        by_verdict.entry(case.verdict).or_default().push(case);
    }
    // No fix of a cause explains these, so they are never left out.
    let others = String::from_iter(by_verdict.iter().map(|(verdict, cases)| {
        let title = format!("{} ({})", verdict.word(), counted(cases.len(), "case"));
        block(&title, cases, columns)
    }));
    let mut text = String::new();
    let mut remaining = causes.as_slice();
    while let Some((cause, later)) = remaining.split_first() {
        let fields = cases.iter().filter(|case| cause.cases.contains(&case.id));
        let title = format!(
            "{}. {} ({}; {})",
            causes.len() - later.len(),
            cause.title,
            cause.tier.word(),
            cause.count_summary()
        );
        let block = block(&title, &Vec::from_iter(fields.copied()), columns);
        let parts = [&text, &block, &left_out(later, cases, columns), &others];
        let line_count: usize = parts.iter().map(|it| it.lines().count()).sum();
        if line_count > lines_max && !text.is_empty() {
            break;
        }
        text += &block;
        remaining = later;
    }
    text + &left_out(remaining, cases, columns) + &others
}

/// A title, and the smallest of its cases.
fn block(title: &str, cases: &[&JudgedCase], columns: Option<usize>) -> String {
    let example = cases.iter().min_by_key(|case| causes::size(case));
    let example = example.map(|case| case::example(case, columns));
    wrapped(title, 3, columns) + &example.unwrap_or_default() + "\n"
}

/// Counts the causes that have no room, by tier, and names the first ones.
fn left_out(causes: &[Cause], cases: &[&JudgedCase], columns: Option<usize>) -> String {
    if causes.is_empty() {
        return String::new();
    }
    let counts = Tier::ALL.into_iter().filter_map(|tier| {
        let count = causes.iter().filter(|cause| cause.tier == tier).count();
        (count > 0).then(|| format!("{count} {}", tier.word()))
    });
    let first = match causes.len() > NAMED_CAUSES_MAX {
        true => format!("; the first {NAMED_CAUSES_MAX}:"),
        false => String::new(),
    };
    let text = format!(
        "and {} ({}) in {}; --html FILE and --verbose show all{first}",
        counted(causes.len(), "more cause"),
        Vec::from_iter(counts).join(", "),
        counted(
            causes.iter().map(|cause| cause.cases.len()).sum::<usize>(),
            "case"
        ),
    );
    let named = causes.iter().take(NAMED_CAUSES_MAX).filter_map(|it| {
        let selector = crate::report::judged::selector(cases.iter().copied(), it.cases.first()?);
        Some(wrapped(
            &format!("   {} ({selector})", it.title),
            5,
            columns,
        ))
    });
    wrapped(&text, 3, columns) + &String::from_iter(named) + "\n"
}

//! Reports which clauses are covered by test cases.

use std::collections::BTreeMap;

use comfy_table::{CellAlignment, Table, presets};

use crate::case::lint;
use crate::corpus::Corpus;

/// Lists the observable clauses that have neither a test case nor a stated exemption, in the groups marked as fully covered.
pub fn open_clauses(corpus: &Corpus) -> String {
    let findings = lint::open_clauses(corpus);
    let mut text: String = findings
        .iter()
        .map(|finding| format!("{} {}\n", finding.about, finding.text))
        .collect();
    if findings.is_empty() {
        text.push_str(
            "every observable clause of the complete groups has a case, or a reason why not\n",
        );
    }
    text
}

/// The counts for one group of clauses.
#[derive(Default)]
struct Row {
    clauses: usize,
    with_case: usize,
    verified_by_aws: usize,
    /// Clauses that state why they have no test case.
    exempted: usize,
    unobservable: usize,
}

/// A table with the coverage of each group of clauses.
pub fn table(corpus: &Corpus) -> String {
    let mut rows: BTreeMap<&str, Row> = BTreeMap::new();
    for clause in corpus.clauses.values() {
        let row = rows.entry(&clause.group).or_default();
        row.clauses += 1;
        let citing: Vec<_> = corpus
            .cases
            .iter()
            .filter(|case| case.clauses.contains(&clause.id))
            .collect();
        if !citing.is_empty() {
            row.with_case += 1;
            let is_verified = citing.iter().any(|case| corpus.is_verified_by_aws(case));
            row.verified_by_aws += usize::from(is_verified);
        } else if !clause.observable() {
            row.unobservable += 1;
        } else if clause.no_case.is_some() {
            row.exempted += 1;
        }
    }
    let mut table = Table::new();
    table.load_style(presets::UTF8_HORIZONTAL_ONLY);
    table.set_header([
        "group",
        "clauses",
        "with a case",
        "verified by AWS",
        "reason why not",
        "not observable",
        "open",
        "",
    ]);
    for (group, row) in &rows {
        let uncovered = row.clauses - row.with_case - row.exempted - row.unobservable;
        let state = if corpus.complete.contains(*group) {
            ""
        } else {
            "not begun"
        };
        let counts = [
            row.clauses,
            row.with_case,
            row.verified_by_aws,
            row.exempted,
            row.unobservable,
            uncovered,
        ]
        .map(|count| count.to_string());
        table.add_row(
            std::iter::once((*group).to_owned())
                .chain(counts)
                .chain([state.to_owned()]),
        );
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    let cited = rows.values().map(|row| row.with_case).sum::<usize>();
    let verified = rows.values().map(|row| row.verified_by_aws).sum::<usize>();
    format!(
        "{table}\n{} cases cite {cited} of {} clauses; for {verified} of them AWS itself has verified a behaviour\n",
        corpus.cases.len(),
        corpus.clauses.len()
    )
}

//! Reports which clauses are covered by test cases.

use std::collections::BTreeMap;

use comfy_table::{CellAlignment, Table, presets};

use crate::case::{Case, lint};
use crate::corpus::Corpus;

/// Lists the observable clauses that have neither a test case nor a stated exemption, in the groups marked as fully
/// covered.
pub fn open_clauses(corpus: &Corpus) -> String {
    let findings = lint::open_clauses(corpus);
    if findings.is_empty() {
        return "every observable clause of the complete groups has a case, or a reason why not\n".to_owned();
    }
    let line = |it: &lint::LintWarning| format!("{} {}\n", it.about, it.text);
    findings.iter().map(line).collect()
}

/// A table with the coverage of each group of clauses.
pub fn table(corpus: &Corpus) -> String {
    let mut rows: BTreeMap<&str, [usize; 6]> = BTreeMap::new();
    for clause in corpus.clauses.values() {
        let [all, with_case, verified, exempted, unobservable, open] = rows.entry(&clause.group).or_default();
        let cites = |case: &&Case| case.clauses.contains(&clause.id);
        let citing = Vec::from_iter(corpus.cases.iter().filter(cites));
        *all += 1;
        *verified += usize::from(citing.iter().any(|case| corpus.is_verified_by_aws(case)));
        match clause.no_case {
            _ if !citing.is_empty() => *with_case += 1,
            _ if !clause.observable() => *unobservable += 1,
            Some(_) => *exempted += 1,
            None => *open += 1,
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
        let is_complete = corpus.complete.contains(*group);
        let mut cells = vec![(*group).to_owned()];
        cells.extend(row.map(|count| count.to_string()));
        cells.push(if is_complete { "" } else { "not begun" }.to_owned());
        table.add_row(cells);
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    let cited = rows.values().map(|[_, cited, ..]| cited).sum::<usize>();
    let verified = rows.values().map(|[_, _, it, ..]| it).sum::<usize>();
    format!(
        "{table}\n{} cases cite {cited} of {} clauses; for {verified} of them AWS itself has verified a behaviour\n",
        corpus.cases.len(),
        corpus.clauses.len()
    )
}

//! `lookback table`: Markdown tables that compare targets, from expectation files or JSON reports.

use std::collections::BTreeSet;

use lookback_case_format::corpus::Corpus;
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::Expectations;

use super::{Capability, Figures, Report};

pub use lookback_command::replace_section;

/// The markers around the generated table in a Markdown file.
pub const MARKS: (&str, &str) = ("<!-- table:begin -->\n", "<!-- table:end -->");

/// One target's verdict counts.
#[derive(Clone, Debug)]
pub struct Column {
    /// The target, with its version where that is known.
    pub title: String,
    /// The verdict counts of each capability (feature area, such as `restore`).
    pub capabilities: Vec<Capability>,
    pub figures: Figures,
}

impl From<&Report> for Column {
    fn from(report: &Report) -> Self {
        Self {
            title: title(&report.target.name, &report.target.versions),
            capabilities: report.capabilities.clone(),
            figures: report.figures.clone(),
        }
    }
}

impl Column {
    /// The verdict counts that a target's file of known failures implies. An unlisted case counts only if the file
    /// shows that it has run.
    pub fn of_expectations(corpus: &Corpus, known: &Expectations) -> Self {
        let verdicts: Vec<_> = corpus
            .cases
            .iter()
            .filter(|it| known.ran.contains_key(&it.id) || known.expectations.contains_key(&it.id))
            .map(|case| {
                let listed = known.expectations.get(&case.id);
                let verdict = match listed.map(|expected| expected.verdict) {
                    Some(verdict) => verdict,
                    None if case.unspecified.is_some() => Verdict::Unspecified,
                    None => Verdict::Pass,
                };
                (case.capability(), (verdict, corpus.strength(case).is_weak()))
            })
            .collect();
        let names: BTreeSet<&str> = verdicts.iter().map(|(name, _)| *name).collect();
        let figures_for = |name: Option<&str>| {
            let chosen = verdicts.iter().filter(|(capability, _)| name.is_none_or(|name| name == *capability));
            Figures::count(chosen.map(|(_, verdict)| *verdict))
        };
        Self {
            title: title(&known.target, &known.versions),
            capabilities: names
                .iter()
                .map(|name| Capability { name: (*name).to_owned(), figures: figures_for(Some(name)) })
                .collect(),
            figures: figures_for(None),
        }
    }
}

/// A Markdown table: a row for each capability, a column for each target.
///
/// A cell shows the passes out of the cases whose correct result is known, as in `7/9`, followed by the counts of other
/// verdicts.
pub fn markdown(columns: &[Column]) -> String {
    let names: BTreeSet<&str> =
        columns.iter().flat_map(|column| &column.capabilities).map(|capability| capability.name.as_str()).collect();
    let mut table = String::new();
    let mut line = |first: &str, cell: &dyn Fn(&Column) -> String| {
        let cells = columns.iter().map(|it| format!(" {} |", cell(it)));
        table += &format!("| {first} |{}\n", String::from_iter(cells));
    };
    line("group", &|column| column.title.clone());
    line("---", &|_| "---".to_owned());
    for name in names {
        line(name, &|column| {
            let mut capabilities = column.capabilities.iter();
            let found = capabilities.find(|capability| capability.name == name);
            found.map_or_else(String::new, |capability| cell(&capability.figures))
        });
    }
    line("**divergence**", &|column| percent(column.figures.divergence));
    line("**coverage**", &|column| percent(column.figures.coverage));
    table
}

/// A Markdown table of each target's share of cases that pass, that fail on strong evidence (divergence), and that pass
/// or fail rather than being skipped (coverage). All leave out cases whose correct result is unknown. The rows are
/// ranked by the first, because a target with few features has a low divergence.
pub fn totals(columns: &[Column]) -> String {
    let passed = |it: &Column| it.figures.pass as f64 / it.figures.specified.max(1) as f64;
    let mut ranked = Vec::from_iter(columns);
    ranked.sort_by(|one, other| passed(other).total_cmp(&passed(one)));
    let rows = ranked.into_iter().map(|it| {
        let shares = [passed(it), it.figures.divergence, it.figures.coverage];
        format!("| {} | {} |\n", it.title, shares.map(percent).join(" | "))
    });
    let head = "| service | passed | divergence | coverage |\n| --- | --- | --- | --- |\n";
    head.to_owned() + &String::from_iter(rows)
}

/// A column heading: the target's software versions, or its name if none are known.
pub(super) fn title(name: &str, versions: &[String]) -> String {
    if versions.is_empty() { name.to_owned() } else { versions.join(", ") }
}

fn cell(figures: &Figures) -> String {
    let mut parts = vec![format!("{}/{}", figures.pass, figures.specified)];
    // A case whose right result is unknown counts for no service.
    let specified = Figures { unspecified: 0, ..figures.clone() };
    for (verdict, count) in specified.by_verdict() {
        if count > 0 && verdict != "pass" {
            parts.push(format!("{count} {verdict}"));
        }
    }
    parts.join(", ")
}

pub(super) fn percent(share: f64) -> String {
    format!("{:.1} %", share * 100.0)
}

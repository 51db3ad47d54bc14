//! The result of a comparison with a baseline, as the entries of a [`Comparison`] and the standings of cases.

mod defects;
mod gaps;
mod sides;

pub(crate) use defects::name_of_cause;

use std::collections::BTreeMap;

use lookback_cases::baseline::Examined;
use lookback_cases::corpus::Corpus;
use lookback_cases::expectations::Standing as CaseStanding;
use lookback_command::counted;
use lookback_engine::baseline::{Sighting, Suspects};
use lookback_gate::baseline::{ChangedRow, Comparison, Entry, Standing};
use lookback_gate::evidence::Evidence;
use lookback_reporting::incidents::Incidents;

use super::paths::Row;
use super::{Judged, Outcome};

pub type CaseSuspects<'a> = Suspects<'a, Examined>;
pub type CaseSighting<'a> = Sighting<'a, Examined>;

/// How many further cases an entry names, unless it fails the gate.
const NAMED_CASES_MAX: usize = 5;

/// What the entries are made of.
struct Sources<'a> {
    suspects: &'a CaseSuspects<'a>,
    corpus: &'a Corpus,
    /// That of the change.
    report: &'a Judged,
    of_baseline: &'a Judged,
}

impl Sources<'_> {
    /// Names the cases of an entry, and gives it the command that repeats the first.
    fn listed(&self, mut entry: Entry, ids: Vec<String>) -> Entry {
        let first = self
            .report
            .cases
            .iter()
            .find(|it| Some(&it.id) == ids.first());
        let others = ids.get(1..).unwrap_or_default();
        let count = match entry.standing {
            Standing::Worse | Standing::Accepted => others.len(),
            _ => others.len().min(NAMED_CASES_MAX),
        };
        let mut named = Vec::from_iter(others.iter().take(count).cloned());
        named.extend(
            (count < others.len())
                .then(|| format!("and {}", counted(others.len() - count, "more case"))),
        );
        let facts = [
            first.map(|it| ("case", format!("{}: {}", it.id, it.title))),
            (!named.is_empty()).then(|| ("also in", named.join(", "))),
        ];
        let facts = facts.into_iter().flatten();
        entry
            .facts
            .splice(..0, facts.map(|(label, text)| (label.to_owned(), text)));
        entry.repeat = entry.repeat.or(first.map(|it| it.repeat.clone()));
        Entry {
            cases: ids,
            ..entry
        }
    }
}

/// Adds the entries, the changed rows, and the `incidents` and the `evidence` about the change to `comparison`. `reports` are those of the baseline and of the change, and `command`
/// repeats the whole run. In the report that is returned, only the cases of failing entries are unexpected or unsettled.
pub fn conclude(
    suspects: &CaseSuspects<'_>,
    corpus: &Corpus,
    [of_baseline, report]: [Judged; 2],
    command: &str,
    incidents: Incidents,
    comparison: &mut Comparison,
    evidence: impl FnOnce(&Judged) -> Evidence,
) -> (Judged, Outcome) {
    let sources = Sources {
        suspects,
        corpus,
        report: &report,
        of_baseline: &of_baseline,
    };
    let mut entries = sources.defects(command);
    entries.extend(sources.gaps(command));
    entries.sort_by_key(|it| it.standing);
    let mut standings = BTreeMap::new();
    for entry in entries {
        let standing = match entry.standing {
            Standing::Worse => CaseStanding::Unexpected,
            Standing::Undecided => CaseStanding::Unsettled,
            _ => CaseStanding::Expected,
        };
        for id in &entry.cases {
            standings.entry(id.clone()).or_insert(standing);
        }
        comparison.entries.push(entry);
    }
    comparison.changed_rows = changed_rows(corpus, [&of_baseline, &report]);
    // The row of the live table counts the rejections of recovery cases only, so it could call a table right that has got worse.
    let mut worse = suspects
        .sightings()
        .into_iter()
        .filter(|it| it.standing == Standing::Worse);
    if worse.any(|it| {
        it.difference
            .defects
            .iter()
            .any(|it| it.finding.is_wrong_rejection())
    }) {
        comparison
            .changed_rows
            .retain(|it| it.path != super::paths::LIVE_TABLE);
    }
    let report = report.edited(|view| {
        for case in &mut view.cases {
            if suspects.rules.accepted.contains(&case.id) {
                case.expected = Some("--accept".to_owned());
            }
            case.standing = *standings.get(&case.id).unwrap_or(&CaseStanding::Expected);
        }
    });
    let mut evidence = evidence(&report);
    evidence.add_incidents(incidents);
    *comparison = std::mem::take(comparison).resting_on(evidence);
    let mut outcome = Outcome::decided(comparison.whole_evidence(), "");
    outcome.text = comparison.conclusion();
    (report, outcome)
}

fn changed_rows(corpus: &Corpus, reports: [&Judged; 2]) -> Vec<ChangedRow> {
    let [before, now] = reports.map(|it| Row::of_judged(corpus, it));
    let cells = before.cells().iter().zip(now.cells());
    let rows = cells
        .filter(|(before, now)| now.differs_from(before))
        .map(|(before, now)| ChangedRow {
            path: now.name.to_owned(),
            baseline: before.in_words(),
            change: now.in_words(),
        });
    rows.filter(|it| it.baseline != it.change).collect()
}

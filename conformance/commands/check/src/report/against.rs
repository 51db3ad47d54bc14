//! Turns the runs of a baseline and a changed build (the *change*) into the entries of a [`Comparison`].
//!
//! A *sighting* is one check in which the builds differ. An *entry* groups the sightings with one cause, and its
//! *standing* says whether the change is worse, better or undecided there.

mod defects;
mod gaps;
mod promises;
mod sides;

pub(crate) use defects::{is_harmful, name_of_cause};

use std::collections::BTreeMap;

use lookback_case_format::corpus::Corpus;
use lookback_command::counted;
use lookback_engine::baseline::{LossRecords, RunPair, Sighting, Suspects};
use lookback_gate::baseline::{BaselineStanding, ChangedRow, Comparison, Entry};
use lookback_gate::evidence::Evidence;
use lookback_judge::baseline::CheckedRun;
use lookback_reporting::incidents::Incidents;
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::Standing as CaseStanding;

use super::paths::{LIVE_TABLE, PathsRow};
use super::{Outcome, Report};

pub type CaseSuspects<'a> = Suspects<'a, CheckedRun>;
pub type CaseSighting<'a> = Sighting<'a, CheckedRun>;

/// How many further cases an entry names, unless it fails the gate.
const NAMED_CASES_MAX: usize = 5;

/// What the entries are made of.
struct Sources<'a> {
    suspects: &'a CaseSuspects<'a>,
    corpus: &'a Corpus,
    /// The report of the changed build.
    report: &'a Report,
}

impl Sources<'_> {
    /// Names the cases of an entry, and gives it the command that repeats the first.
    fn listed(&self, mut entry: Entry, ids: Vec<String>) -> Entry {
        let others = ids.get(1..).unwrap_or_default();
        let count = match entry.standing {
            BaselineStanding::Worse | BaselineStanding::Accepted => others.len(),
            _ => others.len().min(NAMED_CASES_MAX),
        };
        let mut named = Vec::from_iter(others.iter().take(count).cloned());
        if let more @ 1.. = others.len() - count {
            named.push(format!("and {}", counted(more, "more case")));
        }
        if !named.is_empty() {
            entry.facts.insert(0, ("also in".to_owned(), named.join(", ")));
        }
        let mut cases = self.report.cases.iter();
        if let Some(first) = cases.find(|it| Some(&it.id) == ids.first()) {
            let case = format!("{}: {}", first.id, first.title);
            entry.facts.insert(0, ("case".to_owned(), case));
            entry.repeat.get_or_insert_with(|| first.repeat.clone());
        }
        entry.cases = ids;
        entry
    }
}

/// What has gone wrong with the builds beyond their results.
pub struct Troubles<'a> {
    /// The crashes and other incidents of the changed build.
    pub incidents: Incidents,
    pub losses: LossRecords<'a>,
}

/// Adds the entries, the changed rows, the `troubles` and the `evidence` about the change to `comparison`. `reports`
/// are those of the baseline and of the change, and `command` repeats the whole run. In the report that is returned,
/// only the cases of failing entries are unexpected or unsettled.
pub fn conclude(
    suspects: &CaseSuspects<'_>,
    corpus: &Corpus,
    [of_baseline, mut report]: [Report; 2],
    command: &str,
    troubles: Troubles<'_>,
    comparison: &mut Comparison,
    evidence: impl FnOnce(&Report) -> Evidence,
) -> (Report, Outcome) {
    let of_change = with_repetitions(report.clone(), suspects, |it| &it.change);
    let sources = Sources { suspects, corpus, report: &report };
    let mut entries = sources.defects(command);
    entries.extend(sources.gaps(command, &of_change));
    let listed_count = entries.len();
    let losses = suspects.conclude_losses(troubles.losses, &mut entries);
    for entry in entries.split_off(listed_count) {
        let ids = entry.cases.clone();
        entries.push(sources.listed(entry, ids));
    }
    let is_accepted = |id: &str| suspects.rules.accepted.contains(id);
    entries.extend(promises::unexplained([&of_baseline, &report], &entries, is_accepted));
    comparison.promises = promises::rows([&of_baseline, &report], &entries);
    entries.sort_by_key(|it| it.standing);
    let mut standings = BTreeMap::new();
    for entry in entries {
        let standing = match entry.standing {
            BaselineStanding::Worse => CaseStanding::Unexpected,
            BaselineStanding::Undecided => CaseStanding::Unsettled,
            _ => CaseStanding::Expected,
        };
        for id in &entry.cases {
            standings.entry(id.clone()).or_insert(standing);
        }
        comparison.entries.push(entry);
    }
    let of_baseline = with_repetitions(of_baseline, suspects, |it| &it.baseline);
    comparison.changed_rows = changed_rows(corpus, [&of_baseline, &of_change]);
    // The row of the live table counts the rejections of recovery cases only, so it could call a table right that has
    // got worse.
    if suspects.sightings().iter().any(is_new_rejection) {
        comparison.changed_rows.retain(|it| it.path != LIVE_TABLE);
    }
    for case in &mut report.cases {
        if suspects.rules.accepted.contains(&case.id) {
            case.expected = Some("--accept".to_owned());
        }
        case.standing = *standings.get(&case.id).unwrap_or(&CaseStanding::Expected);
    }
    let mut evidence = evidence(&with_repetitions(report.clone(), suspects, |it| &it.change));
    evidence.add_incidents(troubles.incidents);
    evidence.add_losses(&losses);
    report.losses = losses;
    *comparison = std::mem::take(comparison).resting_on(evidence);
    let mut outcome = Outcome::decided(comparison.whole_evidence(), "");
    outcome.text = comparison.conclusion();
    (report, outcome)
}

/// The report of one `build`, in which a case that a crash or a time-out has ended before any wrong item is replaced by
/// a complete repetition, if there is one.
fn with_repetitions(
    mut report: Report,
    suspects: &CaseSuspects<'_>,
    build: fn(&RunPair<CheckedRun>) -> &CheckedRun,
) -> Report {
    for case in &mut report.cases {
        let was_cut_off = case.ending().0 == Verdict::Indeterminate && !case.has_wrong_items();
        let mut runs = suspects.pairs_of(&case.id).iter().map(|it| &build(it).run);
        if was_cut_off && let Some(complete) = runs.find(|it| it.check_log.calls.is_complete) {
            **case = complete.clone();
        }
    }
    report
}

fn is_new_rejection(sighting: &CaseSighting<'_>) -> bool {
    let mut defects = sighting.difference.defects.iter();
    sighting.standing == BaselineStanding::Worse && defects.any(|it| it.finding.is_wrong_rejection())
}

fn changed_rows(corpus: &Corpus, reports: [&Report; 2]) -> Vec<ChangedRow> {
    let [before, now] = reports.map(|it| PathsRow::of_judged(corpus, it));
    let cells = before.cells.iter().zip(&now.cells);
    let rows = cells.filter(|(before, now)| now.differs_from(before)).map(|(before, now)| ChangedRow {
        path: now.name.to_owned(),
        baseline: before.in_words_of_build(),
        change: now.in_words_of_build(),
    });
    rows.filter(|it| it.baseline != it.change).collect()
}

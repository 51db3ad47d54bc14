//! Updates the promises that no case has broken with the results of the generated *histories*: random programs of
//! writes and recoveries. [`rates`] does the same for the generated rate programs.
//!
//! | the programs | the promise is |
//! | --- | --- |
//! | have found [damage] on its path | broken |
//! | have met a time-out before one of its recoveries, or wrong items that may be the path's | not judged |
//! | were stopped by other defects before half of its recoveries | not judged |
//! | have no recovery on its path | not judged, which gives status 0 |

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::program::GENERATED;
use lookback_case_format::recovery_paths;
use lookback_client::Operation::DeleteTable;
use lookback_findings::finding::{Blamed, Finding, RecoveryPath, Verdict};
use lookback_findings::{failure_report, words};

use super::shrunk::{self, Shrunk};
use super::{Answer, PromiseRow, breach, other_defect, rates};
use crate::check::Promise;
use crate::check::promises::generated::Generated;
use crate::check::promises::{damage, search};
use crate::report::{CaseReport, Report};

/// A generated program that has run.
#[derive(Clone, Copy)]
struct Ran<'a> {
    case: &'a Case,
    run: &'a CaseReport,
}

/// The restores or the exports of one history on one path.
struct Recoveries<'a> {
    history: Ran<'a>,
    /// Its number among the histories of the seed.
    number: u64,
    path: RecoveryPath,
    planned_count: usize,
    made_count: usize,
}

pub fn add(rows: &mut [PromiseRow], corpus: &Corpus, report: &Report, shrunk: &[Shrunk]) {
    let mut programs = Vec::new();
    for run in report.cases.iter().filter(|it| it.id.starts_with(GENERATED)) {
        let case = corpus.cases.iter().find(|it| it.id == run.id);
        programs.extend(case.map(|case| Ran { case, run }));
    }
    let mut of_rates = Vec::new();
    programs.retain(|&Ran { case, run }| match Generated::of_id(&case.id) {
        Some(Generated::Rates(plan)) => {
            of_rates.push((plan.kind, case, run));
            false
        }
        _ => true,
    });
    of_rates.sort_by_key(|it| it.0);
    for (row, promise) in rows.iter_mut().zip(Promise::all()) {
        if promise.path.is_none() && row.is_open() {
            rates::add(row, &of_rates);
        }
    }
    add_damage(rows, &programs, shrunk);
    let all = Vec::from_iter(programs.iter().copied().flat_map(Recoveries::of));
    for (row, promise) in rows.iter_mut().zip(Promise::all()) {
        if let Some(path) = promise.path.filter(|_| row.is_open() && !row.is_inconclusive()) {
            add_gaps(row, &furthest(path, &all), &programs);
        }
    }
}

/// Breaks each open row for which there is damage. The earliest step decides, because its failure is the cheapest to
/// shrink.
fn add_damage(rows: &mut [PromiseRow], programs: &[Ran<'_>], shrunk: &[Shrunk]) {
    let mut all = Vec::new();
    for program in programs {
        for (path, finding) in damage::of(program.case, program.run) {
            all.push((*program, path, finding));
        }
    }
    all.sort_by_key(|(_, _, finding)| finding.step.index);
    // A promise comes after the one that it rests on, so that row is known by then.
    for (position, promise) in Promise::all().iter().enumerate() {
        let base = rows.iter().find(|it| Some(it.id) == promise.rests_on.as_deref());
        let known = base.and_then(|it| it.breach.clone());
        let is_own = |(program, path, finding): &&(Ran<'_>, RecoveryPath, &Finding)| {
            let shrunk = shrunk::of(shrunk, &program.case.id, finding);
            is_breach_of(promise, *path, finding, shrunk, known.as_deref())
        };
        let row = rows.get_mut(position).filter(|it| it.is_open());
        if let Some((row, (program, _, finding))) = row.zip(all.iter().find(is_own)) {
            let how = breach::reason(promise, None, program.case, finding);
            row.overrule(Answer::Broken, how.words, Some(&program.case.id));
            row.breach = Some(how.finding);
            row.is_vague = true;
        }
    }
}

/// Whether damage on a path breaks this promise. `known` is the breach of the promise that it rests on.
fn is_breach_of(
    promise: &Promise,
    path: RecoveryPath,
    finding: &Finding,
    shrunk: Option<&Shrunk>,
    known: Option<&Finding>,
) -> bool {
    if breach::is_of_restore_limit(finding) {
        return promise.path.is_none();
    }
    let path = match path {
        RecoveryPath::Incremental => RecoveryPath::Export,
        path => path,
    };
    if promise.path != Some(path) || path != RecoveryPath::Backup {
        return promise.path == Some(path);
    }
    // Two promises are about backups. A failure that needs a table's deletion breaks the one about survival.
    let is_about_survival = promise.rests_on.is_some();
    if let Some(needs_deletion) = shrunk.and_then(Shrunk::needs_deletion) {
        return needs_deletion == is_about_survival;
    }
    let follows_deletion = failure_report::events(finding).iter().any(|it| it.operation == DeleteTable.name());
    let is_known = known.is_some_and(|it| breach::are_alike(it, finding));
    follows_deletion == is_about_survival && !is_known
}

/// For a path without damage: notes in its row what the programs have not been able to judge.
fn add_gaps(row: &mut PromiseRow, all: &[&Recoveries<'_>], programs: &[Ran<'_>]) {
    if let Some((program, why)) = all.iter().find_map(|it| Some((it.history, it.why_inconclusive()?))) {
        return row.overrule(Answer::NotJudged, why, Some(&program.case.id));
    }
    let planned_count: usize = all.iter().map(|it| it.planned_count).sum();
    let made_count: usize = all.iter().map(|it| it.made_count).sum();
    let stopped = all.iter().find(|it| it.made_count < it.planned_count);
    match stopped.map(|it| it.history) {
        Some(Ran { case, run }) if 2 * made_count < planned_count => {
            let why = other_defect(run, &run.findings());
            row.overrule(Answer::NotJudged, why, Some(&case.id));
        }
        _ if row.answer != Answer::Kept && row.shown.is_none() => {}
        _ if planned_count == 0 => row.overrule_as_untried(),
        _ => {
            row.left_out.extend(left_out_features(programs));
            row.seen.extend(programs.iter().filter_map(harmful_defect));
        }
    }
}

/// The recoveries of each history on a path. If a history was generated again, its run with the most recoveries counts.
fn furthest<'r, 'a>(path: RecoveryPath, all: &'r [Recoveries<'a>]) -> Vec<&'r Recoveries<'a>> {
    let mut by_number = BTreeMap::new();
    for recoveries in all.iter().filter(|it| it.path == path) {
        let best = by_number.entry(recoveries.number).or_insert(recoveries);
        if best.made_count < recoveries.made_count {
            *best = recoveries;
        }
    }
    by_number.into_values().collect()
}

impl<'a> Recoveries<'a> {
    /// The recoveries of a program on each path that it uses. Empty unless the program is a history.
    fn of(history: Ran<'a>) -> Vec<Self> {
        let Ran { case, run } = history;
        let Some(Generated::History(plan)) = Generated::of_id(&case.id) else {
            return Vec::new();
        };
        let mut by_path = BTreeMap::new();
        for (index, step) in case.steps.iter().enumerate() {
            let Some(path) = recovery_paths::started_by(case, step) else {
                continue;
            };
            let counted = by_path.entry(path).or_insert(Self {
                history,
                number: plan.number,
                path,
                planned_count: 0,
                made_count: 0,
            });
            let is_made = run.verdict == Verdict::Pass || run.check_log.has_passed(&format!("steps/{index}"));
            counted.planned_count += 1;
            counted.made_count += usize::from(is_made);
        }
        by_path.into_values().collect()
    }

    /// Why the history cannot rule out a defect of the path: it has no verdict, or unexplained wrong items.
    fn why_inconclusive(&self) -> Option<String> {
        let Ran { case, run } = self.history;
        let (verdict, reason) = run.ending();
        let has_no_verdict = matches!(verdict, Verdict::Indeterminate | Verdict::Pending);
        if has_no_verdict && self.made_count < self.planned_count {
            return Some(words::plain_names(&reason));
        }
        let is_unjudged = |it: &&Finding| it.blamed == Blamed::Unjudged && it.shows_wrong_items();
        let mut unjudged = run.findings().into_iter().filter(is_unjudged);
        let of_path = unjudged.find(|it| recovery_paths::of_comparison(case, &it.step) == Some(self.path));
        of_path.map(words::cause)
    }
}

/// The features that the histories do without, because their probes have not passed.
fn left_out_features(programs: &[Ran<'_>]) -> Option<String> {
    let mut names = Vec::new();
    for Ran { case, run } in programs {
        if let Some(Generated::Probe(feature) | Generated::QuickProbe(feature)) = Generated::of_id(&case.id)
            && !search::works(feature, run)
        {
            names.push(feature.name());
        }
    }
    (!names.is_empty()).then(|| format!("histories with {}", names.join(", ")))
}

/// A defect outside the promises that has spoilt items, or has stopped a program.
fn harmful_defect(program: &Ran<'_>) -> Option<String> {
    let Ran { case, run } = *program;
    let findings = run.findings();
    let has_wrong_items = findings.iter().any(|it| it.shows_wrong_items());
    let is_stopped = run.failure.is_some() && !run.check_log.calls.is_complete;
    let is_of_no_promise = damage::of(case, run).is_empty();
    ((has_wrong_items || is_stopped) && is_of_no_promise)
        .then(|| format!("{} (--case {})", other_defect(run, &findings), case.id))
}

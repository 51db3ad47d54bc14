//! Records whether a run has judged each recovery path that it was asked to test, so that it cannot pass without that.

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_findings::finding::{RecoveryPath, Verdict};
use lookback_findings::verdict::coverage::{of_crash, of_ending};
use lookback_gate::evidence::{Coverage, EXPECTATIONS, Evidence};
use lookback_stored_files::expectations::Standing;

use super::shows::{CaseEnding, Shows, of_path};
use super::{column_of, shares};
use crate::report::{CaseReport, Report};

/// Adds every path to `evidence`. `narrowed_by` is what has left out a path of which no case has run.
pub fn add_paths(evidence: &mut Evidence, corpus: &Corpus, report: &Report, narrowed_by: &str) {
    let runs = BTreeMap::from_iter(report.cases.iter().map(|it| (&it.id, it)));
    let cases = corpus.cases.iter();
    let cases = cases.filter_map(|it| Some((it, *runs.get(&it.id)?, column_of(it)?)));
    let cases = Vec::from_iter(cases);
    for path in RecoveryPath::ALL {
        let own = cases.iter().filter(|(case, _, column)| *column == Some(path) || shares(case, Some(path)));
        let best = own.map(|(case, run, _)| of_case(corpus, case, run, path));
        let coverage = best.min().unwrap_or(Coverage::left_out(narrowed_by));
        evidence.add(path.subject().name, coverage);
    }
}

/// Adds what `--path` asks for: recovered items that were compared. Neither a missing feature nor a known defect
/// excuses their absence.
pub fn add_compared_items(evidence: &mut Evidence, corpus: &Corpus, report: &Report, path: RecoveryPath) {
    let runs = BTreeMap::from_iter(report.cases.iter().map(|it| (&it.id, it)));
    let was_compared = corpus.cases.iter().any(|case| {
        let is_own = column_of(case).is_some_and(|it| it == Some(path) || shares(case, Some(path)));
        let run = runs.get(&case.id).filter(|_| is_own);
        run.is_some_and(|it| matches!(shows(corpus, case, it, path), Shows::RightData | Shows::WrongData))
    });
    let is_said = evidence.missing().any(|[subject, ..]| subject == path.subject().name);
    if !was_compared && !is_said {
        let remedy = format!("`lookback cases --path {}` lists what the path needs", path.name());
        let coverage = Coverage::missing("no recovered items were compared", remedy);
        evidence.add(path.subject().name, coverage);
    }
}

fn shows(corpus: &Corpus, case: &Case, run: &CaseReport, path: RecoveryPath) -> Shows {
    of_path(corpus, case, Some(path), &CaseEnding::of_run(run))
}

fn of_case(corpus: &Corpus, case: &Case, run: &CaseReport, path: RecoveryPath) -> Coverage {
    if let Shows::RightData | Shows::WrongData | Shows::NoData = shows(corpus, case, run, path) {
        return Coverage::Judged;
    }
    let coverage = match run.ending() {
        (Verdict::Pending, _) => Coverage::left_out("--resume, until a later run"),
        (Verdict::Fail, _) if run.standing == Standing::Weak => Coverage::left_out("weak evidence (--strict)"),
        (Verdict::Fail, _) => Coverage::missing(
            format!("another defect keeps its items from being compared, as in {}", run.id),
            "fix that",
        ),
        // Unlike the cases that exist to judge a path, others may need a state that a correct service never has.
        (verdict, why)
            if !case.kind().is_data_case() && (verdict == Verdict::Unspecified || why.kind.is_state_not_reached()) =>
        {
            Coverage::left_out("the preconditions of its cases")
        }
        (verdict, why) => of_crash(run).unwrap_or_else(|| of_ending(path, verdict, &why)),
    };
    match coverage.is_missing() && run.expected.is_some() {
        true => Coverage::left_out(EXPECTATIONS),
        false => coverage,
    }
}

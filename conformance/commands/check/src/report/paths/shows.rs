//! Classifies one case's result for the table of recovery paths. For example, if a restored table lacks an item that
//! the *live table* (its source) had, the path shows wrong data. If the source lacked the item too, the live table
//! does.

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::recovery_paths;
use lookback_client::Operation::{CreateTable, UpdateTable, UpdateTimeToLive};
use lookback_findings::finding::{Blamed, Kind, RecoveryPath, StepId, StepKind, Tier, Verdict};
use lookback_findings::verdict::reason::ReasonKind;
use lookback_judge::blame::strength::CaseEvidence;
use lookback_runner::run::CaseResult;
use lookback_stored_files::expectations::KnownDifferences;
use lookback_stored_files::expectations::known::KnownFinding;

/// What one case shows about the data of the live table, or of its recovery path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Shows {
    RightData,
    WrongData,
    /// A kind of wrong data: the path has returned no items at all, such as a SYSTEM backup that does not exist.
    NoData,
    /// The live table has rejected a valid write or read, or accepted a write that has to fail.
    WrongResponse,
    NotOffered,
    /// Items were wrong, and no source scan says whose fault that is.
    Unjudged,
    /// The items were not compared, or their differences rest on weak evidence or belong to another path.
    NotCompared,
    /// The case was skipped, needed something that the test setup lacks (such as a movable clock or S3), never reached
    /// the state under test, or could not fill its live table.
    NotRun,
}

/// How a case has ended.
pub(super) struct CaseEnding {
    pub verdict: Verdict,
    pub reason_kind: ReasonKind,
    pub differences: Option<KnownDifferences>,
    /// False for a result of an early release, which does not reliably say if a path other than the case's is at fault.
    pub has_evidence_of_blame: bool,
}

impl CaseEnding {
    pub fn of_run(run: &CaseResult) -> Self {
        Self {
            verdict: run.verdict,
            reason_kind: run.reason_kind(),
            differences: run.failure.as_ref().map(KnownDifferences::of),
            has_evidence_of_blame: true,
        }
    }

    /// Whether a defect or a time-out has kept the case from comparing items.
    pub fn is_early(&self) -> bool {
        let mut entries = entries(self).into_iter().flatten();
        self.verdict == Verdict::Indeterminate || entries.any(|it| it.kind == Kind::NotCompared)
    }
}

/// What a case shows if it has no recorded differences.
fn without_differences(ending: &CaseEnding) -> Shows {
    match (ending.verdict, ending.reason_kind) {
        (Verdict::Pass, _) => Shows::RightData,
        (Verdict::Unsupported, ReasonKind::Missing(_)) => Shows::NotRun,
        (Verdict::Unsupported, kind) if kind.is_state_not_reached() => Shows::NotRun,
        (Verdict::Unsupported, _) => Shows::NotOffered,
        _ => Shows::NotCompared,
    }
}

fn entries(ending: &CaseEnding) -> Option<Vec<&KnownFinding>> {
    let differences = ending.differences.as_ref().filter(|_| ending.verdict == Verdict::Fail);
    differences.map(|it| it.entries().collect())
}

/// Whether a step writes or reads items, or sets up a table.
fn is_of_table(step: &StepId) -> bool {
    match &step.kind {
        StepKind::Call(operation) => operation.is_about_items() || operation.writes_items(),
        kind => matches!(kind, StepKind::GeneratedWrites | StepKind::Preparation),
    }
}

/// What one of the `entries` of a case shows to be wrong with the live table, if anything.
pub(super) fn live_defect(
    corpus: &Corpus,
    case: &Case,
    entries: &[&KnownFinding],
    entry: &KnownFinding,
) -> Option<Shows> {
    let losses = entries.iter().filter(|it| it.tier == Some(Tier::Data) && it.recovery_path().is_some());
    let first_loss = losses.filter_map(|it| it.step.index).min();
    // A write may rightly get another response once a path has lost or changed its item.
    let follows_a_loss = first_loss.is_some() && entry.step.index > first_loss;
    // The same holds for a copy that lacks an index. Its source has had each kind of generated write before.
    let writes_to_a_copy = entry.step.kind == StepKind::GeneratedWrites
        && (entry.step.index).is_some_and(|it| recovery_paths::last_started(case.program(), it).is_some());
    let is_own = entry.blamed == Blamed::Step && !follows_a_loss && !corpus.strength(case).is_weak();
    if writes_to_a_copy || !(is_own || entry.blamed.is_live_table()) {
        return None;
    }
    let has_stopped_case = matches!(entry.step.operation(), CreateTable | UpdateTable | UpdateTimeToLive)
        && (entries.iter()).any(|it| it.tier.is_none() && it.blamed.is_live_table());
    let is_rejection = entry.blamed.is_live_table()
        || entry.step.kind == StepKind::Preparation
        || (!recovery_paths::all_of(case).is_empty()
            && (is_of_table(&entry.step) || has_stopped_case)
            && entry.is_wrong_status_or_error());
    match entry.tier? {
        Tier::Data if entry.is_failed_read || entry.blamed == Blamed::MisansweredWrite => Some(Shows::WrongResponse),
        Tier::Data => Some(Shows::WrongData),
        Tier::Behaviour if is_rejection => Some(Shows::WrongResponse),
        _ => None,
    }
}

pub(super) fn of_live_table(corpus: &Corpus, case: &Case, ending: &CaseEnding) -> Shows {
    let Some(entries) = entries(ending) else {
        return without_differences(ending);
    };
    let defects = entries.iter().filter_map(|it| live_defect(corpus, case, &entries, it));
    // Items that a path has lost, or that were not compared, say nothing about the live table.
    let is_compared = entries.iter().all(|it| it.tier > Some(Tier::Data));
    defects.min().unwrap_or(match is_compared {
        true => Shows::RightData,
        false => Shows::NotCompared,
    })
}

pub(super) fn of_path(corpus: &Corpus, case: &Case, column: Option<RecoveryPath>, ending: &CaseEnding) -> Shows {
    let Some(entries) = entries(ending) else {
        return without_differences(ending);
    };
    let data = entries.iter().filter(|it| it.tier == Some(Tier::Data));
    let mut of_paths = data.filter(|it| it.recovery_path().is_some());
    // A case of one path may use another one to fill its table, or to read it.
    let own = of_paths.clone().filter(|it| column.is_none() || it.recovery_path() == column);
    let own = Vec::from_iter(own);
    let evidence = CaseEvidence::of(corpus, case);
    let is_strong = |it: &KnownFinding| !evidence.case_strength.is_weak() || evidence.stronger_clause(it).is_some();
    // Wrong items of unknown origin leave only the path by which they came unjudged.
    let unjudged = entries.iter().filter(|it| it.blamed == Blamed::Unjudged);
    let unjudged = Vec::from_iter(unjudged.map(|it| recovery_paths::of_comparison(case, &it.step)));
    let uncompared = Vec::from_iter(entries.iter().filter(|it| it.kind == Kind::NotCompared));
    if own.iter().any(|it| is_strong(it)) {
        let has_no_items = own.iter().all(|it| it.kind == Kind::NotReturned);
        return if has_no_items { Shows::NoData } else { Shows::WrongData };
    }
    let may_be_own = |it: &Option<RecoveryPath>| it.is_none() || column.is_none() || *it == column;
    if unjudged.iter().any(may_be_own) {
        return Shows::Unjudged;
    }
    let has_other_loss = of_paths.next().is_some() || !unjudged.is_empty();
    let has_crashed = entries.iter().any(|it| matches!(it.step.kind, StepKind::Crash(_)));
    let is_unsupported = |it: &&KnownFinding| it.kind == Kind::EarlyEnd(Verdict::Unsupported);
    if has_other_loss && own.is_empty() && uncompared.is_empty() {
        // Everything was compared and only another path has lost items, so the case speaks neither for nor against this
        // one.
        Shows::NotRun
    } else if has_other_loss || has_crashed {
        // A crash takes the place of all other findings.
        Shows::NotCompared
    } else if uncompared.is_empty() {
        Shows::RightData
    } else if entries.iter().any(is_unsupported) {
        Shows::NotOffered
    } else if uncompared.iter().all(|it| it.blamed.is_live_table()) {
        Shows::NotRun
    } else {
        Shows::NotCompared
    }
}

/// What a case of another column shows against a path. Only problems count: right data needs the path's own cases.
pub(super) fn against_path(corpus: &Corpus, case: &Case, path: RecoveryPath, ending: &CaseEnding) -> Option<Shows> {
    let is_about_path = |it: &&KnownFinding| match it.blamed {
        Blamed::Unjudged => recovery_paths::of_comparison(case, &it.step) == Some(path),
        blamed => blamed == Blamed::Path(path) && it.tier == Some(Tier::Data),
    };
    let is_about_path = ending.has_evidence_of_blame && entries(ending)?.iter().any(is_about_path);
    let shows = is_about_path.then(|| of_path(corpus, case, Some(path), ending));
    shows.filter(|it| matches!(it, Shows::WrongData | Shows::Unjudged))
}

#[cfg(test)]
mod tests {
    use lookback_findings::finding::{Finding, Got, Place, Wanted};

    use super::*;

    #[test]
    fn a_restore_that_crashes_the_service_shows_no_right_data() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        let case = corpus.cases.iter().find(|it| it.id == "data-pitr/story-short");
        let operation = "RestoreTableToPointInTime";
        let step =
            StepId { kind: StepKind::Crash(operation.to_owned()), ..StepId::of_any_call("crash", operation.into()) };
        let crash = Finding::new(Place::Status, Wanted::words("a response"), Got::NoResponse { has_crashed: true });
        let findings = lookback_findings::finding::Findings(vec![crash]).in_step(&step);
        let mut run = CaseResult::new("", Verdict::Fail, None);
        run.failure = Some(findings);
        let ending = CaseEnding::of_run(&run);
        let shows = of_path(corpus, case.unwrap(), Some(RecoveryPath::PointInTime), &ending);
        assert_eq!(shows, Shows::NotCompared);
    }
}

//! What the ending of one case shows about the live table and about its path.

use crate::blame::strength::CaseEvidence;
use crate::case::Case;
use crate::corpus::Corpus;
use crate::expectations::KnownDifferences;
use crate::expectations::known::Entry;
use crate::finding::{Blamed, Finding, Findings, Kind, RecoveryPath, StepKind, Tier, Verdict};
use crate::verdict::reason::ReasonKind;

/// What one case shows about the data of the live table, or of its recovery path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shows {
    RightData,
    WrongData,
    /// A kind of wrong data: the path has returned no items at all, such as a SYSTEM backup that does not exist.
    NoData,
    /// The live table has rejected a valid write or read, or accepted a write that has to fail.
    WrongResponse,
    NotOffered,
    /// The items were not compared, or their differences rest on weak evidence or belong to another path.
    NotCompared,
    /// The case was skipped, needed something that the test setup lacks (such as a movable clock or S3), never reached the
    /// state under test, or could not fill its live table.
    NotRun,
}

/// How a case has ended.
pub(super) struct Ending<'a> {
    pub verdict: Verdict,
    pub reason: &'a str,
    pub differences: Option<KnownDifferences>,
    /// Whether every read that went wrong is known to have been rejected. A file of expectations does not say.
    pub has_only_rejections: bool,
}

impl<'a> Ending<'a> {
    pub fn of_run(verdict: Verdict, reason: &'a str, failure: Option<&Findings>) -> Self {
        Self {
            verdict,
            reason,
            differences: failure.map(KnownDifferences::of),
            has_only_rejections: !failure.is_some_and(Findings::has_wrong_items),
        }
    }
}

/// What a case shows unless it has failed in a known way.
fn without_differences(ending: &Ending<'_>) -> Shows {
    match (ending.verdict, ReasonKind::parse(ending.reason)) {
        (Verdict::Pass, _) => Shows::RightData,
        (Verdict::Unsupported, ReasonKind::Missing(_)) => Shows::NotRun,
        (Verdict::Unsupported, kind) if kind.is_state_not_reached() => Shows::NotRun,
        (Verdict::Unsupported, _) => Shows::NotOffered,
        _ => Shows::NotCompared,
    }
}

fn entries<'e>(ending: &'e Ending<'_>) -> Option<Vec<Entry<'e>>> {
    let differences = ending
        .differences
        .as_ref()
        .filter(|_| ending.verdict == Verdict::Fail);
    differences.map(|it| it.entries().collect())
}

pub(super) fn is_item_call(finding: &Finding) -> bool {
    match &finding.step.kind {
        StepKind::Call(operation) => ["Item", "Execute", "Scan", "Query"]
            .iter()
            .any(|it| operation.contains(it)),
        kind => *kind == StepKind::GeneratedWrites,
    }
}

pub(super) fn of_live_table(corpus: &Corpus, case: &Case, ending: &Ending<'_>) -> Shows {
    let Some(entries) = entries(ending) else {
        return without_differences(ending);
    };
    let is_strong = !corpus.strength(case).is_weak();
    let takes_a_path = !RecoveryPath::all_of(case).is_empty();
    let losses = entries
        .iter()
        .filter(|it| it.tier == Some(Tier::Data) && it.recovery_path().is_some());
    let first_loss = losses.filter_map(|it| it.outline().step.index).min();
    // A table that lacks a write which it has rejected has lost nothing.
    let is_rejected_write = |it: Finding| {
        it.step.kind == StepKind::Preparation
            || (is_item_call(&it) && it.is_wrong_status_or_error())
    };
    let is_explained = ending.has_only_rejections
        || (takes_a_path && entries.iter().map(Entry::outline).any(is_rejected_write));
    let has_stopped_case = entries
        .iter()
        .any(|it| it.tier.is_none() && it.outline().blamed == Blamed::LiveTable);
    let mut shows = Shows::RightData;
    for entry in entries {
        let finding = entry.outline();
        // A write may rightly get another response once a path has lost or changed its item.
        if finding.blamed == Blamed::Step && first_loss.is_some() && finding.step.index > first_loss
        {
            continue;
        }
        // The same holds for a copy that lacks an index. Its source has had each kind of generated write before.
        let follows_a_path = finding
            .step
            .index
            .and_then(|it| RecoveryPath::last_started(case, it))
            .is_some();
        if finding.step.kind == StepKind::GeneratedWrites && follows_a_path {
            continue;
        }
        let is_own =
            finding.blamed == Blamed::LiveTable || (finding.blamed == Blamed::Step && is_strong);
        let is_rejection = finding.blamed == Blamed::LiveTable
            || finding.step.kind == StepKind::Preparation
            || (takes_a_path
                && (is_item_call(&finding) || has_stopped_case)
                && finding.is_wrong_status_or_error());
        match entry.tier {
            Some(Tier::Data) if is_own && !entry.is_failed_read() && !is_explained => {
                return Shows::WrongData;
            }
            Some(Tier::Data) if is_own => shows = Shows::WrongResponse,
            Some(Tier::Behaviour) if is_own && is_rejection => shows = Shows::WrongResponse,
            // What a path has lost, or nobody has compared, says nothing about the live table.
            None | Some(Tier::Data) if shows == Shows::RightData => shows = Shows::NotCompared,
            _ => {}
        }
    }
    shows
}

pub(super) fn of_path(
    corpus: &Corpus,
    case: &Case,
    column: Option<RecoveryPath>,
    ending: &Ending<'_>,
) -> Shows {
    let Some(entries) = entries(ending) else {
        return without_differences(ending);
    };
    let data = entries.iter().filter(|it| it.tier == Some(Tier::Data));
    let of_paths = Vec::from_iter(
        data.map(Entry::outline)
            .filter(|it| it.recovery_path().is_some()),
    );
    // A case of one path may use another one to fill its table, or to read it.
    let own = of_paths
        .iter()
        .filter(|it| column.is_none() || it.recovery_path() == column);
    let evidence = CaseEvidence::of(corpus, case);
    let is_strong = |it: &Finding| {
        // A path guarantees the items of a table. Which indexes its copy has is for the case's own evidence to say.
        let is_about_table =
            it.kind != Kind::NotReturned && it.step.kind != StepKind::Items { reads_index: true };
        !evidence.case_strength.is_weak()
            || evidence
                .stronger_clause_for_wrong_data(it.recovery_path(), is_about_table)
                .is_some()
    };
    let gaps = entries
        .iter()
        .filter(|it| it.tier.is_none())
        .map(Entry::outline);
    let gaps = Vec::from_iter(gaps);
    let mut uncompared = gaps
        .iter()
        .filter(|it| it.kind == Kind::NotCompared)
        .peekable();
    if own.clone().any(is_strong) {
        match own.clone().all(|it| it.kind == Kind::NotReturned) {
            true => Shows::NoData,
            false => Shows::WrongData,
        }
    } else if !of_paths.is_empty() {
        // Where everything was compared and only another path has lost items, the case speaks neither for nor against this one.
        match own.count() == 0 && uncompared.peek().is_none() {
            true => Shows::NotRun,
            false => Shows::NotCompared,
        }
    } else if uncompared.peek().is_none() {
        Shows::RightData
    } else if gaps
        .iter()
        .any(|it| it.kind == Kind::EarlyEnd(Verdict::Unsupported))
    {
        Shows::NotOffered
    } else if uncompared.all(|it| it.blamed == Blamed::LiveTable) {
        Shows::NotRun
    } else {
        Shows::NotCompared
    }
}

//! The first stage of `Saver`: chooses which findings of a run are shrunk. Shrinking is slow, so only a few are, and
//! they should show different defects.
//!
//! Suppose that a run has found missing items in a backup, extra items in a backup, and a wrong error of UpdateItem,
//! and may shrink two findings. It takes the first and the third, because the second is probably the same defect as the
//! first.
//!
//! A finding's *cause* is the text that identifies its symptom. `Drafts` holds the cases that the search has already
//! saved.

use std::collections::BTreeSet;

use lookback_differential_items::results::CauseReport;
use lookback_findings::finding::RecoveryPath;
use lookback_reporting::failure_report::Severity;

use crate::judge::exploration::Exploration;
use crate::judge::recovery::FailureGroup;
use crate::report::failure_reports::report_of_cause;
use crate::save::{Drafts, SaveOptions};

/// A new finding that has no shrunk case yet.
#[derive(Clone, Copy)]
pub(super) enum UnshrunkFinding<'a> {
    /// A finding of a recovery program or of a saved case.
    Recovery(&'a FailureGroup),
    /// A difference of an item program from the reference model.
    Items(&'a CauseReport),
}

/// How important a candidate is. The smallest comes first. The fields are compared in this order, and `false` is less
/// than `true`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CandidateRank {
    /// The opposite of [`UnshrunkFinding::has_evidence`], so that candidates with evidence sort first.
    lacks_evidence: bool,
    /// Findings that need an injected fault sort first, because a user who asks for faults is looking for those.
    needs_no_fault: bool,
    severity: Severity,
}

impl UnshrunkFinding<'_> {
    /// The symptom by which the finding is known.
    pub fn cause(self) -> String {
        match self {
            Self::Recovery(finding) => finding.cause.clone(),
            Self::Items(report) => report.cause.to_string(),
        }
    }

    pub fn is_recovery(self) -> bool {
        matches!(self, Self::Recovery(_))
    }

    pub fn rank(self) -> CandidateRank {
        match self {
            Self::Recovery(finding) => CandidateRank {
                lacks_evidence: false,
                needs_no_fault: finding.fault.is_none(),
                severity: finding.severity(),
            },
            Self::Items(report) => CandidateRank {
                lacks_evidence: !report.has_evidence(),
                needs_no_fault: true,
                severity: report.cause.severity(),
            },
        }
    }

    /// Whether it makes the run fail. A difference of an item program does not if it is known, or lacks evidence.
    pub fn fails_run(self) -> bool {
        match self {
            Self::Recovery(_) => true,
            Self::Items(report) => report.is_new(),
        }
    }

    /// Whether a clause or a recorded AWS response shows that the service is wrong. This always holds for recovery
    /// programs, which assert only guaranteed behaviour.
    pub fn has_evidence(self) -> bool {
        match self {
            Self::Recovery(_) => true,
            Self::Items(report) => report.has_evidence(),
        }
    }
}

pub(super) struct SaveQueue<'a> {
    /// The candidates to shrink.
    pub selected: Vec<UnshrunkFinding<'a>>,
    pub others: Vec<UnshrunkFinding<'a>>,
}

impl<'a> SaveQueue<'a> {
    /// Selects up to `findings_max` candidates, in the order of their [`Priority`]. One difference of an item program
    /// may be selected on top of that limit; see [`selects_one_item_difference`].
    pub fn of(run: &'a Exploration, options: &SaveOptions, drafts: &Drafts) -> Self {
        let UnshrunkFindings { recovery, mut items } = UnshrunkFindings::of(run, drafts);
        let mut others = Vec::new();

        let mut beyond_limit = None;
        if selects_one_item_difference(options) {
            // This empties `items`, so that only recovery findings compete for the places within the limit.
            let mut differences = items.drain(..).map(UnshrunkFinding::Items);
            beyond_limit = differences.next();
            others.extend(differences);
        }

        let mut recovery = Split::by_kind(recovery);
        // One defect of a recovery often has several causes (see `DefectKey`), so by default only one of each kind is
        // shrunk, even if places stay free. The option is about those kinds only: repeats of item programs may always
        // take the places that are left.
        if !options.repeats_kinds {
            others.append(&mut recovery.repeats);
        }

        let mut selected = by_priority(recovery, Split::by_title(items));
        if selected.len() > options.findings_max {
            others.extend(selected.split_off(options.findings_max));
        }
        selected.extend(beyond_limit);
        Self { selected, others }
    }
}

/// Whether the top-ranked difference of the item programs is selected regardless of `findings_max`, and none of their
/// others. That is the default for a run that is set to stop at its first new difference. A number that the user has
/// given with `--shrink` applies to all.
fn selects_one_item_difference(options: &SaveOptions) -> bool {
    let is_set_to_stop_at_first = !options.keeps_going;
    // `Options` has no field for this, but the command sets `repeats_kinds` exactly if `--shrink` is given.
    let has_default_limit = !options.repeats_kinds;
    is_set_to_stop_at_first && has_default_limit
}

/// The order in which candidates get the places within the limit. The smallest comes first, and the fields are compared
/// from the top.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Priority {
    /// A candidate without evidence follows all that have some, even the repeats.
    lacks_evidence: bool,
    turn: VarietyTurn,
}

/// For variety, the first candidate of each group of similar ones precedes all repeats. The variants are in order of
/// priority.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum VarietyTurn {
    FirstOfGroup(CandidateRank),
    RecoveryRepeat,
    ItemRepeat,
}

/// All candidates in the order of their [`Priority`]. Equal ones keep the order in which they are passed, so recovery
/// findings win ties.
fn by_priority<'a>(recovery: Split<'a>, items: Split<'a>) -> Vec<UnshrunkFinding<'a>> {
    let mut queue: Vec<(Priority, UnshrunkFinding<'a>)> = Vec::new();
    let mut add = |candidate: UnshrunkFinding<'a>, turn: VarietyTurn| {
        let priority = Priority { lacks_evidence: !candidate.has_evidence(), turn };
        queue.push((priority, candidate));
    };
    for candidate in recovery.firsts.into_iter().chain(items.firsts) {
        add(candidate, VarietyTurn::FirstOfGroup(candidate.rank()));
    }
    for candidate in recovery.repeats {
        add(candidate, VarietyTurn::RecoveryRepeat);
    }
    for candidate in items.repeats {
        add(candidate, VarietyTurn::ItemRepeat);
    }
    queue.sort_by_key(|(priority, _)| *priority);
    queue.into_iter().map(|(_, candidate)| candidate).collect()
}

/// The new findings of a run that can be shrunk further, one for each cause. The order of each list decides which
/// candidate is the first of its group in a [`Split`].
struct UnshrunkFindings<'a> {
    /// In the order of the report.
    recovery: Vec<&'a FailureGroup>,
    /// In the order of their [`CandidateRank`].
    items: Vec<&'a CauseReport>,
}

impl<'a> UnshrunkFindings<'a> {
    fn of(run: &'a Exploration, drafts: &Drafts) -> Self {
        // The causes of the saved cases that are still worth shrinking.
        let unshrunk = drafts.unshrunk();
        let can_shrink = |cause: &str, has_program: bool| {
            if drafts.has_case_for(cause) { unshrunk.iter().any(|it| it == cause) } else { has_program }
        };
        let mut seen_causes = BTreeSet::new();

        let mut recovery = Vec::new();
        for finding in run.recovery.new_findings() {
            // Some findings have no failing program to shrink, such as a feature that the service no longer offers.
            let has_program = finding.failure.is_some();
            if can_shrink(&finding.cause, has_program) && seen_causes.insert(finding.cause.clone()) {
                recovery.push(finding);
            }
        }

        let mut items: Vec<&'a CauseReport> = Vec::new();
        let new_differences = run.items.new_causes();
        for report in new_differences.chain(run.items.without_evidence()) {
            let cause = report.cause.to_string();
            // An item program is generated again from its number.
            let has_program = true;
            if can_shrink(&cause, has_program) && seen_causes.insert(cause) {
                items.push(report);
            }
        }
        items.sort_by_key(|it| UnshrunkFinding::Items(it).rank());
        Self { recovery, items }
    }
}

/// A key that groups recovery findings which probably show the same defect.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum DefectKey<'a> {
    /// A way to recover items, such as a backup or an export. One defect of it often shows as missing, extra and
    /// changed items at once, and in each format.
    Path(RecoveryPath),
    /// For any other finding: what its cause is about. That is the text before the first colon, such as the name of an
    /// operation.
    Subject(&'a str),
}

/// Candidates, divided into the first of each group of similar ones and the rest.
#[derive(Default)]
struct Split<'a> {
    firsts: Vec<UnshrunkFinding<'a>>,
    repeats: Vec<UnshrunkFinding<'a>>,
}

impl<'a> Split<'a> {
    fn add(&mut self, candidate: UnshrunkFinding<'a>, is_first: bool) {
        if is_first {
            self.firsts.push(candidate);
        } else {
            self.repeats.push(candidate);
        }
    }

    /// Groups findings by their [`DefectKey`] and by the injected fault that they need.
    fn by_kind(findings: Vec<&'a FailureGroup>) -> Self {
        let mut split = Self::default();
        let mut seen = BTreeSet::new();
        for finding in findings {
            let fault = finding.fault.as_ref().map(|needed| needed.fault);
            let cause_without_fault = match &finding.fault {
                Some(needed) => &needed.cause_without_fault,
                None => &finding.cause,
            };
            let kind = match finding.path {
                Some(path) => DefectKey::Path(path),
                None => DefectKey::Subject(cause_without_fault.split(':').next().unwrap_or_default()),
            };
            let is_first = seen.insert((fault, kind));
            split.add(UnshrunkFinding::Recovery(finding), is_first);
        }
        split
    }

    /// Groups the differences of item programs by the title under which they are reported.
    fn by_title(reports: Vec<&'a CauseReport>) -> Self {
        let mut split = Self::default();
        let mut seen_titles = BTreeSet::new();
        for report in reports {
            let is_first = seen_titles.insert(report_of_cause(report).title);
            split.add(UnshrunkFinding::Items(report), is_first);
        }
        split
    }
}

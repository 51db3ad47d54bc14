//! The first stage of `Saver`: chooses which findings of a run are shrunk.
//!
//! - A *cause* is the symptom by which failures are grouped.
//! - A *path* is a way to recover items, such as a backup, a point-in-time restore or an export.
//! - *Evidence* is a clause (a rule of DynamoDB) or a recorded AWS response that shows the model to be right.
//! - *Twins* are two cases that seem to show the same defect. Only one of them gets a pytest file.

use std::collections::BTreeSet;

use lookback_cases::finding::RecoveryPath;
use lookback_gate::story::Severity;

use crate::judge::exploration::Exploration;
use crate::judge::items::results::CauseReport;
use crate::judge::recovery::Finding;
use crate::save::{Drafts, Options};

/// A new finding that has no shrunk case yet.
#[derive(Clone, Copy)]
pub(super) enum Candidate<'a> {
    /// A finding of a recovery program or of a saved case.
    Recovery(&'a Finding),
    Items(&'a CauseReport),
}

/// How important a candidate is. The smallest comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    lacks_evidence: bool,
    /// Findings that need an injected fault sort first, because a user who asks for faults is looking for those.
    needs_no_fault: bool,
    severity: Severity,
}

/// An estimate of how long a candidate takes to shrink. Within a rank the cheapest comes first, so that a long case cannot use up the
/// time for the others.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Cost {
    /// Such a candidate sorts last. The first of two twins gets the pytest file, which should not have to wait for the period of an
    /// incremental export.
    may_wait_long: bool,
    failing_step: usize,
}

impl Candidate<'_> {
    pub fn cause(self) -> String {
        match self {
            Self::Recovery(finding) => finding.cause.clone(),
            Self::Items(report) => report.cause.to_string(),
        }
    }

    pub fn is_recovery(self) -> bool {
        matches!(self, Self::Recovery(_))
    }

    pub fn rank(self) -> Rank {
        match self {
            Self::Recovery(finding) => Rank {
                lacks_evidence: false,
                needs_no_fault: finding.fault.is_none(),
                severity: finding.severity(),
            },
            Self::Items(report) => Rank {
                lacks_evidence: !report.has_evidence(),
                needs_no_fault: true,
                severity: report.cause.severity(),
            },
        }
    }

    pub fn cost(self) -> Cost {
        match self {
            Self::Recovery(finding) => {
                let step = finding.failure.as_ref().and_then(|it| it.0.step.index);
                Cost {
                    may_wait_long: finding.path == Some(RecoveryPath::Incremental),
                    failing_step: step.unwrap_or(usize::MAX),
                }
            }
            Self::Items(_) => Cost {
                may_wait_long: true,
                failing_step: usize::MAX,
            },
        }
    }

    pub fn fails_run(self) -> bool {
        match self {
            Self::Recovery(_) => true,
            Self::Items(report) => report.judged.is_none(),
        }
    }

    /// Whether a clause or a recorded AWS response shows that the service is wrong. This always holds for recovery programs, which
    /// assert only guaranteed behaviour.
    pub fn has_evidence(self) -> bool {
        match self {
            Self::Recovery(_) => true,
            Self::Items(report) => report.has_evidence(),
        }
    }
}

pub(super) struct Selection<'a> {
    /// The candidates to shrink.
    pub selected: Vec<Candidate<'a>>,
    pub others: Vec<Candidate<'a>>,
}

impl<'a> Selection<'a> {
    /// Selects up to `findings_max` candidates, and prefers those that differ from each other.
    pub fn of(run: &'a Exploration, options: &Options, drafts: &Drafts) -> Self {
        let (recovery, mut items) = candidates(run, drafts);
        let (first_of_kind, further_of_kind) = split_by_kind(recovery);
        items.sort_by_key(|it| Candidate::Items(it).rank());

        // If the run stops at its first new difference, the top difference of the item programs is saved regardless of
        // `findings_max`, and their other differences are not selected.
        let has_stopped = !(options.keeps_going || options.repeats_kinds);
        let mut stopping = None;
        let mut others = Vec::new();
        if has_stopped {
            let mut all = items.drain(..).map(Candidate::Items);
            stopping = all.next();
            others.extend(all);
        }
        let mut titles = BTreeSet::new();
        let (first_of_title, further_of_title): (Vec<_>, Vec<_>) = items
            .into_iter()
            .partition(|it| titles.insert(it.story().title));

        // For variety, the first finding of each kind or title comes before all repeats. The sorts are stable and keep that order.
        let mut selected: Vec<Candidate<'a>> =
            first_of_kind.into_iter().map(Candidate::Recovery).collect();
        selected.extend(first_of_title.into_iter().map(Candidate::Items));
        selected.sort_by_key(|it| it.rank());
        let further_of_kind = further_of_kind.into_iter().map(Candidate::Recovery);
        if options.repeats_kinds {
            selected.extend(further_of_kind);
        } else {
            others.extend(further_of_kind);
        }
        selected.extend(further_of_title.into_iter().map(Candidate::Items));
        selected.sort_by_key(|it| !it.has_evidence());

        others.extend(selected.split_off(options.findings_max.min(selected.len())));
        selected.extend(stopping);
        Self { selected, others }
    }
}

/// The new findings of recovery programs and of item programs that can be shrunk further, one for each cause.
fn candidates<'a>(
    run: &'a Exploration,
    drafts: &Drafts,
) -> (Vec<&'a Finding>, Vec<&'a CauseReport>) {
    let unshrunk = drafts.unshrunk();
    let mut seen_causes = BTreeSet::new();
    let mut is_candidate = |cause: String, has_program: bool| {
        let can_shrink = if drafts.has_case_for(&cause) {
            unshrunk.contains(&cause)
        } else {
            has_program
        };
        can_shrink && seen_causes.insert(cause)
    };
    let recovery = run
        .recovery
        .new_findings()
        .filter(|it| is_candidate(it.cause.clone(), it.failure.is_some()))
        .collect();
    let items = run
        .items
        .unjudged()
        .chain(run.items.without_evidence())
        .filter(|it| is_candidate(it.cause.to_string(), true))
        .collect();
    (recovery, items)
}

/// A key that groups findings which probably show the same defect.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Kind<'a> {
    /// One defect of a path often shows as missing, extra and changed items at once, and in each format.
    Path(RecoveryPath),
    /// The part of the cause before its colon.
    Subject(&'a str),
}

/// Returns the first finding of each kind and fault, and then the other findings.
fn split_by_kind(findings: Vec<&Finding>) -> (Vec<&Finding>, Vec<&Finding>) {
    let mut seen = BTreeSet::new();
    findings.into_iter().partition(|&finding| {
        let (fault, cause) = match &finding.fault {
            Some(needed) => (Some(needed.fault), &needed.plain_cause),
            None => (None, &finding.cause),
        };
        let kind = match finding.path {
            Some(path) => Kind::Path(path),
            None => Kind::Subject(cause.split(':').next().unwrap_or_default()),
        };
        seen.insert((fault, kind))
    })
}

//! Chooses the findings of a run that are shrunk.

use std::collections::BTreeSet;

use lookback_cases::finding::RecoveryPath;
use lookback_gate::story::Severity;

use crate::judge::exploration::Exploration;
use crate::judge::items::results::CauseReport;
use crate::judge::recovery::Finding;
use crate::save::{Drafts, Options};

/// A new finding that has no shrunk case yet.
#[derive(Clone, Copy)]
pub(super) enum Open<'a> {
    /// Of a recovery program, or of a saved case.
    Recovery(&'a Finding),
    Items(&'a CauseReport),
}

impl Open<'_> {
    pub fn cause(self) -> String {
        match self {
            Self::Recovery(it) => it.cause.clone(),
            Self::Items(it) => it.cause.to_string(),
        }
    }

    /// Whoever asks for faults gets their findings before all, and otherwise the worst come first.
    pub fn rank(self) -> (bool, bool, Severity) {
        match self {
            Self::Recovery(it) => (false, it.fault.is_none(), it.severity()),
            Self::Items(it) => (!it.has_evidence(), true, it.cause.severity()),
        }
    }

    /// Within a rank, the cheapest come first. A short case must not wait for a long one that uses up the time, and of two twins the first gets the
    /// test, which should not be one that waits for the period of an export.
    pub fn cost(self) -> (bool, usize) {
        match self {
            Self::Recovery(it) => {
                let step = it.failure.as_ref().and_then(|it| it.0.step.index);
                (
                    it.path == Some(RecoveryPath::Incremental),
                    step.unwrap_or(usize::MAX),
                )
            }
            Self::Items(_) => (true, usize::MAX),
        }
    }

    pub fn fails_run(self) -> bool {
        !matches!(self, Self::Items(it) if it.judged.is_some())
    }

    pub fn is_documented(self) -> bool {
        !matches!(self, Self::Items(it) if !it.has_evidence())
    }
}

/// Those to shrink, and the others.
pub(super) fn select<'a>(
    options: &Options,
    drafts: &Drafts,
    run: &'a Exploration,
) -> [Vec<Open<'a>>; 2] {
    let (mut seen, unshrunk) = (BTreeSet::new(), drafts.unshrunk());
    let mut is_open = |cause: String, has_program: bool| match drafts.name_of(&cause) {
        Some(_) => unshrunk.contains(&cause) && seen.insert(cause),
        None => has_program && seen.insert(cause),
    };
    // One defect often shows as missing, extra and changed items at once, and in each format, so start with one finding
    // for each path. Other findings are told apart by the part of `cause` before the colon.
    let mut kinds = BTreeSet::new();
    let new = run.recovery.findings.iter().filter(|it| it.is_new);
    let findings = new.filter(|it| is_open(it.cause.clone(), it.failure.is_some()));
    let (first, later): (Vec<_>, Vec<_>) = findings.partition(|it| {
        let cause = it.fault.as_ref().map_or(&it.cause, |it| &it.1);
        let fault = it.fault.as_ref().map(|it| it.0);
        kinds.insert((fault, it.path.ok_or(cause.split(':').next())))
    });
    let items = run.items.unjudged().chain(run.items.without_evidence());
    let mut items = Vec::from_iter(items.map(Open::Items));
    items.retain(|it| is_open(it.cause(), true));
    items.sort_by_key(|it| it.rank());
    // A run that has stopped at a difference of an item program saves that in any event.
    let has_stopped = !(options.keeps_going || options.repeats_kinds);
    let mut others = Vec::from_iter(items.extract_if(.., |_| has_stopped));
    let stopping = (!others.is_empty()).then(|| others.remove(0));
    let mut titles = BTreeSet::new();
    let is_new = |it: &Open<'_>| matches!(it, Open::Items(it) if titles.insert(it.story().title));
    let (new, repeated): (Vec<_>, Vec<_>) = items.into_iter().partition(is_new);
    let mut selected = Vec::from_iter(first.into_iter().map(Open::Recovery).chain(new));
    selected.sort_by_key(|it| it.rank());
    let later = later.into_iter().map(Open::Recovery);
    match options.repeats_kinds {
        true => selected.extend(later),
        false => others.extend(later),
    }
    selected.extend(repeated);
    selected.sort_by_key(|it| !it.is_documented());
    others.extend(selected.split_off(options.findings_max.min(selected.len())));
    selected.extend(stopping);
    [selected, others]
}

//! Chooses the findings of a run that are shrunk.

use std::collections::BTreeSet;

use lookback_cases::finding::RecoveryPath;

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

    /// What the report has called it.
    pub fn heading(self) -> String {
        match self {
            Self::Recovery(it) => it.heading.clone().unwrap_or_else(|| self.cause()),
            Self::Items(it) => it.cause.heading(),
        }
    }

    /// The cheapest come first. A short case must not wait for a long one that uses up the time, and of two twins the first gets the
    /// test, which should not be one that waits for the period of an export. Whoever asks for faults gets their findings before all.
    pub fn cost(self) -> (bool, bool, usize) {
        match self {
            Self::Recovery(it) => {
                let step = it.failure.as_ref().and_then(|it| it.0.step.index);
                (
                    it.fault.is_none(),
                    it.path == Some(RecoveryPath::Incremental),
                    step.unwrap_or(usize::MAX),
                )
            }
            Self::Items(_) => (true, true, usize::MAX),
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
    let findings = run
        .recovery
        .findings
        .iter()
        .filter(|it| it.is_new && is_open(it.cause.clone(), it.failure.is_some()));
    let (first, later): (Vec<_>, Vec<_>) = findings.partition(|it| {
        let (fault, cause) = it
            .fault
            .as_ref()
            .map_or((None, &it.cause), |it| (Some(it.0), &it.1));
        kinds.insert((fault, it.path.ok_or(cause.split(':').next())))
    });
    let count = options.findings_max.min(
        first.len()
            + if options.repeats_kinds {
                later.len()
            } else {
                0
            },
    );
    let mut selected = Vec::from_iter(first.into_iter().chain(later).map(Open::Recovery));
    let mut others = selected.split_off(count);

    let mut items = Vec::from_iter(
        run.items
            .unjudged()
            .chain(run.items.without_evidence())
            .map(Open::Items)
            .filter(|it| is_open(it.cause(), true)),
    );
    items.sort_by_key(|it| !it.is_documented());
    let items_max = if options.keeps_going || options.repeats_kinds {
        options.findings_max - count
    } else {
        1
    };
    others.extend(items.split_off(items_max.min(items.len())));
    selected.extend(items);
    [selected, others]
}

//! Counts what came back right and wrong, on each path and in each situation.

use std::collections::BTreeMap;

use lookback_cases::finding::RecoveryPath as Path;
use lookback_cases::program::Action;
use lookback_cases::tier::Tier;
use lookback_gate::evidence::Coverage;
use lookback_machine::Origin;
use lookback_traffic::recovery::situation::Pair;
use lookback_traffic::recovery::{Feature, Step};
use serde::{Deserialize, Serialize};

use super::Summary;
use super::findings::LIVE_TABLE;
use crate::run::recovery::Execution;
use crate::settings::Gate;

/// The recoveries of one path that were judged, or the reads of live tables.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathCounts {
    pub right: usize,
    pub wrong: usize,
    /// Those that were rejected or never completed.
    pub no_data: usize,
}

/// One recovery, or one read of a live table.
pub(crate) struct Judged<'a> {
    pub path: Option<Path>,
    origin: &'a Origin,
    shown: Shown,
}

#[derive(Clone, Copy, PartialEq)]
enum Shown {
    Right,
    Wrong,
    Nothing,
}

impl Execution {
    pub(super) fn has_reached(&self, step: usize) -> bool {
        self.run.trail.has_passed(&format!("steps/{step}"))
    }

    /// What was judged, as far as the `gate` takes the program's findings. A recovery that may be empty proves nothing by passing.
    pub(crate) fn judged(&self, gate: &Gate) -> Vec<Judged<'_>> {
        let findings = self.findings(gate);
        let losses = Vec::from_iter(findings.iter().filter(|it| it.tier == Tier::Data));
        let first_loss = losses.iter().find(|it| !it.is_of_live_table);
        let last = first_loss
            .filter(|_| !gate.judges_whole_programs && self.program.frozen().is_some())
            .and_then(|it| it.step);
        let origins = self.program.origins().enumerate();
        let origins = origins.take(last.map_or(usize::MAX, |it| it + 1));
        let differing = self.run.failure.iter().flat_map(|it| it.counted());
        let differing = Vec::from_iter(
            differing
                .filter(|it| it.shows_wrong_items())
                .map(|it| it.step.index),
        );
        let mut judged = Vec::<Judged<'_>>::new();
        for ((step, origin), written) in origins.zip(&self.case.steps) {
            let own = Vec::from_iter(losses.iter().filter(|it| it.step == Some(step)));
            let mut culprits = BTreeMap::new();
            for finding in own
                .iter()
                .filter(|it| it.path.is_some() || it.is_of_live_table)
            {
                culprits
                    .entry(finding.path)
                    .or_insert(finding.has_wrong_items);
            }
            judged.extend(culprits.into_iter().map(|(path, has_wrong_items)| Judged {
                path,
                origin,
                shown: if has_wrong_items {
                    Shown::Wrong
                } else {
                    Shown::Nothing
                },
            }));
            // A path that has passed on what the live table showed is right, but another's loss says nothing.
            let is_right = match origin.path {
                Some(_) => origin.compares_items && own.iter().all(|it| it.is_of_live_table),
                None => matches!(written, Action::Items(_)) && own.is_empty(),
            };
            // A difference that is no finding, since it may be a consequence, leaves its step unjudged.
            let is_dropped = own.is_empty() && differing.contains(&Some(step));
            if is_right
                && !is_dropped
                && origin.first_read.is_none()
                && !origin.may_be_empty
                && self.has_reached(step)
            {
                judged.push(Judged {
                    path: origin.path,
                    origin,
                    shown: Shown::Right,
                });
            }
        }
        judged
    }

    /// The pairs that the program has tried, each with whether it has got through without a loss.
    pub(crate) fn pairs(&self) -> Vec<(Pair, bool)> {
        let Some(frozen) = self.program.frozen() else {
            return Vec::new();
        };
        let findings = self.findings(&Gate::default());
        let loss = findings
            .iter()
            .find(|it| it.tier == Tier::Data && !it.is_of_live_table);
        let (origins, steps) = (frozen.script.origins(), frozen.program.steps());
        let pairs = origins.iter().enumerate().filter_map(|(last, origin)| {
            let mut crossed = steps.iter().enumerate().skip(origin.step);
            let first = crossed.find_map(|(position, step)| match step {
                Step::Crossed { steps, .. } if origin.pair.is_some() => {
                    position.checked_sub(usize::from(*steps))
                }
                _ => None,
            })?;
            let first = origins.iter().position(|it| it.step >= first)?;
            let is_right = self.has_reached(last) && loss.is_none_or(|it| it.step > Some(last));
            Some((origin.pair.filter(|_| self.has_reached(first))?, is_right))
        });
        pairs.collect()
    }
}

fn name(path: Option<Path>) -> &'static str {
    path.map_or(LIVE_TABLE, Path::display_name)
}

impl Summary {
    pub(crate) fn count(&mut self, judged: &Judged<'_>) {
        let counts = self.paths.entry(name(judged.path).to_owned()).or_default();
        match judged.shown {
            Shown::Right => counts.right += 1,
            Shown::Wrong => counts.wrong += 1,
            Shown::Nothing => counts.no_data += 1,
        }
        if judged.shown == Shown::Right && judged.path.is_some() {
            *self
                .verified
                .entry(judged.origin.subject.clone())
                .or_default() += 1;
        }
    }

    /// The live table and each path, with their counts unless the service does not offer them. Empty if no program has run.
    #[doc(hidden)]
    pub fn table_of_paths(&self) -> Vec<(&'static str, Option<PathCounts>)> {
        let lacks = |feature| {
            let mut all = Feature::ALL.iter();
            all.any(|(it, name)| *it == feature && self.left_out.contains_key(*name))
        };
        let paths = [None].into_iter().chain(Path::ALL.map(Some));
        let rows = paths.filter(|_| !self.paths.is_empty()).map(|path| {
            use Feature::*;
            let needed: &[Feature] = match path {
                None => &[],
                Some(Path::Backup) => &[Backups],
                Some(Path::SystemBackup) => &[Backups, PointInTimeRecovery, SystemBackups],
                Some(Path::PointInTime) => &[PointInTimeRecovery],
                Some(Path::Export) => &[PointInTimeRecovery, Exports],
                // Its probe also lacks a clock that moves, or a long `--max-wait`.
                Some(Path::Incremental) => &[PointInTimeRecovery, Exports],
                Some(Path::Import) => &[Imports],
            };
            let counts = self.paths.get(name(path)).copied().unwrap_or_default();
            let is_offered = match path.and_then(|it| self.coverage.get(&it)) {
                Some(Coverage::Judged | Coverage::Missing { .. }) => true,
                Some(Coverage::NotOffered) => false,
                _ => !needed.iter().copied().any(lacks),
            };
            (name(path), is_offered.then_some(counts))
        });
        rows.collect()
    }
}

//! Counts right and wrong recoveries for each path and each situation. `search::record` adds the counts to the summary of the run.
//!
//! - A *path* is a way to recover items, such as a backup, a point-in-time restore or an export.
//! - A *loss* is a finding of wrong or unrecoverable data.
//! - The *gate* holds the settings that decide which findings fail the run.
//! - A *frozen* program comes from the generator for `--expectations`, whose output for a seed never changes.
//! - A *pair* is a path combined with a *situation*, a scenario in which frozen programs test that path.
//! - The *origin* of a step is the generator's note on what the step tests.

use std::collections::BTreeMap;

use lookback_cases::finding::RecoveryPath;
use lookback_cases::program::Action;
use lookback_cases::tier::Tier;
use lookback_gate::evidence::Coverage;
use lookback_machine::Origin;
use lookback_traffic::recovery::situation::Pair;
use lookback_traffic::recovery::{Feature, Step};
use serde::{Deserialize, Serialize};

use super::failed_step::LIVE_TABLE;
use super::{Finding, Summary};
use crate::draw::Frozen;
use crate::run::recovery::Execution;
use crate::settings::Gate;

/// The recoveries of one path that were judged, or the reads of live tables.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathCounts {
    pub right: usize,
    pub wrong: usize,
    /// Recoveries that were rejected or never completed.
    pub no_data: usize,
}

/// One recovery, or one read of a live table.
pub(crate) struct Judged<'a> {
    /// `None` for a live table.
    pub path: Option<RecoveryPath>,
    origin: &'a Origin,
    returned: Returned,
}

#[derive(Clone, Copy, PartialEq)]
enum Returned {
    RightItems,
    WrongItems,
    Nothing,
}

/// A pair of situation and path whose first step a frozen program has completed.
pub(crate) struct TriedPair {
    pub pair: Pair,
    /// Whether the program completed the pair's last step, with no loss up to there other than in the live table.
    pub is_right: bool,
}

impl Execution {
    /// The outcome of each recovery and each read of a live table. A frozen program is counted only up to its first loss outside the
    /// live table, unless `gate` judges whole programs.
    pub(crate) fn judged(&self, gate: &Gate) -> Vec<Judged<'_>> {
        let mut losses = self.findings(gate);
        losses.retain(|it| it.tier == Tier::Data);
        let ends_at_first_loss = !gate.judges_whole_programs && self.program.frozen().is_some();
        let step_count = match losses.iter().find(|it| !it.is_of_live_table) {
            Some(Finding {
                step: Some(step), ..
            }) if ends_at_first_loss => step + 1,
            _ => usize::MAX,
        };
        let mut differences = self.counted_findings();
        differences.retain(|it| it.shows_wrong_items());

        let mut judged = Vec::new();
        let steps = self.program.origins().zip(&self.case.steps).enumerate();
        for (step, (origin, action)) in steps.take(step_count) {
            let own_losses: Vec<&Finding> =
                losses.iter().filter(|it| it.step == Some(step)).collect();
            for (path, returned) in culprits(&own_losses) {
                judged.push(Judged {
                    path,
                    origin,
                    returned,
                });
            }
            // A step whose wrong items were dismissed as a possible consequence of an earlier loss counts as neither right nor wrong.
            let has_dropped_difference =
                own_losses.is_empty() && differences.iter().any(|it| it.step.index == Some(step));
            if !has_dropped_difference
                && shows_right_items(origin, action, &own_losses)
                && self.has_passed(step)
            {
                judged.push(Judged {
                    path: origin.path,
                    origin,
                    returned: Returned::RightItems,
                });
            }
        }
        judged
    }

    /// The pairs that the program has tried. Only frozen programs have any.
    pub(crate) fn tried_pairs(&self) -> Vec<TriedPair> {
        let Some(frozen) = self.program.frozen() else {
            return Vec::new();
        };
        let findings = self.findings(&Gate::default());
        let first_loss = findings
            .iter()
            .find(|it| it.tier == Tier::Data && !it.is_of_live_table);
        let mut tried = Vec::new();
        // Only the last step of a pair has `origin.pair` set.
        for (last_step, origin) in frozen.script.origins().iter().enumerate() {
            if let Some(pair) = origin.pair
                && let Some(first_step) = first_step_of_pair(frozen, origin.step)
                && self.has_passed(first_step)
            {
                let is_before_loss = first_loss.is_none_or(|it| it.step > Some(last_step));
                let is_right = self.has_passed(last_step) && is_before_loss;
                tried.push(TriedPair { pair, is_right });
            }
        }
        tried
    }
}

/// What each path that is blamed in `losses` returned. The key `None` is the live table. If a path has several losses, the first
/// decides.
fn culprits(losses: &[&Finding]) -> BTreeMap<Option<RecoveryPath>, Returned> {
    let mut culprits = BTreeMap::new();
    for loss in losses {
        if loss.path.is_some() || loss.is_of_live_table {
            let returned = if loss.has_wrong_items {
                Returned::WrongItems
            } else {
                Returned::Nothing
            };
            culprits.entry(loss.path).or_insert(returned);
        }
    }
    culprits
}

/// Whether a step with these `losses` shows that its path, or its live table, has returned the right items.
fn shows_right_items(origin: &Origin, action: &Action, losses: &[&Finding]) -> bool {
    // Do not count a second read of the same items as another recovery. Nor count a read that may legally be empty: it proves
    // nothing.
    if origin.first_read.is_some() || origin.may_be_empty {
        return false;
    }
    match origin.path {
        // A path that faithfully copied wrong items from the live table counts as right.
        Some(_) => origin.compares_items && losses.iter().all(|it| it.is_of_live_table),
        None => matches!(action, Action::Items(_)) && losses.is_empty(),
    }
}

/// The index of the case step at which a pair begins. `position` is the index of any of the pair's operations in the frozen program.
fn first_step_of_pair(frozen: &Frozen, position: usize) -> Option<usize> {
    // After each pair, `Step::Crossed` says how many operations it had.
    let mut later = frozen.program.steps().iter().enumerate().skip(position);
    let first_operation = later.find_map(|(end, operation)| match operation {
        Step::Crossed { steps, .. } => end.checked_sub(usize::from(*steps)),
        _ => None,
    })?;
    frozen
        .script
        .origins()
        .iter()
        .position(|it| it.step >= first_operation)
}

fn row_name(path: Option<RecoveryPath>) -> &'static str {
    path.map_or(LIVE_TABLE, RecoveryPath::display_name)
}

fn needed_features(path: RecoveryPath) -> &'static [Feature] {
    match path {
        RecoveryPath::Backup => &[Feature::Backups],
        RecoveryPath::SystemBackup => &[
            Feature::Backups,
            Feature::PointInTimeRecovery,
            Feature::SystemBackups,
        ],
        RecoveryPath::PointInTime => &[Feature::PointInTimeRecovery],
        // The feature of incremental exports is not required: it is also left out when there is too little time to wait, which says
        // nothing about the service.
        RecoveryPath::Export | RecoveryPath::Incremental => {
            &[Feature::PointInTimeRecovery, Feature::Exports]
        }
        RecoveryPath::Import => &[Feature::Imports],
    }
}

impl Summary {
    pub(crate) fn count(&mut self, judged: &Judged<'_>) {
        let counts = self
            .paths
            .entry(row_name(judged.path).to_owned())
            .or_default();
        match judged.returned {
            Returned::RightItems => counts.right += 1,
            Returned::WrongItems => counts.wrong += 1,
            Returned::Nothing => counts.no_data += 1,
        }
        if judged.returned == Returned::RightItems && judged.path.is_some() {
            let subject = judged.origin.subject.clone();
            *self.verified.entry(subject).or_default() += 1;
        }
    }

    /// The rows of the report's table: the live table, then each path. The counts are `None` for a path that the service does not
    /// offer. There are no rows if nothing was counted.
    #[doc(hidden)]
    pub fn table_of_paths(&self) -> Vec<(&'static str, Option<PathCounts>)> {
        if self.paths.is_empty() {
            return Vec::new();
        }
        let counts = |name: &str| self.paths.get(name).copied().unwrap_or_default();
        let mut rows = vec![(LIVE_TABLE, Some(counts(LIVE_TABLE)))];
        for path in RecoveryPath::ALL {
            let name = path.display_name();
            rows.push((name, self.is_offered(path).then(|| counts(name))));
        }
        rows
    }

    fn is_offered(&self, path: RecoveryPath) -> bool {
        match self.coverage.get(&path) {
            Some(Coverage::Judged | Coverage::Missing { .. }) => true,
            Some(Coverage::NotOffered) => false,
            _ => !Feature::ALL.iter().any(|(feature, name)| {
                needed_features(path).contains(feature) && self.left_out.contains_key(*name)
            }),
        }
    }
}

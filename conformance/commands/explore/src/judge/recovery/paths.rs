//! Counts right and wrong recoveries for each *path*: a way to recover items, such as a backup, a point-in-time restore
//! or an export. Reads of the *live table*, the one that clients write to, are counted beside them.
//!
//! `search::record` gets the outcomes of each program from [`Execution::recovery_outcomes`], and adds them up with
//! [`RecoverySummary::count`]. The report prints the result as its table of paths.

use std::collections::BTreeMap;

use lookback_case_format::program::{Action, Program};
use lookback_case_format::recovery_paths;
use lookback_findings::finding::{self, Blamed, Findings, RecoveryPath, Tier};
use lookback_gate::evidence::Coverage;
use lookback_machine::{Feature, Origin};
use lookback_stored_files::expectations::FailingCauses;
use serde::{Deserialize, Serialize};

use super::failed_step::LIVE_TABLE;
use super::{FailureGroup, RecoverySummary};
use crate::run::recovery::Execution;

/// The recoveries of one path that were judged, or the reads of live tables.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathCounts {
    pub right: usize,
    pub wrong: usize,
    /// Recoveries that were rejected or never completed.
    pub no_data: usize,
}

/// One recovery, or one read of a live table.
pub(crate) struct JudgedRecovery<'a> {
    /// `None` for a live table.
    pub path: Option<RecoveryPath>,
    /// What the generator says that the step tests.
    origin: &'a Origin,
    returned: Returned,
}

/// What a recovery or a read has returned.
#[derive(Clone, Copy, PartialEq)]
enum Returned {
    RightItems,
    WrongItems,
    /// It was rejected, or never completed.
    Nothing,
}

impl Execution {
    /// The outcome of each recovery and each read of a live table.
    pub(crate) fn recovery_outcomes(&self, gate: &FailingCauses) -> Vec<JudgedRecovery<'_>> {
        // A loss is a finding of wrong or unrecoverable data.
        let mut losses = self.findings(gate);
        losses.retain(|it| it.tier == Tier::Data);
        // The runner's own findings. Unlike `losses`, they include the wrong items that an earlier loss may explain.
        let mut wrong_items = self.counted_findings();
        wrong_items.retain(|it| it.shows_wrong_items());

        let mut judged = Vec::new();
        for (step, (origin, action)) in self.program.origins().zip(&self.case.steps).enumerate() {
            let own_losses: Vec<&FailureGroup> = losses.iter().filter(|it| it.step == Some(step)).collect();
            let mut add = |path, returned| judged.push(JudgedRecovery { path, origin, returned });
            for (path, returned) in outcomes_of_blamed_paths(&own_losses) {
                add(path, returned);
            }
            if own_losses.is_empty() && self.lacks_manifest_at(step) {
                add(origin.path, Returned::Nothing);
                continue;
            }
            // A step whose wrong items were dismissed as a possible consequence of an earlier loss counts as neither
            // right nor wrong.
            let has_wrong_items = wrong_items.iter().any(|it| it.step.index == Some(step));
            if has_wrong_items && own_losses.is_empty() {
                continue;
            }
            if self.has_passed(step) && shows_right_items(origin, action, &own_losses) {
                add(origin.path, Returned::RightItems);
            }
        }
        judged
    }

    /// Whether this step has found an export without its manifest.
    fn lacks_manifest_at(&self, step: usize) -> bool {
        let step_of = |wrong: &finding::Finding| Some(wrong.assertion.as_ref()?.step);
        let mut wrong_fields = self.run.check_log.further_findings.iter();
        wrong_fields.any(|it| step_of(it) == Some(step) && it.lacks_manifest())
    }
}

/// The path whose items the step of `finding` compares.
fn compared_path(case: &Program, finding: &finding::Finding) -> Option<RecoveryPath> {
    let index = finding.step.index?;
    recovery_paths::of_compared_items(case, index, case.steps.get(index)?)
}

/// What each path that is blamed in `losses` returned. The key `None` is the live table. If a path has several losses,
/// the first decides.
fn outcomes_of_blamed_paths(losses: &[&FailureGroup]) -> BTreeMap<Option<RecoveryPath>, Returned> {
    let mut outcomes = BTreeMap::new();
    for loss in losses {
        if loss.path.is_some() || loss.is_of_live_table {
            let returned = if loss.has_wrong_items { Returned::WrongItems } else { Returned::Nothing };
            outcomes.entry(loss.path).or_insert(returned);
        }
    }
    outcomes
}

/// Whether a step with these `losses` shows that its path, or its live table, has returned the right items.
fn shows_right_items(origin: &Origin, action: &Action, losses: &[&FailureGroup]) -> bool {
    // Do not count a second read of the same items as another recovery. Nor count a read that may legally be empty: it
    // proves nothing.
    if origin.first_read.is_some() || origin.may_be_empty {
        return false;
    }
    match origin.path {
        // A path that faithfully copied wrong items from the live table counts as right.
        Some(_) => origin.compares_items && losses.iter().all(|it| it.is_of_live_table),
        None => matches!(action, Action::Items(_)) && losses.is_empty(),
    }
}

/// The name of the row of `path` in the report's table. `None` is the live table.
fn row_name(path: Option<RecoveryPath>) -> &'static str {
    path.map_or(LIVE_TABLE, RecoveryPath::display_name)
}

/// The features without which a service does not offer `path`.
fn needed_features(path: RecoveryPath) -> &'static [Feature] {
    match path {
        RecoveryPath::Backup => &[Feature::Backups],
        RecoveryPath::SystemBackup => &[Feature::Backups, Feature::PointInTime, Feature::SystemBackups],
        RecoveryPath::PointInTime => &[Feature::PointInTime],
        // The feature of incremental exports is not required: it is also left out when there is too little time to
        // wait, which says nothing about the service.
        RecoveryPath::Export | RecoveryPath::Incremental => &[Feature::PointInTime, Feature::Exports],
        RecoveryPath::Import => &[Feature::Imports],
    }
}

impl RecoverySummary {
    /// Adds one outcome to the counts of its path. A right recovery also counts as `verified`.
    pub(crate) fn count(&mut self, judged: &JudgedRecovery<'_>) {
        let counts = self.paths.entry(row_name(judged.path).to_owned()).or_default();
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

    /// Counts a failing saved case, once in the row of each path (or the live table) that its `findings` blame for lost
    /// or wrong items.
    pub(crate) fn count_saved_failure(&mut self, case: &Program, findings: &Findings) {
        // For each blamed row, whether any of its findings shows wrong items. Otherwise it has returned no items at
        // all.
        let mut blamed_rows: BTreeMap<&'static str, bool> = BTreeMap::new();
        for finding in findings.counted() {
            if finding.tier() == Some(Tier::Data) && finding.blamed != Blamed::Unjudged {
                let row = row_name(finding.recovery_path());
                *blamed_rows.entry(row).or_default() |= finding.shows_wrong_items();
            } else if finding.lacks_manifest() {
                let path = compared_path(case, finding).unwrap_or(RecoveryPath::Export);
                blamed_rows.entry(path.display_name()).or_default();
            }
        }
        for (name, has_wrong_items) in blamed_rows {
            let counts = self.saved_losses.entry(name).or_default();
            if has_wrong_items {
                counts.wrong += 1;
            } else {
                counts.no_data += 1;
            }
        }
    }

    /// The rows of the report's table: the live table, then each path. The counts are `None` for a path that the
    /// service does not offer. There are no rows if nothing was counted.
    pub fn table_of_paths(&self) -> Vec<(&'static str, Option<PathCounts>)> {
        if self.paths.is_empty() {
            return Vec::new();
        }
        let counts_of_row = |name: &str| {
            let mut counts = self.paths.get(name).copied().unwrap_or_default();
            let saved = self.saved_losses.get(name).copied().unwrap_or_default();
            counts.wrong += saved.wrong;
            counts.no_data += saved.no_data;
            counts
        };
        let mut rows = vec![(LIVE_TABLE, Some(counts_of_row(LIVE_TABLE)))];
        for path in RecoveryPath::ALL {
            let name = path.display_name();
            rows.push((name, self.is_offered(path).then(|| counts_of_row(name))));
        }
        rows
    }

    /// Whether the service offers `path`, as far as the run knows. `Missing` means that the run failed to judge the
    /// path, and not that the service lacks it.
    fn is_offered(&self, path: RecoveryPath) -> bool {
        match self.coverage.get(&path) {
            Some(Coverage::Judged | Coverage::Missing { .. }) => true,
            Some(Coverage::NotOffered) => false,
            Some(Coverage::LeftOut(_)) | None => !self.lacks_feature_for(path),
        }
    }

    /// Whether the run has left out a feature that `path` needs.
    fn lacks_feature_for(&self, path: RecoveryPath) -> bool {
        let mut needed = needed_features(path).iter();
        needed.any(|it| self.left_out.contains_key(it.name()))
    }
}

#[cfg(test)]
mod tests {
    use lookback_findings::finding::{Got, StepKind, Wanted};

    use super::*;

    #[test]
    fn a_saved_case_that_loses_an_item_counts_against_a_path_whose_probe_was_right() {
        let mut summary = RecoverySummary::default();
        let probe = PathCounts { right: 1, ..PathCounts::default() };
        summary.paths.insert("import".to_owned(), probe);
        let mut loss = finding::Finding::at("", Wanted::words("the item"), Got::Nothing);
        loss.step.kind = StepKind::Items { reads_index: false };
        loss.blamed = Blamed::Path(RecoveryPath::Import);
        summary.count_saved_failure(&Program::default(), &Findings(vec![loss]));
        let row = ("import", Some(PathCounts { wrong: 1, ..probe }));
        assert!(summary.table_of_paths().contains(&row));
    }
}

//! Lists the rules (*clauses*) of one recovery path with their cases, in the order in which to implement them.
//!
//! A case that uses several recovery paths belongs to the one that is implemented last, so that no path's cases need a
//! later path. A case's main rule is the first clause that it cites.

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::case::rates::sends_load;
use lookback_case_format::corpus::{Clause, Corpus};
use lookback_case_format::program::{Action, flattened};
use lookback_case_format::recovery_paths;
use lookback_client::Operation::{
    DeleteBackup, DeleteTable, DescribeContinuousBackups, ListExports, ListImports, UpdateContinuousBackups,
};
use lookback_findings::finding::{RecoveryPath, Tier};
use schemars::JsonSchema;
use serde::Serialize;

use super::Promise;

/// The recovery paths in the order of implementation, each with the id prefixes (*groups*) of its clauses.
const PATHS: [(RecoveryPath, &[&str]); 6] = [
    (
        RecoveryPath::Backup,
        &["BACKUP-CREATE", "BACKUP-DESCRIBE", "RESTORE", "RESTORED-SETTINGS", "LIST-BACKUPS", "BACKUP-DELETE"],
    ),
    (RecoveryPath::PointInTime, &["PITR-CFG", "PITR-RESTORE"]),
    (RecoveryPath::SystemBackup, &["SYSTEM-BACKUP"]),
    (RecoveryPath::Export, &["EXPORT-FULL", FILES, "EXPORT-API"]),
    (RecoveryPath::Incremental, &["EXPORT-INCR"]),
    (RecoveryPath::Import, &["IMPORT"]),
];
/// The group of the clauses about the files of an export.
const FILES: &str = "EXPORT-FORMAT";
/// The groups of cases that take long to generate, and have no rules of a path.
const GENERATED_GROUPS: [&str; 2] = ["data-", "item/"];

/// The cases that `--path` selects.
#[derive(Clone, Copy, Debug)]
pub struct PathCases {
    pub path: RecoveryPath,
    /// Whether the cases that send generated data through the path are added to those of its rules.
    pub has_generated_data: bool,
}

impl PathCases {
    pub(crate) fn may_include(self, id: &str) -> bool {
        self.has_generated_data || !GENERATED_GROUPS.iter().any(|it| id.starts_with(it))
    }

    pub(crate) fn includes(self, case: &Case) -> bool {
        let takes_path = || recovery_paths::all_of(case).contains(&self.path);
        is_of_rule(case, self.path) || self.has_generated_data && takes_path()
    }
}

/// A part of the work on a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    /// A rule of another path, or of the live table, which the cases rely on.
    Prerequisites,
    Items,
    Files,
    Responses,
    Refusals,
}

impl Stage {
    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Prerequisites => "what it builds on",
            Self::Items => "bring the items back",
            Self::Files => "write the files",
            Self::Responses => "describe the work",
            Self::Refusals => "refuse what is wrong",
        }
    }
}

pub(crate) struct Rule<'c> {
    pub clause: &'c Clause,
    pub stage: Stage,
    /// The smallest first.
    pub cases: Vec<&'c Case>,
}

fn own_groups(path: RecoveryPath) -> &'static [&'static str] {
    let row = PATHS.iter().find(|(it, _)| *it == path);
    row.map_or(&[], |(_, groups)| groups)
}

/// The path whose operation a step calls. The settings of point-in-time recovery are left out, because several paths
/// need them.
pub(crate) fn path_of_step(case: &Case, step: &Action) -> Option<RecoveryPath> {
    let leaves_system_backup = || case.has_call(UpdateContinuousBackups) && case.has_call(DeleteTable);
    match step.operation() {
        Some(DeleteBackup) => Some(RecoveryPath::Backup),
        Some(ListExports) => Some(RecoveryPath::Export),
        Some(ListImports) => Some(RecoveryPath::Import),
        _ => match recovery_paths::served_by(case, step)? {
            RecoveryPath::SystemBackup if !leaves_system_backup() => Some(RecoveryPath::Backup),
            path => Some(path),
        },
    }
}

fn path_of(case: &Case) -> Option<RecoveryPath> {
    let steps = flattened(&case.steps);
    let mut taken = Vec::from_iter(steps.iter().filter_map(|it| path_of_step(case, it)));
    let last_operation = steps.last().and_then(|it| it.operation());
    if matches!(last_operation, Some(DescribeContinuousBackups | UpdateContinuousBackups)) {
        taken.push(RecoveryPath::PointInTime);
    }
    let group = case.clause().rsplit_once('-').map_or("", |(it, _)| it);
    let mut last_first = PATHS.iter().rev();
    let row = last_first.find(|(path, groups)| taken.contains(path) || groups.contains(&group));
    row.map(|(path, _)| *path)
}

/// Whether a case tests a rule of this path. The rates belong to the account, and the protocol to every operation.
fn is_of_rule(case: &Case, path: RecoveryPath) -> bool {
    let is_generated = GENERATED_GROUPS.iter().any(|it| case.id.starts_with(it))
        || case.has_generated_data() && !Promise::is_sampled(&case.id);
    let is_general = ["rate", "wire"].contains(&case.capability()) || sends_load(case);
    !is_generated && !is_general && case.unspecified.is_none() && path_of(case) == Some(path)
}

fn stage(clause: &Clause, path: RecoveryPath, cases: &[&Case]) -> Stage {
    let refuses = |case: &&Case| flattened(&case.steps).iter().any(|it| it.wants_error());
    let is_own = own_groups(path).contains(&&*clause.group) || clause.group == "CONSISTENCY";
    match cases.first() {
        _ if clause.id == path.guarantee_clause() => Stage::Items,
        _ if clause.group == FILES => Stage::Files,
        Some(plainest) if refuses(plainest) => Stage::Refusals,
        Some(plainest) if is_own && recovery_paths::tier_of(plainest) == Tier::Data => Stage::Items,
        _ => Stage::Responses,
    }
}

/// The rules of a recovery path, in the order of implementation.
pub(crate) fn of(corpus: &Corpus, path: RecoveryPath) -> Vec<Rule<'_>> {
    let mut cases = Vec::from_iter(corpus.cases.iter().filter(|it| is_of_rule(it, path)));
    cases.sort_by_cached_key(|it| (it.is_long_history(), flattened(&it.steps).len()));
    let groups = own_groups(path);
    let mut by_clause = BTreeMap::<&str, Vec<&Case>>::new();
    for case in &cases {
        by_clause.entry(case.clause()).or_default().push(case);
    }
    // A clause that is no case's main rule is tested by the cases that cite it as an additional clause.
    let own_clauses = corpus.clauses.values();
    for clause in own_clauses.filter(|it| groups.contains(&&*it.group)) {
        let citing = cases.iter().filter(|it| it.clauses.contains(&clause.id));
        by_clause.entry(&clause.id).or_insert_with(|| citing.copied().collect());
    }
    let mut rules = Vec::new();
    for (id, cases) in by_clause {
        if let Some(clause) = corpus.clauses.get(id).filter(|_| !cases.is_empty()) {
            let stage = stage(clause, path, &cases);
            rules.push(Rule { clause, stage, cases });
        }
    }
    rules.sort_by_key(|rule| {
        let group = groups.iter().position(|it| *it == rule.clause.group);
        let is_further = rule.clause.id != path.guarantee_clause();
        (rule.stage, is_further, group.unwrap_or(groups.len()))
    });
    rules
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_path_begins_with_its_guarantee() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        for path in RecoveryPath::ALL {
            let first = of(corpus, path).remove(0);
            assert_eq!(first.clause.id, path.guarantee_clause());
        }
    }

    #[test]
    fn a_case_belongs_to_the_last_path_that_it_needs() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        for (id, path) in [
            ("validation/export-arn", Some(RecoveryPath::Export)),
            ("export-format/lines-of-changes", Some(RecoveryPath::Incremental)),
            ("import/export-then-import", Some(RecoveryPath::Import)),
            ("backup-describe/refuses-a-missing-arn", Some(RecoveryPath::Backup)),
            ("system-backup/gone-after-36-days", Some(RecoveryPath::SystemBackup)),
            ("validation/recovery-specification-empty", Some(RecoveryPath::PointInTime)),
            ("table/deletion-protection-by-update", None),
        ] {
            let case = corpus.cases.iter().find(|it| it.id == id).unwrap();
            assert_eq!(path_of(case), path, "{id}");
        }
    }
}

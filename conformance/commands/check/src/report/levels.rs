//! Conformance levels: named sets of cases, and a target's progress towards each.
//!
//! A level needs all its cases to be attempted. As exceptions, `restores` needs no movable clock, neither it nor
//! `exports` needs a second region, and no level needs encrypted tables: such cases count only where they run. Cases
//! that need a KMS key never count. The soak under faults runs only with `--level survives`, and never with `--aws`.

mod essential;

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_client::Operation;
use lookback_client::Operation::{
    ExportTableToPointInTime, ImportTable, RestoreTableToPointInTime, UpdateContinuousBackups,
};
use lookback_runner::run::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::CaseReport;

/// A conformance level: a named set of cases that a service must pass to be fit for one use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Level {
    /// Its name on the command line.
    pub name: &'static str,
    /// What a target at this level can be used for.
    pub about: &'static str,
    /// The feature areas (first parts of case ids) whose cases belong to it.
    pub capabilities: &'static [&'static str],
    /// Whether the level also requires a soak test with fault injection.
    pub soak: bool,
}

pub(crate) const LEVELS: [Level; 5] = [
    Level {
        name: "accepts",
        about: "calls succeed and settings read back: what infrastructure tools need",
        capabilities: &["infrastructure"],
        soak: false,
    },
    Level {
        name: "restores",
        about: "an on-demand backup brings back the data",
        capabilities: &[
            "backup-create",
            "backup-delete",
            "backup-describe",
            "data-backup",
            "data-chain",
            "lifecycle",
            "list-backups",
            "restore",
            "restored-settings",
            "survival",
        ],
        soak: false,
    },
    Level {
        name: "rewinds",
        about: "a table comes back as it was at a time",
        capabilities: &["data-pitr", "data-system-backup", "pitr-cfg", "pitr-restore", "system-backup"],
        soak: false,
    },
    Level {
        name: "exports",
        about: "exports and imports are sound, and agree with the table",
        capabilities: &[
            "data-export",
            "data-import",
            "data-incremental",
            "export-api",
            "export-format",
            "export-full",
            "export-incr",
            "import",
        ],
        soak: false,
    },
    Level {
        name: "survives",
        about: "all of it holds under load and faults",
        capabilities: &["consistency"],
        soak: true,
    },
];

impl Level {
    pub fn named(name: &str) -> Option<Self> {
        LEVELS.into_iter().find(|level| level.name == name)
    }

    /// The level of a case: that of its feature area. A case of the `restores` level that also uses exports, imports or
    /// point-in-time recovery belongs to the level for that feature instead.
    pub fn of(case: &Case) -> Option<Self> {
        let level = LEVELS.into_iter().find(|level| level.has(&case.id))?;
        let program = case.program();
        let uses = |operations: [Operation; 2]| operations.into_iter().any(|it| program.has_call(it));
        match level.name {
            "restores" if uses([ExportTableToPointInTime, ImportTable]) => Self::named("exports"),
            "restores" if uses([RestoreTableToPointInTime, UpdateContinuousBackups]) => Self::named("rewinds"),
            _ => Some(level),
        }
    }

    /// Whether this level is reached only together with `other`: `survives` says that the levels of data hold under
    /// faults.
    pub(crate) fn builds_on(&self, other: &str) -> bool {
        self.soak && ["restores", "rewinds", "exports"].contains(&other)
    }

    /// Whether the feature area of the case with this id belongs to this level.
    pub fn has(&self, id: &str) -> bool {
        let capability = id.split('/').next().unwrap_or_default();
        self.capabilities.contains(&capability)
    }
}

/// A target's progress towards a level.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LevelReport {
    /// The level.
    pub name: String,
    /// What a target at this level can be used for.
    pub about: String,
    /// The number of cases in the catalogue that count towards the level, whether or not they ran.
    pub cases: usize,
    /// The cases in which data and essential behaviour were right.
    pub passed: usize,
    /// The cases in which data or essential behaviour was wrong, on strong evidence.
    pub failed: usize,
    /// Whether the level requires a soak with faults that has not passed in this run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_soak: bool,
    /// The ids of the failed cases. Reports of earlier releases lack them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed_cases: Vec<String>,
    /// The ids of the cases that neither passed nor failed; empty if the level was not measured.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unattempted_cases: Vec<String>,
    /// The levels that this one builds on, and that were not reached in this run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs_levels: Vec<String>,
}

impl LevelReport {
    /// Whether every case that counts towards the level or one that it builds on, and any required soak test, passed.
    /// Omitted and unsupported cases are not passes.
    pub fn is_reached(&self) -> bool {
        self.is_reached_but_for_soak() && !self.needs_soak
    }

    pub(super) fn is_reached_but_for_soak(&self) -> bool {
        self.cases > 0 && self.passed == self.cases && self.needs_levels.is_empty()
    }

    /// Whether any of its cases passed or failed.
    pub fn is_measured(&self) -> bool {
        self.passed + self.failed > 0
    }

    /// Describes the progress, such as `reached` or `2 fail`.
    pub fn distance(&self) -> String {
        let not_attempted = self.cases.saturating_sub(self.passed + self.failed);
        let own = match (self.failed, not_attempted) {
            _ if !self.is_measured() => return "not measured".to_owned(),
            (0, 0) if !self.needs_levels.is_empty() => "its cases pass".to_owned(),
            (0, 0) if self.needs_soak => "all cases pass, no soak yet".to_owned(),
            (0, 0) => "reached".to_owned(),
            (0, not_attempted) => format!("{not_attempted} not judged"),
            (failed, 0) => format!("{failed} fail"),
            (failed, not_attempted) => format!("{failed} fail, {not_attempted} not judged"),
        };
        match self.needs_levels.join(", ") {
            needed if needed.is_empty() => own,
            needed if self.passed == self.cases => format!("{own}, but it needs {needed}"),
            needed => format!("{own}, and it needs {needed}"),
        }
    }

    /// The progress towards every level, given the case results of a run.
    pub(super) fn of_cases(corpus: &Corpus, cases: &[CaseReport]) -> Vec<Self> {
        let results_by_id: BTreeMap<&str, &CaseReport> = cases.iter().map(|case| (case.id.as_str(), case)).collect();
        let replacements = corpus.replacements();
        let is_replaced = |id: &String| {
            let has_run = |id: &String| results_by_id.contains_key(id.as_str());
            !has_run(id) && replacements.get(id).is_some_and(|it| it.iter().all(has_run))
        };
        let level_report = |level: Level| {
            let mut report = Self {
                name: level.name.to_owned(),
                about: level.about.to_owned(),
                needs_soak: level.soak,
                ..Self::default()
            };
            let own = corpus.cases.iter().filter(|it| Level::of(it) == Some(level));
            for case in own.filter(|it| !is_replaced(&it.id)) {
                match level.verdict(case, results_by_id.get(case.id.as_str()).copied()) {
                    None => continue,
                    Some(Verdict::Pass) => report.passed += 1,
                    Some(Verdict::Fail) => report.failed_cases.push(case.id.clone()),
                    _ => report.unattempted_cases.push(case.id.clone()),
                }
                report.cases += 1;
            }
            for case in &corpus.unloaded {
                if case.level.as_deref() == Some(level.name) && !is_replaced(&case.id) {
                    report.unattempted_cases.push(case.id.clone());
                    report.cases += 1;
                }
            }
            report.unattempted_cases.sort();
            report.failed = report.failed_cases.len();
            if !report.is_measured() {
                report.unattempted_cases.clear();
            }
            report
        };
        let mut reports: Vec<Self> = Vec::new();
        for level in LEVELS {
            let missing = reports.iter().filter(|it| level.builds_on(&it.name) && !it.is_reached());
            reports.push(Self { needs_levels: missing.map(|it| it.name.clone()).collect(), ..level_report(level) });
        }
        reports
    }
}

/// The levels as JSON for a Shields badge: `https://img.shields.io/endpoint?url=...`.
pub fn badge(levels: &[LevelReport]) -> String {
    let reached: Vec<&str> =
        levels.iter().filter(|level| level.is_reached()).map(|level| level.name.as_str()).collect();
    // A soak test is a separate run, so its absence does not affect the colour.
    let awaits_soak = |level: &&LevelReport| level.needs_soak && level.failed == 0;
    let measured = levels.iter().filter(|level| level.is_measured());
    let measured = measured.filter(|level| !awaits_soak(level)).count();
    let any_case_failed = levels.iter().any(|level| level.failed > 0);
    let (color, message) = match reached.len() {
        0 if any_case_failed => ("red", "no level reached".to_owned()),
        // Omitted cases are not the service's fault.
        0 => ("lightgrey", "no level run in full".to_owned()),
        count if count < measured => ("yellow", reached.join(", ")),
        _ => ("brightgreen", reached.join(", ")),
    };
    let badge = serde_json::json!({
        "schemaVersion": 1, "label": "lookback", "message": message, "color": color,
    });
    format!("{badge}\n")
}

#[cfg(test)]
mod tests {
    use lookback_stored_files::expectations::standing::Rules;

    use super::*;
    use crate::report::tests::{corpus, report};

    /// The progress towards a level that needs no soak test.
    fn level(name: &str, cases: usize, passed: usize, failed: usize) -> LevelReport {
        LevelReport { name: name.to_owned(), cases, passed, failed, ..LevelReport::default() }
    }

    #[test]
    fn a_level_is_reached_when_all_its_cases_pass() {
        for (cases, passed, failed, distance) in [
            (0, 0, 0, "not measured"),
            (9, 0, 0, "not measured"),
            (9, 8, 0, "1 not judged"),
            (9, 7, 2, "2 fail"),
            (9, 6, 2, "2 fail, 1 not judged"),
            (9, 9, 0, "reached"),
        ] {
            let level = level("restores", cases, passed, failed);
            assert_eq!(level.distance(), distance);
            assert_eq!(level.is_reached(), distance == "reached");
        }
    }

    #[test]
    fn a_single_passing_case_reaches_no_level() {
        let report = report(&Rules::default());
        let restores = &report.levels[1];
        // restore/passes passes, restore/away is unsupported, restore/slow has no verdict.
        assert_eq!((restores.cases, restores.passed), (3, 1));
        let mut passed = report.cases;
        passed.retain(|case| case.id == "restore/passes");
        let levels = LevelReport::of_cases(&corpus(), &passed);
        assert_eq!(levels[1].distance(), "2 not judged");
    }

    #[test]
    fn a_level_with_a_soak_is_not_reached_by_its_cases_alone() {
        let survives = LevelReport { needs_soak: true, ..level("survives", 9, 9, 0) };
        assert!(!survives.is_reached());
        assert_eq!(survives.distance(), "all cases pass, no soak yet");
    }

    #[test]
    fn survives_is_not_reached_without_the_levels_that_it_builds_on() {
        let (mut corpus, mut report) = (corpus(), report(&Rules::default()));
        let id = "consistency/fine".to_owned();
        corpus.cases.last_mut().unwrap().id.clone_from(&id);
        report.cases.last_mut().unwrap().id = id;
        report.levels = LevelReport::of_cases(&corpus, &report.cases);
        report.record_passed_soak(LEVELS[4]);
        assert!(!report.levels[4].is_reached());
        assert_eq!(report.levels[4].distance(), "its cases pass, but it needs restores, rewinds, exports");
    }

    #[test]
    fn no_level_needs_a_key_management_service() {
        let corpus = lookback_case_format::corpus::shared().unwrap();
        for id in [
            "export-full/kms-key-that-is-missing",
            "export-full/kms-without-a-key",
            "pitr-restore/encryption-override",
            "restored-settings/managed-key-encryption",
        ] {
            let case = corpus.cases.iter().find(|case| case.id == id).unwrap();
            assert_eq!(Level::of(case).unwrap().verdict(case, None), None, "{id}");
        }
    }

    #[test]
    fn a_badge_lists_the_reached_levels() {
        let levels = [level("restores", 9, 9, 0), level("rewinds", 9, 6, 3), level("exports", 9, 0, 0)];
        assert_eq!(
            badge(&levels),
            "{\"color\":\"yellow\",\"label\":\"lookback\",\"message\":\"restores\",\"schemaVersion\":1}\n"
        );
        assert!(badge(&levels[1..]).contains("\"red\""));
        assert!(badge(&levels[..1]).contains("\"brightgreen\""));
    }

    #[test]
    fn omitted_cases_do_not_turn_a_badge_red() {
        let without_soak = LevelReport { needs_soak: true, ..level("survives", 9, 9, 0) };
        assert!(badge(&[level("restores", 9, 9, 0), without_soak]).contains("\"brightgreen\""));
        let json = badge(&[level("restores", 9, 8, 0), level("rewinds", 9, 0, 0)]);
        assert!(json.contains("\"lightgrey\""), "{json}");
        assert!(json.contains("no level run in full"), "{json}");
    }
}

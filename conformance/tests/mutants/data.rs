//! Mutation tests for recovered data. Each defect (wrong items, wrong reads, lost writes) is injected into each
//! recovery mechanism: a kind of restore, export or import. The test cases that use generated datasets must catch it.

pub mod defects;
mod drill;
mod exploration;
mod situations;
pub mod target;

use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_cases::case::Case;
use lookback_cases::expectations::{Policy, Standing};
use lookback_cases::run::Verdict;
use lookback_cases::stored::CaseRun;
use lookback_check::check::SmokeProfile;

use crate::live_tables::{LIVE_TABLES, beside};
use crate::smoke::{self, Goal};
use crate::{control, culprits, format_verdicts, runner, trial};
use target::{Defect, damaged, damaged_model};

/// Each recovery mechanism as [`damaged_model`] names it, and the id prefix of cases that read its items in every way.
const MECHANISMS: [(&str, &str); 10] = [
    ("backup", "data-backup/restores"),
    ("system-backup", "data-system-backup/restores"),
    ("pitr", "data-pitr/older-than-recovery"),
    ("export-json", "data-export/json"),
    ("export-ion", "data-export/ion"),
    ("incremental-json", "data-incremental/periods"),
    ("incremental-ion", "data-incremental/periods"),
    ("import-json", "data-import/json"),
    ("import-ion", "data-import/ion"),
    ("import-csv", "data-import/csv"),
];

/// Each way in which the source table can have been created, and the cases that cover recovery from such a table: how their
/// names go on, and the dataset of the one that needs a clock.
const SOURCE_ORIGINS: [(&str, &str, &str); 5] = [
    ("backup", "after-a-backup", "bytes"),
    ("system-backup", "after-a-system-backup", "numbers"),
    ("pitr", "after-a-point-in-time", "text"),
    ("import-json", "after-an-import", "documents"),
    ("re-creation", "after-re-creation", "numbers"),
];

/// A defect in one recovery mechanism.
#[derive(Clone)]
struct DataMutant {
    defect_name: String,
    defect: Defect,
    mechanism: &'static str,
    /// If set, only tables that were created in this way have the defect.
    source_origin: Option<&'static str>,
    catcher: Catcher,
}

/// The case that has to catch a mutant.
#[derive(Clone)]
enum Catcher {
    /// One of the smoke profile, whose id contains `id_part`. It belongs to `group`, whose column of the table of paths it decides.
    Smoke {
        group: &'static str,
        id_part: &'static str,
    },
    /// The case with this id.
    Case(String),
}

impl DataMutant {
    fn name(&self) -> String {
        format!("data-{}-on-{}", self.defect_name, self.mechanism)
    }

    fn case_id<'a>(&'a self, smoke: &'a SmokeProfile) -> &'a str {
        match &self.catcher {
            Catcher::Smoke { .. } => smoke::case_for(smoke, &self.name()),
            Catcher::Case(id) => id,
        }
    }

    fn run(&self, case: &Case) -> CaseRun {
        let model = damaged_model(self.mechanism, self.source_origin, self.defect);
        runner::run_on(Arc::new(model), case)
    }

    fn into_smoke_goal(self) -> Option<Goal> {
        let Catcher::Smoke { group, id_part } = self.catcher else {
            return None;
        };
        let format = match self.mechanism.rsplit('-').next() {
            Some("json") => "\"DYNAMODB_JSON\"",
            Some("ion") => "\"ION\"",
            Some("csv") => "\"CSV\"",
            _ => "",
        };
        let same = self.clone();
        Some(Goal {
            run: Box::new(move |case| same.run(case)),
            name: self.name(),
            may_catch: Box::new(move |case| {
                case.capability() == group
                    && case.id.contains(id_part)
                    && case.source.to_string().contains(format)
            }),
            catches: Box::new(move |case| shows_wrong_copy(&self.run(case))),
        })
    }
}

fn shows_wrong_copy(run: &CaseRun) -> bool {
    // Cases call their source table `${t}`. A difference in that table would say nothing about the recovered copy.
    run.failure.as_ref().is_some_and(|failure| {
        !failure.step.contains("${t}") && failure.differences[0].at.starts_with("/Items/")
    })
}

/// Each defect in each mechanism that it applies to.
fn mutants() -> Vec<DataMutant> {
    let mut mutants = Vec::new();
    let in_smoke = |group, id_part| Catcher::Smoke { group, id_part };
    for (mechanism, id_prefix) in MECHANISMS {
        let mut add = |defect_name: &str, defect, source_origin, catcher| {
            mutants.push(DataMutant {
                defect_name: defect_name.to_owned(),
                defect,
                mechanism,
                source_origin,
                catcher,
            });
        };
        let is_incremental = mechanism.starts_with("incremental");
        let yields_table = !mechanism.starts_with("export") && !is_incremental;
        let is_import = mechanism.starts_with("import");
        for (name, dataset_kind, defect) in defects::all() {
            let applies = match defect {
                // CSV cannot represent binary values or nested documents.
                Defect::Items(_) => {
                    mechanism != "import-csv" || !["bytes", "documents"].contains(&dataset_kind)
                }
                Defect::Read(_) => yields_table,
                Defect::Write(_) => !is_import && !mechanism.ends_with("-ion"),
            };
            // The quick profile has no case that both waits long and has bulk data.
            let catcher = match is_incremental && ["large", "many"].contains(&dataset_kind) {
                true => Catcher::Case(format!("{id_prefix}-{dataset_kind}")),
                false => in_smoke(id_prefix.split('/').next().unwrap(), dataset_kind),
            };
            if applies {
                add(name, defect, None, catcher);
            }
        }
        if is_import || mechanism.ends_with("-ion") {
            continue;
        }
        // The smoke profile has one origin for each mechanism. Incremental exports need S3 anyway, so they take the import.
        let smoke_origin = if is_incremental {
            "import-json"
        } else {
            "backup"
        };
        let loses_last_item = Defect::Items(|items, _| drop(items.pop()));
        for (origin, name, dataset_kind) in SOURCE_ORIGINS {
            let catcher = match is_incremental {
                _ if origin == smoke_origin => in_smoke("data-chain", name),
                true => Catcher::Case(format!("data-chain/{name}-{dataset_kind}")),
                false => Catcher::Case(format!("data-chain/a-minute-{name}-numbers")),
            };
            let name = format!("loss-after-{origin}");
            add(&name, loses_last_item, Some(origin), catcher);
        }
        if !is_incremental {
            let name = "items-with-a-time-to-live-are-lost";
            let catcher = in_smoke("data-chain", "after-re-creation");
            add(name, defects::LOSES_ITEMS_WITH_TTL, None, catcher);
        }
    }
    mutants
}

/// The mutants that the smoke profile has to catch.
pub fn smoke_goals() -> impl Iterator<Item = Goal> {
    mutants()
        .into_iter()
        .filter_map(DataMutant::into_smoke_goal)
}

/// For each mutant, the test that its story shows the wrong item, the write of that item, and the call that has recovered it.
fn trials_of_stories(cases: &'static [Case], smoke: &'static SmokeProfile) -> Vec<Trial> {
    let mut trials = Vec::new();
    for (number, mutant) in mutants().into_iter().enumerate() {
        let trial = trial(format!("culprit-{}", mutant.name()), move || {
            let case = case_by_id(cases, mutant.case_id(smoke));
            let target = || {
                Arc::new(damaged_model(
                    mutant.mechanism,
                    mutant.source_origin,
                    mutant.defect,
                )) as _
            };
            let result = runner::judge(target, &[case]).remove(0);
            let recovery = match mutant.mechanism.split('-').next() {
                _ if matches!(mutant.defect, Defect::Write(_)) => None,
                Some("backup" | "system") => Some("RestoreTableFromBackup"),
                Some("pitr") => Some("RestoreTableToPointInTime"),
                Some("import") => Some("ImportTable"),
                _ => Some("ExportTableToPointInTime"),
            };
            culprits::assert_shows_wrong_item(&result, recovery);
        });
        trials.push(trial.with_ignored_flag(number % culprits::SAMPLE_STRIDE != 0));
    }
    trials
}

/// The test of each mutant, and tests that a mere change of encoding passes.
///
/// The case that catches a defect has to be one that `--profile quick` runs on a real clock. Only incremental exports are exempt,
/// since their period lasts at least a quarter of an hour. It also has to turn `stored_gate` red.
pub fn trials(
    cases: &'static [Case],
    smoke: &'static SmokeProfile,
    stored_gate: &'static Policy,
) -> Vec<Trial> {
    let mut trials = drill::trials();
    trials.extend(situations::trials(cases));
    // A defect of writes is on every table, and so is the live table's.
    let of_paths = mutants()
        .into_iter()
        .filter(|it| !matches!(it.defect, Defect::Write(_)));
    for (number, mutant) in of_paths.enumerate() {
        let mutant: &'static DataMutant = Box::leak(Box::new(mutant));
        for (position, (live_name, defect)) in LIVE_TABLES.into_iter().enumerate() {
            let name = format!("control-{}-beside-{live_name}", mutant.name());
            let trial = trial(name, move || {
                let case = case_by_id(cases, mutant.case_id(smoke));
                let live = || runner::model(&beside(defect, &crate::model::unmodified()));
                let target = || {
                    Arc::new(damaged(
                        live(),
                        mutant.mechanism,
                        mutant.source_origin,
                        mutant.defect,
                    )) as _
                };
                let result = runner::judge(target, &[case]).remove(0);
                assert!(
                    control::is_suspected(&result),
                    "{}",
                    control::summary(&result)
                );
            });
            let stride = control::SAMPLE_STRIDE * LIVE_TABLES.len();
            trials.push(
                trial.with_ignored_flag(number % stride != position * control::SAMPLE_STRIDE),
            );
        }
    }
    trials.extend(trials_of_stories(cases, smoke));
    for mutant in mutants() {
        let (name, mechanism) = (&mutant.defect_name, mutant.mechanism);
        let (origin, defect) = (mutant.source_origin, mutant.defect);
        trials.push(exploration::trial(name, mechanism, origin, defect));
        trials.push(trial(mutant.name(), move || {
            let case_id = mutant.case_id(smoke);
            let case = case_by_id(cases, case_id);
            assert!(
                smoke::runs_on_a_real_clock(case) || mechanism.starts_with("incremental"),
                "{case_id} is not quick"
            );
            let run = mutant.run(case);
            let (is_caught, standing) = (
                shows_wrong_copy(&run),
                stored_gate.standing_of(&(&run).into()),
            );
            assert!(is_caught, "not caught: {}", format_verdicts(&[run]));
            assert_eq!(standing, Standing::Unexpected, "{case_id}");
        }));
    }
    trials.extend(MECHANISMS.map(|(mechanism, id_prefix)| {
        trial(
            format!("data-other-spelling-passes-on-{mechanism}"),
            move || {
                let model = damaged_model(mechanism, None, defects::EQUIVALENT_ENCODING);
                let case = case_by_id(cases, &format!("{id_prefix}-numbers"));
                let run = runner::run_on(Arc::new(model), case);
                assert_eq!(run.verdict, Verdict::Pass, "{run:#?}");
            },
        )
    }));
    trials
}

fn case_by_id<'c>(cases: &'c [Case], id: &str) -> &'c Case {
    cases.iter().find(|case| case.id == id).expect(id)
}

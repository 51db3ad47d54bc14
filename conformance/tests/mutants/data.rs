//! Mutation tests for recovered data. Each defect (wrong items, wrong reads, lost writes) is injected into each
//! recovery mechanism: a kind of restore, export or import. The test cases that use generated datasets must catch it.

mod drill;
mod exploration;
mod situations;
pub mod target;

use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_case_format::case::Case;
use lookback_check::check::SmokeProfile;
use lookback_client::Target;
use lookback_judge::stored::Failure;
use lookback_mutants::Mutated;
use lookback_mutants::data::{Damage, damaging, defects};
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::{Criteria, Standing};

use crate::live_tables::{LIVE_TABLES, beside};
use crate::model::{Mutation, unmodified};
use crate::mutant::Layer;
use crate::smoke::{self, Goal};
use crate::{control, culprits, format_verdicts, runner, trial};
use target::{Defect, damaged_model};

/// Each recovery mechanism as [`damaged_model`] names it, and the id prefix of cases that read its items in every way.
const CASES_OF_MECHANISMS: [(&str, &str); 10] = [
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

/// Each way in which the source table can have been created, and the cases that cover recovery from such a table: how
/// their names go on, and the dataset of the one that needs a clock.
const CASES_OF_ORIGINS: [(&str, &str, &str); 5] = [
    ("backup", "after-a-backup", "bytes"),
    ("system-backup", "after-a-system-backup", "numbers"),
    ("pitr", "after-a-point-in-time", "text"),
    ("import-json", "after-an-import", "documents"),
    ("re-creation", "after-re-creation", "numbers"),
];

/// A defect in one recovery mechanism, and what has to catch it.
#[derive(Clone)]
struct DataMutant {
    damage: Damage,
    catcher: Catcher,
}

/// The case that has to catch a mutant.
#[derive(Clone)]
enum Catcher {
    /// One of the smoke profile, whose id contains `id_part`. It belongs to `group`, whose column of the table of paths
    /// it decides.
    Smoke { group: &'static str, id_part: &'static str },
    /// The case with this id.
    Case(String),
}

impl DataMutant {
    fn name(&self) -> String {
        self.damage.name()
    }

    fn case_id<'a>(&'a self, smoke: &'a SmokeProfile) -> &'a str {
        match &self.catcher {
            Catcher::Smoke { .. } => smoke::case_for(smoke, &self.name()),
            Catcher::Case(id) => id,
        }
    }

    fn target(&self) -> Arc<dyn Target> {
        let damage = &self.damage;
        Arc::new(damaged_model(damage.mechanism, damage.source_origin, damage.defect))
    }

    fn run(&self, case: &Case) -> CaseResult {
        runner::run_on(self.target(), case)
    }

    fn into_smoke_goal(self) -> Option<Goal> {
        let Catcher::Smoke { group, id_part } = self.catcher else {
            return None;
        };
        let format = match self.damage.mechanism.rsplit('-').next() {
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
                case.capability() == group && case.id.contains(id_part) && case.source().to_string().contains(format)
            }),
            catches: Box::new(move |case| shows_wrong_copy(&self.run(case))),
        })
    }
}

fn shows_wrong_copy(run: &CaseResult) -> bool {
    // Cases call their source table `${t}`. A difference in that table would say nothing about the recovered copy.
    run.failure
        .as_ref()
        .map(Failure::from)
        .is_some_and(|failure| !failure.step.contains("${t}") && failure.differences[0].at.starts_with("/Items/"))
}

fn mutants() -> Vec<DataMutant> {
    let mutants = Damage::all().into_iter().map(|damage| DataMutant { catcher: catcher_of(&damage), damage });
    mutants.collect()
}

fn catcher_of(damage: &Damage) -> Catcher {
    let in_smoke = |group, id_part| Catcher::Smoke { group, id_part };
    let is_incremental = damage.mechanism.starts_with("incremental");
    if let Some(dataset_kind) = damage.dataset_kind {
        let mut mechanisms = CASES_OF_MECHANISMS.into_iter();
        let (_, id_prefix) = mechanisms.find(|it| it.0 == damage.mechanism).unwrap();
        // The quick profile has no case that both waits long and has bulk data.
        if is_incremental && ["large", "many"].contains(&dataset_kind) {
            return Catcher::Case(format!("{id_prefix}-{dataset_kind}"));
        }
        return in_smoke(id_prefix.split('/').next().unwrap(), dataset_kind);
    }
    let Some(origin) = damage.source_origin else {
        return in_smoke("data-chain", "after-re-creation");
    };
    let mut origins = CASES_OF_ORIGINS.into_iter();
    let (_, name, dataset_kind) = origins.find(|it| it.0 == origin).unwrap();
    // The smoke profile has one origin for each mechanism. Incremental exports need S3 anyway, so they take the import.
    match (is_incremental, origin) {
        (true, "import-json") | (false, "backup") => in_smoke("data-chain", name),
        (true, _) => Catcher::Case(format!("data-chain/{name}-{dataset_kind}")),
        (false, _) => Catcher::Case(format!("data-chain/a-minute-{name}-numbers")),
    }
}

/// The name of each mutant of data and of situations, and the id of the case that has to catch it.
pub fn catchers(smoke: &SmokeProfile) -> Vec<(String, String)> {
    let mutants = mutants().into_iter();
    let of_data = mutants.map(|it| (it.name(), it.case_id(smoke).to_owned()));
    of_data.chain(situations::catchers()).collect()
}

/// The mutants that the smoke profile has to catch.
pub fn smoke_goals() -> impl Iterator<Item = Goal> {
    mutants().into_iter().filter_map(DataMutant::into_smoke_goal)
}

/// For each mutant, the test that its scenario shows the wrong item, the write of that item, and the call that has
/// recovered it.
fn trials_of_stories(cases: &'static [Case], smoke: &'static SmokeProfile) -> Vec<Trial> {
    let mut trials = Vec::new();
    for (number, mutant) in mutants().into_iter().enumerate() {
        let trial = trial(format!("culprit-{}", mutant.name()), move || {
            let case = case_by_id(cases, mutant.case_id(smoke));
            let result = runner::judge(|| mutant.target(), &[case]).remove(0);
            let recovery = match mutant.damage.mechanism.split('-').next() {
                _ if matches!(mutant.damage.defect, Defect::Write(_)) => None,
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
/// The case that catches a defect has to be one that `--profile quick` runs on a real clock. Only incremental exports
/// are exempt, since their period lasts at least a quarter of an hour. It also has to turn `stored_gate` red.
pub fn trials(cases: &'static [Case], smoke: &'static SmokeProfile, stored_gate: &'static Criteria) -> Vec<Trial> {
    let mut trials = drill::trials();
    trials.extend(situations::trials(cases));
    // A defect of writes is on every table, and so is the live table's.
    let of_paths = mutants().into_iter().filter(|it| !matches!(it.damage.defect, Defect::Write(_)));
    for (number, mutant) in of_paths.enumerate() {
        let mutant: &'static DataMutant = Box::leak(Box::new(mutant));
        for (position, (live_name, defect)) in LIVE_TABLES.into_iter().enumerate() {
            let name = format!("control-{}-beside-{live_name}", mutant.name());
            let trial = trial(name, move || {
                let case = case_by_id(cases, mutant.case_id(smoke));
                let damage = &mutant.damage;
                let of_path = damaging(damage.mechanism, damage.source_origin, damage.defect);
                let both = [of_path.clone(), beside(defect, &unmodified())];
                let layer = Layer::Model(of_path);
                let target = || Arc::new(Mutation::new(Mutated::stacked(&both)).in_process(&layer)) as _;
                let result = runner::judge(target, &[case]).remove(0);
                assert!(control::is_suspected(&result), "{}", control::summary(&result));
            });
            let stride = control::SAMPLE_STRIDE * LIVE_TABLES.len();
            trials.push(trial.with_ignored_flag(number % stride != position * control::SAMPLE_STRIDE));
        }
    }
    trials.extend(trials_of_stories(cases, smoke));
    for mutant in mutants() {
        let (name, mechanism) = (&mutant.damage.defect_name, mutant.damage.mechanism);
        let (origin, defect) = (mutant.damage.source_origin, mutant.damage.defect);
        trials.push(exploration::trial(name, mechanism, origin, defect));
        trials.push(trial(mutant.name(), move || {
            let case_id = mutant.case_id(smoke);
            let case = case_by_id(cases, case_id);
            assert!(
                smoke::runs_on_a_real_clock(case) || mechanism.starts_with("incremental"),
                "{case_id} is not quick"
            );
            let run = mutant.run(case);
            let (is_caught, standing) = (shows_wrong_copy(&run), stored_gate.standing_of(&run));
            assert!(is_caught, "not caught: {}", format_verdicts(&[run]));
            assert_eq!(standing, Standing::Unexpected, "{case_id}");
        }));
    }
    trials.extend(CASES_OF_MECHANISMS.map(|(mechanism, id_prefix)| {
        trial(format!("data-other-spelling-passes-on-{mechanism}"), move || {
            let model = damaged_model(mechanism, None, defects::EQUIVALENT_ENCODING);
            let case = case_by_id(cases, &format!("{id_prefix}-numbers"));
            let run = runner::run_on(Arc::new(model), case);
            assert_eq!(run.verdict, Verdict::Pass, "{run:#?}");
        })
    }));
    trials
}

fn case_by_id<'c>(cases: &'c [Case], id: &str) -> &'c Case {
    cases.iter().find(|case| case.id == id).expect(id)
}

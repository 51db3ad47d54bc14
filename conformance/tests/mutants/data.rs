//! Mutation tests for recovered data. Each defect (wrong items, wrong reads, lost writes) is injected into each
//! recovery mechanism: a kind of restore, export or import. The test cases that use generated datasets must catch it.

mod defects;
mod drill;
mod exploration;
mod situations;
mod target;

use std::sync::Arc;

use libtest_mimic::Trial;
use lookback_conformance::case::Case;
use lookback_conformance::cli::args::{CheckArgs, Profile};
use lookback_conformance::run::{CaseRun, Verdict};

use crate::hooks::modified_target::ModifiedTarget;
use crate::{format_verdicts, runner, trial};
use target::{Defect, damaged_model};

/// Each recovery mechanism as [`damaged_model`] names it, and the id prefix of the cases that must catch its
/// defects.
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

/// The tests of each defect in each mechanism that it applies to, and tests that a mere change of encoding passes.
///
/// The case that catches a defect has to be one that `--profile quick` runs on a real clock. Only incremental exports are exempt,
/// since their period lasts at least a quarter of an hour.
pub fn trials(cases: &'static [Case]) -> Vec<Trial> {
    let mut trials = drill::trials();
    trials.extend(situations::trials(cases));
    let mut add_trials = |name: String,
                          case_id: String,
                          mechanism: &'static str,
                          source_origin: Option<&'static str>,
                          defect: Defect| {
        trials.push(exploration::trial(&name, mechanism, source_origin, defect));
        trials.push(trial(format!("data-{name}-on-{mechanism}"), move || {
            let run = run_case(
                cases,
                &case_id,
                damaged_model(mechanism, source_origin, defect),
            );
            let case = cases.iter().find(|case| case.id == case_id).unwrap();
            let quick = CheckArgs {
                profile: Profile::Quick,
                ..CheckArgs::default()
            };
            let is_quick = quick.has_time_for(case, false) && case.waits_s() <= quick.wait_s_max();
            assert!(
                is_quick || mechanism.starts_with("incremental"),
                "{case_id} is not quick"
            );
            // Cases call their source table `${t}`. A difference in that table would say nothing about the recovered copy.
            let failure = run
                .failure
                .as_ref()
                .filter(|failure| !failure.step.contains("${t}"));
            let is_caught =
                failure.is_some_and(|failure| failure.differences[0].at.starts_with("/Items/"));
            assert!(is_caught, "not caught: {}", format_verdicts(&[run]));
        }));
    };
    for (mechanism, id_prefix) in MECHANISMS {
        let yields_table =
            !mechanism.starts_with("export") && !mechanism.starts_with("incremental");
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
            if applies {
                let case_id = match dataset_kind {
                    "many" if yields_table && !is_import => {
                        format!("data-{mechanism}/complete-when-active-many")
                    }
                    _ => format!("{id_prefix}-{dataset_kind}"),
                };
                add_trials(name.to_owned(), case_id, mechanism, None, defect);
            }
        }
        if !is_import && !mechanism.ends_with("-ion") {
            let loses_last_item = Defect::Items(|items, _| drop(items.pop()));
            for (source_origin, name, dataset_kind) in SOURCE_ORIGINS {
                let case_id = match mechanism.starts_with("incremental") {
                    true => format!("data-chain/{name}-{dataset_kind}"),
                    false => format!("data-chain/a-minute-{name}-numbers"),
                };
                add_trials(
                    format!("loss-after-{source_origin}"),
                    case_id,
                    mechanism,
                    Some(source_origin),
                    loses_last_item,
                );
            }
            if !mechanism.starts_with("incremental") {
                let case_id = "data-chain/a-minute-after-re-creation-numbers".to_owned();
                add_trials(
                    "items-with-a-time-to-live-are-lost".to_owned(),
                    case_id,
                    mechanism,
                    None,
                    defects::LOSES_ITEMS_WITH_TTL,
                );
            }
        }
    }
    trials.extend(MECHANISMS.map(|(mechanism, id_prefix)| {
        trial(
            format!("data-other-spelling-passes-on-{mechanism}"),
            move || {
                let run = run_case(
                    cases,
                    &format!("{id_prefix}-numbers"),
                    damaged_model(mechanism, None, defects::EQUIVALENT_ENCODING),
                );
                assert_eq!(run.verdict, Verdict::Pass, "{run:#?}");
            },
        )
    }));
    trials
}

fn run_case(cases: &[Case], id: &str, target: ModifiedTarget) -> CaseRun {
    let case = cases.iter().find(|case| case.id == id).expect(id);
    runner::run_on(Arc::new(target), case)
}

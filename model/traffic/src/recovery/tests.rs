//! Tests of recovery programs: random sequences of writes, backups, restores, exports and imports.
//!
//! A program's *script* is the test case generated from it,
//! whose *origins* say for each step where it comes from and what it checks.

use std::collections::BTreeSet;

use super::situation::{Pair, Path, Situation};
use super::state::{Prediction, State};
use super::*;
use crate::dataset::{Dataset, Kind};

#[test]
fn a_program_is_determined_by_its_seed_and_number() {
    let programs = Programs::default();
    assert_eq!(programs.draw(1, 2), programs.draw(1, 2));
    assert_ne!(programs.draw(1, 2), programs.draw(1, 3));
}

#[test]
fn every_step_and_rejection_occurs() {
    let (mut steps, mut reasons) = (BTreeSet::new(), BTreeSet::new());
    for number in 0..500 {
        let mut state = State::default();
        for step in Programs::default().draw(1, number).steps() {
            match state.apply(step).unwrap() {
                Prediction::Succeeds => {
                    steps.insert(format!("{:?}", std::mem::discriminant(step)));
                }
                Prediction::Rejected(reason) => drop(reasons.insert(reason)),
                Prediction::Indeterminate => {}
            }
        }
    }
    // `Step` has 27 variants and `Reason` has 6.
    assert_eq!((steps.len(), reasons.len()), (27, 6));
}

#[test]
fn only_the_steps_that_recover_items_cite_the_recovery_clauses() {
    let mut cited = BTreeSet::new();
    for number in 0..100 {
        for origin in Programs::default().draw(1, number).script().origins() {
            let is_listed = RECOVERY_CLAUSES.contains(&origin.clause);
            assert_eq!(is_listed, origin.is_needed_for_recovery, "{origin:?}");
            cited.extend(is_listed.then_some(origin.clause));
        }
    }
    assert_eq!(cited, RECOVERY_CLAUSES.into());
}

/// The pairs whose comparison a program's case completes.
fn pairs_of(program: &Program) -> Vec<Pair> {
    assert_eq!(Program::new(program.steps().to_vec()), *program);
    let script = program.script();
    let crossings = script.origins().split_inclusive(|it| it.pair.is_some());
    let pairs = crossings.filter_map(|origins| {
        let last = origins.last()?;
        let mut of_last_step = origins.iter().filter(|it| it.step == last.step);
        last.pair.filter(|_| of_last_step.any(|it| it.compares_items && !it.may_be_empty))
    });
    pairs.collect()
}

#[test]
fn every_pair_of_situation_and_path_ends_in_a_comparison_of_items() {
    let all = BTreeSet::from_iter(Pair::all());
    let drawn = (0..250).flat_map(|number| pairs_of(&Programs::default().draw(1, number)));
    assert_eq!(&all - &drawn.collect(), BTreeSet::new());
    let fixed = Path::ALL.into_iter().flat_map(|path| {
        let topics = Situation::TOPICS.iter();
        topics.flat_map(move |(_, situations)| pairs_of(&Program::crossing(path, situations, 1)))
    });
    assert_eq!(&all - &fixed.collect(), BTreeSet::new());
}

/// What a crossing brings back: for each table and export that holds recovered items, the number of their version, if
/// there is only one.
fn recovered_versions(program: &Program) -> Vec<Option<usize>> {
    let (mut state, mut versions) = (State::default(), Vec::new());
    for part in program.steps().iter().flat_map(Step::parts) {
        assert_eq!(state.apply(part), Some(Prediction::Succeeds), "{part:?}");
        let range = match part {
            Step::RestoreBackup { target, .. }
            | Step::RestoreToTime { target, .. }
            | Step::ImportExport { target, .. } => state.tables[&target.id].timeline.current(),
            Step::Export { export, .. } => state.exports[export].versions,
            _ => continue,
        };
        let is_period = matches!(part, Step::Export { scope: Scope::Incremental { .. }, .. });
        versions.push((is_period || range.is_single_version()).then_some(range.newest.number));
    }
    versions
}

#[test]
fn every_situation_has_different_states_before_during_and_after_it() {
    for pair @ Pair { situation, path } in Pair::all() {
        let expected = match (situation, path) {
            (Situation::Neighbour, Path::SystemBackup) => 2,
            // A write during a backup may or may not be in it.
            (Situation::WrittenDuringJob, Path::Backup) => 2,
            (_, Path::SystemBackup) => 1,
            (Situation::EndOfRetention, _) if path.needs_history() => 2,
            (Situation::Neighbour, _) => 4,
            (Situation::ManyBackups, Path::Backup) => 5,
            _ => 3,
        };
        let program = Program::crossing(path, &[situation], 1).with_shared_waits();
        let states = BTreeSet::from_iter(recovered_versions(&program).into_iter().flatten());
        assert!(states.len() >= expected, "{}: {states:?}", pair.name());
    }
}

#[test]
fn sharing_waits_loses_no_step_and_fits_two_paths_into_a_minute() {
    let is_wait = |step: &&Step| matches!(step, Step::Wait { .. } | Step::WaitForLag);
    for path in Path::ALL {
        for (topic, situations) in Situation::TOPICS {
            let program = Program::crossing(path, situations, 1);
            let shared = program.with_shared_waits();
            let [before, after] = [&program, &shared].map(|it| it.steps().iter().filter(|it| !is_wait(it)).count());
            assert_eq!(before, after, "{path:?} {topic}");
            // Only an on-demand backup on the side needs more than the minute.
            let is_short = matches!(path, Path::PointInTime | Path::SystemBackup);
            let [before, after] = [&program, &shared].map(|it| recovered_versions(it).iter().flatten().count());
            assert!(before <= after || is_short && *topic == "backups", "{path:?} {topic}");
            let waits_s = shared.steps().iter().map(|step| match step {
                Step::Wait { duration_s } => *duration_s,
                _ => 0,
            });
            let is_timed = ["expiry", "edges"].contains(topic);
            assert!(!is_short || is_timed || waits_s.sum::<u64>() <= 61, "{path:?} {topic}");
        }
    }
}

#[test]
fn a_program_waits_no_longer_than_allowed() {
    let programs = Programs::default();
    for number in 0..200 {
        let mut state = State::default();
        for step in programs.draw(1, number).steps() {
            state.apply(step);
        }
        assert!(state.now.s_min <= generate::WAIT_S_MAX);
    }
}

#[test]
fn only_writes_within_61_seconds_of_a_backup_may_or_may_not_be_in_it() {
    let allows_several_versions = |before_s, after_s| {
        let table = 0;
        let program = Program::new([
            Step::CreateTable {
                target: NewTable { id: 0, name: 0 },
                data: Dataset::new(Kind::Mixed, 0),
                has_indexes: false,
            },
            Step::Write { table },
            Step::Wait { duration_s: before_s },
            Step::CreateBackup { table, backup: 1 },
            Step::Wait { duration_s: after_s },
            Step::Write { table },
            Step::RestoreBackup { backup: 1, target: NewTable { id: 2, name: 2 }, overrides: Overrides::None },
        ]);
        // `or_since` in a case file accepts each item as it was at any time since an older version.
        program.script().case_file("", "", "").contains("or_since")
    };
    assert!(!allows_several_versions(61, 61) && allows_several_versions(60, 61) && allows_several_versions(61, 60));
}

#[test]
fn shrinking_reduces_steps_data_indexes_and_waits() {
    let restores_a_time = |program: &Program| {
        let script = program.script();
        script.origins().iter().any(|it| it.subject == "point in time")
    };
    let mut programs = (0..).map(|number| Programs::default().draw(1, number));
    let mut program = programs.find(restores_a_time).unwrap();
    while let Some(simpler) = program.simplifications().into_iter().find(restores_a_time) {
        program = simpler;
    }
    assert_eq!(program.steps().len(), 5, "{program:#?}");
    assert!(program.steps().contains(&Step::Wait { duration_s: 5 }));
    let Step::CreateTable { data, has_indexes: false, .. } = &program.steps()[0] else { panic!("{program:#?}") };
    assert!(data.simplifications().is_empty());
}

#[test]
fn shrinking_replaces_an_import_that_does_not_matter() {
    let is_import = |step: &Step| matches!(step, Step::ImportFiles { .. });
    let programs = (0..).map(|number| Programs::default().draw(1, number));
    let mut steps = programs.flat_map(|it| it.steps().to_vec());
    let Some(ref import @ Step::ImportFiles { target, .. }) = steps.find(is_import) else { unreachable!() };
    let write = Step::Write { table: target.id };
    let program = Program::new([import.clone(), write.clone()]);
    assert_eq!(program.steps().len(), 2);
    let is_direct = |it: &Program| it.steps().last() == Some(&write) && !it.steps().iter().any(is_import);
    assert!(program.simplifications().iter().any(is_direct));
}

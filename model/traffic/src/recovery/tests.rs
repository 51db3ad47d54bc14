//! Tests of recovery programs: random sequences of writes, backups, restores, exports and imports.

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

/// The pairs that a program takes to their end.
fn pairs_of(program: &Program) -> Vec<Pair> {
    assert_eq!(Program::new(program.steps().to_vec()), *program);
    let pairs = program.steps().iter().filter_map(|step| match step {
        Step::Crossed { pair, .. } => Some(*pair),
        _ => None,
    });
    pairs.collect()
}

#[test]
fn every_pair_of_situation_and_path_occurs() {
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
        let program = Program::crossing(path, &[situation], 1);
        let states = BTreeSet::from_iter(recovered_versions(&program).into_iter().flatten());
        assert!(states.len() >= expected, "{}: {states:?}", pair.name());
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
        recovered_versions(&program) == [None]
    };
    assert!(!allows_several_versions(61, 61) && allows_several_versions(60, 61) && allows_several_versions(61, 60));
}

#[test]
fn shrinking_reduces_steps_data_indexes_and_waits() {
    let restores_a_time = |program: &Program| {
        let mut state = State::default();
        program.steps().iter().any(|step| {
            state.apply(step) == Some(Prediction::Succeeds) && matches!(step, Step::RestoreToTime { mark: Some(_), .. })
        })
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

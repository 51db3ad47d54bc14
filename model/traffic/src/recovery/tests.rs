//! Tests of recovery programs: random sequences of writes, backups, restores, exports and imports.
//!
//! A feature's *probe* is the minimal program that uses it. A program's *script* is the test case generated from it,
//! whose *origins* say for each step where it comes from and what it checks.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::{TestError, TestRunner};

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
fn every_step_feature_and_rejection_occurs() {
    let (mut steps, mut features, mut reasons) =
        (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for number in 0..500 {
        let mut state = State::default();
        for step in Programs::default().draw(1, number).steps() {
            match state.apply(step).unwrap() {
                Prediction::Succeeds => {
                    steps.insert(format!("{:?}", std::mem::discriminant(step)));
                    features.extend(step.features());
                }
                Prediction::Rejected(reason) => drop(reasons.insert(reason)),
                Prediction::Indeterminate => {}
            }
        }
    }
    // `Step` has 27 variants and `Reason` has 6.
    assert_eq!(
        (steps.len(), features.len(), reasons.len()),
        (27, Feature::ALL.len(), 6)
    );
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
        last.pair
            .filter(|_| of_last_step.any(|it| it.compares_items && !it.may_be_empty))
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

/// What a crossing brings back: for each table and export that holds recovered items, the number of their version, if there is only one.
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
        let is_period = matches!(
            part,
            Step::Export {
                scope: Scope::Incremental { .. },
                ..
            }
        );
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
            let [before, after] =
                [&program, &shared].map(|it| it.steps().iter().filter(|it| !is_wait(it)).count());
            assert_eq!(before, after, "{path:?} {topic}");
            // Only an on-demand backup on the side needs more than the minute.
            let is_short = matches!(path, Path::PointInTime | Path::SystemBackup);
            let [before, after] =
                [&program, &shared].map(|it| recovered_versions(it).iter().flatten().count());
            assert!(
                before <= after || is_short && *topic == "backups",
                "{path:?} {topic}"
            );
            let waits_s = shared.steps().iter().map(|step| match step {
                Step::Wait { duration_s } => *duration_s,
                _ => 0,
            });
            let is_timed = ["expiry", "edges"].contains(topic);
            assert!(
                !is_short || is_timed || waits_s.sum::<u64>() <= 61,
                "{path:?} {topic}"
            );
        }
    }
}

/// Expectations of `explore` rely on this. The hashes are those of commit 07437955.
#[test]
fn a_seed_still_gives_its_released_programs() {
    for (wait_s_max, expected) in [
        (Programs::default().wait_s_max, 17_649_862_624_950_427_677),
        (90, 9_170_477_584_092_219_979),
        (2_000, 6_783_903_602_902_579_962),
    ] {
        let programs = Programs {
            wait_s_max,
            has_every_state: false,
            ..Programs::default()
        };
        let steps = Vec::from_iter((0..160).map(|it| programs.draw(7, it).steps));
        let text = serde_json::to_vec(&steps).unwrap();
        let hash = text.iter().fold(0_u64, |hash, it| {
            hash.wrapping_mul(31).wrapping_add(u64::from(*it))
        });
        assert_eq!(hash, expected, "{wait_s_max}");
    }
}

#[test]
fn a_missing_feature_leaves_out_only_the_situations_that_need_it() {
    let situations = [
        Situation::IndexBackfilling,
        Situation::TokenReplayed,
        Situation::Neighbour,
    ];
    let program = Program::crossing(Path::Backup, &situations, 1);
    let reached = pairs_of(&program.without(|it| it == Feature::Transactions));
    let reached = Vec::from_iter(reached.iter().map(|it| it.situation));
    assert_eq!(reached, [Situation::IndexBackfilling, Situation::Neighbour]);
}

#[test]
fn situations_only_add_to_the_program_of_a_seed() {
    let released = Programs {
        has_situations: false,
        ..Programs::default()
    };
    for number in 0..20 {
        let (before, now) = (
            released.draw(7, number),
            Programs::default().draw(7, number),
        );
        assert!(now.steps().starts_with(before.steps()) && pairs_of(&before).is_empty());
    }
}

#[test]
fn a_program_waits_no_longer_than_allowed() {
    let programs = Programs {
        wait_s_max: 80,
        ..Programs::default()
    };
    for number in 0..200 {
        let mut state = State::default();
        for step in programs.draw(1, number).steps() {
            state.apply(step);
        }
        assert!(state.now.s_min <= 80);
    }
}

#[test]
fn each_feature_probe_ends_with_a_step_that_needs_the_feature() {
    for &(feature, name) in Feature::ALL {
        let probe = feature.probe();
        let last = probe.script().origins().last().unwrap().step;
        assert!(probe.steps()[last].features().contains(&feature), "{name}");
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
            Step::Wait {
                duration_s: before_s,
            },
            Step::CreateBackup { table, backup: 1 },
            Step::Wait {
                duration_s: after_s,
            },
            Step::Write { table },
            Step::RestoreBackup {
                backup: 1,
                target: NewTable { id: 2, name: 2 },
                overrides: Overrides::None,
            },
        ]);
        // `or_since` in a case file accepts each item as it was at any time since an older version.
        program.script().case_file("", "", "").contains("or_since")
    };
    assert!(
        !allows_several_versions(61, 61)
            && allows_several_versions(60, 61)
            && allows_several_versions(61, 60)
    );
}

#[test]
fn comparing_an_empty_table_does_not_count_as_checking_items() {
    let checks_items = |feature: Feature| {
        feature
            .probe()
            .script()
            .origins()
            .iter()
            .any(|it| it.compares_items && !it.may_be_empty)
    };
    assert!(
        !checks_items(Feature::Backups)
            && !checks_items(Feature::Exports)
            && checks_items(Feature::Imports)
    );
}

#[test]
fn shrinking_reduces_steps_data_indexes_and_waits() {
    let result = TestRunner::deterministic().run(&Programs::default(), |program| {
        let script = program.script();
        prop_assert!(
            script
                .origins()
                .iter()
                .all(|it| it.subject != "point in time")
        );
        Ok(())
    });
    let Err(TestError::Fail(_, program)) = result else {
        panic!("{result:?}")
    };
    assert_eq!(program.steps().len(), 5, "{program:#?}");
    assert!(program.steps().contains(&Step::Wait { duration_s: 5 }));
    let Step::CreateTable {
        data,
        has_indexes: false,
        ..
    } = &program.steps()[0]
    else {
        panic!("{program:#?}")
    };
    assert!(data.simplifications().is_empty());
}

#[test]
fn shrinking_replaces_an_import_that_does_not_matter() {
    let is_import = |step: &Step| matches!(step, Step::ImportFiles { .. });
    let mut runner = TestRunner::deterministic();
    let programs = std::iter::repeat_with(|| Programs::default().new_tree(&mut runner).unwrap());
    let mut steps = programs.flat_map(|it| it.current().steps().to_vec());
    let Some(ref import @ Step::ImportFiles { target, .. }) = steps.find(is_import) else {
        unreachable!()
    };
    let write = Step::Write { table: target.id };
    let program = Program::new([import.clone(), write.clone()]);
    assert_eq!(program.steps().len(), 2);
    let is_direct =
        |it: &Program| it.steps().last() == Some(&write) && !it.steps().iter().any(is_import);
    assert!(program.simplifications().iter().any(is_direct));
}

//! What the schedule generates depends on the seed and on the results of the probes, and on nothing else.

use std::collections::{BTreeMap, BTreeSet};

use lookback_machine::Feature;

use super::Schedule;
use crate::generate::Numbered;
use crate::settings::{Settings, Support};

const SEED: u64 = 7;

fn settings() -> Settings {
    Settings { seed: SEED, steps: 1_200, has_small_data: true, ..Settings::default() }
}

/// The random programs of a run.
struct Generation {
    /// The text of each, by its number.
    programs: BTreeMap<u64, String>,
    avoided: BTreeMap<String, Support>,
}

/// Generates for a service with this `support` for some features, on which all others work. Up to `start_count`
/// programs start at a time, and the one that has started last ends first.
fn generate(settings: &Settings, features: &[Feature], support: Support, start_count: usize) -> Generation {
    let mut schedule = Schedule::on_movable_clock(settings);
    let mut running = Vec::new();
    let mut programs = BTreeMap::new();
    loop {
        running.extend(std::iter::from_fn(|| schedule.next()).take(start_count));
        let queue = &mut schedule.queue;
        let Some(Numbered { number, planned }) = running.pop() else {
            let avoided = queue.avoided();
            return Generation { programs, avoided };
        };
        queue.note_end(number);
        match planned.probed {
            Some(feature) if features.contains(&feature) => {
                queue.note_probe(feature, support, BTreeSet::new());
            }
            Some(feature) => queue.note_probe(feature, Support::Works, BTreeSet::new()),
            None => {
                programs.insert(number, planned.program.script.file().to_string());
            }
        }
    }
}

fn random_programs(features: &[Feature], support: Support, start_count: usize) -> Vec<String> {
    let generation = generate(&settings(), features, support, start_count);
    generation.programs.into_values().collect()
}

#[test]
fn programs_do_not_depend_on_when_the_probes_end() {
    let in_turn = random_programs(&[Feature::Exports], Support::Missing, 1);
    let at_once = random_programs(&[Feature::Exports], Support::Missing, 100);
    assert!(in_turn.len() > 4 && in_turn == at_once);
    let has_export = |program: &String| program.contains("ExportTableToPointInTime");
    assert!(!in_turn.iter().any(has_export));
}

#[test]
fn few_programs_take_a_broken_path() {
    let programs = random_programs(&[Feature::Backups], Support::Broken, 1);
    let with_backups = programs.iter().filter(|it| it.contains("CreateBackup"));
    assert_eq!(with_backups.count(), 1);
}

#[test]
fn a_service_without_recovery_gets_no_random_program() {
    let recovery = [Feature::Backups, Feature::PointInTime, Feature::Imports];
    assert!(random_programs(&recovery, Support::Missing, 1).is_empty());
}

#[test]
fn the_repair_of_an_avoided_feature_changes_no_program() {
    for support in [Support::Broken, Support::Missing] {
        let before = generate(&settings(), &[Feature::Backups], support, 1);
        let settings = Settings { avoided: before.avoided, ..settings() };
        let after = generate(&settings, &[], Support::Works, 1);
        assert!(before.programs == after.programs, "{support:?}");
    }
}

#[test]
fn the_shards_draw_the_programs_of_the_whole_run() {
    let programs_of = |shard: &str| {
        let settings = Settings { steps: 1_800, shard: shard.parse().unwrap(), ..settings() };
        generate(&settings, &[], Support::Works, 1).programs
    };
    let of_shards = ["0/4", "1/4", "2/4", "3/4"].into_iter().flat_map(programs_of);
    assert!(BTreeMap::from_iter(of_shards) == programs_of("0/1"));
}

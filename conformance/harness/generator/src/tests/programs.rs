//! Whole programs are valid, repeatable, and have what their plans promise.

use std::collections::BTreeSet;

use lookback_case_format::case::fault::Fault;
use lookback_case_format::case::load;
use lookback_machine::write::LARGE;
use lookback_machine::{Feature, Path};
use proptest::prelude::*;
use serde_json::Value;

use super::{FULL_DATA, SEED, SMALL_DATA};
use crate::{ProgramPlan, fixed_scripts};

const MEBIBYTE: usize = 1 << 20;

#[test]
fn every_fixed_scenario_is_possible() {
    for (name, script) in fixed_scripts() {
        assert!(!script.named(name).steps.is_empty());
    }
}

#[test]
fn a_program_is_the_case_that_its_file_gives() {
    for number in [0, 2] {
        let script = ProgramPlan::new(SEED, number, SMALL_DATA).on_real_clock(7_200).script();
        let text = script.case_file("t", "", "").to_string();
        let read = load::parse("a/b", "b.json", &text).unwrap().program().clone();
        let drawn = script.named("a/b".to_owned());
        // `assert_eq!` would print both programs.
        assert!(format!("{drawn:?}") == format!("{read:?}"), "program {number}");
    }
}

#[test]
fn a_service_without_any_feature_gets_a_valid_program_in_every_turn() {
    for number in 0..4 {
        let mut plan = ProgramPlan::new(SEED, number, FULL_DATA).with_one_of(&[Fault::LostResponse]);
        plan.features.clear();
        assert!(!plan.script().named(String::new()).steps.is_empty());
    }
}

/// The size of a template `${repeat:UNIT:COUNT}` whose unit has a quote, a delimiter and a line break, and otherwise 0.
fn difficult_bytes_of_text(template: &str) -> usize {
    let parts: Vec<&str> = template.trim_end_matches('}').split(':').collect();
    match parts[..] {
        [_, unit, count] if unit.contains("\",\n") => unit.len() * count.parse::<usize>().unwrap(),
        _ => 0,
    }
}

/// How much difficult text there is in the items or the records that a step expects.
fn difficult_bytes_of_step(step: &Value) -> usize {
    let mut bytes = 0;
    for field in ["are", "contain", "changes"] {
        let Some(entries) = step[field].as_array() else {
            continue;
        };
        for entry in entries {
            // A record of an incremental export has its item under `new`.
            let item = entry.get("new").unwrap_or(entry);
            bytes += item[LARGE]["S"].as_str().map_or(0, difficult_bytes_of_text);
        }
    }
    bytes
}

#[test]
fn the_second_program_takes_over_a_mebibyte_of_difficult_text_through_each_path() {
    for seed in 0..3 {
        let script = ProgramPlan::new(seed, 1, FULL_DATA).script();
        let mut paths = BTreeSet::new();
        for (step, origin) in script.program.steps.iter().zip(&script.origins) {
            if difficult_bytes_of_step(&step.file()) > MEBIBYTE {
                paths.extend(origin.path);
            }
        }
        assert_eq!(paths, Path::ALL.into(), "seed {seed}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(6))]

    #[test]
    fn a_program_depends_on_its_plan_alone_and_uses_only_its_features(seed: u64, number in 0..64_u64) {
        let plan = ProgramPlan::new(seed, number, SMALL_DATA);
        let file = plan.script().file();
        prop_assert!(file == plan.script().file());
        let text = file.to_string();
        for (feature, word) in [
            (Feature::Imports, "ImportTable"),
            (Feature::Transactions, "TransactWriteItems"),
            (Feature::TimeToLive, "UpdateTimeToLive"),
            (Feature::RecoveryPeriods, "RecoveryPeriodInDays"),
            (Feature::LocalIndexes, "LocalSecondaryIndex"),
            (Feature::CapacityChanges, "PROVISIONED"),
        ] {
            prop_assert!(plan.features.contains(&feature) || !text.contains(word), "{word}");
        }
    }
}

//! A plan gives the same run after it is saved, or after its steps are listed explicitly.

use lookback_sim::campaign::ResultFile;
use lookback_sim::{Campaign, Level, Plan, Profile, Report, RunOptions, Specimen, StepList, Steps, run, run_on};

fn plan(seed: u64) -> Plan {
    let mut profile = Profile::swarm(seed);
    profile.load_us = 8_000_000;
    profile.expiry = true;
    Plan::new(seed, profile)
}

fn run_listing_steps(plan: &Plan) -> Report {
    let options = RunOptions { level: Level::Trace, list_steps: true, ..RunOptions::default() };
    run_on(&Specimen, plan, options).unwrap()
}

#[test]
fn plans_round_trip_through_json() {
    let generated = plan(3);
    let listed = generated.clone().with_steps(run_listing_steps(&generated).steps.unwrap());
    for plan in [generated, listed] {
        assert_eq!(Plan::from_json(&plan.to_json()).unwrap(), plan);
    }
}

/// The files are in the format of the first release (commit 81a9360).
#[test]
fn plans_and_results_of_the_first_release_round_trip() {
    let plan = include_str!("../../../../conformance/tests/compatibility/plan.json");
    assert_eq!(Plan::from_json(plan).unwrap().to_json(), plan);
    let results = include_str!("../../../../conformance/tests/compatibility/campaign.json");
    assert_eq!(Campaign::from_json(results).unwrap().to_json(), results);
}

#[test]
fn plans_and_results_of_commit_5d9ecff_round_trip() {
    let plan = include_str!("../../../../conformance/tests/compatibility/5d9ecff/plan.json");
    assert_eq!(Plan::from_json(plan).unwrap().to_json(), plan);
    let results = include_str!("../../../../conformance/tests/compatibility/5d9ecff/campaign.json");
    assert_eq!(Campaign::from_json(results).unwrap().to_json(), results);
}

#[test]
fn the_results_of_a_shard_of_commit_08a0cc1c_round_trip() {
    let results = include_str!("../../../../conformance/tests/compatibility/08a0cc1c/campaign.json");
    assert_eq!(ResultFile::from_json(results).unwrap().to_json(), results);
}

#[test]
fn the_results_of_earlier_releases_round_trip() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../conformance/tests/compatibility");
    for release in ["be526b03", "dfaa9eaf"] {
        for name in ["campaign", "campaign-reference", "campaign-shard"] {
            let text = std::fs::read_to_string(format!("{folder}/{release}/{name}.json")).unwrap();
            assert_eq!(ResultFile::from_json(&text).unwrap().to_json(), text);
        }
    }
}

#[test]
fn replaying_the_listed_steps_reproduces_a_run() {
    for seed in 1..=4 {
        let generated = plan(seed);
        let original_run = run_listing_steps(&generated);
        let steps = original_run.steps.clone().unwrap();
        assert!(steps.steps.len() > 20, "seed {seed}: {}", steps.steps.len());
        let replayed_run = run_listing_steps(&generated.with_steps(steps.clone()));
        assert_eq!(replayed_run.logged.digest, original_run.logged.digest, "seed {seed}");
        assert_eq!(replayed_run.steps.unwrap(), steps);
    }
}

#[test]
fn only_listed_steps_run() {
    let generated = plan(1);
    let steps = run_listing_steps(&generated).steps.unwrap();
    let first_five_steps = StepList { steps: steps.steps.into_iter().take(5).collect(), read_at_end: false, ..steps };
    let report = run(&Plan { faults: Vec::new(), ..generated.with_steps(first_five_steps) }).unwrap();
    assert!(report.is_good());
    // There are more calls than steps: each table creation and each admin operation takes several calls.
    assert!(report.stats.calls < 30, "{}", report.stats.calls);
}

#[test]
fn a_plan_of_another_version_is_refused() {
    let mut plan = plan(1);
    plan.version = 99;
    let error = Plan::from_json(&plan.to_json()).unwrap_err();
    assert!(error.contains("99"), "{error}");
    // The steps are generated from the seed, not listed.
    assert!(matches!(plan.steps, Steps::Drawn));
}

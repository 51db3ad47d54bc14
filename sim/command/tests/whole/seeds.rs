//! Without a deliberately planted bug, runs have no violations and all their operations finish.

use lookback_sim::{Plan, Profile, Report, RunOptions, Specimen, run, run_on};

/// Asserts that the seeds pass, and returns their reports.
fn assert_pass(seeds: std::ops::RangeInclusive<u64>, profile: impl Fn(u64) -> Profile) -> Vec<Report> {
    let reports = seeds.map(|seed| {
        let report = run(&Plan::new(seed, profile(seed))).unwrap();
        let violations = &report.verdict.violations;
        let summaries: Vec<&str> = violations.iter().map(|it| it.witness.summary.as_str()).collect();
        assert!(report.is_good(), "seed {seed}: {summaries:?} {:?} {:?}", report.verdict.unknowns, report.unfinished);
        report
    });
    reports.collect()
}

/// The number of backups, restores and exports whose content the runs read.
fn count_backups_restores_and_exports(reports: &[Report]) -> u64 {
    reports.iter().map(|report| report.stats.artefacts).sum()
}

fn count_faults(reports: &[Report]) -> usize {
    reports.iter().map(|report| report.plan.faults.len()).sum()
}

/// `.ci/run` runs 200 of them.
#[test]
fn quick_seeds_with_crashes_pass() {
    let reports = assert_pass(1..=6, Profile::quick);
    assert!(count_backups_restores_and_exports(&reports) >= 30 && count_faults(&reports) >= 15);
}

/// Swarm testing: each seed enables a different subset of the kinds of fault.
#[test]
fn swarm_seeds_pass() {
    let reports = assert_pass(100..=107, Profile::swarm);
    assert!(count_backups_restores_and_exports(&reports) >= 20);
}

/// In this seed a leader's disk loses synced data, so writes that the node had acknowledged are missing after its
/// restart.
#[test]
fn a_leader_that_lost_synced_data_recovers() {
    assert_pass(14..=14, |seed| Profile::exporting(seed).hybrid());
}

/// In this seed the routers still cache the map of a table whose replicas have been removed.
#[test]
fn a_router_forgets_a_table_that_has_no_replicas() {
    assert_pass(985..=985, Profile::swarm);
}

/// In this seed one node misses a split, and another may not vote because its disk has lost data.
#[test]
fn a_node_that_missed_a_split_joins_the_children() {
    assert_pass(902..=902, Profile::swarm);
}

#[test]
fn with_hybrid_time_backups_are_consistent_snapshots() {
    let reports = assert_pass(1..=10, |seed| Profile::quick(seed).hybrid());
    let rule_names = |report: &Report| report.verdict.rules.iter().map(|it| it.rule.name()).collect();
    let rules: Vec<Vec<&str>> = reports.iter().map(rule_names).collect();
    // The rule `common-cut` checks that all items of a backup come from one instant.
    assert!(rules.iter().all(|rules| rules.contains(&"common-cut")));
    assert!(count_backups_restores_and_exports(&reports) >= 50);
}

#[test]
fn loads_with_legacy_parameters_pass() {
    let options = RunOptions { list_steps: true, ..RunOptions::default() };
    for seed in 1..=3 {
        let mut profile = Profile::quick(seed);
        profile.load.values.legacy_per_mille = 700;
        let report = run_on(&Specimen, &Plan::new(seed, profile), options).unwrap();
        assert!(report.is_good(), "seed {seed}: {:?}", report.verdict);
        let text = serde_json::to_string(&report.steps.unwrap()).unwrap();
        for member in ["AttributeUpdates", "Expected"] {
            assert!(text.contains(member), "seed {seed}: no {member}");
        }
    }
}

/// Without faults, an operation that always fails is a finding.
#[test]
fn seeds_without_faults_pass() {
    for profile in [Profile::busy, Profile::contended, Profile::exporting] {
        assert_pass(1..=1, |seed| Profile {
            rates: lookback_sim::Rates::default(),
            loss_per_mille: 0,
            ..profile(seed)
        });
    }
}

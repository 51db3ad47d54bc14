//! Runs reach the rare situations that the coverage counters ("sometimes" assertions) track.

use std::collections::BTreeMap;

use lookback_sim::{Plan, Profile, Sometimes, run};

#[test]
fn busy_runs_reach_rare_situations() {
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for seed in 1..=10 {
        let report = run(&Plan::new(seed, Profile::busy(seed))).unwrap();
        assert!(report.is_good(), "seed {seed}: {:?}", report.unfinished);
        for (name, count) in report.sometimes {
            *counts.entry(name).or_default() += count;
        }
    }
    assert_eq!(counts.len(), Sometimes::ALL.len());
    let required = [
        Sometimes::SnapshotThenLog,
        // Of two writes very close to the time of a backup or restore, one is included and the other is not.
        Sometimes::OneInOneOut,
        Sometimes::RestoreDuringLeaderLoss,
        Sometimes::TornUploadSentAgain,
        Sometimes::EntriesReplaced,
    ];
    let missed = required.iter().filter(|it| counts.get(it.name()) == Some(&0));
    assert_eq!(missed.count(), 0, "{counts:?}");
}

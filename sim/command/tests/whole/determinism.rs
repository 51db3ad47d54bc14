//! The same seed gives the same run. This test compares runs within one process; the tests of the `simulate` command
//! compare runs in two processes (its `--meta` option).

use lookback_sim::{Plan, Profile, run};

#[test]
fn event_log_digest_is_determined_by_the_seed() {
    let digest = |seed| {
        let mut profile = Profile::quick(1);
        profile.load_us = 5_000_000;
        let report = run(&Plan::new(seed, profile)).unwrap();
        report.logged.digest
    };
    assert_eq!(digest(1), digest(1));
    assert_ne!(digest(1), digest(2));
}

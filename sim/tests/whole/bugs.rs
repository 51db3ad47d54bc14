//! The checker catches planted bugs: defects that are deliberately switched on in the specimen.

use lookback_sim::{Bug, Plan, run};

/// The number of seeds within which a bug must be caught.
const SEEDS_MAX: u64 = 60;

fn is_caught(bug: Bug, seed: u64) -> bool {
    let report = run(&Plan::new(seed, bug.profile(seed)).with_bug(bug));
    // A panic counts as caught.
    !report.is_ok_and(|report| report.is_good())
}

#[test]
fn a_sample_of_planted_bugs_is_caught() {
    let undetected = Bug::ALL.iter().step_by(12).filter(|bug| {
        let caught = (1..=SEEDS_MAX).any(|seed| is_caught(**bug, seed));
        !caught
    });
    let undetected: Vec<&str> = undetected.map(|bug| bug.name()).collect();
    assert_eq!(undetected, Vec::<&str>::new());
}

#[test]
fn bug_names_round_trip() {
    for bug in Bug::ALL {
        assert_eq!(Bug::from_name(bug.name()), Some(*bug));
    }
}

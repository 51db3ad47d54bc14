//! A backup's content may be off by up to a minute. The specimen keeps this promise if its clock skew is below a
//! minute, and breaks it otherwise.

use lookback_checker::verdict::Rule;
use lookback_sim::{Plan, Profile, run};

fn plan_with_skew(seed: u64, skew_us: i64) -> Plan {
    let mut profile = Profile::quick(seed).skewed(skew_us);
    // Shorter than the one-minute band: it is the clock skew that can put a write outside it.
    profile.load_us = 20_000_000;
    profile.rates = lookback_sim::Rates::default();
    Plan::new(seed, profile)
}

#[test]
fn clock_skew_below_a_minute_causes_no_violation() {
    for seed in 1..=4 {
        let report = run(&plan_with_skew(seed, 20_000_000)).unwrap();
        assert!(report.is_good(), "seed {seed}: {:?}", report.verdict);
    }
}

#[test]
fn clock_skew_above_a_minute_is_detected() {
    let is_detected = (1..=6).any(|seed| {
        let mut profile = plan_with_skew(seed, 300_000_000).profile;
        // The search for a witness takes long on a busy item.
        profile.load_us /= 4;
        let report = run(&Plan::new(seed, profile)).unwrap();
        let violations = &report.verdict.violations;
        violations.iter().any(|it| it.rule == Rule::ItemOrder)
    });
    assert!(is_detected);
}

//! `search` reports a failing seed even if its plan cannot be shrunk.

use std::rc::Rc;

use lookback_checker::Contract;
use lookback_sim::{Finding, Plan, Profile, RunContext, Specimen, Store, System, search};

struct PanickingSystem;

impl System for PanickingSystem {
    fn name(&self) -> &str {
        "a store that panics"
    }

    fn contract(&self, _profile: &Profile) -> Contract {
        Contract::snapshot()
    }

    fn start(&self, _context: &RunContext) -> Rc<dyn Store> {
        panic!("the store cannot start")
    }
}

fn quick_plan(seed: u64) -> Plan {
    Plan::new(seed, Profile::quick(seed))
}

#[test]
fn a_panic_is_reported() {
    let failure = search(&PanickingSystem, quick_plan, 3..6, 100).unwrap();
    assert_eq!((failure.seed, &failure.finding), (3, &Finding::Panic));
    let shrunk_plan = &failure.small.plan;
    assert_eq!(*shrunk_plan, quick_plan(3));
    assert!(failure.to_string().contains("the store cannot start"));
}

#[test]
fn a_failure_is_reported_without_a_budget_for_shrinking() {
    let bug = lookback_sim::PlantedBug::ALL[0];
    let plan = |seed| Plan::new(seed, lookback_sim::Profile::named(bug.shown_by(), seed).unwrap()).with_bug(bug);
    let failure = search(&Specimen, plan, 1..=60, 0).unwrap();
    let shrunk_plan = &failure.small.plan;
    assert_eq!(*shrunk_plan, plan(failure.seed));
}

#[test]
fn a_correct_store_has_no_failure() {
    assert!(search(&Specimen, quick_plan, [1], 100).is_none());
}

//! Compares the checker with a brute-force oracle on tiny histories.
//!
//! The oracle tries every order of the operations over all items. A transaction or a snapshot is one step; any other
//! backup, restore or export is one read per item. The checker must report exactly the illegal histories.
//!
//! Each witness about one item must also be minimal.

mod oracle;
mod tiny;

use lookback_checker::contract::{Joint, Promise, Scope, TimeMargins};
use lookback_checker::judge::judge_trace;
use lookback_checker::trace::Trace;
use lookback_checker::{Contract, Options, Outcome};

use crate::rng::Rng;
use crate::witness::check_all_minimal;
use tiny::{ArtefactMode, TinyHistory};

/// Histories per batch.
const HISTORIES: u64 = 20_000;

/// A contract with one kind of backup for each [`ArtefactMode`], each read within a second of the time it represents.
fn contract() -> Contract {
    let mut contract = Contract::snapshot();
    contract.name = "tiny".to_owned();
    contract.artefacts.clear();
    for mode in ArtefactMode::ALL {
        // When the items may be read, which of them at one instant, and whether they must agree with ordinary reads.
        let guarantees = Promise {
            band_us: TimeMargins::both(tiny::SECOND_US),
            tied: if mode.is_atomic() { Scope::Table } else { Scope::Item },
            joint: if mode.is_writes_only() { Joint::No } else { Joint::Documented },
            ..Promise::default()
        };
        contract.artefacts.insert(mode.kind().to_owned(), guarantees);
    }
    contract
}

#[derive(Debug, Default)]
struct Tally {
    legal: u64,
    illegal: u64,
    /// The illegal histories in which only the order of transactions and snapshots is wrong.
    without_single_order: u64,
    /// Histories with DynamoDB's legacy write parameters: the number of illegal ones, then of legal ones.
    legacy: [u64; 2],
}

fn compare_with_oracle(first_seed: u64) -> Tally {
    let contract = contract();
    let mut tally = Tally::default();
    for seed in first_seed..first_seed + HISTORIES {
        let tiny = TinyHistory::generate(&mut Rng::new(seed));
        let legal = oracle::is_legal(&tiny);
        let trace = Trace::new(&tiny.history(), &contract);
        let verdict = judge_trace(&trace, &contract, &Options::default());
        let describe = || format!("seed {seed}: {tiny:#?}\n{verdict:#?}");
        assert_ne!(verdict.outcome(), Outcome::Unknown, "{}", describe());
        assert!(verdict.remarks.is_empty(), "{}", describe());
        if let Err(reason) = check_all_minimal(&trace, &verdict) {
            panic!("{reason}: {}", describe());
        }
        // With so few steps the exhaustive search often gives up, and the checker falls back on its heuristic searches.
        let few_steps = Options { steps_max: 1 + seed % 12, witnesses_max: 1, ..Options::default() };
        let limited_outcome = judge_trace(&trace, &contract, &few_steps).outcome();
        assert!(
            [verdict.outcome(), Outcome::Unknown].contains(&limited_outcome),
            "{limited_outcome:?} in few steps: {}",
            describe()
        );
        if tiny.has_legacy_writes() {
            tally.legacy[usize::from(legal)] += 1;
        }
        match (legal, verdict.is_pass()) {
            (true, true) => tally.legal += 1,
            (true, false) => panic!("a legal history is a violation: {}", describe()),
            (false, true) => panic!("an illegal history passes: {}", describe()),
            (false, false) => tally.illegal += 1,
        }
        let mut headlines = verdict.violations.iter().map(|it| it.witness.headline());
        tally.without_single_order += u64::from(headlines.any(|it| it.contains("single order")));
    }
    assert!(tally.legal > HISTORIES / 4, "{tally:?}");
    assert!(tally.illegal > HISTORIES / 8, "{tally:?}");
    assert!(tally.without_single_order > HISTORIES / 1_000, "{tally:?}");
    let legacy_count_min = HISTORIES / 25;
    assert!(tally.legacy.iter().all(|it| *it > legacy_count_min), "{tally:?}");
    tally
}

#[test]
fn verdicts_on_tiny_histories_match_brute_force() {
    compare_with_oracle(0);
}

#[test]
#[ignore = "a long campaign"]
fn verdicts_on_many_more_tiny_histories_match_brute_force() {
    for batch in 1..5 {
        println!("{:?}", compare_with_oracle(batch * HISTORIES));
    }
}

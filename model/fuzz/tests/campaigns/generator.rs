//! The random programs reach every feature, and shrink well.

use lookback_reference::Choices;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{RngAlgorithm, TestError, TestRng, TestRunner};

use crate::fixture::*;
use crate::program::program;
use crate::program::tally::Tally;
use crate::service::pitr_property::run;

/// Runs 60 programs and sums their counters. `choices` gives the model's configuration for each seed.
fn run_many_programs(choices: impl Fn(u64) -> Choices) -> Tally {
    let mut runner = TestRunner::deterministic();
    (0..60).fold(Tally::default(), |sum, seed| {
        let program = program().new_tree(&mut runner).unwrap().current();
        sum.plus(run(choices(seed), &program).tally)
    })
}

#[track_caller]
fn assert_every_feature_exercised(tally: Tally) {
    assert!(tally.writes > 500 && tally.transactions > 30, "{tally:?}");
    assert!(tally.cancelled_transactions > 5, "{tally:?}");
    assert!(tally.expired_items > 20, "{tally:?}");
    assert!(tally.restores > 500, "{tally:?}");
    assert!(tally.restores_differing_from_current_table > 100, "{tally:?}");
    assert!(tally.rejected_restore_times > 20, "{tally:?}");
    assert!(tally.restores_without_recovery > 5, "{tally:?}");
    assert!(tally.system_backups_listed > 20, "{tally:?}");
    assert!(tally.system_backups_restored > 3, "{tally:?}");
    assert!(tally.full_length_windows > 5, "{tally:?}");
    assert!(tally.shortened_windows > 5, "{tally:?}");
    assert!(tally.backups_restored > 50, "{tally:?}");
    assert!(tally.backups_in_use > 5 && tally.deleted_backups > 5, "{tally:?}");
    assert!(tally.restores_into_original > 5, "{tally:?}");
}

#[test]
fn the_programs_exercise_every_feature() {
    let tally = run_many_programs(|_| Choices::exact());
    assert_every_feature_exercised(tally);
    assert_eq!(tally.backups_differing_from_request_time, 0);
}

#[test]
fn adversarial_programs_exercise_every_feature() {
    let tally = run_many_programs(Choices::adversarial);
    assert_every_feature_exercised(tally);
    assert!(tally.backups_differing_from_request_time > 5, "{tally:?}");
}

/// Checks proptest's shrinking with a property that is false on purpose: that no restore differs from the current
/// table. The counterexample must shrink to a few steps with short waits.
#[test]
fn a_failing_program_shrinks_to_few_steps_and_short_gaps() {
    let config = ProptestConfig { failure_persistence: None, max_shrink_iters: 1_000, ..ProptestConfig::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let outcome = runner.run(&program(), |program| {
        let tally = run(Choices::exact(), &program).tally;
        prop_assert_eq!(tally.restores_differing_from_current_table, 0);
        Ok(())
    });
    let Err(TestError::Fail(_, shrunk)) = outcome else {
        panic!("no restore differed from the current table: {outcome:?}");
    };
    let gaps_us: i64 = shrunk.iter().map(|step| step.gap_us).sum();
    assert!(shrunk.len() <= 3, "{shrunk:?}");
    assert!(gaps_us <= SECOND_US, "{shrunk:?}");
}

impl Tally {
    /// Adds the counts field by field.
    fn plus(self, other: Self) -> Self {
        Self {
            writes: self.writes + other.writes,
            transactions: self.transactions + other.transactions,
            cancelled_transactions: self.cancelled_transactions + other.cancelled_transactions,
            expired_items: self.expired_items + other.expired_items,
            restores: self.restores + other.restores,
            restores_differing_from_current_table: self.restores_differing_from_current_table
                + other.restores_differing_from_current_table,
            rejected_restore_times: self.rejected_restore_times + other.rejected_restore_times,
            restores_without_recovery: self.restores_without_recovery + other.restores_without_recovery,
            system_backups_listed: self.system_backups_listed + other.system_backups_listed,
            system_backups_restored: self.system_backups_restored + other.system_backups_restored,
            full_length_windows: self.full_length_windows + other.full_length_windows,
            shortened_windows: self.shortened_windows + other.shortened_windows,
            backups_restored: self.backups_restored + other.backups_restored,
            backups_differing_from_request_time: self.backups_differing_from_request_time
                + other.backups_differing_from_request_time,
            backups_in_use: self.backups_in_use + other.backups_in_use,
            deleted_backups: self.deleted_backups + other.deleted_backups,
            restores_into_original: self.restores_into_original + other.restores_into_original,
        }
    }
}

//! Histories of the test store are legal: none is a violation, and small ones get a definite pass, not an
//! unknown verdict, unless a backup, restore or export was requested while its table was being replaced.

use lookback_checker::{Options, Outcome, judge};
use proptest::prelude::*;

use crate::store::{Plan, Scenario, StoreKind};

/// A strategy for the random seeds of a history with fewer than `calls` planned calls.
fn plan(calls: usize) -> impl Strategy<Value = Plan> {
    let calls = prop::collection::vec(any::<u64>(), 0..calls);
    (any::<u64>(), calls).prop_map(|(workload, calls)| Plan { workload, calls })
}

fn assert_no_violation(plan: &Plan, store_kind: StoreKind, must_pass: bool) -> Result<(), TestCaseError> {
    let scenario = Scenario::from_plan(plan, store_kind);
    let verdict = judge(&scenario.history(), &store_kind.contract(), &Options::default());
    prop_assert!(verdict.violations.is_empty(), "{verdict:#?}\n{}", scenario.text());
    if must_pass && !scenario.has_ambiguous_source_table {
        prop_assert_eq!(verdict.outcome(), Outcome::Pass, "{}", scenario.text());
    }
    Ok(())
}

/// Defines two property tests for each kind of store: one with small histories and one with large ones.
macro_rules! legal {
    ($($store_kind:ident: $small:ident, $large:ident;)*) => {
        proptest! {
            #![proptest_config(ProptestConfig { cases: 300, max_shrink_iters: 2_000, failure_persistence: None, ..ProptestConfig::default() })]
            $(
                #[test]
                fn $small(plan in plan(16)) {
                    assert_no_violation(&plan, StoreKind::$store_kind, true)?;
                }
            )*
        }
        proptest! {
            #![proptest_config(ProptestConfig { cases: 40, max_shrink_iters: 2_000, failure_persistence: None, ..ProptestConfig::default() })]
            $(
                #[test]
                fn $large(plan in plan(120)) {
                    assert_no_violation(&plan, StoreKind::$store_kind, false)?;
                }
            )*
        }
    };
}

legal! {
    Dynamodb: small_histories_of_dynamodb_pass, large_histories_of_dynamodb_are_no_violation;
    DynamodbObserved: small_histories_of_dynamodb_as_observed_pass, large_histories_of_dynamodb_as_observed_are_no_violation;
    DynamodbSkewed: small_histories_with_skewed_clocks_pass, large_histories_with_skewed_clocks_are_no_violation;
    Snapshot: small_histories_of_a_snapshot_store_pass, large_histories_of_a_snapshot_store_are_no_violation;
    LogPrefix: small_histories_of_a_log_store_pass, large_histories_of_a_log_store_are_no_violation;
    LogPosition: small_histories_with_positions_pass, large_histories_with_positions_are_no_violation;
    SqlStatement: small_histories_of_statements_pass, large_histories_of_statements_are_no_violation;
}

#[test]
fn generated_histories_use_both_legacy_parameters_and_expressions() {
    let scenarios = (0..100).map(|seed| Scenario::generate(seed, StoreKind::Dynamodb).text());
    let text: String = scenarios.collect();
    for member in [
        "AttributeUpdates",
        "Expected",
        "\"AND\"",
        "\"OR\"",
        "AttributesToGet",
        "KeyConditions",
        "UpdateExpression",
        "ConditionExpression",
        "ProjectionExpression",
        "KeyConditionExpression",
    ] {
        assert!(text.contains(member), "{member}");
    }
}

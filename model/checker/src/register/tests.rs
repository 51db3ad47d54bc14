//! Compares both linearizability algorithms, the interval-based fast path (`zones`) and the general search, with a
//! brute-force oracle.

use proptest::prelude::*;

use super::windows::{Windows, intersection};
use super::*;

/// An evaluator for counters and conditions over small values. The operations, by id:
///
/// - 0 writes 5 if the item is absent;
/// - 1 is a failed attempt at operation 0, so it shows that the item exists;
/// - 2 writes 4 if the value is 5;
/// - 3 is a partial read that shows that the value is at most 2;
/// - 4 adds one;
/// - each n from 10 on adds n - 8.
struct ArithmeticEvaluator {
    /// A value that may expire, and the time from which it may.
    expires: Option<(ValueId, i64)>,
}

impl Changes for ArithmeticEvaluator {
    fn apply(&mut self, change: u32, value: ValueId) -> Option<ValueId> {
        match change {
            0 => (value == ABSENT).then_some(5),
            1 => (value != ABSENT).then_some(value),
            2 => (value == 5).then_some(4),
            3 => (value <= 2).then_some(value),
            4 => Some(value + 1),
            addition => Some(value + addition - 8),
        }
    }

    fn is_read(&self, change: u32) -> bool {
        matches!(change, 1 | 3)
    }

    fn writes(&self, change: u32) -> Option<ValueId> {
        match change {
            0 => Some(5),
            2 => Some(4),
            _ => None,
        }
    }

    fn likeness(&mut self, value: ValueId, other: ValueId) -> u32 {
        100_u32.saturating_sub(value.abs_diff(other))
    }

    fn expires_us(&mut self, value: ValueId) -> Option<i64> {
        self.expires.and_then(|(expiring, at_us)| (value == expiring).then_some(at_us))
    }
}

/// Tries every order, applying each operation as early as possible. An expiry may come between any two.
fn try_all_orders(value: ValueId, at_us: i64, remaining: &mut Vec<Op>, changes: &mut ArithmeticEvaluator) -> bool {
    if remaining.iter().all(|op| !op.must) {
        return true;
    }
    for index in 0..remaining.len() {
        let op = remaining[index];
        let instant_us = at_us.max(op.lo_us);
        if instant_us > op.hi_us {
            continue;
        }
        let after = match op.effect {
            Effect::Sees(read_value) => (read_value == value).then_some(value),
            Effect::Writes(written) => Some(written),
            Effect::Changes(change) => changes.apply(change, value),
        };
        let Some(after) = after else { continue };
        remaining.swap_remove(index);
        let found = try_all_orders(after, instant_us, remaining, changes);
        remaining.push(op);
        let last = remaining.len() - 1;
        remaining.swap(index, last);
        if found {
            return true;
        }
    }
    match changes.expires_us(value) {
        Some(expires_us) => try_all_orders(ABSENT, at_us.max(expires_us), remaining, changes),
        None => false,
    }
}

fn plain_op() -> impl Strategy<Value = Op> {
    let effect = prop_oneof![
        3 => (0_u32..4).prop_map(Effect::Sees),
        3 => (0_u32..4).prop_map(Effect::Writes),
    ];
    op_in_random_interval(effect)
}

/// A plain read or write, or an [`ArithmeticEvaluator`] operation with an id below `change_count`.
fn op_with_updates(change_count: u32) -> impl Strategy<Value = Op> {
    let effect = prop_oneof![
        3 => (0_u32..6).prop_map(Effect::Sees),
        2 => (0_u32..8).prop_map(Effect::Writes),
        4 => (0..change_count).prop_map(Effect::Changes),
    ];
    op_in_random_interval(effect)
}

/// Random reads, writes and conditional operations; some lists also have increments.
fn ops_with_updates() -> impl Strategy<Value = Vec<Op>> {
    (4_u32..6).prop_flat_map(|change_count| prop::collection::vec(op_with_updates(change_count), 0..6))
}

fn op_in_random_interval(effect: impl Strategy<Value = Effect>) -> impl Strategy<Value = Op> {
    (effect, 0_i64..12, 0_i64..8, prop::bool::weighted(0.7)).prop_map(|(effect, lo_us, duration_us, acknowledged)| {
        let is_read = matches!(effect, Effect::Sees(_) | Effect::Changes(1 | 3));
        let must = is_read || acknowledged;
        Op { lo_us, hi_us: if must { lo_us + duration_us } else { UNBOUNDED_US }, effect, must }
    })
}

/// The effect of a plain write, a conditional write or an addition.
fn write_effect() -> impl Strategy<Value = Effect> {
    prop_oneof![
        (0_u32..7).prop_map(Effect::Writes),
        prop::sample::select(vec![0, 2, 4, 4, 10]).prop_map(Effect::Changes),
    ]
}

fn brute_force(initial: ValueId, ops: &[Op], changes: &mut ArithmeticEvaluator) -> Order {
    if try_all_orders(initial, i64::MIN, &mut ops.to_vec(), changes) { Order::Possible } else { Order::Impossible }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 10_000, ..ProptestConfig::default() })]

    #[test]
    fn plain_reads_and_writes_match_brute_force(
        initial in 0_u32..3,
        ops in prop::collection::vec(plain_op(), 0..7),
    ) {
        let mut evaluator = ArithmeticEvaluator { expires: None };
        let expected = brute_force(initial, &ops, &mut evaluator);
        prop_assert_eq!(search::order(initial, &ops, &mut evaluator, 1_000_000), expected);
        if let Some(possible) = zones::Zones::default().order(initial, &ops) {
            prop_assert_eq!(possible, expected == Order::Possible);
        }
        prop_assert_eq!(Solver::new(1_000_000).order(initial, &ops, &mut evaluator, false), expected);
    }

    #[test]
    fn counters_conditions_and_expiry_match_brute_force(
        initial in 0_u32..3,
        ops in ops_with_updates(),
        expires in prop::option::of((1_u32..5, 0_i64..16)),
    ) {
        let mut changes = ArithmeticEvaluator { expires };
        let expected = brute_force(initial, &ops, &mut changes);
        let order = Solver::new(1_000_000).order(initial, &ops, &mut changes, expires.is_some());
        prop_assert_eq!(order, expected);
    }

    #[test]
    fn an_extra_read_is_linearizable_exactly_within_the_value_windows(
        initial in 0_u32..3,
        ops in prop::collection::vec(plain_op(), 0..6),
        value in 0_u32..4,
    ) {
        let mut evaluator = ArithmeticEvaluator { expires: None };
        if brute_force(initial, &ops, &mut evaluator) != Order::Possible {
            return Ok(());
        }
        let instants = Windows::new(initial, &ops, &mut evaluator).of_value(|it| it == value);
        for at_us in -1_i64..22 {
            let mut modified_ops = ops.clone();
            modified_ops.push(Op { lo_us: at_us, hi_us: at_us, effect: Effect::Sees(value), must: true });
            let is_linearizable = brute_force(initial, &modified_ops, &mut evaluator) == Order::Possible;
            let is_in_window = !intersection(&instants, &[(at_us, at_us)]).is_empty();
            prop_assert!(is_in_window || !is_linearizable, "a read of {value} is linearizable at {at_us}, outside {instants:?}");
            let fast_path_applies = zones::Zones::default().order(initial, &modified_ops).is_some();
            let has_one_source = ops.iter().filter(|op| op.effect == Effect::Writes(value)).count()
                + usize::from(initial == value) == 1;
            if fast_path_applies && has_one_source {
                prop_assert!(is_linearizable || !is_in_window, "a read of {value} is not linearizable at {at_us}, inside {instants:?}");
            }
        }
    }

    #[test]
    fn a_write_can_be_linearized_only_within_its_window(
        initial in 0_u32..3,
        ops in prop::collection::vec(plain_op(), 1..6),
    ) {
        let mut evaluator = ArithmeticEvaluator { expires: None };
        if brute_force(initial, &ops, &mut evaluator) != Order::Possible {
            return Ok(());
        }
        let windows = Windows::new(initial, &ops, &mut evaluator);
        for index in 0..ops.len() {
            if !(ops[index].must && matches!(ops[index].effect, Effect::Writes(_))) {
                continue;
            }
            let instants = windows.of_write(index);
            for at_us in -1_i64..22 {
                let mut modified_ops = ops.clone();
                let inside_call = ops[index].lo_us <= at_us && at_us <= ops[index].hi_us;
                (modified_ops[index].lo_us, modified_ops[index].hi_us) = (at_us, at_us);
                let is_linearizable = inside_call && brute_force(initial, &modified_ops, &mut evaluator) == Order::Possible;
                let is_in_window = !intersection(&instants, &[(at_us, at_us)]).is_empty();
                prop_assert!(is_in_window || !is_linearizable, "the write is linearizable at {at_us}, outside {instants:?}");
            }
        }
    }

    #[test]
    fn optional_writes_match_brute_force(
        reads in prop::collection::vec((0_u32..7, 0_i64..12, 0_i64..4), 1..3),
        writes in prop::collection::vec((write_effect(), 0_i64..12), 0..5),
    ) {
        let reads = reads.into_iter().map(|(value, lo_us, duration_us)| {
            Op { lo_us, hi_us: lo_us + duration_us, effect: Effect::Sees(value), must: true }
        });
        let writes = writes
            .into_iter()
            .map(|(effect, lo_us)| Op { lo_us, hi_us: UNBOUNDED_US, effect, must: false });
        let ops: Vec<Op> = reads.chain(writes).collect();
        let mut changes = ArithmeticEvaluator { expires: None };
        let expected = brute_force(ABSENT, &ops, &mut changes);
        prop_assert_eq!(search::order(ABSENT, &ops, &mut changes, 1_000_000), expected);
    }

    #[test]
    fn reads_after_the_farthest_instant_do_not_affect_the_result(
        initial in 0_u32..3,
        ops in ops_with_updates(),
    ) {
        let mut changes = ArithmeticEvaluator { expires: None };
        let result = search::search(initial, &ops, &mut changes, 1_000_000);
        if result.order != Order::Impossible {
            return Ok(());
        }
        let is_read = |op: &Op| matches!(op.effect, Effect::Sees(_) | Effect::Changes(1 | 3));
        let relevant_ops = ops.iter().filter(|op| !is_read(op) || op.lo_us <= result.farthest_us);
        let relevant_ops: Vec<Op> = relevant_ops.copied().collect();
        prop_assert_eq!(brute_force(initial, &relevant_ops, &mut changes), Order::Impossible);
    }
}

#[test]
fn a_search_that_takes_too_many_steps_is_unknown_and_never_possible() {
    let concurrent_op = |effect| Op { lo_us: 0, hi_us: 10, effect, must: true };
    // Twenty concurrent additions have too many partial sums to search, and none of the sums is 99,999.
    let mut ops: Vec<Op> = (10..30).map(|change| concurrent_op(Effect::Changes(change))).collect();
    ops.push(concurrent_op(Effect::Sees(99_999)));
    let mut changes = ArithmeticEvaluator { expires: None };
    assert_eq!(search::order(0, &ops, &mut changes, 500), Order::Unknown);
}

#[test]
fn hundreds_of_unanswered_writes_stay_within_the_step_limit() {
    let mut ops = Vec::new();
    for round in 0..500_i64 {
        let unanswered = |effect| Op { lo_us: 10 * round, hi_us: UNBOUNDED_US, effect, must: false };
        let value = 1_000 + 10 * round as ValueId;
        // Every fourth put took effect and was then incremented, as the read shows.
        ops.push(unanswered(Effect::Writes(value)));
        ops.push(unanswered(Effect::Changes(4)));
        if round % 4 == 0 {
            ops.push(Op { lo_us: 10 * round + 4, hi_us: 10 * round + 6, effect: Effect::Changes(4), must: true });
            ops.push(Op { lo_us: 10 * round + 7, hi_us: 10 * round + 9, effect: Effect::Sees(value + 1), must: true });
        }
    }
    let mut changes = ArithmeticEvaluator { expires: None };
    assert_eq!(search::order(0, &ops, &mut changes, 1_000_000), Order::Possible);
}

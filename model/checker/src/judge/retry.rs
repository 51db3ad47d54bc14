//! Decides whether one item is linearizable, by trying several search strategies in turn.
//!
//! Two things make a legal history expensive for the exhaustive search. A wrong choice is detected only at the end of
//! the read that it contradicts, which for a backup is thousands of operations later. And at each dead end the search
//! tries all combinations of the unanswered writes since the start of the history. The heuristic (*guided*) searches
//! use a lookahead to avoid the first problem, and prefer few and recent unanswered writes to avoid the second. They
//! only restrict the search space, so a linearization that they find is valid. Their failure proves nothing: only the
//! exhaustive search can report that none exists.

use crate::register::search::{Features, SearchStrategy, require_sole_providers, search_with_strategy};
use crate::register::{Op, Order, Solver, ValueId};
use crate::trace::{ItemChanges, ItemFeatures};

/// The step limit of the first attempt, per operation. A search that takes more steps than this has usually made a
/// wrong choice long before.
const QUICK_STEPS_PER_OP: u64 = 20;

/// The settings of the heuristic searches. Each considers older unanswered writes than the one before.
const GUIDED_STRATEGIES: [SearchStrategy; 3] = [
    SearchStrategy { optional_write_age_max: 160, optional_write_penalty: 20 },
    SearchStrategy { optional_write_age_max: 640, optional_write_penalty: 20 },
    SearchStrategy { optional_write_age_max: usize::MAX, optional_write_penalty: 20 },
];

/// Whether the operations are linearizable. Each search first runs with a small step limit, and then with the solver's.
pub(super) fn check_linearizable(
    solver: &mut Solver,
    initial: ValueId,
    ops: &[Op],
    changes: &mut ItemChanges<'_>,
) -> Order {
    let steps_max = solver.steps_max;
    solver.steps_max = steps_max.min(QUICK_STEPS_PER_OP * ops.len() as u64);
    let order = try_each_search(solver, initial, ops, changes);
    let limit_was_reduced = std::mem::replace(&mut solver.steps_max, steps_max) < steps_max;
    match order {
        Order::Unknown if limit_was_reduced => try_each_search(solver, initial, ops, changes),
        order => order,
    }
}

fn try_each_search(solver: &mut Solver, initial: ValueId, ops: &[Op], changes: &mut ItemChanges<'_>) -> Order {
    let may_expire = changes.may_expire();
    let order = solver.order(initial, ops, changes, may_expire);
    if order != Order::Unknown {
        return order;
    }
    let mut features = ItemFeatures::new(changes, ops);
    match guided_search_succeeds(initial, ops, &mut features, solver.steps_max) {
        true => Order::Possible,
        false => Order::Unknown,
    }
}

/// Whether one of the guided searches, each of up to `steps_max` steps, finds a linearization.
pub(super) fn guided_search_succeeds(
    initial: ValueId,
    ops: &[Op],
    features: &mut dyn Features,
    steps_max: u64,
) -> bool {
    let mut ops = ops.to_vec();
    require_sole_providers(initial, &mut ops, features);
    GUIDED_STRATEGIES
        .into_iter()
        .any(|strategy| search_with_strategy(initial, &ops, features, steps_max, strategy).order == Order::Possible)
}

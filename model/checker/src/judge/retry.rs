//! Decides one item by a sequence of searches.
//!
//! Two things make a legal history expensive for the exhaustive search. A wrong choice shows only at the end of the read
//! that it contradicts, which for a backup is thousands of operations later. And at each dead end the search combines all
//! unanswered writes since the start of the history. The guided searches look ahead against the first, and prefer few and
//! recent unanswered writes against the second. They only narrow the problem, so an order that they find is legal. Their
//! failure proves nothing: only the exhaustive search reports that there is no order.

use crate::register::search::{SearchStrategy, confirm_only_sources, search_by};
use crate::register::{Op, Order, Solver, ValueId};
use crate::trace::{ItemChanges, ItemFeatures};

/// A search that takes more steps than this has usually made a wrong choice long before.
const QUICK_STEPS_PER_OP: u64 = 20;

const GUIDED: [SearchStrategy; 3] = [
    SearchStrategy {
        reach: 160,
        penalty: 20,
    },
    SearchStrategy {
        reach: 640,
        penalty: 20,
    },
    SearchStrategy {
        reach: usize::MAX,
        penalty: 20,
    },
];

/// Whether the operations have an order. Each search is first run briefly, and then up to the solver's step limit.
pub(super) fn order(
    solver: &mut Solver,
    initial: ValueId,
    ops: &[Op],
    changes: &mut ItemChanges<'_>,
) -> Order {
    let steps_max = solver.steps_max;
    solver.steps_max = steps_max.min(QUICK_STEPS_PER_OP * ops.len() as u64);
    let order = try_each_search(solver, initial, ops, changes);
    let was_brief = std::mem::replace(&mut solver.steps_max, steps_max) < steps_max;
    match order {
        Order::Unknown if was_brief => try_each_search(solver, initial, ops, changes),
        order => order,
    }
}

fn try_each_search(
    solver: &mut Solver,
    initial: ValueId,
    ops: &[Op],
    changes: &mut ItemChanges<'_>,
) -> Order {
    let may_expire = changes.may_expire();
    match solver.order(initial, ops, changes, may_expire) {
        Order::Unknown if finds_order(initial, ops, changes, solver.steps_max) => Order::Possible,
        order => order,
    }
}

/// Whether one of the guided searches, each of up to `steps_max` steps, finds an order.
fn finds_order(
    initial: ValueId,
    ops: &[Op],
    changes: &mut ItemChanges<'_>,
    steps_max: u64,
) -> bool {
    let mut features = ItemFeatures::new(changes, ops);
    let mut ops = ops.to_vec();
    confirm_only_sources(initial, &mut ops, &mut features);
    GUIDED.into_iter().any(|strategy| {
        search_by(initial, &ops, &mut features, steps_max, strategy).order == Order::Possible
    })
}

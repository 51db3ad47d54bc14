//! The general linearizability search, for counters, conditions, repeated values and expiry.
//!
//! The search visits the starts and ends of operations in time order. A *state* is the item's value and the set of
//! pending operations that have taken effect. Writes take effect as late as possible: when an operation ends without
//! having taken effect, the search branches over the orders of the pending writes (just-in-time linearization, after
//! Lowe). Reads change nothing, so they take effect as early as possible.
//!
//! Three optimisations keep it fast:
//!
//! - `simplify` first removes redundant reads and irrelevant writes, and merges indistinguishable values.
//! - Optional writes (those with an unknown outcome) are tried last. `walk` expands the state that got farthest with
//!   the fewest of them, and tries only the earliest of identical ones.
//! - `visited` prunes a state if an earlier one was at the same start or end with the same value, and had linearized
//!   the same non-optional writes, a superset of its reads and a subset of its optional writes.
//!
//! `search_with_strategy` also uses `lookahead`, which prunes a state as soon as a later operation can no longer be
//! satisfied.

mod layout;
mod lookahead;
mod simplify;
mod visited;
mod walk;

use self::layout::Layout;
pub(crate) use self::lookahead::{Feature, Features, NoFeatures, require_sole_providers};
use self::walk::BestFirstSearch;
pub(crate) use self::walk::SearchStrategy;
use super::{Changes, Op, Order, ValueId};

/// The result of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SearchResult {
    /// Whether the operations are linearizable.
    pub order: Order,
    /// The latest instant that any partial linearization reached, in microseconds. Later operations did not affect the
    /// result.
    pub farthest_us: i64,
    /// How many steps the search took.
    pub steps: u64,
}

/// Searches for a linearization within the step limit.
pub fn order(initial: ValueId, ops: &[Op], changes: &mut dyn Changes, steps_max: u64) -> Order {
    search(initial, ops, changes, steps_max).order
}

/// Like [`order`], and also reports how far the search got.
pub fn search(initial: ValueId, ops: &[Op], changes: &mut dyn Changes, steps_max: u64) -> SearchResult {
    let farthest_first = SearchStrategy { optional_write_age_max: usize::MAX, optional_write_penalty: 0 };
    search_with_strategy(initial, ops, &mut NoFeatures(changes), steps_max, farthest_first)
}

/// Like [`search`], with a lookahead and a given strategy for optional writes.
pub(crate) fn search_with_strategy(
    initial: ValueId,
    ops: &[Op],
    features: &mut dyn Features,
    steps_max: u64,
    strategy: SearchStrategy,
) -> SearchResult {
    let simplified = simplify::simplify(initial, ops, features.changes());
    if let Some(empty_interval_op) = simplified.ops.iter().find(|op| op.lo_us > op.hi_us) {
        return SearchResult { order: Order::Impossible, farthest_us: empty_interval_op.lo_us, steps: 0 };
    }
    let layout = Layout::new(&simplified.ops, features.changes());
    BestFirstSearch::new(&layout, &simplified, features, steps_max, strategy).run(initial)
}

/// Whether an operation leaves the item as it is.
pub(crate) fn is_read(changes: &dyn Changes, op: &Op) -> bool {
    match op.effect {
        super::Effect::Sees(_) => true,
        super::Effect::Writes(_) => false,
        super::Effect::Changes(change) => changes.is_read(change),
    }
}

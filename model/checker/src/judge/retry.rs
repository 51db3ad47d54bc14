//! Further attempts to find an order for an item whose search ran out of steps.
//!
//! Two things make a legal history expensive. At a dead end the search combines all unanswered writes before it reorders
//! the last acknowledged ones. And a read with a long interval reveals a wrong choice only at its end. Each attempt here
//! narrows the problem against both, so an order that it finds is legal, and its failure proves nothing.

use lookback_protocol::value::Item;

use crate::register::search::{SearchStrategy, search_by};
use crate::register::{Effect, OPEN, Op, Order, ValueId};
use crate::trace::{AttributeResult, ItemChanges};

/// Reads during which fewer operations begin are left as they are.
const LONG_READ_OPS: usize = 16;

/// Each with the number of later operations within which an unanswered write is assumed to take effect.
const ATTEMPTS: [(usize, SearchStrategy); 3] = [
    (
        16,
        SearchStrategy {
            reach: usize::MAX,
            penalty: 40,
        },
    ),
    (
        128,
        SearchStrategy {
            reach: 300,
            penalty: 100,
        },
    ),
    (
        usize::MAX,
        SearchStrategy {
            reach: usize::MAX,
            penalty: 10,
        },
    ),
];

/// Whether one of the attempts, each of up to `steps_max` steps, finds an order.
pub(super) fn finds_order(
    initial: ValueId,
    ops: &[Op],
    changes: &mut ItemChanges<'_>,
    steps_max: u64,
) -> bool {
    let mut ops = ops.to_vec();
    ops.sort_by_key(|op| op.lo_us);
    ATTEMPTS.into_iter().any(|(late_ops, strategy)| {
        let ops = with_deadlines(initial, &ops, changes, late_ops);
        search_by(initial, &ops, changes, steps_max, strategy).order == Order::Possible
    })
}

/// Ends each long read when the value that it shows has been overwritten for good.
fn with_deadlines(
    initial: ValueId,
    ops: &[Op],
    changes: &mut ItemChanges<'_>,
    late_ops: usize,
) -> Vec<Op> {
    let begins_us = |index: usize| ops.get(index).map_or(OPEN, |op| op.lo_us);
    let creation = Op {
        lo_us: i64::MIN,
        hi_us: i64::MIN,
        effect: Effect::Writes(initial),
        must: true,
    };
    let bounded = ops.iter().enumerate().map(|(index, op)| match op.must {
        true => *op,
        false => Op {
            hi_us: begins_us(index.saturating_add(late_ops)),
            ..*op
        },
    });
    let writes: Vec<Op> = std::iter::once(creation).chain(bounded).collect();
    let mut narrowed = ops.to_vec();
    for (index, read) in narrowed.iter_mut().enumerate() {
        if begins_us(index + LONG_READ_OPS) < read.hi_us
            && let Some(shown) = changes.shown_by(read.effect)
        {
            read.hi_us = deadline_us(read, &shown, &writes, changes);
        }
    }
    narrowed
}

/// The first instant at which one of the attributes is gone for the rest of the read.
fn deadline_us(read: &Op, shown: &Item, writes: &[Op], changes: &mut ItemChanges<'_>) -> i64 {
    let mut complete_us = read.lo_us;
    let mut ends_us = Vec::new();
    for (name, value) in shown.iter() {
        let (mut first_us, mut last_us, mut gone_us) = (OPEN, i64::MIN, OPEN);
        for write in writes.iter().take_while(|write| write.lo_us <= read.hi_us) {
            match changes.attribute_result(write.effect, name, value) {
                AttributeResult::MaybeThis => {
                    first_us = first_us.min(write.lo_us);
                    last_us = last_us.max(write.hi_us);
                    gone_us = OPEN;
                }
                AttributeResult::Another if write.must && write.lo_us > last_us => {
                    gone_us = gone_us.min(write.hi_us)
                }
                AttributeResult::Another | AttributeResult::Unchanged => {}
            }
        }
        complete_us = complete_us.max(first_us);
        ends_us.push(gone_us);
    }
    // An attribute that is gone before another one arrives came from a write that was later than assumed.
    ends_us
        .into_iter()
        .filter(|end_us| *end_us >= complete_us)
        .fold(read.hi_us, i64::min)
}

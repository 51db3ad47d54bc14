//! Recognises a transaction that took effect again when it was repeated with its token. Its readers only see an old
//! value.

use super::{CheckContext, retry};
use crate::register::{Effect, Op, Order, Solver, UNBOUNDED_US};
use crate::trace::{ItemChanges, OpSource, Trace, TracedItem};
use crate::witness::{Candidate, Core, call_name, format_time, is_read};

/// Each retry costs a search.
const RETRIES_MAX: usize = 32;

/// How many operations after the repetition a witness has at most, if it is not minimal.
const LATER_OPS_MAX: usize = 6;

/// A transaction whose repetition explains a contradiction.
pub(super) struct Repetition {
    /// The first sentences of the summary.
    pub explanation: String,
    /// The call that has first sent the transaction.
    pub first_call: OpSource,
    repeated_us: i64,
}

impl Repetition {
    /// The operations of a witness that is not minimal may be far from the transaction. This replaces them by the
    /// transaction, the last write before its repetition, and what follows that up to the first read.
    pub fn focus(&self, core: &mut Core, trace: &Trace, item: &TracedItem, contradictory: &[Candidate]) {
        let ops = trace.ops_of(item);
        let is_transaction = |candidate: &Candidate| {
            let op = ops.get(candidate.op_index);
            op.is_some_and(|it| it.source == self.first_call)
        };
        let position = contradictory.iter().position(is_transaction);
        let Some(position) = position.filter(|_| !core.irreducible) else {
            return;
        };
        let changes = ItemChanges::new(trace, item);
        let mut from_transaction = contradictory.iter().skip(position).copied();
        core.candidates = Vec::from_iter(from_transaction.next());
        let (earlier, later): (Vec<Candidate>, Vec<Candidate>) =
            from_transaction.partition(|it| it.op.lo_us < self.repeated_us);
        let mut writes = earlier.into_iter().filter(|it| !is_read(&changes, &it.op));
        core.candidates.extend(writes.next_back());
        for candidate in later.into_iter().take(LATER_OPS_MAX) {
            core.candidates.push(candidate);
            if matches!(candidate.op.effect, Effect::Sees(_)) {
                break;
            }
        }
        core.truncated_from = Some(contradictory.len());
    }
}

/// `None` unless the operations that contradict each other fit together once a retry has an effect.
pub(super) fn find(
    context: &CheckContext<'_>,
    solver: &mut Solver,
    item: &TracedItem,
    contradictory: &[Candidate],
) -> Option<Repetition> {
    let trace = context.trace;
    let retries = trace.ops_of(item).iter().flat_map(|first| {
        let times = trace.retries.get(&first.tie).into_iter().flatten();
        times.map(|&(lo_us, hi_us)| (first.source, Op { lo_us, hi_us, must: hi_us < UNBOUNDED_US, ..first.op }))
    });
    let retries = Vec::from_iter(retries.take(RETRIES_MAX));
    let mut changes = ItemChanges::new(trace, item);
    let mut explain = |retries: &[(_, Op)]| {
        let ops = contradictory.iter().map(|it| it.op);
        let ops = Vec::from_iter(ops.chain(retries.iter().map(|it| it.1)));
        retry::check_linearizable(solver, item.initial, &ops, &mut changes) == Order::Possible
    };
    // A service may have forgotten one token, or know none.
    let mut hypotheses = retries.chunks(1).chain([&retries[..]]);
    let needed = hypotheses.find(|it| !it.is_empty() && explain(it));
    needed?.first().map(|&(first, retry)| Repetition {
        first_call: first,
        repeated_us: retry.lo_us,
        explanation: format!(
            "A repeated transaction was applied twice. {} was sent again with the same ClientRequestToken at {}, which must have \
             no effect (ITEM-019), and the responses fit together if it had one.",
            call_name(trace, first),
            format_time(retry.lo_us)
        )
    })
}

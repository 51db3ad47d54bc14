//! Finds the unanswered transactions that reads prove to have taken effect.

use crate::register::{ABSENT, Effect, UNBOUNDED_US};
use crate::trace::{Change, OpSource, TracedItem, TracedOp};

/// If one write of an unanswered transaction was read, all of its writes took effect.
pub(super) fn confirm_transactions(
    items: &[TracedItem],
    ops: &mut [TracedOp],
    atomic_group_count: usize,
    changes: &[Change],
) {
    // For each atomic group: the time by which a read proves that it took effect.
    let mut confirmed_us = vec![UNBOUNDED_US; atomic_group_count];
    for item in items {
        let range = item.ops_from as usize..item.ops_to as usize;
        let ops = ops.get(range).unwrap_or_default();
        for traced in ops {
            let Effect::Writes(value) = traced.op.effect else {
                continue;
            };
            if traced.op.must || traced.tie == 0 || value == item.initial || value == ABSENT {
                continue;
            }
            let reads = ops
                .iter()
                .filter(|other| other.op.effect == Effect::Sees(value) && matches!(other.source, OpSource::Call(_)));
            let Some(first_read_end_us) = reads.map(|read| read.op.hi_us).min() else {
                continue;
            };
            let mut others =
                ops.iter().filter(|other| !std::ptr::eq(*other, traced) && other.op.lo_us <= first_read_end_us);
            let has_other_source = others.any(|other| match other.op.effect {
                Effect::Writes(written) => written == value,
                // An update or a conditional write.
                Effect::Changes(change) => changes.get(change as usize).is_some_and(|change| change.may_write(value)),
                Effect::Sees(_) => false,
            });
            if !has_other_source && let Some(confirmed_us) = confirmed_us.get_mut(traced.tie as usize) {
                *confirmed_us = (*confirmed_us).min(first_read_end_us);
            }
        }
    }
    for traced in ops {
        let confirmed_us = confirmed_us.get(traced.tie as usize).copied();
        if let Some(confirmed_us) = confirmed_us.filter(|it| traced.tie != 0 && *it < UNBOUNDED_US) {
            traced.op.must = true;
            traced.op.hi_us = traced.op.hi_us.min(confirmed_us);
        }
    }
}

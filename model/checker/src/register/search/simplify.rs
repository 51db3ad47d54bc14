//! Simplifies the input of a linearizability search without changing its result.

use rustc_hash::FxBuildHasher;

use super::is_read;
use crate::register::{ABSENT, Changes, Effect, Op, UNBOUNDED_US, ValueId};

type Map<K, V> = indexmap::IndexMap<K, V, FxBuildHasher>;

/// The maximum number of `Changes::apply` calls spent on finding indistinguishable values.
const EVALUATIONS_MAX: usize = 50_000;

/// A smaller, equivalent problem.
#[derive(Debug, Default)]
pub(super) struct Simplified {
    pub ops: Vec<Op>,
    /// For values that no operation can tell apart: maps each to the one value that represents them all.
    pub aliases: Map<ValueId, ValueId>,
}

/// Removes redundant operations and merges equivalent values.
pub(super) fn simplify(initial: ValueId, ops: &[Op], changes: &mut dyn Changes) -> Simplified {
    let mut ops = ops.to_vec();
    // An optional read, such as a condition of an unanswered transaction, can always be left out.
    ops.retain(|op| op.must || !matches!(op.effect, Effect::Changes(it) if changes.is_read(it)));
    let only_plain_ops = !ops.iter().any(|op| matches!(op.effect, Effect::Changes(_)));
    let mut aliases = Map::default();
    let results = write_results(&ops, changes);
    if let Some(write_results) = results {
        confirm_observed_writes(initial, &mut ops, &write_results);
        if only_plain_ops {
            drop_unread_optional_writes(&mut ops, changes);
        } else {
            aliases = merge_equivalent_values(initial, &mut ops, &write_results, changes);
        }
    }
    drop_repeated_reads(&mut ops, changes);
    for op in &mut ops {
        if !op.must {
            op.hi_us = UNBOUNDED_US;
        }
    }
    Simplified { ops, aliases }
}

/// The result and index of each write, sorted by value; `None` if any result depends on the previous value.
fn write_results(ops: &[Op], changes: &dyn Changes) -> Option<Vec<(ValueId, usize)>> {
    let mut write_results = Vec::new();
    for (index, op) in ops.iter().enumerate() {
        if is_read(changes, op) {
            continue;
        }
        match op.effect {
            Effect::Writes(value) => write_results.push((value, index)),
            Effect::Changes(change) => write_results.push((changes.writes(change)?, index)),
            Effect::Sees(_) => {}
        }
    }
    write_results.sort_unstable();
    Some(write_results)
}

/// A read of a value that only one write can have produced proves that the write happened, and bounds its time. If the
/// read began no later than the write, it adds nothing else and is dropped.
fn confirm_observed_writes(initial: ValueId, ops: &mut Vec<Op>, write_results: &[(ValueId, usize)]) {
    let mut keep = vec![true; ops.len()];
    for index in 0..ops.len() {
        let Some(Op { effect: Effect::Sees(value), lo_us, hi_us, .. }) = ops.get(index).copied() else {
            continue;
        };
        // Absence may also result from an expiry.
        if value == initial || value == ABSENT {
            continue;
        }
        let from = write_results.partition_point(|(written, _)| *written < value);
        let to = write_results.partition_point(|(written, _)| *written <= value);
        if let Some([(_, sole_writer)]) = write_results.get(from..to)
            && let Some(write) = ops.get_mut(*sole_writer)
        {
            write.hi_us = write.hi_us.min(hi_us);
            write.must = true;
            if lo_us <= write.lo_us
                && let Some(keep) = keep.get_mut(index)
            {
                *keep = false;
            }
        }
    }
    retain_marked(ops, &keep);
}

/// Drops optional writes whose value was never read and cannot expire. Valid only if all operations are plain reads and
/// writes.
fn drop_unread_optional_writes(ops: &mut Vec<Op>, changes: &mut dyn Changes) {
    let mut observed_values: Vec<ValueId> = ops
        .iter()
        .filter_map(|op| match op.effect {
            Effect::Sees(value) => Some(value),
            _ => None,
        })
        .collect();
    observed_values.sort_unstable();
    ops.retain(|op| match op.effect {
        Effect::Writes(value) => {
            op.must || observed_values.binary_search(&value).is_ok() || changes.expires_us(value).is_some()
        }
        _ => true,
    });
}

/// Merges values that were never read and that no condition or partial read distinguishes.
fn merge_equivalent_values(
    initial: ValueId,
    ops: &mut [Op],
    write_results: &[(ValueId, usize)],
    changes: &mut dyn Changes,
) -> Map<ValueId, ValueId> {
    let mut aliases = Map::default();
    let mut observed_values = vec![initial, ABSENT];
    let mut change_ids = Vec::new();
    for op in ops.iter() {
        match op.effect {
            Effect::Sees(value) => observed_values.push(value),
            Effect::Changes(change) => change_ids.push(change),
            Effect::Writes(_) => {}
        }
    }
    observed_values.sort_unstable();
    change_ids.sort_unstable();
    change_ids.dedup();
    let mut unobserved_values: Vec<ValueId> = write_results.iter().map(|(value, _)| *value).collect();
    unobserved_values.dedup();
    unobserved_values.retain(|value| observed_values.binary_search(value).is_err());
    if unobserved_values.len() < 2 || unobserved_values.len().saturating_mul(change_ids.len()) > EVALUATIONS_MAX {
        return aliases;
    }
    let mut representative_by_results: Map<Vec<Option<ValueId>>, ValueId> = Map::default();
    for value in unobserved_values {
        if changes.expires_us(value).is_some() {
            continue;
        }
        // A read returns its input, so only its success is compared: `ABSENT` stands in for its result.
        let results_per_change = change_ids.iter().map(|change| {
            let after = changes.apply(*change, value)?;
            Some(if changes.is_read(*change) { ABSENT } else { after })
        });
        let representative = *representative_by_results.entry(results_per_change.collect()).or_insert(value);
        if representative != value {
            aliases.insert(value, representative);
        }
    }
    for op in ops {
        if let Effect::Writes(value) = &mut op.effect
            && let Some(representative) = aliases.get(value)
        {
            *value = *representative;
        }
    }
    aliases
}

/// Drops each read whose interval contains that of an identical read.
fn drop_repeated_reads(ops: &mut Vec<Op>, changes: &dyn Changes) {
    // Whether the read is an `Effect::Changes`, the id of its value or operation, its start, its end and its index.
    let mut reads: Vec<(bool, u32, i64, i64, usize)> = Vec::new();
    for (index, op) in ops.iter().enumerate() {
        match op.effect {
            Effect::Sees(value) => reads.push((false, value, op.lo_us, op.hi_us, index)),
            Effect::Changes(change) if changes.is_read(change) => {
                reads.push((true, change, op.lo_us, op.hi_us, index));
            }
            _ => {}
        }
    }
    reads.sort_unstable();
    let mut keep = vec![true; ops.len()];
    for identical_reads in reads.chunk_by(|a, b| (a.0, a.1) == (b.0, b.1)) {
        // In descending order of start, a read's interval contains that of a later-starting one if it ends no sooner.
        let mut earliest_end_us = None;
        for (_, _, _, hi_us, index) in identical_reads.iter().rev() {
            if earliest_end_us.is_some_and(|earliest_us| earliest_us <= *hi_us) {
                keep[*index] = false;
            } else {
                earliest_end_us = Some(*hi_us);
            }
        }
    }
    retain_marked(ops, &keep);
}

fn retain_marked(ops: &mut Vec<Op>, keep: &[bool]) {
    let mut keep = keep.iter();
    ops.retain(|_| keep.next().copied().unwrap_or(true));
}

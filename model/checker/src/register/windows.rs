//! Computes when an item can have had a value.
//!
//! For an item that is linearizable, [`Windows`] returns these instants as a union of intervals. The result is exact if
//! each value that was read has one source (a write, the initial state or an expiry), and an over-approximation
//! otherwise. An empty intersection over several items therefore proves that their values never coexisted.

use super::{Changes, Effect, Op, UNBOUNDED_US, ValueId};

/// A set of instants, as closed intervals in ascending order.
pub type Instants = Vec<(i64, i64)>;

/// Where a value comes from: a write, the initial state or an expiry. Reads that nothing else can explain narrow its
/// time bounds.
#[derive(Clone, Copy, Debug)]
struct Source {
    /// The operation that wrote it; `None` for the initial value or an expiry.
    op: Option<usize>,
    /// The value written; `None` if it is unknown.
    value: Option<ValueId>,
    /// The start of the write.
    begin_us: i64,
    /// The earliest end and the latest start among the write and its reads.
    first_end_us: i64,
    last_begin_us: i64,
    /// Whether the write was acknowledged, or its value was read.
    took_effect: bool,
}

/// The sources of an item's values, indexed for queries.
#[derive(Debug)]
pub struct Windows {
    /// The initial value, then the writes, then the expiries.
    sources: Vec<Source>,
    /// The index in `sources` just past the last write.
    writes_end: usize,
    /// The `first_end_us` of each source that took effect, ascending, with the largest and second largest
    /// `last_begin_us` up to that entry.
    by_end: Vec<(i64, Extremum, Extremum)>,
    /// The `last_begin_us` of each source that took effect, descending, with the smallest and second smallest
    /// `first_end_us` up to that entry.
    by_begin: Vec<(i64, Extremum, Extremum)>,
    /// Open intervals in which the item must have a source's value: `(start, end, source index)`, disjoint and
    /// ascending.
    forced_intervals: Vec<(i64, i64, usize)>,
}

/// A minimum or maximum time and the index of its source.
type Extremum = Option<(i64, usize)>;

impl Windows {
    /// Indexes an item's initial value and operations.
    pub fn new(initial: ValueId, ops: &[Op], changes: &mut dyn Changes) -> Self {
        let mut sources = sources(initial, ops, changes);
        let writes = sources.iter().filter(|source| source.op.is_some());
        let writes_end = 1 + writes.count();
        assign_reads(&mut sources, ops);
        let mut by_end: Vec<(i64, i64, usize)> = Vec::new();
        for (index, source) in sources.iter().enumerate() {
            if source.took_effect {
                by_end.push((source.first_end_us, source.last_begin_us, index));
            }
        }
        let mut by_begin: Vec<(i64, i64, usize)> =
            by_end.iter().map(|(end, begin, index)| (*begin, *end, *index)).collect();
        by_end.sort_unstable();
        by_begin.sort_unstable_by_key(|(begin, ..)| std::cmp::Reverse(*begin));
        let forced_intervals = by_end.iter().filter(|(end, begin, _)| end < begin).copied().collect();
        Self {
            by_end: prefix_extremes(&by_end, |new, best| new > best),
            by_begin: prefix_extremes(&by_begin, |new, best| new < best),
            forced_intervals,
            writes_end,
            sources,
        }
    }

    /// The instants at which the item can have had a value that satisfies the predicate.
    pub(crate) fn of_value(&self, is_match: impl Fn(ValueId) -> bool) -> Instants {
        let mut instants = Vec::new();
        for (index, source) in self.sources.iter().enumerate() {
            if source.value.is_none_or(&is_match) {
                instants.extend(self.instants_of_source(index));
            }
        }
        merged(instants)
    }

    /// The instants at which the write `op`, which did happen, can have taken effect.
    pub fn of_write(&self, op: usize) -> Instants {
        // The writes follow the initial value, in operation order.
        let writes = self.sources.get(..self.writes_end).unwrap_or_default();
        let index = writes.partition_point(|source| source.op < Some(op));
        let Some(source) = writes.get(index).filter(|source| source.op == Some(op)) else {
            return vec![(i64::MIN, UNBOUNDED_US)];
        };
        intersection(&self.instants_of_source(index), &[(source.begin_us, source.first_end_us)])
    }

    fn instants_of_source(&self, index: usize) -> Instants {
        let Some(source) = self.sources.get(index) else {
            return Vec::new();
        };
        let mut from = source.begin_us;
        // A source that must precede this one was still current at its own latest start.
        let predecessor_count = self.by_end.partition_point(|(end, ..)| *end < source.last_begin_us);
        if source.took_effect
            && let Some((begin, _)) = extremum_ignoring_source(&self.by_end, predecessor_count, index)
        {
            from = from.max(begin);
        }
        // A source that must follow this one has taken effect by its own earliest end.
        let mut to = UNBOUNDED_US;
        let successor_count = self.by_begin.partition_point(|(begin, ..)| *begin > source.first_end_us);
        if source.took_effect
            && let Some((end, _)) = extremum_ignoring_source(&self.by_begin, successor_count, index)
        {
            to = to.min(end);
        }
        self.outside_forced_intervals(from, to, index)
    }

    /// `from..=to` without the intervals in which the item must have the value of a source other than `ignored_source`.
    fn outside_forced_intervals(&self, from: i64, to: i64, ignored_source: usize) -> Instants {
        let mut instants = Vec::new();
        let mut from = from;
        let first = self.forced_intervals.partition_point(|(_, forced_end_us, _)| *forced_end_us <= from);
        for (forced_start_us, forced_end_us, source_index) in self.forced_intervals.iter().skip(first) {
            if *forced_start_us >= to {
                break;
            }
            if *source_index == ignored_source {
                continue;
            }
            if from <= *forced_start_us {
                instants.push((from, *forced_start_us));
            }
            from = from.max(*forced_end_us);
        }
        if from <= to {
            instants.push((from, to));
        }
        instants
    }
}

fn sources(initial: ValueId, ops: &[Op], changes: &mut dyn Changes) -> Vec<Source> {
    let mut sources = vec![Source {
        op: None,
        value: Some(initial),
        begin_us: i64::MIN,
        first_end_us: i64::MIN,
        last_begin_us: i64::MIN,
        took_effect: true,
    }];
    for (index, op) in ops.iter().enumerate() {
        let value = match op.effect {
            Effect::Writes(value) => Some(value),
            Effect::Changes(change) if !changes.is_read(change) => changes.writes(change),
            _ => continue,
        };
        sources.push(Source {
            op: Some(index),
            value,
            begin_us: op.lo_us,
            first_end_us: if op.must { op.hi_us } else { UNBOUNDED_US },
            last_begin_us: op.lo_us,
            took_effect: op.must,
        });
    }
    let expiries: Vec<Source> = sources
        .iter()
        .filter_map(|source| {
            let expires_us = changes.expires_us(source.value?)?;
            Some(Source {
                op: None,
                value: Some(super::ABSENT),
                begin_us: source.begin_us.max(expires_us),
                first_end_us: UNBOUNDED_US,
                last_begin_us: source.begin_us.max(expires_us),
                took_effect: false,
            })
        })
        .collect();
    sources.extend(expiries);
    sources
}

/// Narrows the time bounds of each source by the reads that no other source can explain.
fn assign_reads(sources: &mut [Source], ops: &[Op]) {
    if sources.iter().any(|source| source.value.is_none()) {
        return;
    }
    let mut by_value: Vec<(ValueId, usize)> =
        sources.iter().enumerate().filter_map(|(index, source)| Some((source.value?, index))).collect();
    by_value.sort_unstable();
    for op in ops {
        let Effect::Sees(value) = op.effect else {
            continue;
        };
        let from = by_value.partition_point(|(source_value, _)| *source_value < value);
        let to = by_value.partition_point(|(source_value, _)| *source_value <= value);
        if let Some([(_, sole_source)]) = by_value.get(from..to)
            && let Some(source) = sources.get_mut(*sole_source)
        {
            source.first_end_us = source.first_end_us.min(op.hi_us);
            source.last_begin_us = source.last_begin_us.max(op.lo_us);
            source.took_effect = true;
        }
    }
}

/// For each prefix of `sorted`, whose entries are `(sort key, time, source index)`: its last sort key and its two most
/// extreme times.
fn prefix_extremes(
    sorted: &[(i64, i64, usize)],
    is_more_extreme: impl Fn(i64, i64) -> bool,
) -> Vec<(i64, Extremum, Extremum)> {
    let (mut first, mut second): (Extremum, Extremum) = (None, None);
    let mut prefixes = Vec::with_capacity(sorted.len());
    for (sort_key, value, index) in sorted {
        if first.is_none_or(|(best, _)| is_more_extreme(*value, best)) {
            second = first;
            first = Some((*value, *index));
        } else if second.is_none_or(|(best, _)| is_more_extreme(*value, best)) {
            second = Some((*value, *index));
        }
        prefixes.push((*sort_key, first, second));
    }
    prefixes
}

/// The most extreme time among the first `count` entries that does not belong to source `ignored_source`.
fn extremum_ignoring_source(prefixes: &[(i64, Extremum, Extremum)], count: usize, ignored_source: usize) -> Extremum {
    let (_, first, second) = prefixes.get(count.checked_sub(1)?)?;
    match first {
        Some((_, source_index)) if *source_index == ignored_source => *second,
        _ => *first,
    }
}

/// The same instants with overlapping intervals joined.
pub fn merged(mut instants: Instants) -> Instants {
    instants.sort_unstable();
    let mut joined: Instants = Vec::with_capacity(instants.len());
    for (from, to) in instants {
        match joined.last_mut() {
            Some(last) if from <= last.1 => last.1 = last.1.max(to),
            _ => joined.push((from, to)),
        }
    }
    joined
}

/// The instants that are in both sorted lists of intervals.
pub fn intersection(a: &[(i64, i64)], b: &[(i64, i64)]) -> Instants {
    let (mut a, mut b) = (a.iter().peekable(), b.iter().peekable());
    let mut common = Vec::new();
    while let (Some(left), Some(right)) = (a.peek(), b.peek()) {
        let (from, to) = (left.0.max(right.0), left.1.min(right.1));
        if from <= to {
            common.push((from, to));
        }
        if left.1 <= right.1 {
            a.next();
        } else {
            b.next();
        }
    }
    common
}

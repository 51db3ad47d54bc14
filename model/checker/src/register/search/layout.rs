//! Indexes one item's operations for the linearizability search.
//!
//! The starts and ends of the operations form a list of *events* in time order; a *position* is an index into that
//! list. A search state records which operations are already linearized in a bit set, and this module assigns the bits.

use std::collections::BTreeMap;

use rustc_hash::FxBuildHasher;

use super::is_read;
use crate::register::{Changes, Effect, Op, ValueId};

const WORD_BITS: usize = u64::BITS as usize;

/// The start or the end of the interval of an operation that every linearization must include.
#[derive(Clone, Copy, Debug)]
pub(super) struct Event {
    pub at_us: i64,
    pub is_end: bool,
    /// The index of the operation.
    pub op: usize,
}

/// How the search treats an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OpKind {
    /// A read of this value.
    Read(ValueId),
    /// A partial read or a condition check.
    PartialRead,
    /// A write that certainly took effect.
    RequiredWrite,
    /// A write with an unknown outcome, which a linearization may omit. It has no events.
    OptionalWrite,
}

/// The event positions of one operation, and its bit in a search state.
#[derive(Clone, Copy, Debug)]
pub(super) struct OpSlot {
    pub kind: OpKind,
    /// The positions of its start and end events.
    pub start_position: usize,
    pub end_position: usize,
    /// The bit that is set once it is linearized. Another operation may reuse the bit after this one has ended.
    pub bit: usize,
}

/// A group of optional writes with the same effect. The earliest unused one can substitute for any other.
#[derive(Clone, Debug)]
pub(super) struct OptionalWrites {
    pub effect: Effect,
    /// The start time of each write, ascending.
    pub starts_us: Vec<i64>,
    /// The bit of the first write; the others follow consecutively.
    pub first_bit: usize,
}

/// The operations of one item, indexed for the search.
#[derive(Debug)]
pub(super) struct Layout {
    pub events: Vec<Event>,
    /// One slot per operation, at the operation's index.
    pub slots: Vec<OpSlot>,
    pub optional_writes: Vec<OptionalWrites>,
    /// For each optional write, in bit order: the position of the first event at or after its start.
    pub optional_start_positions: Vec<usize>,
    /// The indices of the reads of each value, sorted by start. No read's interval contains another's, so they are also
    /// sorted by end.
    pub reads_by_value: indexmap::IndexMap<ValueId, Vec<usize>, FxBuildHasher>,
    /// The sizes in 64-bit words of the three consecutive sections of a bit set: required writes, reads, optional
    /// writes.
    pub write_words: usize,
    pub read_words: usize,
    pub optional_words: usize,
}

impl Layout {
    pub fn new(ops: &[Op], changes: &dyn Changes) -> Self {
        let kinds = ops.iter().map(|op| match op.effect {
            Effect::Sees(value) => OpKind::Read(value),
            _ if is_read(changes, op) => OpKind::PartialRead,
            _ if op.must => OpKind::RequiredWrite,
            _ => OpKind::OptionalWrite,
        });
        let mut slots: Vec<OpSlot> =
            kinds.map(|kind| OpSlot { kind, start_position: 0, end_position: 0, bit: 0 }).collect();
        let events = sorted_events(ops, &mut slots);
        let write_bit_count = assign_bits(&events, &mut slots, 0, |kind| kind == OpKind::RequiredWrite);
        let write_words = write_bit_count.div_ceil(WORD_BITS);
        let first_bit = write_words * WORD_BITS;
        let read_bit_count =
            assign_bits(&events, &mut slots, first_bit, |kind| matches!(kind, OpKind::Read(_) | OpKind::PartialRead));
        let read_words = read_bit_count.div_ceil(WORD_BITS);
        let mut reads_by_value = indexmap::IndexMap::<_, Vec<usize>, FxBuildHasher>::default();
        for event in events.iter().filter(|event| !event.is_end) {
            if let Some(OpSlot { kind: OpKind::Read(value), .. }) = slots.get(event.op) {
                reads_by_value.entry(*value).or_default().push(event.op);
            }
        }
        let first_bit = (write_words + read_words) * WORD_BITS;
        let (optional_writes, optional_bit_count) = group_optional_writes(ops, &slots, first_bit);
        let optional_starts_us = optional_writes.iter().flat_map(|optional_writes| &optional_writes.starts_us);
        let optional_start_positions =
            optional_starts_us.map(|start_us| events.partition_point(|event| event.at_us < *start_us)).collect();
        Self {
            optional_start_positions,
            events,
            slots,
            optional_writes,
            reads_by_value,
            write_words,
            read_words,
            optional_words: optional_bit_count.div_ceil(WORD_BITS),
        }
    }

    /// The number of events between the start of the optional write with this bit and `position`.
    pub fn optional_write_age(&self, bit: usize, position: usize) -> usize {
        let first_bit = (self.write_words + self.read_words) * WORD_BITS;
        let start_position = self.optional_start_positions.get(bit.wrapping_sub(first_bit));
        start_position.map_or(0, |start_position| position.saturating_sub(*start_position))
    }

    /// Clears the bits of optional writes that are too old to be tried again, so that states that differ only in them
    /// become equal.
    pub fn forget_optional_writes(&self, bits: &mut [u64], position: usize, optional_write_age_max: usize) {
        for (index, word) in bits.iter_mut().enumerate().skip(self.write_words + self.read_words) {
            let mut remaining_bits = *word;
            while remaining_bits != 0 {
                let bit = remaining_bits.trailing_zeros() as usize;
                remaining_bits &= remaining_bits - 1;
                if self.optional_write_age(index * WORD_BITS + bit, position) > optional_write_age_max {
                    *word &= !(1 << bit);
                }
            }
        }
    }

    /// The size of a state's bit set in words.
    pub fn word_count(&self) -> usize {
        self.write_words + self.read_words + self.optional_words
    }
}

/// Starts and ends in time order. Intervals are closed, so at equal times starts come first.
fn sorted_events(ops: &[Op], slots: &mut [OpSlot]) -> Vec<Event> {
    let mut events = Vec::with_capacity(ops.len() * 2);
    for (index, (op, slot)) in ops.iter().zip(slots.iter()).enumerate() {
        if slot.kind == OpKind::OptionalWrite {
            continue;
        }
        for (at_us, is_end) in [(op.lo_us, false), (op.hi_us, true)] {
            events.push(Event { at_us, is_end, op: index });
        }
    }
    events.sort_unstable_by_key(|event| (event.at_us, event.is_end, event.op));
    for (index, event) in events.iter().enumerate() {
        let slot = &mut slots[event.op];
        if event.is_end {
            slot.end_position = index;
        } else {
            slot.start_position = index;
        }
    }
    events
}

/// Assigns bits to the operations of the selected kinds, reusing those of ended operations. Returns the number of bits.
fn assign_bits(
    events: &[Event],
    slots: &mut [OpSlot],
    first_bit: usize,
    is_selected: impl Fn(OpKind) -> bool,
) -> usize {
    let mut free_bits = Vec::new();
    let mut count = 0;
    for event in events {
        let Some(slot) = slots.get_mut(event.op).filter(|slot| is_selected(slot.kind)) else {
            continue;
        };
        if event.is_end {
            free_bits.push(slot.bit);
        } else {
            slot.bit = free_bits.pop().unwrap_or_else(|| {
                count += 1;
                first_bit + count - 1
            });
        }
    }
    count
}

/// Groups the optional writes by effect and assigns them consecutive bits. Returns the groups and the number of bits.
fn group_optional_writes(ops: &[Op], slots: &[OpSlot], first_bit: usize) -> (Vec<OptionalWrites>, usize) {
    // The key is whether the effect is an `Effect::Changes`, and the id of its value or operation.
    let mut by_effect: BTreeMap<(bool, u32), OptionalWrites> = BTreeMap::new();
    for (op, slot) in ops.iter().zip(slots) {
        let key = match op.effect {
            _ if slot.kind != OpKind::OptionalWrite => continue,
            Effect::Writes(value) => (false, value),
            Effect::Changes(change) => (true, change),
            Effect::Sees(_) => continue,
        };
        let optional_writes = by_effect.entry(key).or_insert_with(|| OptionalWrites {
            effect: op.effect,
            starts_us: Vec::new(),
            first_bit: 0,
        });
        optional_writes.starts_us.push(op.lo_us);
    }
    let mut count = 0;
    let mut groups: Vec<OptionalWrites> = by_effect.into_values().collect();
    for optional_writes in &mut groups {
        optional_writes.starts_us.sort_unstable();
        optional_writes.first_bit = first_bit + count;
        count += optional_writes.starts_us.len();
    }
    (groups, count)
}

fn word_and_mask(bit: usize) -> (usize, u64) {
    (bit / WORD_BITS, 1 << (bit % WORD_BITS))
}

pub(super) fn is_set(bits: &[u64], bit: usize) -> bool {
    let (word_index, mask) = word_and_mask(bit);
    bits.get(word_index).is_some_and(|word| word & mask != 0)
}

pub(super) fn set(bits: &mut [u64], bit: usize) {
    let (word_index, mask) = word_and_mask(bit);
    if let Some(word) = bits.get_mut(word_index) {
        *word |= mask;
    }
}

pub(super) fn clear(bits: &mut [u64], bit: usize) {
    let (word_index, mask) = word_and_mask(bit);
    if let Some(word) = bits.get_mut(word_index) {
        *word &= !mask;
    }
}

//! Orders the starts and ends of operations, and assigns each operation a bit that says whether it has taken effect.

use std::collections::BTreeMap;

use rustc_hash::FxBuildHasher;

use super::is_read;
use crate::register::{Changes, Effect, Op, ValueId};

/// Bits per word.
const WORD_BITS: usize = u64::BITS as usize;

/// The beginning or the end of an operation that must take effect.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub at_us: i64,
    pub ends: bool,
    pub op: usize,
}

/// What sort of operation it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A read of this value.
    Sees(ValueId),
    /// A partial read or a condition check.
    PartialRead,
    Write,
    /// A write with an unknown outcome. It has no steps.
    OptionalWrite,
}

/// The steps and the bit of one operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct OpSlot {
    pub kind: Kind,
    /// The steps at which it begins and ends.
    pub begins: usize,
    pub ends: usize,
    /// The bit that says whether it has taken effect. It is reused only after the operation has ended.
    pub bit: usize,
}

/// Identical optional writes, sorted by start. The earliest unused one can substitute for any other.
#[derive(Clone, Debug)]
pub(super) struct OptionalWrites {
    pub effect: Effect,
    pub from_us: Vec<i64>,
    /// The bit of the first write; the others follow consecutively.
    pub bit: usize,
}

/// The operations of one item, indexed for the search.
#[derive(Debug)]
pub(super) struct Layout {
    pub steps: Vec<Step>,
    /// By operation.
    pub slots: Vec<OpSlot>,
    pub optional_writes: Vec<OptionalWrites>,
    /// The step before which each optional write began, in bit order.
    pub optional_begins: Vec<usize>,
    /// The reads of each value, sorted by start. None contains another, so they are also sorted by end.
    pub reads_of: indexmap::IndexMap<ValueId, Vec<usize>, FxBuildHasher>,
    /// The sizes of the three parts of a bit set: required writes, reads and optional writes.
    pub write_words: usize,
    pub read_words: usize,
    pub optional_words: usize,
}

impl Layout {
    pub fn new(ops: &[Op], changes: &dyn Changes) -> Self {
        let kinds = ops.iter().map(|op| match op.effect {
            Effect::Sees(value) => Kind::Sees(value),
            _ if is_read(changes, op) => Kind::PartialRead,
            _ if op.must => Kind::Write,
            _ => Kind::OptionalWrite,
        });
        let mut slots: Vec<OpSlot> = kinds
            .map(|kind| OpSlot {
                kind,
                begins: 0,
                ends: 0,
                bit: 0,
            })
            .collect();
        let steps = steps(ops, &mut slots);
        let writes = assign_bits(&steps, &mut slots, 0, |kind| kind == Kind::Write);
        let write_words = writes.div_ceil(WORD_BITS);
        let first = write_words * WORD_BITS;
        let reads = assign_bits(&steps, &mut slots, first, |kind| {
            matches!(kind, Kind::Sees(_) | Kind::PartialRead)
        });
        let read_words = reads.div_ceil(WORD_BITS);
        let mut reads_of = indexmap::IndexMap::<_, Vec<usize>, FxBuildHasher>::default();
        for step in steps.iter().filter(|step| !step.ends) {
            if let Some(OpSlot {
                kind: Kind::Sees(value),
                ..
            }) = slots.get(step.op)
            {
                reads_of.entry(*value).or_default().push(step.op);
            }
        }
        let first = (write_words + read_words) * WORD_BITS;
        let (optional_writes, count) = optional_writes(ops, &slots, first);
        let begun = optional_writes
            .iter()
            .flat_map(|optional_writes| &optional_writes.from_us);
        let optional_begins = begun
            .map(|from_us| steps.partition_point(|step| step.at_us < *from_us))
            .collect();
        Self {
            optional_begins,
            steps,
            slots,
            optional_writes,
            reads_of,
            write_words,
            read_words,
            optional_words: count.div_ceil(WORD_BITS),
        }
    }

    /// How many steps ago the optional write with this bit began.
    pub fn age(&self, bit: usize, step: usize) -> usize {
        let first = (self.write_words + self.read_words) * WORD_BITS;
        let begins = self.optional_begins.get(bit.wrapping_sub(first));
        begins.map_or(0, |begins| step.saturating_sub(*begins))
    }

    /// Clears the bits of optional writes older than `reach`, which merges states that differ only in them.
    pub fn forget_optional_writes(&self, bits: &mut [u64], step: usize, reach: usize) {
        for (index, word) in bits
            .iter_mut()
            .enumerate()
            .skip(self.write_words + self.read_words)
        {
            let mut left = *word;
            while left != 0 {
                let bit = left.trailing_zeros() as usize;
                left &= left - 1;
                if self.age(index * WORD_BITS + bit, step) > reach {
                    *word &= !(1 << bit);
                }
            }
        }
    }

    /// The size of a state's bit set in words.
    pub fn words(&self) -> usize {
        self.write_words + self.read_words + self.optional_words
    }
}

/// Starts and ends in time order. Intervals are closed, so at equal times starts come first.
fn steps(ops: &[Op], slots: &mut [OpSlot]) -> Vec<Step> {
    let mut steps = Vec::with_capacity(ops.len() * 2);
    for (index, (op, slot)) in ops.iter().zip(slots.iter()).enumerate() {
        if slot.kind == Kind::OptionalWrite {
            continue;
        }
        for (at_us, ends) in [(op.lo_us, false), (op.hi_us, true)] {
            steps.push(Step {
                at_us,
                ends,
                op: index,
            });
        }
    }
    steps.sort_unstable_by_key(|step| (step.at_us, step.ends, step.op));
    for (index, step) in steps.iter().enumerate() {
        if let Some(slot) = slots.get_mut(step.op) {
            if step.ends {
                slot.ends = index;
            } else {
                slot.begins = index;
            }
        }
    }
    steps
}

/// Assigns bits to the operations of the selected kinds, reusing those of ended operations. Returns the number of bits.
fn assign_bits(
    steps: &[Step],
    slots: &mut [OpSlot],
    first: usize,
    of: impl Fn(Kind) -> bool,
) -> usize {
    let mut free = Vec::new();
    let mut count = 0;
    for step in steps {
        let Some(slot) = slots.get_mut(step.op).filter(|slot| of(slot.kind)) else {
            continue;
        };
        if step.ends {
            free.push(slot.bit);
        } else {
            slot.bit = free.pop().unwrap_or_else(|| {
                count += 1;
                first + count - 1
            });
        }
    }
    count
}

fn optional_writes(ops: &[Op], slots: &[OpSlot], first: usize) -> (Vec<OptionalWrites>, usize) {
    let mut by_effect: BTreeMap<(bool, u32), OptionalWrites> = BTreeMap::new();
    for (op, slot) in ops.iter().zip(slots) {
        let key = match op.effect {
            _ if slot.kind != Kind::OptionalWrite => continue,
            Effect::Writes(value) => (false, value),
            Effect::Changes(change) => (true, change),
            Effect::Sees(_) => continue,
        };
        let optional_writes = by_effect.entry(key).or_insert_with(|| OptionalWrites {
            effect: op.effect,
            from_us: Vec::new(),
            bit: 0,
        });
        optional_writes.from_us.push(op.lo_us);
    }
    let mut count = 0;
    let mut all: Vec<OptionalWrites> = by_effect.into_values().collect();
    for optional_writes in &mut all {
        optional_writes.from_us.sort_unstable();
        optional_writes.bit = first + count;
        count += optional_writes.from_us.len();
    }
    (all, count)
}

fn word_of(bit: usize) -> (usize, u64) {
    (bit / WORD_BITS, 1 << (bit % WORD_BITS))
}

pub(super) fn is_set(bits: &[u64], bit: usize) -> bool {
    let (word, bit) = word_of(bit);
    bits.get(word).is_some_and(|word| word & bit != 0)
}

pub(super) fn set(bits: &mut [u64], bit: usize) {
    let (word, bit) = word_of(bit);
    if let Some(word) = bits.get_mut(word) {
        *word |= bit;
    }
}

pub(super) fn clear(bits: &mut [u64], bit: usize) {
    let (word, bit) = word_of(bit);
    if let Some(word) = bits.get_mut(word) {
        *word &= !bit;
    }
}

//! Best-first search: the state that got farthest is expanded first.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::SearchResult;
use super::layout::{Kind, Layout, OpSlot, OptionalWrites, clear, is_set, set};
use super::lookahead::{Features, Lookahead};
use super::simplify::Simplified;
use super::visited::VisitedStates;
use crate::register::{ABSENT, Effect, Op, Order, ValueId};

/// The item's value at a step, and a bit for each pending operation that has taken effect.
#[derive(Clone, Debug)]
struct SearchState {
    step: usize,
    value: ValueId,
    bits: Vec<u64>,
}

/// The pending operations at a step, except plain reads, sorted by end.
#[derive(Debug, Default)]
struct PendingOps {
    step: usize,
    writes: Vec<usize>,
    partial_reads: Vec<usize>,
}

/// How the search treats optional writes: those with an unknown outcome.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SearchStrategy {
    /// For how many steps after its start such a write is tried. With a limit, a failed search proves nothing.
    pub reach: usize,
    /// By how many steps each applied optional write lowers a state's priority.
    pub penalty: i64,
}

/// A search in progress.
pub(super) struct Walk<'a> {
    layout: &'a Layout,
    problem: &'a Simplified,
    features: &'a mut dyn Features,
    lookahead: Lookahead,
    open: PendingOps,
    visited: VisitedStates,
    /// The states that remain to be expanded.
    queue: BinaryHeap<QueueEntry>,
    /// The states by index; their bit sets are concatenated in the next field.
    stored: Vec<StoredState>,
    stored_bits: Vec<u64>,
    farthest: usize,
    steps: u64,
    steps_max: u64,
    strategy: SearchStrategy,
}

/// In order of priority: a state's step minus penalties, the similarity of its value to the one required there, the number
/// of optional writes applied, and its index.
type QueueEntry = (i64, u32, Reverse<u32>, usize);

/// A state without its bit set.
#[derive(Clone, Copy, Debug)]
struct StoredState {
    step: usize,
    value: ValueId,
    /// Whether only its optional writes remain to be tried.
    only_optional_left: bool,
}

/// The result of advancing a state.
enum Progress {
    /// All steps were passed: a valid order exists.
    Finished,
    /// A dead end, or a branch whose successors were queued.
    Stopped,
    OutOfSteps,
}

impl<'a> Walk<'a> {
    pub fn new(
        layout: &'a Layout,
        problem: &'a Simplified,
        features: &'a mut dyn Features,
        steps_max: u64,
        strategy: SearchStrategy,
    ) -> Self {
        Self {
            layout,
            problem,
            lookahead: Lookahead::new(&problem.ops, layout, strategy.reach, features),
            features,
            open: PendingOps::default(),
            visited: VisitedStates::new(layout.write_words, layout.read_words, layout.words()),
            queue: BinaryHeap::new(),
            stored: Vec::new(),
            stored_bits: Vec::new(),
            farthest: 0,
            steps: 0,
            steps_max,
            strategy,
        }
    }

    pub fn run(mut self, initial: ValueId) -> SearchResult {
        let mut state = SearchState {
            step: 0,
            value: initial,
            bits: vec![0; self.layout.words()],
        };
        let order = loop {
            match self.advance(&mut state) {
                Progress::Finished => break Order::Possible,
                Progress::OutOfSteps => break Order::Unknown,
                Progress::Stopped => {}
            }
            loop {
                let Some((.., number)) = self.queue.pop() else {
                    return self.result(Order::Impossible);
                };
                if !self.load(number, &mut state) {
                    break;
                }
                self.optional_writes(&state);
                if self.steps > self.steps_max {
                    return self.result(Order::Unknown);
                }
            }
        };
        self.result(order)
    }

    fn result(&self, order: Order) -> SearchResult {
        let farthest = self.layout.steps.get(self.farthest);
        SearchResult {
            order,
            farthest_us: farthest.map_or(i64::MAX, |step| step.at_us),
            steps: self.steps,
        }
    }

    /// Loads a stored state; returns whether only its optional writes remain to be tried.
    fn load(&self, number: usize, state: &mut SearchState) -> bool {
        let words = state.bits.len();
        let bits = self.stored_bits.get(number * words..(number + 1) * words);
        if let Some(bits) = bits {
            state.bits.copy_from_slice(bits);
        }
        let Some(stored) = self.stored.get(number) else {
            return false;
        };
        (state.step, state.value) = (stored.step, stored.value);
        stored.only_optional_left
    }

    /// Advances a state until it has no successor or several.
    fn advance(&mut self, state: &mut SearchState) -> Progress {
        while let Some(step) = self.layout.steps.get(state.step).copied() {
            self.farthest = self.farthest.max(state.step);
            let Some(slot) = self.layout.slots.get(step.op).copied() else {
                return Progress::OutOfSteps;
            };
            if !step.ends {
                if self.satisfies(&slot, step.op, state.value) {
                    set(&mut state.bits, slot.bit);
                }
                state.step += 1;
                continue;
            }
            if is_set(&state.bits, slot.bit) {
                clear(&mut state.bits, slot.bit);
                state.step += 1;
                continue;
            }
            if self.strategy.reach < state.step {
                self.layout.forget_optional_writes(
                    &mut state.bits,
                    state.step,
                    self.strategy.reach,
                );
            }
            if !self.visited.insert(state.step, state.value, &state.bits) {
                return Progress::Stopped;
            }
            self.defer_optional_writes(state, step.at_us);
            let first = self.stored.len();
            self.store_successors(state, step.at_us);
            if self.steps > self.steps_max {
                return Progress::OutOfSteps;
            }
            match self.stored.len() - first {
                0 => return Progress::Stopped,
                1 => {
                    self.load(first, state);
                    self.stored.truncate(first);
                    self.stored_bits.truncate(first * state.bits.len());
                }
                _ => {
                    self.enqueue(first);
                    return Progress::Stopped;
                }
            }
        }
        Progress::Finished
    }

    /// Whether the current value satisfies a read that is starting.
    fn satisfies(&mut self, slot: &OpSlot, op: usize, value: ValueId) -> bool {
        match slot.kind {
            Kind::Sees(seen) => seen == value,
            Kind::PartialRead => self.after(op, value).is_some(),
            Kind::Write | Kind::OptionalWrite => false,
        }
    }

    fn after(&mut self, op: usize, value: ValueId) -> Option<ValueId> {
        let Op { effect, .. } = *self.problem.ops.get(op)?;
        self.after_effect(effect, value)
    }

    /// The result of applying an operation to `value`.
    fn after_effect(&mut self, effect: Effect, value: ValueId) -> Option<ValueId> {
        let after = match effect {
            Effect::Sees(seen) => return (seen == value).then_some(value),
            Effect::Writes(written) => return Some(written),
            Effect::Changes(change) => self.features.changes().apply(change, value)?,
        };
        let alias = self.problem.aliases.get(&after);
        Some(alias.copied().unwrap_or(after))
    }

    /// Queues the stored states from this index on.
    fn enqueue(&mut self, first: usize) {
        let words = self.layout.words();
        for number in first..self.stored.len() {
            let Some(stored) = self.stored.get(number).copied() else {
                continue;
            };
            let bits = self.stored_bits.get(number * words..(number + 1) * words);
            let bits = bits.unwrap_or_default();
            let op = self.layout.steps.get(stored.step).map(|step| step.op);
            let done = op.is_some_and(|op| self.is_done(op, bits));
            let used = self.used(bits) + u32::from(stored.only_optional_left);
            let wanted = op.and_then(|op| self.layout.slots.get(op));
            let similarity = match wanted.map(|slot| slot.kind) {
                Some(Kind::Sees(seen)) if !done => {
                    self.features.changes().likeness(stored.value, seen)
                }
                _ => 0,
            };
            let rank =
                (stored.step + usize::from(done)) as i64 - self.strategy.penalty * i64::from(used);
            self.queue.push((rank, similarity, Reverse(used), number));
        }
    }

    fn is_done(&self, op: usize, bits: &[u64]) -> bool {
        let slot = self.layout.slots.get(op);
        slot.is_some_and(|slot| is_set(bits, slot.bit))
    }

    /// How many optional writes were applied.
    fn used(&self, bits: &[u64]) -> u32 {
        let first_optional_word = self.layout.write_words + self.layout.read_words;
        let words = bits.iter().skip(first_optional_word);
        words.map(|word| word.count_ones()).sum()
    }

    /// Queues the state again with a lower priority, to try its optional writes if nothing else works.
    fn defer_optional_writes(&mut self, state: &SearchState, at_us: i64) {
        let begun = |optional_writes: &OptionalWrites| {
            optional_writes
                .from_us
                .first()
                .is_some_and(|it| *it <= at_us)
        };
        if !self.layout.optional_writes.iter().any(begun) {
            return;
        }
        let number = self.stored.len();
        self.stored.push(StoredState {
            step: state.step,
            value: state.value,
            only_optional_left: true,
        });
        self.stored_bits.extend_from_slice(&state.bits);
        self.enqueue(number);
    }

    /// Queues the successors that apply one optional write.
    fn optional_writes(&mut self, from: &SearchState) {
        let layout = self.layout;
        let Some(step) = layout.steps.get(from.step) else {
            return;
        };
        self.open.go_to(from.step, layout);
        let first = self.stored.len();
        for optional_writes in &layout.optional_writes {
            let begun = optional_writes
                .from_us
                .partition_point(|from_us| *from_us <= step.at_us);
            let mut bits = optional_writes.bit..optional_writes.bit + begun;
            let is_left = |bit: &usize| {
                !is_set(&from.bits, *bit) && layout.age(*bit, from.step) <= self.strategy.reach
            };
            let Some(bit) = bits.find(is_left) else {
                continue;
            };
            self.steps += 1;
            if let Some(value) = self.after_effect(optional_writes.effect, from.value) {
                self.store(from, value, Some(bit), false);
            }
        }
        self.enqueue(first);
    }

    /// Stores the successors that apply one required write or an expiry, the likeliest last.
    fn store_successors(&mut self, from: &SearchState, at_us: i64) {
        let layout = self.layout;
        self.open.go_to(from.step, layout);
        self.steps += 1 + layout.words() as u64 / 16;
        if from.value != ABSENT
            && let Some(expires_us) = self.features.changes().expires_us(from.value)
            && expires_us <= at_us
        {
            self.store(from, ABSENT, None, false);
        }
        for index in (0..self.open.writes.len()).rev() {
            let Some(op) = self.open.writes.get(index).copied() else {
                continue;
            };
            if self.is_done(op, &from.bits) || self.has_earlier_equivalent(from, index) {
                continue;
            }
            self.steps += 1;
            let bit = layout.slots.get(op).map(|slot| slot.bit);
            if let Some(value) = self.after(op, from.value) {
                self.store(from, value, bit, true);
            }
        }
    }

    /// Whether an identical pending write ends sooner, and so can go first without loss of generality.
    fn has_earlier_equivalent(&self, from: &SearchState, index: usize) -> bool {
        let effect_of = |op: usize| self.problem.ops.get(op).map(|op| op.effect);
        let effect = self.open.writes.get(index).and_then(|op| effect_of(*op));
        let sooner = self.open.writes.iter().take(index);
        sooner
            .copied()
            .any(|op| effect_of(op) == effect && !self.is_done(op, &from.bits))
    }

    /// Stores a successor and applies all pending reads that it satisfies. A successor that changes nothing or leads nowhere is
    /// dropped.
    fn store(&mut self, from: &SearchState, value: ValueId, bit: Option<usize>, required: bool) {
        let begin = self.stored_bits.len();
        self.stored_bits.extend_from_slice(&from.bits);
        let mut more = required || value != from.value;
        if value != from.value {
            let layout = self.layout;
            let reads = layout.reads_of.get(&value).map_or(&[][..], Vec::as_slice);
            let slot = |op: &usize| layout.slots.get(*op);
            let ended = |op: &usize| slot(op).is_none_or(|slot| slot.ends < from.step);
            let begun = |op: &usize| slot(op).is_some_and(|slot| slot.begins < from.step);
            let first = reads.partition_point(ended);
            let open = reads.iter().skip(first).take_while(|op| begun(op));
            let bits = self.stored_bits.get_mut(begin..).unwrap_or_default();
            for slot in open.filter_map(slot) {
                set(bits, slot.bit);
            }
            for index in 0..self.open.partial_reads.len() {
                let Some(op) = self.open.partial_reads.get(index).copied() else {
                    continue;
                };
                let Some(bit) = layout.slots.get(op).map(|slot| slot.bit) else {
                    continue;
                };
                if !is_set(&from.bits, bit) && self.after(op, value).is_some() {
                    set(self.stored_bits.get_mut(begin..).unwrap_or_default(), bit);
                    more = true;
                }
            }
        }
        let bits = self.stored_bits.get_mut(begin..).unwrap_or_default();
        if let Some(bit) = bit {
            set(bits, bit);
        }
        let change = (from.value, value);
        if !more
            || self
                .lookahead
                .is_dead_end(change, from.step, bits, self.features)
        {
            self.stored_bits.truncate(begin);
            return;
        }
        self.stored.push(StoredState {
            step: from.step,
            value,
            only_optional_left: false,
        });
    }
}

impl PendingOps {
    /// Moves forwards or backwards to a step.
    fn go_to(&mut self, step: usize, layout: &Layout) {
        while self.step < step {
            if let Some(passed) = layout.steps.get(self.step) {
                self.change(passed.op, !passed.ends, layout);
            }
            self.step += 1;
        }
        while self.step > step {
            self.step -= 1;
            if let Some(passed) = layout.steps.get(self.step) {
                self.change(passed.op, passed.ends, layout);
            }
        }
    }

    fn change(&mut self, op: usize, opens: bool, layout: &Layout) {
        let ends = |op: &usize| layout.slots.get(*op).map(|slot| slot.ends);
        let list = match layout.slots.get(op).map(|slot| slot.kind) {
            Some(Kind::Write) => &mut self.writes,
            Some(Kind::PartialRead) => &mut self.partial_reads,
            _ => return,
        };
        let at = list.partition_point(|other| ends(other) < ends(&op));
        if opens {
            list.insert(at, op);
        } else if at < list.len() {
            list.remove(at);
        }
    }
}

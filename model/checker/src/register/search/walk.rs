//! Best-first search for a linearization: the state that has passed the most events is expanded first.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::SearchResult;
use super::layout::{Layout, OpKind, OpSlot, OptionalWrites, clear, is_set, set};
use super::lookahead::{Features, Lookahead};
use super::simplify::Simplified;
use super::visited::VisitedStates;
use crate::register::{ABSENT, Effect, Op, Order, ValueId};

/// The item's value at a position, and a bit for each pending operation that is already linearized.
#[derive(Clone, Debug)]
struct SearchState {
    position: usize,
    value: ValueId,
    bits: Vec<u64>,
}

/// The pending operations at a position, except plain reads, sorted by end.
#[derive(Debug, Default)]
struct PendingOps {
    position: usize,
    writes: Vec<usize>,
    partial_reads: Vec<usize>,
}

/// How the search treats optional writes: those with an unknown outcome.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SearchStrategy {
    /// For how many events after its start such a write is tried. With a limit, a failed search proves nothing.
    pub optional_write_age_max: usize,
    /// How much each linearized optional write lowers a state's priority, measured in events.
    pub optional_write_penalty: i64,
}

/// A search in progress.
pub(super) struct BestFirstSearch<'a> {
    layout: &'a Layout,
    problem: &'a Simplified,
    features: &'a mut dyn Features,
    lookahead: Lookahead,
    pending: PendingOps,
    visited: VisitedStates,
    /// The states that remain to be expanded.
    queue: BinaryHeap<QueueEntry>,
    /// The states that queue entries refer to, by index.
    stored_states: Vec<StoredState>,
    /// The bit sets of `stored_states`, concatenated.
    stored_bits: Vec<u64>,
    farthest_position: usize,
    steps: u64,
    steps_max: u64,
    strategy: SearchStrategy,
}

/// In order of priority: a state's position minus penalties, the similarity of its value to the one required there, the
/// number of optional writes applied, and its index.
type QueueEntry = (i64, u32, Reverse<u32>, usize);

/// A state without its bit set.
#[derive(Clone, Copy, Debug)]
struct StoredState {
    position: usize,
    value: ValueId,
    /// Whether the state was already expanded with its required writes, so that only optional ones remain to be tried.
    only_optional_left: bool,
}

/// The result of advancing a state.
enum Progress {
    /// All events were passed: a linearization exists.
    Finished,
    /// A dead end, or a branch whose successors were queued.
    Stopped,
    OutOfSteps,
}

impl<'a> BestFirstSearch<'a> {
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
            lookahead: Lookahead::new(&problem.ops, layout, strategy.optional_write_age_max, features),
            features,
            pending: PendingOps::default(),
            visited: VisitedStates::new(layout.write_words, layout.read_words, layout.word_count()),
            queue: BinaryHeap::new(),
            stored_states: Vec::new(),
            stored_bits: Vec::new(),
            farthest_position: 0,
            steps: 0,
            steps_max,
            strategy,
        }
    }

    pub fn run(mut self, initial: ValueId) -> SearchResult {
        let mut state = SearchState { position: 0, value: initial, bits: vec![0; self.layout.word_count()] };
        let order = loop {
            match self.advance(&mut state) {
                Progress::Finished => break Order::Possible,
                Progress::OutOfSteps => break Order::Unknown,
                Progress::Stopped => {}
            }
            loop {
                let Some((.., state_index)) = self.queue.pop() else {
                    return self.result(Order::Impossible);
                };
                if !self.load(state_index, &mut state) {
                    break;
                }
                self.enqueue_optional_successors(&state);
                if self.steps > self.steps_max {
                    return self.result(Order::Unknown);
                }
            }
        };
        self.result(order)
    }

    fn result(&self, order: Order) -> SearchResult {
        let farthest = self.layout.events.get(self.farthest_position);
        SearchResult { order, farthest_us: farthest.map_or(i64::MAX, |event| event.at_us), steps: self.steps }
    }

    /// Loads a stored state; returns whether only its optional writes remain to be tried.
    fn load(&self, state_index: usize, state: &mut SearchState) -> bool {
        let words = state.bits.len();
        let bits = self.stored_bits.get(state_index * words..(state_index + 1) * words);
        if let Some(bits) = bits {
            state.bits.copy_from_slice(bits);
        }
        let Some(stored) = self.stored_states.get(state_index) else {
            return false;
        };
        (state.position, state.value) = (stored.position, stored.value);
        stored.only_optional_left
    }

    /// Advances a state until it has no successor or several.
    fn advance(&mut self, state: &mut SearchState) -> Progress {
        while let Some(event) = self.layout.events.get(state.position).copied() {
            self.farthest_position = self.farthest_position.max(state.position);
            let slot = self.layout.slots[event.op];
            if !event.is_end {
                if self.satisfies(&slot, event.op, state.value) {
                    set(&mut state.bits, slot.bit);
                }
                state.position += 1;
                continue;
            }
            if is_set(&state.bits, slot.bit) {
                clear(&mut state.bits, slot.bit);
                state.position += 1;
                continue;
            }
            if self.strategy.optional_write_age_max < state.position {
                self.layout.forget_optional_writes(
                    &mut state.bits,
                    state.position,
                    self.strategy.optional_write_age_max,
                );
            }
            if !self.visited.insert(state.position, state.value, &state.bits) {
                return Progress::Stopped;
            }
            self.defer_optional_writes(state, event.at_us);
            let first = self.stored_states.len();
            self.store_successors(state, event.at_us);
            if self.steps > self.steps_max {
                return Progress::OutOfSteps;
            }
            match self.stored_states.len() - first {
                0 => return Progress::Stopped,
                1 => {
                    self.load(first, state);
                    self.stored_states.truncate(first);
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
            OpKind::Read(read_value) => read_value == value,
            OpKind::PartialRead => self.apply_op(op, value).is_some(),
            OpKind::RequiredWrite | OpKind::OptionalWrite => false,
        }
    }

    fn apply_op(&mut self, op: usize, value: ValueId) -> Option<ValueId> {
        let Op { effect, .. } = self.problem.ops[op];
        self.apply_effect(effect, value)
    }

    /// The result of applying an operation to `value`; `None` if that contradicts the operation's observed outcome.
    fn apply_effect(&mut self, effect: Effect, value: ValueId) -> Option<ValueId> {
        let after = match effect {
            Effect::Sees(read_value) => return (read_value == value).then_some(value),
            Effect::Writes(written) => return Some(written),
            // An operation that depends on the value, such as an update or a condition.
            Effect::Changes(change) => self.features.changes().apply(change, value)?,
        };
        let alias = self.problem.aliases.get(&after);
        Some(alias.copied().unwrap_or(after))
    }

    /// Queues the stored states from index `first` on.
    fn enqueue(&mut self, first: usize) {
        let words = self.layout.word_count();
        for state_index in first..self.stored_states.len() {
            let Some(stored) = self.stored_states.get(state_index).copied() else {
                continue;
            };
            let bits = self.stored_bits.get(state_index * words..(state_index + 1) * words);
            let bits = bits.unwrap_or_default();
            let op = self.layout.events.get(stored.position).map(|event| event.op);
            let is_linearized = op.is_some_and(|op| self.is_linearized(op, bits));
            let optional_writes_used = self.optional_write_count(bits) + u32::from(stored.only_optional_left);
            let next_slot = op.and_then(|op| self.layout.slots.get(op));
            let similarity = match next_slot.map(|slot| slot.kind) {
                Some(OpKind::Read(read_value)) if !is_linearized => {
                    self.features.changes().likeness(stored.value, read_value)
                }
                _ => 0,
            };
            let rank = (stored.position + usize::from(is_linearized)) as i64
                - self.strategy.optional_write_penalty * i64::from(optional_writes_used);
            self.queue.push((rank, similarity, Reverse(optional_writes_used), state_index));
        }
    }

    fn is_linearized(&self, op: usize, bits: &[u64]) -> bool {
        is_set(bits, self.layout.slots[op].bit)
    }

    /// How many optional writes were applied.
    fn optional_write_count(&self, bits: &[u64]) -> u32 {
        let first_optional_word = self.layout.write_words + self.layout.read_words;
        let words = bits.iter().skip(first_optional_word);
        words.map(|word| word.count_ones()).sum()
    }

    /// Queues the state again with a lower priority, to try its optional writes if nothing else works.
    fn defer_optional_writes(&mut self, state: &SearchState, at_us: i64) {
        let has_started =
            |optional_writes: &OptionalWrites| optional_writes.starts_us.first().is_some_and(|it| *it <= at_us);
        if !self.layout.optional_writes.iter().any(has_started) {
            return;
        }
        let state_index = self.stored_states.len();
        self.stored_states.push(StoredState { position: state.position, value: state.value, only_optional_left: true });
        self.stored_bits.extend_from_slice(&state.bits);
        self.enqueue(state_index);
    }

    /// Queues the successors that apply one optional write.
    fn enqueue_optional_successors(&mut self, parent: &SearchState) {
        let layout = self.layout;
        let Some(event) = layout.events.get(parent.position) else {
            return;
        };
        self.pending.seek(parent.position, layout);
        let first = self.stored_states.len();
        for optional_writes in &layout.optional_writes {
            let started_count = optional_writes.starts_us.partition_point(|start_us| *start_us <= event.at_us);
            let mut bits = optional_writes.first_bit..optional_writes.first_bit + started_count;
            let is_available = |bit: &usize| {
                !is_set(&parent.bits, *bit)
                    && layout.optional_write_age(*bit, parent.position) <= self.strategy.optional_write_age_max
            };
            let Some(bit) = bits.find(is_available) else {
                continue;
            };
            self.steps += 1;
            if let Some(value) = self.apply_effect(optional_writes.effect, parent.value) {
                self.store_successor(parent, value, Some(bit), false);
            }
        }
        self.enqueue(first);
    }

    /// Stores the successors that apply one required write or an expiry, the likeliest last.
    fn store_successors(&mut self, parent: &SearchState, at_us: i64) {
        let layout = self.layout;
        self.pending.seek(parent.position, layout);
        // Large bit sets are slower to copy and compare, so every 16 words count as another step.
        self.steps += 1 + layout.word_count() as u64 / 16;
        if parent.value != ABSENT
            && let Some(expires_us) = self.features.changes().expires_us(parent.value)
            && expires_us <= at_us
        {
            self.store_successor(parent, ABSENT, None, false);
        }
        for index in (0..self.pending.writes.len()).rev() {
            let Some(op) = self.pending.writes.get(index).copied() else {
                continue;
            };
            if self.is_linearized(op, &parent.bits) || self.has_earlier_equivalent(parent, index) {
                continue;
            }
            self.steps += 1;
            let bit = layout.slots.get(op).map(|slot| slot.bit);
            if let Some(value) = self.apply_op(op, parent.value) {
                self.store_successor(parent, value, bit, true);
            }
        }
    }

    /// Whether an identical pending write ends sooner, and so can go first without loss of generality.
    fn has_earlier_equivalent(&self, parent: &SearchState, index: usize) -> bool {
        let effect_of = |op: usize| self.problem.ops[op].effect;
        let effect = effect_of(self.pending.writes[index]);
        let earlier_ending = self.pending.writes.iter().take(index);
        earlier_ending.copied().any(|op| effect_of(op) == effect && !self.is_linearized(op, &parent.bits))
    }

    /// Stores a successor and linearizes all pending reads that it satisfies. A successor is dropped if it is a dead
    /// end, or if it neither changes the value nor applies a required write. `write_bit` is the bit of the write that
    /// produces `value`; `None` for an expiry.
    fn store_successor(
        &mut self,
        parent: &SearchState,
        value: ValueId,
        write_bit: Option<usize>,
        is_required_write: bool,
    ) {
        let bits_offset = self.stored_bits.len();
        self.stored_bits.extend_from_slice(&parent.bits);
        let mut makes_progress = is_required_write || value != parent.value;
        if value != parent.value {
            let layout = self.layout;
            let reads = layout.reads_by_value.get(&value).map_or(&[][..], Vec::as_slice);
            let slot = |op: &usize| layout.slots.get(*op);
            let has_ended = |op: &usize| slot(op).is_none_or(|slot| slot.end_position < parent.position);
            let has_started = |op: &usize| slot(op).is_some_and(|slot| slot.start_position < parent.position);
            let first = reads.partition_point(has_ended);
            let pending_reads = reads.iter().skip(first).take_while(|op| has_started(op));
            let bits = self.stored_bits.get_mut(bits_offset..).unwrap_or_default();
            for slot in pending_reads.filter_map(slot) {
                set(bits, slot.bit);
            }
            for index in 0..self.pending.partial_reads.len() {
                let Some(op) = self.pending.partial_reads.get(index).copied() else {
                    continue;
                };
                let Some(bit) = layout.slots.get(op).map(|slot| slot.bit) else {
                    continue;
                };
                if !is_set(&parent.bits, bit) && self.apply_op(op, value).is_some() {
                    set(self.stored_bits.get_mut(bits_offset..).unwrap_or_default(), bit);
                    makes_progress = true;
                }
            }
        }
        let bits = self.stored_bits.get_mut(bits_offset..).unwrap_or_default();
        if let Some(bit) = write_bit {
            set(bits, bit);
        }
        let change = (parent.value, value);
        if !makes_progress || self.lookahead.is_dead_end(change, parent.position, bits, self.features) {
            self.stored_bits.truncate(bits_offset);
            return;
        }
        self.stored_states.push(StoredState { position: parent.position, value, only_optional_left: false });
    }
}

impl PendingOps {
    /// Moves forwards or backwards to a position.
    fn seek(&mut self, position: usize, layout: &Layout) {
        while self.position < position {
            if let Some(event) = layout.events.get(self.position) {
                self.set_pending(event.op, !event.is_end, layout);
            }
            self.position += 1;
        }
        while self.position > position {
            self.position -= 1;
            if let Some(event) = layout.events.get(self.position) {
                self.set_pending(event.op, event.is_end, layout);
            }
        }
    }

    fn set_pending(&mut self, op: usize, is_pending: bool, layout: &Layout) {
        let end_position = |op: &usize| layout.slots[*op].end_position;
        let list = match layout.slots[op].kind {
            OpKind::RequiredWrite => &mut self.writes,
            OpKind::PartialRead => &mut self.partial_reads,
            _ => return,
        };
        let index = list.partition_point(|other| end_position(other) < end_position(&op));
        if is_pending {
            list.insert(index, op);
        } else if index < list.len() {
            list.remove(index);
        }
    }
}

//! Shrinks a set of operations that is not linearizable to a minimal subset that still is not: an unsatisfiable *core*.
#![allow(clippy::indexing_slicing, reason = "it makes its own indexes, so a wrong one is a bug")]

use crate::register::{Effect, Op, Order, Solver, UNBOUNDED_US, ValueId};
use crate::trace::ItemChanges;

/// The step limit for deciding whether one operation can be omitted.
const STEPS_PER_CHECK_MAX: u64 = 200_000;

/// How long a minimisation may search. Operations whose necessity remains undecided are kept.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Effort {
    Brief,
    Full,
}

impl Effort {
    fn steps_max(self) -> u64 {
        match self {
            Self::Brief => 500,
            Self::Full => 4_000_000,
        }
    }
}

/// A core with more operations is truncated.
const CORE_OPS_MAX: usize = 30;

/// A truncated core keeps at most this many reads, and as many writes: those nearest to the contradiction.
const NEAREST_OPS_KEPT: usize = 10;

/// An operation that may be part of the contradiction.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Candidate {
    /// The operation, with the interval that it was checked with.
    pub op: Op,
    /// Its index among the operations of its item.
    pub op_index: usize,
}

/// Operations that contradict each other.
#[derive(Debug)]
pub(crate) struct Core {
    pub candidates: Vec<Candidate>,
    /// Whether the core is proven minimal.
    pub irreducible: bool,
    /// The original number of operations, if the core was truncated for readability.
    pub truncated_from: Option<usize>,
}

/// The state of the minimisation.
struct Minimiser<'a, 'c, 't> {
    solver: Solver,
    effort: Effort,
    changes: &'a mut ItemChanges<'t>,
    initial: ValueId,
    candidates: &'c [Candidate],
    /// For each candidate: whether it is still part of the contradiction.
    kept: Vec<bool>,
}

/// Omits every operation that the contradiction does not need. An omitted read is dropped; an omitted write may have
/// happened at any time, or never.
///
/// Reads are minimised first, with all writes fixed; the last remaining read is where the contradiction appears. Then
/// only the writes that these reads need are kept.
pub(crate) fn minimise(
    solver: &Solver,
    changes: &mut ItemChanges<'_>,
    initial: ValueId,
    candidates: &[Candidate],
    effort: Effort,
) -> Core {
    let (reads, mut writes): (Vec<usize>, Vec<usize>) =
        (0..candidates.len()).partition(|index| super::is_read(changes, &candidates[*index].op));
    let mut minimiser = Minimiser {
        solver: Solver::new(solver.steps_max),
        effort,
        changes,
        initial,
        candidates,
        kept: vec![true; candidates.len()],
    };
    let farthest_us = minimiser.omit_later_reads();
    let reads_fit_limit = minimiser.keep_needed(&reads);
    let last_read_start_us =
        reads.iter().rev().find(|index| minimiser.kept[**index]).map(|index| candidates[*index].op.lo_us);
    if let Some(last_read_start_us) = last_read_start_us {
        let distance_key = |index: &usize| {
            let start_us = candidates[*index].op.lo_us;
            (start_us > last_read_start_us, start_us.abs_diff(last_read_start_us))
        };
        writes.sort_by_key(distance_key);
    }
    if !reads_fit_limit || !minimiser.keep_needed(&writes) {
        if last_read_start_us.is_none() {
            // The writes contradict each other by their own responses, at about the instant at which the search gets
            // stuck.
            writes.sort_by_key(|index| candidates[*index].op.lo_us.abs_diff(farthest_us));
        }
        minimiser.keep_nearest(&reads, &writes);
        return minimiser.core(false, Some(candidates.len()));
    }
    let mut undecided = Vec::new();
    for index in 0..candidates.len() {
        if minimiser.try_omit(index) == Order::Unknown {
            undecided.push(index);
        }
    }
    // Undecided operations may be decidable now that fewer remain.
    undecided.retain(|index| minimiser.try_omit(*index) == Order::Unknown);
    minimiser.core(undecided.is_empty(), None)
}

impl Minimiser<'_, '_, '_> {
    fn core(&self, irreducible: bool, truncated_from: Option<usize>) -> Core {
        let core = self.candidates.iter().zip(&self.kept);
        let core = core.filter(|(_, kept)| **kept);
        Core { candidates: core.map(|(candidate, _)| *candidate).collect(), irreducible, truncated_from }
    }

    /// Omits the reads that begin after the latest instant that any partial linearization reaches, and returns that
    /// instant.
    fn omit_later_reads(&mut self) -> i64 {
        let ops = self.ops();
        let farthest_us = self.solver.farthest_us(self.initial, &ops, self.changes);
        let before = self.kept.clone();
        for (kept, candidate) in self.kept.iter_mut().zip(self.candidates) {
            let read = super::is_read(self.changes, &candidate.op);
            *kept &= !(read && candidate.op.lo_us > farthest_us);
        }
        if self.kept != before && self.order() != Order::Impossible {
            self.kept = before;
        }
        farthest_us
    }

    /// Keeps only the candidates that the contradiction needs; returns `false` if there are too many.
    ///
    /// Bisection finds the shortest prefix that is still contradictory. Its last element is needed, and the process
    /// repeats on the elements before it.
    fn keep_needed(&mut self, candidates: &[usize]) -> bool {
        let mut undecided: Vec<usize> = candidates.to_vec();
        undecided.retain(|index| self.kept[*index]);
        for _ in 0..=CORE_OPS_MAX {
            if undecided.is_empty() || self.keep_prefix_and_check_contradiction(&undecided, 0) {
                return true;
            }
            let (mut too_few, mut enough) = (0, undecided.len());
            while too_few + 1 < enough {
                let middle = usize::midpoint(too_few, enough);
                if self.keep_prefix_and_check_contradiction(&undecided, middle) {
                    enough = middle;
                } else {
                    too_few = middle;
                }
            }
            self.keep_prefix(&undecided, enough);
            undecided.truncate(too_few);
        }
        false
    }

    fn keep_prefix_and_check_contradiction(&mut self, undecided: &[usize], count: usize) -> bool {
        self.keep_prefix(undecided, count);
        self.order() == Order::Impossible
    }

    /// Keeps the first `count` of the `undecided` candidates and omits the rest of them.
    fn keep_prefix(&mut self, undecided: &[usize], count: usize) {
        for (rank, index) in undecided.iter().enumerate() {
            self.kept[*index] = rank < count;
        }
    }

    /// Keeps the operations nearest to the contradiction: the last remaining reads and the first of `writes`.
    fn keep_nearest(&mut self, reads: &[usize], writes: &[usize]) {
        let last_reads: Vec<usize> =
            reads.iter().rev().copied().filter(|index| self.kept[*index]).take(NEAREST_OPS_KEPT).collect();
        self.kept.fill(false);
        for index in last_reads.iter().chain(writes.iter().take(NEAREST_OPS_KEPT)) {
            self.kept[*index] = true;
        }
    }

    /// Omits one operation if the rest is still not linearizable. Returns the result of checking the rest.
    fn try_omit(&mut self, index: usize) -> Order {
        if !self.kept[index] {
            return Order::Impossible;
        }
        self.kept[index] = false;
        let order = self.order();
        self.kept[index] = order != Order::Impossible;
        order
    }

    /// Whether the remaining operations are linearizable.
    fn order(&mut self) -> Order {
        let steps_left = self.effort.steps_max().saturating_sub(self.solver.steps);
        self.solver.steps_max = STEPS_PER_CHECK_MAX.min(steps_left);
        let ops = self.ops();
        let may_expire = self.changes.may_expire();
        self.solver.order(self.initial, &ops, self.changes, may_expire)
    }

    /// The remaining operations, and the omitted writes as optional ones without time bounds.
    fn ops(&self) -> Vec<Op> {
        let mut ops = Vec::new();
        let mut omitted_writes = Vec::new();
        for (candidate, kept) in self.candidates.iter().zip(&self.kept) {
            if *kept {
                ops.push(candidate.op);
            } else if !super::is_read(self.changes, &candidate.op) {
                omitted_writes.push(Op { lo_us: i64::MIN, hi_us: UNBOUNDED_US, must: false, ..candidate.op });
            }
        }
        // An omitted write whose value is never read can be dropped, unless updates, conditions or expiry depend on it.
        let only_plain_ops = ops.iter().chain(&omitted_writes).all(|op| !matches!(op.effect, Effect::Changes(_)));
        if only_plain_ops && !self.changes.may_expire() {
            let mut read_values: Vec<ValueId> = ops
                .iter()
                .filter_map(|op| match op.effect {
                    Effect::Sees(value) => Some(value),
                    _ => None,
                })
                .collect();
            read_values.sort_unstable();
            omitted_writes.retain(|op| match op.effect {
                Effect::Writes(value) => read_values.binary_search(&value).is_ok(),
                _ => true,
            });
        }
        ops.extend(omitted_writes);
        ops
    }
}

//! Generates a program that aims at *goals*: things that a run should try at least once, such as a kill during an export. Goals that no
//! other program has taken come first.
//!
//! Each *try* generates the goal's operation at random, followed by reads of its result. If those steps reach no goal, they are undone
//! and generated again. Two things are written by hand: the steps around the operation for each kind of goal (`goals`), and the state
//! that each operation and each obstacle needs (`operations`, `obstacles`). An *obstacle* is a reason for the service to reject a
//! request.

mod goals;
mod obstacles;
mod operations;

use std::collections::BTreeSet;

use lookback_cases::case::fault::Fault;

use super::Draw;
use super::time_to_live::WAIT_FOR_ALL_DUE_S;
use crate::Api;
use crate::goal::{Goal, Group};
use crate::operation::{Number, Operation, Source};
use crate::random::Random;

/// The maximum number of tries for one goal.
const TRIES_MAX: usize = 24;
/// One in so many tries takes a new table, since the keys, the indexes or the settings of the old one may be in the way.
const NEW_TABLE_INTERVAL: usize = 3;
/// About as many operations as a goal takes, without its preparation.
const OPERATIONS_PER_GOAL: usize = 4;

/// What a program aims at.
#[derive(Clone, Debug)]
pub(super) struct Aim {
    pub group: Group,
    /// How many times the run has already cycled through the groups of goals. The short first programs of a run with faults are round 0.
    pub round: u64,
    /// The goals that other programs have taken. This one takes them only when no other is left.
    pub taken: BTreeSet<Goal>,
}

impl Aim {
    /// Whether it is the short first program of its group, which needs no feature.
    pub fn is_first(&self) -> bool {
        self.round == 0
    }

    /// Whether the program avoids edge-case keys and values. Only programs with faults use them, in even rounds after round 0.
    pub fn is_plain(&self) -> bool {
        !self.group.has_fault() || self.is_first() || self.round % 2 == 1
    }

    /// Whether the program should end right after its goals. A disconnected request may still reach the service later, so the fault is
    /// removed if that could affect a later step. Each further step therefore risks losing a goal.
    fn must_end_early(&self) -> bool {
        self.group == Group::During(Fault::Disconnect)
    }
}

/// The generator's state before a try, for undoing it.
struct Checkpoint {
    draw_without_steps: Draw,
    step_count: usize,
}

impl Draw {
    /// Draws a whole program of about this length.
    pub fn aim(&mut self, aim: &Aim, length: usize) {
        self.world.prepare_for_goals();
        if aim.is_plain() {
            self.world.make_plain();
        }
        let goals = aim.group.goals().into_iter();
        let (taken, open) = goals.partition(|goal| aim.taken.contains(goal));
        let count_max = length / OPERATIONS_PER_GOAL;
        let count = self.reach(open, count_max);
        if count == 0 || !aim.must_end_early() {
            self.reach(taken, count_max - count);
        }
        if aim.is_first() || aim.must_end_early() {
            return;
        }
        // Items must still expire after a restart, so wait for that.
        if matches!(aim.group, Group::After(_)) && self.state().would_expire(WAIT_FOR_ALL_DUE_S) {
            self.apply(Operation::Wait(WAIT_FOR_ALL_DUE_S));
        }
        self.check_invariant(1);
    }

    /// Tries for goals in random order, until `count_max` tries have succeeded. Returns how many have.
    pub fn reach(&mut self, mut goals: Vec<Goal>, count_max: usize) -> usize {
        goals.retain(|goal| goal.needs().into_iter().all(|feature| self.has(feature)));
        let mut open: BTreeSet<Goal> = goals.iter().cloned().collect();
        let mut goals = self.rng.shuffled(goals);
        // Sort field goals to the end too, because most of them are reached as a side effect of other goals.
        goals.sort_by_key(|goal| goal.must_be_last() || matches!(goal, Goal::Field(..)));

        let mut count = 0;
        for goal in goals {
            if count == count_max {
                break;
            }
            if !open.contains(&goal) {
                continue;
            }
            if (1..=TRIES_MAX).any(|number| self.try_for(&goal, number, &mut open)) {
                count += 1;
            } else {
                // A try also succeeds if it reaches any open field of this operation. None did, so give up on those fields too.
                open.retain(|other| !other.is_field_of(goal.operation()));
            }
        }
        count
    }

    /// Makes one try, and returns whether its steps were kept. They are kept if they reach `goal`, or an `open` field goal of the same
    /// operation. Every goal that they reach is then removed from `open`.
    fn try_for(&mut self, goal: &Goal, number: usize, open: &mut BTreeSet<Goal>) -> bool {
        let Some(usual_table) = self.table() else {
            return false;
        };
        let checkpoint = self.checkpoint();
        self.machine.seed = self.rng.new_seed();
        let table = if number.is_multiple_of(NEW_TABLE_INTERVAL) {
            self.create_table_in_focus(self.world.index_percent)
        } else {
            Some(usual_table)
        };
        let first_new_backup = self.state().backups.len();
        if let Some(table) = table {
            self.draw_goal(goal, table);
        }
        self.read_results(goal, first_new_backup);

        let reached = self.goals_since(checkpoint.step_count);
        let is_open_field =
            |other: &Goal| other.is_field_of(goal.operation()) && open.contains(other);
        if !reached.contains(goal) && !reached.iter().any(is_open_field) {
            self.undo(checkpoint);
            return false;
        }
        open.retain(|other| !reached.contains(other));
        true
    }

    /// Reads back what a try created or changed. A goal counts as reached only if its result is verified.
    fn read_results(&mut self, goal: &Goal, first_new_backup: Number) {
        self.apply(Operation::Await);
        let has_restored = matches!(
            goal.operation(),
            Api::RestoreTableFromBackup | Api::RestoreTableToPointInTime
        );
        if let Some(&latest) = self.state().existing_backups().last()
            && latest >= first_new_backup
            && !has_restored
        {
            self.apply_uncounted(&Operation::restore(Source::Backup(latest)));
            self.machine.await_jobs();
        }
        if !goal.must_be_last() {
            self.machine.settle();
        }
        self.machine.check_changed_settings();
        self.machine.check_live_tables();
    }

    /// The goals of the steps from the one at `first` on.
    fn goals_since(&self, first: usize) -> Vec<Goal> {
        let steps = &self.machine.program.steps;
        let origins = self.machine.origins.iter().enumerate().skip(first);
        origins
            .flat_map(|(position, origin)| Goal::of_step(steps, position, origin))
            .collect()
    }

    fn checkpoint(&mut self) -> Checkpoint {
        Checkpoint {
            step_count: self.machine.program.steps.len(),
            draw_without_steps: Self {
                machine: self.machine.copy_without_steps(),
                rng: self.rng.clone(),
                world: self.world.clone(),
                deck: self.deck.clone(),
                ..*self
            },
        }
    }

    /// Rolls back to a checkpoint, but keeps the current state of the random generator, so that the next try differs.
    fn undo(&mut self, checkpoint: Checkpoint) {
        let undone = std::mem::replace(self, checkpoint.draw_without_steps);
        self.rng = undone.rng;
        self.machine.program.steps = undone.machine.program.steps;
        self.machine.program.steps.truncate(checkpoint.step_count);
        self.machine.origins = undone.machine.origins;
        self.machine.origins.truncate(checkpoint.step_count);
    }
}

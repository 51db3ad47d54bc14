//! Generates a program that aims at [goals](Goal): things that a run should try at least once. `Plan::script` calls it.
//!
//! It works by trial and error. Take the goal "ImportTable with `InputCompressionType=ZSTD`":
//!
//! 1. A *try* saves a checkpoint, generates a random import, and reads the imported table.
//! 2. That import happens to use gzip, and reaches no open goal. Its steps are undone.
//! 3. The next try happens to use Zstandard, so its steps stay. Any other goal that they reach is done too.
//!
//! Two things are written by hand: the steps around the operation for each kind of goal (`goals`, `restarts`), and the
//! state that each operation and each rejected request needs (`operations`, `listings`, `obstacles`).

mod goals;
mod listings;
mod obstacles;
mod operations;
mod restarts;

use std::collections::BTreeSet;

use lookback_case_format::case::fault::Fault;
use lookback_machine::Api;
use lookback_machine::goal::{Goal, GoalGroup, StepsWithOrigins};
use lookback_machine::operation::{Number, Operation, RestoreSource};
use lookback_machine::random::Random;

use super::Generator;
use super::time_to_live::WAIT_FOR_ALL_DUE_S;

/// The maximum number of tries for one goal.
const TRIES_MAX: usize = 24;
/// One in so many tries takes a new table, since the keys, the indexes or the settings of the old one may be in the
/// way.
const NEW_TABLE_INTERVAL: usize = 3;
/// About as many operations as a goal takes, without its preparation.
const OPERATIONS_PER_GOAL: usize = 4;

/// What a program aims at.
#[derive(Clone, Debug)]
pub(super) struct Aim {
    /// The goals of the program, such as all those with a lost response.
    pub group: GoalGroup,
    /// The number of the run's pass through the groups. The short first programs of a run with faults are round 0, and
    /// programs of full length begin with round 1.
    pub round: u64,
    /// The goals that other programs have taken. This one takes them only when no other is left.
    pub taken: BTreeSet<Goal>,
}

impl Aim {
    /// Whether this is the short first program of its group, which uses no optional feature.
    pub fn is_first(&self) -> bool {
        self.round == 0
    }

    /// Whether the program avoids edge-case keys and values, on which a service might fail before the goals are
    /// reached. Only programs with faults use edge cases, in rounds 2, 4, 6 and so on.
    pub fn avoids_edge_cases(&self) -> bool {
        let is_odd_round = self.round % 2 == 1;
        !self.group.has_fault() || self.is_first() || is_odd_round
    }

    /// Whether the program should end right after its goals.
    ///
    /// After a disconnect, the first copy of the request may still arrive at any time.
    /// [`lookback_machine::late_copies`] removes the disconnect if that copy could disturb a later step, so each
    /// further step risks losing the goal.
    fn must_end_early(&self) -> bool {
        self.group == GoalGroup::During(Fault::Disconnect)
    }
}

/// The generator's state before a try, for undoing it.
struct Checkpoint {
    /// The steps are left out because they are costly to copy. A try only appends to them, so their count is enough.
    generate_without_steps: Generator,
    step_count: usize,
}

impl Generator {
    /// Generates a whole program of about `length` operations.
    pub fn aim_at_goals(&mut self, aim: &Aim, length: usize) {
        self.world.prepare_for_goals();
        if aim.avoids_edge_cases() {
            self.world.remove_edge_cases();
        }

        let goals = aim.group.goals().into_iter();
        let (taken_goals, new_goals) = goals.partition(|goal| aim.taken.contains(goal));
        let count_max = length / OPERATIONS_PER_GOAL;
        let reached_count = self.reach_goals(new_goals, count_max);
        // Fill the rest of the program with goals that other programs have too, unless their steps would put a new goal
        // at risk.
        let must_protect_new_goals = aim.must_end_early() && reached_count > 0;
        if !must_protect_new_goals {
            self.reach_goals(taken_goals, count_max - reached_count);
        }

        if aim.is_first() || aim.must_end_early() {
            return;
        }
        // Items must still expire after a restart, so wait for that.
        let has_restarts = matches!(aim.group, GoalGroup::After(_));
        if has_restarts && self.state().would_expire(WAIT_FOR_ALL_DUE_S) {
            self.apply(Operation::Wait(WAIT_FOR_ALL_DUE_S));
        }
        self.check_invariant(1);
    }

    /// Tries for goals in random order, with the [postponed](is_postponed) ones last, until `count_max` tries have been
    /// kept. Returns how many have. One try may reach several goals.
    pub fn reach_goals(&mut self, mut goals: Vec<Goal>, count_max: usize) -> usize {
        goals.retain(|goal| goal.needs().into_iter().all(|feature| self.has(feature)));
        // The goals that have been neither reached nor given up.
        let mut open: BTreeSet<Goal> = goals.iter().cloned().collect();
        let mut goals = self.rng.shuffled(goals);
        // The sort is stable, and `false` comes first. A short run has only one program for each kind of restart, and
        // that has to get to the retries.
        goals.sort_by_key(|goal| (is_postponed(goal), !goal.is_retry_after_restart()));

        let mut count = 0;
        for goal in goals {
            if count == count_max {
                break;
            }
            if !open.contains(&goal) {
                continue;
            }
            if (1..=TRIES_MAX).any(|try_number| self.try_for(&goal, try_number, &mut open)) {
                count += 1;
            } else {
                // A try also succeeds if it reaches any open field of this operation. None did, so give up on those
                // fields too.
                open.retain(|other| !other.is_field_of(goal.operation()));
            }
        }
        count
    }

    /// Makes one try, and returns whether its steps were kept. They are kept if they reach `goal`, or an `open` field
    /// goal of the same operation. Every goal that they reach is then removed from `open`.
    fn try_for(&mut self, goal: &Goal, try_number: usize, open: &mut BTreeSet<Goal>) -> bool {
        // This may create and fill a table. It comes before the checkpoint, so those steps stay even if the try is
        // undone.
        let Some(usual_table) = self.next_table() else {
            return false;
        };
        let checkpoint = self.checkpoint();
        // The machine adds reads of its own, whose optional fields are goals too. Let those vary as well.
        self.machine.seed = self.rng.new_seed();
        let table = if try_number.is_multiple_of(NEW_TABLE_INTERVAL) {
            self.create_table_in_focus(self.world.index_percent)
        } else {
            Some(usual_table)
        };
        let first_new_backup = self.state().backups.len();
        if let Some(table) = table {
            self.generate_goal(goal, table);
        }
        self.read_results(goal, first_new_backup);

        let reached = self.goals_since(checkpoint.step_count);
        let reaches_open_field =
            reached.iter().any(|other| other.is_field_of(goal.operation()) && open.contains(other));
        let is_kept = reached.contains(goal) || reaches_open_field;
        if is_kept {
            open.retain(|other| !reached.contains(other));
        } else {
            self.undo(checkpoint);
        }
        is_kept
    }

    /// Reads back what a try created or changed. A goal counts as reached only if its result is verified.
    fn read_results(&mut self, goal: &Goal, first_new_backup: Number) {
        self.apply(Operation::Await);
        // A new backup can only be read by restoring it, unless the goal was itself a restore.
        let has_restored = matches!(goal.operation(), Api::RestoreTableFromBackup | Api::RestoreTableToPointInTime);
        if !has_restored {
            self.restore_latest_new_backup(first_new_backup);
        }
        // Descriptions lag behind changes of settings, so wait for them. After a goal that must be last, the program
        // must not wait.
        if !goal.must_be_last() {
            self.machine.await_fresh_descriptions();
        }
        if goal.has_restart() {
            self.machine.check_after_restart();
        }
        self.machine.check_changed_settings();
        self.machine.check_live_tables();
        // This comes last, because its writes could hide what the restart has done to an item.
        if goal.has_restart() && !goal.must_be_last() {
            self.make_one_more_of_each();
            self.machine.check_old_jobs();
        }
    }

    /// Restores the latest existing backup and waits for the result, if its number is at least `first_new_backup`.
    fn restore_latest_new_backup(&mut self, first_new_backup: Number) {
        if let Some(&latest) = self.state().existing_backups().last()
            && latest >= first_new_backup
        {
            self.apply_uncounted(&Operation::restore(RestoreSource::Backup(latest)));
            self.machine.await_jobs();
        }
    }

    /// The goals that the steps from position `first` on reach.
    fn goals_since(&self, first: usize) -> Vec<Goal> {
        let steps = StepsWithOrigins { actions: &self.machine.program.steps, origins: &self.machine.origins };
        let reached = steps.goals_from(first).into_iter();
        reached.map(|(goal, _steps)| goal).collect()
    }

    fn checkpoint(&mut self) -> Checkpoint {
        Checkpoint {
            step_count: self.machine.program.steps.len(),
            generate_without_steps: Self {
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
        let undone = std::mem::replace(self, checkpoint.generate_without_steps);
        self.rng = undone.rng;
        self.machine.program.steps = undone.machine.program.steps;
        self.machine.program.steps.truncate(checkpoint.step_count);
        self.machine.origins = undone.machine.origins;
        self.machine.origins.truncate(checkpoint.step_count);
    }
}

/// Whether a goal is tried after the others. There are two reasons:
///
/// - No wait may follow a goal that [must be last](Goal::must_be_last), and the tries for other goals may wait.
/// - Most field goals are reached as a side effect of other goals, and then need no try of their own.
fn is_postponed(goal: &Goal) -> bool {
    goal.must_be_last() || matches!(goal, Goal::Field(..))
}

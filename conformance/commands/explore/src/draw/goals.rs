//! Tracks which goals are covered, so that the [queue](super::queue) can aim new programs at the others. A *goal* is something that a
//! run should try at least once, such as a kill during an export.
//!
//! A goal is *taken* when a program is generated for it, and is released if that program ends before checking the result. Each goal
//! belongs to a group, and the programs of a group run one at a time. The generated programs therefore do not depend on the order in
//! which programs of other groups finish.

use std::collections::{BTreeMap, BTreeSet};

use lookback_machine::{Goal, Group, Plan};

use super::Planned;

#[derive(Default)]
pub(super) struct Goals {
    taken: BTreeSet<Goal>,
    /// The running programs that aim at goals, by their numbers.
    running: BTreeMap<u64, Running>,
}

struct Running {
    group: Group,
    /// The goals that this program has taken.
    goals: Vec<Goal>,
}

impl Goals {
    /// The groups that have a running program.
    pub fn busy_groups(&self) -> BTreeSet<Group> {
        self.running.values().map(|it| it.group).collect()
    }

    /// Draws the program of a plan, and marks the goals of its group that it aims at as taken.
    pub fn draw(&mut self, number: u64, mut plan: Plan) -> Planned {
        plan.prefer_others(&self.taken);
        let group = plan.group();
        // The first program of a fault always runs, so it is charged neither to `--steps` nor to `--minutes`.
        let is_first_of_fault = plan.is_first();
        let steps = if is_first_of_fault {
            0
        } else {
            plan.length as u64
        };
        let planned = Planned {
            ignores_time_limit: is_first_of_fault,
            ..Planned::of_machine(move || plan.script(), steps)
        };
        if let Some(group) = group {
            let mut goals = Vec::new();
            for (goal, _) in planned.program.goals() {
                if goal.group() == group && self.taken.insert(goal.clone()) {
                    goals.push(goal);
                }
            }
            self.running.insert(number, Running { group, goals });
        }
        planned
    }

    /// Releases the goals that the program with this number had taken but has not `reached`, so that later programs can try them.
    pub fn note_end(&mut self, number: u64, reached: &BTreeSet<Goal>) {
        let Some(program) = self.running.remove(&number) else {
            return;
        };
        for goal in &program.goals {
            if !reached.contains(goal) {
                self.taken.remove(goal);
            }
        }
    }
}

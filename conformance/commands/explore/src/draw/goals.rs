//! Keeps track of the goals that no program has taken yet, so that new programs aim at those.
//!
//! A goal is taken when a program is drawn for it. It is open again if that program ends before it has read the result. Each goal
//! belongs to a group, and the programs of a group run one after the other. So the same results lead to the same programs, in
//! whichever order the programs of other groups end.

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

    /// Opens the goals again that the program with this number has taken, but has not `reached`.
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

//! Tells each program that aims at goals which of them are still open.
//!
//! A goal is taken when a program is drawn for it, and open again if that ends before it has read the result. Only the programs of
//! a group take its goals, one after the other, so the same results give the same programs in whichever order others end.

use std::collections::{BTreeMap, BTreeSet};

use lookback_machine::{Goal, Group, Plan};

use super::Planned;

#[derive(Default)]
pub(super) struct Goals {
    taken: BTreeSet<Goal>,
    /// The running programs by their numbers, each with its group and the goals that it has taken.
    running: BTreeMap<u64, (Group, Vec<Goal>)>,
}

impl Goals {
    pub fn busy_groups(&self) -> BTreeSet<Group> {
        self.running.values().map(|it| it.0).collect()
    }

    pub fn draw(&mut self, number: u64, mut plan: Plan) -> Planned {
        plan.prefer_others(&self.taken);
        let (group, is_first, steps) = (plan.group(), plan.is_first(), plan.length as u64);
        let mut planned = Planned::of_machine(
            move || plan.script(),
            None,
            if is_first { 0 } else { steps },
        );
        planned.is_owed = is_first;
        if let Some(group) = group {
            let own = planned.program.goals().map(|it| it.0);
            let new = own.filter(|it| it.group() == group && self.taken.insert(it.clone()));
            self.running.insert(number, (group, new.collect()));
        }
        planned
    }

    pub fn note_end(&mut self, number: u64, reached: &BTreeSet<Goal>) {
        let taken = self.running.remove(&number).into_iter().flat_map(|it| it.1);
        for goal in taken.filter(|it| !reached.contains(it)) {
            self.taken.remove(&goal);
        }
    }
}

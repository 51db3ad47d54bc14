//! Tracks which goals are taken, so that the [queue](super::queue) can aim new programs at the others. A [`Goal`] is
//! something that a run should try at least once. It belongs to one group, a set of goals at which one program can aim
//! together, such as all goals with a kill during a request.
//!
//! For example, program 40 is generated with a kill during an export, and so *takes* that goal: later programs prefer
//! other goals, and come back to this one when none is left. It stays taken even if program 40 fails before its export.
//! Otherwise the repair of that failure would change all later programs of the group.

use std::collections::BTreeSet;

use lookback_generator::ProgramPlan;
use lookback_machine::Goal;

use super::{NO_STEPS, Planned};

#[derive(Default)]
pub(super) struct Goals {
    taken: BTreeSet<Goal>,
}

impl Goals {
    /// Generates the program that `plan` describes, and marks the goals of its group that it aims at as taken.
    pub fn generate(&mut self, mut plan: ProgramPlan) -> Planned {
        plan.prefer_others(&self.taken);
        let group = plan.group();
        // Each group with an injected fault begins with a short program that always runs. So that program counts
        // neither towards `--steps` nor towards `--minutes`.
        let is_first_of_fault = plan.is_first();
        let steps = if is_first_of_fault { NO_STEPS } else { plan.length as u64 };
        let planned = Planned { ignores_time_limit: is_first_of_fault, ..Planned::new(move || plan.script(), steps) };
        if let Some(group) = group {
            let goals = planned.program.script.goals().map(|(goal, _steps)| goal);
            self.taken.extend(goals.filter(|it| it.group() == group));
        }
        planned
    }
}

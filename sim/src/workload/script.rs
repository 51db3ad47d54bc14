//! Yields the steps of each actor (a client, or the source of admin operations), generated or taken from the plan.

use lookback_traffic::{Pause, Step as TrafficStep};

use super::{Workload, expiry};
use crate::plan::{Action, AdminStep, Call, Lane, Steps};

/// The delay before a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delay {
    /// No delay.
    None,
    /// A pause that the traffic generator chose.
    Pause(Pause),
    /// Until this many microseconds after the start of the run.
    At(i64),
}

/// The steps of an actor, each with the delay before it.
pub(super) type Script<'a> = Box<dyn Iterator<Item = (Delay, Action)> + 'a>;

impl Workload {
    /// The steps of an actor. Generated steps never end.
    pub(super) fn steps_of_actor(&self, actor: Lane) -> Script<'_> {
        match &self.context.plan.steps {
            Steps::Listed(step_list) => {
                let steps = step_list.steps.iter().filter(move |step| step.by == actor);
                Box::new(steps.map(|step| (Delay::At(step.at_us), step.doing.clone())))
            }
            Steps::Drawn => match actor {
                Lane::Client(number) => self.with_delays(self.traffic.client(number)),
                // Admin operations: backups, restores, exports and table deletions.
                Lane::Deeds => self.with_delays(self.traffic.admin_operations()),
                Lane::Expiring => Box::new(expiry::generate_steps(self.context.plan.seed)),
            },
        }
    }

    /// Whether there is a table whose items expire.
    pub(super) fn has_ttl_table(&self) -> bool {
        match &self.context.plan.steps {
            Steps::Drawn => self.context.plan.profile.expiry,
            Steps::Listed(step_list) => step_list.tables.iter().any(|it| it == expiry::TABLE),
        }
    }

    /// Pairs each generated action with the pause before it.
    fn with_delays<'a>(&'a self, mut generated: impl Iterator<Item = TrafficStep> + 'a) -> Script<'a> {
        Box::new(std::iter::from_fn(move || {
            let mut delay = Delay::None;
            loop {
                let action = match generated.next()? {
                    TrafficStep::Pause(pause) => {
                        delay = Delay::Pause(pause);
                        continue;
                    }
                    TrafficStep::Call(call) => Action::Call(Call { request: call.request, expires_in_s: None }),
                    TrafficStep::Deed(admin_step) => Action::Deed(AdminStep {
                        kind: admin_step.kind,
                        table: self.traffic.names().get(admin_step.table)?.clone(),
                        // The random number from which the operation's parameters are derived.
                        draw: admin_step.draw,
                    }),
                };
                return Some((delay, action));
            }
        }))
    }
}

//! Yields the steps of each *lane* (one actor's sequence of steps), generated or taken from the plan.

use lookback_traffic::{Pause, Step as Drawn};

use super::{Workload, expiry};
use crate::plan::{Action, AdminStep, Call, Lane, Steps};

/// The delay before a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delay {
    /// No delay.
    None,
    /// A pause.
    Pause(Pause),
    /// Until this many microseconds after the start of the run.
    At(i64),
}

/// The steps of a lane.
pub(super) type Script<'a> = Box<dyn Iterator<Item = (Delay, Action)> + 'a>;

impl Workload {
    /// The steps of a lane. Generated steps never end.
    pub(super) fn script(&self, lane: Lane) -> Script<'_> {
        match &self.context.plan.steps {
            Steps::Listed(listed) => {
                let steps = listed.steps.iter().filter(move |step| step.by == lane);
                Box::new(steps.map(|step| (Delay::At(step.at_us), step.doing.clone())))
            }
            Steps::Drawn => match lane {
                Lane::Client(number) => self.paced(self.traffic.client(number)),
                // "Deed" is the released name for an admin operation: a backup, restore, export or deletion.
                Lane::Deeds => self.paced(self.traffic.admin_operations()),
                Lane::Expiring => Box::new(expiry::drawn(self.context.plan.seed)),
            },
        }
    }

    /// Whether there is a table whose items expire.
    pub(super) fn has_expiring(&self) -> bool {
        match &self.context.plan.steps {
            Steps::Drawn => self.context.plan.profile.expiry,
            Steps::Listed(listed) => listed.tables.iter().any(|it| it == expiry::TABLE),
        }
    }

    /// Pairs each generated action with the pause before it.
    fn paced<'a>(&'a self, mut drawn: impl Iterator<Item = Drawn> + 'a) -> Script<'a> {
        Box::new(std::iter::from_fn(move || {
            let mut delay = Delay::None;
            loop {
                let doing = match drawn.next()? {
                    Drawn::Pause(pause) => {
                        delay = Delay::Pause(pause);
                        continue;
                    }
                    Drawn::Call(call) => Action::Call(Call {
                        request: call.request,
                        expires_in_s: None,
                    }),
                    Drawn::Deed(admin_step) => Action::Deed(AdminStep {
                        kind: admin_step.kind,
                        table: self.traffic.names().get(admin_step.table)?.clone(),
                        draw: admin_step.draw,
                    }),
                };
                return Some((delay, doing));
            }
        }))
    }
}

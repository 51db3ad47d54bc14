//! What AWS Backup does between requests. The model's clock stops at each event, so an event finds the tables as they
//! were at its time, however late the next request comes.

use std::collections::BTreeSet;

use lookback_protocol::time::MINUTE_US;

use super::{AwsBackup, backup_job, copy_job, firing, point, restore_job};
use crate::caller::Caller;
use crate::service::{Call, Service};

/// An automatic clock takes an event that is more than an hour ahead for an expiry, and does not jump to it. So a job
/// that waits for hours announces a change this often.
const MILESTONE_US: i64 = 30 * MINUTE_US;

/// Steps of one job or point at the same time happen in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    BeginBackup,
    EndBackup,
    EndCopy,
    BeginRestore,
    ExpirePoint,
    UnlistPoint,
    FirePlan,
}

/// Events at the same time happen in the order of their serial numbers.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Event {
    pub due_us: i64,
    serial: u64,
    step: Step,
    owner: Caller,
    /// The id of a job or a plan, or the ARN of a point.
    subject: String,
}

/// Schedules a step of the job or point with this serial number and this id or ARN.
pub(super) fn schedule(service: &mut Service, owner: &Caller, subject: (u64, &str), step: Step, due_us: i64) {
    service.schedule_status_change(due_us);
    schedule_silently(service, owner, subject, step, due_us);
}

/// The same for a step that no automatic clock jumps to.
pub(super) fn schedule_silently(
    service: &mut Service,
    owner: &Caller,
    (serial, subject): (u64, &str),
    step: Step,
    due_us: i64,
) {
    service.aws_backup.events.insert(Event { due_us, serial, step, owner: owner.clone(), subject: subject.to_owned() });
}

/// Lets an automatic clock get through a wait of any length.
pub(super) fn announce_wait(service: &mut Service, from_us: i64, to_us: i64) {
    let first = from_us.div_euclid(MILESTONE_US) + 1;
    for number in first..=to_us.div_euclid(MILESTONE_US) {
        service.schedule_status_change(number * MILESTONE_US);
    }
    service.schedule_status_change(to_us);
}

impl AwsBackup {
    pub fn has_due_event(&self, now_us: i64) -> bool {
        self.events.first().is_some_and(|it| it.due_us <= now_us)
    }

    /// The owners and ids of the plans that may fire by `to_us`.
    pub(super) fn plans_due(&self, to_us: i64) -> BTreeSet<(&Caller, &str)> {
        let due = self.events.iter().take_while(|it| it.due_us <= to_us);
        let firings = due.filter(|it| it.step == Step::FirePlan);
        firings.map(|it| (&it.owner, it.subject.as_str())).collect()
    }

    pub fn pop_due_event(&mut self, now_us: i64) -> Option<Event> {
        self.has_due_event(now_us).then(|| self.events.pop_first())?
    }
}

impl Event {
    /// The service's clock has to show the event's time.
    pub fn run(&self, service: &mut Service) {
        service.apply_due_changes(&self.owner);
        let call = Call { now_us: service.commit_position().instant_us, caller: &self.owner };
        let run = match self.step {
            Step::BeginBackup => backup_job::begin,
            Step::EndBackup => backup_job::end,
            Step::EndCopy => copy_job::end,
            Step::BeginRestore => restore_job::begin,
            Step::ExpirePoint => point::remove,
            Step::UnlistPoint => point::unlist,
            Step::FirePlan => firing::fire,
        };
        // A fault belongs to the request that has moved the model's clock, and not to what happens on the way.
        let answers_in_part = std::mem::take(&mut service.answers_in_part);
        run(service, &call, &self.subject);
        service.answers_in_part = answers_in_part;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_of_the_clock_looks_only_at_the_plans_that_fire_in_it() {
        let (mut service, owner) = (Service::default(), Caller::new("111122223333", "us-east-1"));
        for (id, step, due_us) in [
            ("changed", Step::FirePlan, 1),
            ("job", Step::EndBackup, 2),
            ("changed", Step::FirePlan, 3),
            ("later", Step::FirePlan, 4),
        ] {
            schedule_silently(&mut service, &owner, (0, id), step, due_us);
        }
        let due = service.aws_backup.plans_due(3);
        assert_eq!(due, BTreeSet::from([(&owner, "changed")]));
    }
}

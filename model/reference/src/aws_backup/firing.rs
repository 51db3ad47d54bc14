//! What a plan does when its rules fire (rules 19, 47 and 48).
//!
//! A plan has one event, at the next firing of any of its rules, so time in which nothing fires costs nothing. An
//! automatic clock does not jump to a firing: every poll would then start another round of jobs.

use std::sync::Arc;

use super::backup_job;
use super::event::{self, Step};
use super::plan::Plan;
use crate::caller::Caller;
use crate::service::{Call, Service};

/// The most jobs that plans may start in one step of a server's clock. Each takes about 2 KB while its point is kept.
const JOBS_PER_STEP_MAX: usize = 500_000;

pub(super) fn schedule_next(service: &mut Service, call: &Call<'_>, id: &str) {
    let Some(plan) = service.aws_backup.of(call.caller).plans.get(id) else {
        return;
    };
    let (serial, rules) = (plan.serial, plan.current.rules.iter());
    if let Some(due_us) = rules.filter_map(|it| it.next_us).min() {
        event::schedule_silently(service, call.caller, (serial, id), Step::FirePlan, due_us);
    }
}

/// A table that a plan takes, and the role of its oldest selection that does.
struct Selected<'a> {
    table_arn: &'a str,
    role: &'a str,
}

fn selected<'a>(service: &'a Service, owner: &Caller, has_opted_in: bool, plan: &'a Plan) -> Vec<Selected<'a>> {
    let now_us = service.commit_position().instant_us;
    let tables = service.tenants.get(owner).into_iter().flat_map(|it| it.tables.values());
    let taken = tables.filter(|it| it.deletion.is_none()).filter_map(|table| {
        let selections = plan.selections.values();
        let taking = selections.filter(|it| it.takes(&table.arn, table.tags.visible(now_us), has_opted_in));
        Some(Selected { table_arn: &table.arn, role: &taking.min_by_key(|it| it.serial)?.role })
    });
    taken.collect()
}

/// Starts the jobs of the rules that are due. The event of a plan that has been changed or deleted since finds none.
pub(super) fn fire(service: &mut Service, call: &Call<'_>, id: &str) {
    let Some(mut plan) = service.aws_backup.of(call.caller).plans.remove(id) else {
        return;
    };
    let (name, rules, now_us) = (&plan.current.name, &plan.current.rules, call.now_us);
    let is_due = |next_us: Option<i64>| next_us.is_some_and(|it| it <= now_us);
    for rule in rules.iter().filter(|it| is_due(it.next_us)) {
        if let Some(longer) = rules.iter().find(|it| it.displaces(rule, now_us)) {
            service.aws_backup.remark_in(call.caller, format!(
                "the rule {} of the plan {name} took no backup, because its start window overlapped that of {}, which keeps its points longer",
                rule.name, longer.name
            ));
            continue;
        }
        let has_opted_in = service.aws_backup.of(call.caller).settings.has_opted_in();
        let tables = selected(service, call.caller, has_opted_in, &plan).into_iter();
        let tables = Vec::from_iter(tables.map(|it| (it.role.to_owned(), it.table_arn.to_owned())));
        if !has_opted_in && selected(service, call.caller, true, &plan).len() > tables.len() {
            service.aws_backup.remark_in(
                call.caller,
                format!("the plan {name} left tables out, because {} has not opted in to DynamoDB", call.caller.region),
            );
        }
        if tables.is_empty() {
            service
                .aws_backup
                .remark_in(call.caller, format!("the plan {name} fired, but its selections took no table"));
        }
        for (role, table_arn) in &tables {
            backup_job::accept(service, call, (role, table_arn), Arc::clone(&rule.terms));
        }
    }
    for rule in plan.current.rules.iter_mut().filter(|it| is_due(it.next_us)) {
        (rule.last_us, rule.next_us) = (Some(now_us), rule.schedule.next_us(now_us));
        plan.last_fired_us = Some(now_us);
    }
    let holdings = service.aws_backup.of(call.caller);
    holdings.forget_scheduled_jobs(now_us);
    holdings.plans.insert(plan);
    schedule_next(service, call, id);
}

impl Service {
    /// Whether a server may move its clock from `now_us` to `to_us` at once. The error tells its user what to do
    /// instead.
    ///
    /// # Errors
    /// Plans would start too many jobs. A firing that takes no table counts as one.
    pub fn check_step(&mut self, now_us: i64, to_us: i64) -> Result<(), String> {
        self.run_due_jobs(now_us);
        let mut job_count = 0;
        for (owner, id) in self.aws_backup.plans_due(to_us) {
            if let Some(holdings) = self.aws_backup.holdings.get(owner)
                && let Some(plan) = holdings.plans.get(id)
            {
                let table_count = selected(self, owner, holdings.settings.has_opted_in(), plan).len();
                for rule in &plan.current.rules {
                    let firings = std::iter::successors(rule.next_us, |it| rule.schedule.next_us(*it));
                    for _ in firings.take_while(|it| *it <= to_us) {
                        job_count += (table_count * (1 + rule.terms.copies.len())).max(1);
                        if job_count > JOBS_PER_STEP_MAX {
                            return Err(format!(
                                "backup plans would start more than {JOBS_PER_STEP_MAX} jobs in this step; move the clock in shorter steps, or delete the plan {}",
                                plan.current.name
                            ));
                        }
                    }
                }
            }
        }
        Ok(())
    }
}

//! Reads the versions of a plan, which outlive it, and previews their runs (rule 70).

use serde_json::{Value, json};

use super::error::Error;
use super::input::Input;
use super::page::Page;
use super::plan::{Plan, Version, not_found};
use super::{Holdings, Reply, joined, time};
use crate::service::{Call, Service};

const PREVIEWED_RUNS_MAX: i64 = 10;

/// The versions of a plan, even of a deleted one.
fn versions<'a>(holdings: &'a Holdings, id: &str) -> Result<impl Iterator<Item = (&'a Plan, &'a Version)>, Error> {
    let plan = holdings.plans.get(id).or(holdings.deleted_plans.get(id)).ok_or_else(not_found)?;
    Ok(plan.earlier.iter().chain([&plan.current]).map(move |it| (plan, it)))
}

/// The next firings of all rules together.
fn preview(version: &Version, now_us: i64, count: usize) -> Value {
    let mut runs = Vec::from_iter(version.rules.iter().flat_map(|rule| {
        let firings = std::iter::successors(Some(now_us), |it| rule.schedule.next_us(*it));
        firings.skip(1).take(count).map(|it| (it, &rule.id))
    }));
    runs.sort_by_key(|it| it.0);
    let describe =
        |(due_us, id)| json!({ "ExecutionTime": time(due_us), "RuleId": id, "RuleExecutionType": "SNAPSHOTS" });
    runs.into_iter().take(count).map(describe).collect()
}

pub(super) fn get(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let (holdings, plan_id) = (&*service.aws_backup.of(call.caller), input.id("BackupPlanId", "plan")?);
    let count = input.integer("MaxScheduledRunsPreview", 0, PREVIEWED_RUNS_MAX)?;
    let current = holdings.plans.get(plan_id).map(|it| it.current.id.as_str());
    let id = input.optional_text("VersionId")?.or(current).ok_or_else(not_found)?;
    let (plan, version) = versions(holdings, plan_id)?.find(|it| it.1.id == id).ok_or_else(not_found)?;
    let runs = count.filter(|it| *it > 0).map(|it| preview(version, call.now_us, it as usize));
    let more = json!({ "BackupPlan": version.description, "ScheduledRunsPreview": runs });
    Ok(joined(plan.identify(call, version), more))
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let page = Page::new(service, input, "BackupPlanVersionsList")?;
    let versions = versions(service.aws_backup.of(call.caller), input.id("BackupPlanId", "plan")?)?;
    // Their serial numbers alone put them in order.
    let entries = versions.map(|it| ((0, it.1.serial), it));
    Ok(page.of_unordered(entries, |(plan, version)| plan.summarize(call, version)))
}

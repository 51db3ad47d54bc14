//! Shrinks a failing plan to fewer steps, fewer faults and shorter gaps with the same finding.
//!
//! This is delta debugging. A smaller plan is kept if its run has the same finding: a violation of the same rule with
//! the same strength of evidence (a documented or only an inferred guarantee), or a liveness failure of the same kind.
//!
//! The passes truncate the plan, remove whole clients and tables, remove ever smaller chunks of steps and faults,
//! shorten idle gaps, and simplify the cluster.
//!
//! A removal shifts the timing of everything after it, and a finding may depend on timing. So each candidate is also
//! tried with a few other seeds, which change latencies and elections but not the listed steps.
//!
//! Deterministic: the same plan, finding and budget give the same result.

mod cluster;
mod coarse;
mod gaps;
mod reduce;

use crate::finding::Finding;
use crate::plan::{Plan, StepList, Steps};
use crate::run::{Report, RunOptions, run_on};
use crate::system::System;

/// How large a plan is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Size {
    /// Client calls and admin operations.
    pub steps: usize,
    /// How many faults the plan has.
    pub faults: usize,
    /// How long load and faults last, in microseconds.
    pub load_us: i64,
}

impl Size {
    /// The size of a plan. Steps count only if they are listed, not if they are generated from the seed.
    pub fn of(plan: &Plan) -> Self {
        let steps = match &plan.steps {
            Steps::Drawn => 0,
            Steps::Listed(listed) => listed.steps.len(),
        };
        Self { steps, faults: plan.faults.len(), load_us: plan.profile.load_us }
    }
}

/// The result of shrinking.
#[derive(Clone, Debug)]
pub struct ShrinkResult {
    /// The smallest plan that was found.
    pub plan: Plan,
    /// The original size.
    pub before: Size,
    /// The final size.
    pub after: Size,
    /// How many runs it took.
    pub runs: u32,
    /// True if nothing more could be removed; false if the budget ended the search.
    pub finished: bool,
}

/// Limits the effort of shrinking.
pub struct Budget<'a> {
    /// The maximum number of runs.
    pub runs_max: u32,
    /// Called before each run with the number of runs so far and the current size. Returning false stops the search.
    pub go_on: &'a mut dyn FnMut(u32, Size) -> bool,
}

/// Shrinks a plan whose run has this finding.
///
/// # Errors
/// The plan's run panics, a run of the plan with its steps listed does not have the finding, or the budget allows no
/// run.
pub fn shrink(system: &dyn System, plan: &Plan, finding: &Finding, budget: Budget<'_>) -> Result<ShrinkResult, String> {
    let plan = listed(system, plan)?;
    let mut reproduces =
        |plan: &Plan| Finding::all(&run_on(system, plan, RunOptions::for_shrinking())).contains(finding);
    shrink_by(plan, &mut reproduces, budget)
        .ok_or_else(|| format!("replaying the listed steps does not reproduce {finding}"))
}

/// An equivalent plan that lists its steps explicitly.
///
/// # Errors
/// The simulation panicked, so the steps are unknown.
pub fn listed(system: &dyn System, plan: &Plan) -> Result<Plan, String> {
    let options = RunOptions { list_steps: true, ..RunOptions::for_shrinking() };
    let report: Report = run_on(system, plan, options)?;
    let steps = report.steps.unwrap_or_default();
    Ok(plan.clone().with_steps(steps))
}

/// Shrinks a plan for as long as `reproduces` accepts it. `None` if `reproduces` rejects the original plan.
fn shrink_by(plan: Plan, reproduces: &mut dyn FnMut(&Plan) -> bool, budget: Budget<'_>) -> Option<ShrinkResult> {
    let before = Size::of(&plan);
    let mut search = Search {
        plan,
        reproduces,
        runs_max: budget.runs_max,
        should_continue: budget.go_on,
        runs: 0,
        exhausted: false,
        extra_seeds: 0,
    };
    let plan = search.plan.clone();
    if !search.try_plan(plan) {
        return None;
    }
    search.extra_seeds = EXTRA_SEEDS;
    coarse::truncate(&mut search);
    coarse::remove_clients_and_tables(&mut search);
    loop {
        let size = Size::of(&search.plan);
        reduce::remove_faults(&mut search);
        reduce::remove_steps(&mut search);
        if search.exhausted || Size::of(&search.plan) == size {
            break;
        }
    }
    gaps::shorten(&mut search);
    cluster::simplify(&mut search);
    coarse::truncate(&mut search);
    Some(ShrinkResult {
        before,
        after: Size::of(&search.plan),
        runs: search.runs,
        finished: !search.exhausted,
        plan: search.plan,
    })
}

/// How many additional seeds each candidate is tried with.
const EXTRA_SEEDS: u64 = 2;

/// The state of the search, with the smallest failing plan so far.
struct Search<'a> {
    plan: Plan,
    reproduces: &'a mut dyn FnMut(&Plan) -> bool,
    runs_max: u32,
    should_continue: &'a mut dyn FnMut(u32, Size) -> bool,
    runs: u32,
    /// Whether the budget is used up.
    exhausted: bool,
    /// How many other seeds a plan is tried with.
    extra_seeds: u64,
}

impl Search<'_> {
    /// Adopts the plan and returns true if it reproduces the finding with one of a few seeds.
    fn try_plan(&mut self, plan: Plan) -> bool {
        let seed = plan.seed;
        for offset in 0..=self.extra_seeds {
            let plan = Plan { seed: seed.wrapping_add(offset), ..plan.clone() };
            if self.exhausted || self.runs >= self.runs_max {
                self.exhausted = true;
                return false;
            }
            if !(self.should_continue)(self.runs, Size::of(&self.plan)) {
                self.exhausted = true;
                return false;
            }
            self.runs += 1;
            if (self.reproduces)(&plan) {
                self.plan = plan;
                return true;
            }
        }
        false
    }

    /// The steps of the current plan.
    fn step_list(&self) -> StepList {
        match &self.plan.steps {
            Steps::Listed(listed) => listed.clone(),
            Steps::Drawn => StepList::default(),
        }
    }

    /// Like [`Self::try_plan`], for the current plan with its steps replaced.
    fn try_steps(&mut self, steps: StepList) -> bool {
        let plan = Plan { steps: Steps::Listed(steps), ..self.plan.clone() };
        self.try_plan(plan)
    }
}

#[cfg(test)]
mod tests;

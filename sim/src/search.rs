//! Runs seeds until one fails, then shrinks its plan.

use std::fmt;
use std::io::{self, Write as _};

use crate::finding::Finding;
use crate::plan::{Plan, Steps};
use crate::run::{NOT_APPLIED, RunOptions, run_on};
use crate::shrink::{Budget, ShrinkResult, Size, shrink};
use crate::system::System;

/// A failure that [`search`] found, and the smallest plan that reproduces it.
#[derive(Clone, Debug)]
pub struct SearchResult {
    /// The first seed that failed.
    pub seed: u64,
    /// The class of the failure.
    pub finding: Finding,
    /// A description of the failure.
    pub told: String,
    /// The shrunk plan, or the original one if it could not be shrunk.
    pub small: ShrinkResult,
}

/// Returns the first failing seed, shrunk with at most `runs_max` runs; `None` if no seed has a [`Finding`].
///
/// If the plan cannot be shrunk, for example because its run panics, it is returned unchanged. The first seed with
/// faults that the store ignores is reported on standard error.
pub fn search(
    system: &dyn System,
    plan_for_seed: impl Fn(u64) -> Plan,
    seeds: impl IntoIterator<Item = u64>,
    runs_max: u32,
) -> Option<SearchResult> {
    let mut has_warned = false;
    seeds.into_iter().find_map(|seed| {
        let plan = plan_for_seed(seed);
        let result = run_on(system, &plan, RunOptions::default());
        let mut remarks = result.iter().flat_map(|it| &it.verdict.remarks);
        if let Some(remark) = remarks.find(|it| !has_warned && it.text == NOT_APPLIED) {
            let _ = writeln!(io::stderr(), "warning: seed {seed}: {}: {NOT_APPLIED}", remark.subject);
            has_warned = true;
        }
        let finding = Finding::all(&result).into_iter().next()?;
        let budget = Budget { runs_max, go_on: &mut |_, _| true };
        let small = shrink(system, &plan, &finding, budget).unwrap_or_else(|_| ShrinkResult {
            before: Size::of(&plan),
            after: Size::of(&plan),
            plan,
            runs: 0,
            finished: false,
        });
        Some(SearchResult {
            seed,
            told: Finding::describe(&result).unwrap_or_else(|| finding.to_string()),
            small,
            finding,
        })
    })
}

impl fmt::Display for SearchResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (before, after) = (self.small.before.steps, self.small.after.steps);
        writeln!(f, "seed {}: {}", self.seed, self.told)?;
        if self.small.runs == 0 {
            return writeln!(f, "The plan was not shrunk; the seed reproduces it.");
        }
        writeln!(f, "{after} of {before} steps reproduce it:")?;
        if let Steps::Listed(step_list) = &self.small.plan.steps {
            for step in &step_list.steps {
                // Serialising a step cannot fail.
                writeln!(f, "  {}", serde_json::to_string(step).unwrap_or_default())?;
            }
        }
        Ok(())
    }
}

//! Shrinks a failing scenario: first its faults and writers, then its program (the sequence of steps).

use lookback_traffic::recovery::Program;

use super::{Scenario, run};
use crate::shrink::{Budget, Size};
use crate::{Finding, RunOptions, System};

/// The result of [`shrink`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ShrunkScenario {
    /// The smallest scenario found.
    pub scenario: Scenario,
    /// The original size. `load_us` is the sum of the program's waits.
    pub before: Size,
    /// The size of `scenario`.
    pub after: Size,
    /// The number of runs used.
    pub runs: u32,
    /// False if the budget stopped the search.
    pub finished: bool,
}

const SIMPLIFICATIONS: [fn(&mut Scenario); 11] = [
    |it| it.expiry = false,
    |it| it.bad_items = false,
    |it| it.lost_per_mille = 0,
    |it| it.late_per_mille = 0,
    |it| it.duplicated_per_mille = 0,
    |it| it.clock_skew_ms_max = 0,
    |it| it.writers = 0,
    |it| it.writers = it.writers.min(1),
    |it| it.final_restores = false,
    |it| it.oldest_restores = false,
    |it| it.page_size = None,
];

/// Shrinks a scenario whose run has this finding.
pub fn shrink(
    system: &dyn System,
    scenario: &Scenario,
    finding: &Finding,
    budget: Budget<'_>,
) -> ShrunkScenario {
    let (before, _) = run_and_measure(system, scenario);
    let best = ShrunkScenario {
        scenario: scenario.clone(),
        before,
        after: before,
        runs: 1,
        finished: true,
    };
    let mut search = Search {
        system,
        finding,
        budget,
        best,
    };
    loop {
        let scenario_before_pass = search.best.scenario.clone();
        for simplify in SIMPLIFICATIONS {
            search.try_change(simplify);
        }
        // Removing a step also removes those that depend on it, so early steps give the largest reductions.
        let mut index = 0;
        while index < search.best.scenario.steps.len() {
            let removed = search.try_change(|it| {
                it.steps.remove(index);
                it.steps = it.program().steps().to_vec();
            });
            index += usize::from(!removed);
        }
        while search.best.finished && search.simplify_program() {}
        if search.best.scenario == scenario_before_pass {
            return search.best;
        }
    }
}

fn run_and_measure(system: &dyn System, scenario: &Scenario) -> (Size, Vec<Finding>) {
    let result = run(system, scenario, RunOptions::for_shrinking());
    let size = Size {
        steps: scenario.steps.len(),
        faults: result.as_ref().map_or(0, |report| report.fault_count()),
        load_us: scenario.total_wait_us(),
    };
    (size, Finding::all(&result))
}

struct Search<'a, 'b> {
    system: &'a dyn System,
    finding: &'a Finding,
    budget: Budget<'b>,
    best: ShrunkScenario,
}

impl Search<'_, '_> {
    /// Applies a change to the best scenario and keeps it if the finding remains. Returns whether it was kept.
    fn try_change(&mut self, change: impl FnOnce(&mut Scenario)) -> bool {
        let best = &mut self.best;
        let mut candidate = best.scenario.clone();
        change(&mut candidate);
        best.finished &=
            best.runs < self.budget.runs_max && (self.budget.go_on)(best.runs, best.after);
        if !best.finished || candidate == best.scenario {
            return false;
        }
        best.runs += 1;
        let (size, findings) = run_and_measure(self.system, &candidate);
        let still_fails = findings.contains(self.finding);
        if still_fails {
            (best.scenario, best.after) = (candidate, size);
        }
        still_fails
    }

    /// Adopts the first simpler program that still has the finding. Returns whether there was one.
    fn simplify_program(&mut self) -> bool {
        let programs = self.best.scenario.program().simplifications();
        programs
            .iter()
            .map(Program::steps)
            .any(|steps| self.try_change(|it| it.steps = steps.to_vec()))
    }
}

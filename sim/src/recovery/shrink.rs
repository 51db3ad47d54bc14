//! Shrinks a failing scenario: first its faults and writers, then its program (the sequence of steps).

use lookback_traffic::recovery::{Program, Step};

use super::{FaultKind, Faults, PlannedFault, Scenario, run};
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

const SIMPLIFICATIONS: [fn(&mut Scenario); 8] = [
    |it| it.skips_bounds = true,
    |it| it.expiry = false,
    |it| it.bad_items = false,
    |it| it.writers = 0,
    |it| it.writers = it.writers.min(1),
    |it| it.final_restores = false,
    |it| it.oldest_restores = false,
    |it| it.page_size = None,
];

/// Shrinks a scenario whose run has this finding.
pub fn shrink(system: &dyn System, scenario: &Scenario, finding: &Finding, budget: Budget<'_>) -> ShrunkScenario {
    let Outcome { size: before, struck, .. } = Outcome::of(system, scenario);
    let best = ShrunkScenario {
        scenario: Scenario {
            faults: struck.map_or_else(|| scenario.faults.clone(), Faults::Listed),
            ..scenario.clone()
        },
        before,
        after: before,
        runs: 1,
        finished: true,
    };
    let mut search = Search { system, finding, budget, best };
    loop {
        let scenario_before_pass = search.best.scenario.clone();
        search.remove_faults();
        search.replace_faults();
        for simplify in SIMPLIFICATIONS {
            search.try_change(simplify);
        }
        // Removing a step also removes those that depend on it, so early steps give the largest reductions.
        let mut index = 0;
        while index < search.best.scenario.steps.len() {
            let removed = search.try_change(|it| {
                let mut steps = it.steps.clone();
                steps.remove(index);
                it.replace_steps(Program::new(steps).steps());
            });
            index += usize::from(!removed);
        }
        while search.best.finished && search.simplify_program() {}
        if search.best.scenario == scenario_before_pass {
            return search.best;
        }
    }
}

/// What the shrinker needs of a run.
struct Outcome {
    size: Size,
    findings: Vec<Finding>,
    /// `None` after a panic.
    struck: Option<Vec<PlannedFault>>,
}

impl Outcome {
    fn of(system: &dyn System, scenario: &Scenario) -> Self {
        let result = run(system, scenario, RunOptions::for_shrinking());
        let findings = Finding::all(&result);
        let struck = result.ok().map(|report| report.struck);
        Self {
            size: Size {
                steps: scenario.steps.len(),
                faults: struck.as_ref().map_or(0, Vec::len),
                load_us: scenario.total_wait_us(),
            },
            findings,
            struck,
        }
    }
}

impl Scenario {
    /// Replaces the steps by simpler ones, or by some of them. Each listed fault stays with its step, or goes with it.
    fn replace_steps(&mut self, steps: &[Step]) {
        if let (Faults::Listed(faults), true) = (&mut self.faults, steps.len() < self.steps.len()) {
            let mut remaining = steps.iter().enumerate().peekable();
            let positions = self.steps.iter().map(|old| Some(remaining.next_if(|(_, new)| *new == old)?.0));
            let positions = Vec::from_iter(positions.chain([Some(steps.len())]));
            faults.retain_mut(|fault| {
                let position = positions.get(fault.step).copied().flatten();
                position.map(|position| fault.step = position).is_some()
            });
        }
        self.steps = steps.to_vec();
    }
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
        best.finished &= best.runs < self.budget.runs_max && (self.budget.go_on)(best.runs, best.after);
        if !best.finished || candidate == best.scenario {
            return false;
        }
        best.runs += 1;
        let outcome = Outcome::of(self.system, &candidate);
        let still_fails = outcome.findings.contains(self.finding);
        if still_fails {
            // A fault whose call is no longer made is left out.
            candidate.faults = outcome.struck.map_or(candidate.faults, Faults::Listed);
            best.scenario = candidate;
            best.after = outcome.size;
        }
        still_fails
    }

    /// Removes all faults, then those of each kind, and then ever shorter runs of the rest.
    fn remove_faults(&mut self) {
        self.try_change(|it| it.faults = Faults::default());
        for kind in FaultKind::ALL {
            self.try_change(|it| it.faults.retain(|other| other != kind));
        }
        let mut length = self.best.after.faults / 2;
        while length > 0 {
            let mut start = 0;
            while start < self.best.after.faults {
                let is_removed = self.try_change(|it| {
                    if let Faults::Listed(faults) = &mut it.faults {
                        faults.drain(start.min(faults.len())..faults.len().min(start + length));
                    }
                });
                start += if is_removed { 0 } else { length };
            }
            length /= 2;
        }
    }

    /// Removes faults that only prepare another: one that stretches the work until a later fault strikes, and changes
    /// of the clock that bring it to its bound, where the next change turns round.
    fn replace_faults(&mut self) {
        let Faults::Listed(faults) = self.best.scenario.faults.clone() else {
            return;
        };
        let is_of_clock = |it: &PlannedFault| matches!(it.kind, FaultKind::ClockStep | FaultKind::ClockDrift);
        let mut candidates = Vec::new();
        for index in (0..faults.len()).rev() {
            let (earlier, [fault, later @ ..]) = faults.split_at(index) else {
                continue;
            };
            let with = |earlier: Vec<PlannedFault>, changed| [earlier, vec![changed], later.to_vec()].concat();
            if is_of_clock(fault) && earlier.iter().any(is_of_clock) {
                let others = earlier.iter().filter(|it| !is_of_clock(it)).cloned().collect();
                candidates.push(with(others, PlannedFault { size_ms: -fault.size_ms, ..fault.clone() }));
            }
            if let (Some((_, others)), Some(1..)) = (earlier.split_last(), fault.after_ms) {
                candidates.push(with(others.to_vec(), PlannedFault { after_ms: Some(0), ..fault.clone() }));
            }
        }
        for candidate in candidates {
            if self.try_change(|it| it.faults = Faults::Listed(candidate)) {
                return self.replace_faults();
            }
        }
    }

    /// Adopts the first simpler program that still has the finding. Returns whether there was one.
    fn simplify_program(&mut self) -> bool {
        let programs = self.best.scenario.program().simplifications();
        programs.iter().map(Program::steps).any(|steps| self.try_change(|it| it.replace_steps(steps)))
    }
}

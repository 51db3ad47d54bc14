//! The second stage of `Saver`: shrinks one finding by running smaller versions of its case on the service.
//!
//! It starts from the finding's *whole* case, the one that has not been shrunk yet. The search may have saved that as a
//! *draft* in [`Drafts`]; otherwise it is made now. A [`FailingProgram`] is such a case with all that is needed to save
//! it.
//!
//! [`reproduce`] shrinks the case, whether it comes from a recovery program or from an item program. There is one
//! exception: if no case can assert the difference that an item program has found, the item program itself is shrunk.

use lookback_case_format::program::{Circumstances, DAY_S, Program};
use lookback_differential_items::ServicePair;
use lookback_differential_items::results::CauseReport;
use lookback_reproduce::{NotReproduced, Reproduction, TEST_RUNS_MIN, TimesOfDay, reproduce};
use lookback_runner::run::{CaseResult, Verdict};

use super::selection::UnshrunkFinding;
use crate::run::Explorer;
use crate::run::recovery::model_failure;
use crate::save::{Drafts, FailingProgram, ShrinkProgress};
use crate::settings::ItemSettings;
use crate::shrink::assertion::Gaps;
use crate::shrink::{ShrunkItemProgram, shrink, shrink_until};

/// The result of shrinking a finding.
pub(super) enum Shrinking {
    Done {
        entry: Box<FailingProgram>,
        shrunk: Box<Reproduction>,
    },
    Failed {
        entry: Box<FailingProgram>,
        why: NotReproduced,
        /// Whether the whole case shows a defect of the service, at least sometimes.
        shows_defect: bool,
    },
    /// No case can assert this difference. The shrunk item program is saved as a case that only records the responses.
    Observed(Box<ShrunkItemProgram>),
}

pub(super) struct FindingShrinker<'s> {
    /// Runs recovery programs.
    pub explorer: &'s Explorer,
    /// Runs item programs.
    pub pair: &'s ServicePair,
    /// Regenerates an item program from its number.
    pub plan: &'s ItemSettings,
    pub drafts: &'s Drafts,
    /// The name of the service, for the names of files.
    pub target: &'s str,
    pub progress: &'s ShrinkProgress,
    /// Whether the time is up, or the run was interrupted.
    pub stops: &'s (dyn Fn() -> bool + Sync),
}

impl FindingShrinker<'_> {
    /// Shrinks the finding `candidate` in at most `tries_max` attempts. `None` if it has no case to shrink.
    pub async fn shrink(&self, candidate: UnshrunkFinding<'_>, tries_max: u32) -> Option<Shrinking> {
        let draft = self.drafts.entry(&candidate.cause());
        let entry = match (candidate, draft) {
            (UnshrunkFinding::Recovery(_), Some(draft)) if draft.is_from_earlier_run => draft,
            // The search may have found a shorter program since it saved the draft. So make the entry anew, and keep
            // only the draft's file.
            (UnshrunkFinding::Recovery(finding), draft) => FailingProgram {
                file: draft.and_then(|it| it.file),
                ..FailingProgram::of_finding(finding, &self.drafts.command)?
            },
            (UnshrunkFinding::Items(_), Some(draft)) => draft,
            (UnshrunkFinding::Items(report), None) => {
                return self.shrink_item_program(report, tries_max).await;
            }
        };
        self.shrink_entry(candidate, entry, tries_max).await
    }

    /// Shrinks the difference of an item program that has no draft.
    async fn shrink_item_program(&self, report: &CauseReport, tries_max: u32) -> Option<Shrinking> {
        let (number, _request) = report.first();
        // With no tries, `shrink` only reruns the program and truncates it after the difference.
        let no_tries = 0;
        let Some(whole) = shrink(self.pair, self.plan, number, &report.cause, no_tries).await else {
            return self.keep_unrepeated(report).await;
        };
        // Convert the item program to a case, with its waits between calls (its gaps).
        let entry = FailingProgram::of_difference(self.pair, &whole, self.target, &self.drafts.command, Gaps::Kept);
        if let Some(entry) = entry.await {
            return self.shrink_entry(UnshrunkFinding::Items(report), entry, tries_max).await;
        }
        // No case can assert the difference, so shrink the item program itself.
        let shrunk = shrink_until(self.pair, self.plan, number, &report.cause, tries_max, self.stops);
        match shrunk.await {
            Some(shrunk) => Some(Shrinking::Observed(Box::new(shrunk))),
            None => self.keep_unrepeated(report).await,
        }
    }

    /// Keeps an item program that has not shown its difference again, as far as the step that did.
    async fn keep_unrepeated(&self, report: &CauseReport) -> Option<Shrinking> {
        let (number, _request) = report.first();
        let whole = ShrunkItemProgram::as_found(report.first_difference()?, self.plan.program(number));
        let command = &self.drafts.command;
        let entry = FailingProgram::of_unrepeated_difference(self.pair, &whole, self.target, command);
        match entry.await {
            Some(entry) => self.shrink_entry(UnshrunkFinding::Items(report), entry, 0).await,
            None => Some(Shrinking::Observed(Box::new(whole))),
        }
    }

    /// `None` if the entry is not a valid case.
    async fn shrink_entry(
        &self,
        candidate: UnshrunkFinding<'_>,
        entry: FailingProgram,
        tries_max: u32,
    ) -> Option<Shrinking> {
        let case = entry.case_for_shrinker()?;
        let mut entry = Box::new(entry);
        if entry.is_unrepeated {
            return Some(Shrinking::Failed { entry, why: NotReproduced::ByService, shows_defect: true });
        }
        let circumstances = &entry.program.circumstances;
        // The failure needs other programs to have run on its process. The shrinker's earlier tries would take their
        // place, so each try would need a new process.
        if !circumstances.other_programs.is_empty() {
            return Some(Shrinking::Failed { entry, why: NotReproduced::NeedsOtherPrograms, shows_defect: true });
        }
        let time_of_day_s = circumstances.time_of_day_s;
        let note_progress = |tries, steps| self.progress.note(tries, steps);
        let limits = self.explorer.limits(tries_max, self.stops, &note_progress);
        let service = |program| self.run(candidate, at_time_of_day(program, time_of_day_s));
        let mut shrunk = match Box::pin(reproduce(&case, &entry.failure, limits, service)).await {
            Ok(shrunk) => Box::new(shrunk),
            Err(why) => {
                let shows_defect = self.shows_defect(candidate, &mut entry, &why).await;
                return Some(Shrinking::Failed { entry, why, shows_defect });
            }
        };
        let Some(program) = entry.shrunk_program(&shrunk) else {
            return Some(Shrinking::Done { entry, shrunk });
        };
        let (failure, is_flaky) = (&shrunk.failure, shrunk.is_flaky);
        if candidate.is_recovery() && !Box::pin(self.explorer.holds_by_itself(&program, failure, is_flaky)).await {
            // Shrinking has drifted to something that is no defect, or that needs what earlier tries have left. The
            // search has confirmed the whole case, so keep that.
            return Some(Shrinking::Failed { entry, why: NotReproduced::ByService, shows_defect: true });
        }
        if !shrunk.is_flaky {
            shrunk.times_of_day = self.deciding_times(candidate, program).await;
        }
        Some(Shrinking::Done { entry, shrunk })
    }

    async fn run(&self, candidate: UnshrunkFinding<'_>, program: Program) -> Option<CaseResult> {
        match candidate {
            UnshrunkFinding::Recovery(_) => self.explorer.run_case(program).await,
            UnshrunkFinding::Items(_) => self.pair.run_case(&program).await,
        }
    }

    /// Whether the whole case of an entry that could not be shrunk passes on the model. If it now passes on the service
    /// too, its failure stands, and the entry is marked as flaky.
    async fn shows_defect(
        &self,
        candidate: UnshrunkFinding<'_>,
        entry: &mut FailingProgram,
        why: &NotReproduced,
    ) -> bool {
        if matches!(why, NotReproduced::ByModel) {
            let identities = self.explorer.pool.identities();
            if model_failure(&entry.program, identities).await.is_some() {
                return false;
            }
        }
        // A case from an earlier run has just been replayed, and has failed.
        if entry.is_from_earlier_run || (self.stops)() {
            return true;
        }
        let result = self.run(candidate, entry.program.clone()).await;
        if result.is_some_and(|it| it.failure.is_none()) {
            entry.found.runs = Some(TEST_RUNS_MIN);
        }
        true
    }

    /// If a case that fails at its own time of day passes half a day later, those two times.
    async fn deciding_times(&self, candidate: UnshrunkFinding<'_>, program: Program) -> Option<TimesOfDay> {
        let failing_s = program.circumstances.time_of_day_s?;
        if !self.explorer.has_movable_clock || (self.stops)() {
            return None;
        }
        let has_passed = async |time_s| {
            let moved = at_time_of_day(program.clone(), Some(time_s));
            let result = self.run(candidate, moved).await;
            result.is_some_and(|it| it.verdict == Verdict::Pass)
        };
        // A failure that comes and goes is not mistaken for one of the hour.
        let passing_s = (failing_s + DAY_S / 2) % DAY_S;
        let is_decided = has_passed(passing_s).await && !has_passed(failing_s).await && has_passed(passing_s).await;
        is_decided.then_some(TimesOfDay { failing_s, passing_s })
    }
}

fn at_time_of_day(program: Program, time_of_day_s: Option<u32>) -> Program {
    let circumstances = Circumstances { time_of_day_s, ..Circumstances::default() };
    Program { circumstances, ..program }
}

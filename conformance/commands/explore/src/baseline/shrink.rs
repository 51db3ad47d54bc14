//! Shrinks each confirmed regression to a small case that the baseline passes and the change fails, and saves it. `cli/baseline.rs`
//! calls this after it has printed the comparison.
//!
//! A *loss* is a check that one build gets wrong and the other does not. A *suspect* is a loss of the change with the program that
//! showed it; here, reruns have already confirmed it.

use std::path::PathBuf;
use std::sync::atomic::Ordering;

use lookback_cases::corpus::Source;
use lookback_cases::finding::{Findings, Got, Tier};
use lookback_cases::program::Program;
use lookback_cases::run::CaseResult;
use lookback_cases::words;
use lookback_command::CommandError;
use lookback_gate::baseline::Standing;
use lookback_reproduce::{Failure, NotReproduced, Reproduction, reproduce};

use super::Builds;
use super::build::{Run, Sample};
use super::findings::Loss;
use super::suspect::Suspect;
use crate::judge::items::Pair;
use crate::judge::recovery::Finding;
use crate::save::{Entry, Options, Progress, clauses, internal_error};
use crate::shrink::Shrunk;
use crate::shrink::assertion::Gaps;

/// A saved case that reproduces one regression.
pub struct Saved {
    pub title: String,
    pub path: PathBuf,
    /// The shrunk case and the path of its pytest file, if there is one.
    pub test: Option<(Reproduction, PathBuf)>,
}

impl Builds<'_> {
    /// Shrinks the programs of the most important causes that got worse, and saves them. `command` repeats the run.
    ///
    /// # Errors
    /// A case cannot be written.
    pub async fn save(
        &self,
        source: &Source,
        options: &Options,
        command: &str,
        progress: &Progress,
    ) -> Result<Vec<Saved>, CommandError> {
        let mut worse = std::mem::take(&mut self.state().worse);
        worse.sort_by_key(|it| it.suspect.loss.tier);
        // Skip regressions that reproduce only in a full run.
        let shrinks = worse
            .iter()
            .filter(|it| !it.needs_whole_run)
            .take(options.findings_max)
            .map(|it| self.save_one(&it.suspect, source, options, command, progress));
        let saved = futures::future::join_all(shrinks).await;
        self.state().worse = worse;
        saved.into_iter().filter_map(Result::transpose).collect()
    }

    /// Shrinks and saves one regression. Returns `None` if it cannot be expressed as a case.
    async fn save_one(
        &self,
        suspect: &Suspect,
        source: &Source,
        options: &Options,
        command: &str,
        progress: &Progress,
    ) -> Result<Option<Saved>, CommandError> {
        let Some(mut entry) = self.entry_of(suspect, options, command).await else {
            return Ok(None);
        };
        let Some(case) = entry.to_case() else {
            return Ok(None);
        };
        let explorer = &self.change.explorer;
        let is_late = options.time_limit(explorer.confirmation_time());
        let stops = || is_late() || self.control.ended.load(Ordering::Relaxed);
        let note_progress = |tries, steps| progress.note(tries, steps);
        let limits = explorer.limits(options.tries_max, &stops, &note_progress);
        let service = |candidate| self.run_on_both(candidate, suspect);
        let shrunk = Box::pin(reproduce(&case, &entry.failure, limits, service)).await;

        let title = suspect.loss.title.clone();
        let folder = options.folder_in(source);
        let saved = match shrunk {
            Ok(shrunk) => {
                let paths = entry.write(&shrunk, &folder, &clauses(source)?, command)?;
                Saved {
                    title,
                    path: paths.case,
                    test: paths.test.map(|test| (shrunk, test)),
                }
            }
            Err(NotReproduced::Internal(why)) => return Err(internal_error(&why, self.plan.seed)),
            Err(_) => Saved {
                title,
                path: entry.write_case(&folder)?,
                test: None,
            },
        };
        Ok(Some(saved))
    }

    /// Runs a candidate of the shrinker and returns its result on the change. Failures of the last step are removed unless they are
    /// worse than on the baseline, so that shrinking cannot drift to a defect that both builds have.
    async fn run_on_both(&self, case: Program, suspect: &Suspect) -> Option<CaseResult> {
        // Accept every severity, because a difference may get another tier once its item program is converted to a case.
        const ANY_TIER: Tier = Tier::Wording;
        let last_step = case.steps.len().checked_sub(1);
        let sample = Sample::saved(case);
        let change = self.change.run(&sample).await.ok()?;
        let mut is_worse = false;
        if change.has_defect(ANY_TIER) {
            let baseline = self.baseline.run(&sample).await.ok()?;
            let losses = change.losses(&baseline, ANY_TIER);
            is_worse = losses
                .iter()
                .any(|it| it.standing == Standing::Worse && it.step == last_step);
            // An item program compares responses in finer detail than the case made from it. So the case also counts as worse if the
            // two builds return different wrong values.
            if matches!(suspect.sample(), Sample::Items { .. }) {
                is_worse |= wrong_values(&change, last_step) != wrong_values(&baseline, last_step);
            }
        }
        let Run::Case(mut change) = change else {
            return None;
        };
        if !is_worse && let Some(failure) = &mut change.run.failure {
            failure.0.retain(|it| it.step.index != last_step);
        }
        Some(change.run)
    }

    /// The whole program of a suspect, as the entry that is to be shrunk.
    async fn entry_of(&self, suspect: &Suspect, options: &Options, command: &str) -> Option<Entry> {
        let Sample::Items { program } = suspect.sample() else {
            return Entry::of_finding(&finding_of(suspect)?, command);
        };
        let shrink_tries = 0;
        let whole = Shrunk::up_to(
            suspect.loss.difference.clone()?,
            program.clone(),
            shrink_tries,
        );
        let lease = self.change.explorer.instances.lease().await.ok()?;
        let pair = Pair {
            target: lease.factory(),
            ..self.change.pair.clone()
        };
        Entry::of_difference(&pair, &whole, options.target(), command, Gaps::Kept).await
    }
}

/// The wrong values that a run of a case returned in this step.
fn wrong_values(run: &Run, step: Option<usize>) -> Vec<&Got> {
    let Run::Case(examined) = run else {
        return Vec::new();
    };
    let findings = examined.run.failure.iter().flat_map(|it| &it.0);
    findings
        .filter(|it| it.step.index == step)
        .map(|it| &it.got)
        .collect()
}

/// Converts a suspect of a recovery program to the finding that a run without a baseline would report.
fn finding_of(suspect: &Suspect) -> Option<Finding> {
    let loss = &suspect.loss;
    let program = suspect.sample().recovery_program()?;
    let failure = failure_of(loss, &suspect.first.on_baseline, &suspect.first.on_change)?;
    let clause = match loss.step.and_then(|step| program.origin(step)) {
        Some(origin) if !origin.clause.is_empty() => origin.clause,
        _ => loss.clause.as_deref().unwrap_or_default(),
    };
    let detail = format!(
        "expected {}, got {}",
        loss.sides.expected, loss.sides.change
    );
    Some(Finding {
        clause: clause.to_owned(),
        whole: Some(program.clone()),
        failure: Some(failure.into()),
        ..Finding::new(loss.tier, loss.title.clone(), detail)
    })
}

/// The failure on the change that matches a loss best.
fn failure_of(loss: &Loss, on_baseline: &Run, on_change: &Run) -> Option<Failure> {
    let known = failures(on_baseline);
    failures(on_change).into_iter().min_by_key(|failure| {
        let own = &failure.0;
        let is_of_other_step = own.step.index != loss.step;
        let is_of_other_field = own
            .assertion
            .as_ref()
            .is_some_and(|it| it.title != loss.title);
        let is_known = known
            .iter()
            .any(|it| it.0.step == own.step && it.0.wanted == own.wanted && it.0.got == own.got);
        let has_other_cause = words::cause(own) != loss.title;
        (
            is_of_other_step,
            is_of_other_field,
            is_known,
            has_other_cause,
        )
    })
}

/// The failures in the steps of a case, and then its wrong fields.
fn failures(run: &Run) -> Vec<Failure> {
    let Run::Case(examined) = run else {
        return Vec::new();
    };
    let mut wrong_fields = Findings(examined.run.trail.further_findings.clone());
    wrong_fields.0.retain(|it| it.assertion.is_some());
    let all = examined.run.failure.iter().chain([&wrong_fields]);
    all.flat_map(Failure::all_of).collect()
}

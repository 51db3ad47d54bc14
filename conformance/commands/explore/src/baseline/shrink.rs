//! Shrinks what got worse to the smallest case that the baseline gets right and the change gets wrong.

use std::path::PathBuf;
use std::sync::atomic::Ordering;

use lookback_cases::corpus::Source;
use lookback_cases::finding::Findings;
use lookback_cases::program::Program;
use lookback_cases::run::CaseResult;
use lookback_cases::words;
use lookback_command::CommandError;
use lookback_gate::baseline::Standing;
use lookback_reproduce::{Failure, NotReproduced, Reproduction, reproduce};

use super::Builds;
use super::build::{Run, Sample};
use super::suspect::Suspect;
use crate::judge::items::Pair;
use crate::judge::recovery::Finding;
use crate::save::{Entry, Options, Progress, clauses, internal_error};
use crate::shrink::assertion::failing_case;
use crate::shrink::{Shrunk, case_file};

/// A case that shows a cause.
pub struct Saved {
    pub title: String,
    pub path: PathBuf,
    /// What it has shrunk to, and the file of its test.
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
        worse.sort_by_key(|(it, _)| it.loss.tier);
        // No single program shows what needs the whole run.
        let shrinks = (worse.iter())
            .filter_map(|(suspect, needs_whole_run)| (!*needs_whole_run).then_some(suspect))
            .take(options.findings_max)
            .map(|suspect| self.save_one(suspect, source, options, command, progress));
        let saved = futures::future::join_all(shrinks).await;
        self.state().worse = worse;
        saved.into_iter().filter_map(Result::transpose).collect()
    }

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
        let (title, folder) = (suspect.loss.title.clone(), options.folder_in(source));
        let is_late = options.time_limit(self.change.explorer.confirmation_time());
        let (stops, note) = (
            || is_late() || self.control.ended.load(Ordering::Relaxed),
            |tries, steps| progress.note(tries, steps),
        );
        let limits = self
            .change
            .explorer
            .limits(options.tries_max, &stops, &note);
        let is_of_items = matches!(suspect.sample(), Sample::Items { .. });
        let service = |case| async move { self.run_on_both(case, is_of_items).await };
        let shrunk = Box::pin(reproduce(&entry.case, &entry.failure, limits, service)).await;
        if let Err(NotReproduced::Internal(why)) = &shrunk {
            return Err(internal_error(why, self.plan.seed));
        }
        let Ok(shrunk) = shrunk else {
            return Ok(Some(Saved {
                title,
                path: entry.write_case(&folder)?,
                test: None,
            }));
        };
        let (path, test) = entry.write(&shrunk, &folder, &clauses(source)?, command)?;
        Ok(Some(Saved {
            title,
            path,
            test: test.map(|it| (shrunk, it)),
        }))
    }

    /// The result of a case on the change, whose last step fails only if it is worse than on the baseline.
    /// An item program tells more places of a response apart than its case, so there it is enough to be wrong in another way.
    async fn run_on_both(&self, case: Program, is_of_items: bool) -> Option<CaseResult> {
        let (last, samples) = (case.steps.len().checked_sub(1), [Sample::saved(case)]);
        let change = self.change.run(&samples).await.ok()?.pop()?;
        // An item program and its case may put one difference into different tiers.
        let any_tier = lookback_cases::tier::Tier::Wording;
        let wrong_values = |run: &Run| match run {
            Run::Case(it) => {
                let findings = it.run.failure.iter().flat_map(|it| &it.0);
                let of_last = findings.filter(|it| it.step.index == last);
                Vec::from_iter(of_last.map(|it| it.got.clone()))
            }
            Run::Items(_) => Vec::new(),
        };
        let mut is_worse = false;
        if change.has_defect(any_tier) {
            let baseline = self.baseline.run(&samples).await.ok()?.pop()?;
            let losses = change.losses(&baseline, any_tier);
            let loss = losses
                .into_iter()
                .find(|it| it.standing == Standing::Worse && it.step == last);
            is_worse =
                loss.is_some() || (is_of_items && wrong_values(&change) != wrong_values(&baseline));
        }
        let Run::Case(mut change) = change else {
            return None;
        };
        if let Some(failure) = &mut change.run.failure {
            failure.0.retain(|it| is_worse || it.step.index != last);
        }
        Some(change.run)
    }

    async fn entry_of(&self, suspect: &Suspect, options: &Options, command: &str) -> Option<Entry> {
        let loss = &suspect.loss;
        if let Sample::Items { program, .. } = suspect.sample() {
            let whole = Shrunk::up_to(loss.difference.clone()?, program.clone(), 0);
            let lease = self.change.explorer.instances.lease().await.ok()?;
            let pair = Pair {
                target: lease.factory(),
                ..self.change.pair.clone()
            };
            return Entry::new(
                case_file::name(options.target(), &whole),
                Box::pin(failing_case(&pair, &whole, command, true)).await?,
            );
        }
        let [known, failures] = suspect.first.runs.each_ref().map(|run| match run {
            Run::Case(it) => {
                let mut fields = Findings(it.run.trail.further_findings.clone());
                fields.0.retain(|it| it.assertion.is_some());
                let all = it.run.failure.iter().chain([&fields]);
                all.flat_map(Failure::all_of).collect()
            }
            Run::Items(_) => Vec::new(),
        });
        let is_known = |new: &Failure| {
            known.iter().any(|it| {
                (&it.0.step, &it.0.wanted, &it.0.got) == (&new.0.step, &new.0.wanted, &new.0.got)
            })
        };
        let failure = failures.into_iter().min_by_key(|it| {
            (
                it.0.step.index != loss.step,
                it.0.assertion
                    .as_ref()
                    .is_some_and(|it| it.title != loss.title),
                is_known(it),
                words::cause(&it.0) != loss.title,
            )
        })?;
        let sides = &loss.sides;
        let detail = format!("expected {}, got {}", sides.expected, sides.change);
        let mut finding = Finding::new(loss.tier, loss.title.clone(), detail);
        let program = suspect.sample().recovery_program()?;
        let own_clause = loss
            .step
            .and_then(|it| program.origin(it))
            .map(|it| it.clause)
            .filter(|it| !it.is_empty());
        finding.clause = own_clause
            .or(loss.clause.as_deref())
            .unwrap_or_default()
            .to_owned();
        (finding.whole, finding.failure) = (Some(program.clone()), Some(failure.into()));
        Entry::of_finding(&finding, command)
    }
}

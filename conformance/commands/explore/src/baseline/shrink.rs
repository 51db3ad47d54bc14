//! Shrinks each confirmed regression to a small case that the baseline passes and the change fails, and saves it.
//! `cli/baseline.rs` calls this after it has printed the comparison.
//!
//! Two builds of the service are compared: the *change* is the one under test, and the *baseline* is the one that it
//! must not be worse than. The shrinker knows only one service. So each of its candidates runs on both builds here, and
//! it is told of a failure only if the change is worse.

use std::collections::BTreeSet;
use std::path::PathBuf;

use lookback_case_format::corpus::Source;
use lookback_case_format::program::Program;
use lookback_command::CommandError;
use lookback_differential_items::ServicePair;
use lookback_engine::baseline::{Repeater as _, SampleRun as _};
use lookback_findings::finding::{Findings, Got, Tier};
use lookback_findings::words;
use lookback_gate::baseline::BaselineStanding;
use lookback_judge::baseline::CheckResults;
use lookback_reproduce::{NotReproduced, Reproduction, TrackedFailure, reproduce};
use lookback_runner::run::CaseResult;

use super::Builds;
use super::build::{Sample, SampleResult};
use super::findings::Discrepancy;
use crate::judge::recovery::FailureGroup;
use crate::judge::services::{Service, ServiceDifference};
use crate::save::{FailingProgram, SaveOptions, ShrinkProgress, clauses, internal_error};
use crate::shrink::ShrunkItemProgram;
use crate::shrink::assertion::Gaps;

/// The least severe tier, so that defects of every severity count while shrinking. The tier of the regression would be
/// too strict a filter, because a difference may get another tier once its item program is converted to a case.
const ANY_TIER: Tier = Tier::Wording;

/// A result that reruns have shown to be worse on the change.
struct Regression {
    discrepancy: Discrepancy,
    /// The program or the saved case that has shown it, up to its step.
    sample: Sample,
    on_baseline: SampleResult,
    on_change: SampleResult,
}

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
        options: &SaveOptions,
        command: &str,
        progress: &ShrinkProgress,
    ) -> Result<Vec<Saved>, CommandError> {
        let regressions = self.regressions(options.findings_max, |_| true);
        let shrinks = regressions.iter().map(|it| self.save_one(it, source, options, command, progress));
        let saved = futures::future::join_all(shrinks).await;
        saved.into_iter().filter_map(Result::transpose).collect()
    }

    /// Like [`Self::save`], for the first of the `differences` between two services. Each case comes with the service
    /// that fails it.
    pub(crate) async fn save_differences(
        &self,
        differences: &[ServiceDifference],
        source: &Source,
        options: &SaveOptions,
        command: &str,
        progress: &ShrinkProgress,
    ) -> Result<Vec<(Service, Saved)>, CommandError> {
        let regressions = differences.iter().filter_map(|difference| {
            let service = difference.seen_on;
            let direction = self.directions().find(|it| it.service == Some(service))?;
            let mut regressions = direction.regressions(1, |title| title == difference.cause);
            Some((service, direction, regressions.pop()?))
        });
        let mut seen = BTreeSet::new();
        let shrinks = regressions
            .filter(|(service, _, it)| seen.insert((*service, it.discrepancy.title.clone())))
            .take(options.findings_max)
            .map(|(service, direction, regression)| async move {
                let saving = direction.save_one(&regression, source, options, command, progress);
                Ok(saving.await?.map(|saved| (service, saved)))
            });
        let saved = futures::future::join_all(shrinks).await;
        saved.into_iter().filter_map(Result::transpose).collect()
    }

    /// One regression for each title that `is_wanted`, the most severe first. Those that show only when the whole
    /// search is repeated are left out, because their program alone does not fail.
    fn regressions(&self, count_max: usize, is_wanted: impl Fn(&str) -> bool) -> Vec<Regression> {
        let suspects = self.driver.suspects();
        let mut worse = suspects.sightings();
        worse.retain(|it| it.standing == BaselineStanding::Worse);
        worse.retain(|it| !suspects.trial().needs_whole_run(&it.suspect()));
        worse.sort_by_key(|it| it.difference.tier);
        let mut titles = BTreeSet::new();
        let mut regressions = Vec::new();
        for sighting in &worse {
            if regressions.len() < count_max
                && let Some(discrepancy) = Discrepancy::of(sighting)
                && is_wanted(&discrepancy.title)
                && titles.insert(discrepancy.title.clone())
                && let Some(sample) = self.sample(sighting.sample, sighting.last_step())
            {
                regressions.push(Regression {
                    discrepancy,
                    sample,
                    on_baseline: sighting.other.clone(),
                    on_change: sighting.wrong.clone(),
                });
            }
        }
        regressions
    }

    /// Shrinks and saves one regression. Returns `None` if it cannot be expressed as a case.
    async fn save_one(
        &self,
        regression: &Regression,
        source: &Source,
        options: &SaveOptions,
        command: &str,
        progress: &ShrinkProgress,
    ) -> Result<Option<Saved>, CommandError> {
        let Some(mut entry) = self.entry_of(regression, options, command).await else {
            return Ok(None);
        };
        let Some(case) = entry.case_for_shrinker() else {
            return Ok(None);
        };
        let explorer = &self.change.explorer;
        let is_late = options.time_limit(explorer);
        let stops = || is_late() || self.is_interrupted();
        let note_progress = |tries, steps| progress.note(tries, steps);
        let limits = explorer.limits(options.tries_max, &stops, &note_progress);
        let service = |candidate| self.run_on_both(candidate, regression);
        let shrunk = Box::pin(reproduce(&case, &entry.failure, limits, service)).await;

        let title = regression.discrepancy.title.clone();
        let folder = options.folder_in(source);
        let saved = match shrunk {
            Ok(shrunk) => {
                let paths = entry.write(&shrunk, &folder, &clauses(source)?, command)?;
                Saved { title, path: paths.case, test: paths.test.map(|test| (shrunk, test)) }
            }
            Err(NotReproduced::Internal(why)) => return Err(internal_error(&why, self.plan.seed)),
            // The case is saved whole if it cannot be shrunk.
            Err(_) => Saved { title, path: entry.write_case(&folder)?, test: None },
        };
        Ok(Some(saved))
    }

    /// Runs a candidate of the shrinker and returns its result on the change. Failures of the last step are removed
    /// unless they are worse than on the baseline, so that shrinking cannot drift to a defect that both builds have.
    async fn run_on_both(&self, candidate: Program, regression: &Regression) -> Option<CaseResult> {
        let last_step = candidate.steps.len().checked_sub(1);
        let sample = Sample::saved(candidate);
        let on_change = self.comparable(self.change.run(&sample).await.ok()?);
        let mut is_worse = false;
        // Every defect is a difference from a run that has no results.
        let has_defect = !on_change.results.differences(&CheckResults::default(), ANY_TIER).is_empty();
        if has_defect {
            let on_baseline = self.comparable(self.baseline.run(&sample).await.ok()?);
            is_worse = is_worse_at(last_step, &on_change, &on_baseline, regression);
        }
        let mut result = on_change.into_case_result()?;
        if !is_worse && let Some(Findings(findings)) = &mut result.failure {
            findings.retain(|it| it.step.index != last_step);
        }
        Some(result)
    }

    /// The unshrunk program of a regression as an [`FailingProgram`], the form in which a failure is shrunk and saved.
    /// `None` if no case can show it.
    async fn entry_of(&self, regression: &Regression, options: &SaveOptions, command: &str) -> Option<FailingProgram> {
        let Sample::Items(program) = &regression.sample else {
            return FailingProgram::of_finding(&finding_of(regression)?, command);
        };
        let whole = ShrunkItemProgram::as_found(regression.discrepancy.difference.clone()?, program.clone());
        // The case that is made from an item program is tried at once, with its waits (`Gaps::Kept`). So reserve a
        // process of the change.
        let lease = self.change.explorer.pool.lease().await.ok()?;
        let pair = ServicePair { target: lease.factory(), ..self.change.pair.clone() };
        FailingProgram::of_difference(&pair, &whole, options.target(), command, Gaps::Kept).await
    }
}

/// Whether the change is worse than the baseline in this step of a candidate for `regression`.
fn is_worse_at(
    step: Option<usize>,
    on_change: &SampleResult,
    on_baseline: &SampleResult,
    regression: &Regression,
) -> bool {
    let worse = on_change.results.worse_than(&on_baseline.results, ANY_TIER);
    let mut first_defects = worse.iter().filter_map(|it| it.defects.first());
    if first_defects.any(|it| SampleResult::step_of(it) == step) {
        return true;
    }
    // An item program compares responses in finer detail than the case made from it. Both builds may therefore fail the
    // same step of the case, although the item program has shown the change to be worse. So the change also counts as
    // worse if its wrong values differ.
    let is_from_item_program = matches!(regression.sample, Sample::Items(_));
    is_from_item_program && wrong_values(on_change, step) != wrong_values(on_baseline, step)
}

/// The wrong values that a run of a case returned in this step.
fn wrong_values(run: &SampleResult, step: Option<usize>) -> Vec<&Got> {
    let Some(Findings(findings)) = run.case_result().and_then(|it| it.failure.as_ref()) else {
        return Vec::new();
    };
    findings.iter().filter(|it| it.step.index == step).map(|it| &it.got).collect()
}

/// Converts a regression of a recovery program to the finding that a run without a baseline would report.
fn finding_of(regression: &Regression) -> Option<FailureGroup> {
    let discrepancy = &regression.discrepancy;
    let program = regression.sample.generated()?;
    let failure = failure_of(discrepancy, &regression.on_baseline, &regression.on_change)?;
    // Cite the rule of DynamoDB that the generator has given for this step (its `origin`), or else that of the
    // discrepancy, or else none.
    let clause = match discrepancy.step.and_then(|step| program.origin(step)) {
        Some(origin) if !origin.clause.is_empty() => origin.clause,
        _ => discrepancy.clause.as_deref().unwrap_or_default(),
    };
    let detail = format!("expected {}, got {}", discrepancy.sides.expected, discrepancy.sides.change);
    Some(FailureGroup {
        clause: clause.to_owned(),
        whole: Some(program.clone()),
        failure: Some(failure.into()),
        ..FailureGroup::new(discrepancy.tier, discrepancy.title.clone(), detail)
    })
}

/// How badly a failure matches a discrepancy. The derived order compares the fields from the top, and `false` is less
/// than `true`, so the least distance is the best match.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    is_of_other_step: bool,
    is_of_other_field: bool,
    is_also_on_baseline: bool,
    has_other_cause: bool,
}

/// The failure on the change that matches a discrepancy best. The shrinker needs a [`TrackedFailure`], and a
/// discrepancy does not keep one.
fn failure_of(
    discrepancy: &Discrepancy,
    on_baseline: &SampleResult,
    on_change: &SampleResult,
) -> Option<TrackedFailure> {
    let baseline_failures = failures(on_baseline);
    failures(on_change).into_iter().min_by_key(|failure| distance(failure, discrepancy, &baseline_failures))
}

fn distance(failure: &TrackedFailure, discrepancy: &Discrepancy, baseline_failures: &[TrackedFailure]) -> Distance {
    let finding = failure.finding();
    let mut on_baseline = baseline_failures.iter().map(TrackedFailure::finding);
    // A finding has an `assertion` only if it is about a response field that differs from the reference model's.
    let field_title = finding.assertion.as_ref().map(|it| &it.title);
    Distance {
        is_of_other_step: finding.step.index != discrepancy.step,
        is_of_other_field: field_title.is_some_and(|title| *title != discrepancy.title),
        is_also_on_baseline: on_baseline
            .any(|it| it.step == finding.step && it.wanted == finding.wanted && it.got == finding.got),
        has_other_cause: words::cause(finding) != discrepancy.title,
    }
}

/// The failures in the steps of a case, and then the response fields that differ from the reference model's.
fn failures(run: &SampleResult) -> Vec<TrackedFailure> {
    let Some(result) = run.case_result() else {
        return Vec::new();
    };
    let mut failures = Vec::new();
    if let Some(of_steps) = &result.failure {
        failures.extend(TrackedFailure::all_of(of_steps));
    }
    // No step asserts those fields, so they are not in `failure`. They are the further findings that have an
    // `assertion`.
    let mut wrong_fields = result.check_log.further_findings.clone();
    wrong_fields.retain(|it| it.assertion.is_some());
    failures.extend(TrackedFailure::all_of(&Findings(wrong_fields)));
    failures
}

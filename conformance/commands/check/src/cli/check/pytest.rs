//! `check --pytest`: shrinks the failures of a run, and writes each as a pytest file.

use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use lookback_case_format::case::Case;
use lookback_case_format::knowledge::rule_of_finding;
use lookback_command::{Bar, CommandError, counted, print, print_diagnostic};
use lookback_findings::finding::{Insight, Tier};
use lookback_findings::words;
use lookback_reproduce::files::{self, Folder};
use lookback_reproduce::{LikelyDefect, Limits, NotReproduced, Reproduction, TrackedFailure, reproduce};
use lookback_setup::setup::TargetSetup;
use lookback_stored_files::expectations::Standing;
use serde_json::Value;

use super::CheckCommand;
use super::candidates::CandidateRunner;
use crate::cli::args::CheckArgs;
use crate::report::{CaseReport, Report, causes};

/// The most runs on the service for one test.
const TRIES_MAX: u32 = 1500;
/// The limit on the time for all tests.
const DURATION_MAX: Duration = Duration::from_secs(600);

/// A test that this run has written.
struct WrittenTest<'r> {
    calls: Value,
    defect: Option<LikelyDefect>,
    case_id: &'r String,
    title: String,
    /// The id of the test's case, if the user has named that case.
    scope: Option<&'r String>,
    path: PathBuf,
}

/// The command that writes the test of the most important failure.
pub fn hint(args: &CheckArgs, report: &Report) -> Option<String> {
    let can_shrink = args.is_external() && !args.aws.aws && !args.persistent;
    if !can_shrink || args.pytest.is_some() {
        return None;
    }
    let mut cases = causes::cases_in_fix_order(report).into_iter();
    let first = cases.find(|it| it.failure.is_some() && it.standing != Standing::Expected)?;
    let selector = match report.cases.len() {
        1 => String::new(),
        _ => format!(" --case {}", first.id),
    };
    let details = match args.verbose {
        true => "",
        false => ", or --verbose for the requests and the sources",
    };
    Some(format!("hint: add{selector} --pytest tests/ for a short pytest file{details}\n"))
}

/// The failures of a case in `tier` or a more severe one, without those that only follow from another failure.
fn distinct_failures(case: &CaseReport, tier: Tier) -> Vec<TrackedFailure> {
    let Some(findings) = &case.failure else {
        return Vec::new();
    };
    let mut failures = TrackedFailure::all_of(findings);
    failures.retain(|it| it.finding.tier() <= Some(tier));
    let mut failures = TrackedFailure::without_consequences(failures);
    // The status of a failed import says no more than its missing items.
    let is_import = |it: &TrackedFailure| matches!(it.finding.insight, Some(Insight::FailedImport { .. }));
    if failures.iter().any(is_import) {
        failures.retain(|it| !matches!(it.finding.insight, Some(Insight::Failure { .. })));
    }
    // One response is often wrong in several places for one reason. Keep one failure, preferably a failed status.
    failures.dedup_by(|next, kept| {
        let is_same = next.finding.step == kept.finding.step && next.finding.is_of_call();
        if is_same && next.is_failed_status() {
            std::mem::swap(next, kept);
        }
        is_same
    });
    failures
}

impl CheckCommand<'_> {
    /// The case's id if the user has named the case, which then gets its own test. `--failed` does not count as naming.
    fn scope<'r>(&self, case: &'r CaseReport) -> Option<&'r String> {
        let is_named =
            self.selection.ids.contains(&case.id) && (self.args.failed.is_none() || self.args.cases.contains(&case.id));
        is_named.then_some(&case.id)
    }

    /// One failure for each cause. Causes are deduplicated within each named case, and across all other cases.
    fn failures<'r>(&self, report: &'r Report) -> Vec<(&'r CaseReport, TrackedFailure)> {
        let mut seen = BTreeSet::new();
        let mut failures = Vec::new();
        for case in causes::cases_in_fix_order(report) {
            let definition = self.corpus.cases.iter().find(|it| it.id == case.id);
            let clause = definition.map(Case::clause);
            for failure in distinct_failures(case, self.args.tier()) {
                // All wrong items of a path have one cause, but a case about another clause may show another defect.
                let clause_of_path = failure.finding.recovery_path().map(|_| clause);
                let cause = words::cause(&failure.finding);
                if seen.insert((self.scope(case), cause, clause_of_path)) {
                    failures.push((case, failure));
                }
            }
        }
        failures
    }

    /// Returns the exit status, which only a signal or a failed clean-up changes.
    pub(super) async fn write_tests(
        &self,
        folder: &Path,
        setup: &TargetSetup,
        report: &Report,
        status: u8,
    ) -> Result<u8, CommandError> {
        let failures = self.failures(report);
        if failures.is_empty() {
            print("--pytest: no case has failed, so no test was written\n");
            return Ok(status);
        }
        let bar = Bar::new(failures.len() as u64, "failures shrunk", "");
        let folder = Folder::of_tests(folder.to_owned());
        let work = async |service: &CandidateRunner<'_>| self.shrink_each(&folder, &failures, service, &bar).await;
        let (written, completion) = self.with_candidate_runner(setup, work).await?;
        bar.finish();
        written.transpose()?;
        Ok(completion.status(status))
    }

    async fn shrink_each(
        &self,
        folder: &Folder,
        failures: &[(&CaseReport, TrackedFailure)],
        service: &CandidateRunner<'_>,
        bar: &Bar,
    ) -> Result<(), CommandError> {
        let (mut written, begun) = (Vec::new(), Instant::now());
        let is_interrupted = || service.is_interrupted();
        let stops = &|| is_interrupted() || begun.elapsed() >= DURATION_MAX;
        for (judged, failure) in failures.iter().take_while(|_| !is_interrupted()) {
            let Some(case) = self.corpus.cases.iter().find(|it| it.id == judged.id) else {
                continue;
            };
            let id = &case.id;
            let progress = &|tries, steps| {
                let left = counted(steps, "step");
                bar.advance(0, format!("{id}: {left} left at try {tries}"))
            };
            let limits = Limits {
                tries_max: TRIES_MAX,
                has_movable_clock: service.has_movable_clock,
                // Whoever names a case may be about to give the service a clock.
                has_forced_clock: self.scope(judged).is_none() && service.pool.has_forced_clock(),
                stops,
                progress,
            };
            // Shrinking may uncover other defects. These are queued, but what they uncover is left for another run.
            let mut open = VecDeque::from([(case.clone(), failure.clone(), false)]);
            while let Some((source, failure, is_other)) = open.pop_front() {
                let started = Instant::now();
                let run = |it| service.run(it, judged.result.check_log.time_of_day_s);
                let text = match Box::pin(reproduce(&source, &failure, limits, run)).await {
                    Err(NotReproduced::Internal(why)) => {
                        print_diagnostic(&format!("while shrinking {id}: {why}"));
                        return Err(CommandError::internal(self.args.seed));
                    }
                    Err(why) => no_test(judged, &failure, &why.to_string()),
                    Ok(mut shrunk) => {
                        if !is_other {
                            shrunk.name_after(case);
                        }
                        let others = shrunk
                            .others
                            .iter()
                            .filter(|it| !is_other && it.failure.finding.tier() <= Some(self.args.tier()));
                        open.extend(others.filter_map(|it| Some((it.case()?, it.failure.clone(), true))));
                        let test = ShrunkTest { judged, case, shrunk: &shrunk, is_other, took: started.elapsed() };
                        self.write_test(folder, &test, &failure, &mut written)?
                    }
                };
                bar.progress_bar.suspend(|| print(&format!("\n{text}")));
            }
            bar.advance(1, String::new());
        }
        Ok(())
    }

    /// Writes the test unless it is a duplicate, and returns the text to print. `failure` is the one that was shrunk.
    fn write_test<'r>(
        &self,
        folder: &Folder,
        test: &ShrunkTest<'r, '_>,
        failure: &TrackedFailure,
        written: &mut Vec<WrittenTest<'r>>,
    ) -> Result<String, CommandError> {
        let (judged, shrunk) = (test.judged, test.shrunk);
        let (id, scope) = (&judged.id, self.scope(judged));
        let calls = shrunk.calls();
        if let Some(same) = written.iter().find(|it| it.calls == calls) {
            let path = same.path.display();
            return Ok(format!("{id}: shrinks to the same calls as {path}\n"));
        }
        let (title, defect) = (shrunk.title(), shrunk.defect());
        let is_duplicate = |earlier: &&WrittenTest<'_>| {
            // A title names what triggers a failure, so tests of one case with the same title differ only in values.
            let has_same_title = earlier.case_id == id && earlier.title == title;
            let defects = earlier.defect.as_ref().zip(defect.as_ref());
            let is_covered = defects.is_some_and(|(known, new)| known.covers(new));
            has_same_title || (!test.is_other && earlier.scope == scope && is_covered)
        };
        if let Some(original) = written.iter().find(is_duplicate) {
            let path = original.path.display();
            return Ok(format!("{id}: probably the defect of {path}: {title}\n"));
        }
        if !shrunk.deserves_test() {
            return Ok(no_test(judged, failure, shrunk.why_no_test()));
        }
        let of_case = Vec::from_iter(test.case.clauses.iter().map(String::as_str));
        let reported = rule_of_finding(&failure.finding, &of_case).unwrap_or(test.case.clause());
        let cited = shrunk.clause(reported).unwrap_or_default();
        // A test must not claim more evidence than its case has.
        let rule = self.corpus.clauses.get(cited);
        let is_overstated =
            judged.standing == Standing::Weak && !test.is_other && rule.is_none_or(|it| !it.strength.is_weak());
        let clause = if is_overstated { test.case.clause() } else { cited };
        let origin = format!("`lookback check`, in the case {id}: {}", test.case.title);
        let (path, _) = folder.add_test(shrunk, |name| shrunk.pytest(name, self.corpus, clause, &origin))?;
        let at = &self.args.at;
        let command = files::pytest_command(&path, at.endpoint.as_deref(), at.s3_endpoint.as_deref());
        written.push(WrittenTest { calls, defect, case_id: id, title, scope, path });
        let mut failure_report = shrunk.failure_report(self.corpus.clauses.get(clause));
        let rest = if shrunk.is_minimal { "" } else { ", when its tries were used up" };
        let calls = counted(shrunk.call_count(), "call");
        failure_report.title =
            format!("{id}: shrunk to {calls} in {:.1} s{rest}: {}", test.took.as_secs_f64(), failure_report.title);
        failure_report.fact("case", &test.case.title);
        failure_report.command("test", &command);
        Ok(failure_report.text(lookback_command::columns()))
    }
}

/// A shrunk failure of a case.
struct ShrunkTest<'r, 's> {
    judged: &'r CaseReport,
    case: &'s Case,
    shrunk: &'s Reproduction,
    /// Whether this defect was uncovered while shrinking another failure.
    is_other: bool,
    took: Duration,
}

fn no_test(case: &CaseReport, failure: &TrackedFailure, why: &str) -> String {
    format!(
        "{}: no test for \"{}\": {why}\n  the case itself is its test: {}\n",
        case.id,
        words::cause(&failure.finding),
        case.repeat
    )
}

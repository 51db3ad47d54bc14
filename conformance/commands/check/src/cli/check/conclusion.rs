//! Ends the run of `check` on one service: decides its outcome, and prints and writes its report.

use lookback_command::{CommandError, EXIT_ERROR, INTERRUPTED, columns, counted, print};
use lookback_gate::evidence::Evidence;
use lookback_runner::invocation;
use lookback_setup::setup::TargetSetup;
use lookback_stored_files::expectations::Standing;

use super::results::Results;
use super::{CheckCommand, clock, evidence, own_cases, pytest};
use crate::cli::profile::left_out_by_smoke;
use crate::report::{Outcome, Report, promises};
use crate::traces;

impl CheckCommand<'_> {
    /// Adds the checks that go beyond the cases, prints and writes the report, and returns the exit status.
    pub(super) async fn report(
        &mut self,
        setup: &TargetSetup,
        mut results: Results,
        soak: impl Future<Output = Result<u8, CommandError>>,
    ) -> Result<u8, CommandError> {
        let mut update_message = match results.completion.is_complete() {
            true => self.update_expectations(&results.runs, &results.options),
            false => Ok(String::new()),
        };
        own_cases::note_doubts(self.corpus, &mut results.runs).await;
        let mut report = self.report_of_results(setup, &results);
        if self.selection.is_of_promises {
            Box::pin(self.complete_promises(setup, &mut results, &mut report)).await?;
        } else if results.completion.is_complete() && !self.args.has_expectations() {
            let completion = Box::pin(self.shrink_named_histories(setup, &mut report)).await?;
            if completion.problem().is_some() {
                results.completion = completion;
            }
        }
        if results.completion.is_complete() {
            update_message = self.expectation_file.record_rows(&report).and(update_message);
        }
        self.expectation_file.compare_rows(&mut report, self.corpus);
        setup.stop().await;
        let soak_status = self.soak_if_needed(soak, &mut report).await;
        // A full run also checks that the recorded histories in the corpus still get their known verdicts.
        let histories = self.is_full_run().then(|| traces::replay(self.corpus_source));
        let replay_status = match &histories {
            None => 0,
            Some(Ok(verdicts)) => u8::from(!traces::all_as_before(verdicts)),
            Some(Err(_)) => EXIT_ERROR,
        };
        let evidence = self.evidence(&report, &results);
        let outcome = self
            .output
            .outcome(&report, evidence)
            .and_soak_status(*soak_status.as_ref().unwrap_or(&EXIT_ERROR))
            .and(replay_status, "recorded histories do not have their known verdicts");
        let outcome = self.with_troubles(outcome, setup, &results);

        self.print_report(&report, &outcome, &results);
        print(update_message.as_deref().unwrap_or_default());
        self.output.write(&report, &outcome, self.corpus)?;
        update_message?;
        if let Some(store) = &self.resume_store {
            print(&invocation::finish(store)?);
        }
        // These errors come last, so that the results of the cases are reported in any event.
        soak_status?;
        // Recorded histories test Lookback and not the service, so by default only a changed verdict is printed.
        if let Some(verdicts) = histories.transpose()?
            && (self.args.verbose || verdicts.iter().any(|it| it.difference.is_some()))
        {
            print(&traces::text(&verdicts));
        }
        if !results.completion.is_complete() {
            return Ok(outcome.status);
        }
        self.print_last_lines(&outcome, &results);
        let Some(folder) = &self.args.pytest else {
            return Ok(outcome.status);
        };
        let status = Box::pin(self.write_tests(folder, setup, &report, outcome.status)).await?;
        self.add_late_crashes(setup, &report, outcome, status).await
    }

    /// Runs the soak if the level of `--level` requires one, and returns its exit status.
    async fn soak_if_needed(
        &self,
        soak: impl Future<Output = Result<u8, CommandError>>,
        report: &mut Report,
    ) -> Result<u8, CommandError> {
        let Some(level) = self.selection.level.filter(|level| level.soak) else {
            return Ok(0);
        };
        let status = soak.await?;
        if status == 0 {
            report.record_passed_soak(level);
        }
        Ok(status)
    }

    fn is_full_run(&self) -> bool {
        let selection = self.selection;
        let is_sample = selection.smoke.is_some() || selection.is_of_promises || selection.path.is_some();
        !is_sample && !selection.is_by_name() && selection.level.is_none()
    }

    fn report_of_results(&self, setup: &TargetSetup, results: &Results) -> Report {
        let mut report = self.report_of(&results.runs, Some(setup), results.took_s);
        for run in results.runs.iter().filter(|it| it.check_log.loss_varies) {
            for case in report.cases.iter_mut().filter(|it| it.id == run.id) {
                case.standing = Standing::Expected;
            }
        }
        report
    }

    /// Adds to the rows of the promises what shrinking and the throttles of the whole run show.
    async fn complete_promises(
        &self,
        setup: &TargetSetup,
        results: &mut Results,
        report: &mut Report,
    ) -> Result<(), CommandError> {
        if results.completion.is_complete() {
            let completion = self.shrink_breaches(setup, report).await?;
            if completion.problem().is_some() {
                results.completion = completion;
            }
        }
        promises::add_throttles(&mut report.promises, &results.options.throttles());
        Ok(())
    }

    /// What the run has shown beyond the verdicts of its cases.
    fn evidence(&self, report: &Report, results: &Results) -> Evidence {
        let runs = &results.runs;
        let refusals = results.options.shared.lacks().partial_refusals();
        let mut found = evidence::partial_refusals(refusals, report);
        if let Some(store) = &self.resume_store {
            found = store.with_earlier_found(found);
        }
        let mut evidence = self.args.evidence(self.selection, self.corpus, report, runs);
        evidence.add_found(found);
        evidence.add_incidents(self.incidents_of(report, runs));
        evidence
    }

    /// Adds an early end, a failed clean-up or recording, and the number of throttles.
    fn with_troubles(&self, mut outcome: Outcome, setup: &TargetSetup, results: &Results) -> Outcome {
        if let Some((status, why)) = results.completion.problem() {
            outcome = outcome.and(status, why);
        }
        if let Some(problem) = results.recorder.as_ref().and_then(|it| it.problem()) {
            outcome = outcome.and(EXIT_ERROR, &problem);
        }
        let throttles_on_aws = setup.aws.as_ref().map_or(0, |it| it.throttles());
        let throttle_count = results.options.shared.throttles() + throttles_on_aws;
        // Among the promises, the row of the rate limits says what the throttles mean.
        if throttle_count > 0 && !self.args.answers_promises(self.selection) {
            outcome.text += &format!("; {} throttled", counted(throttle_count, "request"));
        }
        outcome
    }

    fn print_report(&self, report: &Report, outcome: &Outcome, results: &Results) {
        self.output.print(report, outcome, self.corpus);
        for run in results.runs.iter().filter(|it| it.check_log.loss_varies) {
            print(&format!("unsteady    {}: its known loss varies from run to run\n", run.id));
        }
        if !self.args.answers_promises(self.selection) {
            self.print_hints(report, results);
        }
        self.expectation_file.warn_of_gaps(&self.corpus.ids(), &results.runs);
        print(&results.advice);
    }

    fn print_hints(&self, report: &Report, results: &Results) {
        if !report.target.movable_clock && self.resume_store.is_none() {
            print(&clock::unseen(self.args, &self.cases, &results.runs));
        }
        if report.exit_status() != 0 {
            if report.rules.is_empty() {
                print(&pytest::hint(self.args, report).unwrap_or_default());
            }
            // Suggests `--lacks` for capabilities that the target rejected in two cases or more, or in the only case.
            let lacks = results.options.shared.lacks();
            for suggestion in lacks.suggestions(results.case_count.min(2)).values() {
                print(&format!("hint: {suggestion}\n"));
            }
        }
    }

    /// Says what was not judged, and what was left out.
    fn print_last_lines(&self, outcome: &Outcome, results: &Results) {
        // An interrupted run lacks its results for that reason alone.
        if outcome.status == INTERRUPTED {
            return;
        }
        print(&outcome.last_lines(columns()));
        if self.selection.smoke.is_some() {
            let spared_count = results.case_count.saturating_sub(results.runs.len());
            let replaced_count = self.replaced_count(&results.runs);
            let line = left_out_by_smoke(self.selection, self.corpus, spared_count, replaced_count);
            print(&line);
        }
    }
}

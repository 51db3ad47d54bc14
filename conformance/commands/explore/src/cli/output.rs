//! Prints the report of a run without a baseline, and writes the files that its options name.
//!
//! The report has two parts. [`ExploreCommand::report`] says what has run, and comes before shrinking, which may take
//! minutes. [`ExploreCommand::conclude`] comes afterwards, with the failures and the verdict.
//!
//! `Session::gate_files` collects what CI needs: the JUnit report, the updated file of `--expectations`, and the last
//! lines of the output. It writes the files only when the command ends. It is not the filter of `Expectations::gate`,
//! which says which differences fail the run.

use std::sync::atomic::Ordering;

use lookback_command::{CommandError, EXIT_ERROR, columns, print};
use lookback_gate::outcome::FAILED;
use lookback_gate::release::update_line;
use lookback_setup::aws::{Location, MODEL_IS_SUSPECT};

use super::saved::Failures;
use super::{ExploreCommand, page};
use crate::judge::exploration::Exploration;
use crate::report::corpus;
use crate::save::{Saver, clauses};

impl ExploreCommand<'_> {
    /// Prints what has run, and writes the files. With `--update-expectations`, this also reclassifies the differences
    /// in `run`, which are then expected. `location` is set on AWS.
    pub(super) fn report(&mut self, run: &mut Exploration, location: Option<&Location>) -> Result<(), CommandError> {
        let args = self.args;
        run.has_outdated_expectations = self.has_outdated_expectations();
        // An incomplete run would drop the expected failures that it has not reached.
        let is_complete = !run.items.interrupted && !run.has_lost_target();
        if args.update_expectations && is_complete {
            self.update_expectations(run)?;
        }

        // This table counts the right and wrong results of each path, that is, of each kind of backup, restore and
        // export.
        let table = (self.table_of_paths)(&run.recovery);
        let opening = if args.verbose { run.detailed_opening(&self.known) } else { run.brief_opening() };
        print(&(table + &opening));
        self.publish(run, location)?;
        if self.should_update_corpus(run) {
            corpus::update(&self.corpus_source, &mut self.known, &run.items, &args.target_version)?;
        }
        Ok(())
    }

    /// Writes the JSON, and prepares the JUnit report and the last lines. A later call replaces what an earlier one has
    /// published.
    pub(super) fn publish(&mut self, run: &Exploration, location: Option<&Location>) -> Result<(), CommandError> {
        // From now on, a later error must not replace these results with an empty report.
        self.has_report.store(true, Ordering::Relaxed);
        self.pass_results_to_gate_files(run);
        if let Some(path) = &self.args.json {
            lookback_command::write_report(path, &Location::add_to_json(location, run.json()))?;
        }
        Ok(())
    }

    /// Gives `gate_files` what it needs for the JUnit report and for the last lines of the output.
    fn pass_results_to_gate_files(&mut self, run: &Exploration) {
        // The unseen failures are those that the expectations list, and that did not occur in this run.
        self.gate_files.set_unseen(self.expectations.unseen(run));
        run.add_to(&mut self.gate_files);
        let has_ended_early = run.exit_status() == EXIT_ERROR || run.items.interrupted;
        let is_comparison = run.against_baseline.is_some() || run.against_service.is_some();
        if !is_comparison && !has_ended_early {
            self.gate_files.set_last_lines(self.last_lines(run));
        }
    }

    fn last_lines(&self, run: &Exploration) -> String {
        let update = update_line(&self.args.command_to_update(run.items.seed));
        if run.has_unlisted_causes() {
            // The first of them may have ended the search, so whatever else is missing is no news.
            return run.incidents.text(columns()) + &update;
        }
        let lines = run.evidence().last_lines(columns());
        let repaired = &run.recovery.needlessly_avoided;
        if repaired.is_empty() {
            return lines;
        }
        format!(
            "{lines}repaired    {}; random programs avoid that until the expectations are updated\n{update}",
            repaired.join(", ")
        )
    }

    /// Whether the run is compared with a file that another release has written.
    pub(super) fn has_outdated_expectations(&self) -> bool {
        self.expectations.is_outdated() && !self.args.update_expectations
    }

    /// Whether `--update` writes the counts of this run into the target's file of known differences.
    fn should_update_corpus(&self, run: &Exploration) -> bool {
        if !self.args.update || run.items.programs == 0 {
            return false;
        }
        // The counts of an interrupted run are written only if the user asks for that, by passing its JSON to
        // `--report`.
        !run.items.interrupted || self.args.report.is_some()
    }

    /// Passes the updated expectations to `gate_files`, which writes them later, and reclassifies the run's differences
    /// against them.
    fn update_expectations(&mut self, run: &mut Exploration) -> Result<(), CommandError> {
        let updated = self.expectations.updated(run);
        self.gate_files.set_update(updated.text(), updated.cause_count());
        let (_, matchers) = corpus::load(&self.corpus_source, self.args.target.as_deref())?;
        run.classify(&matchers.with_gate(self.args.gate(&updated)));
        Ok(())
    }

    /// Prints the failures, the verdict, and the notes below it, and writes the page of `--html`.
    pub(super) fn conclude(
        &self,
        run: &Exploration,
        failures: Failures,
        saver: Option<&Saver<'_>>,
        location: Option<&Location>,
    ) -> Result<(), CommandError> {
        let corpus = clauses(&self.corpus_source)?;
        let told = failures.tell(self.args, &corpus, saver, &run.items.command);
        let mut text = told.text(self.args.verbose);
        text += &run.closing();
        if let Some(location) = location {
            if run.exit_status() == FAILED {
                text += &format!(
                    "{MODEL_IS_SUSPECT}\nThe check command of a saved case writes a recording; please send us that with the case.\n"
                );
            }
            text += &format!("ran in {location}\n");
        }
        print(&text);
        if let Some(path) = &self.args.html {
            let paths = (self.table_of_paths)(&run.recovery);
            lookback_command::write_report(path, &page::render(run, &paths, &told))?;
        }
        Ok(())
    }
}

//! The last stage of `Saver`: writes the result of shrinking a finding, and reports it as a [`SaveEvent`].
//!
//! A *regression* is a case that passes on the reference model and fails on the service, and that has *evidence*: a
//! documented rule of DynamoDB (a *clause*) or a recorded AWS response shows the service to be wrong. It goes into the
//! folder that later runs replay. Any other case is *unconfirmed*, and goes into a subfolder that they do not replay.
//!
//! A *draft* is the case that the search saved when it found the failure, before any shrinking. [`Drafts`] knows which
//! causes have a case.

use std::path::Path;

use lookback_case_format::corpus::Corpus;
use lookback_command::CommandError;
use lookback_reproduce::files::write_new;
use lookback_reproduce::{NotReproduced, Reproduction, TrackedFailure};
use lookback_stored_files::expectations::FailingCauses;

use super::selection::UnshrunkFinding;
use super::shrinking::Shrinking;
use crate::judge::exploration::Exploration;
use crate::save::drafts::Stored;
use crate::save::{Drafts, FailingProgram, SaveEvent, SaveOptions, SaveOutcome, internal_error};
use crate::shrink::{ShrunkItemProgram, case_file};

pub(super) struct CaseWriter<'w> {
    pub run: &'w Exploration,
    pub options: &'w SaveOptions,
    pub drafts: &'w Drafts,
    pub corpus: &'w Corpus,
    /// Says which failures fail the run.
    pub gate: &'w FailingCauses,
    /// Receives what became of each finding.
    pub observe: &'w dyn Fn(SaveEvent<'_>),
}

impl CaseWriter<'_> {
    /// Writes the files for one finding, the `candidate`, according to how its shrinking has ended.
    pub fn write(&self, candidate: UnshrunkFinding<'_>, result: Shrinking) -> Result<(), CommandError> {
        let cause = &candidate.cause();
        let has_evidence = candidate.has_evidence();
        // Forget the draft of this cause, because the result takes its place. This deletes no file.
        self.drafts.entries().remove(cause);
        match result {
            Shrinking::Done { entry, shrunk } if has_evidence => self.write_regression(cause, *entry, &shrunk),
            Shrinking::Done { entry, shrunk } => self.write_unconfirmed(cause, *entry, &shrunk),
            Shrinking::Failed { why: NotReproduced::Internal(why), .. } => {
                Err(internal_error(&why, self.run.items.seed))
            }
            Shrinking::Failed { entry, why, shows_defect } => {
                if has_evidence && shows_defect {
                    self.write_unshrunk_regression(cause, *entry, &why)
                } else {
                    self.write_unshrunk_unconfirmed(cause, *entry, &why)
                }
            }
            // No case can assert this difference of an item program.
            Shrinking::Observed(shrunk) => self.write_observed(cause, &shrunk),
        }
    }

    fn report(&self, cause: &str, case: Option<&Path>, outcome: SaveOutcome<'_>) {
        (self.observe)(SaveEvent { cause, case, outcome });
    }

    /// Saves a shrunk regression, and any different defects that the shrinker found along the way.
    fn write_regression(&self, cause: &str, entry: FailingProgram, shrunk: &Reproduction) -> Result<(), CommandError> {
        let mut others = Vec::new();
        for other_defect in &shrunk.others {
            let other = entry.of_other(other_defect, &self.drafts.command);
            // The search has not given this defect a cause, so its title serves as one.
            if self.gate.fails(other.found.tier, &other.title) {
                others.push(other);
            }
        }
        let stored = self.drafts.store(entry, shrunk, self.corpus)?;
        self.report(cause, Some(stored.case()), stored.outcome(shrunk));
        for other in others {
            self.write_other(other)?;
        }
        Ok(())
    }

    /// Saves a different defect that the shrinker found, unless the run has already reported it or a saved case covers
    /// it.
    fn write_other(&self, mut other: FailingProgram) -> Result<(), CommandError> {
        if self.is_reported(&other.failure) || self.drafts.has_case_for(&other.title) {
            return Ok(());
        }
        let cause = other.title.clone();
        let path = other.write_case(&self.drafts.folder)?;
        self.drafts.note(other);
        self.report(&cause, Some(&path), SaveOutcome::Other);
        Ok(())
    }

    /// Whether the run's recovery programs have already found what seems to be the same defect as `failure`.
    fn is_reported(&self, failure: &TrackedFailure) -> bool {
        // Only an error response is distinctive enough to be matched against the findings of other programs.
        if !failure.finding().got.is_error() {
            return false;
        }
        let findings = self.run.recovery.findings.iter();
        let mut reported = findings.filter_map(|it| it.failure.as_deref());
        reported.any(|it| it.is_like(failure))
    }

    /// Saves a shrunk difference from the model that no clause or record supports.
    fn write_unconfirmed(
        &self,
        cause: &str,
        mut entry: FailingProgram,
        shrunk: &Reproduction,
    ) -> Result<(), CommandError> {
        let folder = self.drafts.folder.unconfirmed();
        let paths = entry.write(shrunk, &folder, self.corpus, &self.drafts.command)?;
        let stored = Stored::Own(paths);
        self.report(cause, Some(stored.case()), stored.outcome(shrunk));
        Ok(())
    }

    /// Saves the whole case of a regression that could not be shrunk. If an earlier run has already saved it, that file
    /// stays as it is.
    fn write_unshrunk_regression(
        &self,
        cause: &str,
        mut entry: FailingProgram,
        why: &NotReproduced,
    ) -> Result<(), CommandError> {
        let path = match entry.path() {
            Some(path) if entry.is_from_earlier_run => path.to_owned(),
            _ => entry.write_case(&self.drafts.folder)?,
        };
        self.report_not_shrunk(cause, &path, why);
        self.drafts.note(entry);
        Ok(())
    }

    /// Moves a case that could not be shrunk to the folder of unconfirmed cases, because it has no evidence or the
    /// model fails it too.
    fn write_unshrunk_unconfirmed(
        &self,
        cause: &str,
        mut entry: FailingProgram,
        why: &NotReproduced,
    ) -> Result<(), CommandError> {
        entry.remove_files()?;
        let path = entry.write_case(&self.drafts.folder.unconfirmed())?;
        self.report_not_shrunk(cause, &path, why);
        Ok(())
    }

    fn report_not_shrunk(&self, cause: &str, path: &Path, why: &NotReproduced) {
        let why = &why.to_string();
        self.report(cause, Some(path), SaveOutcome::NotShrunk { why });
    }

    /// Saves an item program as a case that only records the responses.
    fn write_observed(&self, cause: &str, shrunk: &ShrunkItemProgram) -> Result<(), CommandError> {
        let service = self.options.target.as_deref().unwrap_or("The service");
        let text = case_file::text(shrunk, service, &self.drafts.command);
        let file_name = case_file::name(self.options.target(), shrunk) + ".json";
        let folder = self.drafts.folder.unconfirmed();
        let path = write_new(&folder.path.join(file_name), &text)?;
        self.report(cause, Some(&path), SaveOutcome::Observed);
        Ok(())
    }
}

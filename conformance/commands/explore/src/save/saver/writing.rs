//! The last stage of `Saver`: writes the result of shrinking a finding, and reports it as an [`Event`].
//!
//! A *regression* is a case that passes on the reference model and fails on the service, against a clause or a recorded AWS response.
//! It goes into the folder that later runs replay. Any other case goes into the subfolder for unconfirmed cases.

use lookback_cases::corpus::Corpus;
use lookback_command::CommandError;
use lookback_reproduce::files::write_new;
use lookback_reproduce::{NotReproduced, Reproduction};

use super::selection::Candidate;
use super::shrinking::Shrinking;
use crate::judge::exploration::Exploration;
use crate::save::drafts::Stored;
use crate::save::{Drafts, Entry, Event, Options, internal_error};
use crate::settings::Gate;
use crate::shrink::{Shrunk, case_file};

pub(super) struct Writer<'w> {
    pub run: &'w Exploration,
    pub options: &'w Options,
    pub drafts: &'w Drafts,
    pub corpus: &'w Corpus,
    pub gate: &'w Gate,
    pub observe: &'w dyn Fn(Event<'_>),
}

impl Writer<'_> {
    pub fn write(
        &self,
        candidate: Candidate<'_>,
        result: Shrinking<'_>,
    ) -> Result<(), CommandError> {
        let cause = &candidate.cause();
        let has_evidence = candidate.has_evidence();
        // The result replaces the draft.
        self.drafts.entries().remove(cause);
        match result {
            Shrinking::Done { entry, shrunk } if has_evidence => {
                self.write_regression(cause, *entry, &shrunk)
            }
            Shrinking::Done { entry, shrunk } => self.write_unconfirmed(cause, *entry, &shrunk),
            Shrinking::Failed {
                why: NotReproduced::Internal(why),
                ..
            } => Err(internal_error(&why, self.run.items.seed)),
            Shrinking::Failed {
                entry,
                why,
                still_fails,
            } => self.write_unshrunk(cause, *entry, &why, has_evidence && still_fails),
            Shrinking::Observed(shrunk) => self.write_observed(cause, &shrunk),
            Shrinking::Vanished(report) => {
                let (program, _) = report.first();
                (self.observe)(Event::NotReproduced {
                    cause: &report.cause,
                    program,
                });
                Ok(())
            }
        }
    }

    /// Saves a shrunk regression, and any different defects that the shrinker found along the way.
    fn write_regression(
        &self,
        cause: &str,
        entry: Entry,
        shrunk: &Reproduction,
    ) -> Result<(), CommandError> {
        let others: Vec<Entry> = shrunk
            .others
            .iter()
            .map(|other| entry.of_other(other, self.corpus, &self.drafts.command))
            .filter(|other| self.gate.fails(other.found.tier, &other.title))
            .collect();
        let stored = self.drafts.store(entry, shrunk, self.corpus)?;
        (self.observe)(Event::of_stored(cause, &stored, shrunk, true));
        for other in others {
            self.write_other(other)?;
        }
        Ok(())
    }

    /// Saves a different defect that the shrinker found, unless the run has already reported it or a saved case covers it.
    fn write_other(&self, mut other: Entry) -> Result<(), CommandError> {
        let findings = &self.run.recovery.findings;
        let mut reported = findings.iter().filter_map(|it| it.failure.as_deref());
        // Only error responses are matched against the findings of other programs. Other failures are not distinctive enough.
        let is_reported =
            other.failure.0.got.is_error() && reported.any(|it| it.is_like(&other.failure));
        if is_reported || self.drafts.has_case_for(&other.title) {
            return Ok(());
        }
        let cause = other.title.clone();
        let path = other.write_case(&self.drafts.folder)?;
        self.drafts.note(other);
        (self.observe)(Event::Other {
            cause: &cause,
            path: &path,
        });
        Ok(())
    }

    /// Saves a shrunk difference from the model that no clause or record supports.
    fn write_unconfirmed(
        &self,
        cause: &str,
        mut entry: Entry,
        shrunk: &Reproduction,
    ) -> Result<(), CommandError> {
        let folder = self.drafts.folder.unconfirmed();
        let paths = entry.write(shrunk, &folder, self.corpus, &self.drafts.command)?;
        (self.observe)(Event::of_stored(cause, &Stored::Own(paths), shrunk, false));
        Ok(())
    }

    /// Saves the whole case of a finding that could not be shrunk.
    fn write_unshrunk(
        &self,
        cause: &str,
        mut entry: Entry,
        why: &NotReproduced,
        is_regression: bool,
    ) -> Result<(), CommandError> {
        let path = match entry.path() {
            _ if !is_regression => {
                entry.remove_files()?;
                entry.write_case(&self.drafts.folder.unconfirmed())?
            }
            Some(path) if entry.is_replayed => path.to_owned(),
            _ => entry.write_case(&self.drafts.folder)?,
        };
        (self.observe)(Event::NotShrunk {
            cause,
            path: &path,
            why: &why.to_string(),
        });
        if is_regression {
            self.drafts.note(entry);
        }
        Ok(())
    }

    /// Saves an item program as a case that only records the responses.
    fn write_observed(&self, cause: &str, shrunk: &Shrunk) -> Result<(), CommandError> {
        let service = self.options.target.as_deref().unwrap_or("The service");
        let text = case_file::text(shrunk, service, &self.drafts.command);
        let file_name = case_file::name(self.options.target(), shrunk) + ".json";
        let path = write_new(
            &self.drafts.folder.unconfirmed().path.join(file_name),
            &text,
        )?;
        (self.observe)(Event::Saved {
            cause,
            path: &path,
            steps: shrunk.program.steps.len(),
            test: None,
            is_regression: false,
        });
        Ok(())
    }
}

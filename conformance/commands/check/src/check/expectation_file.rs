//! Locates, reads and updates the expectation file of a run, which lists the cases that the target is known not to
//! pass. It is a user's file, or one of `corpus/targets`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use lookback_case_format::case::Case;
use lookback_case_format::corpus::{Corpus, Source};
use lookback_command::{CommandError, ensure_updatable, update};
use lookback_gate::files;
use lookback_runner::run::CaseResult;
use lookback_stored_files::expectations::Expectations;

use crate::report::{Report, promises};

/// How much of the list of cases that do not exist a warning shows, in characters.
const UNKNOWN_CHARS_MAX: usize = 200;
const GIVE_FILE: &str = "give a file by --expectations FILE";

/// The expectations of a run, and where they are stored.
#[derive(Debug, Default)]
pub struct ExpectationFile {
    /// The verdicts that the target is known to get instead of a pass; `None` if the run has no such file.
    known: Option<Expectations>,
    display_path: String,
    /// Set if the file is to be updated.
    destination: Option<PathBuf>,
    /// How this run reaches the service, if the update is to record that.
    measured_with: Option<String>,
    /// Whether the run generates all generated programs, so that an update keeps nothing of earlier ones.
    replaces_generated: bool,
}

impl ExpectationFile {
    /// Reads `file`, or else the corpus's file for `target`. With `for_update` the file may be missing, but must be
    /// writable.
    ///
    /// # Errors
    /// The file is missing or invalid, or could not be written at the end of the run.
    pub fn open(
        source: &Source,
        file: Option<&Path>,
        target: Option<&str>,
        for_update: bool,
    ) -> Result<Self, CommandError> {
        let (path, display_path, mut known) = match (file, target) {
            (Some(path), _) => (Some(path.to_owned()), path.display().to_string(), Expectations::read(path)?),
            (None, Some(name)) => {
                let relative = Expectations::path(name);
                let path = match source {
                    Source::Folder(root) => Some(root.join(&relative)),
                    Source::BuiltIn => None,
                };
                let known = Expectations::load(source, name)?;
                (path, source.display(&relative), known)
            }
            (None, None) if for_update => {
                return Err(CommandError(format!("--update-expectations has nothing to write to; {GIVE_FILE}")));
            }
            (None, None) => return Ok(Self::default()),
        };
        if for_update {
            let Some(path) = &path else {
                return Err(CommandError(format!("{display_path} is built in and cannot be rewritten; {GIVE_FILE}")));
            };
            ensure_updatable(path)?;
            known.get_or_insert_with(|| Expectations::empty(path, target));
        }
        if known.is_none() && file.is_some() {
            return Err(CommandError(files::missing(&display_path)));
        }
        if known.is_none() {
            let names = Expectations::names(source)?.join(", ");
            return Err(CommandError(format!(
                "there is no {display_path} (known emulators: {names}); for your own service, {GIVE_FILE}"
            )));
        }
        Ok(Self {
            known,
            display_path,
            destination: path.filter(|_| for_update),
            measured_with: None,
            replaces_generated: false,
        })
    }

    /// Records how the service is reached, for the next update.
    pub fn set_measured_with(&mut self, option: &str) {
        if let (Some(_), Some(known)) = (&self.destination, &mut self.known) {
            option.clone_into(&mut known.measured_with);
            self.measured_with = Some(option.to_owned());
        }
    }

    /// Lets the next update forget what the file lists of generated programs.
    pub fn replace_generated(&mut self) {
        self.replaces_generated = true;
    }

    pub fn expectations(&self) -> Option<&Expectations> {
        self.known.as_ref()
    }

    /// Records the results if the file was opened for update, and returns a line for the user. `versions` are the
    /// target's software versions, and `prefix` starts the names of this run's resources.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn record(
        &mut self,
        versions: &[String],
        runs: &[CaseResult],
        cases: &[Case],
        ids: &BTreeSet<&str>,
        prefix: &str,
    ) -> Result<String, CommandError> {
        let (Some(destination), Some(known)) = (&self.destination, &mut self.known) else {
            return Ok(String::new());
        };
        let mut gone = String::new();
        let today = Timestamp::now().strftime("%Y-%m-%d").to_string();
        update(destination, || {
            if let Some(mut current) = Expectations::read(destination)? {
                if let Some(option) = &self.measured_with {
                    current.measured_with.clone_from(option);
                }
                *known = current;
            }
            gone = known.unknown_among(ids).join(", ");
            if self.replaces_generated {
                known.forget_generated();
            }
            known.record(runs, cases, ids, prefix, &today);
            if !versions.is_empty() {
                known.versions = versions.to_vec();
            }
            Ok(known.text())
        })?;
        if !gone.is_empty() {
            gone = format!("taken out, because their cases do not exist: {gone}\n");
        }
        let updated = files::updated(&self.display_path, known.expectations.len(), "case");
        Ok(format!("{gone}{updated} not to pass\n"))
    }

    /// Records the answer for each promise, if the report has such answers and the file was opened for update.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn record_rows(&mut self, report: &Report) -> Result<(), CommandError> {
        let rows = promises::expected_rows(report);
        let (Some(destination), Some(known), false) = (&self.destination, &mut self.known, rows.is_empty()) else {
            return Ok(());
        };
        update(destination, || {
            if let Some(current) = Expectations::read(destination)? {
                *known = current;
            }
            known.promises.extend(rows.clone());
            Ok(known.text())
        })
    }

    /// Adds to each promise's row in the report the answer that the file expects.
    pub fn compare_rows(&self, report: &mut Report, corpus: &Corpus) {
        if let Some(known) = &self.known {
            promises::compare_with_expectations(report, corpus, known);
        }
    }

    /// Warns of listed cases that do not exist, and of listed failures whose differences the file does not record.
    pub(crate) fn warn_of_gaps(&self, ids: &BTreeSet<&str>, runs: &[CaseResult]) {
        let (Some(known), file) = (&self.known, &self.display_path) else {
            return;
        };
        let unknown = known.unknown_among(ids).join(", ");
        if !unknown.is_empty() {
            lookback_command::warn(&format!(
                "{file} expects a verdict of cases that do not exist: {}; --update-expectations takes them out",
                lookback_case_format::pattern::difference::shortened(&unknown, UNKNOWN_CHARS_MAX)
            ));
        }
        let failed = runs.iter().filter(|run| run.failure.is_some());
        let without_differences =
            failed.filter(|run| !known.differences.contains_key(&run.id) && known.expects(&run.id, run.verdict, None));
        if let count @ 1.. = without_differences.count() {
            lookback_command::warn(&format!(
                "{file} does not say what fails in {count} of its cases, so a new loss of data there is accepted; --update-expectations records it"
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open_file(path: &Path, for_update: bool) -> Result<ExpectationFile, CommandError> {
        ExpectationFile::open(&Source::BuiltIn, Some(path), None, for_update)
    }

    #[test]
    fn an_unwritable_file_is_reported_before_the_run() {
        let folder = tempfile::tempdir().unwrap();
        let blocked = folder.path().join("file");
        std::fs::write(&blocked, "").unwrap();
        let error = open_file(&blocked.join("inside.json"), true).unwrap_err();
        assert!(error.to_string().contains("cannot write"), "{error}");
    }

    #[test]
    fn checking_for_writability_creates_no_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("new/lookback.json");
        let file = open_file(&path, true).unwrap();
        assert_eq!(file.known.unwrap().target, "lookback");
        assert!(!path.exists());
        let error = open_file(&path, false).unwrap_err();
        assert!(error.to_string().contains("--update-expectations makes one"), "{error}");
    }

    #[test]
    fn an_update_names_the_entries_that_it_takes_out() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lookback.json");
        let text = r#"{"target": "t", "expectations": {"gone/x": {"verdict": "fail"}}}"#;
        std::fs::write(&path, text).unwrap();
        let mut file = open_file(&path, true).unwrap();
        let message = file.record(&[], &[], &[], &BTreeSet::new(), "lb-r").unwrap();
        assert!(message.contains("do not exist: gone/x\n"), "{message}");
    }

    #[test]
    fn built_in_expectations_cannot_be_updated() {
        let error = ExpectationFile::open(&Source::BuiltIn, None, Some("moto"), true).unwrap_err();
        assert!(error.to_string().contains("--expectations FILE"), "{error}");
    }
}

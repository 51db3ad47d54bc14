//! Tracks the saved cases of a folder, so that each defect is saved once.
//!
//! Failures are grouped by their *cause*, a text such as `point in time: missing items`. The search saves a *draft*, a
//! case that is not shrunk yet, as soon as it finds a new cause, so that an interrupted or killed run loses none.
//! `Saver` later shrinks the draft, and [`Drafts::store`] replaces it in one of the ways that [`Stored`] lists. If
//! several causes shrink to the same calls, one case covers them all, and is identified by the first of them.
//!
//! The *test* of a case is its pytest file. An [`FailingProgram`] is a case in memory, and `entry.found` is the
//! metadata that its file keeps in the field `found`: the causes, whether the case is shrunk, and checksums.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard};

use lookback_case_format::case::Case;
use lookback_case_format::case::found::Found;
use lookback_case_format::corpus::Corpus;
use lookback_command::CommandError;
use lookback_findings::finding::Findings;
use lookback_reproduce::files::Folder;
use lookback_reproduce::{LikelyDefect, Reproduction, TrackedFailure};

use super::case_file::{SavedFile, files_in, is_as_saved};
use super::entry::{FailingProgram, Paths};
use crate::run::lock;

/// How a shrunk finding was saved.
pub(crate) enum Stored {
    /// In a case file of its own, usually with a test.
    Own(Paths),
    /// In a case file without a test. Its *lookalike*, another case that seems to show the same defect, already has
    /// one.
    Lookalike { case: PathBuf, lookalike: PathBuf },
    /// As a further cause of an existing case that makes the same calls, or shows the same defect.
    Merged { case: PathBuf },
}

/// The cases in a folder that fail on the service. A cause that has a case gets no second one.
#[derive(Debug)]
pub struct Drafts {
    pub(crate) folder: Folder,
    /// The name of the service under test; see [`super::SaveOptions::target`].
    pub(crate) target: String,
    /// The command that the files name as their origin.
    pub(crate) command: String,
    /// The entries, keyed by their first cause.
    entries: Mutex<BTreeMap<String, FailingProgram>>,
}

impl Drafts {
    pub fn new(folder: PathBuf, target: Option<&str>, command: String) -> Self {
        Self::in_folder(Folder::of_tests(folder), target, command)
    }

    pub(crate) fn in_folder(folder: Folder, target: Option<&str>, command: String) -> Self {
        Self { folder, target: target.unwrap_or(super::DEFAULT_TARGET).to_owned(), command, entries: Mutex::default() }
    }

    pub(crate) fn entries(&self) -> MutexGuard<'_, BTreeMap<String, FailingProgram>> {
        lock(&self.entries)
    }

    /// A copy of the entry with this first cause.
    pub(crate) fn entry(&self, first_cause: &str) -> Option<FailingProgram> {
        self.entries().get(first_cause).cloned()
    }

    /// The first cause of each case that is worth shrinking further: it is not shrunk, and has no lookalike with a
    /// test.
    pub(crate) fn unshrunk(&self) -> Vec<String> {
        let entries = self.entries();
        entries
            .iter()
            .filter(|(_, entry)| !entry.found.shrunk && tested_lookalike(&entries, entry).is_none())
            .map(|(first_cause, _)| first_cause.clone())
            .collect()
    }

    /// How many cases are worth shrinking further.
    pub fn count(&self) -> usize {
        self.unshrunk().len()
    }

    /// The first cause of the case that covers `cause`. Several causes may have shrunk to one case.
    pub(crate) fn first_cause_of(&self, cause: &str) -> Option<String> {
        for (first_cause, entry) in self.entries().iter() {
            if entry.found.causes.iter().any(|it| it == cause) {
                return Some(first_cause.clone());
            }
        }
        None
    }

    pub(crate) fn has_case_for(&self, cause: &str) -> bool {
        self.first_cause_of(cause).is_some()
    }

    /// Adds an entry, or replaces the one with the same first cause. Writes no file.
    pub(crate) fn note(&self, entry: FailingProgram) {
        if let Some(first_cause) = entry.found.causes.first().cloned() {
            self.entries().insert(first_cause, entry);
        }
    }

    /// Saves a case that has just failed on the service and passed on the model. If it cannot be written, the search
    /// goes on.
    pub(crate) fn add(&self, mut entry: FailingProgram) {
        match entry.write_case(&self.folder) {
            Ok(_) => self.note(entry),
            Err(error) => lookback_command::warn(&error.to_string()),
        }
    }

    /// Saves `shrunk` in place of `entry`, the draft from which it was shrunk.
    pub(crate) fn store(
        &self,
        mut entry: FailingProgram,
        shrunk: &Reproduction,
        corpus: &Corpus,
    ) -> Result<Stored, CommandError> {
        if let Some(existing) = self.file_with_calls_of(shrunk) {
            return self.merge(entry, existing, shrunk, corpus);
        }
        entry.defect = shrunk.defect();
        let lookalike = tested_lookalike(&self.entries(), &entry);
        let stored = match lookalike {
            Some(lookalike) if !entry.is_from_earlier_run => {
                return self.merge(entry, lookalike, shrunk, corpus);
            }
            // The user may have committed this case, so it stays.
            Some(SavedFile { path: lookalike, .. }) => {
                entry.replace_case(shrunk, &self.command);
                entry.remove_test()?;
                // Mark the case as a draft although it is shrunk. If the lookalike is fixed and this case still fails,
                // a later run then takes it up again and writes its test.
                entry.found.shrunk = false;
                let case = entry.write_case(&self.folder)?;
                Stored::Lookalike { case, lookalike }
            }
            None => Stored::Own(entry.write(shrunk, &self.folder, corpus, &self.command)?),
        };
        self.note(entry);
        Ok(stored)
    }

    /// A saved, shrunk case that makes the same calls as `shrunk`.
    fn file_with_calls_of(&self, shrunk: &Reproduction) -> Option<SavedFile> {
        for entry in self.entries().values() {
            if let Some(file) = &entry.file
                && file.has_calls_of(shrunk)
            {
                return Some(file.clone());
            }
        }
        // Another run may have saved the same calls since this one has read the folder.
        files_in(&self.folder.path, "json")
            .into_iter()
            .filter_map(SavedFile::read)
            .find(|file| file.has_calls_of(shrunk))
    }

    /// Adds the causes of `entry` to the `existing` case, and removes the files of `entry`.
    fn merge(
        &self,
        mut entry: FailingProgram,
        existing: SavedFile,
        shrunk: &Reproduction,
        corpus: &Corpus,
    ) -> Result<Stored, CommandError> {
        entry.remove_files()?;
        let known = self.entries().values().find(|it| it.path() == Some(&existing.path)).cloned();
        let Some(mut known) = known else {
            return self.adopt(entry, existing, shrunk, corpus);
        };
        known.found.causes.append(&mut entry.found.causes);
        // Only a file that this run has written, and that nobody has changed since, is rewritten. Otherwise the further
        // causes are only kept in memory.
        if !known.is_from_earlier_run && existing.is_untouched() {
            known.write_case(&self.folder)?;
        }
        self.note(known);
        Ok(Stored::Merged { case: existing.path })
    }

    /// Makes `existing`, a case file that this run does not track yet, the file of `entry`, and writes its test.
    fn adopt(
        &self,
        mut entry: FailingProgram,
        existing: SavedFile,
        shrunk: &Reproduction,
        corpus: &Corpus,
    ) -> Result<Stored, CommandError> {
        entry.replace_case(shrunk, &self.command);
        // If the test cannot be written, the case is still registered before the error is returned.
        let test =
            if shrunk.deserves_test() { entry.write_test(shrunk, &self.folder, corpus).map(Some) } else { Ok(None) };
        let case = existing.path.clone();
        entry.file = Some(existing);
        // The file is from another run, so it is treated like a replayed one, and not rewritten.
        entry.is_from_earlier_run = true;
        self.note(entry);
        Ok(Stored::Own(Paths { case, test: test? }))
    }

    /// Registers a case from the folder that this run has rerun, and that still fails. If a user has written or edited
    /// it, it is marked as shrunk: only drafts are shrunk and replaced, so it is never overwritten.
    pub(crate) fn add_replayed(&self, case: &Case, findings: &Findings, failure: TrackedFailure) {
        // The id of a replayed case is its path.
        let path = PathBuf::from(&case.id);
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let mut found = case.found().unwrap_or_else(|| Found::new(case.title.clone(), findings.tier()));
        if !is_as_saved(case) {
            found.shrunk = true;
        }
        self.note(FailingProgram {
            defect: LikelyDefect::of_case(case, &failure),
            file: Some(SavedFile { path, content: case.source().into_owned() }),
            is_from_earlier_run: true,
            ..FailingProgram::of_case(name, case, failure, found)
        });
    }
}

/// The file of another case that has a test for the defect of `entry`.
fn tested_lookalike(entries: &BTreeMap<String, FailingProgram>, entry: &FailingProgram) -> Option<SavedFile> {
    let defect = entry.defect.as_ref()?;
    for other in entries.values() {
        let is_lookalike = other.path() != entry.path() && other.defect.as_ref() == Some(defect);
        // The test of a draft from an earlier run does not count, because it is about to be replaced.
        let is_earlier_draft = other.is_from_earlier_run && !other.found.shrunk;
        if is_lookalike && other.has_test() && !is_earlier_draft {
            return other.file.clone();
        }
    }
    None
}

//! Saves each cause as soon as it is found, so that a run which is interrupted or killed loses none.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use lookback_cases::case::Case;
use lookback_cases::case::found::Found;
use lookback_cases::corpus::Corpus;
use lookback_cases::finding::Findings;
use lookback_command::{CommandError, print_diagnostic};
use lookback_reproduce::files::Folder;
use lookback_reproduce::{Defect, Failure, Reproduction};

use super::entry::{CaseFile, Entry, files_in};

/// Where a shrunk finding has gone.
pub(crate) enum Stored {
    /// Its case, and its test if it deserves one.
    Own(PathBuf, Option<PathBuf>),
    /// Its case, and the case of the same defect that has the test.
    Twin(PathBuf, PathBuf),
    /// Another case with the same calls.
    Merged(PathBuf),
}

/// The cases in a folder that fail on the service, by their first causes. A cause that has one gets no second.
#[derive(Debug)]
pub struct Drafts {
    pub(crate) folder: Folder,
    /// See [`super::Options::target`].
    pub(crate) target: String,
    /// What its files say has found them.
    pub(crate) command: String,
    entries: Mutex<BTreeMap<String, Entry>>,
}

impl Drafts {
    pub fn new(folder: PathBuf, target: Option<&str>, command: String) -> Self {
        Self::in_folder(Folder::of_tests(folder), target, command)
    }

    pub(crate) fn in_folder(folder: Folder, target: Option<&str>, command: String) -> Self {
        Self {
            folder,
            target: target.unwrap_or(super::DEFAULT_TARGET).to_owned(),
            command,
            entries: Mutex::default(),
        }
    }

    pub(crate) fn entries(&self) -> MutexGuard<'_, BTreeMap<String, Entry>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The first causes of the cases that are worth shrinking further.
    pub(crate) fn unshrunk(&self) -> Vec<String> {
        let entries = self.entries();
        let open = entries
            .iter()
            .filter(|(_, it)| !it.found.shrunk && twin(&entries, it).is_none());
        open.map(|it| it.0.clone()).collect()
    }

    /// How many cases are worth shrinking further.
    pub fn count(&self) -> usize {
        self.unshrunk().len()
    }

    /// The first cause of the case that stands for this one.
    pub(crate) fn name_of(&self, cause: &str) -> Option<String> {
        self.entries()
            .iter()
            .find(|(_, it)| it.found.causes.iter().any(|it| it == cause))
            .map(|it| it.0.clone())
    }

    pub(crate) fn note(&self, entry: Entry) {
        self.entries()
            .extend(entry.found.causes.first().cloned().map(|it| (it, entry)));
    }

    /// Saves a case that has just failed on the service and passed on the model. The search goes on if that fails.
    pub(crate) fn add(&self, entry: Option<Entry>) {
        let Some(mut entry) = entry else { return };
        match entry.write_case(&self.folder) {
            Ok(_) => self.note(entry),
            Err(error) => print_diagnostic(&format!("warning: {error}")),
        }
    }

    /// Saves what a regression has shrunk to, in place of its draft.
    pub(crate) fn store(
        &self,
        mut entry: Entry,
        shrunk: &Reproduction,
        corpus: &Corpus,
    ) -> Result<Stored, CommandError> {
        // Another run may have saved the same calls since this one has read the folder.
        let files = files_in(&self.folder.path, "json")
            .into_iter()
            .filter_map(CaseFile::read);
        let known = Vec::from_iter(self.entries().values().filter_map(|it| it.file.clone()));
        if let Some(same) = known
            .into_iter()
            .chain(files)
            .find(|it| it.has_calls_of(shrunk))
        {
            return self.merge(entry, same, shrunk, corpus);
        }
        entry.defect = shrunk.defect();
        let twin = twin(&self.entries(), &entry);
        let stored = match twin {
            Some(twin) => {
                entry.replace_case(shrunk, corpus, &self.command);
                entry.remove_test()?;
                // So a later run writes its test, if it still fails when the other passes.
                entry.found.shrunk = false;
                Stored::Twin(entry.write_case(&self.folder)?, twin)
            }
            None => {
                let (path, test) = entry.write(shrunk, &self.folder, corpus, &self.command)?;
                Stored::Own(path, test)
            }
        };
        self.note(entry);
        Ok(stored)
    }

    /// Lets the case in another file stand for a cause too.
    fn merge(
        &self,
        mut entry: Entry,
        same: CaseFile,
        shrunk: &Reproduction,
        corpus: &Corpus,
    ) -> Result<Stored, CommandError> {
        entry.remove_files()?;
        let known = self
            .entries()
            .values()
            .find(|it| it.path() == Some(&same.path))
            .cloned();
        let Some(mut known) = known else {
            // The user has not been shown this case yet.
            entry.replace_case(shrunk, corpus, &self.command);
            let test = shrunk
                .deserves_test()
                .then(|| entry.write_test(shrunk, &self.folder, corpus));
            let path = same.path.clone();
            (entry.file, entry.is_replayed) = (Some(same), true);
            self.note(entry);
            return Ok(Stored::Own(path, test.transpose()?));
        };
        known.found.causes.append(&mut entry.found.causes);
        if !known.is_replayed && same.is_untouched() {
            known.write_case(&self.folder)?;
        }
        self.note(known);
        Ok(Stored::Merged(same.path))
    }

    /// Takes note of a saved case that still fails. One that a user has written or edited counts as shrunk, and so stays as it is.
    pub(crate) fn add_replayed(&self, case: &Case, findings: &Findings, failure: Failure) {
        let (path, tier) = (PathBuf::from(&case.id), findings.tier());
        let mut found = case
            .found()
            .unwrap_or_else(|| Found::new(case.title.clone(), tier));
        found.shrunk |= !super::is_as_saved(case);
        let name = path
            .file_stem()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        self.note(Entry {
            name,
            defect: Defect::of_case(case, &failure),
            file: Some(CaseFile {
                path,
                content: case.source.clone(),
            }),
            case: case.clone(),
            failure,
            found,
            is_replayed: true,
        });
    }
}

/// The other case that has a test for the defect of `entry`.
fn twin(entries: &BTreeMap<String, Entry>, entry: &Entry) -> Option<PathBuf> {
    let has_test =
        |it: &&Entry| it.found.pytest_crc.is_some() && (it.found.shrunk || !it.is_replayed);
    let mut others = entries
        .values()
        .filter(has_test)
        .filter(|it| it.path() != entry.path());
    let twin = others.find(|it| it.defect.is_some() && it.defect == entry.defect)?;
    twin.path().map(Into::into)
}

//! Saves each cause as soon as it is found, so that a run which is interrupted or killed loses none.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use lookback_command::print_diagnostic;

use crate::recovery::Finding;
use crate::shrink::Shrunk;

/// The cases that this run has saved before they were shrunk.
#[derive(Debug)]
pub struct Drafts {
    folder: PathBuf,
    /// See [`super::Options::target`].
    target: String,
    /// The command that repeats the run.
    command: String,
    /// Their files, by their names.
    written: Mutex<BTreeMap<String, PathBuf>>,
}

impl Drafts {
    pub fn new(folder: PathBuf, target: Option<&str>, command: String) -> Self {
        Self {
            folder,
            target: target.unwrap_or(super::DEFAULT_TARGET).to_owned(),
            command,
            written: Mutex::default(),
        }
    }

    fn written(&self) -> MutexGuard<'_, BTreeMap<String, PathBuf>> {
        self.written.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn count(&self) -> usize {
        self.written().len()
    }

    /// A cause that has a file already, also from an earlier run, gets no second one.
    fn write(&self, name: String, text: impl FnOnce() -> String) {
        let path = self.folder.join(format!("{name}.json"));
        if path.exists() {
            return;
        }
        match lookback_command::write(&path, &text()) {
            Ok(()) => drop(self.written().insert(name, path)),
            Err(error) => print_diagnostic(&format!("warning: {error}")),
        }
    }

    pub(crate) fn add_recovery(&self, finding: &Finding) {
        if finding.whole_script.is_some() {
            self.write(finding.file_name(), || {
                finding.case_file(
                    &finding.script().unwrap_or_default(),
                    &finding.detail,
                    &self.command,
                )
            });
        }
    }

    pub(crate) fn add_items(&self, unshrunk: &Shrunk) {
        let name = crate::case_file::name(&self.target, unshrunk);
        self.write(name, || {
            crate::case_file::text(unshrunk, &self.target, &self.command)
        });
    }

    /// The file that the shrunk case of this name replaces.
    pub(super) fn take(&self, name: &str) -> Option<PathBuf> {
        self.written().remove(name)
    }
}

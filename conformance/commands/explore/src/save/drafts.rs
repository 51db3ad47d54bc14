//! Saves each cause as soon as it is found, so that a run which is interrupted or killed loses none.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use lookback_cases::case::Case;
use lookback_cases::case::found::Found;
use lookback_cases::finding::Findings;
use lookback_command::print_diagnostic;
use lookback_reproduce::Failure;

use super::Entry;
use crate::assertion::failing_case;
use crate::campaign::Pair;
use crate::recovery::{Finding, Summary};
use crate::shrink::Shrunk;

/// The cases in a folder that fail on the service, by their first causes. A cause that has one gets no second.
#[derive(Debug)]
pub struct Drafts {
    folder: PathBuf,
    /// See [`super::Options::target`].
    target: String,
    /// The command that repeats the run.
    command: String,
    entries: Mutex<BTreeMap<String, Entry>>,
}

impl Drafts {
    pub fn new(folder: PathBuf, target: Option<&str>, command: String) -> Self {
        Self {
            folder,
            target: target.unwrap_or(super::DEFAULT_TARGET).to_owned(),
            command,
            entries: Mutex::default(),
        }
    }

    pub(super) fn entries(&self) -> MutexGuard<'_, BTreeMap<String, Entry>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How many cases are not shrunk to the end.
    pub fn count(&self) -> usize {
        self.entries()
            .values()
            .filter(|it| !it.found.shrunk)
            .count()
    }

    /// The first cause of the case that stands for this one.
    pub(super) fn name_of(&self, cause: &str) -> Option<String> {
        self.entries()
            .iter()
            .find(|(_, it)| it.found.causes.iter().any(|it| it == cause))
            .map(|it| it.0.clone())
    }

    pub(super) fn note(&self, entry: Entry) {
        self.entries()
            .extend(entry.found.causes.first().cloned().map(|it| (it, entry)));
    }

    fn add(&self, entry: Option<Entry>) {
        let Some(mut entry) = entry else { return };
        match entry.write_case(&self.folder) {
            Ok(_) => self.note(entry),
            Err(error) => print_diagnostic(&format!("warning: {error}")),
        }
    }

    /// The case of a finding has just failed on the service and passed on the model.
    pub(crate) fn add_recovery(&self, finding: &Finding) {
        if self.name_of(&finding.cause).is_none() {
            self.add(Entry::of_finding(finding, &self.command));
        }
    }

    pub(crate) async fn add_items(&self, pair: &Pair, unshrunk: &Shrunk) {
        let cause = &unshrunk.difference.cause;
        if cause.is_documented() && self.name_of(&cause.to_string()).is_none() {
            let failing = Box::pin(failing_case(pair, unshrunk, &self.command, false)).await;
            self.add(
                failing
                    .and_then(|it| Entry::new(crate::case_file::name(&self.target, unshrunk), it)),
            );
        }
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
            case: case.clone(),
            failure,
            found,
            path: Some(path),
            is_replayed: true,
        });
    }

    /// Counts each new finding under the one whose calls it is known to shrink to.
    pub(crate) fn merge_findings(&self, summary: &mut Summary) {
        let new = Vec::from_iter(
            summary
                .findings
                .iter()
                .filter(|it| it.is_new)
                .map(|it| it.cause.clone()),
        );
        let other_name = |it: &Finding| {
            self.name_of(&it.cause)
                .filter(|name| it.is_new && *name != it.cause && new.contains(name))
        };
        for merged in Vec::from_iter(
            summary
                .findings
                .extract_if(.., |it| other_name(it).is_some()),
        ) {
            let name = other_name(&merged);
            summary
                .findings
                .iter_mut()
                .filter(|it| Some(&it.cause) == name.as_ref())
                .for_each(|it| it.count += merged.count);
        }
    }
}

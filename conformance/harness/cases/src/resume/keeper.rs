//! Updates the state file of `--resume` while cases run.
//!
//! A case is `Open` until its first mutating request, then `Begun`, `Waiting` while it is suspended, and `Judged` once it has a
//! verdict.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Mutex;

use lookback_client::Request;
use lookback_client::ledger::Ledger;

use super::CreatedResources;
use super::error::ResumeError;
use super::file::StateFile;
use super::state::{Entry, Stage, State, TargetIdentity, Waiting, hash, is_unchanged};
use crate::case::Case;
use crate::finding::Verdict;
use crate::released::CaseRun;
use crate::sync::lock;
use crate::transcript::requests::is_read;

/// The state file of `--resume`, shared by the running cases. After a failed update the caller must send no further request.
#[derive(Debug)]
pub struct ResumeStore {
    file: StateFile,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    state: State,
    /// The first write error. All later updates fail with it.
    failure: Option<String>,
    /// The cases that this process has resumed.
    resumed_ids: BTreeSet<String>,
}

impl ResumeStore {
    /// Locks and reads the state file of a run on this target, or starts with an empty state.
    ///
    /// # Errors
    /// The file is locked, damaged, not a state file, or belongs to another target.
    pub fn open(path: &Path, identity: &TargetIdentity) -> Result<Self, ResumeError> {
        let file = StateFile::lock(path)?;
        let state = file.read()?;
        let state = state.unwrap_or_else(|| State {
            about: identity.clone(),
            ..State::default()
        });
        for ((member, theirs), (_, ours)) in
            state.about.members().into_iter().zip(identity.members())
        {
            // The file has no secret, and an access key may equal one.
            if lookback_command::hide_secrets(theirs) != lookback_command::hide_secrets(ours) {
                return Err(ResumeError::Foreign {
                    path: file.path().to_owned(),
                    member,
                    theirs: format!("{theirs:?}"),
                    ours: format!("{ours:?}"),
                });
            }
        }
        Ok(Self {
            file,
            inner: Mutex::new(Inner {
                state,
                ..Inner::default()
            }),
        })
    }

    /// The path of the file.
    pub fn path(&self) -> &Path {
        self.file.path()
    }

    /// Checks that suspended and finished cases are unchanged. `find` looks up a case by id.
    ///
    /// # Errors
    /// Such a case was edited or removed.
    pub fn check_cases<'c>(
        &self,
        find: impl Fn(&str) -> Option<&'c Case>,
    ) -> Result<(), ResumeError> {
        for (id, entry) in &lock(&self.inner).state.cases {
            // These cases restart anyway, so edits do not matter.
            if matches!(entry.stage, Stage::Open | Stage::Begun) {
                continue;
            }
            let what = match find(id) {
                None => "has gone from the corpus",
                Some(case) if !is_unchanged(case, &entry.hash) => "has changed",
                Some(_) => continue,
            };
            let run_prefix = entry
                .prefix
                .rsplit_once('-')
                .map_or("lb-r", |(run_prefix, _)| run_prefix);
            return Err(ResumeError::Changed {
                path: self.path().to_owned(),
                id: lookback_files::json::segment(id),
                what,
                prefix: run_prefix.to_owned(),
            });
        }
        Ok(())
    }

    /// Registers this invocation: its cases and the prefix of its resource names. This is its first write to the file.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn begin_run(&self, run_prefix: &str, cases: &[&Case]) -> Result<(), String> {
        self.update(|state| {
            state.runs.push(run_prefix.to_owned());
            for case in cases {
                let entry = state.cases.entry(case.id.clone()).or_default();
                if matches!(entry.stage, Stage::Open | Stage::Begun) {
                    entry.hash = hash(case);
                }
            }
            state.finished = false;
        })
    }

    /// A copy of the current state.
    pub fn state(&self) -> State {
        lock(&self.inner).state.clone()
    }

    /// Why the file could not be written, if that happened.
    pub fn failure(&self) -> Option<String> {
        lock(&self.inner).failure.clone()
    }

    /// The resource name prefix, created resources and saved state of a case; `None` unless the case is suspended.
    pub fn waiting(&self, id: &str) -> Option<(String, CreatedResources, Waiting)> {
        let inner = lock(&self.inner);
        let (_, entry, waiting) = inner.state.suspended().find(|it| it.0 == id)?;
        Some((entry.prefix.clone(), entry.made.clone(), waiting.clone()))
    }

    /// Notes that a case has been resumed.
    pub fn note_continued(&self, id: &str) {
        lock(&self.inner).resumed_ids.insert(id.to_owned());
    }

    /// Whether this process has resumed the case. Such a case includes a long wait, so this process cannot rerun it.
    pub fn was_continued(&self, id: &str) -> bool {
        lock(&self.inner).resumed_ids.contains(id)
    }

    /// Call before sending a request. A mutating request marks the case as [`Stage::Begun`], and the name of the table that it
    /// may create is saved.
    ///
    /// # Errors
    /// The file cannot be written; the request must not be sent.
    pub fn record_request(&self, id: &str, prefix: &str, request: &Request) -> Result<(), String> {
        if is_read(&request.operation) {
            return Ok(());
        }
        self.update_entry(id, |entry| {
            entry.stage = Stage::Begun;
            entry.prefix = prefix.to_owned();
            entry.made.note_sent(request);
        })
    }

    /// Saves a case as suspended.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn suspend(
        &self,
        id: &str,
        prefix: &str,
        created: &CreatedResources,
        waiting: Waiting,
    ) -> Result<(), String> {
        self.update_entry(id, |entry| {
            entry.prefix = prefix.to_owned();
            entry.made = created.clone();
            entry.stage = Stage::Waiting(waiting);
        })
    }

    /// Saves the verdict of a case, and the resources that are still to be deleted.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn record_verdict(&self, run: &CaseRun, created: &CreatedResources) -> Result<(), String> {
        self.update_entry(&run.id, |entry| {
            entry.made = created.clone();
            entry.stage = Stage::Judged(run.clone());
        })
    }

    /// Resets a case without a verdict after its clean-up, so that the next invocation restarts it.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn reopen(&self, id: &str) -> Result<(), String> {
        self.update_entry(id, |entry| {
            entry.made = CreatedResources::default();
            entry.stage = Stage::Open;
        })
    }

    /// Schedules a suspended case for clean-up and restart, because one of its tables no longer exists.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn give_up_waiting(&self, id: &str) -> Result<(), String> {
        self.update_entry(id, |entry| entry.stage = Stage::Begun)
    }

    /// The resources that finished or interrupted cases have left, by case id.
    pub fn leftovers(&self) -> Vec<(String, CreatedResources)> {
        let inner = lock(&self.inner);
        let with_leftovers = inner
            .state
            .cases
            .iter()
            .filter(|(_, entry)| match entry.stage {
                Stage::Waiting(_) => false,
                Stage::Begun => true,
                Stage::Open | Stage::Judged(_) => !entry.made.is_empty(),
            });
        with_leftovers
            .map(|(id, entry)| (id.clone(), entry.made.clone()))
            .collect()
    }

    /// Records that the resources of a case were deleted.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn record_cleanup(&self, id: &str) -> Result<(), String> {
        self.update_entry(id, |entry| {
            entry.made = CreatedResources::default();
            if matches!(entry.stage, Stage::Begun) {
                entry.stage = Stage::Open;
            }
        })
    }

    /// The verdicts so far.
    pub fn verdicts(&self) -> Vec<CaseRun> {
        let inner = lock(&self.inner);
        let verdicts = inner
            .state
            .cases
            .values()
            .filter_map(|entry| match &entry.stage {
                Stage::Judged(run) => Some(run.clone()),
                _ => None,
            });
        verdicts.collect()
    }

    /// The name prefixes of suspended cases, whose resources must not be deleted.
    pub fn suspended_prefixes(&self) -> BTreeSet<String> {
        lock(&self.inner).state.suspended_prefixes()
    }

    /// Adds the prefixes and the resources of the suspended cases to a ledger.
    pub fn with_suspended_cases(&self, mut ledger: Ledger) -> Ledger {
        for (_, entry, _) in lock(&self.inner).state.suspended() {
            ledger.add_prefix(&entry.prefix);
            ledger = entry.made.added_to(ledger);
        }
        ledger
    }

    /// Marks the run as finished if every case has a verdict, and returns whether it did.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn finish_if_complete(&self) -> Result<bool, String> {
        let is_complete = lock(&self.inner).state.cases.values().all(
            |entry| matches!(&entry.stage, Stage::Judged(run) if run.verdict != Verdict::Pending),
        );
        if is_complete {
            self.update(|state| state.finished = true)?;
        }
        Ok(is_complete)
    }

    fn update_entry(&self, id: &str, change: impl FnOnce(&mut Entry)) -> Result<(), String> {
        self.update(|state| change(state.cases.entry(id.to_owned()).or_default()))
    }

    /// Applies a change, and writes the file if the state differs.
    fn update(&self, change: impl FnOnce(&mut State)) -> Result<(), String> {
        let mut inner = lock(&self.inner);
        if let Some(failure) = &inner.failure {
            return Err(failure.clone());
        }
        let mut next = inner.state.clone();
        change(&mut next);
        if next == inner.state {
            return Ok(());
        }
        if let Err(error) = self.file.write(&next) {
            let failure = error.to_string();
            inner.failure = Some(failure.clone());
            return Err(failure);
        }
        inner.state = next;
        Ok(())
    }
}

impl State {
    /// Each suspended case, by its id.
    pub(super) fn suspended(&self) -> impl Iterator<Item = (&String, &Entry, &Waiting)> {
        self.cases.iter().filter_map(|(id, it)| match &it.stage {
            Stage::Waiting(waiting) => Some((id, it, waiting)),
            _ => None,
        })
    }

    /// The name prefixes of suspended cases, whose resources must not be deleted.
    pub fn suspended_prefixes(&self) -> BTreeSet<String> {
        self.suspended().map(|it| it.1.prefix.clone()).collect()
    }
}

//! Updates the state file of `--resume` while cases run.
//!
//! A case is `Open` until its first mutating request, then `Begun`, `Waiting` while it is suspended, and `Judged` once
//! it has a verdict.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Mutex;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::program::GENERATED;
use lookback_client::Request;
use lookback_client::ledger::Ledger;
use lookback_findings::finding::{Findings, Verdict};
use lookback_findings::sync::lock;
use lookback_findings::verdict::{CaseResult, Throttles};

use super::error::ResumeError;
use super::file::StateFile;
use super::state::{CaseProgress, RunProgress, Stage, TargetIdentity, Waiting, hash};
use super::{CreatedResources, carried};
use crate::resume::migration::{is_unchanged, migrate};

/// The state file of `--resume`, shared by the running cases. If the file cannot be written, the store remembers the
/// error, and the run reports it at its end. A method also returns the error if its caller must then stop sending
/// requests.
#[derive(Debug)]
pub struct ResumeStore {
    file: StateFile,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    state: RunProgress,
    /// The first write error. All later updates fail with it.
    failure: Option<String>,
    /// The cases that this process has resumed.
    resumed_ids: BTreeSet<String>,
    /// The unfinished cases whose steps are neither in the file nor among the loaded cases.
    missing_ids: BTreeSet<String>,
}

impl ResumeStore {
    /// Locks and reads the state file of a run on this target, or starts with an empty state.
    ///
    /// # Errors
    /// The file is locked, damaged, not a state file, or belongs to another target.
    pub fn open(path: &Path, identity: &TargetIdentity) -> Result<Self, ResumeError> {
        let file = StateFile::lock(path)?;
        let state = file.read()?;
        let state = state.unwrap_or_else(|| RunProgress { about: identity.clone(), ..RunProgress::default() });
        for ((member, theirs), (_, ours)) in state.about.members().into_iter().zip(identity.members()) {
            // The file is written with secrets masked, and an access key may equal a secret, so mask both sides.
            if lookback_command::hide_secrets(theirs) != lookback_command::hide_secrets(ours) {
                return Err(ResumeError::Foreign {
                    path: file.path().to_owned(),
                    member,
                    theirs: format!("{theirs:?}"),
                    ours: format!("{ours:?}"),
                });
            }
        }
        Ok(Self { file, inner: Mutex::new(Inner { state, ..Inner::default() }) })
    }

    /// The path of the file.
    pub fn path(&self) -> &Path {
        self.file.path()
    }

    /// Puts the file's copy of each case into `corpus` (the loaded cases), if the case is missing there or has changed
    /// since it was suspended or judged. Returns a note for the user about each such case.
    ///
    /// # Errors
    /// A case in the file is damaged.
    pub fn restore_cases(&self, corpus: &mut Corpus) -> Result<Vec<String>, ResumeError> {
        let inner = &mut *lock(&self.inner);
        let mut notes = Vec::new();
        for (id, entry) in &mut inner.state.cases {
            let current = corpus.cases.iter().find(|it| it.id == *id);
            // Saved findings refer to the steps of the saved copy, so a case that has any must keep that copy.
            let restarts = matches!(entry.stage, Stage::Open | Stage::Begun) && entry.findings.is_empty();
            if let Some(case) = current.filter(|it| restarts || is_unchanged(it, &entry.hash)) {
                if entry.case.is_empty() && !restarts {
                    entry.case = carried::pack(case).map_err(|error| self.damaged(id, &error))?;
                }
                continue;
            }
            let (case, fate) = match entry.case.is_empty() {
                true => migrate(id, entry, current),
                false => (
                    carried::unpack(id, &entry.case).map_err(|error| self.damaged(id, &*error))?,
                    "this run keeps it as it was",
                ),
            };
            let change = current.map_or("is not in the catalogue", |_| "has changed");
            if !id.starts_with(GENERATED) {
                notes.push(format!("{id} {change}; {fate}"));
            }
            if case.is_placeholder() && !matches!(entry.stage, Stage::Judged(_)) {
                inner.missing_ids.insert(id.clone());
            }
            corpus.adopt(case);
        }
        Ok(notes)
    }

    fn damaged(&self, id: &str, error: &dyn std::error::Error) -> ResumeError {
        ResumeError::Damaged {
            path: self.path().to_owned(),
            place: format!("/state/cases/{}/case", lookback_files::json::segment(id)),
            reason: error.to_string(),
        }
    }

    /// Registers the cases of this invocation, and the prefix of its resource names. Nothing is written to the file
    /// before this call.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn begin_run(&self, run_prefix: &str, cases: &[&Case]) -> Result<(), String> {
        let packed = cases.iter().map(|it| carried::pack(it));
        let packed: Vec<String> = packed.collect::<Result<_, _>>().map_err(|error| error.to_string())?;
        self.update(|state| {
            if state.runs.last().is_none_or(|it| it != run_prefix) {
                state.runs.push(run_prefix.to_owned());
            }
            for (case, packed) in cases.iter().zip(packed) {
                let entry = state.cases.entry(case.id.clone()).or_default();
                if matches!(entry.stage, Stage::Open | Stage::Begun) {
                    entry.hash = hash(case);
                    entry.case = packed;
                }
            }
            state.finished = false;
        })
    }

    /// A copy of the current state.
    pub fn state(&self) -> RunProgress {
        lock(&self.inner).state.clone()
    }

    /// Why the file could not be written, if that happened.
    pub fn failure(&self) -> Option<String> {
        lock(&self.inner).failure.clone()
    }

    /// The resource name prefix, created resources and saved state of a case; `None` unless the case is suspended.
    pub fn waiting(&self, id: &str) -> Option<(String, CreatedResources, Waiting)> {
        let inner = lock(&self.inner);
        let (_, entry, waiting) = inner.state.suspended().find(|(it, _, _)| *it == id)?;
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

    /// Call before sending a request. A mutating request marks the case as [`Stage::Begun`], and the name of the table
    /// that it may create is saved.
    ///
    /// # Errors
    /// The file cannot be written; the request must not be sent.
    pub fn record_request(&self, id: &str, prefix: &str, request: &Request) -> Result<(), String> {
        if request.operation.is_read() {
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
    pub fn suspend(&self, id: &str, prefix: &str, created: &CreatedResources, waiting: Waiting) -> Result<(), String> {
        self.update_entry(id, |entry| {
            entry.prefix = prefix.to_owned();
            entry.made = created.clone();
            entry.stage = Stage::Waiting(waiting);
        })
    }

    /// Saves the verdict of a case, and the resources that are still to be deleted.
    pub fn record_verdict(&self, run: &CaseResult, created: &CreatedResources) {
        self.note_in_entry(&run.id, |entry| {
            entry.made = created.clone();
            entry.stage = Stage::Judged((&entry.with_kept_findings(run.clone())).into());
            if let Some(failure) = &run.failure {
                entry.keep_findings(failure);
            }
        })
    }

    /// Saves a failure of a case that is still running.
    pub fn record_failure(&self, id: &str, failure: &Findings) {
        self.note_in_entry(id, |entry| entry.keep_findings(failure))
    }

    /// Adds the saved findings of a case to its final result. A failed result then replaces the saved verdict, which
    /// lacks what reruns and later checks of the service have added.
    pub fn with_kept_findings(&self, latest: CaseResult) -> CaseResult {
        let result = match lock(&self.inner).state.cases.get(&latest.id) {
            Some(entry) => entry.with_kept_findings(latest),
            None => latest,
        };
        if result.verdict == Verdict::Fail {
            self.note_in_entry(&result.id, |entry| entry.keep_failed(&result));
        }
        result
    }

    /// Saves throttles, and returns them with the earlier ones.
    pub fn with_earlier_throttles(&self, new: &Throttles) -> Throttles {
        let earlier = lock(&self.inner).state.throttles.clone();
        let mut all = earlier.clone();
        all.add(new);
        if all != earlier {
            self.note(|state| state.throttles.add(new));
        }
        all
    }

    /// Saves problems that fail the run but belong to no case, and returns them with those of earlier invocations.
    pub fn with_earlier_found(&self, found: Vec<String>) -> Vec<String> {
        let mut all = lock(&self.inner).state.found.clone();
        all.extend(found);
        self.note(|state| state.found.clone_from(&all));
        all.into_iter().collect()
    }

    /// Resets a case without a verdict after its clean-up, so that the next invocation restarts it.
    pub fn reopen(&self, id: &str) {
        self.note_in_entry(id, |entry| {
            entry.made = CreatedResources::default();
            entry.stage = Stage::Open;
        })
    }

    /// Saves the `loss` of a table of a suspended case, and schedules the case for clean-up and restart.
    pub fn give_up_waiting(&self, id: &str, loss: &Findings) -> Result<(), String> {
        self.update_entry(id, |entry| {
            entry.keep_findings(loss);
            entry.stage = Stage::Begun;
        })
    }

    /// The resources that finished or interrupted cases have left, by case id.
    pub fn leftovers(&self) -> Vec<(String, CreatedResources)> {
        let inner = lock(&self.inner);
        let mut leftovers = Vec::new();
        for (id, entry) in &inner.state.cases {
            let has_leftovers = match entry.stage {
                Stage::Waiting(_) => false,
                Stage::Begun => true,
                Stage::Open | Stage::Judged(_) => !entry.made.is_empty(),
            };
            if has_leftovers {
                leftovers.push((id.clone(), entry.made.clone()));
            }
        }
        leftovers
    }

    /// Records that the resources of a case were deleted.
    pub fn record_cleanup(&self, id: &str) {
        self.note_in_entry(id, |entry| {
            entry.made = CreatedResources::default();
            if matches!(entry.stage, Stage::Begun) {
                entry.stage = Stage::Open;
            }
        })
    }

    /// The verdicts so far. A case that cannot go on is pending.
    pub fn verdicts(&self) -> Vec<CaseResult> {
        let inner = lock(&self.inner);
        let entries = inner.state.cases.iter();
        let verdicts = entries.filter_map(|(id, entry)| match &entry.stage {
            Stage::Judged(run) => Some(run.into()),
            _ => inner.missing_ids.contains(id).then(|| {
                let reason = "the case is not in the catalogue: give its --case-file or --corpus";
                CaseResult::new(id, Verdict::Pending, Some(reason.to_owned()))
            }),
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
    pub fn finish_if_complete(&self) -> Result<bool, String> {
        let is_complete = lock(&self.inner)
            .state
            .cases
            .values()
            .all(|entry| matches!(&entry.stage, Stage::Judged(run) if run.verdict != Verdict::Pending));
        if is_complete {
            self.update(|state| state.finished = true)?;
        }
        Ok(is_complete)
    }

    fn note_in_entry(&self, id: &str, change: impl FnOnce(&mut CaseProgress)) {
        self.note(|state| change(state.cases.entry(id.to_owned()).or_default()));
    }

    /// An update whose error can wait for the end of the run.
    fn note(&self, change: impl FnOnce(&mut RunProgress)) {
        drop(self.update(change));
    }

    fn update_entry(&self, id: &str, change: impl FnOnce(&mut CaseProgress)) -> Result<(), String> {
        self.update(|state| change(state.cases.entry(id.to_owned()).or_default()))
    }

    /// Applies a change, and writes the file if the state differs.
    fn update(&self, change: impl FnOnce(&mut RunProgress)) -> Result<(), String> {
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

impl RunProgress {
    /// Each suspended case, by its id.
    pub fn suspended(&self) -> impl Iterator<Item = (&String, &CaseProgress, &Waiting)> {
        self.cases.iter().filter_map(|(id, it)| match &it.stage {
            Stage::Waiting(waiting) => Some((id, it, waiting)),
            _ => None,
        })
    }

    /// The name prefixes of suspended cases, whose resources must not be deleted.
    pub fn suspended_prefixes(&self) -> BTreeSet<String> {
        let entries = self.suspended().map(|(_, entry, _)| entry);
        entries.map(|it| it.prefix.clone()).collect()
    }
}

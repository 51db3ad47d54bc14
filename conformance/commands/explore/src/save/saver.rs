//! Takes the new findings of a run through three stages: [`selection`], [`shrinking`] and [`writing`]. The command
//! calls this after the search.
//!
//! A *finding* is one class of failures. It is identified by its *cause*, the symptom by which failures are grouped.
//! Saving it gives a shrunk case, usually with a pytest file, which is called its *test*. With `--regressions`, the
//! search has already saved the unshrunk program of each finding in [`Drafts`].

mod selection;
mod shrinking;
mod writing;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures::StreamExt as _;
use lookback_case_format::corpus::Source;
use lookback_command::CommandError;
use lookback_differential_items::ServicePair;
use lookback_findings::finding::RecoveryPath;

use super::{Drafts, FailingProgram, SaveEvent, SaveOptions, ShrinkProgress, clauses, origin};
use crate::judge::exploration::Exploration;
use crate::run::{Explorer, core_count};
use crate::settings::ItemSettings;
use selection::{SaveQueue, UnshrunkFinding};
use shrinking::{FindingShrinker, Shrinking};
use writing::CaseWriter;

/// Shrinks and saves the selected findings of a run.
#[non_exhaustive]
pub struct Saver<'a> {
    options: &'a SaveOptions,
    run: &'a Exploration,
    source: Source,
    drafts: Arc<Drafts>,
    selection: SaveQueue<'a>,
    /// How many of the selected findings have been shrunk so far, for the progress display.
    pub done: AtomicU64,
    progress: ShrinkProgress,
}

/// A finding to save.
#[derive(Clone, Copy)]
struct Task<'a> {
    candidate: UnshrunkFinding<'a>,
    /// If not set, the finding is not shrunk, and only gets a pytest file for its unshrunk case.
    is_selected: bool,
}

/// An estimate of how long a candidate takes to shrink. Within a rank the cheapest comes first, so that a long case
/// cannot use up the time for the others.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Cost {
    /// Whether the case may wait for the period of an incremental export, which is at least 15 minutes. Such a
    /// candidate sorts last, because of two cases that show the same defect only the first gets a pytest file, and that
    /// should be the fast one.
    may_wait_long: bool,
    /// The index of the step that fails. If that is unknown, it is `usize::MAX`, which sorts last.
    failing_step: usize,
}

impl Cost {
    fn of(candidate: UnshrunkFinding<'_>) -> Self {
        match candidate {
            UnshrunkFinding::Recovery(finding) => {
                let step = finding.failure.as_ref().and_then(|it| it.finding().step.index);
                Self {
                    may_wait_long: finding.path == Some(RecoveryPath::Incremental),
                    failing_step: step.unwrap_or(usize::MAX),
                }
            }
            // Item programs have no estimate. They get the highest cost, so that no recovery candidate of their rank
            // costs more.
            UnshrunkFinding::Items(_) => Self { may_wait_long: true, failing_step: usize::MAX },
        }
    }
}

/// The saved case that covers a cause.
pub(crate) struct SavedCase {
    pub path: PathBuf,
    pub clause: String,
}

impl<'a> Saver<'a> {
    /// Selects the findings of `run` to save. `source` is the corpus, which determines the default folder.
    pub fn new(options: &'a SaveOptions, source: &Source, run: &'a Exploration) -> Self {
        let drafts = options.drafts.clone().unwrap_or_else(|| {
            let folder = options.folder_in(source);
            let command = origin(run.items.seed);
            Arc::new(Drafts::in_folder(folder, options.target.as_deref(), command))
        });
        Self {
            options,
            run,
            source: source.clone(),
            selection: SaveQueue::of(run, options, &drafts),
            drafts,
            done: AtomicU64::new(0),
            progress: ShrinkProgress::default(),
        }
    }

    /// The number of selected findings.
    pub fn total(&self) -> u64 {
        self.selection.selected.len() as u64
    }

    /// The line for a progress display.
    pub(crate) fn progress(&self) -> String {
        let done = self.done.load(Ordering::Relaxed);
        let total = self.total();
        if done < total {
            format!("{done}/{total} findings shrunk, {}", self.progress.text())
        } else {
            // Only the tasks that are not selected can be left, and those are not shrunk.
            "writing the tests of the findings as they are".to_owned()
        }
    }

    /// The number of findings that fail the run but were not selected for shrinking, for example because of the limit
    /// `findings_max`.
    pub(crate) fn unselected_count(&self) -> usize {
        self.selection.others.iter().filter(|it| it.fails_run()).count()
    }

    /// The number of findings that fail the run, were not selected for shrinking, and have no saved case either.
    pub(crate) fn unsaved_count(&self) -> usize {
        let failing = self.selection.others.iter().filter(|it| it.fails_run());
        failing.filter(|it| !self.drafts.has_case_for(&it.cause())).count()
    }

    /// The number of saved cases that are worth shrinking further.
    pub(crate) fn unshrunk_count(&self) -> usize {
        self.drafts.count()
    }

    /// The folder of the cases.
    pub(crate) fn folder(&self) -> &Path {
        &self.drafts.folder.path
    }

    /// The saved case that shows `cause`. Several causes may share one case, which is filed under the first of them.
    pub(crate) fn case_of(&self, cause: &str) -> Option<SavedCase> {
        let first_cause = self.drafts.first_cause_of(cause)?;
        let entries = self.drafts.entries();
        let entry = entries.get(&first_cause)?;
        Some(SavedCase { path: entry.path()?.to_owned(), clause: entry.clause().to_owned() })
    }

    /// The findings to save, in the order in which they are shrunk.
    fn tasks(&self) -> Vec<Task<'a>> {
        let mut selected = self.selection.selected.clone();
        // The most important findings come first, and among equally important ones those that are quickest to shrink.
        selected.sort_by_key(|it| (it.rank(), Cost::of(*it)));
        let mut tasks = Vec::new();
        for candidate in selected {
            tasks.push(Task { candidate, is_selected: true });
        }
        // With `--regressions` and `--shrink 0`, the findings are not shrunk, but each should still get a pytest file.
        // Writing one takes a few runs on the service, so it is skipped if `tries_max` is 0, as it is where requests
        // cost money.
        let options = self.options;
        let wants_unshrunk_tests = options.findings_max == 0 && options.drafts.is_some() && options.tries_max > 0;
        if wants_unshrunk_tests {
            for &candidate in &self.selection.others {
                // A test is written only if a documented rule or a recorded response of AWS shows that the service is
                // wrong.
                if candidate.has_evidence() && !self.has_test(candidate) {
                    tasks.push(Task { candidate, is_selected: false });
                }
            }
        }
        tasks
    }

    fn has_test(&self, candidate: UnshrunkFinding<'_>) -> bool {
        let entries = self.drafts.entries();
        entries.get(&candidate.cause()).is_some_and(FailingProgram::has_test)
    }

    /// Shrinks and saves each finding, and reports it to `observe`. `pair` and `plan` rerun item programs. Once `stop`
    /// is set, findings in progress are saved as far as they are shrunk, and the rest are skipped.
    ///
    /// # Errors
    /// A case cannot be written, or Lookback has a defect.
    pub async fn save(
        &self,
        explorer: &Explorer,
        pair: &ServicePair,
        plan: &ItemSettings,
        stop: &AtomicBool,
        observe: impl Fn(SaveEvent<'_>),
    ) -> Result<(), CommandError> {
        let tasks = self.tasks();
        if tasks.is_empty() {
            return Ok(());
        }
        let is_late = &self.options.time_limit(explorer);
        let corpus = &clauses(&self.source)?;
        let shrinker = &FindingShrinker {
            explorer,
            pair,
            plan,
            drafts: &self.drafts,
            target: self.options.target(),
            progress: &self.progress,
            stops: &|| stop.load(Ordering::Relaxed) || is_late(),
        };
        let writer = CaseWriter {
            run: self.run,
            options: self.options,
            drafts: &self.drafts,
            corpus,
            gate: &explorer.settings().gate,
            observe: &observe,
        };

        // Limit the shrinkers to about one per core. More would only compete for the CPU within the same time limit.
        let concurrency = explorer.concurrent_shrinks().min(core_count() + 1);
        // Only recovery programs are shrunk concurrently. Item programs share one process and its clock, so each gets
        // its own batch.
        let batches = tasks.chunk_by(|task, next| task.candidate.is_recovery() && next.candidate.is_recovery());
        for batch in batches {
            let shrinks: Vec<_> = batch.iter().map(|task| self.shrink(*task, shrinker, stop)).collect();
            // Of two cases that show the same defect, only the one that is saved first gets a test. `buffered` yields
            // the results in the order of their tasks, so the choice does not depend on which is shrunk faster.
            let mut results = futures::stream::iter(shrinks).buffered(concurrency);
            while let Some(shrunk) = results.next().await {
                let Some((task, result)) = shrunk else {
                    continue;
                };
                if task.is_selected {
                    self.done.fetch_add(1, Ordering::Relaxed);
                }
                writer.write(task.candidate, result)?;
            }
        }
        Ok(())
    }

    /// Shrinks one finding, and returns the task with its result. `None` if the task is skipped, or has no case to
    /// shrink.
    async fn shrink(
        &self,
        task: Task<'a>,
        shrinker: &FindingShrinker<'_>,
        stop: &AtomicBool,
    ) -> Option<(Task<'a>, Shrinking)> {
        if stop.load(Ordering::Relaxed) {
            return None;
        }
        // `stops` also says whether the time for shrinking is up. From then on, only selected findings are still saved.
        if !task.is_selected && (shrinker.stops)() {
            return None;
        }
        let tries_max = if task.is_selected { self.options.tries_max } else { 0 };
        let result = Box::pin(shrinker.shrink(task.candidate, tries_max)).await?;
        Some((task, result))
    }
}

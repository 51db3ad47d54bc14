//! Saves findings as cases and pytest files, in a folder that belongs to the user.
//!
//! A *regression* is a case that fails on the service and passes on the reference model. Later runs replay the
//! regressions. Other cases go into a subfolder that is not replayed.
//!
//! A finding is saved twice. The search writes its whole program as a *draft* at once (`Drafts`), so that a killed run
//! loses nothing. After the search, the [`Saver`] shrinks it, replaces the draft, and writes a pytest file beside it.
//!
//! Of the files from earlier runs, a run overwrites only unshrunk cases that the user has left as they were saved, and
//! their pytest files.

mod case_file;
mod drafts;
mod entry;
mod event;
mod failure_id;
pub mod findings;
mod saver;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use lookback_case_format::corpus::{Corpus, Source};
use lookback_command::{CommandError, counted, print_diagnostic};
use lookback_reproduce::files::Folder;

use crate::run::Explorer;

pub(crate) use case_file::is_as_saved;
pub use drafts::Drafts;
pub(crate) use entry::FailingProgram;
pub use event::{SaveEvent, SaveOutcome};
pub(crate) use failure_id::has_failure_id;
pub use saver::Saver;

const DEFAULT_TARGET: &str = "explored";

/// Which findings are saved, and where.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct SaveOptions {
    /// The folder for the cases. The default is `traces` in the corpus folder, or else in the working directory.
    pub folder: Option<PathBuf>,
    /// The name of the explored service, for the file names of item programs. The default is `explored`.
    pub target: Option<String>,
    /// The maximum number of findings to save. The most severe come first, and those of backup and restore programs win
    /// ties. A finding that needs an injected fault precedes all that need none.
    pub findings_max: usize,
    /// Whether several findings may be saved for one kind of backup, restore or export. The command sets this if
    /// `--shrink` is given.
    pub repeats_kinds: bool,
    /// Whether the run was told to continue after its first new difference. If neither this nor `repeats_kinds` is set,
    /// only the top-ranked difference of the item programs is saved, and it does not count towards `findings_max`.
    pub keeps_going: bool,
    /// The maximum number of attempts to shrink one program.
    pub tries_max: u32,
    /// The limit on the time for shrinking all findings in a run without `--minutes`.
    pub duration_max: Option<Duration>,
    /// The cases that the search has saved as it found them (`--regressions`).
    pub drafts: Option<Arc<Drafts>>,
    /// Whether to keep saved cases out of the corpus folder. Set if the corpus was found without `--corpus`, as in a
    /// checkout of Lookback, where the user does not expect new files in it.
    pub(crate) spares_corpus: bool,
}

impl SaveOptions {
    pub(crate) fn target(&self) -> &str {
        self.target.as_deref().unwrap_or(DEFAULT_TARGET)
    }

    /// Starts the time for shrinking, and returns a function that says whether it is over. With `--minutes`, shrinking
    /// gets what is left of them. Otherwise it gets `duration_max`, and the time to confirm its results.
    pub(crate) fn time_limit(&self, explorer: &Explorer) -> impl Fn() -> bool + Sync + use<> {
        let own_end = self.duration_max.map(|duration| Instant::now() + duration + explorer.confirmation_time());
        let end = explorer.settings().ends_at.or(own_end);
        move || end.is_some_and(|end| Instant::now() >= end)
    }

    /// The folder for the cases: the one that the user has named, or else `traces`. `source` says where the corpus is.
    ///
    /// In `traces`, the pytest files get names that pytest does not collect, so that they do not join the user's test
    /// suite unasked.
    pub(crate) fn folder_in(&self, source: &Source) -> Folder {
        match (&self.folder, source) {
            (Some(folder), _) => Folder::of_tests(folder.clone()),
            (None, Source::Folder(root)) if !self.spares_corpus => Folder::of_traces(root.join("traces")),
            (None, _) => Folder::of_traces("traces".into()),
        }
    }
}

/// The command that saved files cite as their source. It has only the seed, because the full command line may contain
/// local paths.
pub(crate) fn origin(seed: u64) -> String {
    format!("lookback explore --seed {seed}")
}

/// The progress of the finding that is being shrunk, for the progress display.
#[derive(Default)]
pub struct ShrinkProgress {
    tries: AtomicU64,
    steps_left: AtomicU64,
}

impl ShrinkProgress {
    pub(crate) fn note(&self, tries: u32, steps_left: usize) {
        self.tries.store(tries.into(), Ordering::Relaxed);
        self.steps_left.store(steps_left as u64, Ordering::Relaxed);
    }

    pub(crate) fn text(&self) -> String {
        let tries = self.tries.load(Ordering::Relaxed);
        let steps_left = self.steps_left.load(Ordering::Relaxed);
        format!("{} left at try {tries}", counted(steps_left, "step"))
    }
}

/// The clauses and records of a corpus, without its cases.
pub(crate) fn clauses(source: &Source) -> Result<Corpus, CommandError> {
    let selects_case = |_id: &str| false;
    Ok(Corpus::load_selected(source, &selects_case)?)
}

/// Prints `why` an invariant of the shrinker is broken, and returns the internal error for a run with this seed.
pub(crate) fn internal_error(why: &str, seed: u64) -> CommandError {
    print_diagnostic(&format!("while shrinking: {why}"));
    CommandError::internal(Some(seed))
}

//! Saves findings as cases and pytest files, in a folder that belongs to the user.
//!
//! A regression fails on the service and passes on the model. Whatever else is saved goes into a subfolder that no run replays.
//! Of the files that it has not written itself, a run replaces only a case that is neither shrunk nor edited, with its test.

mod drafts;
mod entry;
pub(crate) mod findings;
mod saver;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use lookback_cases::corpus::{Corpus, Source};
use lookback_command::{CommandError, counted};
use lookback_reproduce::files::Folder;

#[doc(hidden)]
pub use drafts::Drafts;
pub(crate) use drafts::Stored;
pub(crate) use entry::{Entry, has_failure_id, is_as_saved};
pub(crate) use saver::internal_error;
pub use saver::{Event, Saver};

const DEFAULT_TARGET: &str = "explored";

/// Which findings are saved, and where.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The folder for the cases. The default is `traces` in the corpus folder, or else in the working directory.
    pub folder: Option<PathBuf>,
    /// The name of the explored service, for the file names of item programs. The default is `explored`.
    pub target: Option<String>,
    /// The maximum number of findings to save. Those of backup and restore programs come first.
    pub findings_max: usize,
    /// Whether several findings may be saved for one kind of backup, restore or export.
    pub repeats_kinds: bool,
    /// Whether the run continued after its first new difference. If not, the first difference of the item programs is saved
    /// regardless of `findings_max`.
    pub keeps_going: bool,
    /// The maximum number of attempts to shrink one program.
    pub tries_max: u32,
    /// The limit on the time for shrinking all findings.
    #[doc(hidden)]
    pub duration_max: Option<Duration>,
    #[doc(hidden)]
    pub drafts: Option<Arc<Drafts>>,
    /// Whether the corpus was only found, as in a checkout, so that nobody expects it to be written.
    pub(crate) spares_corpus: bool,
}

impl Options {
    pub(crate) fn target(&self) -> &str {
        self.target.as_deref().unwrap_or(DEFAULT_TARGET)
    }

    /// Starts the time for shrinking, with some `extra`. The result says whether it is up.
    pub(crate) fn time_limit(&self, extra: Duration) -> impl Fn() -> bool + Sync + use<> {
        let end = self
            .duration_max
            .and_then(|it| Instant::now().checked_add(it + extra));
        move || end.is_some_and(|it| Instant::now() >= it)
    }

    /// The folder for the cases, if `source` is the corpus.
    #[doc(hidden)]
    pub fn folder_in(&self, source: &Source) -> Folder {
        match (&self.folder, source) {
            (Some(folder), _) => Folder::of_tests(folder.clone()),
            (None, Source::Folder(root)) if !self.spares_corpus => {
                Folder::of_traces(root.join("traces"))
            }
            (None, _) => Folder::of_traces("traces".into()),
        }
    }
}

/// What a saved file says has found it. The whole command line would have paths of this machine.
pub(crate) fn origin(seed: u64) -> String {
    format!("lookback explore --seed {seed}")
}

/// How far the latest shrinking has come.
#[derive(Default)]
#[doc(hidden)]
pub struct Progress([AtomicU64; 2]);

impl Progress {
    pub(crate) fn note(&self, tries: u32, steps: usize) {
        self.0[0].store(tries.into(), Ordering::Relaxed);
        self.0[1].store(steps as u64, Ordering::Relaxed);
    }

    pub(crate) fn text(&self) -> String {
        let [tries, steps] = self.0.each_ref().map(|it| it.load(Ordering::Relaxed));
        format!("{} left at try {tries}", counted(steps, "step"))
    }
}

/// A corpus without its cases.
pub(crate) fn clauses(source: &Source) -> Result<Corpus, CommandError> {
    Ok(Corpus::load_selected(source, &|_| false)?)
}

//! Shrinks the programs that showed new differences, and saves each as a test case.

mod drafts;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures::StreamExt as _;
use lookback_cases::corpus::Source;
use lookback_command::CommandError;

use crate::assertion::asserting_case;
use crate::campaign::{Pair, Plan};
use crate::case_file;
use crate::difference::Cause;
use crate::exploration::Exploration;
use crate::recovery::{Explorer, Finding};
use crate::report::CauseReport;
use crate::shrink::{Shrunk, shrink_until};
#[doc(hidden)]
pub use drafts::Drafts;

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
    #[doc(hidden)]
    pub drafts: Option<Arc<Drafts>>,
}

impl Options {
    /// The folder for the cases, if `source` is the corpus.
    #[doc(hidden)]
    pub fn folder_in(&self, source: &Source) -> PathBuf {
        match (&self.folder, source) {
            (Some(folder), _) => folder.clone(),
            (None, Source::Folder(root)) => root.join("traces"),
            (None, Source::BuiltIn) => PathBuf::from("traces"),
        }
    }
}

/// What became of one finding.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Event<'a> {
    /// Its program was shrunk and saved as a case.
    #[non_exhaustive]
    Saved {
        /// The description of the difference.
        cause: &'a str,
        /// The file of the case.
        path: &'a Path,
        /// The number of steps of the shrunk program.
        steps: usize,
    },
    /// Its item program did not show the difference again, so nothing was saved.
    #[non_exhaustive]
    NotReproduced {
        cause: &'a Cause,
        /// The number of the program.
        program: u64,
    },
}

/// Shrinks and saves the selected findings of a run.
#[non_exhaustive]
pub struct Saver<'a> {
    options: &'a Options,
    run: &'a Exploration,
    folder: PathBuf,
    /// The findings of backup and restore programs.
    recovery: Vec<&'a Finding>,
    /// The unclassified differences that item programs found.
    items: Vec<&'a CauseReport>,
    /// How many findings have been saved so far.
    pub done: AtomicU64,
}

impl<'a> Saver<'a> {
    /// Selects the findings of `run` to save. `source` is the corpus, which determines the default folder.
    pub fn new(options: &'a Options, source: &Source, run: &'a Exploration) -> Self {
        let folder = options.folder_in(source);
        // One defect often shows as missing, extra and changed items at once, and in each format, so start with one finding
        // for each path. Other findings are told apart by the part of `cause` before the colon.
        let mut recovery_kinds = BTreeSet::new();
        let new_findings = run
            .recovery
            .findings
            .iter()
            .filter(|it| it.is_new && it.program.is_some());
        let (mut recovery, same_kind_findings): (Vec<_>, Vec<_>) = new_findings
            .partition(|it| recovery_kinds.insert(it.path.ok_or(it.cause.split(':').next())));
        recovery.extend(
            same_kind_findings
                .into_iter()
                .filter(|_| options.repeats_kinds),
        );
        recovery.truncate(options.findings_max);
        let items_max = if options.keeps_going {
            options.findings_max - recovery.len()
        } else {
            1
        };
        Self {
            options,
            run,
            folder,
            recovery,
            items: run.items.unjudged().take(items_max).collect(),
            done: AtomicU64::new(0),
        }
    }

    /// The number of selected findings.
    pub fn total(&self) -> u64 {
        (self.recovery.len() + self.items.len()) as u64
    }

    /// The number of new causes that a larger `findings_max` would select too.
    #[doc(hidden)]
    pub fn unselected_count(&self) -> usize {
        let findings = self.run.recovery.findings.iter();
        let recovery = findings.filter(|it| it.is_new && it.program.is_some());
        let items = self
            .run
            .items
            .unjudged()
            .filter(|_| self.options.keeps_going);
        (recovery.count() + items.count()).saturating_sub(self.total() as usize)
    }

    /// Shrinks and saves each finding, and reports it to `observe`. `pair` and `plan` rerun item programs; once `stop` is
    /// set, the current one is saved as it is, and no further one is shrunk.
    ///
    /// # Errors
    /// A case cannot be written.
    pub async fn save(
        &self,
        explorer: &Explorer,
        pair: &Pair,
        plan: &Plan,
        stop: &AtomicBool,
        observe: impl Fn(Event<'_>),
    ) -> Result<(), CommandError> {
        let (command, tries_max) = (&self.run.items.command, self.options.tries_max);
        let shrinks = self.recovery.iter().map(|finding| async move {
            (finding, explorer.shrink(finding, tries_max, command).await)
        });
        let mut shrinks =
            futures::stream::iter(shrinks).buffer_unordered(explorer.concurrent_shrinks());
        while let Some((finding, shrunk)) = shrinks.next().await {
            // A finding without a program cannot be saved as a case.
            let Some(shrunk) = shrunk else { continue };
            self.write(
                &finding.cause,
                &finding.file_name(),
                &shrunk.case_file,
                shrunk.program.steps().len(),
                &observe,
            )?;
        }
        // `first().0` is the number of the first program that showed the difference.
        for cause_report in self
            .items
            .iter()
            .take_while(|_| !stop.load(Ordering::Relaxed))
        {
            let Some(shrunk) = shrink_until(
                pair,
                plan,
                cause_report.first().0,
                &cause_report.cause,
                tries_max,
                || stop.load(Ordering::Relaxed) || explorer.is_late(),
            )
            .await
            else {
                observe(Event::NotReproduced {
                    cause: &cause_report.cause,
                    program: cause_report.first().0,
                });
                continue;
            };
            let target = &self.run.items.target;
            let (name, text, note) = item_case(pair, &shrunk, self.options, target, command).await;
            self.write(
                &format!("{}{note}", cause_report.cause),
                &name,
                &text,
                shrunk.program.steps.len(),
                &observe,
            )?;
        }
        Ok(())
    }

    fn write(
        &self,
        cause: &str,
        name: &str,
        text: &str,
        steps: usize,
        observe: impl Fn(Event<'_>),
    ) -> Result<(), CommandError> {
        let path = match self.options.drafts.as_ref().and_then(|it| it.take(name)) {
            Some(draft) => lookback_command::write(&draft, text).map(|()| draft)?,
            None => write_case(&self.folder, name, text)?,
        };
        self.done.fetch_add(1, Ordering::Relaxed);
        observe(Event::Saved {
            cause,
            path: &path,
            steps,
        });
        Ok(())
    }
}

/// The name and the text of the case for a shrunk item program, and a note if it asserts nothing.
pub(crate) async fn item_case(
    pair: &Pair,
    shrunk: &Shrunk,
    options: &Options,
    target: &str,
    command: &str,
) -> (String, String, &'static str) {
    let name = case_file::name(options.target.as_deref().unwrap_or(DEFAULT_TARGET), shrunk);
    match asserting_case(pair, shrunk, command).await {
        Some(text) => (name, text, ""),
        None => (
            name,
            case_file::text(shrunk, target, command),
            " (no clause is known to decide this: the case only observes)",
        ),
    }
}

pub(crate) fn write_case(folder: &Path, name: &str, text: &str) -> Result<PathBuf, CommandError> {
    let path = path_for_case(folder, name, text);
    lookback_command::write(&path, text).map(|()| path)
}

/// The first path for `name` that is free or already holds `text`. A saved case is never overwritten, even if it is unreadable
/// or passes now: it is a regression test.
fn path_for_case(folder: &Path, name: &str, text: &str) -> PathBuf {
    let mut path = folder.join(format!("{name}.json"));
    for number in 2.. {
        if !path.exists() || lookback_command::read(&path).is_ok_and(|saved| saved == text) {
            break;
        }
        path = folder.join(format!("{name}-{number}.json"));
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unreadable_case_is_not_overwritten() {
        let folder = std::env::temp_dir().join(format!("lookback-cases-{}", std::process::id()));
        lookback_command::write(&folder.join("a-2.json"), "saved").unwrap();
        std::fs::write(folder.join("a.json"), b"caf\xe9").unwrap();
        assert_eq!(
            path_for_case(&folder, "a", "saved"),
            folder.join("a-2.json")
        );
        assert_eq!(path_for_case(&folder, "a", "new"), folder.join("a-3.json"));
        std::fs::remove_dir_all(&folder).unwrap();
    }
}

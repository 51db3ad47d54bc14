//! Shrinks the programs that showed new differences, and saves each as a case and a pytest file.
//!
//! A regression fails on the service and passes on the model. Whatever else is saved goes into a subfolder that no run replays.

mod drafts;
mod entry;
mod selection;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures::StreamExt as _;
use lookback_cases::corpus::{Corpus, Source};
use lookback_command::{CommandError, counted};
use lookback_reproduce::files::{UNCONFIRMED, write_new};
use lookback_reproduce::{NotReproduced, Reproduction, reproduce};

use crate::assertion::failing_case;
use crate::campaign::{Pair, Plan};
use crate::case_file;
use crate::difference::Cause;
use crate::exploration::Exploration;
use crate::recovery::Explorer;
use crate::report::CauseReport;
use crate::shrink::{Shrunk, shrink, shrink_until};
#[doc(hidden)]
pub use drafts::Drafts;
pub(crate) use entry::{Entry, failure_id, is_as_saved};
use selection::Open;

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
    pub(crate) fn name_of(&self, program: &Shrunk) -> String {
        case_file::name(self.target.as_deref().unwrap_or(DEFAULT_TARGET), program)
    }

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
        /// The number of steps of the case, apart from waits.
        steps: usize,
        /// What it has shrunk to, and the file of its test.
        #[doc(hidden)]
        test: Option<(&'a Reproduction, &'a Path)>,
        /// Whether later runs replay it.
        is_regression: bool,
    },
    /// It has shrunk to the calls of the case in this file, which now stands for it too.
    #[non_exhaustive]
    Merged { cause: &'a str, path: &'a Path },
    /// Its case is saved as it was found.
    #[non_exhaustive]
    NotShrunk {
        cause: &'a str,
        path: &'a Path,
        why: &'a str,
    },
    /// Its item program did not show the difference again, so nothing was saved.
    #[non_exhaustive]
    NotReproduced {
        cause: &'a Cause,
        /// The number of the program.
        program: u64,
    },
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

/// Shrinks and saves the selected findings of a run.
#[non_exhaustive]
pub struct Saver<'a> {
    options: &'a Options,
    run: &'a Exploration,
    source: Source,
    drafts: Arc<Drafts>,
    selected: Vec<Open<'a>>,
    others: Vec<Open<'a>>,
    /// How many findings have been saved so far.
    pub done: AtomicU64,
    progress: Progress,
}

/// Where the findings are shrunk, and until when.
#[derive(Clone, Copy)]
struct Bench<'b> {
    explorer: &'b Explorer,
    pair: &'b Pair,
    plan: &'b Plan,
    stops: &'b (dyn Fn() -> bool + Sync),
}

enum Shrinking<'a> {
    Done(Box<Entry>, Box<Reproduction>),
    /// With whether its whole case still fails.
    Failed(Box<Entry>, NotReproduced, bool),
    /// No case can assert this difference, such as one of the service of `--against`.
    Observed(&'a CauseReport, Option<Box<Shrunk>>),
}

impl<'a> Saver<'a> {
    /// Selects the findings of `run` to save. `source` is the corpus, which determines the default folder.
    pub fn new(options: &'a Options, source: &Source, run: &'a Exploration) -> Self {
        let drafts = options.drafts.clone().unwrap_or_else(|| {
            Arc::new(Drafts::new(options.folder_in(source), None, String::new()))
        });
        let [selected, others] = selection::select(options, &drafts, run);
        Self {
            options,
            run,
            source: source.clone(),
            drafts,
            selected,
            others,
            done: AtomicU64::new(0),
            progress: Progress::default(),
        }
    }

    /// The number of selected findings.
    pub fn total(&self) -> u64 {
        self.selected.len() as u64
    }

    pub(crate) fn progress(&self) -> String {
        match (self.done.load(Ordering::Relaxed), self.total()) {
            (done, total) if done < total => {
                format!("{done}/{total} findings shrunk, {}", self.progress.text())
            }
            _ => "writing the tests of the findings that are not shrunk".to_owned(),
        }
    }

    /// The number of new causes that a larger `findings_max` would select too.
    #[doc(hidden)]
    pub fn unselected_count(&self) -> usize {
        self.others.len()
    }

    /// The number of those that have no case.
    pub(crate) fn unsaved_count(&self) -> usize {
        self.others
            .iter()
            .filter(|it| self.drafts.name_of(&it.cause()).is_none())
            .count()
    }

    pub(crate) fn unshrunk_count(&self) -> usize {
        self.drafts.count()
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
        let bench = Bench {
            explorer,
            pair,
            plan,
            stops: &|| stop.load(Ordering::Relaxed) || explorer.is_late(),
        };
        // The other regressions get their tests too, unless tries cost money.
        let lacks_test = |it: &&Open<'_>| {
            let is_written = self
                .drafts
                .entries()
                .get(&it.cause())
                .is_some_and(|it| it.found.pytest_crc.is_some());
            self.options.drafts.is_some()
                && self.options.tries_max > 0
                && it.is_documented()
                && !is_written
        };
        let mut selected = self.selected.clone();
        if explorer.settings().ends_at.is_some() {
            // A short case takes seconds, and must not wait for a long one that uses up the time.
            selected.sort_by_key(|it| it.failing_step().unwrap_or(usize::MAX));
        }
        let all = selected
            .iter()
            .map(|it| (*it, true))
            .chain(self.others.iter().filter(lacks_test).map(|it| (*it, false)));
        let all = Vec::from_iter(all);
        if all.is_empty() {
            return Ok(());
        }
        let corpus = clauses(&self.source)?;
        // Item programs share one process, and so its clock. More shrinkers than cores would only use up each other's time.
        let width = explorer
            .concurrent_shrinks()
            .min(std::thread::available_parallelism().map_or(1, usize::from) + 1);
        for alike in all
            .chunk_by(|one, next| matches!((one.0, next.0), (Open::Recovery(_), Open::Recovery(_))))
        {
            let shrinks = Vec::from_iter(alike.iter().map(|&(open, is_selected)| async move {
                (!stop.load(Ordering::Relaxed) && (is_selected || !explorer.is_late()))
                    .then_some(())?;
                Some((
                    open,
                    is_selected,
                    Box::pin(self.shrink(
                        bench,
                        open,
                        if is_selected {
                            self.options.tries_max
                        } else {
                            0
                        },
                    ))
                    .await?,
                ))
            }));
            let mut shrinks = futures::stream::iter(shrinks).buffered(width);
            while let Some(shrunk) = shrinks.next().await {
                let Some((open, is_selected, shrinking)) = shrunk else {
                    continue;
                };
                self.done.fetch_add(is_selected.into(), Ordering::Relaxed);
                self.write(open, shrinking, &corpus, &|event| {
                    if is_selected || !matches!(event, Event::Saved { .. }) {
                        observe(event);
                    }
                })?;
            }
        }
        Ok(())
    }

    async fn shrink(
        &self,
        bench: Bench<'_>,
        open: Open<'a>,
        tries_max: u32,
    ) -> Option<Shrinking<'a>> {
        let (
            Bench {
                explorer,
                pair,
                plan,
                stops,
            },
            command,
        ) = (bench, &self.run.items.command);
        let saved = self.drafts.entries().get(&open.cause()).cloned();
        let entry = match (open, saved) {
            // The run may have found a shorter program since its draft.
            (Open::Recovery(finding), saved)
                if !saved.as_ref().is_some_and(|it| it.is_replayed) =>
            {
                Entry {
                    path: saved.and_then(|it| it.path),
                    ..Entry::of_finding(finding, command)?
                }
            }
            (Open::Items(report), None) => {
                let (number, cause) = (report.first().0, &report.cause);
                let Some(whole) = shrink(pair, plan, number, cause, 0).await else {
                    return Some(Shrinking::Observed(report, None));
                };
                let Some(failing) = failing_case(pair, &whole, command, true).await else {
                    return Some(Shrinking::Observed(
                        report,
                        shrink_until(pair, plan, number, cause, tries_max, stops)
                            .await
                            .map(Box::new),
                    ));
                };
                Entry::new(self.options.name_of(&whole), failing)?
            }
            (_, saved) => saved?,
        };
        let service = |case| async move {
            match open {
                Open::Recovery(_) => explorer.run_case(case).await,
                Open::Items(_) => pair.run_case(&case).await,
            }
        };
        let note = |tries, steps| self.progress.note(tries, steps);
        Some(
            match reproduce(
                &entry.case,
                &entry.failure,
                explorer.limits(tries_max, stops, &note),
                service,
            )
            .await
            {
                Ok(shrunk) => Shrinking::Done(entry.into(), shrunk.into()),
                Err(why) => {
                    let fails = entry.is_replayed
                        || stops()
                        || service(entry.case.clone())
                            .await
                            .is_none_or(|it| it.failure.is_some());
                    Shrinking::Failed(entry.into(), why, fails)
                }
            },
        )
    }

    fn write(
        &self,
        open: Open<'_>,
        shrinking: Shrinking<'_>,
        corpus: &Corpus,
        observe: &dyn Fn(Event<'_>),
    ) -> Result<(), CommandError> {
        let (cause, command) = (&open.heading(), &self.run.items.command);
        let is_regression = open.is_documented()
            && matches!(
                shrinking,
                Shrinking::Done(..) | Shrinking::Failed(_, _, true)
            );
        let mut folder = self.options.folder_in(&self.source);
        folder.extend((!is_regression).then_some(UNCONFIRMED));
        self.drafts.entries().remove(&open.cause());
        let entry = match shrinking {
            Shrinking::Done(mut entry, shrunk) => {
                let same = self
                    .drafts
                    .entries()
                    .values()
                    .find(|it| {
                        is_regression
                            && is_as_saved(&it.case)
                            && it.found.shrunk
                            && it.has_calls_of(&shrunk)
                    })
                    .cloned();
                if let Some(mut same) = same {
                    same.found.causes.append(&mut entry.found.causes);
                    let path = &same.write_case(&folder)?;
                    entry.remove_files()?;
                    observe(Event::Merged { cause, path });
                    Some(same)
                } else {
                    let [path, test] = &entry.write(&shrunk, &folder, corpus, command)?;
                    observe(Event::Saved {
                        cause,
                        path,
                        steps: shrunk.call_count(),
                        test: Some((&shrunk, test)),
                        is_regression,
                    });
                    Some(*entry)
                }
            }
            Shrinking::Failed(mut entry, why, _) => {
                if !is_regression {
                    entry.remove_files()?;
                }
                let path = entry
                    .path
                    .clone()
                    .filter(|_| entry.is_replayed)
                    .map_or_else(|| entry.write_case(&folder), Ok)?;
                observe(Event::NotShrunk {
                    cause,
                    path: &path,
                    why: &why.to_string(),
                });
                Some(*entry)
            }
            Shrinking::Observed(_, Some(shrunk)) => {
                let text = case_file::text(&shrunk, &self.run.items.target, command);
                let path =
                    &write_new(&folder.join(self.options.name_of(&shrunk) + ".json"), &text)?;
                observe(Event::Saved {
                    cause,
                    path,
                    steps: shrunk.program.steps.len(),
                    test: None,
                    is_regression,
                });
                None
            }
            Shrinking::Observed(report, None) => {
                observe(Event::NotReproduced {
                    cause: &report.cause,
                    program: report.first().0,
                });
                None
            }
        };
        entry
            .filter(|_| is_regression)
            .into_iter()
            .for_each(|it| self.drafts.note(it));
        Ok(())
    }
}

//! Has the new findings of a run shrunk, and saves each.

mod selection;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures::StreamExt as _;
use lookback_cases::corpus::{Corpus, Source};
use lookback_command::{CommandError, print_diagnostic};
use lookback_gate::confirmation::{Difference, Repetition};
use lookback_reproduce::files::write_new;
use lookback_reproduce::{NotReproduced, Reproduction, reproduce};

use super::{Drafts, Entry, Options, Progress, Stored, clauses, origin};
use crate::judge::exploration::Exploration;
use crate::judge::items::Pair;
use crate::judge::items::difference::Cause;
use crate::judge::items::results::CauseReport;
use crate::run::Explorer;
use crate::run::recovery::model_failure;
use crate::settings::{Gate, Plan};
use crate::shrink::assertion::failing_case;
use crate::shrink::{Shrunk, case_file, shrink, shrink_until};
use selection::Open;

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
    /// Its case is saved without a test, because the case in the file `twin` seems to show the same defect and has one.
    #[non_exhaustive]
    #[doc(hidden)]
    Twin {
        cause: &'a str,
        path: &'a Path,
        twin: &'a Path,
    },
    /// Its shrinking has met another defect, which is saved as a case.
    #[non_exhaustive]
    #[doc(hidden)]
    Other { cause: &'a str, path: &'a Path },
    /// Its case is saved without a test.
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
            Arc::new(Drafts::in_folder(
                options.folder_in(source),
                options.target.as_deref(),
                origin(run.items.seed),
            ))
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
            _ => "writing the tests of the findings as they are".to_owned(),
        }
    }

    /// The number of new causes that a larger `findings_max` would select too.
    #[doc(hidden)]
    pub fn unselected_count(&self) -> usize {
        self.others.iter().filter(|it| it.fails_run()).count()
    }

    /// The number of those that have no case.
    pub(crate) fn unsaved_count(&self) -> usize {
        self.others
            .iter()
            .filter(|it| it.fails_run() && self.drafts.name_of(&it.cause()).is_none())
            .count()
    }

    /// The folder of the cases, and how many of them are worth shrinking further.
    pub(crate) fn unshrunk(&self) -> (&Path, usize) {
        (&self.drafts.folder.path, self.drafts.count())
    }

    /// The file of the case that stands for a cause, and its clause.
    pub(crate) fn case_of(&self, cause: &str) -> Option<(std::path::PathBuf, String)> {
        let name = self.drafts.name_of(cause)?;
        let entries = self.drafts.entries();
        let entry = entries.get(&name)?;
        Some((entry.path()?.to_owned(), entry.case.clause().to_owned()))
    }

    /// The findings to work on, each with whether it is shrunk.
    fn work(&self) -> Vec<(Open<'a>, bool)> {
        let mut selected = self.selected.clone();
        selected.sort_by_key(|it| (it.rank(), it.cost()));
        // Whoever asks for no shrinking gets the tests of the regressions as they are, unless tries cost money.
        let options = self.options;
        let wants_all =
            options.findings_max == 0 && options.drafts.is_some() && options.tries_max > 0;
        let lacks_test = |it: &&Open<'_>| {
            let entries = self.drafts.entries();
            it.is_documented()
                && entries
                    .get(&it.cause())
                    .is_none_or(|it| it.found.pytest_crc.is_none())
        };
        let as_found = self.others.iter().filter(|_| wants_all).filter(lacks_test);
        let selected = selected.into_iter().map(|it| (it, true));
        selected.chain(as_found.map(|it| (*it, false))).collect()
    }

    /// Shrinks and saves each finding, and reports it to `observe`. `pair` and `plan` rerun item programs; once `stop` is
    /// set, the current one is saved as it is, and no further one is shrunk.
    ///
    /// # Errors
    /// A case cannot be written, or Lookback has a defect.
    pub async fn save(
        &self,
        explorer: &Explorer,
        pair: &Pair,
        plan: &Plan,
        stop: &AtomicBool,
        observe: impl Fn(Event<'_>),
    ) -> Result<(), CommandError> {
        let work = self.work();
        if work.is_empty() {
            return Ok(());
        }
        let is_late = &self.options.time_limit(explorer.confirmation_time());
        let bench = Bench {
            explorer,
            pair,
            plan,
            stops: &|| stop.load(Ordering::Relaxed) || is_late(),
        };
        let corpus = clauses(&self.source)?;
        // Item programs share one process, and so its clock. More shrinkers than cores would only use up each other's time.
        let width = explorer
            .concurrent_shrinks()
            .min(std::thread::available_parallelism().map_or(1, usize::from) + 1);
        for alike in work
            .chunk_by(|one, next| matches!((one.0, next.0), (Open::Recovery(_), Open::Recovery(_))))
        {
            let shrinks = Vec::from_iter(alike.iter().map(|&(open, is_selected)| async move {
                (!stop.load(Ordering::Relaxed) && (is_selected || !is_late())).then_some(())?;
                let tries_max = if is_selected {
                    self.options.tries_max
                } else {
                    0
                };
                let shrinking = Box::pin(self.shrink(bench, open, tries_max)).await?;
                Some((open, is_selected, shrinking))
            }));
            // They are saved in their order, so that the same one of two twins gets the test in every run.
            let mut shrinks = futures::stream::iter(shrinks).buffered(width);
            while let Some(shrunk) = shrinks.next().await {
                let Some((open, is_selected, shrinking)) = shrunk else {
                    continue;
                };
                self.done.fetch_add(is_selected.into(), Ordering::Relaxed);
                let gate = &explorer.settings().gate;
                self.write(open, shrinking, &corpus, gate, &observe)?;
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
        let (explorer, pair, plan, stops) = (bench.explorer, bench.pair, bench.plan, bench.stops);
        let command = &self.drafts.command;
        let saved = self.drafts.entries().get(&open.cause()).cloned();
        let entry = match (open, saved) {
            // The run may have found a shorter program since its draft.
            (Open::Recovery(finding), saved)
                if !saved.as_ref().is_some_and(|it| it.is_replayed) =>
            {
                Entry {
                    file: saved.and_then(|it| it.file),
                    ..Entry::of_finding(finding, command)?
                }
            }
            (Open::Items(report), None) => {
                let (number, cause) = (report.first().0, &report.cause);
                let Some(whole) = shrink(pair, plan, number, cause, 0).await else {
                    return Some(Shrinking::Observed(report, None));
                };
                let Some(failing) = failing_case(pair, &whole, command, true).await else {
                    let shrunk = shrink_until(pair, plan, number, cause, tries_max, stops).await;
                    return Some(Shrinking::Observed(report, shrunk.map(Box::new)));
                };
                Entry::new(case_file::name(self.options.target(), &whole), failing)?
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
        let limits = explorer.limits(tries_max, stops, &note);
        Some(
            match reproduce(&entry.case, &entry.failure, limits, service).await {
                Ok(shrunk) if self.is_spoilt(explorer, open, &entry, &shrunk).await => {
                    Shrinking::Failed(entry.into(), NotReproduced::ByService, true)
                }
                Ok(shrunk) => Shrinking::Done(entry.into(), shrunk.into()),
                Err(why @ NotReproduced::ByModel)
                    if model_failure(&entry.case.program(), explorer.instances.identities())
                        .await
                        .is_some() =>
                {
                    Shrinking::Failed(entry.into(), why, false)
                }
                Err(why) => {
                    let fails = entry.is_replayed
                        || stops()
                        || service(entry.case.program())
                            .await
                            .is_none_or(|it| it.failure.is_some());
                    Shrinking::Failed(entry.into(), why, fails)
                }
            },
        )
    }

    /// Whether shrinking, which trusts the clock and asks only the exact model, has left a case that accuses a correct service.
    async fn is_spoilt(
        &self,
        explorer: &Explorer,
        open: Open<'_>,
        entry: &Entry,
        shrunk: &Reproduction,
    ) -> bool {
        let (Open::Recovery(_), Ok(corpus)) = (open, clauses(&self.source)) else {
            return false;
        };
        let mut entry = entry.clone();
        entry.replace_case(shrunk, &corpus, "");
        let may_run = explorer.instances.has_forced_clock();
        let examined = Box::pin(explorer.examine(&entry, Vec::new(), may_run)).await;
        // The shrinker has measured how often it fails.
        let is_failure =
            |it: Difference| it.repetition == Repetition::Passes || it.rule(false).is_failure();
        examined.is_ok_and(|it| !is_failure(it.0))
    }

    fn write(
        &self,
        open: Open<'_>,
        shrinking: Shrinking<'_>,
        corpus: &Corpus,
        gate: &Gate,
        observe: &dyn Fn(Event<'_>),
    ) -> Result<(), CommandError> {
        let (cause, drafts) = (&open.cause(), &self.drafts);
        let is_regression = open.is_documented()
            && matches!(
                shrinking,
                Shrinking::Done(..) | Shrinking::Failed(_, _, true)
            );
        let folder = if is_regression {
            drafts.folder.clone()
        } else {
            drafts.folder.unconfirmed()
        };
        drafts.entries().remove(&open.cause());
        match shrinking {
            Shrinking::Done(mut entry, shrunk) if !is_regression => {
                let (path, test) = entry.write(&shrunk, &folder, corpus, &drafts.command)?;
                observe(event(cause, &Stored::Own(path, test), &shrunk, false));
            }
            Shrinking::Done(entry, shrunk) => {
                let others = shrunk
                    .others
                    .iter()
                    .map(|it| entry.of_other(it, corpus, &drafts.command));
                let others =
                    Vec::from_iter(others.filter(|it| gate.fails(it.found.tier, &it.case.title)));
                let stored = drafts.store(*entry, &shrunk, corpus)?;
                observe(event(cause, &stored, &shrunk, true));
                for other in others {
                    self.write_other(other, observe)?;
                }
            }
            Shrinking::Failed(_, NotReproduced::Internal(why), _) => {
                return Err(internal_error(&why, self.run.items.seed));
            }
            Shrinking::Failed(mut entry, why, _) => {
                if !is_regression {
                    entry.remove_files()?;
                }
                let saved = entry
                    .path()
                    .filter(|_| entry.is_replayed)
                    .map(Path::to_owned);
                let path = &saved.map_or_else(|| entry.write_case(&folder), Ok)?;
                observe(Event::NotShrunk {
                    cause,
                    path,
                    why: &why.to_string(),
                });
                if is_regression {
                    drafts.note(*entry);
                }
            }
            Shrinking::Observed(_, Some(shrunk)) => {
                let target = self.options.target.as_deref().unwrap_or("The service");
                let text = case_file::text(&shrunk, target, &drafts.command);
                let name = case_file::name(self.options.target(), &shrunk);
                let path = &write_new(&folder.path.join(name + ".json"), &text)?;
                let steps = shrunk.program.steps.len();
                observe(Event::Saved {
                    cause,
                    path,
                    steps,
                    test: None,
                    is_regression,
                });
            }
            Shrinking::Observed(report, None) => observe(Event::NotReproduced {
                cause: &report.cause,
                program: report.first().0,
            }),
        }
        Ok(())
    }

    /// Saves a defect that shrinking has met, unless a case stands for it. An error says enough to recognise it among the findings.
    fn write_other(
        &self,
        mut other: Entry,
        observe: &dyn Fn(Event<'_>),
    ) -> Result<(), CommandError> {
        let findings = self.run.recovery.findings.iter();
        let mut failures = findings.filter_map(|it| it.failure.as_deref());
        let is_reported =
            other.failure.0.got.is_error() && failures.any(|it| it.is_like(&other.failure));
        let cause = &other.case.title.clone();
        if !is_reported && self.drafts.name_of(cause).is_none() {
            let path = &other.write_case(&self.drafts.folder)?;
            self.drafts.note(other);
            observe(Event::Other { cause, path });
        }
        Ok(())
    }
}

/// The error for a broken invariant of the shrinker, in a run with this seed.
pub(crate) fn internal_error(why: &str, seed: u64) -> CommandError {
    print_diagnostic(&format!("while shrinking: {why}"));
    CommandError::internal(Some(seed))
}

fn event<'e>(
    cause: &'e str,
    stored: &'e Stored,
    shrunk: &'e Reproduction,
    is_regression: bool,
) -> Event<'e> {
    match stored {
        Stored::Own(path, Some(test)) => Event::Saved {
            cause,
            path,
            steps: shrunk.call_count(),
            test: Some((shrunk, test)),
            is_regression,
        },
        Stored::Own(path, None) => Event::NotShrunk {
            cause,
            path,
            why: shrunk.why_no_test(),
        },
        Stored::Twin(path, twin) => Event::Twin { cause, path, twin },
        Stored::Merged(path) => Event::Merged { cause, path },
    }
}

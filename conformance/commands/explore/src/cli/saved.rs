//! Tells the failures of a run, with what shrinking has made of them and the commands that run their files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use lookback_cases::corpus::{Clause, Corpus};
use lookback_command::{columns, counted};
use lookback_gate::story::{self, Story};
use lookback_reproduce::Reproduction;

use super::args::ExploreArgs;
use crate::judge::exploration::Exploration;
use crate::save::{Event, Saver};

/// A cause that fails the run.
#[derive(Default)]
struct Failure {
    cause: String,
    has_fault: bool,
    story: Story,
    clause: String,
    case: Option<PathBuf>,
    test: Option<(Reproduction, PathBuf)>,
}

pub struct Failures {
    all: Vec<Failure>,
    /// The cases of differences that no clause decides.
    apart: Vec<PathBuf>,
}

impl Failures {
    pub fn of(run: &Exploration) -> Self {
        let recovery = run
            .recovery
            .findings
            .iter()
            .filter(|it| it.is_new)
            .map(|it| Failure {
                cause: it.cause.clone(),
                has_fault: it.fault.is_some(),
                story: it.story(),
                clause: it.clause.clone(),
                case: it.replayed.as_ref().map(|it| PathBuf::from(&it.0)),
                test: None,
            });
        let items = run.items.unjudged().map(|it| Failure {
            cause: it.cause.to_string(),
            story: it.story(),
            ..Failure::default()
        });
        Self {
            all: recovery.chain(items).collect(),
            apart: Vec::new(),
        }
    }

    pub fn note(&mut self, event: Event<'_>) {
        let (cause, path) = match event {
            Event::NotReproduced { cause, .. } => (cause.to_string(), None),
            Event::Saved { cause, path, .. }
            | Event::Merged { cause, path }
            | Event::Twin { cause, path, .. }
            | Event::Other { cause, path }
            | Event::NotShrunk { cause, path, .. } => (cause.to_owned(), Some(path.to_owned())),
        };
        if let Event::Other { .. } = event {
            let mut story = Story::new(story::Severity::default(), &cause);
            story.fact("seen", "while another failure was shrunk");
            self.all.push(Failure {
                cause: cause.clone(),
                story,
                ..Failure::default()
            });
        }
        let Some(failure) = self.all.iter_mut().find(|it| it.cause == cause) else {
            return self.apart.extend(path);
        };
        failure.case = path;
        match event {
            Event::Saved { test, .. } => {
                failure.test = test.map(|(shrunk, path)| (shrunk.clone(), path.to_owned()))
            }
            Event::Merged { path: twin, .. } | Event::Twin { twin, .. } => {
                failure.story.note = format!(" (probably the defect of {})", twin.display());
                failure.story.is_repetition = true;
            }
            Event::NotShrunk { why, .. } => failure.story.fact("no test", why),
            Event::NotReproduced { .. } => failure
                .story
                .fact("flaky", "its program did not show it again"),
            Event::Other { .. } => {}
        }
    }

    /// The stories, the worst first, and what is left for a later run. `command` repeats this one.
    pub fn text(
        self,
        args: &ExploreArgs,
        corpus: &Corpus,
        saver: Option<&Saver<'_>>,
        command: &str,
    ) -> String {
        let mut stories = Vec::from_iter(self.all.into_iter().map(|mut it| {
            if let Some((case, clause)) = saver.and_then(|saver| saver.case_of(&it.cause)) {
                it.case.get_or_insert(case);
                // Only shrinking finds the clause that the failing assertion is about.
                it.clause = if it.test.is_some() { clause } else { it.clause };
            }
            (
                (!it.has_fault, it.story.severity, it.test.is_none()),
                it.told(args, corpus, command),
            )
        }));
        stories.sort_by_key(|it| it.0);
        let (mut stories, mut titles) = (
            Vec::from_iter(stories.into_iter().map(|it| it.1)),
            BTreeSet::new(),
        );
        stories.retain(|it| titles.insert(it.title.clone()) || args.verbose);
        stories.sort_by_key(|it| it.is_repetition);
        let told = match args.verbose {
            true => stories.iter().map(|it| it.text(columns()) + "\n").collect(),
            false => story::listing(&stories, "--verbose shows all", columns(), |it| {
                it.text(columns())
            }),
        };
        let apart = self.apart.first().and_then(|it| it.parent()).map(|folder| {
            format!(
                "saved apart, since no clause says what is right: {} in {}\n",
                counted(self.apart.len(), "case"),
                folder.display()
            )
        });
        told + &apart.unwrap_or_default() + &saver.map(|it| rest(args, it)).unwrap_or_default()
    }
}

impl Failure {
    fn told(self, args: &ExploreArgs, corpus: &Corpus, command: &str) -> Story {
        let (mut story, clause) = (self.story, corpus.clauses.get(&self.clause));
        let file = self.test.as_ref().map(|it| &it.1).or(self.case.as_ref());
        let note = file
            .map(|it| format!(" ({})", it.display()))
            .unwrap_or_default();
        match &self.test {
            Some((shrunk, test)) => {
                story = shrunk.story(clause);
                story.command("test", &args.pytest_command(test));
            }
            None => story.fact("promise", &clause.map(Clause::citation).unwrap_or_default()),
        }
        let repeat = self.case.as_deref().map(|it: &Path| args.check_command(it));
        story.command("repeat", repeat.as_deref().unwrap_or(command));
        story.title = format!("FAIL  {}", story.title);
        story.note = if story.is_repetition {
            story.note
        } else {
            note
        };
        story
    }
}

/// Says in one line what is left for a later run.
fn rest(args: &ExploreArgs, saver: &Saver<'_>) -> String {
    match (saver.unshrunk(), saver.unsaved_count()) {
        ((folder, count @ 1..), _) => {
            format!(
                "saved, but not shrunk: {}; to get their tests: {}\n",
                counted(count, "case"),
                args.shrink_command(folder, count)
            )
        }
        (_, count @ 1..) => {
            let all = saver.total() + saver.unselected_count() as u64;
            format!(
                "not saved: {}; --shrink {all} shrinks and saves each\n",
                counted(count, "further cause")
            )
        }
        _ => String::new(),
    }
}

//! Tells the failures of a run, with what shrinking has made of them and the commands that run their files.

use std::path::PathBuf;

use lookback_cases::corpus::{Clause, Corpus};
use lookback_command::{columns, counted};
use lookback_gate::story::{self, Severity, Story};
use lookback_reproduce::Reproduction;

use super::args::ExploreArgs;
use crate::judge::exploration::Exploration;
use crate::save::{Event, Saver};

/// A cause that fails the run.
#[derive(Default)]
struct Failure {
    has_fault: bool,
    story: Story,
    clause: String,
    case: Option<PathBuf>,
    test: Option<(Reproduction, PathBuf)>,
}

#[derive(Default)]
pub struct Failures {
    /// Each with its cause.
    all: Vec<(String, Failure)>,
    /// The cases of differences that no clause decides.
    apart: Vec<PathBuf>,
}

impl Failures {
    pub fn of(run: &Exploration) -> Self {
        let mut failures = Self::default();
        for finding in run.recovery.findings.iter().filter(|it| it.is_new) {
            let failure = failures.add(&finding.cause, finding.story());
            (failure.has_fault, failure.clause) = (finding.fault.is_some(), finding.clause.clone());
            failure.case = finding.replayed.as_ref().map(|it| PathBuf::from(&it.0));
        }
        for report in run.items.unjudged() {
            failures.add(&report.cause.to_string(), report.story());
        }
        failures
    }

    fn add(&mut self, cause: &str, story: Story) -> &mut Failure {
        let failure = &mut self.all.push_mut((cause.to_owned(), Failure::default())).1;
        failure.story = story;
        failure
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
            self.add(&cause, Story::new(Default::default(), &cause));
        }
        let Some((_, failure)) = self.all.iter_mut().find(|it| it.0 == cause) else {
            return self.apart.extend(path);
        };
        failure.case = path;
        let story = &mut failure.story;
        match event {
            Event::Saved { test, .. } => failure.test = test.map(|it| (it.0.clone(), it.1.into())),
            Event::Merged { path: twin, .. } | Event::Twin { twin, .. } => {
                story.note = format!(" (probably the defect of {})", twin.display());
                story.is_repetition = true;
            }
            Event::NotShrunk { why, .. } => story.fact("no test", why),
            Event::NotReproduced { .. } => story.fact("flaky", "its program did not show it again"),
            Event::Other { .. } => story.fact("seen", "while another failure was shrunk"),
        }
    }

    /// The stories, the worst first, and what is left for a later run. `command` repeats this one.
    pub fn text(
        mut self,
        args: &ExploreArgs,
        corpus: &Corpus,
        saver: Option<&Saver<'_>>,
        command: &str,
    ) -> String {
        let rank = |it: &Failure| (!it.has_fault, it.story.severity, it.test.is_none());
        (self.all).sort_by_key(|(_, it)| (it.story.is_repetition, rank(it)));
        let mut stories = Vec::<Story>::new();
        for (cause, mut failure) in self.all {
            if let Some((case, clause)) = saver.and_then(|it| it.case_of(&cause)) {
                failure.case.get_or_insert(case);
                // Only shrinking finds the clause that the failing assertion is about.
                failure.clause = failure.test.as_ref().map_or(failure.clause, |_| clause);
            }
            let story = failure.told(args, corpus, command);
            if args.verbose || stories.iter().all(|it| it.title != story.title) {
                stories.push(story);
            }
        }
        let mut text = match args.verbose {
            true => stories.iter().map(|it| it.text(columns()) + "\n").collect(),
            false => story::listing(&stories, "--verbose shows all", |it| it.text(columns())),
        };
        if let Some(folder) = self.apart.first().and_then(|it| it.parent()) {
            let (cases, folder) = (counted(self.apart.len(), "case"), folder.display());
            text += &format!("saved apart, since no clause decides: {cases} in {folder}\n");
        }
        text + &saver.map(|it| rest(args, it)).unwrap_or_default()
    }
}

impl Failure {
    fn told(self, args: &ExploreArgs, corpus: &Corpus, command: &str) -> Story {
        let (mut story, clause) = (self.story, corpus.clauses.get(&self.clause));
        match &self.test {
            Some((shrunk, test)) => {
                story = shrunk.story(clause);
                story.command("test", &args.pytest_command(test));
            }
            // The clause of a path is about its items.
            None if story.severity == Severity::Rejection => {}
            None => story.fact("promise", &clause.map(Clause::citation).unwrap_or_default()),
        }
        let repeat = self.case.as_deref().map(|it| args.check_command(it));
        story.command("repeat", repeat.as_deref().unwrap_or(command));
        story.title = format!("FAIL  {}", story.title);
        if let (Some(file), false) = (self.test.map(|it| it.1).or(self.case), story.is_repetition) {
            story.note = format!(" ({})", file.display());
        }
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

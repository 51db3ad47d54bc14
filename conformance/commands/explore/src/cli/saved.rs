//! Formats the failures of a run without a baseline, with their shrunk cases and the commands that rerun them. `cli/output.rs` prints
//! the text.
//!
//! A *cause* is a class of failures with one symptom, a *story* is its description in the report, and a *clause* is a rule of DynamoDB.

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
    cause: String,
    has_fault: bool,
    /// The description to print if the failure has no pytest file.
    story: Story,
    clause: String,
    case: Option<PathBuf>,
    test: Option<Test>,
}

/// What a failure has shrunk to, and its pytest file.
struct Test {
    shrunk: Reproduction,
    path: PathBuf,
}

#[derive(Default)]
pub struct Failures {
    all: Vec<Failure>,
    /// The saved cases of differences that violate no clause, and therefore do not fail the run.
    unconfirmed_cases: Vec<PathBuf>,
}

impl Failures {
    pub fn of(run: &Exploration) -> Self {
        let mut failures = Self::default();
        for finding in run.recovery.new_findings() {
            failures.all.push(Failure {
                has_fault: finding.fault.is_some(),
                clause: finding.clause.clone(),
                case: finding.replayed.as_ref().map(|it| PathBuf::from(&it.file)),
                ..Failure::new(finding.cause.clone(), finding.story())
            });
        }
        for report in run.items.unjudged() {
            failures
                .all
                .push(Failure::new(report.cause.to_string(), report.story()));
        }
        failures
    }

    /// Records the outcome of shrinking and saving one cause.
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
            let story = Story::new(Default::default(), &cause);
            self.all.push(Failure::new(cause.clone(), story));
        }
        let Some(failure) = self.all.iter_mut().find(|it| it.cause == cause) else {
            self.unconfirmed_cases.extend(path);
            return;
        };
        failure.case = path;
        let story = &mut failure.story;
        match event {
            Event::Saved { test, .. } => {
                failure.test = test.map(|(shrunk, path)| Test {
                    shrunk: shrunk.clone(),
                    path: path.to_owned(),
                });
            }
            Event::Merged { path: twin, .. } | Event::Twin { twin, .. } => {
                story.note = format!(" (probably the defect of {})", twin.display());
                story.is_repetition = true;
            }
            Event::NotShrunk { why, .. } => story.fact("no test", why),
            Event::NotReproduced { .. } => story.fact("flaky", "its program did not show it again"),
            Event::Other { .. } => story.fact("seen", "while another failure was shrunk"),
        }
    }

    /// Formats the failures, followed by what was not shrunk or saved. `command` repeats this run. Failures that need a fault come
    /// first, then the most severe; probable duplicates come last.
    pub fn text(
        mut self,
        args: &ExploreArgs,
        corpus: &Corpus,
        saver: Option<&Saver<'_>>,
        command: &str,
    ) -> String {
        self.all.sort_by_key(|it| {
            (
                it.story.is_repetition,
                !it.has_fault,
                it.story.severity,
                it.test.is_none(),
            )
        });
        let mut stories: Vec<Story> = Vec::new();
        for mut failure in self.all {
            if let Some(saved) = saver.and_then(|it| it.case_of(&failure.cause)) {
                failure.case.get_or_insert(saved.path);
                // Only shrinking finds the clause that the failing assertion is about.
                if failure.test.is_some() {
                    failure.clause = saved.clause;
                }
            }
            let story = failure.into_story(args, corpus, command);
            if args.verbose || stories.iter().all(|it| it.title != story.title) {
                stories.push(story);
            }
        }
        let mut text = if args.verbose {
            stories.iter().map(|it| it.text(columns()) + "\n").collect()
        } else {
            story::listing(&stories, "--verbose shows all", |it| it.text(columns()))
        };
        if let Some(folder) = self.unconfirmed_cases.first().and_then(|it| it.parent()) {
            let cases = counted(self.unconfirmed_cases.len(), "case");
            text += &format!(
                "saved apart, since no clause decides: {cases} in {}\n",
                folder.display()
            );
        }
        if let Some(saver) = saver {
            text += &left_for_later(args, saver);
        }
        text
    }
}

impl Failure {
    fn new(cause: String, story: Story) -> Self {
        Self {
            cause,
            story,
            ..Self::default()
        }
    }

    /// The story with its clause and its commands. Without a case, only `run_command` repeats the failure.
    fn into_story(self, args: &ExploreArgs, corpus: &Corpus, run_command: &str) -> Story {
        let clause = corpus.clauses.get(&self.clause);
        let mut story = self.story;
        match &self.test {
            Some(test) => {
                story = test.shrunk.story(clause);
                story.command("test", &args.pytest_command(&test.path));
            }
            // Cite no clause for a rejected request: the clause of a recovery path is only about the items that it returns.
            None if story.severity == Severity::Rejection => {}
            None => story.fact("promise", &clause.map(Clause::citation).unwrap_or_default()),
        }
        let case_command = self.case.as_deref().map(|case| args.check_command(case));
        story.command("repeat", case_command.as_deref().unwrap_or(run_command));
        story.title = format!("FAIL  {}", story.title);
        // A probable duplicate keeps its note, which names the file of the failure that it duplicates.
        let file = self.test.map(|test| test.path).or(self.case);
        if let Some(file) = file
            && !story.is_repetition
        {
            story.note = format!(" ({})", file.display());
        }
        story
    }
}

/// Says in one line which failures a later run can shrink or save; empty if there are none.
fn left_for_later(args: &ExploreArgs, saver: &Saver<'_>) -> String {
    let unshrunk_count = saver.unshrunk_count();
    if unshrunk_count > 0 {
        let cases = counted(unshrunk_count, "case");
        let command = args.shrink_command(saver.folder(), unshrunk_count);
        return format!("saved, but not shrunk: {cases}; to get their tests: {command}\n");
    }
    let unsaved_count = saver.unsaved_count();
    if unsaved_count > 0 {
        let causes = counted(unsaved_count, "further cause");
        let all_count = saver.total() + saver.unselected_count() as u64;
        return format!("not saved: {causes}; --shrink {all_count} shrinks and saves each\n");
    }
    String::new()
}

//! Ends a run whose work is random, such as that of `explore` or `soak`: prints which causes were not expected, writes
//! them as JUnit, and updates the *expectations* (the file of the service's known causes).
//!
//! A *cause* names a symptom without ids, times or values, such as `point in time: missing items`, so that another run
//! can recognise it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Instant;

use lookback_command::{CommandError, EXIT_ERROR, INTERRUPTED, counted, ensure_updatable, print, read, update};
use lookback_reporting::incidents::Incidents;
use lookback_reporting::junit::{self, Status, Test};

use crate::files;
use crate::merge::merged;
use crate::outcome::{self, FAILED, NOT_JUDGED};

/// How many lines with the same label are printed.
const LINES_MAX: usize = 20;

/// The options of a command that concern its gate.
#[derive(Clone, Copy, Debug)]
pub struct GateOptions<'a> {
    pub command: &'static str,
    pub expectations: Option<&'a PathBuf>,
    pub update_expectations: bool,
    pub junit: Option<&'a PathBuf>,
}

/// Collects the results of one invocation, and concludes it.
#[derive(Debug)]
pub struct Gate<'a> {
    options: GateOptions<'a>,
    started: Instant,
    tests: Vec<Test>,
    unseen: BTreeSet<String>,
    /// The text of the updated expectations, and the number of their causes.
    update: Option<(String, usize)>,
    /// The text of the expectations before the run. An update needs it to merge the changes of a concurrent run.
    text_at_start: Option<String>,
    is_incomplete: bool,
    of_evidence: String,
    incidents: Incidents,
}

/// The cause under which expectations list a feature that the service does not offer.
pub fn not_offered(feature: &str) -> String {
    format!("{feature}: not offered")
}

impl<'a> Gate<'a> {
    /// Opens the gate before the work, which may take hours.
    ///
    /// # Errors
    /// The expectations are to be updated, and cannot be written.
    pub fn open(options: GateOptions<'a>) -> Result<Self, CommandError> {
        let updated = options.expectations.filter(|_| options.update_expectations);
        updated.map(|it| ensure_updatable(it)).transpose()?;
        Ok(Self {
            options,
            started: Instant::now(),
            tests: Vec::new(),
            unseen: BTreeSet::new(),
            update: None,
            text_at_start: updated.and_then(|it| read(it).ok()),
            is_incomplete: false,
            of_evidence: String::new(),
            incidents: Incidents::default(),
        })
    }

    /// The file of expectations to read. `None` if no file is named, or if this run is going to create it.
    ///
    /// # Errors
    /// The file is missing.
    pub fn file_to_read(&self) -> Result<Option<&'a Path>, CommandError> {
        match self.options.expectations {
            Some(path) if path.exists() => Ok(Some(path)),
            Some(path) if !self.options.update_expectations => Err(CommandError(files::missing(&path.display()))),
            _ => Ok(None),
        }
    }

    /// Adds a cause with an example, or a reason why something was not judged.
    pub fn add(&mut self, suite: &str, name: &str, status: Status, example: &str) {
        // Saved runs may show the same cause again.
        if self.names(status).any(|it| it == name) {
            return;
        }
        let kind = match status {
            Status::Passed => "pass",
            Status::Expected => "expected",
            Status::Unexpected => "unexpected",
            Status::NotJudged => "not judged",
        };
        self.tests.push(Test {
            suite: suite.to_owned(),
            class: format!("{}/{suite}", self.options.command),
            name: name.to_owned(),
            status,
            kind: kind.to_owned(),
            message: name.to_owned(),
            details: example.to_owned(),
            took_s: 0.0,
        });
    }

    /// Sets the expected causes that did not occur. They do not fail the run, since a random run may miss a defect.
    pub fn set_unseen(&mut self, causes: BTreeSet<String>) {
        self.unseen = causes;
    }

    /// Sets what `--update-expectations` writes: a text that lists `count` causes.
    pub fn set_update(&mut self, text: String, count: usize) {
        self.update = Some((text, count));
    }

    /// Notes that the run's findings are partial or unreliable, so that they must not replace the expectations.
    pub fn set_incomplete(&mut self, reason: &str) {
        self.is_incomplete = true;
        self.add("run", reason, Status::NotJudged, "");
    }

    /// Whether [`Self::set_incomplete`] was called.
    pub fn is_incomplete(&self) -> bool {
        self.is_incomplete
    }

    /// Sets the incidents of the whole invocation so far.
    pub fn set_incidents(&mut self, incidents: Incidents) {
        self.incidents = incidents;
    }

    /// Sets what the [evidence](crate::evidence::Evidence::last_lines) says below everything else.
    pub fn set_last_lines(&mut self, lines: String) {
        self.of_evidence = lines;
    }

    /// Prints the last lines, writes the files, and returns the exit status. `ended` is the command's own result, after
    /// its clean-up.
    ///
    /// # Errors
    /// The command has failed, or a file cannot be written.
    pub fn close(mut self, ended: Result<u8, CommandError>) -> Result<u8, CommandError> {
        let of_evidence = std::mem::take(&mut self.of_evidence);
        self.tests.extend(self.incidents.tests(self.options.command));
        self.conclude(ended).inspect(|_| print(&of_evidence))
    }

    fn conclude(mut self, ended: Result<u8, CommandError>) -> Result<u8, CommandError> {
        if self.options.expectations.is_none() && self.options.junit.is_none() {
            return ended;
        }
        let ended = ended.and_then(|status| {
            print(&self.last_lines(status));
            self.write_update(status).map(|()| status)
        });
        // An error is reported too, or the file of an earlier run would stand for this one.
        if let Some(path) = self.options.junit {
            let (status, result) = match &ended {
                Ok(status) => (*status, self.result(*status)),
                Err(error) => (EXIT_ERROR, error.to_string()),
            };
            // Some consumers reject a file without tests.
            if status == 0 {
                self.add("run", "outcome", Status::Passed, "");
            }
            // `junit::render` adds a test for the error only if no other test has failed.
            let is_bad = |it: &Test| matches!(it.status, Status::Unexpected | Status::NotJudged);
            if ended.is_err() && self.tests.iter().any(is_bad) {
                self.add("run", "outcome", Status::NotJudged, &result);
            }
            let took_s = self.started.elapsed().as_secs_f64();
            let xml = junit::render(self.options.command, took_s, self.tests, (status, &result));
            files::write_junit(path, xml)?;
        }
        ended
    }

    fn names(&self, status: Status) -> impl Iterator<Item = &str> {
        let tests = self.tests.iter().filter(move |it| it.status == status);
        tests.map(|it| it.name.as_str())
    }

    fn result(&self, status: u8) -> String {
        let count = |status| self.names(status).count();
        match (status, count(Status::Unexpected)) {
            (0, _) => outcome::nothing_unexpected(count(Status::Expected), "cause", "causes"),
            (FAILED, unexpected) => counted(unexpected, "unexpected cause"),
            (NOT_JUDGED, _) => "not everything was judged".to_owned(),
            (INTERRUPTED, _) => "the run was interrupted".to_owned(),
            _ => "the run or its clean-up ended early".to_owned(),
        }
    }

    fn last_lines(&self, status: u8) -> String {
        let lines = |label: &str, texts: Vec<&str>| {
            let more = texts.len().saturating_sub(LINES_MAX);
            let more = (more > 0).then(|| format!("and {more} more"));
            let texts = texts.iter().copied().take(LINES_MAX).chain(more.as_deref());
            String::from_iter(texts.map(|text| format!("{label:<11} {text}\n")))
        };
        // A run that does not pass may have stopped before it could see the expected causes.
        let shows_unseen = status == 0 && !self.options.update_expectations;
        let unseen = self.unseen.iter().filter(|_| shows_unseen);
        [
            "\n".to_owned(),
            lines("not seen", unseen.map(String::as_str).collect()),
            lines("not judged", self.names(Status::NotJudged).collect()),
            lines("unexpected", self.names(Status::Unexpected).collect()),
            lines("result", vec![&self.result(status)]),
        ]
        .concat()
    }

    fn write_update(&self, status: u8) -> Result<(), CommandError> {
        let (Some(path), true) = (self.options.expectations, self.options.update_expectations) else {
            return Ok(());
        };
        let is_complete = !self.is_incomplete && !matches!(status, EXIT_ERROR | INTERRUPTED);
        let file = path.display();
        let Some((text, count)) = self.update.as_ref().filter(|_| is_complete) else {
            print(&format!("{file} is unchanged, because the run is incomplete\n"));
            return Ok(());
        };
        let changed = |why: &dyn std::fmt::Display| {
            CommandError(format!("{file} has changed during the run, and is left as it is: {why}"))
        };
        update(path, || {
            let current = path.exists().then(|| read(path)).transpose();
            let current = current.map_err(|error| changed(&error))?;
            merged(self.text_at_start.as_deref(), text, current.as_deref()).map_err(|error| changed(&error))
        })?;
        print(&(files::updated(&file, *count, "cause") + "\n"));
        Ok(())
    }
}

//! [`Reproduction`], the result of shrinking. `check` and `explore` make their reports, case files and pytest files
//! from it.
//!
//! This file has its fields, and its texts for reports and case files. The modules `title`, `pytest`, `defect` and
//! `promise` add the methods for their own purposes.

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Clause;
use lookback_case_format::program::Program;
use lookback_client::Operation::{self, DescribeExport, DescribeTable, Scan};
use lookback_client::shortened;
use lookback_findings::finding::{Finding, Insight, Wanted, mask_volatile};
use lookback_findings::words;
use lookback_protocol::error::ErrorCode;
use lookback_reporting::failure_report::{FailureReport, plain};
use lookback_sequence::json::Json;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{Action, Step};
use lookback_sequence::symptom::TrackedFailure;
use serde_json::Value;

use crate::pytest;

/// The most lines that the test of a minimal case may have. A longer test is not written.
const MINIMAL_LINES_MAX: usize = 100;
/// The same limit for a case whose shrinking ran out of tries.
const UNFINISHED_LINES_MAX: usize = 40;
/// The limit on each part of [`Reproduction::observation`].
const OBSERVATION_CHARS_MAX: usize = 500;
/// The limits on [`Reproduction::outline`].
const OUTLINE_LINES_MAX: usize = 30;
const OUTLINE_LINE_CHARS_MAX: usize = 160;

/// Why shrinking has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShrinkEnding {
    /// The limit on tries was zero, so the case was not shrunk.
    AsFound,
    /// No further edit keeps the failure.
    Minimal,
    /// It has reached the limit on tries. A try is one run of an edited case on the service.
    OutOfTries,
    /// A signal or a time limit stopped it, so the result may differ between runs. The unshrunk cases in
    /// [`Reproduction::others`] have this ending too.
    Stopped,
}

/// Two times at which a case has begun, in seconds after midnight (UTC).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimesOfDay {
    pub failing_s: u32,
    pub passing_s: u32,
}

impl TimesOfDay {
    fn words(self) -> String {
        let [failing, passing] =
            [self.failing_s, self.passing_s].map(|it| format!("{:02}:{:02}", it / 3_600, it / 60 % 60));
        format!("it fails if it begins at {failing} UTC, and passes at {passing}")
    }
}

/// A case that fails on a service at its last step, and passes on the reference model. It is *literal*: its loops and
/// generated data are expanded into plain steps.
#[derive(Clone, Debug)]
pub struct Reproduction {
    /// The steps of its case file.
    pub(crate) sequence: Sequence,
    /// The steps of its pytest file, which may check more. See [`crate::sequel`].
    pub(crate) test: Sequence,
    pub failure: TrackedFailure,
    /// The message with which the model rejects its last step, if it does.
    pub(crate) rejection: Option<String>,
    /// Whether one of its imports ends as FAILED on the model too, so that a failed import is the right result.
    pub(crate) has_failed_job: bool,
    /// Whether only Lookback can advance the service's clock, and a pytest file cannot.
    pub(crate) has_forced_clock: bool,
    /// The runs on the service that shrinking has taken.
    pub tries: u32,
    pub ending: ShrinkEnding,
    /// Whether every edit has been tried, so that the failure needs all that is left.
    pub is_minimal: bool,
    /// Whether the failure depends on chance.
    pub is_flaky: bool,
    /// Set if it fails only at some times of day. Its case keeps one, which a test cannot.
    pub times_of_day: Option<TimesOfDay>,
    /// How many times the test must repeat to show the failure reliably.
    pub runs: u16,
    /// The name of the handwritten case that it comes from, if its test is to have that.
    pub(crate) name_of_case: Option<String>,
    /// Other defects that edits exposed during shrinking. They are not shrunk themselves.
    pub others: Vec<Reproduction>,
}

impl Reproduction {
    /// The fields of its case file that say what it does. They are equal for two findings with the same calls.
    pub fn calls(&self) -> Value {
        self.sequence.file()
    }

    /// The last step, which is the one that fails.
    pub(crate) fn check(&self) -> &Step {
        self.sequence.check()
    }

    /// What the last step expected, and what it got instead.
    pub(crate) fn finding(&self) -> &Finding {
        self.failure.finding()
    }

    /// The name of the operation whose response is wrong. A step that compares a table's items, waits for a table or
    /// reads an export is not a single call, and counts as the operation that it mainly uses.
    pub(crate) fn operation(&self) -> Operation {
        match self.check().action {
            Action::Items(_) => Scan,
            Action::Table(_) => DescribeTable,
            Action::Export(_) => DescribeExport,
            _ => self.check().operation().unwrap_or(self.finding().operation()),
        }
    }

    /// Whether the failure is known to need this field name or string. That is so if the case is minimal and still
    /// contains it.
    pub(crate) fn needs(&self, text: &str) -> bool {
        self.is_minimal && self.sequence.mentions(text)
    }

    /// Whether the failure needs each option of its requests. Shrinking leaves those of a handwritten case alone.
    pub(crate) fn needs_its_options(&self) -> bool {
        self.is_minimal && !self.sequence.is_handwritten
    }

    /// Whether it is worth a pytest file.
    pub fn deserves_test(&self) -> bool {
        let lines_max = match self.ending {
            _ if self.times_of_day.is_some() => return false,
            // The user has asked for the test without shrinking, however long it is.
            ShrinkEnding::AsFound => return true,
            ShrinkEnding::Stopped => return false,
            ShrinkEnding::Minimal => MINIMAL_LINES_MAX,
            ShrinkEnding::OutOfTries => UNFINISHED_LINES_MAX,
        };
        !self.is_always_skipped() && self.body().lines().count() <= lines_max
    }

    /// Why it gets no pytest file, if [`Self::deserves_test`] is false.
    pub fn why_no_test(&self) -> &'static str {
        match self.ending {
            ShrinkEnding::Stopped => "shrinking was stopped, or its time ran out",
            _ if self.times_of_day.is_some() => {
                "it depends on the time of day, which its case keeps and pytest cannot set"
            }
            _ if self.is_always_skipped() => {
                "it needs hours or days to pass, and pytest cannot advance this service's clock"
            }
            ShrinkEnding::OutOfTries => "shrinking has used up its tries",
            ShrinkEnding::AsFound | ShrinkEnding::Minimal => "it needs too many calls for a readable test",
        }
    }

    /// Whether its test needs a clock that only Lookback can move, and not pytest.
    fn is_always_skipped(&self) -> bool {
        self.has_forced_clock && pytest::needs_movable_clock(&self.test)
    }

    /// The FailureCode of an import or an export that has ended as FAILED although it should have completed. `None` if
    /// the failure is of another kind.
    pub(crate) fn failure_code(&self) -> Option<&str> {
        if self.has_failed_job || self.failure.job_failure().is_none() {
            return None;
        }
        match self.finding().insight.as_ref()? {
            Insight::Failure { code, .. } | Insight::FailedImport { code, .. } => Some(code),
            _ => None,
        }
    }

    /// The message with which the model rejects a request that the service has accepted.
    fn missed_rejection(&self) -> Option<&str> {
        if !self.finding().is_wrong_acceptance() {
            return None;
        }
        self.rejection.as_deref()
    }

    /// The description of the failure for a report, without the commands to rerun it. `clause` is the rule that it
    /// violates.
    pub fn failure_report(&self, clause: Option<&Clause>) -> FailureReport {
        let mut failure_report = lookback_findings::failure_report::of(self.finding());
        failure_report.title = self.title();
        // The message of a failed condition adds nothing to the name of its error.
        let is_failed_condition = |it: &String| it == ErrorCode::ConditionalCheckFailedException.name();
        let is_obvious = matches!(&self.finding().wanted, Wanted::Error(it) if it.iter().all(is_failed_condition));
        if let Some(message) = self.missed_rejection().filter(|_| !is_obvious) {
            failure_report.fact("because", &plain::names(message));
        }
        failure_report.fact("rule", &clause.map(Clause::citation).unwrap_or_default());
        if self.runs > 1 {
            failure_report.fact("flaky", &format!("the test runs {} times", self.runs));
        }
        if let Some(times) = self.times_of_day {
            failure_report.fact("when", &times.words());
        }
        if !self.has_forced_clock && pytest::needs_movable_clock(&self.test) {
            let note = "it needs hours or days to pass, so the test is skipped until its helper `wait` moves your emulator's clock";
            failure_report.fact("note", note);
        }
        if self.sequence.restart_count() > 0 {
            let name = pytest::RESTART_VARIABLE;
            let note = format!(
                "for the test, set {name} to a command that stops the emulator by `kill -$SIGNAL`, waits for its end, \
                 and starts it on the same data"
            );
            failure_report.fact("note", &note);
        }
        failure_report
    }

    /// Its calls as a case that cites no clause.
    pub fn case(&self) -> Option<Case> {
        self.sequence.case()
    }

    /// Its calls as a program that cites this clause. `None` if it is not a valid one.
    pub fn program(&self, clause: Option<&str>) -> Option<Program> {
        self.sequence.program(clause)
    }

    /// The JSON of its case file, to which the calling command may add fields. `clause` is the id of the rule of
    /// DynamoDB that the case cites, and `origin` says what has found the failure.
    pub fn case_file(&self, clause: Option<&str>, origin: &str) -> Value {
        let mut file = self.calls();
        file.set("title", self.title());
        file.set("clauses", Vec::from_iter(clause));
        file.set("why", format!("Found by `{origin}`: {}", self.observation()));
        file
    }

    /// The statements of its test.
    pub(crate) fn body(&self) -> String {
        pytest::body(&self.test, Some(self.finding())).text
    }

    /// The number of its steps, apart from those of the setup that only wait or compute.
    pub fn call_count(&self) -> usize {
        let is_call = |step: &Step| !(step.is_wait() || step.is_let() || step.awaits_work());
        let before_check = self.sequence.select_setup(is_call).count();
        before_check + 1
    }

    /// Describes what the service returned, and what was expected instead.
    pub fn observation(&self) -> String {
        let mut parts = self.parts_of_observation();
        for part in &mut parts {
            *part = shortened(part, OBSERVATION_CHARS_MAX);
        }
        self.repeatable(&parts.join("; "))
    }

    /// Error messages contain names that are unique to this run. This masks them, so that every run writes the same
    /// file.
    pub(crate) fn repeatable(&self, text: &str) -> String {
        if self.finding().got.is_error() || self.failure.job_failure().is_some() {
            return mask_volatile(text);
        }
        text.to_owned()
    }

    /// Up to three parts: how the response differs from the expected one, the runner's explanation of that (its
    /// *insight*, such as what the wrong items have in common), and the message with which the model rejects the
    /// request.
    fn parts_of_observation(&self) -> Vec<String> {
        let finding = self.finding();
        let has_import_failed = matches!(finding.insight, Some(Insight::FailedImport { .. }));
        let has_import_failed_wrongly = has_import_failed && self.failure_code().is_some();
        // An import has failed, but it was meant to, or its failure does not explain the wrong items.
        let is_import_irrelevant = has_import_failed && !has_import_failed_wrongly;
        // A *harm* is damage that an injected fault has done, such as a table that a restart has lost. The title
        // already describes it.
        let is_explained_by_title = finding.harm().is_some();

        let mut parts = Vec::new();
        // If an import has wrongly failed, the insight reports that, and a list of the missing items would add nothing.
        if !has_import_failed_wrongly {
            parts.push(words::difference(finding));
        }
        if !is_explained_by_title && !is_import_irrelevant {
            parts.extend(words::insight(finding));
        }
        if let Some(message) = self.missed_rejection()
            && !message.is_empty()
        {
            parts.push(format!("the reference model says: {}", mask_volatile(message)));
        }
        parts
    }

    /// The body of its test, for display in a report. The middle of a long one is omitted.
    pub fn outline(&self) -> String {
        let body = self.body();
        let mut lines = Vec::from_iter(body.lines().map(|it| shortened(it, OUTLINE_LINE_CHARS_MAX) + "\n"));
        let excess = lines.len().saturating_sub(OUTLINE_LINES_MAX);
        // The note takes a line itself, so omitting a single line would gain nothing.
        if excess > 1 {
            let middle = OUTLINE_LINES_MAX / 2;
            lines.splice(middle..middle + excess, [format!("    ({excess} more lines)\n")]);
        }
        lines.concat()
    }
}

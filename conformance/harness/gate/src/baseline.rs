//! The result of running the same tests on a changed build of a service (the *change*) and on the build before it (the
//! *baseline*).
//!
//! A command finds *suspects*: results that were worse on the change. It repeats them on both builds until the
//! [`Trial`] has decided whether that was chance. Each difference becomes an [`Entry`] of the [`Comparison`], with a
//! *standing* such as worse or better. The exit status and every report follow from the comparison.

mod incidents;
mod page;
mod promises;
pub mod table;
mod text;
mod trial;
mod turns;

use std::path::PathBuf;

use lookback_command::{CommandError, counted, print_verbatim};
use lookback_reporting::junit::{self, Status, Test};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::evidence::Evidence;
use crate::outcome::{FAILED, NOT_JUDGED};
use crate::{actions, files};
pub use incidents::after_trial;
pub use promises::{ComparedPromise, PromiseCell};
pub use trial::{Charge, Scope, Trial, Turn};
pub use turns::Badness;

/// A *grave* entry is a crash or wrong data at a request that the baseline was never sent. A new feature can have many,
/// which must not bury the rest of the report.
const GRAVE_IN_FULL_MAX: usize = 5;

/// What a difference between the builds means, the most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "BaselineStanding")]
pub enum BaselineStanding {
    /// The change gets it wrong and the baseline right, or the change gets it wrong in more places.
    Worse,
    /// It may be worse, or the change could not be judged where the baseline could.
    Undecided,
    /// It is worse, and `--accept` lets it pass.
    Accepted,
    /// It is worse, but does no harm, so it fails only with `--strict`.
    Note,
    /// The baseline would be worse than the change.
    Better,
    /// Both builds get it wrong. The change does so in other places, but in no more.
    Different,
    /// It goes wrong at times, and not more surely on the change.
    Unsteady,
    /// The change gets it wrong, and the baseline never got that far.
    NewlyVisible,
    /// Neither build was judged on it.
    LeftOut,
}

impl BaselineStanding {
    pub fn label(self) -> &'static str {
        match self {
            Self::Worse => "got worse",
            Self::Undecided => "not judged",
            Self::Accepted => "accepted",
            Self::Note => "note",
            Self::Better => "got better",
            Self::Different => "wrong in both",
            Self::Unsteady => "unsteady",
            Self::NewlyVisible => "newly visible",
            Self::LeftOut => "left out",
        }
    }
}

/// One thing, as it should be and as each build has it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Sides {
    pub expected: String,
    pub baseline: String,
    pub change: String,
}

/// One cause, with an example.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "BaselineEntry")]
pub struct Entry {
    pub standing: BaselineStanding,
    /// The cause in one line, without names or times.
    pub title: String,
    /// The ids of the cases that show it, the plainest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cases: Vec<String>,
    /// Labels and texts that say where the example is, and what the evidence is.
    pub facts: Vec<(String, String)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sides: Option<Sides>,
    /// The command that shows it again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeat: Option<String>,
    /// Whether it is a crash or wrong data at a request that the baseline was never sent.
    #[serde(skip)]
    pub is_grave: bool,
    /// What the example shows, as a sentence. People read it in place of the title, which identifies the cause.
    #[serde(skip)]
    pub headline: Option<String>,
    /// The calls that lead to the example.
    #[serde(skip)]
    pub events: Vec<lookback_reporting::failure_report::Event>,
}

impl Entry {
    pub fn new(standing: BaselineStanding, title: impl Into<String>) -> Self {
        Self {
            standing,
            title: title.into(),
            cases: Vec::new(),
            facts: Vec::new(),
            sides: None,
            repeat: None,
            is_grave: false,
            headline: None,
            events: Vec::new(),
        }
    }

    fn heading(&self) -> &str {
        self.headline.as_deref().unwrap_or(&self.title)
    }

    #[must_use]
    pub fn with(mut self, label: &str, text: impl Into<String>) -> Self {
        self.facts.push((label.to_owned(), text.into()));
        self
    }
}

/// A row of the table of paths, as each build has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChangedRow {
    pub path: String,
    pub baseline: String,
    pub change: String,
}

/// How a change compares with its baseline.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "BaselineComparison")]
pub struct Comparison {
    /// The name that the user has given the baseline, or else its program or its URL.
    pub baseline: String,
    pub change: String,
    /// How much was compared, such as `212 cases in 61 s`.
    pub extent: String,
    /// Within one standing, the most important first.
    pub entries: Vec<Entry>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changed_rows: Vec<ChangedRow>,
    /// Each promise on both builds, if the run has tried them all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub promises: Vec<ComparedPromise>,
    /// Whether the command does not look for what got better.
    #[serde(skip)]
    pub is_one_sided: bool,
    /// What says which results are right, if the report has to tell that.
    #[serde(skip)]
    pub decided_by: Option<String>,
    /// Whether the terminal tells the notes in full, and lists every other entry.
    #[serde(skip)]
    pub is_verbose: bool,
    /// See [`Self::resting_on`].
    #[serde(skip, default = "evidence_of_stored")]
    pub evidence: Evidence,
}

/// The evidence of a comparison that is read from JSON. It can pass, because whatever kept the original from passing is
/// among the entries.
fn evidence_of_stored() -> Evidence {
    let mut evidence = Evidence::default();
    evidence.add_judged("the stored comparison", true);
    evidence
}

/// The files that a user has asked for.
#[derive(Clone, Copy, Debug, Default)]
pub struct Files<'a> {
    pub junit: Option<&'a PathBuf>,
    pub html: Option<&'a PathBuf>,
}

impl Comparison {
    /// Adds the evidence of what was asked for and judged, without which a comparison does not pass. Each subject that
    /// was not judged becomes an entry, unless there is a regression, which may be the reason. The incidents of the
    /// change, such as crashes, become entries too.
    #[must_use]
    pub fn resting_on(mut self, evidence: Evidence) -> Self {
        self.entries.extend(evidence.incidents().groups().iter().map(incidents::entry));
        let has_regression = !self.with(BaselineStanding::Worse).is_empty();
        let missing = evidence.missing().filter(|_| !has_regression);
        self.entries.extend(missing.map(|[subject, why, remedy]| {
            let entry = Entry::new(BaselineStanding::Undecided, subject);
            entry.with("why", why).with("to do", remedy)
        }));
        Self { evidence, ..self }
    }

    /// The evidence, with the entries that keep the gate from passing.
    pub fn whole_evidence(&self) -> Evidence {
        let titles = |standing| self.with(standing).into_iter().map(|it| it.title.clone());
        let mut evidence = self.evidence.clone();
        evidence.add_found(titles(BaselineStanding::Worse));
        evidence.add_inconclusive(titles(BaselineStanding::Undecided));
        evidence
    }

    fn with(&self, standing: BaselineStanding) -> Vec<&Entry> {
        let entries = self.entries.iter();
        entries.filter(|it| it.standing == standing).collect()
    }

    /// The entries that keep the gate from passing, the worst first.
    fn failing(&self) -> Vec<&Entry> {
        [self.with(BaselineStanding::Worse), self.with(BaselineStanding::Undecided)].concat()
    }

    /// The entries that are shown with all their facts.
    fn in_full(&self) -> Vec<&Entry> {
        let grave = self.grave().take(GRAVE_IN_FULL_MAX).collect();
        [self.failing(), grave, self.with(BaselineStanding::Accepted)].concat()
    }

    /// Crashes and wrong data in checks that the baseline never reached. They pass, but nobody should overlook them.
    fn grave(&self) -> impl Iterator<Item = &Entry> {
        self.with(BaselineStanding::NewlyVisible).into_iter().filter(|it| it.is_grave)
    }

    /// The passing entries that are not shown in full, by standing.
    fn passing(&self) -> impl Iterator<Item = (BaselineStanding, Vec<&Entry>)> {
        [
            BaselineStanding::Note,
            BaselineStanding::Better,
            BaselineStanding::Different,
            BaselineStanding::Unsteady,
            BaselineStanding::NewlyVisible,
            BaselineStanding::LeftOut,
        ]
        .into_iter()
        .map(|standing| {
            let (mut entries, in_full) = (self.with(standing), self.in_full());
            entries.retain(|it| !in_full.contains(it));
            (standing, entries)
        })
        .filter(|(_, entries)| !entries.is_empty())
    }

    pub fn exit_status(&self) -> u8 {
        self.whole_evidence().decide().status()
    }

    /// The verdict and the numbers of entries, in one line.
    pub fn conclusion(&self) -> String {
        let verdict = match self.exit_status() {
            0 => "passed",
            FAILED => "WORSE",
            _ => "NOT JUDGED",
        };
        let count = |standing| self.with(standing).len();
        let mut text = format!("{verdict}: {} worse", count(BaselineStanding::Worse));
        if !self.is_one_sided {
            text += &format!(", {} better", count(BaselineStanding::Better));
        }
        text += " than the baseline";
        for standing in [BaselineStanding::Undecided, BaselineStanding::Accepted] {
            if count(standing) > 0 {
                text += &format!("; {} {}", count(standing), standing.label());
            }
        }
        if let count @ 1.. = count(BaselineStanding::Note) {
            text += &format!("; {}", counted(count, "note"));
        }
        if let count @ 1.. = self.grave().count() {
            text += &format!("; {count} newly visible with wrong data or a crash");
        }
        text
    }

    /// A JUnit test for each entry. What passes although it is wrong appears as skipped.
    pub fn tests(&self, command: &str) -> Vec<Test> {
        let passing = self.passing().flat_map(|(_, entries)| entries);
        let tests = self.in_full().into_iter().chain(passing).map(|entry| Test {
            suite: "against the baseline".to_owned(),
            class: format!("{command}/baseline"),
            name: format!("{}: {}", entry.standing.label(), entry.title),
            status: match entry.standing {
                BaselineStanding::Worse => Status::Unexpected,
                BaselineStanding::Undecided => Status::NotJudged,
                BaselineStanding::Better => Status::Passed,
                _ => Status::Expected,
            },
            kind: entry.standing.label().to_owned(),
            message: entry.title.clone(),
            details: entry.details(),
            took_s: 0.0,
        });
        let passed = (self.exit_status() == 0).then(|| Test {
            suite: "against the baseline".to_owned(),
            class: format!("{command}/baseline"),
            name: "nothing got worse".to_owned(),
            status: Status::Passed,
            ..Test::default()
        });
        passed.into_iter().chain(tests).collect()
    }

    /// In GitHub Actions, annotates the step and writes the job summary.
    ///
    /// # Errors
    /// The summary cannot be written.
    pub(crate) fn annotate_github(&self, command: &str) -> Result<(), CommandError> {
        if !actions::is_in_github_actions() {
            return Ok(());
        }
        for entry in self.failing().into_iter().take(actions::ANNOTATIONS_MAX) {
            let title = format!("{}: {}", entry.standing.label(), entry.heading());
            print_verbatim(&actions::annotation(&title, &entry.details()));
        }
        actions::append_job_summary(&self.summary(command))
    }

    /// Prints the comparison, writes it wherever it is wanted, and returns the exit status. `columns` is the width of a
    /// line.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn publish(
        &self,
        command: &str,
        wanted: Files<'_>,
        columns: Option<usize>,
        took_s: f64,
    ) -> Result<u8, CommandError> {
        print_verbatim(&self.text(columns));
        self.write(command, wanted, took_s)
    }

    /// [`Self::publish`] for a comparison that is already printed.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn write(&self, command: &str, wanted: Files<'_>, took_s: f64) -> Result<u8, CommandError> {
        let status = self.exit_status();
        if let Some(path) = wanted.junit {
            let xml = junit::render(command, took_s, self.tests(command), (status, ""));
            files::write_junit(path, xml)?;
        }
        if let Some(path) = wanted.html {
            files::write_report(path, &self.page(command))?;
        }
        self.annotate_github(command)?;
        Ok(status)
    }
}

/// Tells CI that the builds could not be compared, so that no report of an earlier run stands for this one. The caller
/// reports the error itself, which matters more than one of these files.
pub fn publish_error(command: &str, junit: Option<&PathBuf>, error: &CommandError) {
    let entry = Entry::new(BaselineStanding::Undecided, "the builds could not be compared");
    let comparison = Comparison {
        entries: vec![entry.with("why", error.to_string())],
        extent: "nothing".to_owned(),
        ..Comparison::default()
    };
    if let Some(path) = junit {
        let xml = junit::render(command, 0.0, comparison.tests(command), (NOT_JUDGED, ""));
        drop(files::write_junit(path, xml));
    }
    drop(comparison.annotate_github(command));
}

#[cfg(test)]
mod tests;

//! Records *incidents*: problems of a service as a whole, such as a crash, whichever test has run into them.
//!
//! Whoever notices an [`Incident`] adds it to the [`IncidentLog`] of the service. At the end of a run, the exit status,
//! the last lines of the output, the JSON and the JUnit report all read the log's [`Incidents`].
//!
//! | incident | fails the run |
//! | --- | --- |
//! | a process that has answered requests ends, although Lookback has not stopped it | yes, whether or not that happens again |
//! | it does not come back from a restart that it claims to survive | yes |
//! | it aborts when Lookback stops it by SIGTERM | yes |
//! | a job, a table or an index is still unfinished after days | yes |
//! | Lookback leaves out something that it cannot judge on any run | no, it is only counted |
//!
//! An [`Excuse`], such as that the defect is already known, keeps an incident from failing the run. That keeps CI
//! usable for a service with such a defect. An excused incident is still shown.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::junit::{Status, Test};
use crate::lines::{Lines, wrapped};

/// How many operations and cases a report names for one title.
const NAMES_MAX: usize = 3;
/// How many of a process's last lines a report shows. The JSON has more.
const PRINTED_LINES_MAX: usize = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum IncidentKind {
    /// A process of a started service has ended by itself.
    Crash,
    /// A started service has not come back from a restart.
    FailedRestart,
    /// A process of a started service has aborted when it was stopped by SIGTERM.
    AbortAtStop,
    /// Some work has not ended after days on all of the service's clocks.
    Unfinished,
    /// Lookback has left something out. That does not change the exit status.
    NotJudged,
}

/// Why an incident does not fail the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Excuse {
    /// The expectations list the failure that it belongs to.
    Expectations,
    /// The baseline has had such an incident too.
    Baseline,
    /// `--accept` names its case.
    Accepted,
    /// The baseline has had none, but that may be chance. The run does not pass either.
    Unproven,
}

/// Something that has gone wrong with the service as a whole.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Incident {
    pub kind: IncidentKind,
    /// What has happened, without names.
    pub title: String,
    /// The operation of the request that got no response, or that describes the unfinished work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operation: Option<String>,
    /// The cases or programs that it has ended.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub cases: BTreeSet<String>,
    /// The last lines of the process.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub printed: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub excuse: Option<Excuse>,
    /// Beside a baseline, what the repetitions have shown.
    #[serde(skip)]
    pub evidence: Option<String>,
}

impl Incident {
    pub fn new(kind: IncidentKind, title: impl Into<String>) -> Self {
        Self {
            kind,
            title: title.into(),
            operation: None,
            cases: BTreeSet::new(),
            printed: Vec::new(),
            excuse: None,
            evidence: None,
        }
    }

    /// Whether the service was down.
    pub fn is_outage(&self) -> bool {
        matches!(self.kind, IncidentKind::Crash | IncidentKind::FailedRestart)
    }

    pub fn fails(&self) -> bool {
        self.kind != IncidentKind::NotJudged && self.excuse.is_none()
    }

    fn is_unproven(&self) -> bool {
        self.excuse == Some(Excuse::Unproven)
    }

    /// The key that groups incidents which may be the same defect. The title of a crash or an abort will not do,
    /// because it varies with the moment and with the service's name.
    pub fn cause(&self) -> String {
        let cause = match self.kind {
            IncidentKind::Crash => "crashed",
            IncidentKind::FailedRestart => "did not come back from a restart",
            IncidentKind::AbortAtStop => "aborted at its stop",
            IncidentKind::Unfinished | IncidentKind::NotJudged => &self.title,
        };
        format!("service: {cause}")
    }
}

/// The incidents of one service, which all its processes and cases add to. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct IncidentLog(Arc<Mutex<Vec<Incident>>>);

impl IncidentLog {
    fn all(&self) -> MutexGuard<'_, Vec<Incident>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the position of the new incident.
    pub fn add(&self, incident: Incident) -> usize {
        let mut all = self.all();
        all.push(incident);
        all.len() - 1
    }

    /// Notes that the incident at `position` has ended this case.
    pub fn add_case(&self, position: usize, case_id: &str) {
        if let Some(incident) = self.all().get_mut(position) {
            incident.cases.insert(case_id.to_owned());
        }
    }

    /// The position that the next incident will have.
    pub fn next_position(&self) -> usize {
        self.all().len()
    }

    /// Takes back the incidents from `position` on, because an experiment of Lookback may have caused them.
    pub fn withdraw_from(&self, position: usize) {
        self.all().truncate(position);
    }

    pub fn incidents(&self) -> Incidents {
        self.incidents_from(0)
    }

    pub fn incidents_from(&self, position: usize) -> Incidents {
        Incidents(self.all().iter().skip(position).cloned().collect())
    }
}

/// The incidents of a run, in the order in which they were noticed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Incidents(Vec<Incident>);

impl Incidents {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Incident> {
        self.0.iter()
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Incident> {
        self.0.iter_mut()
    }

    pub fn outage_count(&self) -> usize {
        self.iter().filter(|it| it.is_outage()).count()
    }

    /// Whether any of them fails the run.
    pub fn fail_run(&self) -> bool {
        self.iter().any(Incident::fails)
    }

    /// Whether any of them fails the run, or leaves it without a verdict.
    pub fn prevent_pass(&self) -> bool {
        self.iter().any(|it| it.fails() || it.is_unproven())
    }

    /// Gives `excuse` to each failing incident that it `applies` to.
    #[must_use]
    pub fn excused(mut self, excuse: Excuse, applies: impl Fn(&Incident) -> bool) -> Self {
        for incident in &mut self.0 {
            if incident.fails() && applies(incident) {
                incident.excuse = Some(excuse);
            }
        }
        self
    }

    /// Excuses the incidents of the cases that `--accept` names. Other cases and random programs may run into the same
    /// defect, so that includes those with the same title and operation.
    #[must_use]
    pub fn accepting(self, names: &BTreeSet<String>) -> Self {
        let mut named = self.0.clone();
        named.retain(|it| !it.cases.is_disjoint(names));
        self.excused(Excuse::Accepted, |incident| {
            let mut named = named.iter();
            named.any(|it| it.title == incident.title && it.operation == incident.operation)
        })
    }

    /// For a changed build: excuses the incidents whose cause the `baseline` build has had too, on the same work. The
    /// rest are `Unproven`, because only repeating them on both builds can rule out chance.
    #[must_use]
    pub fn beside(self, baseline: &Self) -> Self {
        let causes = BTreeSet::from_iter(baseline.iter().map(Incident::cause));
        self.excused(Excuse::Baseline, |it| causes.contains(&it.cause())).excused(Excuse::Unproven, |_| true)
    }

    /// A phrase for each title that fails the run, such as `the service crashed (9 times)`.
    pub fn failures(&self) -> Vec<String> {
        self.summaries(Incident::fails)
    }

    /// Like [`Self::failures`], for those that leave the run without a verdict.
    pub fn unproven(&self) -> Vec<String> {
        self.summaries(Incident::is_unproven)
    }

    fn summaries(&self, is_wanted: fn(&Incident) -> bool) -> Vec<String> {
        let groups = self.groups().into_iter();
        let wanted = groups.filter(|it| is_wanted(it.first));
        wanted.map(|it| it.summary()).collect()
    }

    /// A paragraph for each title.
    pub fn text(&self, columns: Option<usize>) -> String {
        let mut text = String::new();
        for group in self.groups() {
            let label = match (group.first.kind, group.first.excuse) {
                (IncidentKind::NotJudged, _) | (_, Some(Excuse::Unproven)) => "not judged:",
                (_, Some(_)) => "expected:",
                (_, None) => "FAIL ",
            };
            text += &wrapped(&format!("{label} {}", group.summary()), 6, columns);
            text += &group.details(columns);
        }
        text
    }

    /// A JUnit test for each title.
    pub fn tests(&self, command: &str) -> Vec<Test> {
        let test = |group: Group<'_>| {
            let (status, kind) = match group.first.fails() {
                true => (Status::Unexpected, "unexpected"),
                false if group.first.is_unproven() => (Status::NotJudged, "not judged"),
                false => (Status::Expected, "not counted"),
            };
            Test {
                suite: "service".to_owned(),
                class: format!("{command}/service"),
                name: group.first.title.clone(),
                status,
                kind: kind.to_owned(),
                message: group.summary(),
                details: group.details(None),
                took_s: 0.0,
            }
        };
        self.groups().into_iter().map(test).collect()
    }

    /// Adds the member `incidents` to a report that is a JSON object with other members, unless there are none.
    pub fn add_to_json(&self, report: String) -> String {
        // Parsing the report would lose the order of its members.
        let Some(members) = report.strip_prefix('{').filter(|_| !self.is_empty()) else {
            return report;
        };
        let incidents = serde_json::to_string_pretty(self).unwrap_or_default();
        let indented = incidents.replace('\n', "\n  ");
        format!("{{\n  \"incidents\": {indented},{members}")
    }

    /// One group for each title and excuse.
    pub fn groups(&self) -> Vec<Group<'_>> {
        let mut groups: Vec<Group<'_>> = Vec::new();
        for incident in self.iter() {
            let is_own =
                |group: &&mut Group<'_>| group.first.title == incident.title && group.first.excuse == incident.excuse;
            match groups.iter_mut().find(is_own) {
                Some(group) => group.all.push(incident),
                None => groups.push(Group { first: incident, all: vec![incident] }),
            }
        }
        // The end of a log is what a CI system shows, so the failures come last.
        groups.sort_by_key(|it| it.first.fails());
        groups
    }
}

/// The incidents with one title and one excuse.
pub struct Group<'a> {
    pub first: &'a Incident,
    all: Vec<&'a Incident>,
}

impl Group<'_> {
    /// The title, and how often it has happened.
    pub fn summary(&self) -> String {
        match self.all.len() {
            1 => self.first.title.clone(),
            count => format!("{} ({count} times)", self.first.title),
        }
    }

    /// Labels and texts that say where to look.
    pub fn facts(&self) -> Vec<(&'static str, String)> {
        let operations = self.all.iter().flat_map(|it| &it.operation);
        let cases = self.all.iter().flat_map(|it| &it.cases);
        let printed = &self.first.printed;
        let skipped_count = printed.len().saturating_sub(PRINTED_LINES_MAX);
        let last_lines = printed.get(skipped_count..).unwrap_or_default();
        let mut facts = vec![
            ("at", first_names(operations.collect())),
            ("in", first_names(cases.collect())),
            ("printed", last_lines.join("\n")),
            ("evidence", self.first.evidence.clone().unwrap_or_default()),
        ];
        if self.first.kind == IncidentKind::Unfinished {
            let advice = "if the service only needs more real time, raise --max-wait";
            facts.push(("hint", advice.to_owned()));
        }
        facts.retain(|(_, text)| !text.is_empty());
        facts
    }

    fn details(&self, columns: Option<usize>) -> String {
        let mut lines = Lines::new(2, 9, columns);
        for (label, text) in self.facts() {
            lines.line(label, &text);
        }
        lines.text()
    }
}

/// Such as `a, b, c, and 2 more`.
fn first_names(names: BTreeSet<&String>) -> String {
    let first = Vec::from_iter(names.iter().take(NAMES_MAX).map(|it| it.as_str())).join(", ");
    match names.len().saturating_sub(NAMES_MAX) {
        0 => first,
        count => format!("{first}, and {count} more"),
    }
}

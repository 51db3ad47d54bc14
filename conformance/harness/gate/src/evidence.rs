//! Decides the exit status of `check`, `explore`, `soak` and `bench`.
//!
//! Finding nothing is not enough to pass: a run whose restores all time out has found no wrong item, but has checked
//! none either. So a command collects [`Evidence`]: what was found, and each *subject* that the user has asked for,
//! such as point-in-time restores, with its [`Coverage`]. [`Evidence::decide`] is the only source of a [`Decision`],
//! and so of status 0:
//!
//! | evidence | status |
//! | --- | --- |
//! | something unexpected was found, or a [loss](lookback_reporting::losses) or an [incident](lookback_reporting::incidents) has no excuse | 1 |
//! | a subject was not judged (is *missing*), a check was inconclusive, a loss is in doubt, or nothing at all was judged | 3 |
//! | every subject was judged, is not offered, or was left out by an option | 0 |
//!
//! Errors, signals and the clean-up can only make that status [worse](crate::outcome::worse).

pub mod paths;

use lookback_reporting::incidents::Incidents;
use lookback_reporting::lines::wrapped;
use lookback_reporting::losses::{Group, Losses};
use serde::{Deserialize, Serialize};

use crate::outcome::{FAILED, NOT_JUDGED};

/// For [`Coverage::LeftOut`]: the user has declared that the service lacks the subject.
pub const LACKS: &str = "--lacks";
/// For [`Coverage::LeftOut`]: the file of known failures lists that the subject cannot be judged.
pub const EXPECTATIONS: &str = "the expectations";
/// The subject of `--persistent` and `--restart-cmd`.
pub const RESTARTS: &str = "restarts";

/// Whether a run has judged one subject, such as a recovery path. Of several tries, the earliest variant here counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Coverage {
    /// It was found to be right, or wrong.
    Judged,
    /// The service has refused this very subject.
    NotOffered,
    /// It was not judged, and there is no excuse for that. `remedy` tells the user what to do.
    Missing { why: String, remedy: String },
    /// This option, or this limit of the test setup, has narrowed what was asked for.
    LeftOut(String),
}

impl Coverage {
    pub fn missing(why: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self::Missing { why: why.into(), remedy: remedy.into() }
    }

    pub fn left_out(by: &str) -> Self {
        Self::LeftOut(by.to_owned())
    }

    pub fn is_missing(&self) -> bool {
        matches!(self, Self::Missing { .. })
    }
}

/// What a run was asked for, has judged, and has found. Empty evidence does not pass.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Evidence {
    asked: Vec<(String, Coverage)>,
    found: Vec<String>,
    inconclusive: Vec<String>,
    incidents: Incidents,
    losses: Losses,
}

/// An exit status, with the reasons why it is not 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    status: u8,
    reasons: Vec<String>,
}

impl Decision {
    pub fn status(&self) -> u8 {
        self.status
    }

    pub fn reasons(&self) -> &[String] {
        &self.reasons
    }
}

impl Evidence {
    pub fn add(&mut self, subject: &str, coverage: Coverage) {
        self.asked.push((subject.to_owned(), coverage));
    }

    /// Notes that `subject` was judged, if it `was`.
    pub fn add_judged(&mut self, subject: &str, was: bool) {
        self.asked.extend(was.then(|| (subject.to_owned(), Coverage::Judged)));
    }

    /// Adds findings that the user has not accepted.
    pub fn add_found(&mut self, findings: impl IntoIterator<Item = String>) {
        self.found.extend(findings);
    }

    /// Adds all incidents of the service so far, with their excuses.
    pub fn add_incidents(&mut self, incidents: Incidents) {
        self.found.extend(incidents.failures());
        self.inconclusive.extend(incidents.unproven());
        self.incidents = incidents;
    }

    pub fn incidents(&self) -> &Incidents {
        &self.incidents
    }

    /// Adds the losses of the service, with their excuses.
    pub fn add_losses(&mut self, losses: &Losses) {
        self.losses.extend(losses.iter().cloned());
    }

    pub fn losses(&self) -> &Losses {
        &self.losses
    }

    fn has_found(&self) -> bool {
        !self.found.is_empty() || self.losses.fail_run()
    }

    /// Adds the reasons why checks were begun, and have no verdict.
    pub fn add_inconclusive(&mut self, reasons: impl IntoIterator<Item = String>) {
        self.inconclusive.extend(reasons);
    }

    /// The subjects that are missing, each with the reason and the remedy.
    pub fn missing(&self) -> impl Iterator<Item = [&str; 3]> {
        self.asked.iter().filter_map(|(subject, it)| match it {
            Coverage::Missing { why, remedy } => Some([subject.as_str(), why, remedy]),
            _ => None,
        })
    }

    pub fn decide(&self) -> Decision {
        let mut reasons = [&self.found[..], &self.inconclusive].concat();
        let missing = Vec::from_iter(self.missing().map(|[subject, ..]| subject));
        // A defect is usually the reason why something behind it was not judged.
        if !missing.is_empty() && !self.has_found() {
            reasons.push(format!("not judged: {}", missing.join(", ")));
        }
        // Losses that the report describes as failures are not listed twice. But if there is no other reason, all
        // losses count, so that a wrong `is_told` can never let the run pass.
        let losses = match reasons.is_empty() {
            true => self.losses.unexcused_groups(),
            false => self.losses.unshown(),
        };
        reasons.extend(losses.iter().map(reason_of_loss));
        let has_judged = self.asked.iter().any(|it| it.1 == Coverage::Judged);
        if reasons.is_empty() && !has_judged {
            reasons.push("nothing was judged".to_owned());
        }
        let status = match (self.has_found(), reasons.is_empty()) {
            (true, _) => FAILED,
            (false, false) => NOT_JUDGED,
            (false, true) => 0,
        };
        Decision { status, reasons }
    }

    /// The last lines of a run: its incidents and losses. If the run has found nothing, the missing subjects with their
    /// remedies follow, and then [`Self::exclusions`].
    pub fn last_lines(&self, columns: Option<usize>) -> String {
        let missing = self.missing().filter(|_| !self.has_found());
        let lines = missing.map(|[subject, why, remedy]| {
            let line = format!("not judged: {subject}: {why}; {remedy}");
            wrapped(&line, 2, columns)
        });
        self.incidents_and_losses(columns) + &String::from_iter(lines) + &self.exclusions()
    }

    /// The paragraphs on the incidents, and on the losses that the report does not describe elsewhere.
    pub fn incidents_and_losses(&self, columns: Option<usize>) -> String {
        self.incidents.text(columns) + &self.losses.text(columns)
    }

    /// One line with the subjects that were left out or are not offered, so that a pass is not overrated. Empty if
    /// there are none, or if the run has found something.
    pub fn exclusions(&self) -> String {
        let mut groups = Vec::<(String, Vec<&str>)>::new();
        for (subject, coverage) in self.asked.iter().filter(|_| !self.has_found()) {
            let heading = match coverage {
                Coverage::NotOffered => "not offered by the service".to_owned(),
                Coverage::LeftOut(by) => format!("left out by {by}"),
                Coverage::Judged | Coverage::Missing { .. } => continue,
            };
            match groups.iter_mut().find(|it| it.0 == heading) {
                Some((_, subjects)) => subjects.push(subject),
                None => groups.push((heading, vec![subject])),
            }
        }
        let groups = groups.iter();
        let groups = groups.map(|(heading, subjects)| format!("{heading}: {}", subjects.join(", ")));
        match Vec::from_iter(groups).join("; ") {
            line if line.is_empty() => line,
            line => wrapped(&line, 0, None),
        }
    }
}

fn reason_of_loss(group: &Group<'_>) -> String {
    match group.first.doubt {
        Some(_) => format!("data may be lost: {}", group.summary()),
        None => format!("data is lost or wrong: {}", group.summary()),
    }
}

#[cfg(test)]
mod tests {
    use lookback_reporting::losses::{Excuse, Loss};

    use super::*;

    fn evidence(coverages: &[Coverage]) -> Evidence {
        let mut evidence = Evidence::default();
        for (subject, coverage) in ["a", "b", "c", "d"].into_iter().zip(coverages) {
            evidence.add(subject, coverage.clone());
        }
        evidence
    }

    #[test]
    fn a_pass_needs_something_judged_and_nothing_missing() {
        use Coverage::{Judged, NotOffered};
        let (left_out, missing) = (Coverage::left_out(LACKS), Coverage::missing("", ""));
        for (coverages, status) in [
            (vec![], 3),
            (vec![NotOffered, left_out.clone()], 3),
            (vec![Judged, NotOffered, left_out], 0),
            (vec![Judged, missing], 3),
        ] {
            let mut evidence = evidence(&coverages);
            assert_eq!(evidence.decide().status(), status, "{coverages:?}");
            evidence.add_inconclusive(["a time-out".to_owned()]);
            assert_eq!(evidence.decide().status(), 3);
            evidence.add_found(["a loss".to_owned()]);
            assert_eq!(evidence.decide().status(), 1);
        }
    }

    #[test]
    fn only_an_excuse_lets_a_run_pass_beside_a_loss() {
        for is_told in [false, true] {
            for (doubt, excuse, status) in
                [(None, None, 1), (Some("the clock".to_owned()), None, 3), (None, Some(Excuse::Expectations), 0)]
            {
                let loss = Loss { doubt, excuse, is_told, ..Loss::default() };
                let mut evidence = evidence(&[Coverage::Judged]);
                evidence.add_losses(&Losses::from_iter([loss]));
                assert_eq!(evidence.decide().status(), status, "{evidence:?}");
            }
        }
    }

    #[test]
    fn the_last_lines_name_what_is_missing_and_then_what_was_left_out() {
        let evidence = evidence(&[
            Coverage::left_out(LACKS),
            Coverage::missing("it was slow", "raise --max-wait"),
            Coverage::NotOffered,
            Coverage::left_out(LACKS),
        ]);
        assert_eq!(
            evidence.last_lines(None),
            "not judged: b: it was slow; raise --max-wait\nleft out by --lacks: a, d; not offered by the service: c\n"
        );
    }
}

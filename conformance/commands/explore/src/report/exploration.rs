//! Formats the results of a whole run, both recovery and item programs, as text, JSON and JUnit entries.
//!
//! - A *cause* is the symptom by which failures are grouped.
//! - A *finding* is a difference from the expected behaviour that the run reports.

use lookback_gate::causes::{Gate, not_offered};
use lookback_gate::junit::Status;
use serde::Serialize;

use super::{Report, truncate};
use crate::judge::exploration::Exploration;
use crate::judge::items::known::KnownCauses;
use crate::judge::recovery::Summary;

impl Exploration {
    /// Adds each cause, and each reason why something was not compared, to `gate`, which collects the entries of the JUnit report.
    #[doc(hidden)]
    pub fn add_to(&self, gate: &mut Gate<'_>) {
        let Self {
            items, recovery, ..
        } = self;
        let status = |is_new| {
            if is_new {
                Status::Unexpected
            } else {
                Status::Expected
            }
        };
        for finding in &recovery.findings {
            let example = format!("{}\n{}", truncate(&finding.detail), items.command);
            gate.add("recovery", &finding.cause, status(finding.is_new), &example);
        }
        for (feature, reason) in &recovery.left_out {
            // A missing feature that the expectations record as offered is a finding, and was already added above.
            let cause = not_offered(feature);
            if recovery.findings.iter().all(|it| it.cause != cause) {
                gate.add("recovery", &cause, Status::Expected, reason);
            }
        }
        for report in &items.causes {
            let cause = report.cause.to_string();
            let example = report.story().text(None) + &items.command;
            gate.add("items", &cause, status(report.judged.is_none()), &example);
        }
        let essential = self.not_compared();
        for reason in essential
            .iter()
            .chain(&recovery.not_compared)
            .chain(&items.gaps)
        {
            gate.add("run", &truncate(reason), Status::NotJudged, &items.command);
        }
        for [subject, why, remedy] in self.evidence().missing() {
            gate.add(
                "run",
                subject,
                Status::NotJudged,
                &format!("{why}; {remedy}"),
            );
        }
        for reason in items.lost.iter().chain(&recovery.lost) {
            gate.set_incomplete(reason);
        }
        if items.interrupted {
            gate.set_incomplete("the run was interrupted");
        }
    }

    /// The report for a terminal, with every cause.
    pub fn text(&self, known: &KnownCauses) -> String {
        self.opening(Some(known)) + &self.closing()
    }

    /// The start of the report, which says how much ran. If `known` is given, it also lists every cause and the coverage.
    pub(crate) fn opening(&self, known: Option<&KnownCauses>) -> String {
        let Report {
            target,
            against,
            seed,
            ..
        } = &self.items;
        let mut text = format!("{target} against {against}, seed {seed}\n");
        // `{:#}` formats only the outline of the summary.
        text += &match known {
            Some(_) => self.recovery.to_string(),
            None => format!("{:#}", self.recovery),
        };
        if self.items.programs > 0 {
            text += &match known {
                Some(known) => self.items.details(known),
                None => self.items.outline(),
            };
        }
        text + "\n"
    }

    /// The end of the report: what is missing, the verdict, and the command that repeats the run.
    pub(crate) fn closing(&self) -> String {
        let mut text = String::new();
        for reason in self.not_compared() {
            text += &format!("not compared: {reason}\n");
        }
        if let Some(reason) = &self.items.lost {
            text += &format!("ended early: {reason}\n");
        }
        if self.items.interrupted {
            text += "ended early: it was interrupted\n";
        }
        text + &format!(
            "verdict: {}\nagain: {}\n",
            self.verdict(),
            self.items.command
        )
    }

    /// The report as JSON.
    pub fn json(&self) -> String {
        #[derive(Serialize)]
        struct WithOutcome<'a> {
            #[serde(flatten)]
            run: &'a Exploration,
            outcome: &'a str,
            not_compared: Vec<String>,
        }
        let mut not_compared = self.not_compared();
        for [subject, why, _remedy] in self.evidence().missing() {
            not_compared.push(format!("{subject}: {why}"));
        }
        let report = WithOutcome {
            run: self,
            outcome: self.verdict(),
            not_compared,
        };
        serde_json::to_string_pretty(&report).unwrap_or_default() + "\n"
    }
}

impl Report {
    fn as_exploration(&self) -> Exploration {
        Exploration::new(self.clone(), Summary::default())
    }

    /// The exit status of a run of item programs alone; see [`Exploration::exit_status`].
    pub fn exit_status(&self) -> u8 {
        self.as_exploration().exit_status()
    }

    /// The report for a terminal. `known` must be the list with which the differences were classified.
    pub fn text(&self, known: &KnownCauses) -> String {
        self.as_exploration().text(known)
    }

    /// The report as JSON.
    pub fn json(&self) -> String {
        self.as_exploration().json()
    }
}

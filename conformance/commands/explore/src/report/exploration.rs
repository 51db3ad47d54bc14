//! A whole run as text, as JSON and as the entries of JUnit.

use lookback_gate::causes::{Gate, not_offered};
use lookback_gate::junit::Status;
use serde::Serialize;

use super::{Report, truncate};
use crate::judge::exploration::Exploration;
use crate::judge::items::known::KnownCauses;
use crate::judge::recovery::Summary;

impl Exploration {
    /// Adds the causes, and what was not compared, to `gate`.
    #[doc(hidden)]
    pub fn add_to(&self, gate: &mut Gate<'_>) {
        let (items, recovery) = (&self.items, &self.recovery);
        let status = |is_new| match is_new {
            true => Status::Unexpected,
            false => Status::Expected,
        };
        for finding in &recovery.findings {
            let example = format!("{}\n{}", truncate(&finding.detail), items.command);
            gate.add("recovery", &finding.cause, status(finding.is_new), &example);
        }
        for (feature, reason) in &recovery.left_out {
            // A feature that was withdrawn is among the findings.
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

    /// What has run. With the `known` causes, also every cause and what was reached.
    pub(crate) fn opening(&self, known: Option<&KnownCauses>) -> String {
        let items = &self.items;
        let (of_recovery, of_items) = match known {
            Some(known) => (self.recovery.to_string(), items.details(known)),
            None => (format!("{:#}", self.recovery), items.outline()),
        };
        let of_items = if items.programs > 0 { &of_items } else { "" };
        let (target, against, seed) = (&items.target, &items.against, items.seed);
        format!("{target} against {against}, seed {seed}\n{of_recovery}{of_items}\n")
    }

    pub(crate) fn closing(&self) -> String {
        let items = &self.items;
        let mut closing_lines: Vec<String> = self
            .not_compared()
            .iter()
            .map(|reason| format!("not compared: {reason}\n"))
            .collect();
        closing_lines.extend(
            items
                .lost
                .iter()
                .map(|reason| format!("ended early: {reason}\n")),
        );
        closing_lines.extend(
            items
                .interrupted
                .then(|| "ended early: it was interrupted\n".to_owned()),
        );
        format!(
            "{}verdict: {}\nagain: {}\n",
            closing_lines.concat(),
            self.outcome().1,
            items.command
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
        let report = WithOutcome {
            run: self,
            outcome: self.outcome().1,
            not_compared: (self.not_compared().into_iter())
                .chain(
                    self.evidence()
                        .missing()
                        .map(|[subject, why, _]| format!("{subject}: {why}")),
                )
                .collect(),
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

//! The overall outcome of a command. Its exit status and its text, JSON and HTML reports all derive from it.

use crate::contract::Grade;
use crate::verdict::Rule;
use crate::{Outcome, Verdict};

/// The exit status of a violation.
pub const VIOLATION: u8 = 1;
/// The exit status of a run without a violation in which something could not be checked.
pub const UNKNOWN: u8 = 3;

/// The reasons, if any, why a run does not pass.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Conclusion {
    /// One phrase for each kind of violation.
    pub violated: Vec<String>,
    /// One phrase for each kind of thing that could not be checked.
    pub unjudged: Vec<String>,
}

impl Conclusion {
    /// Summarises the checker's verdict.
    pub fn of(verdict: &Verdict) -> Self {
        Self::of_store(verdict, true)
    }

    /// Like [`Self::of`]. A store that does not offer recovery is judged by its live tables alone.
    pub fn of_store(verdict: &Verdict, offers_recovery: bool) -> Self {
        let mut conclusion = Self::default();
        let (violation_count, unknown_count) = (verdict.violations.len(), verdict.unknowns.len());
        if violation_count > 0 {
            let evidence_levels = verdict.violations.iter().map(|violation| violation.grade);
            let documented_count = evidence_levels.filter(|grade| *grade == Grade::Documented).count();
            let inferred_count = violation_count - documented_count;
            let phrase = match inferred_count {
                0 => format!("{violation_count} found"),
                _ => format!(
                    "{violation_count} found, {inferred_count} of them against rules that are inferred and not documented"
                ),
            };
            conclusion.violated.push(phrase);
        }
        if unknown_count > 0 {
            conclusion.unjudged.push(format!("{unknown_count} could not be judged"));
        } else if verdict.rules.is_empty() {
            conclusion.unjudged.push("the history holds nothing to judge".to_owned());
        }
        if offers_recovery && verdict.decided.is_nothing() {
            conclusion.unjudged.push(
                "no item of a backup, restore or export had to be present or absent; write some items earlier, or run longer"
                    .to_owned(),
            );
        }
        // Such a remark is about a global index that differs from its table, but may still have been catching up.
        let mut remarks = verdict.remarks.iter();
        if remarks.any(|remark| remark.rule == Rule::IndexEntries) {
            conclusion.unjudged.push("a global index differs from its table and had not settled".to_owned());
        }
        conclusion
    }

    /// The outcome: a violation takes precedence over unknown, and unknown over a pass.
    pub fn outcome(&self) -> Outcome {
        match (self.violated.is_empty(), self.unjudged.is_empty()) {
            (false, _) => Outcome::Violation,
            (true, false) => Outcome::Unknown,
            (true, true) => Outcome::Pass,
        }
    }

    /// The exit status.
    pub fn status(&self) -> u8 {
        match self.outcome() {
            Outcome::Pass => 0,
            Outcome::Violation => VIOLATION,
            Outcome::Unknown => UNKNOWN,
        }
    }

    /// The outcome as JSON stores it: `pass`, `violation` or `unknown`.
    pub fn word(&self) -> &'static str {
        match self.outcome() {
            Outcome::Pass => "pass",
            Outcome::Violation => "violation",
            Outcome::Unknown => "unknown",
        }
    }

    /// The outcome as people read it: `pass`, `violation` or `not judged`.
    pub fn label(&self) -> &'static str {
        match self.outcome() {
            Outcome::Unknown => "not judged",
            Outcome::Pass | Outcome::Violation => self.word(),
        }
    }

    /// The label followed by its reasons.
    pub fn sentence(&self) -> String {
        let reasons = match self.outcome() {
            Outcome::Pass => "these rules found no violation".to_owned(),
            Outcome::Violation => self.violated.join("; "),
            Outcome::Unknown => format!("no violation was found, and {}", self.unjudged.join("; ")),
        };
        format!("{}: {reasons}", self.label())
    }
}

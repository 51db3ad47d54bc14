//! Formats the part of the text report about recovery programs and saved cases, for `report::exploration`. `{}` prints
//! all of a [`RecoverySummary`], as `--verbose` does, and `{:#}` prints its outline.
//!
//! A *saved case* is a failure that an earlier run wrote to the `--regressions` folder, and that this run has replayed.
//! A *finding* stands for all failures with one symptom, its *cause*. It is *new*, and fails the run, unless it is
//! expected or less severe than `--tier`.

use std::collections::BTreeSet;
use std::fmt;

use lookback_command::counted;
use lookback_reproduce::replay::ReplayListing;

use super::truncate;
use crate::judge::recovery::{FailureGroup, RecoverySummary};

/// The maximum number of lines in each of the lists "not compared" and "not deleted".
const LISTED_MAX: usize = 5;

/// The alternate form (`{:#}`) is an outline that omits the causes and the successful recoveries.
impl fmt::Display for RecoverySummary {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_saved_cases(out)?;
        self.write_programs(out)?;
        self.write_goals(out)?;
        if out.alternate() {
            self.write_omissions(out)?;
        } else {
            for (feature, reason) in &self.left_out {
                writeln!(out, "  left out: {feature} ({})", truncate(reason))?;
            }
            self.write_new_findings(out)?;
            self.write_expected_findings(out)?;
            self.write_successes(out)?;
        }
        self.write_excused_findings(out)?;
        write_list(out, "not compared", &self.not_compared)?;
        write_list(out, "not deleted", &self.leftovers)?;
        if let Some(reason) = &self.lost {
            writeln!(out, "\nended early: {reason}")?;
        }
        Ok(())
    }
}

impl RecoverySummary {
    fn write_saved_cases(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.replayed > 0 {
            let heading = &format!("saved cases: {} replayed", self.replayed);
            let listing = ReplayListing { heading, cases: &self.saved_cases };
            write!(out, "{listing}")?;
        }
        match self.only_observed {
            0 => Ok(()),
            1 => writeln!(out, "  1 of them only observes, and cannot fail"),
            count => writeln!(out, "  {count} of them only observe, and cannot fail"),
        }
    }

    /// Says how many programs ran, and how often each requested fault, such as a restart of the service, was injected.
    fn write_programs(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.programs > 0 {
            let steps = counted(self.steps, "step");
            let programs = counted(self.programs, "program");
            let rate = self.steps as f64 / self.took_s;
            writeln!(out, "recovery: {steps} in {programs}, {:.1} s, {rate:.0} steps/s", self.took_s)?;
        }
        if !self.faults.is_empty() {
            let counts: Vec<String> = self.faults.iter().map(|(fault, count)| counted(*count, fault.noun())).collect();
            writeln!(out, "  faults: {}", counts.join(", "))?;
        }
        let has_untested_fault = self.faults.values().any(|count| *count == 0);
        // Without a new finding this line is not needed: the end of the report then names each fault that was never
        // injected.
        if has_untested_fault && self.has_new_findings() {
            writeln!(out, "  not judged: the faults that were never injected")?;
        }
        Ok(())
    }

    /// Says how many *goals* were reached: things that a run should try at least once, such as a kill during an export.
    fn write_goals(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let goals = self.goals.values().flatten();
        let total = goals.clone().count();
        let open_count = goals.filter(|(_, is_reached)| !**is_reached).count();
        if total == 0 {
            return Ok(());
        }
        write!(out, "  goals: {} of {total} reached", total - open_count)?;
        let named = &self.most_important_open_goals;
        if !named.is_empty() {
            write!(out, "; not tried: {}", named.join(", "))?;
            if open_count > named.len() {
                write!(out, " and {} more (--json has all)", open_count - named.len())?;
            }
        }
        writeln!(out)
    }

    /// Says in a line each which features were left out, and how many causes do not fail the run.
    fn write_omissions(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let features: Vec<&str> = self.left_out.keys().map(String::as_str).collect();
        if !features.is_empty() {
            writeln!(out, "  left out: {} (--verbose says why)", features.join(", "))?;
        }
        let expected_count = self.expected_findings().count();
        if expected_count > 0 {
            writeln!(out, "  expected, or below --tier: {}", counted(expected_count, "cause"))?;
        }
        Ok(())
    }

    fn write_new_findings(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for finding in self.new_findings() {
            let tier = finding.tier.word().to_uppercase();
            let heading = finding.heading.as_ref().unwrap_or(&finding.cause);
            write!(out, "\n{tier}: {heading} (seen {}", finding.count)?;
            if !finding.clause.is_empty() {
                write!(out, ", {}", finding.clause)?;
            }
            writeln!(out, ")\n  {}", truncate(&finding.detail))?;
        }
        Ok(())
    }

    /// The findings that are expected, or below `--tier`.
    fn expected_findings(&self) -> impl Iterator<Item = &FailureGroup> {
        self.findings.iter().filter(|it| !it.is_new && !it.is_excused)
    }

    fn write_excused_findings(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let excused = self.findings.iter().filter(|it| it.is_excused);
        let causes = Vec::from_iter(excused.map(|it| it.cause.clone()));
        write_list(out, "weak evidence, so only --strict counts it", &causes)
    }

    fn write_expected_findings(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.expected_findings().next().is_some() {
            writeln!(out, "\nexpected, or below --tier:")?;
        }
        for finding in self.expected_findings() {
            writeln!(out, "  {:6}  {}: {}", finding.count, finding.tier.word(), finding.cause)?;
        }
        Ok(())
    }

    /// Lists the recoveries that have returned the right items.
    fn write_successes(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.verified.is_empty() {
            writeln!(out, "\nthe right items came back:")?;
        }
        for (description, count) in &self.verified {
            writeln!(out, "  {count:6}  {description}")?;
        }
        Ok(())
    }
}

/// Writes the first few distinct lines, each after `label`.
fn write_list(out: &mut fmt::Formatter<'_>, label: &str, lines: &[String]) -> fmt::Result {
    let mut seen = BTreeSet::new();
    let distinct: Vec<&String> = lines.iter().filter(|line| seen.insert(*line)).collect();
    for line in distinct.iter().take(LISTED_MAX) {
        writeln!(out, "  {label}: {}", truncate(line))?;
    }
    if distinct.len() > LISTED_MAX {
        writeln!(out, "  and {} more (--json has them all)", distinct.len() - LISTED_MAX)?;
    }
    Ok(())
}

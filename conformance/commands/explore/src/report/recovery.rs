//! The text about recovery programs and saved cases.

use std::fmt;

use lookback_command::counted;
use lookback_reproduce::replay::Listing;

use super::truncate;
use crate::judge::recovery::Summary;

/// The most pairs that were not reached, entries of `not_compared`, and `leftovers` that the text report lists.
const LISTED_MAX: usize = 5;
/// The most open goals that it names.
const GOALS_NAMED_MAX: usize = 2;

/// The alternate form leaves out the causes, and what was reached.
impl fmt::Display for Summary {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.replayed > 0 {
            let (heading, cases) = (
                &format!("saved cases: {} replayed", self.replayed),
                &self.saved_cases,
            );
            write!(out, "{}", Listing { heading, cases })?;
        }
        if self.only_observed > 0 {
            writeln!(
                out,
                "  {} of them only {}, and cannot fail",
                self.only_observed,
                if self.only_observed == 1 {
                    "observes"
                } else {
                    "observe"
                }
            )?;
        }
        if self.programs > 0 {
            let rate = self.steps as f64 / self.took_s;
            writeln!(
                out,
                "recovery: {} in {}, {:.1} s, {rate:.0} steps/s",
                counted(self.steps, "step"),
                counted(self.programs, "program"),
                self.took_s
            )?;
        }
        if !self.faults.is_empty() {
            let counts = self
                .faults
                .iter()
                .map(|(it, count)| counted(*count, it.noun()));
            writeln!(out, "  faults: {}", Vec::from_iter(counts).join(", "))?;
        }
        // Without a finding, the last lines name each kind.
        if self.has_new_findings() && self.faults.values().any(|it| *it == 0) {
            writeln!(out, "  not judged: the faults that were never injected")?;
        }
        self.write_goals(out)?;
        let mut unreached = Vec::new();
        if out.alternate() {
            let features = Vec::from_iter(self.left_out.keys().cloned()).join(", ");
            let expected = self.findings.iter().filter(|it| !it.is_new).count();
            if !features.is_empty() {
                writeln!(out, "  left out: {features} (--verbose says why)")?;
            }
            if expected > 0 {
                let causes = counted(expected, "cause");
                writeln!(out, "  expected, or below --tier: {causes}")?;
            }
        } else {
            unreached = self.write_details(out)?;
        }
        for (heading, lines) in [
            ("not reached", &unreached),
            ("not compared", &self.not_compared),
            ("not deleted", &self.leftovers),
        ] {
            let mut seen = std::collections::BTreeSet::new();
            let lines = Vec::from_iter(lines.iter().filter(|it| seen.insert(*it)));
            for line in lines.iter().take(LISTED_MAX) {
                writeln!(out, "  {heading}: {}", truncate(line))?;
            }
            if lines.len() > LISTED_MAX {
                writeln!(
                    out,
                    "  and {} more (--json has them all)",
                    lines.len() - LISTED_MAX
                )?;
            }
        }
        self.lost
            .iter()
            .try_for_each(|reason| writeln!(out, "\nended early: {reason}"))
    }
}

impl Summary {
    fn write_goals(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = Vec::from_iter(self.goals.values().flatten());
        let open = Vec::from_iter(all.iter().filter(|it| !it.1).map(|it| it.0.as_str()));
        let (named, others) = open.split_at(open.len().min(GOALS_NAMED_MAX));
        let not_tried = match (named.join(", "), others.len()) {
            _ if all.is_empty() => return Ok(()),
            (named, _) if named.is_empty() => named,
            (named, 0) => format!("; not tried: {named}"),
            (named, count) => format!("; not tried: {named} and {count} more (--json has all)"),
        };
        writeln!(
            out,
            "  goals: {} of {} reached{not_tried}",
            all.len() - open.len(),
            all.len()
        )
    }

    /// Writes every cause and what came back. Returns what was not reached.
    fn write_details(&self, out: &mut fmt::Formatter<'_>) -> Result<Vec<String>, fmt::Error> {
        for (feature, reason) in &self.left_out {
            writeln!(out, "  left out: {feature} ({})", truncate(reason))?;
        }
        for finding in self.findings.iter().filter(|it| it.is_new) {
            let joint = if finding.clause.is_empty() { "" } else { ", " };
            writeln!(
                out,
                "\n{}: {} (seen {}{joint}{})\n  {}",
                finding.tier.word().to_uppercase(),
                finding.heading.as_ref().unwrap_or(&finding.cause),
                finding.count,
                finding.clause,
                truncate(&finding.detail)
            )?;
        }
        if self.findings.iter().any(|it| !it.is_new) {
            writeln!(out, "\nexpected, or below --tier:")?;
        }
        for finding in self.findings.iter().filter(|it| !it.is_new) {
            writeln!(
                out,
                "  {:6}  {}: {}",
                finding.count,
                finding.tier.word(),
                finding.cause
            )?;
        }
        if !self.verified.is_empty() {
            writeln!(out, "\nthe right items came back:")?;
        }
        for (description, count) in &self.verified {
            writeln!(out, "  {count:6}  {description}")?;
        }
        let pairs = self.situations.iter();
        let unreached = pairs.filter(|(name, count)| **count == 0 && !self.tried.contains(*name));
        let unreached = Vec::from_iter(unreached.map(|(name, _)| name.clone()));
        if let all @ 1.. = self.situations.len() {
            let right = self.situations.values().filter(|it| **it > 0).count();
            let tried = all - unreached.len();
            writeln!(
                out,
                "  in {right} of {all} pairs of situation and path ({tried} tried)"
            )?;
        }
        Ok(unreached)
    }
}

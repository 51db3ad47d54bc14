//! Converts a report into the [`Evidence`] from which the exit status follows: what the run was asked to test, what it
//! has judged, and what it has found.

use std::collections::BTreeMap;

use lookback_gate::evidence::{Coverage, Evidence, LACKS, RESTARTS};

use super::{LIVE_TABLE, Report};

/// Whether the service has rejected every recovery path as unsupported, or the user has declared it missing.
pub(crate) fn offers_no_recovery(coverage: &BTreeMap<&'static str, Coverage>) -> bool {
    let paths = coverage.iter().filter(|it| *it.0 != RESTARTS);
    let mut paths = paths.map(|it| it.1).peekable();
    paths.peek().is_some() && paths.all(|it| *it == Coverage::NotOffered || *it == Coverage::left_out(LACKS))
}

impl Report {
    pub fn evidence(&self) -> Evidence {
        let (mut evidence, conclusion) = (Evidence::default(), self.conclusion());
        evidence.add_found(conclusion.violated);
        evidence.add_inconclusive(conclusion.unjudged);
        evidence.add_judged(LIVE_TABLE, !self.verdict.rules.is_empty());
        for (subject, coverage) in &self.recorded.notes.coverage {
            evidence.add(subject, coverage.clone());
        }
        evidence
    }

    /// Whether `--faults` has injected any fault other than a restart. Some phases of a run have no faults, and a short
    /// run may consist only of those.
    pub fn coverage_of_faults(&self) -> Coverage {
        let mut kinds = self.stats.faults.keys();
        let restart_kinds = ["restart-begun", "restarted", "restore-interrupted", "restart-failed", "unreachable"];
        match kinds.any(|it| !restart_kinds.contains(&it.as_str())) {
            true => Coverage::Judged,
            false => Coverage::left_out("--seconds"),
        }
    }
}

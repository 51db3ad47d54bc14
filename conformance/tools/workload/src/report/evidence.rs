//! What a run was asked for, has judged and has found, from which its exit status follows.

use std::collections::BTreeMap;

use lookback_gate::evidence::{Coverage, Evidence, LACKS, RESTARTS};

use super::{LIVE_TABLE, Report};

/// Whether the service has refused every path, or the user has declared it missing.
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

    /// The coverage of `--faults`. The seed draws calm phases too, and a short run may have no other.
    pub fn coverage_of_faults(&self) -> Coverage {
        let mut kinds = self.stats.faults.keys();
        let of_restarts = ["restart-begun", "restarted", "restore-interrupted", "restart-failed", "unreachable"];
        match kinds.any(|it| !of_restarts.contains(&it.as_str())) {
            true => Coverage::Judged,
            false => Coverage::left_out("--seconds"),
        }
    }
}

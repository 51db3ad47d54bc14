//! Counts of verdicts, and two ratios over the cases whose correct result is known ("specified"): *divergence*, the
//! share that fail on strong evidence, and *coverage*, the share that pass or fail.
//!
//! A case has *weak evidence* if its expected behaviour is inferred, disputed or reported by only one source. All other
//! evidence is *strong*.

use lookback_findings::verdict::NOT_JUDGED;
use lookback_runner::run::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::CaseReport;

/// The counts of verdicts in a set of cases.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Figures {
    /// The number of cases.
    pub cases: usize,
    /// Every expectation held.
    pub pass: usize,
    /// Failures on strong evidence.
    pub fail: usize,
    /// Failures on weak evidence, counted separately.
    pub fail_weak: usize,
    /// Cases that need a feature that the target does not offer.
    pub unsupported: usize,
    /// No verdict because of a throttle, a time-out or a connection failure.
    pub indeterminate: usize,
    /// The correct response is unknown.
    pub unspecified: usize,
    /// Suspended until they are due (`--resume`).
    #[serde(default)]
    pub pending: usize,
    /// Every case but the unspecified ones.
    pub specified: usize,
    /// Pass and fail, weak ones too.
    pub attempted: usize,
    /// `fail / specified`, 0 to 1.
    pub divergence: f64,
    /// `attempted / specified`, 0 to 1.
    pub coverage: f64,
}

impl Figures {
    pub fn of<'a>(cases: impl IntoIterator<Item = &'a CaseReport>) -> Self {
        Self::count(cases.into_iter().map(|case| (case.verdict, case.is_weak())))
    }

    /// The name of each verdict with its count, in the order of a report.
    pub(super) fn by_verdict(&self) -> [(&'static str, usize); 5] {
        [
            ("pass", self.pass),
            ("fail", self.fail),
            ("weak fail", self.fail_weak),
            (NOT_JUDGED, self.unsupported + self.indeterminate + self.unspecified),
            ("pending", self.pending),
        ]
    }

    /// The counts of the verdicts that occur in `whole`, which are the columns of a table.
    pub(super) fn cells(&self, whole: &Self) -> Vec<(&'static str, usize)> {
        let cells = self.by_verdict().into_iter().zip(whole.by_verdict());
        let occurring = cells.filter(|(_, (_, total))| *total > 0);
        occurring.map(|(cell, _)| cell).collect()
    }

    /// Counts verdicts, each with whether its evidence is weak.
    pub fn count(verdicts: impl Iterator<Item = (Verdict, bool)>) -> Self {
        let mut figures = Self::default();
        for (verdict, is_weak) in verdicts {
            figures.cases += 1;
            *match verdict {
                Verdict::Pass => &mut figures.pass,
                Verdict::Fail if is_weak => &mut figures.fail_weak,
                Verdict::Fail => &mut figures.fail,
                Verdict::Unsupported => &mut figures.unsupported,
                Verdict::Indeterminate => &mut figures.indeterminate,
                Verdict::Unspecified => &mut figures.unspecified,
                Verdict::Pending => &mut figures.pending,
            } += 1;
        }
        figures.specified = figures.cases - figures.unspecified;
        figures.attempted = figures.pass + figures.fail + figures.fail_weak;
        figures.divergence = share(figures.fail, figures.specified);
        figures.coverage = share(figures.attempted, figures.specified);
        figures
    }
}

/// A ratio, rounded to four decimals for reproducible reports; 0 if `whole` is 0.
fn share(part: usize, whole: usize) -> f64 {
    if whole == 0 { 0.0 } else { (part as f64 / whole as f64 * 1e4).round() / 1e4 }
}

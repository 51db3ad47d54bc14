//! The *gate* (`--max-slowdown`) decides whether a *candidate* build is slower than its *baseline* build by more than a
//! tolerated share, or fails more often. In a *round*, each of the two gets one *turn* at the same operation.
//!
//! 1. `rounds` times one short turn of each service at one operation. The two share the machine's state of that moment,
//!    so other load cancels out of their ratio.
//! 2. `trial` collects the ratios, and chooses the operation of the next round among those that have no verdict.
//! 3. `interval` bounds the median ratio of an operation, and `excess` looks for the errors and pauses that a median
//!    hides.
//! 4. [`Gate`] holds their results, and its verdicts follow from them alone. `text` and `page` show it.
//!
//! A turn is 50 ms of load at 8 connections, or one backup, restore or export of 1,000 items. The order within a round
//! is random. Every operation gets at least 30 rounds if time allows. An operation that is found slower gets as many
//! rounds again as it has had, and only its last interval counts.
//!
//! If no operation is slower than tolerated, the risk of wrongly failing (exit status 1) is at most 1 % for all of them
//! together. The tests for errors and for pauses each add 0.5 % to that. If an operation is slower, the risk of wrongly
//! passing is at most 5 %. These risks cover the noise between rounds, but not effects that last for a whole run, such
//! as one process that is a few percent slower than another of the same build.

mod excess;
mod interval;
mod page;
mod rounds;
mod text;
mod trial;

use lookback_gate::evidence::Evidence;
use serde::{Deserialize, Serialize};

use crate::report::{Report, VERSION};
use excess::Excess;
pub use rounds::measure;

/// The JSON report of a gate. It is also a [`Report`], without tables.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct GateReport {
    /// The conditions of the measurement, and the services: first the baseline, then the candidate.
    #[serde(flatten)]
    pub conditions: Report,
    pub gate: Gate,
}

/// What a gate has measured.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Gate {
    /// By how many percent an operation may take longer.
    pub slowdown_pct_max: f64,
    pub comparisons: Vec<Comparison>,
}

/// One operation. Each ratio is the candidate's time divided by the baseline's.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Comparison {
    pub operation: String,
    pub rounds: usize,
    /// The median of the rounds' ratios.
    pub ratio: Option<f64>,
    /// The lower end of its interval. `None` after too few rounds.
    pub low: Option<f64>,
    /// The upper end. `None` after too few rounds.
    pub high: Option<f64>,
    /// Whether the baseline does not offer the operation or always fails at it, so that nothing can be worse.
    pub is_left_out: bool,
    /// Why the last round that failed did so.
    pub failure: Option<String>,
    #[serde(default)]
    pub baseline: Totals,
    #[serde(default)]
    pub candidate: Totals,
    /// Whether the candidate fails more often.
    #[serde(default)]
    pub errors: Excess,
    /// Whether pauses raise the candidate's mean time beyond the limit.
    #[serde(default)]
    pub pauses: Excess,
}

/// The tries of one service at one operation. A try is a request under load, or a whole backup, restore or export.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Totals {
    pub tries: usize,
    pub failures: usize,
    /// The time of all tries that succeeded.
    pub took_s: f64,
}

impl Totals {
    fn add(&mut self, other: Self) {
        self.tries += other.tries;
        self.failures += other.failures;
        self.took_s += other.took_s;
    }

    fn mean_s(self) -> Option<f64> {
        (self.tries > self.failures).then(|| self.took_s / (self.tries - self.failures) as f64)
    }

    fn failure_share(self) -> f64 {
        self.failures as f64 / self.tries.max(1) as f64
    }
}

/// The verdict on an operation or a gate, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    LeftOut,
    /// Surely within the tolerated slow-down.
    Within,
    NotJudged,
    /// Surely beyond it, or surely with more errors.
    Slower,
}

impl Comparison {
    fn verdict(&self, ratio_max: f64) -> Verdict {
        let excess = self.errors.max(self.pauses);
        match self.high {
            _ if self.is_left_out => Verdict::LeftOut,
            _ if self.low > Some(ratio_max) || excess == Excess::Sure => Verdict::Slower,
            Some(high) if high <= ratio_max && excess == Excess::Unseen => Verdict::Within,
            _ => Verdict::NotJudged,
        }
    }

    fn mean_ratio(&self) -> Option<f64> {
        Some(self.candidate.mean_s()? / self.baseline.mean_s()?)
    }
}

impl Gate {
    fn ratio_max(&self) -> f64 {
        1.0 + self.slowdown_pct_max / 100.0
    }

    /// The worst verdict of any operation. A gate that has compared nothing does not pass.
    pub fn verdict(&self) -> Verdict {
        let verdicts = self.ranked().into_iter().map(|(verdict, _)| verdict);
        let worst = verdicts.filter(|it| *it != Verdict::LeftOut).max();
        worst.unwrap_or(Verdict::NotJudged)
    }

    /// The input of the exit status. It omits operations that the baseline lacks, which the report lists instead.
    fn evidence(&self) -> Evidence {
        let mut evidence = Evidence::default();
        for (verdict, it) in self.ranked() {
            match verdict {
                Verdict::Within => evidence.add_judged(&it.operation, true),
                Verdict::Slower => evidence.add_found([it.operation.clone()]),
                Verdict::NotJudged => evidence.add_inconclusive([it.operation.clone()]),
                Verdict::LeftOut => {}
            }
        }
        evidence
    }

    pub fn exit_status(&self) -> u8 {
        self.evidence().decide().status()
    }

    /// The operations with their verdicts, the worst first.
    fn ranked(&self) -> Vec<(Verdict, &Comparison)> {
        let judged = self.comparisons.iter().map(|it| (it.verdict(self.ratio_max()), it));
        let mut judged = Vec::from_iter(judged);
        judged.sort_by_key(|(verdict, _)| std::cmp::Reverse(*verdict));
        judged
    }
}

impl GateReport {
    /// Serialises the report, as `--json` writes it.
    pub(crate) fn json(&self, against_baseline: lookback_gate::baseline::Comparison) -> String {
        #[derive(Serialize)]
        struct Document<'a> {
            #[serde(flatten)]
            report: &'a GateReport,
            against_baseline: lookback_gate::baseline::Comparison,
        }
        let document = Document { report: self, against_baseline };
        serde_json::to_string_pretty(&document).unwrap_or_default() + "\n"
    }

    /// Parses the output of [`Self::json`]. `None` if the text is the report of a comparison without a gate.
    ///
    /// # Errors
    /// The text is not a report, or has a later version.
    pub fn read(text: &str) -> Result<Option<Self>, serde_json::Error> {
        #[derive(Deserialize)]
        struct Member {
            gate: Option<Gate>,
        }
        let conditions = Report::read(text)?;
        let Member { gate } = lookback_files::read(text, VERSION)?;
        Ok(gate.map(|gate| Self { conditions, gate }))
    }
}

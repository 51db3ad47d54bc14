//! The gate: is a candidate surely slower than its baseline by more than a tolerated share?
//!
//! 1. `rounds` times one short turn of each service at one operation. The two share the machine's state of that moment, so
//!    other load cancels out of their ratio.
//! 2. `trial` collects the ratios, and chooses the operation of the next round among those that have no verdict.
//! 3. `interval` bounds the median ratio of an operation.
//! 4. [`Gate`] holds the intervals, and its verdicts follow from them alone. `text` and `page` show it.

mod interval;
mod page;
mod rounds;
mod text;
mod trial;

use serde::{Deserialize, Serialize};

use crate::report::{Report, VERSION};
pub use rounds::measure;

/// The JSON report of a gate. It is also a [`Report`], without tables.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct GateReport {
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
    /// Whether the baseline does not offer the operation, so that nothing can be slower.
    pub is_left_out: bool,
    /// Why the last round that failed did so.
    pub failure: Option<String>,
}

/// The verdict on an operation or a gate, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    LeftOut,
    /// Surely within the tolerated slow-down.
    Within,
    NotJudged,
    /// Surely beyond it.
    Slower,
}

impl Comparison {
    fn verdict(&self, ratio_max: f64) -> Verdict {
        match (self.low, self.high) {
            _ if self.is_left_out => Verdict::LeftOut,
            (Some(low), _) if low > ratio_max => Verdict::Slower,
            (_, Some(high)) if high <= ratio_max => Verdict::Within,
            _ => Verdict::NotJudged,
        }
    }
}

impl Gate {
    fn ratio_max(&self) -> f64 {
        1.0 + self.slowdown_pct_max / 100.0
    }

    /// The worst verdict of any operation. A gate that has compared nothing does not pass.
    pub fn verdict(&self) -> Verdict {
        let verdicts = self
            .comparisons
            .iter()
            .map(|it| it.verdict(self.ratio_max()));
        let worst = verdicts.filter(|it| *it != Verdict::LeftOut).max();
        worst.unwrap_or(Verdict::NotJudged)
    }

    pub fn exit_status(&self) -> u8 {
        match self.verdict() {
            Verdict::Within => 0,
            Verdict::Slower => 1,
            Verdict::NotJudged | Verdict::LeftOut => 3,
        }
    }

    /// The operations with their verdicts, the worst first.
    fn ranked(&self) -> Vec<(Verdict, &Comparison)> {
        let judged = self
            .comparisons
            .iter()
            .map(|it| (it.verdict(self.ratio_max()), it));
        let mut judged = Vec::from_iter(judged);
        judged.sort_by_key(|(verdict, _)| std::cmp::Reverse(*verdict));
        judged
    }
}

impl GateReport {
    /// Serialises the report, as `--json` writes it.
    pub fn json(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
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

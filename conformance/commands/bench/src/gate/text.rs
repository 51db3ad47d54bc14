//! The words of a gate's report, which the terminal and the page share.

use lookback_command::counted;

use super::{Comparison, GateReport, Verdict};
use crate::table::Section;

impl Verdict {
    pub(super) fn label(self) -> &'static str {
        match self {
            Self::LeftOut => "not offered",
            Self::Within => "passed",
            Self::NotJudged => "NOT JUDGED",
            Self::Slower => "SLOWER",
        }
    }
}

/// A ratio of times as a change, such as `+31 %`.
pub(super) fn change(ratio: f64) -> String {
    match (ratio - 1.0) * 100.0 {
        percent if percent.abs() < 19.95 => format!("{percent:+.1} %"),
        percent => format!("{percent:+.0} %"),
    }
}

impl Comparison {
    pub(super) fn interval_text(&self) -> String {
        match (self.low.map(change), self.high.map(change)) {
            (Some(low), Some(high)) => format!("{low} to {high}"),
            (None, Some(high)) => format!("at most {high}"),
            (Some(low), None) => format!("at least {low}"),
            (None, None) => String::new(),
        }
    }

    /// What the reader has to know of an operation that keeps the gate from passing.
    fn problem(&self, verdict: Verdict) -> Option<String> {
        let problem = match (verdict, &self.failure, self.interval_text().as_str()) {
            (Verdict::Within | Verdict::LeftOut, ..) => return None,
            (Verdict::Slower, _, interval) => {
                format!("its time is {} ({interval})", change(self.ratio?))
            }
            (_, Some(failure), _) => format!("not judged, and a round failed in {failure}"),
            (_, None, "") => format!(
                "not judged after only {}; give more --minutes, or fewer operations by --only",
                counted(self.rounds, "round")
            ),
            (_, None, interval) => format!(
                "not judged, since its time is {interval}; give more --minutes, or use a quieter machine"
            ),
        };
        Some(format!("{}: {problem}", self.operation))
    }
}

impl GateReport {
    /// The verdict in one line.
    pub fn conclusion(&self) -> String {
        let (verdict, ranked) = (self.gate.verdict(), self.gate.ranked());
        let count = |wanted| ranked.iter().filter(|(it, _)| *it == wanted).count();
        let compared = ranked.len() - count(Verdict::LeftOut);
        let share = format!("{} of {}", count(verdict), counted(compared, "operation"));
        let limit = format!("{} % slower than the baseline", self.gate.slowdown_pct_max);
        let summary = match verdict {
            _ if compared == 0 => "the baseline offers none of the operations".to_owned(),
            Verdict::Slower => format!("the candidate is more than {limit} in {share}"),
            Verdict::Within => format!("the candidate is at most {limit} in {share}"),
            _ => format!("the candidate may be more than {limit} in {share}"),
        };
        format!("{}: {summary}", verdict.label())
    }

    /// A line for each operation that is slower or not judged, the worst first.
    pub fn problems(&self) -> Vec<String> {
        let ranked = self.gate.ranked().into_iter();
        ranked
            .filter_map(|(verdict, it)| it.problem(verdict))
            .collect()
    }

    /// The table of all operations, the worst first.
    pub fn section(&self) -> Section {
        let name = |index: usize| {
            let service = self.conditions.services.get(index);
            service.map_or("", |it| it.name.as_str())
        };
        let row = |(verdict, it): (Verdict, &Comparison)| {
            vec![
                it.operation.clone(),
                verdict.label().to_owned(),
                it.ratio.map(change).unwrap_or_default(),
                it.interval_text(),
                it.rounds.to_string(),
            ]
        };
        Section {
            title: format!("The candidate {} against the baseline {}", name(1), name(0)),
            about: "The change in the time of each operation: the median of its rounds, which end as soon as the interval gives a verdict."
                .to_owned(),
            head: ["operation", "verdict", "time", "interval", "rounds"].map(str::to_owned).into(),
            rows: self.gate.ranked().into_iter().map(row).collect(),
        }
    }
}

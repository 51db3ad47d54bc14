//! The words of a gate's report, which the terminal and the page share.

use lookback_command::counted;

use super::{Comparison, Excess, GateReport, Totals, Verdict};
use crate::table::Section;

/// Takes the place of the label of [`Verdict::Slower`] where errors are the reason.
const MORE_ERRORS: &str = "MORE ERRORS";

impl Verdict {
    pub(super) fn label(self) -> &'static str {
        match self {
            Self::LeftOut => "left out",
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

impl Totals {
    fn mean_text(self) -> String {
        match self.mean_s().map(|seconds| seconds * 1e3) {
            Some(ms) if ms < 10.0 => format!("{ms:.2} ms"),
            Some(ms) => format!("{ms:.0} ms"),
            None => String::new(),
        }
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

    fn errors_text(&self) -> String {
        let [baseline, candidate] =
            [self.baseline, self.candidate].map(|it| format!("{} of {}", it.failures, it.tries));
        let last = self.failure.as_deref().unwrap_or_default();
        format!(
            "{candidate} tries failed in the candidate, and {baseline} in the baseline; last in {last}"
        )
    }

    fn pauses_text(&self) -> String {
        let [baseline, candidate] = [self.baseline, self.candidate].map(Totals::mean_text);
        format!("pauses raise its mean time from {baseline} to {candidate}")
    }

    /// What the reader has to know of an operation that keeps the gate from passing, is left out, or has had errors.
    fn problem(&self, verdict: Verdict, ratio_max: f64) -> Option<String> {
        let problem = match (verdict, &self.failure, self.interval_text().as_str()) {
            (Verdict::LeftOut, None, _) => {
                "left out, since the baseline does not offer it".to_owned()
            }
            (Verdict::LeftOut, Some(failure), _) => {
                format!("left out, since it fails in {failure}")
            }
            (Verdict::Within, ..) if self.baseline.failures + self.candidate.failures == 0 => {
                return None;
            }
            (Verdict::Within, ..) => format!("passed, although {}", self.errors_text()),
            _ if self.errors == Excess::Sure => self.errors_text(),
            (Verdict::Slower, _, interval) if self.low > Some(ratio_max) => {
                format!("its time is {} ({interval})", change(self.ratio?))
            }
            (Verdict::Slower, ..) => self.pauses_text(),
            _ if self.errors == Excess::Likely => format!(
                "not judged, but {}; give more --minutes",
                self.errors_text()
            ),
            _ if self.pauses == Excess::Likely => format!(
                "not judged, but {}; give more --minutes",
                self.pauses_text()
            ),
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
        let failing = ranked.iter().filter(|(_, it)| it.errors == Excess::Sure);
        if let failing @ 1.. = failing.count() {
            let all = counted(compared, "operation");
            return format!(
                "{MORE_ERRORS}: the candidate fails more often than the baseline in {failing} of {all}"
            );
        }
        let summary = match verdict {
            _ if compared == 0 => "none of the operations works on the baseline".to_owned(),
            Verdict::Slower => format!("the candidate is more than {limit} in {share}"),
            Verdict::Within => format!("the candidate is at most {limit} in {share}"),
            _ => format!("the candidate may be more than {limit} in {share}"),
        };
        format!("{}: {summary}", verdict.label())
    }

    /// A line for each operation that has not simply passed, the worst first.
    pub fn problems(&self) -> Vec<String> {
        let ranked = self.gate.ranked().into_iter();
        ranked
            .filter_map(|(verdict, it)| it.problem(verdict, self.gate.ratio_max()))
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
                if it.errors == Excess::Sure {
                    MORE_ERRORS
                } else {
                    verdict.label()
                }
                .to_owned(),
                it.baseline.mean_text(),
                it.candidate.mean_text(),
                it.ratio.map(change).unwrap_or_default(),
                it.interval_text(),
                it.rounds.to_string(),
            ]
        };
        Section {
            title: format!("The candidate {} against the baseline {}", name(1), name(0)),
            about: "The mean time of each operation on each service, and the median change of its time in the rounds."
                .to_owned(),
            head: ["operation", "verdict", "baseline", "candidate", "change", "interval", "rounds"].map(str::to_owned).into(),
            rows: self.gate.ranked().into_iter().map(row).collect(),
        }
    }
}

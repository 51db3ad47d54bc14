//! The texts that report whether a candidate build is slower than its baseline, for the terminal and the HTML page.

use lookback_command::counted;
use lookback_gate::baseline::{self, BaselineStanding, Entry, Sides};
use lookback_reporting::incidents::Incidents;

use super::{Comparison, Excess, Gate, GateReport, Totals, Verdict};
use crate::table::Section;

/// Takes the place of the label of [`Verdict::Slower`] where errors are the reason.
const MORE_ERRORS: &str = "MORE ERRORS";

impl Verdict {
    fn label(self) -> &'static str {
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
    fn text(self) -> String {
        let failures = format!("{} of {} tries failed", self.failures, self.tries);
        match self.mean_s() {
            Some(_) => format!("{} on average; {failures}", self.mean_text()),
            None => failures,
        }
    }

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
        format!("{candidate} tries failed in the candidate, and {baseline} in the baseline; last in {last}")
    }

    fn pauses_text(&self) -> String {
        let [baseline, candidate] = [self.baseline, self.candidate].map(Totals::mean_text);
        format!("pauses raise its mean time from {baseline} to {candidate}")
    }

    /// What the reader has to know of an operation that keeps the gate from passing, is left out, or has had errors.
    fn problem(&self, verdict: Verdict, ratio_max: f64) -> Option<String> {
        let problem = match (verdict, &self.failure, self.interval_text().as_str()) {
            (Verdict::LeftOut, None, _) => "the baseline does not offer it".to_owned(),
            (Verdict::LeftOut, Some(failure), _) => {
                format!("it fails in {failure}")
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
            _ if self.errors == Excess::Likely => {
                format!("{}; give more --minutes", self.errors_text())
            }
            _ if self.pauses == Excess::Likely => {
                format!("{}; give more --minutes", self.pauses_text())
            }
            (_, Some(failure), _) => format!("a round failed in {failure}"),
            (_, None, "") => format!(
                "it had only {}; give more --minutes, or fewer operations by --only",
                counted(self.rounds, "round")
            ),
            (_, None, interval) => {
                format!("its time is {interval}; give more --minutes, or use a quieter machine")
            }
        };
        Some(problem)
    }

    fn entry(&self, verdict: Verdict, gate: &Gate) -> Option<Entry> {
        let problem = self.problem(verdict, gate.ratio_max())?;
        let (standing, kind) = match verdict {
            Verdict::LeftOut => (BaselineStanding::LeftOut, None),
            Verdict::Within => (BaselineStanding::Unsteady, None),
            Verdict::NotJudged => (BaselineStanding::Undecided, Some("may be worse")),
            Verdict::Slower if self.errors == Excess::Sure => (BaselineStanding::Worse, Some("more errors")),
            Verdict::Slower => (BaselineStanding::Worse, Some("slower")),
        };
        let title = format!("{}: {}", self.operation, kind.unwrap_or(&problem));
        let entry = Entry::new(standing, title);
        if kind.is_none() {
            return Some(entry);
        }
        let sides = Sides {
            expected: format!("at most {} % longer, and no more errors", gate.slowdown_pct_max),
            baseline: self.baseline.text(),
            change: self.candidate.text(),
        };
        Some(Entry { sides: Some(sides), ..entry.with("evidence", problem) })
    }
}

impl GateReport {
    /// The verdict, and an entry for each operation that has not simply passed. `crashes` are those of the candidate.
    pub(crate) fn comparison(&self, crashes: Incidents) -> baseline::Comparison {
        let mut evidence = self.gate.evidence();
        evidence.add_incidents(crashes);
        let ranked = self.gate.ranked();
        let entries = ranked.iter().map(|(verdict, it)| it.entry(*verdict, &self.gate));
        let mut entries = Vec::from_iter(entries.flatten());
        let compared = ranked.iter().filter(|it| it.0 != Verdict::LeftOut).count();
        if compared == 0 {
            let title = "none of the operations works on the baseline";
            entries.push(Entry::new(BaselineStanding::Undecided, title));
        }
        baseline::Comparison {
            baseline: self.name(0).to_owned(),
            change: self.name(1).to_owned(),
            extent: format!(
                "{}, each of which may take {} % longer",
                counted(compared, "operation"),
                self.gate.slowdown_pct_max
            ),
            entries,
            is_one_sided: true,
            ..baseline::Comparison::default()
        }
        .resting_on(evidence)
    }

    fn name(&self, index: usize) -> &str {
        let service = self.conditions.services.get(index);
        service.map_or("", |it| it.name.as_str())
    }

    /// The table of all operations, the worst first.
    pub fn section(&self) -> Section {
        let row = |(verdict, it): (Verdict, &Comparison)| {
            vec![
                it.operation.clone(),
                if it.errors == Excess::Sure { MORE_ERRORS } else { verdict.label() }.to_owned(),
                it.baseline.mean_text(),
                it.candidate.mean_text(),
                it.ratio.map(change).unwrap_or_default(),
                it.interval_text(),
                it.rounds.to_string(),
            ]
        };
        Section {
            title: format!("The candidate {} against the baseline {}", self.name(1), self.name(0)),
            about: "The mean time of each operation on each service, and the median change of its time in the rounds."
                .to_owned(),
            head: ["operation", "verdict", "baseline", "candidate", "change", "interval", "rounds"]
                .map(str::to_owned)
                .into(),
            rows: self.gate.ranked().into_iter().map(row).collect(),
        }
    }
}

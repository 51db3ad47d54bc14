//! Collects the rounds of a gate, and decides which operation needs the next one. It has no clock and sends nothing.

use std::time::Duration;

use super::{Comparison, Gate, Verdict, interval};
use crate::ratio::median;

/// The risk of calling any operation slower that is not. Each operation could fail the gate, so they share it.
const FALSE_ALARM_RISK: f64 = 0.01;
/// The risk of passing an operation that is slower. The gate passes only if all do, so this one need not be shared.
const FALSE_PASS_RISK: f64 = 0.05;
/// An operation whose median is beyond the limit gets so many times the time of another, since it alone can decide the gate.
const SUSPECT_SHARE: u32 = 6;
/// After so many failed rounds in a row, an operation is given up.
const FAILURES_IN_A_ROW_MAX: usize = 3;

/// The result of one round.
pub enum Round {
    /// The candidate's time divided by the baseline's.
    Ratio(f64),
    /// The baseline does not offer the operation.
    NotOffered,
    /// A request failed. That is not slowness, so the round does not count.
    Failed(String),
}

/// The rounds of one operation.
#[derive(Default)]
struct Series {
    sorted_ratios: Vec<f64>,
    /// The time of its rounds, divided by its share in each.
    spent: Duration,
    failures_in_a_row: usize,
    /// The number of rounds after which it first seemed surely slower.
    rounds_to_alarm: Option<usize>,
}

/// A gate that is being measured.
pub struct Trial {
    pub gate: Gate,
    /// In the order of [`Gate::comparisons`].
    series: Vec<Series>,
}

impl Trial {
    pub fn new(operations: impl Iterator<Item = String>, slowdown_pct_max: f64) -> Self {
        let comparisons = Vec::from_iter(operations.map(|operation| Comparison {
            operation,
            ..Comparison::default()
        }));
        Self {
            series: comparisons.iter().map(|_| Series::default()).collect(),
            gate: Gate {
                slowdown_pct_max,
                comparisons,
            },
        }
    }

    /// The operations that are not known to be within the limit and have not been given up, each with its index and verdict.
    fn in_doubt(&self) -> impl Iterator<Item = (usize, Verdict, &Series)> {
        let operations = self.gate.comparisons.iter().zip(&self.series).enumerate();
        operations.filter_map(|(index, (comparison, series))| {
            let verdict = comparison.verdict(self.gate.ratio_max());
            (verdict >= Verdict::NotJudged && series.failures_in_a_row < FAILURES_IN_A_ROW_MAX)
                .then_some((index, verdict, series))
        })
    }

    /// The number of operations that still need rounds. An alarm has to last for as many rounds again, because other load can
    /// hold up one service for several rounds in a row.
    pub fn open_count(&self) -> usize {
        let open = self.in_doubt().filter(|(_, verdict, series)| {
            *verdict == Verdict::NotJudged
                || series.rounds_to_alarm > Some(series.sorted_ratios.len() / 2)
        });
        open.count()
    }

    /// The operation in doubt that has had the least of its share, as long as any is open. So the rounds of each are spread over
    /// the whole run, and a burst of other load takes few of them.
    pub fn next_operation(&self) -> Option<usize> {
        let (index, ..) = self.in_doubt().min_by_key(|(.., series)| series.spent)?;
        (self.open_count() > 0).then_some(index)
    }

    pub fn record(&mut self, index: usize, round: Round, took: Duration) {
        let risk = FALSE_ALARM_RISK / self.series.len() as f64;
        let ratio_max = self.gate.ratio_max();
        let comparison = self.gate.comparisons.get_mut(index);
        let Some((comparison, series)) = comparison.zip(self.series.get_mut(index)) else {
            return;
        };
        let is_suspect = comparison.ratio > Some(ratio_max)
            && comparison.verdict(ratio_max) == Verdict::NotJudged;
        series.spent += if is_suspect {
            took / SUSPECT_SHARE
        } else {
            took
        };
        match round {
            Round::NotOffered => comparison.is_left_out = true,
            Round::Failed(why) => {
                series.failures_in_a_row += 1;
                comparison.failure = Some(why);
            }
            Round::Ratio(ratio) => {
                series.failures_in_a_row = 0;
                let ratios = &mut series.sorted_ratios;
                ratios.insert(ratios.partition_point(|it| *it < ratio), ratio);
                comparison.rounds = ratios.len();
                comparison.ratio = median(ratios);
                comparison.low = interval::low(ratios, risk);
                comparison.high = interval::high(ratios, FALSE_PASS_RISK);
                if comparison.verdict(ratio_max) == Verdict::Slower {
                    series.rounds_to_alarm.get_or_insert(ratios.len());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use oorandom::Rand64;

    use super::*;

    const OPERATIONS: usize = 11;

    /// Runs a gate that tolerates 10 %, for at most 1,000 rounds.
    fn run(mut round: impl FnMut(usize) -> Round) -> Gate {
        let mut trial = Trial::new((0..OPERATIONS).map(|it| it.to_string()), 10.0);
        for _ in 0..1_000 {
            if let Some(index) = trial.next_operation() {
                trial.record(index, round(index), Duration::from_millis(100));
            }
        }
        trial.gate
    }

    #[test]
    fn operations_without_a_verdict_leave_a_slower_one_enough_rounds() {
        let mut counts = [0; OPERATIONS];
        let gate = run(|index| {
            counts[index] += 1;
            // Two of three rounds of the first are beyond the limit, and just under half of the others'.
            let is_beyond = match index {
                0 => counts[0] % 3 > 0,
                _ => counts[index] % 2 == 0,
            };
            Round::Ratio(if is_beyond { 1.3 } else { 0.8 })
        });
        assert_eq!(gate.verdict(), Verdict::Slower);
    }

    #[test]
    fn a_burst_of_load_on_the_candidate_fails_no_gate() {
        let mut count = 0;
        let gate = run(|index| {
            count += usize::from(index == 0);
            Round::Ratio(if index == 0 && count <= 16 { 2.0 } else { 1.0 })
        });
        assert_eq!(gate.verdict(), Verdict::Within);
    }

    /// The exit statuses of 20 gates on a simulated machine. Its speed jumps by up to four times between rounds, each turn
    /// varies by up to the factor `jitter`, and one turn in ten stalls. `ratio` gives the truth for each operation.
    fn statuses(jitter: f64, ratio: impl Fn(usize) -> f64) -> Vec<u8> {
        let status = |seed| {
            let mut random = Rand64::new(seed);
            let gate = run(|index| {
                let speed = 1.0 + 3.0 * random.rand_float();
                let mut time = || {
                    let stall = if random.rand_float() < 0.1 { 20.0 } else { 1.0 };
                    speed * stall * jitter.powf(random.rand_float())
                };
                Round::Ratio(ratio(index) * time() / time())
            });
            gate.exit_status()
        };
        (0..20).map(status).collect()
    }

    #[test]
    fn on_a_busy_machine_the_same_speed_passes_and_one_slower_operation_fails() {
        assert_eq!(statuses(1.3, |_| 1.0), [0; 20]);
        assert_eq!(statuses(1.3, |_| 0.5), [0; 20]);
        assert_eq!(
            statuses(1.3, |index| if index == 7 { 1.3 } else { 1.0 }),
            [1; 20]
        );
    }

    #[test]
    fn noise_gives_no_verdict_rather_than_a_wrong_one() {
        assert_eq!(statuses(30.0, |_| 1.0), [3; 20]);
        // Every operation is exactly as slow as is tolerated.
        assert_eq!(statuses(1.3, |_| 1.1), [3; 20]);
    }

    #[test]
    fn more_operations_need_more_evidence_for_an_alarm() {
        let rounds = |operations: usize| {
            let mut trial = Trial::new((0..operations).map(|it| it.to_string()), 10.0);
            while trial.gate.verdict() != Verdict::Slower {
                trial.record(0, Round::Ratio(2.0), Duration::ZERO);
            }
            trial.gate.comparisons[0].rounds
        };
        assert!(rounds(1) < rounds(OPERATIONS) && rounds(OPERATIONS) < 20);
    }

    #[test]
    fn an_operation_that_fails_is_not_judged_and_one_that_is_not_offered_is_left_out() {
        let status = |first: fn() -> Round, others: fn() -> Round| {
            run(|index| if index == 0 { first() } else { others() }).exit_status()
        };
        let failed = || Round::Failed(String::new());
        assert_eq!(status(failed, || Round::Ratio(1.0)), 3);
        assert_eq!(status(failed, || Round::Ratio(2.0)), 1);
        assert_eq!(status(|| Round::NotOffered, || Round::Ratio(1.0)), 0);
        assert_eq!(status(|| Round::NotOffered, || Round::NotOffered), 3);
    }

    #[test]
    fn a_round_that_fails_now_and_then_is_repeated() {
        let mut rounds = [0; OPERATIONS];
        let gate = run(|index| {
            rounds[index] += 1;
            match rounds[index] % 3 {
                0 => Round::Ratio(1.0),
                _ => Round::Failed(String::new()),
            }
        });
        assert_eq!(gate.exit_status(), 0);
    }
}

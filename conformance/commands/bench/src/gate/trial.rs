//! Collects the *rounds* of a gate (one timing of the baseline and one of the candidate at the same operation), updates
//! each operation's statistics, and decides which operation needs the next round. It has no clock and sends nothing.

use std::time::Duration;

use super::excess::{ROUNDS_WANTED, Tally};
use super::{Comparison, Gate, Totals, Verdict, interval};
use crate::ratio::median;

/// The risk of calling any operation slower that is not. Each operation could fail the gate, so they share it.
const FALSE_ALARM_RISK: f64 = 0.01;
/// The risk of wrongly finding that the candidate has more errors, and separately more pauses.
const FALSE_EXCESS_RISK: f64 = 0.005;
/// By this factor the candidate's share of failed tries has to exceed the baseline's.
const FAILURE_RATIO_MAX: f64 = 1.5;
/// The risk of passing an operation that is slower. The gate passes only if all do, so this one need not be shared.
const FALSE_PASS_RISK: f64 = 0.05;
/// An operation that seems worse gets this many times as much time as another, since it alone can fail the gate.
const SUSPECT_SHARE: u32 = 6;
/// After the baseline has failed in so many rounds in a row, an operation is given up.
const FAILURES_IN_A_ROW_MAX: usize = 10;

/// The result of one round.
pub enum Round {
    /// The baseline's turn, and the candidate's.
    Turns([Turn; 2]),
    /// The baseline does not offer the operation, or always fails at it for this reason.
    LeftOut(Option<String>),
    /// Why a service is not ready for the operation. A single failed preparation proves nothing.
    Unprepared(String),
}

/// What one service has done in one round.
#[derive(Default)]
pub struct Turn {
    /// The seconds for each try, which the median compares.
    pub time_s: Option<f64>,
    pub totals: Totals,
    /// Why a try failed.
    pub failure: Option<String>,
}

/// The rounds of one operation.
#[derive(Default)]
struct Series {
    rounds: usize,
    sorted_ratios: Vec<f64>,
    sorted_baseline_means_s: Vec<f64>,
    errors: Tally,
    pauses: Tally,
    /// The time of its rounds. A round in which it seemed worse counts only `1 / SUSPECT_SHARE` of its time.
    spent: Duration,
    failures_in_a_row: usize,
    is_given_up: bool,
    /// The number of rounds after which it first seemed surely worse.
    rounds_to_alarm: Option<usize>,
}

fn insert_sorted(values: &mut Vec<f64>, value: f64) {
    values.insert(values.partition_point(|it| *it < value), value);
}

impl Series {
    fn has_suspect_events(&self) -> bool {
        self.errors.is_suspect() || self.pauses.is_suspect()
    }

    fn record_errors(&mut self, comparison: &Comparison, [baseline, candidate]: [Totals; 2]) {
        // A faster service makes more tries in a turn, and must not be blamed for their errors.
        let common_tries = baseline.tries.min(candidate.tries) as f64;
        self.errors.record(
            (candidate.failure_share() - baseline.failure_share()) * common_tries,
            comparison.candidate.failure_share() > FAILURE_RATIO_MAX * comparison.baseline.failure_share(),
        );
    }

    /// A turn has paused if it is behind the other by more than the baseline usually takes.
    fn record_pauses(&mut self, comparison: &Comparison, turns: [Totals; 2], ratio_max: f64) {
        let [Some(baseline_s), Some(candidate_s)] = turns.map(Totals::mean_s) else {
            return;
        };
        let usual_s = median(&self.sorted_baseline_means_s).unwrap_or(baseline_s.min(candidate_s / ratio_max));
        insert_sorted(&mut self.sorted_baseline_means_s, baseline_s);
        let behind_s = candidate_s / ratio_max - baseline_s;
        let lead = if behind_s.abs() > usual_s { behind_s.signum() } else { 0.0 };
        self.pauses.record(lead, comparison.mean_ratio() > Some(ratio_max));
    }
}

/// A gate that is being measured.
pub struct Trial {
    pub gate: Gate,
    /// In the order of [`Gate::comparisons`].
    series: Vec<Series>,
}

impl Trial {
    pub fn new(operations: impl Iterator<Item = String>, slowdown_pct_max: f64) -> Self {
        let comparisons = Vec::from_iter(operations.map(|operation| Comparison { operation, ..Comparison::default() }));
        Self {
            series: comparisons.iter().map(|_| Series::default()).collect(),
            gate: Gate { slowdown_pct_max, comparisons },
        }
    }

    /// The operations that may still turn out worse and have not been given up, each with its index and verdict.
    fn in_doubt(&self) -> impl Iterator<Item = (usize, Verdict, &Series)> {
        let operations = self.gate.comparisons.iter().zip(&self.series).enumerate();
        operations.filter_map(|(index, (comparison, series))| {
            let verdict = comparison.verdict(self.gate.ratio_max());
            let is_in_doubt = match verdict {
                Verdict::LeftOut => false,
                // A median is known long before an occasional error or pause has had its chance.
                Verdict::Within => series.rounds < ROUNDS_WANTED || series.has_suspect_events(),
                Verdict::NotJudged | Verdict::Slower => true,
            };
            (is_in_doubt && !series.is_given_up).then_some((index, verdict, series))
        })
    }

    /// The number of operations that still need rounds. An operation that is found slower must stay so for as many
    /// rounds again, because other load can hold up one service for several rounds in a row.
    pub fn open_count(&self) -> usize {
        let open = self.in_doubt().filter(|(_, verdict, series)| {
            *verdict != Verdict::Slower || series.rounds_to_alarm > Some(series.rounds / 2)
        });
        open.count()
    }

    /// The undecided operation that has had the least time so far, or `None` once no operation needs rounds. This
    /// spreads the rounds of each operation over the whole run, so that a burst of other load affects few of them.
    pub fn next_operation(&self) -> Option<usize> {
        let (index, ..) = self.in_doubt().min_by_key(|(.., series)| series.spent)?;
        (self.open_count() > 0).then_some(index)
    }

    pub fn record(&mut self, index: usize, round: Round, took: Duration) {
        let operations = self.series.len() as f64;
        let ratio_max = self.gate.ratio_max();
        let comparison = self.gate.comparisons.get_mut(index);
        let Some((comparison, series)) = comparison.zip(self.series.get_mut(index)) else {
            return;
        };
        let is_suspect = (comparison.ratio > Some(ratio_max) || series.has_suspect_events())
            && comparison.verdict(ratio_max) != Verdict::Slower;
        series.spent += if is_suspect { took / SUSPECT_SHARE } else { took };
        let [baseline, candidate] = match round {
            Round::Turns(turns) => turns,
            Round::LeftOut(why) => {
                (comparison.is_left_out, comparison.failure) = (true, why);
                return;
            }
            Round::Unprepared(why) => {
                (series.is_given_up, comparison.failure) = (true, Some(why));
                return;
            }
        };
        series.rounds += 1;
        series.failures_in_a_row = baseline.time_s.map_or(series.failures_in_a_row + 1, |_| 0);
        series.is_given_up = series.failures_in_a_row >= FAILURES_IN_A_ROW_MAX;
        comparison.failure = candidate.failure.or(baseline.failure).or(comparison.failure.take());
        comparison.baseline.add(baseline.totals);
        comparison.candidate.add(candidate.totals);
        series.record_errors(comparison, [baseline.totals, candidate.totals]);
        series.record_pauses(comparison, [baseline.totals, candidate.totals], ratio_max);
        comparison.errors = series.errors.excess(FALSE_EXCESS_RISK / operations);
        comparison.pauses = series.pauses.excess(FALSE_EXCESS_RISK / operations);
        if let Some((baseline_s, candidate_s)) = baseline.time_s.zip(candidate.time_s) {
            let ratios = &mut series.sorted_ratios;
            insert_sorted(ratios, candidate_s / baseline_s);
            comparison.rounds = ratios.len();
            comparison.ratio = median(ratios);
            comparison.low = interval::low(ratios, FALSE_ALARM_RISK / operations);
            comparison.high = interval::high(ratios, FALSE_PASS_RISK);
        }
        if comparison.verdict(ratio_max) == Verdict::Slower {
            series.rounds_to_alarm.get_or_insert(series.rounds);
        }
    }
}

#[cfg(test)]
mod tests {
    use oorandom::Rand64;

    use super::*;

    const OPERATIONS: usize = 11;

    /// A turn of one try, which fails without a time.
    fn turn(time_s: Option<f64>) -> Turn {
        let totals = Totals { tries: 1, failures: time_s.is_none().into(), took_s: time_s.unwrap_or_default() };
        Turn { time_s, totals, failure: None }
    }

    fn timed(baseline_s: f64, candidate_s: f64) -> Round {
        Round::Turns([Some(baseline_s), Some(candidate_s)].map(turn))
    }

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
            timed(1.0, if is_beyond { 1.3 } else { 0.8 })
        });
        assert_eq!(gate.verdict(), Verdict::Slower);
    }

    #[test]
    fn a_burst_of_load_on_the_candidate_fails_no_gate() {
        let mut count = 0;
        let gate = run(|index| {
            count += usize::from(index == 0);
            timed(1.0, if index == 0 && count <= 16 { 2.0 } else { 1.0 })
        });
        assert_eq!(gate.verdict(), Verdict::Within);
    }

    /// The exit statuses of 20 gates on a simulated machine. Its speed jumps by up to four times between rounds, each
    /// turn varies by up to the factor `jitter`, and one turn in ten stalls. `ratio` gives the truth for each
    /// operation.
    fn statuses(jitter: f64, ratio: impl Fn(usize) -> f64) -> Vec<u8> {
        let status = |seed| {
            let mut random = Rand64::new(seed);
            let gate = run(|index| {
                let speed = 1.0 + 3.0 * random.rand_float();
                let mut time = || {
                    let stall = if random.rand_float() < 0.1 { 20.0 } else { 1.0 };
                    speed * stall * jitter.powf(random.rand_float())
                };
                timed(time(), ratio(index) * time())
            });
            gate.exit_status()
        };
        (0..20).map(status).collect()
    }

    #[test]
    fn on_a_busy_machine_the_same_speed_passes_and_one_slower_operation_fails() {
        assert_eq!(statuses(1.3, |_| 1.0), [0; 20]);
        assert_eq!(statuses(1.3, |_| 0.5), [0; 20]);
        assert_eq!(statuses(1.3, |index| if index == 7 { 1.3 } else { 1.0 }), [1; 20]);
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
                trial.record(0, timed(1.0, 2.0), Duration::ZERO);
            }
            trial.gate.comparisons[0].rounds
        };
        assert!(rounds(1) < rounds(OPERATIONS) && rounds(OPERATIONS) < 20);
    }

    #[test]
    fn what_the_baseline_cannot_do_is_left_out_and_what_was_not_compared_does_not_pass() {
        let status = |first: fn() -> Round, others: fn() -> Round| {
            run(|index| if index == 0 { first() } else { others() }).exit_status()
        };
        let (same, unprepared) = (|| timed(1.0, 1.0), || Round::Unprepared(String::new()));
        assert_eq!(status(unprepared, same), 3);
        assert_eq!(status(unprepared, || timed(1.0, 2.0)), 1);
        assert_eq!(status(|| Round::Turns([None, None].map(turn)), same), 3);
        assert_eq!(status(|| Round::Turns([Some(1.0), None].map(turn)), same), 1);
        assert_eq!(status(|| Round::LeftOut(Some(String::new())), same), 0);
        assert_eq!(status(|| Round::LeftOut(None), || Round::LeftOut(None)), 3);
    }

    /// The distinct exit statuses of 200 gates. `first` gives a turn at the first operation from the service's number
    /// and a draw.
    fn statuses_with(first: impl Fn(usize, f64) -> Turn) -> Vec<u8> {
        let status = |seed| {
            let mut random = Rand64::new(seed);
            let gate = run(|index| match index {
                0 => Round::Turns([0, 1].map(|side| first(side, random.rand_float()))),
                _ => timed(1.0, 1.0),
            });
            gate.exit_status()
        };
        Vec::from_iter(std::collections::BTreeSet::from_iter((0..200).map(status)))
    }

    #[test]
    fn more_errors_fail_and_the_same_errors_pass() {
        let failing = |shares: [f64; 2]| statuses_with(|side, draw| turn((draw >= shares[side]).then_some(1.0)));
        assert_eq!(failing([0.0, 12.0 / 19.0]), [1]);
        assert_eq!(failing([0.05, 0.6]), [1]);
        for shares in [[0.01; 2], [0.05; 2], [0.3; 2], [0.3, 0.0]] {
            assert_eq!(failing(shares), [0], "{shares:?}");
        }
    }

    #[test]
    fn a_faster_service_is_not_blamed_for_the_errors_of_its_further_tries() {
        let statuses = statuses_with(|side, draw| {
            let tries = [50, 500][side];
            let totals = Totals { tries, failures: (draw < tries as f64 / 1e3).into(), took_s: 1.0 };
            Turn { time_s: totals.mean_s(), totals, failure: None }
        });
        assert_eq!(statuses, [0]);
    }

    #[test]
    fn pauses_that_raise_the_mean_fail_and_others_pass() {
        let pausing = |usual_s: [f64; 2], shares: [f64; 2]| {
            statuses_with(|side, draw| turn(Some(usual_s[side] + if draw < shares[side] { 10.0 } else { 0.0 })))
        };
        assert_eq!(pausing([1.0; 2], [0.0, 0.3]), [1]);
        assert_eq!(pausing([1.0, 0.2], [0.0, 0.3]), [1]);
        assert_eq!(pausing([1.0; 2], [0.02; 2]), [0]);
        assert_eq!(pausing([1.0; 2], [0.25; 2]), [0]);
        assert_eq!(pausing([10.0, 1.0], [0.0, 0.3]), [0]);
    }
}

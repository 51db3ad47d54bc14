//! Whether a suspect is the fault of the change, or of chance.

use super::Standing;

/// A suspect is worse once chance would give its turns less often than this. The test `risk` computes what follows from that
/// for a suspect that is looked at after every turn.
const CHANCE_MAX: f64 = 1.0 / 900.0;

/// How often a suspect was wrong when both builds ran it again, each in a new process if Lookback starts them.
///
/// The run that raised the suspicion is no turn: it was chosen for its result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Turns {
    pub count: usize,
    pub wrong_on_baseline: usize,
    pub wrong_on_change: usize,
}

impl Turns {
    /// Notes a turn in which both builds were judged.
    pub fn note(&mut self, is_wrong_on_baseline: bool, is_wrong_on_change: bool) {
        self.count += 1;
        self.wrong_on_baseline += usize::from(is_wrong_on_baseline);
        self.wrong_on_change += usize::from(is_wrong_on_change);
    }

    /// `None` while more turns are needed. `suspect_count` says among how many chance could have chosen.
    pub fn standing(&self, suspect_count: usize) -> Option<Standing> {
        if self.wrong_on_baseline > 0 {
            return Some(Standing::Unsteady);
        }
        // Fisher's exact test: if both builds are alike, each wrong run is as likely to be one of the baseline's.
        let shares = (0..self.wrong_on_change)
            .map(|earlier| (self.count - earlier) as f64 / (2 * self.count - earlier) as f64);
        let chance = shares.product::<f64>() * suspect_count.max(1) as f64;
        (chance <= CHANCE_MAX).then_some(Standing::Worse)
    }

    /// The evidence, for a report.
    pub fn words(&self) -> String {
        format!(
            "wrong in {} of {} on the change, and in {} on the baseline",
            self.wrong_on_change,
            lookback_command::counted(self.count, "repetition"),
            self.wrong_on_baseline
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The probability that a suspect ends as worse, if each build has it wrong in these shares of its turns.
    fn risk(on_baseline: f64, on_change: f64, turns_max: usize) -> f64 {
        // For each number of wrong turns of the change, the probability that it is still open.
        let (mut open, mut worse) = (vec![1.0], 0.0);
        for count in 1..=turns_max {
            let mut next = vec![0.0; count + 1];
            for (wrong, share) in open.iter().enumerate() {
                next[wrong] += share * (1.0 - on_baseline) * (1.0 - on_change);
                next[wrong + 1] += share * (1.0 - on_baseline) * on_change;
            }
            for (wrong_on_change, share) in next.iter_mut().enumerate() {
                let turns = Turns {
                    count,
                    wrong_on_baseline: 0,
                    wrong_on_change,
                };
                if turns.standing(1).is_some() {
                    worse += std::mem::take(share);
                }
            }
            open = next;
        }
        worse
    }

    #[test]
    fn a_defect_of_both_builds_is_called_worse_less_than_once_in_a_thousand_times() {
        for percent in 1..100 {
            let share = f64::from(percent) / 100.0;
            assert!(risk(share, share, 200) < 0.001, "{percent}");
        }
    }

    #[test]
    fn a_steady_regression_takes_six_turns_and_more_among_many_suspects() {
        assert_eq!((risk(0.0, 1.0, 5), risk(0.0, 1.0, 6)), (0.0, 1.0));
        let turns = |count| Turns {
            count,
            wrong_on_baseline: 0,
            wrong_on_change: count,
        };
        assert_eq!(turns(10).standing(1_000), None);
        assert_eq!(turns(12).standing(1_000), Some(Standing::Worse));
    }

    #[test]
    fn one_wrong_turn_of_the_baseline_acquits() {
        let mut turns = Turns::default();
        (0..20).for_each(|turn| turns.note(turn == 3, true));
        assert_eq!(turns.standing(1), Some(Standing::Unsteady));
    }
}

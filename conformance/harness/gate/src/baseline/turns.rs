//! The statistics of the trial. A *suspect* is a result that was worse on the changed build than on the baseline, and a
//! *turn* repeats it on both builds. This module counts the outcomes of one suspect's turns, and says when they are too
//! one-sided to be chance.

use lookback_command::counted;

/// How wrong a result is: counts of what is wrong, the most important first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Badness(pub [usize; 3]);

impl Badness {
    pub const NONE: Self = Self([0; 3]);

    /// For what is either wrong or right.
    pub fn of(is_wrong: bool) -> Self {
        Self([usize::from(is_wrong), 0, 0])
    }

    /// For a result that has only one kind of defect, `count` times.
    pub fn of_count(count: usize) -> Self {
        Self([count, 0, 0])
    }

    /// This badness if it exceeds `first`, and otherwise [`Self::NONE`].
    #[must_use]
    pub fn beyond(self, first: Self) -> Self {
        if self > first { self } else { Self::NONE }
    }
}

/// What the turns of a suspect have shown. The run that raised the suspicion does not count: it was selected for its
/// bad result, and would bias the test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Turns {
    /// Including those in which a build was not judged.
    pub tried: usize,
    pub judged: usize,
    /// The turns in which the change was worse than the baseline.
    pub worse: usize,
    /// The turns in which it was better.
    pub better: usize,
    pub wrong_on_baseline: usize,
}

impl Turns {
    pub fn note(&mut self, pair: Option<[Badness; 2]>) {
        self.tried += 1;
        if let Some([baseline, change]) = pair {
            self.judged += 1;
            self.worse += usize::from(change > baseline);
            self.better += usize::from(change < baseline);
            self.wrong_on_baseline += usize::from(baseline > Badness::NONE);
        }
    }

    /// Whether the suspect is *steady*: in every judged turn, the change was wrong and the baseline was not.
    pub fn is_steady(&self) -> bool {
        self.worse == self.judged && self.wrong_on_baseline == 0
    }

    /// How many turns prove a steady suspect. If both builds fail with probability `p`, only the change fails in a turn
    /// with probability `p (1 - p)`, which is at most 1/4.
    pub fn steady_count_for(risk: f64) -> usize {
        (1.5 / risk).log(4.0).ceil() as usize
    }

    /// Whether equal builds would give such turns with a probability of at most `risk`, even if this is asked after
    /// every turn. Two thirds of the risk go to the test for steady suspects. The rest goes to a sign test: if equal
    /// builds differ in a turn, each is the worse one with probability 1/2.
    pub fn are_proof(&self, risk: f64) -> bool {
        (self.is_steady() && self.worse >= Self::steady_count_for(risk))
            || (self.better == 0 && self.worse as f64 >= (3.0 / risk).log2())
    }

    pub fn words(&self) -> String {
        format!(
            "worse on the change in {} of {}, and on the baseline in {}",
            self.worse,
            counted(self.judged, "repetition"),
            self.better
        )
    }
}

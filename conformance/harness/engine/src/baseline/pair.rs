//! The runs of one *sample* (a case or a generated program) on the baseline and on the changed build, and the checks in
//! which they differ. One pair cannot rule out chance: that is the job of the [trial](super).

use lookback_findings::finding::Tier;
use lookback_gate::baseline::BaselineStanding;
use lookback_judge::baseline::{CheckId, CheckResults, CheckedRun, RunDefect, WorseResult};

use super::Suspect;

/// One run of a sample on one build.
pub trait SampleRun: Clone {
    /// One thing that a run gets wrong.
    type Defect;

    fn results(&self) -> &CheckResults<Self::Defect>;

    /// `None` unless the sample is a case or a generated recovery program.
    fn of_case(&self) -> Option<&CheckedRun>;

    /// Whether this run has ended without a verdict, and lacks results that `other` has.
    fn is_behind(&self, other: &Self) -> bool;

    /// Whether this run lacks results because of a time-out, a throttle or the like.
    fn was_unavailable(&self) -> bool;

    fn took_s(&self) -> f64;

    /// The index of the step that shows the defect, if it is one step.
    fn step_of(defect: &Self::Defect) -> Option<usize>;

    fn is_crash(defect: &Self::Defect) -> bool;

    /// Whether this run has received the same value that counts as `defect` in the run `wrong`. This run's check may
    /// still have passed, because what a check demands can depend on the rest of the response, or on earlier responses.
    fn has_same_value_as(&self, _wrong: &Self, _defect: &Self::Defect) -> bool {
        false
    }
}

impl SampleRun for CheckedRun {
    type Defect = RunDefect;

    fn results(&self) -> &CheckResults<RunDefect> {
        &self.results
    }

    fn of_case(&self) -> Option<&CheckedRun> {
        Some(self)
    }

    fn is_behind(&self, other: &Self) -> bool {
        CheckedRun::is_behind(self, other)
    }

    fn was_unavailable(&self) -> bool {
        CheckedRun::was_unavailable(self)
    }

    fn took_s(&self) -> f64 {
        self.run.took_s
    }

    fn step_of(defect: &RunDefect) -> Option<usize> {
        defect.finding.step.index
    }

    fn is_crash(defect: &RunDefect) -> bool {
        defect.finding.is_crash()
    }

    fn has_same_value_as(&self, wrong: &Self, defect: &RunDefect) -> bool {
        defect.finding.tier() != Some(Tier::Data) && self.has_value_of(wrong, &defect.finding)
    }
}

/// A run of one sample on each build.
pub struct RunPair<R> {
    /// The id of the sample, which no other sample of the comparison has.
    pub sample: String,
    pub baseline: R,
    pub change: R,
}

impl<R: SampleRun> RunPair<R> {
    /// Whether both builds have made this check.
    pub(super) fn compares(&self, check: &CheckId) -> bool {
        let baseline = self.baseline.results();
        baseline.is_comparable(check, self.change.results())
    }

    /// The checks that either build has made.
    pub(super) fn checks(&self) -> impl Iterator<Item = &CheckId> {
        let of_baseline = self.baseline.results().checks.keys();
        of_baseline.chain(self.change.results().checks.keys())
    }

    /// What the change gets wrong and the baseline does not, in `tier` or a more severe one.
    pub(super) fn defects_of_change(&self, tier: Tier) -> Vec<Sighting<'_, R>> {
        self.differences(&self.change, &self.baseline, tier)
    }

    fn differences<'a>(&'a self, wrong: &'a R, other: &'a R, tier: Tier) -> Vec<Sighting<'a, R>> {
        let differences = wrong.results().differences(other.results(), tier);
        let sightings = differences.into_iter().map(|mut difference| {
            let is_own = |defect: &&R::Defect| !other.has_same_value_as(wrong, defect);
            if difference.defects.iter().any(is_own) {
                difference.defects.retain(is_own);
            } else {
                difference.standing = BaselineStanding::NewlyVisible;
            }
            Sighting { sample: &self.sample, standing: difference.standing, wrong, other, difference }
        });
        sightings.collect()
    }

    /// The defects of the change that are worse than the baseline's results, as far as this one pair can tell.
    pub fn worse(&self, tier: Tier) -> Vec<Sighting<'_, R>> {
        let mut sightings = self.defects_of_change(tier);
        sightings.retain(|it| it.standing == BaselineStanding::Worse);
        sightings
    }

    /// The results in which the baseline is the worse build.
    pub(super) fn repairs(&self, tier: Tier) -> Vec<Sighting<'_, R>> {
        let mut sightings = self.differences(&self.baseline, &self.change, tier);
        // A check in which one defect has given way to another is not repaired.
        let mut remaining = self.defects_of_change(tier);
        remaining.retain(|it| it.standing == BaselineStanding::NewlyVisible);
        sightings.retain(|repair| {
            repair.standing == BaselineStanding::Worse
                && remaining.iter().all(|defect| defect.difference.id != repair.difference.id)
        });
        for sighting in &mut sightings {
            sighting.standing = BaselineStanding::Better;
        }
        sightings
    }

    /// Whether the change has a defect in a check that chance may have kept the baseline from making.
    pub(super) fn lacks_baseline(&self, tier: Tier) -> bool {
        let is_uncompared = |sighting: &Sighting<'_, R>| sighting.difference.other.is_none();
        self.baseline.was_unavailable() && self.defects_of_change(tier).iter().any(is_uncompared)
    }
}

/// A difference between the builds in one check.
pub struct Sighting<'a, R: SampleRun> {
    pub sample: &'a str,
    pub standing: BaselineStanding,
    /// The run that has the defect: that of the change, unless the standing is `Better`.
    pub wrong: &'a R,
    pub other: &'a R,
    pub difference: WorseResult<'a, R::Defect>,
}

impl<R: SampleRun> Sighting<'_, R> {
    pub fn is_crash(&self) -> bool {
        self.difference.defects.iter().any(|it| R::is_crash(it))
    }

    /// Whether the defect is wrong data or a crash, in a check that the other build has not made.
    pub fn is_grave_and_uncompared(&self) -> bool {
        self.difference.other.is_none() && (self.difference.tier == Tier::Data || self.is_crash())
    }

    pub fn suspect(&self) -> Suspect {
        Suspect::Check(self.sample.to_owned(), self.difference.id.clone())
    }

    /// The last step that a repetition needs. `None` if it needs all steps, because the check is not tied to one.
    pub fn last_step(&self) -> Option<usize> {
        if self.difference.id.is_incidental() {
            return None;
        }
        R::step_of(self.difference.defects.first()?)
    }
}

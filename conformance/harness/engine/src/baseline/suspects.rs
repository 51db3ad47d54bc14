//! The state of a [comparison of two builds](super). It sends no requests.
//!
//! It keeps the runs of each *sample* (a case or a generated program) on both builds. Each difference in a check is a
//! *sighting*. One that is worse on the changed build and does harm becomes a *suspect*, which the *trial* repeats to
//! rule out chance. The *standing* of a difference is its final classification, such as worse, better or flaky.
//!
//! Each check that is worse is a suspect of its own, so the grouping by *cause* (symptom) does not affect the exit
//! status, except through `--accept`.

use std::collections::{BTreeMap, BTreeSet};

use lookback_findings::finding::Tier;
use lookback_gate::baseline::{Badness, BaselineStanding, Scope, Trial, Turn};
use lookback_judge::baseline::CheckId;
use lookback_judge::baseline::cause::DefectCause;
use lookback_reporting::losses::Excuse;

use super::incidents::Accused;
use super::queue::{Accusation, Queue};
use super::{Job, Listing, RunPair, SampleRun, Sighting, Suspect};

/// The cause of every [`Suspect::EarlyEnd`].
pub const EARLY_END: &str = "a program ends without a verdict, and only on the change";
/// How often a sample runs again in which a time-out or a throttle has left the baseline without a verdict.
const RETRIES: usize = 2;

/// The name by which `--accept` covers all early ends.
pub fn name_of_early_end() -> String {
    DefectCause::Title(EARLY_END.to_owned(), None).name()
}

/// What counts in a comparison.
pub struct Rules<'a, R: SampleRun> {
    /// Less severe defects do not count.
    pub tier: Tier,
    /// What `--accept` names: samples, and causes.
    pub accepted: BTreeSet<String>,
    /// Gives the name of the cause of a difference.
    pub name_of: &'a (dyn Fn(&Sighting<'_, R>) -> Option<String> + Sync),
    /// Whether one of the defects of a difference does harm. A regression without any is a note, which gets no trial.
    pub does_harm: &'a HarmTest<'a, R>,
    pub listing: Listing,
}

pub type HarmTest<'a, R> = dyn Fn(&Sighting<'_, R>, &<R as SampleRun>::Defect) -> bool + Sync + 'a;

pub struct Suspects<'a, R: SampleRun> {
    pub rules: Rules<'a, R>,
    /// For each sample that is not [forgotten](Self::forget): its first pair, and the later pairs that have compared
    /// further checks.
    pairs: BTreeMap<String, Vec<RunPair<R>>>,
    /// How often the baseline may still run each sample in which it has lacked a result.
    retries_left: BTreeMap<String, usize>,
    pub(super) queue: Queue,
    /// The incidents that are suspects.
    pub(super) accused: BTreeMap<Suspect, Accused>,
    /// How long each sample has taken, on both builds together.
    pub(super) costs_s: BTreeMap<String, f64>,
    /// The checks of forgotten samples that either build has got wrong.
    pub(super) forgotten_defects: BTreeSet<Suspect>,
    /// The samples in which `--accept` covers a difference.
    pub(super) accepted_samples: BTreeSet<String>,
    /// Whether the change has crashed at a request that the baseline was never sent.
    pub(super) has_uncompared_crash: bool,
    /// The causes of the losses that some pair has excused.
    pub(super) excused_causes: BTreeMap<String, Excuse>,
}

impl<'a, R: SampleRun> Suspects<'a, R> {
    pub(super) fn new(rules: Rules<'a, R>) -> Self {
        Self {
            queue: Queue::new(rules.listing),
            rules,
            pairs: BTreeMap::new(),
            retries_left: BTreeMap::new(),
            accused: BTreeMap::new(),
            costs_s: BTreeMap::new(),
            forgotten_defects: BTreeSet::new(),
            accepted_samples: BTreeSet::new(),
            has_uncompared_crash: false,
            excused_causes: BTreeMap::new(),
        }
    }

    pub fn trial(&self) -> &Trial<Suspect> {
        &self.queue.trial
    }

    /// The pairs of each sample that is not forgotten, its first run first.
    pub fn samples(&self) -> impl Iterator<Item = &[RunPair<R>]> {
        self.pairs.values().map(Vec::as_slice)
    }

    pub fn pairs_of(&self, sample: &str) -> &[RunPair<R>] {
        self.pairs.get(sample).map_or(&[], Vec::as_slice)
    }

    /// The first pair in which both builds have made a check.
    fn comparing(&self, sample: &str, check: &CheckId) -> Option<&RunPair<R>> {
        self.pairs_of(sample).iter().find(|it| it.compares(check))
    }

    /// Downgrades a harmless regression to a note. Otherwise moves the harmful defects to the front, because the first
    /// defect names the regression.
    pub(super) fn weighed<'p>(&self, mut sighting: Sighting<'p, R>) -> Sighting<'p, R> {
        if sighting.standing != BaselineStanding::Worse {
            return sighting;
        }
        let defects = sighting.difference.defects.iter().copied();
        let (mut harmful, harmless): (Vec<_>, Vec<_>) = defects.partition(|it| (self.rules.does_harm)(&sighting, it));
        if harmful.is_empty() {
            sighting.standing = BaselineStanding::Note;
        }
        harmful.extend(harmless);
        sighting.difference.defects = harmful;
        sighting
    }

    /// The harmful regressions, as far as this one pair can tell.
    pub fn regressions<'p>(&self, pair: &'p RunPair<R>) -> Vec<Sighting<'p, R>> {
        let worse = pair.worse(self.rules.tier).into_iter();
        let weighed = worse.map(|it| self.weighed(it));
        Vec::from_iter(weighed.filter(|it| it.standing == BaselineStanding::Worse))
    }

    /// Keeps a pair that compares something for the first time, and raises its suspects.
    pub(super) fn add(&mut self, pair: RunPair<R>) {
        self.note_losses(&pair);
        let is_first = self.pairs_of(&pair.sample).is_empty();
        let is_new = |check: &CheckId| pair.compares(check) && self.comparing(&pair.sample, check).is_none();
        if !is_first && !pair.checks().any(is_new) {
            return;
        }
        let cost_s = pair.baseline.took_s() + pair.change.took_s();
        for sighting in self.regressions(&pair) {
            if self.accepts(&sighting) {
                self.accepted_samples.insert(pair.sample.clone());
            } else if self.comparing(&pair.sample, sighting.difference.id).is_none() {
                let accusation = Accusation {
                    tier: Some(sighting.difference.tier),
                    cause: self.cause_in_queue(|| (self.rules.name_of)(&sighting)),
                    is_crash: sighting.is_crash(),
                    cost_s,
                    last_step: sighting.last_step(),
                };
                self.queue.push(sighting.suspect(), accusation);
            }
        }
        if is_first {
            self.note_first_pair(&pair, cost_s);
        }
        let pairs = self.pairs.entry(pair.sample.clone()).or_default();
        pairs.push(pair);
    }

    fn note_first_pair(&mut self, pair: &RunPair<R>, cost_s: f64) {
        let (sample, tier) = (&pair.sample, self.rules.tier);
        self.costs_s.insert(sample.clone(), cost_s);
        if pair.lacks_baseline(tier) {
            self.retries_left.insert(sample.clone(), RETRIES);
        }
        // A crash counts whatever the tier is.
        let mut defects = pair.defects_of_change(Tier::Wording).into_iter();
        self.has_uncompared_crash |= defects.any(|it| it.standing == BaselineStanding::NewlyVisible && it.is_crash());
        // If the sample also has a regression, that says more than its early end, and is the only suspect.
        let ends_early = pair.change.is_behind(&pair.baseline) && self.regressions(pair).is_empty();
        if ends_early && !self.accepts_early_end(sample) {
            let accusation = Accusation {
                tier: None,
                cause: self.cause_in_queue(|| Some(name_of_early_end())),
                is_crash: false,
                cost_s,
                last_step: None,
            };
            let suspect = Suspect::EarlyEnd(sample.clone());
            self.queue.push(suspect, accusation);
        }
    }

    /// The cause by which the queue groups a suspect. `None` if every regression has to be proven by itself.
    fn cause_in_queue(&self, name: impl FnOnce() -> Option<String>) -> Option<String> {
        (self.rules.listing != Listing::All).then(name)?
    }

    /// Whether further runs may change the standing of a sample's differences.
    pub fn needs(&self, sample: &str) -> bool {
        self.queue.has_suspect_in(sample) || self.retries_left.contains_key(sample)
    }

    /// Drops the runs of a sample that the comparison no longer [needs](Self::needs), and keeps only which checks were
    /// wrong.
    pub fn forget(&mut self, sample: &str) {
        for pair in self.pairs.remove(sample).unwrap_or_default() {
            let runs = [&pair.baseline, &pair.change];
            for (check, result) in runs.into_iter().flat_map(|it| &it.results().checks) {
                if result.is_wrong() {
                    let defect = Suspect::Check(sample.to_owned(), check.clone());
                    self.forgotten_defects.insert(defect);
                }
            }
        }
    }

    /// Uses up one retry of each sample in which the baseline still lacks a result.
    pub(super) fn take_retries(&mut self) -> Vec<Job> {
        let mut jobs = Vec::new();
        for (sample, left) in &mut self.retries_left {
            let mut pairs = self.pairs.get(sample).into_iter().flatten();
            if *left > 0 && pairs.all(|it| it.lacks_baseline(self.rules.tier)) {
                *left -= 1;
                jobs.push(Job { sample: sample.clone(), last_step: None });
            }
        }
        jobs
    }

    /// Compares the baseline's new run with the first run of the change, whose defect may not have come again.
    pub(super) fn note_retry(&mut self, retry: RunPair<R>) {
        if let Some(first) = self.pairs_of(&retry.sample).first() {
            let change = first.change.clone();
            self.add(RunPair { change, ..retry });
        }
    }

    /// Gives the trial the results of a turn (a repetition) of [`Scope::Alone`]. `pairs` is empty if the turn could not
    /// be judged.
    pub(super) fn note_turn(&mut self, turn: &Turn<Suspect>, pairs: Vec<RunPair<R>>) {
        for suspect in &turn.suspects {
            let (mut of_baseline, mut of_change) = (None, None);
            for pair in &pairs {
                if suspect.sample() == Some(pair.sample.as_str()) {
                    of_baseline = of_baseline.max(self.badness(suspect, &pair.baseline));
                    of_change = of_change.max(self.badness(suspect, &pair.change));
                }
            }
            let both = of_baseline.zip(of_change).map(<[Badness; 2]>::from);
            self.queue.trial.note(suspect, Scope::Alone, both);
        }
        for pair in pairs {
            self.add(pair);
        }
    }

    /// Scores a repeated run, only in the respect in which the suspect was worse. `None` if the run has not made that
    /// check.
    fn badness(&self, suspect: &Suspect, run: &R) -> Option<Badness> {
        let Suspect::Check(sample, check) = suspect else {
            let first = self.pairs_of(suspect.sample()?).first()?;
            return Some(Badness::of(run.is_behind(&first.baseline)));
        };
        let first = self.comparing(sample, check)?;
        let first_results = [first.baseline.results(), first.change.results()];
        let results = run.results();
        results.badness_beyond(check, first_results, self.rules.tier)
    }

    /// The names of `--accept` that cover a difference.
    pub fn accepting_names(&self, sighting: &Sighting<'_, R>) -> Vec<&String> {
        let cause = (self.rules.name_of)(sighting);
        let names = cause.as_deref().into_iter().chain([sighting.sample]);
        names.filter_map(|it| self.rules.accepted.get(it)).collect()
    }

    pub fn accepts(&self, sighting: &Sighting<'_, R>) -> bool {
        !self.rules.accepted.is_empty() && !self.accepting_names(sighting).is_empty()
    }

    pub(super) fn accepts_early_end(&self, sample: &str) -> bool {
        let accepted = &self.rules.accepted;
        accepted.contains(sample) || accepted.contains(&name_of_early_end())
    }

    /// The standing of a sample that has ended earlier on the change than on the baseline. `None` if there is nothing
    /// to report.
    pub fn early_end(&self, sample: &str) -> Option<BaselineStanding> {
        let first = self.pairs_of(sample).first()?;
        if first.change.is_behind(&first.baseline) && self.accepts_early_end(sample) {
            return Some(BaselineStanding::Accepted);
        }
        self.queue.standing(&Suspect::EarlyEnd(sample.to_owned()))
    }

    /// Every difference between the builds, in both directions, in the samples that are not forgotten.
    pub fn sightings(&self) -> Vec<Sighting<'_, R>> {
        let samples = self.pairs.keys();
        samples.flat_map(|it| self.sightings_in(it)).collect()
    }

    pub fn sightings_in(&self, sample: &str) -> Vec<Sighting<'_, R>> {
        let (pairs, tier) = (self.pairs_of(sample), self.rules.tier);
        let mut sightings = Vec::new();
        for pair in pairs {
            let defects = pair.defects_of_change(tier).into_iter();
            for sighting in defects.map(|it| self.weighed(it)).chain(pair.repairs(tier)) {
                // Several pairs may show one check, and only one of them counts.
                let comparing = self.comparing(sample, sighting.difference.id);
                let decisive = comparing.or(pairs.first());
                if decisive.is_some_and(|it| std::ptr::eq(it, pair))
                    && let Some(standing) = self.standing(&sighting)
                {
                    sightings.push(Sighting { standing, ..sighting });
                }
            }
        }
        sightings
    }

    /// The standing of a difference after the trial. `None` if the queue has skipped its proof as needless.
    fn standing(&self, sighting: &Sighting<'_, R>) -> Option<BaselineStanding> {
        let mut pairs = self.pairs_of(sighting.sample).iter();
        let may_be_worse = sighting.is_grave_and_uncompared() && pairs.all(|it| it.baseline.was_unavailable());
        if sighting.standing != BaselineStanding::Worse && !may_be_worse {
            Some(sighting.standing)
        } else if self.accepts(sighting) {
            Some(BaselineStanding::Accepted)
        } else if may_be_worse {
            Some(BaselineStanding::Undecided)
        } else {
            self.queue.standing(&sighting.suspect())
        }
    }
}

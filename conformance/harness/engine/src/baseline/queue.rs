//! Schedules the repetitions in a [comparison of two builds](super).
//!
//! A *suspect* is a result that was worse on the changed build. The *trial* repeats its *sample* (its case or generated
//! program) on both builds, in *turns*, to rule out chance. Turns are expensive: if one defect shows in 200 generated
//! programs, one proof is enough. So the queue holds back suspects with the same cause (symptom), and starts with the
//! quickest.

use std::collections::BTreeMap;

use lookback_findings::finding::Tier;
use lookback_gate::baseline::{BaselineStanding, Charge, Scope, Trial, Turn};
use lookback_judge::baseline::CheckId;

/// How often a turn runs the sample of a suspect that did not recur in an earlier turn. The worst run counts.
const RARE_RUNS: usize = 3;
/// If that suspect is a crash, it gets as many runs as fit into this time, because the comparison cannot pass until the
/// baseline has crashed too.
const RARE_CRASH_TURN_S: f64 = 4.0;
const RARE_CRASH_RUNS_MAX: usize = 16;

/// Something that was worse on the change once. The trial decides whether that was chance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Suspect {
    /// This check of this sample is worse.
    Check(String, CheckId),
    /// The change has left this sample without a verdict, and the baseline has come further.
    EarlyEnd(String),
    /// The change has more incidents with this [cause](lookback_reporting::incidents::Incident::cause).
    Incidents(String),
}

impl Suspect {
    pub(super) fn sample(&self) -> Option<&str> {
        match self {
            Self::Check(sample, _) | Self::EarlyEnd(sample) => Some(sample),
            Self::Incidents(_) => None,
        }
    }
}

/// Which regressions a comparison has to prove.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listing {
    /// Those of every sample.
    All,
    /// One for each cause, because a defect may show in hundreds of random programs.
    EachCause,
    /// Only the first, which ends the search.
    First,
}

/// One run of a sample on each build.
#[derive(Clone, Debug)]
pub struct Job {
    pub sample: String,
    /// The run may end after this step.
    pub last_step: Option<usize>,
}

/// What is known of a suspect from the pair that has raised it.
pub(super) struct Accusation {
    /// `None` for an early end.
    pub tier: Option<Tier>,
    /// Suspects with the same cause are tried one after another. `None` if this suspect waits for no other.
    pub cause: Option<String>,
    pub is_crash: bool,
    /// How long its sample has taken, on both builds together.
    pub cost_s: f64,
    pub last_step: Option<usize>,
}

impl Accusation {
    fn charge(&self) -> Charge {
        match self.tier {
            None => Charge::NoVerdict,
            Some(Tier::Data) => Charge::Grave,
            Some(_) => Charge::Defect,
        }
    }
}

/// How often a turn runs a sample whose suspect did not recur in an earlier turn.
pub(super) fn rare_run_count(is_crash: bool, cost_s: f64) -> usize {
    if !is_crash {
        return RARE_RUNS;
    }
    let affordable = (RARE_CRASH_TURN_S / cost_s) as usize;
    affordable.clamp(RARE_RUNS, RARE_CRASH_RUNS_MAX)
}

pub(super) struct Queue {
    listing: Listing,
    /// The suspects that the trial does not know yet.
    waiting: BTreeMap<Suspect, Accusation>,
    on_trial: BTreeMap<Suspect, Accusation>,
    pub trial: Trial<Suspect>,
}

impl Queue {
    pub fn new(listing: Listing) -> Self {
        Self { listing, waiting: BTreeMap::new(), on_trial: BTreeMap::new(), trial: Trial::default() }
    }

    pub fn push(&mut self, suspect: Suspect, accusation: Accusation) {
        if !self.has(&suspect) && !self.is_needless(&accusation) {
            self.waiting.insert(suspect, accusation);
        }
    }

    pub fn has(&self, suspect: &Suspect) -> bool {
        self.waiting.contains_key(suspect) || self.on_trial.contains_key(suspect)
    }

    pub fn has_suspect_in(&self, sample: &str) -> bool {
        let mut suspects = self.waiting.keys().chain(self.on_trial.keys());
        suspects.any(|it| it.sample() == Some(sample))
    }

    /// `Undecided` while the suspect is open, and `None` if it was never raised or was needless.
    pub fn standing(&self, suspect: &Suspect) -> Option<BaselineStanding> {
        let standing = self.trial.standing(suspect).unwrap_or(BaselineStanding::Undecided);
        self.has(suspect).then_some(standing)
    }

    /// The tier of a suspect on trial, unless it is an early end.
    pub fn tier(&self, suspect: &Suspect) -> Option<Tier> {
        self.on_trial.get(suspect)?.tier
    }

    /// The suspects on trial that have no standing yet.
    pub fn open(&self) -> impl Iterator<Item = (&Suspect, &Accusation)> {
        let suspects = self.on_trial.iter();
        suspects.filter(|(suspect, _)| self.trial.standing(suspect).is_none())
    }

    /// Whether the proof of a suspect would add nothing to the report.
    fn is_needless(&self, accusation: &Accusation) -> bool {
        if self.listing == Listing::First && self.trial.has_confirmed_regression() {
            return true;
        }
        let if_proven = accusation.charge().if_proven();
        let mut alike = self.with_cause_of(accusation);
        alike.any(|it| self.trial.standing(it) == Some(if_proven))
    }

    /// Whether an open suspect with the same cause is still likely to be proven alone.
    fn has_to_wait(&self, accusation: &Accusation) -> bool {
        let trial = &self.trial;
        self.with_cause_of(accusation).any(|other| {
            let may_recur = !trial.has_missed_a_rerun(other) || trial.recurs_often(other);
            trial.standing(other).is_none() && may_recur && !trial.needs_whole_run(other)
        })
    }

    fn with_cause_of(&self, accusation: &Accusation) -> impl Iterator<Item = &Suspect> {
        let suspects = self.on_trial.iter();
        let alike = suspects.filter(|(_, it)| it.cause.is_some() && it.cause == accusation.cause);
        alike.map(|(suspect, _)| suspect)
    }

    /// Gives waiting suspects to the trial: defects before early ends, and the quickest first, because the trial needs
    /// fewer turns to prove the suspects that it gets first.
    pub fn start_trials(&mut self) {
        let mut waiting = Vec::from_iter(std::mem::take(&mut self.waiting));
        waiting.sort_by(|(_, a), (_, b)| {
            let by_kind = a.tier.is_none().cmp(&b.tier.is_none());
            let by_cost = a.cost_s.total_cmp(&b.cost_s);
            by_kind.then(by_cost).then(a.last_step.cmp(&b.last_step))
        });
        for (suspect, accusation) in waiting {
            if self.has_to_wait(&accusation) {
                self.waiting.insert(suspect, accusation);
            } else if !self.is_needless(&accusation) {
                let charge = accusation.charge();
                self.trial.raise(suspect.clone(), charge, Scope::Alone);
                self.on_trial.insert(suspect, accusation);
            }
        }
    }

    /// The suspect that is most likely to be the first regression. One that has shown in every turn is preferred, and
    /// then the quickest.
    pub fn likely_regression(&self) -> Option<&Suspect> {
        let trial = &self.trial;
        if self.listing == Listing::All || trial.has_confirmed_regression() {
            return None;
        }
        let recurring = self.open().filter(|(suspect, accusation)| {
            let is_defect = accusation.tier.is_some();
            is_defect && trial.recurs_often(suspect) && !trial.needs_whole_run(suspect)
        });
        let (suspect, _) = recurring.min_by(|(suspect_a, a), (suspect_b, b)| {
            let has_missed = |suspect| trial.has_missed_a_rerun(suspect);
            let by_steadiness = has_missed(suspect_a).cmp(&has_missed(suspect_b));
            by_steadiness.then(a.cost_s.total_cmp(&b.cost_s))
        })?;
        Some(suspect)
    }

    /// Whether the search is likely to end soon, so that new samples would only take CPU time from the turns.
    pub fn may_end_search(&self) -> bool {
        self.listing == Listing::First && self.likely_regression().is_some()
    }

    /// At most `count_max` turns, which may run side by side. A likely regression gets every turn.
    pub fn next_turns(&self, count_max: usize, has_search_ended: bool) -> Vec<Turn<Suspect>> {
        match self.likely_regression() {
            Some(suspect) => vec![Turn { scope: Scope::Alone, suspects: vec![suspect.clone()] }],
            None => self.trial.next_turns(count_max, has_search_ended),
        }
    }

    /// What a turn of [`Scope::Alone`] runs. The suspects of one sample share its runs.
    pub fn jobs(&self, turn: &Turn<Suspect>) -> Vec<Job> {
        let mut by_sample = BTreeMap::<&str, (Option<usize>, usize)>::new();
        for suspect in &turn.suspects {
            let Some((sample, accusation)) = suspect.sample().zip(self.on_trial.get(suspect)) else {
                continue;
            };
            let (last_step, run_count) = by_sample.entry(sample).or_insert((Some(0), 1));
            *last_step = last_step.zip(accusation.last_step).map(|(a, b)| a.max(b));
            if self.trial.has_missed_a_rerun(suspect) {
                let wanted_count = rare_run_count(accusation.is_crash, accusation.cost_s);
                *run_count = wanted_count.max(*run_count);
            }
        }
        let mut jobs = Vec::new();
        for (sample, (last_step, run_count)) in by_sample {
            let sample = sample.to_owned();
            jobs.extend(vec![Job { sample, last_step }; run_count]);
        }
        jobs
    }
}

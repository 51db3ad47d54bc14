//! What the runs of a change and its baseline have shown, and the suspects that their [`Trial`] decides about. It sends nothing.
//!
//! Each result that is worse is a suspect of its own, so the grouping by causes has no part in the exit status, except through `--accept`.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::baseline::{CheckId, Defect, Difference, Examined};
use lookback_cases::finding::{StepKind, Tier};
use lookback_cases::run::CaseResult;
use lookback_gate::baseline::{Badness, Charge, Scope, Standing, Trial, Turn};
use lookback_reporting::incidents::{Excuse, Incidents};

/// How often one turn runs a case whose suspect has stayed away from a turn. The worst run counts.
const RARE_RUNS: usize = 3;
/// A request that crashes a service does so in its case, and again when that runs alone.
const CRASHES_PER_CASE: usize = 2;

/// A run of some cases on one build.
#[derive(Default)]
pub struct BuildRun {
    pub results: Vec<CaseResult>,
    pub crash_count: usize,
}

/// A run of one case on the baseline, and one on the change.
pub type Pair = [Examined; 2];

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Suspect {
    /// This result of this case is worse.
    Result(String, CheckId),
    /// The change has not finished this case, and the baseline has come further.
    Unfinished(String),
    /// The change has crashed more often.
    Crashes,
}

/// A difference between the builds in one result.
pub struct Sighting<'a> {
    pub pair: &'a Pair,
    pub standing: Standing,
    /// For `Better`, this is a defect of the baseline.
    pub difference: Difference<'a, Defect>,
}

impl Sighting<'_> {
    pub fn case_id(&self) -> &str {
        &self.pair[1].run.id
    }

    /// The run that has the defect, and the other.
    pub fn sides(&self) -> [&Examined; 2] {
        match (self.standing, self.pair) {
            (Standing::Better, [baseline, change]) => [baseline, change],
            (_, [baseline, change]) => [change, baseline],
        }
    }

    pub fn is_crash(&self) -> bool {
        let mut defects = self.difference.defects.iter();
        defects.any(|it| matches!(it.finding.step.kind, StepKind::Crash(_)))
    }

    /// Whether it is wrong data or a crash, of which the other build has no result.
    pub(crate) fn is_grave_and_uncompared(&self) -> bool {
        self.difference.other.is_none() && (self.difference.tier == Tier::Data || self.is_crash())
    }

    pub fn suspect(&self) -> Suspect {
        Suspect::Result(self.case_id().to_owned(), self.difference.id.clone())
    }
}

/// Gives the name by which `--accept` covers all differences with the cause of this one.
pub type NameOf<'a> = &'a dyn Fn(&Sighting<'_>) -> Option<String>;

pub struct Suspects<'a> {
    tier: Tier,
    /// Names of cases and of causes.
    accepted: BTreeSet<String>,
    name_of: NameOf<'a>,
    /// The cases whose crash is accepted, or comes at a request that the baseline was never sent.
    excused_crashes: BTreeSet<String>,
    /// For each case, its first pair, and then those that have compared further results.
    pairs: BTreeMap<String, Vec<Pair>>,
    /// Those of the first runs.
    pub crash_counts: [usize; 2],
    /// The tier of each result that is a suspect.
    tiers: BTreeMap<Suspect, Tier>,
    pub trial: Trial<Suspect>,
}

/// The runs of each case, on the baseline and on the change.
fn by_case([baseline, change]: [BuildRun; 2]) -> BTreeMap<String, [Vec<Examined>; 2]> {
    let mut cases = BTreeMap::<_, [Vec<_>; 2]>::new();
    for run in baseline.results {
        cases.entry(run.id.clone()).or_default()[0].push(Examined::new(run));
    }
    for run in change.results {
        cases.entry(run.id.clone()).or_default()[1].push(Examined::new(run));
    }
    cases
}

/// The cases that have crashed the change, and not the baseline.
fn crashing_ids(cases: &BTreeMap<String, [Vec<Examined>; 2]>) -> BTreeSet<String> {
    let has_crashed = |runs: &[Examined]| runs.iter().any(|it| it.run.trail.calls.fatal.is_some());
    let crashing = cases
        .iter()
        .filter(|(_, [baseline, change])| has_crashed(change) && !has_crashed(baseline));
    crashing.map(|(id, _)| id.clone()).collect()
}

/// The first pair in which both builds have made a check.
fn comparing<'p>(pairs: &'p [Pair], id: &CheckId) -> Option<&'p Pair> {
    (pairs.iter()).find(|[baseline, change]| baseline.results.is_comparable(id, &change.results))
}

impl<'a> Suspects<'a> {
    /// Begins with the first runs. Defects that are less severe than `tier` do not count, and what is `accepted` raises no suspect.
    pub fn new(tier: Tier, accepted: &[String], name_of: NameOf<'a>, runs: [BuildRun; 2]) -> Self {
        let mut suspects = Self {
            tier,
            accepted: accepted.iter().cloned().collect(),
            name_of,
            excused_crashes: accepted.iter().cloned().collect(),
            pairs: BTreeMap::new(),
            crash_counts: [0; 2],
            tiers: BTreeMap::new(),
            trial: Trial::default(),
        };
        let (counts, cases) = (runs.each_ref().map(|it| it.crash_count), by_case(runs));
        let crashing = crashing_ids(&cases);
        suspects.add(cases);
        suspects.crash_counts = suspects.unexcused(counts, &crashing);
        if suspects.crash_counts[1] > suspects.crash_counts[0] {
            suspects
                .trial
                .raise(Suspect::Crashes, Charge::Grave, Scope::WholeRun);
        }
        suspects
    }

    /// The numbers of crashes, without those of the `crashing` cases that are excused.
    fn unexcused(&self, [baseline, change]: [usize; 2], crashing: &BTreeSet<String>) -> [usize; 2] {
        let excused_count = crashing.intersection(&self.excused_crashes).count();
        [
            baseline,
            change.saturating_sub(CRASHES_PER_CASE * excused_count),
        ]
    }

    /// Keeps the pairs that compare something for the first time, and raises their suspects.
    fn add(&mut self, cases: BTreeMap<String, [Vec<Examined>; 2]>) {
        let mut raised = Vec::new();
        for (id, [on_baseline, on_change]) in cases {
            let mut pairs = self.pairs.remove(&id).unwrap_or_default();
            for pair in on_baseline.into_iter().zip(on_change).map(Pair::from) {
                let [baseline, change] = &pair;
                let is_new = |id: &CheckId| comparing(&pairs, id).is_none();
                let worse = change.results.worse_than(&baseline.results, self.tier);
                let worse = Vec::from_iter(worse.into_iter().map(|difference| Sighting {
                    pair: &pair,
                    standing: Standing::Worse,
                    difference,
                }));
                let (accepted, open): (Vec<_>, Vec<_>) =
                    worse.iter().partition(|it| self.accepts(it));
                if pairs.is_empty()
                    && (change.has_crashed_beyond(baseline)
                        || accepted.iter().any(|it| it.is_crash()))
                {
                    self.excused_crashes.insert(id.clone());
                }
                let suspects = open.into_iter().filter(|it| is_new(it.difference.id));
                let suspects = suspects.map(|it| (it.suspect(), Some(it.difference.tier)));
                // A defect that ends the case says more than that it has ended.
                let is_unfinished =
                    pairs.is_empty() && worse.is_empty() && change.is_behind(baseline);
                let suspects =
                    suspects.chain(is_unfinished.then(|| (Suspect::Unfinished(id.clone()), None)));
                if !self.accepted.contains(&id) {
                    raised.extend(suspects.map(|it| (change.run.took_s + baseline.run.took_s, it)));
                }
                let mut checks = pair.iter().flat_map(|it| it.results.checks.keys());
                if pairs.is_empty()
                    || checks
                        .any(|id| is_new(id) && baseline.results.is_comparable(id, &change.results))
                {
                    pairs.push(pair);
                }
            }
            self.pairs.insert(id, pairs);
        }
        self.pairs.retain(|_, pairs| !pairs.is_empty());
        raised.sort_by(|(a_s, (_, a)), (b_s, (_, b))| {
            a.is_none().cmp(&b.is_none()).then(a_s.total_cmp(b_s))
        });
        for (_, (suspect, tier)) in raised {
            let charge = match tier {
                Some(Tier::Data) => Charge::Grave,
                Some(_) => Charge::Defect,
                None => Charge::NoVerdict,
            };
            self.tiers.extend(tier.map(|it| (suspect.clone(), it)));
            self.trial.raise(suspect, charge, Scope::Alone);
        }
    }

    /// The cases in which the change has a defect, and chance may have kept the baseline from a result.
    pub(crate) fn unanswered_ids(&self) -> Vec<&str> {
        let is_unanswered = |[baseline, change]: &Pair| {
            let differences = || change.results.differences(&baseline.results, self.tier);
            baseline.was_unavailable() && differences().iter().any(|it| it.other.is_none())
        };
        let cases = self.pairs.iter();
        let unanswered = cases.filter(|(_, pairs)| pairs.iter().all(is_unanswered));
        unanswered.map(|(id, _)| id.as_str()).collect()
    }

    /// Notes further runs of [`Self::unanswered_ids`].
    pub(crate) fn note_answers(&mut self, runs: [BuildRun; 2]) {
        self.add(by_case(runs));
    }

    /// The cases of a turn whose suspects run alone. A case may be listed several times.
    pub(crate) fn ids_of(&self, turn: &Turn<Suspect>) -> Vec<String> {
        let mut counts = BTreeMap::new();
        for suspect in &turn.suspects {
            if let Suspect::Result(id, _) | Suspect::Unfinished(id) = suspect {
                let count = counts.entry(id).or_insert(1);
                if self.trial.has_missed_a_rerun(suspect) {
                    *count = RARE_RUNS;
                }
            }
        }
        let ids = counts.into_iter();
        ids.flat_map(|(id, count)| vec![id.clone(); count])
            .collect()
    }

    pub fn note_turn(&mut self, turn: &Turn<Suspect>, runs: [BuildRun; 2]) {
        let (counts, cases) = (runs.each_ref().map(|it| it.crash_count), by_case(runs));
        let crash_counts = self
            .unexcused(counts, &crashing_ids(&cases))
            .map(|it| Badness([it, 0, 0]));
        let of_whole = (turn.scope == Scope::WholeRun)
            .then(|| [0, 1].map(|side| self.whole_badness(&cases, side)));
        for suspect in &turn.suspects {
            let pair = match (suspect, of_whole) {
                (Suspect::Crashes, _) => {
                    Some(crash_counts.map(|it| it.beyond(Badness([self.crash_counts[0], 0, 0]))))
                }
                (Suspect::Unfinished(_), Some(whole)) => {
                    Some(whole.map(|(_, unfinished)| Badness([unfinished, 0, 0])))
                }
                // What wears out strikes other cases in each run, so any result of this tier or a more severe one counts.
                (_, Some(whole)) => Some(whole.map(|(counts, _)| {
                    let counts = Tier::ALL.into_iter().zip(counts.0);
                    let counted = counts.filter(|(tier, _)| Some(tier) <= self.tiers.get(suspect));
                    Badness([counted.map(|it| it.1).sum(), 0, 0])
                })),
                (Suspect::Result(id, _) | Suspect::Unfinished(id), None) => {
                    cases.get(id).and_then(|sides| {
                        let [baseline, change] = sides.each_ref().map(|runs| {
                            runs.iter().filter_map(|it| self.badness(suspect, it)).max()
                        });
                        Some([baseline?, change?])
                    })
                }
            };
            self.trial.note(suspect, turn.scope, pair);
        }
        if turn.scope == Scope::Alone {
            self.add(cases);
        }
    }

    /// How bad a repetition is in what a suspect is about.
    fn badness(&self, suspect: &Suspect, run: &Examined) -> Option<Badness> {
        let pairs = self.pairs.get(&run.run.id)?;
        match suspect {
            Suspect::Result(_, id) => {
                let first = comparing(pairs, id)?.each_ref().map(|it| &it.results);
                run.results.badness_beyond(id, first, self.tier)
            }
            _ => Some(Badness::of(run.is_behind(&pairs.first()?[0]))),
        }
    }

    /// How many results of a whole run are worse than those of the baseline's first, and how many cases it leaves unfinished.
    /// What is decided, or is still repeated alone, does not count.
    fn whole_badness(
        &self,
        cases: &BTreeMap<String, [Vec<Examined>; 2]>,
        side: usize,
    ) -> (Badness, usize) {
        let accepted = self
            .sightings()
            .into_iter()
            .filter(|it| it.standing == Standing::Accepted);
        let accepted = BTreeSet::from_iter(accepted.map(|it| it.suspect()));
        let counts = |it: Suspect| {
            !accepted.contains(&it) && (!self.trial.has(&it) || self.trial.needs_whole_run(&it))
        };
        let (mut tiers, mut unfinished_count) = (Vec::new(), 0);
        for (id, sides) in cases.iter().filter(|(id, _)| !self.accepted.contains(*id)) {
            let first = self.pairs.get(id).and_then(|it| it.first());
            let Some(([first, _], run)) = first.zip(sides.get(side).and_then(|it| it.first()))
            else {
                continue;
            };
            let worse = run
                .results
                .worse_than(&first.results, self.tier)
                .into_iter();
            let worse = worse.filter(|it| counts(Suspect::Result(id.clone(), it.id.clone())));
            tiers.extend(worse.map(|it| it.tier));
            unfinished_count +=
                usize::from(run.is_behind(first) && counts(Suspect::Unfinished(id.clone())));
        }
        let count = |tier| tiers.iter().filter(|it| **it == tier).count();
        (Badness(Tier::ALL.map(count)), unfinished_count)
    }

    /// The pairs of each case, its first run first.
    pub fn cases(&self) -> impl Iterator<Item = &[Pair]> {
        self.pairs.values().map(Vec::as_slice)
    }

    pub fn is_accepted(&self, id: &str) -> bool {
        self.accepted.contains(id)
    }

    /// Excuses the incidents of the cases in which `--accept` covers a difference by its cause.
    pub(crate) fn with_accepted_causes(&self, incidents: Incidents) -> Incidents {
        let mut accepted = self.sightings();
        accepted.retain(|it| it.standing == Standing::Accepted);
        incidents.excused(Excuse::Accepted, |incident| {
            let mut ids = accepted.iter().map(Sighting::case_id);
            ids.any(|id| incident.cases.contains(id))
        })
    }

    /// The names of `--accept` that cover a difference.
    pub(crate) fn accepting_names(&self, sighting: &Sighting<'_>) -> Vec<&String> {
        let names = (self.name_of)(sighting)
            .into_iter()
            .chain([sighting.case_id().to_owned()]);
        names.filter_map(|it| self.accepted.get(&it)).collect()
    }

    fn accepts(&self, sighting: &Sighting<'_>) -> bool {
        !self.accepted.is_empty() && !self.accepting_names(sighting).is_empty()
    }

    /// Every difference between the builds, in both directions.
    pub fn sightings(&self) -> Vec<Sighting<'_>> {
        let mut sightings = Vec::new();
        for pairs in self.cases() {
            for pair @ [baseline, change] in pairs {
                let better = baseline.results.worse_than(&change.results, self.tier);
                let others = change.results.differences(&baseline.results, self.tier);
                let better = better.into_iter().map(|it| (Standing::Better, it));
                for (standing, difference) in
                    others.into_iter().map(|it| (it.standing, it)).chain(better)
                {
                    let decisive = comparing(pairs, difference.id).or(pairs.first());
                    let mut sighting = Sighting {
                        pair,
                        standing,
                        difference,
                    };
                    let is_unknown = sighting.is_grave_and_uncompared()
                        && pairs.iter().all(|[it, _]| it.was_unavailable());
                    if standing == Standing::Worse || is_unknown {
                        sighting.standing = match self.accepts(&sighting) {
                            true => Standing::Accepted,
                            false => (self.trial.standing(&sighting.suspect()))
                                .unwrap_or(Standing::Undecided),
                        };
                    }
                    sightings.extend(
                        decisive
                            .is_some_and(|it| std::ptr::eq(it, pair))
                            .then_some(sighting),
                    );
                }
            }
        }
        sightings
    }
}

#[cfg(test)]
mod tests;

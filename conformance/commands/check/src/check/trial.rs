//! Decides which differences between a change and its baseline are the change's fault. Nothing here does I/O.
//!
//! A defect of the change is *new* if some run of the baseline has it right, and none has it wrong. The new defects with one cause
//! are one suspect, because a defect that strikes by chance takes another item each time. A few of its cases run on both builds in
//! each turn, until [`Turns`] decides.
//!
//! Where the baseline's own runs differ, chance explains a new defect. There a defect counts only if the change has it in every run.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::baseline::{Address, Defect, Examined, Seen};
use lookback_gate::baseline::{Standing, Turns};

use crate::case::Case;
use crate::finding::{Tier, mask_volatile};
use crate::run::{CaseResult, Verdict};
use crate::words;

/// How many suspects are repeated at one time.
const OPEN_MAX: usize = 12;
/// How many of a suspect's cases are repeated: the quickest.
const CASES_MAX: usize = 3;
/// How many runs a turn has of a suspect that does not show in every one, if they fit into [`TURN_S`].
const RUNS_MAX: usize = 6;
const TURN_S: f64 = 10.0;
const TURNS_MAX: usize = 30;
/// The limit for all suspects together. A defect whose cause is worded differently each time raises new ones without end.
const ALL_TURNS_MAX: usize = 4 * TURNS_MAX;
/// After how many turns a suspect that has not shown again is given up: wrong data, and anything else.
const QUIET_TURNS_MAX: [usize; 2] = [10, 4];
/// How often a case runs again that one build has not finished, since chance may have stopped it.
const UNFINISHED_TURNS_MAX: usize = 2;

/// The runs of one case on each build, with the numbers of their turns. Turn 0 is the first run of all cases.
#[derive(Default)]
struct Runs {
    baseline: Vec<(usize, Examined)>,
    change: Vec<(usize, Examined)>,
}

/// A defect of the change that no run of the baseline has.
#[derive(Clone, Copy)]
pub struct Sighting<'a> {
    pub change: &'a Examined,
    /// A run that has it right, or else any.
    pub baseline: &'a Examined,
    pub address: &'a Address,
    pub defect: &'a Defect,
    turn: usize,
    /// Whether the baseline has it right in this turn.
    is_confirmed: bool,
    /// Whether the change has never had it right.
    is_steady: bool,
}

/// What sets suspects apart, in the order of their importance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cause {
    /// Whether the baseline has never got that far.
    is_unreached: bool,
    tier: Tier,
    is_of_live_table: bool,
    pub title: String,
}

impl Cause {
    fn of(defect: &Defect, is_unreached: bool) -> Self {
        Self {
            is_unreached,
            tier: defect.finding.tier().unwrap_or_default(),
            is_of_live_table: defect.finding.recovery_path().is_none(),
            title: mask_volatile(&words::cause(&defect.finding)),
        }
    }
}

/// All sightings with one cause, and what follows from them so far.
pub struct Suspect<'a> {
    pub cause: Cause,
    /// Those of the quickest case come first.
    pub sightings: Vec<Sighting<'a>>,
    pub turns: Turns,
    /// `None` while it is open.
    pub standing: Option<Standing>,
    /// Whether the baseline's own runs differ in its cases, or by its cause.
    is_amid_chance: bool,
}

impl Suspect<'_> {
    pub fn is_reached_by_baseline(&self) -> bool {
        !self.cause.is_unreached
    }

    /// The ids of its cases, the quickest first.
    pub fn ids(&self) -> Vec<&str> {
        let mut ids = Vec::from_iter(self.sightings.iter().map(|it| it.change.run.id.as_str()));
        ids.dedup();
        ids
    }
}

/// A case that the change has not finished in any run, although the baseline gets further.
pub struct Unfinished<'a> {
    pub id: &'a str,
    pub why: &'a str,
    run_count: usize,
}

/// All runs on both builds.
pub struct Trial {
    tier: Tier,
    cases: BTreeMap<String, Runs>,
    /// For each turn after the first run, the causes that it has repeated.
    turns: Vec<BTreeSet<Cause>>,
}

/// The cases of one turn. A case may be listed several times.
pub struct Turn {
    pub ids: Vec<String>,
    causes: BTreeSet<Cause>,
}

impl Trial {
    /// Whether a result of the change has to be compared with the baseline's.
    pub fn is_doubtful(case: &Case, run: &CaseResult) -> bool {
        case.unspecified.is_none()
            && (run.verdict != Verdict::Pass || !run.trail.refusals.is_empty())
    }

    /// Begins with the first runs of the doubtful cases. Defects that are less severe than `tier` do not count.
    pub fn new(tier: Tier, baseline: Vec<CaseResult>, change: Vec<CaseResult>) -> Self {
        let mut trial = Self {
            tier,
            cases: BTreeMap::new(),
            turns: Vec::new(),
        };
        trial.add(baseline, change);
        trial
    }

    pub fn note(&mut self, turn: Turn, baseline: Vec<CaseResult>, change: Vec<CaseResult>) {
        self.turns.push(turn.causes);
        self.add(baseline, change);
    }

    fn add(&mut self, baseline: Vec<CaseResult>, change: Vec<CaseResult>) {
        let turn = self.turns.len();
        for run in baseline {
            let runs = self.cases.entry(run.id.clone()).or_default();
            runs.baseline.push((turn, Examined::new(run)));
        }
        for run in change {
            let runs = self.cases.entry(run.id.clone()).or_default();
            runs.change.push((turn, Examined::new(run)));
        }
    }

    pub fn turn_count(&self) -> usize {
        self.turns.len()
    }

    /// The number of cases that have run on the baseline.
    pub fn case_count(&self) -> usize {
        self.cases.len()
    }

    /// What has to run next on both builds; `None` once all is decided that has to be.
    pub fn next_turn(&self) -> Option<Turn> {
        let suspects = self.suspects();
        let is_worse = suspects
            .iter()
            .any(|it| it.standing == Some(Standing::Worse));
        // Once the job fails, only what is nearly decided is worth its time.
        let is_promising = |it: &Suspect<'_>| it.turns.wrong_on_change * 2 > it.turns.count;
        let open = suspects.iter().filter(|it| it.standing.is_none());
        let (unreached, open): (Vec<_>, Vec<_>) = open
            .filter(|it| !is_worse || is_promising(it))
            .partition(|it| it.cause.is_unreached);
        let open = Vec::from_iter(open.into_iter().take(OPEN_MAX).chain(unreached));
        let mut run_counts = BTreeMap::<&str, usize>::new();
        for suspect in &open {
            for (id, count) in self.runs_for(suspect) {
                let planned = run_counts.entry(id).or_default();
                *planned = count.max(*planned);
            }
        }
        let unfinished = self.unfinished().filter(|_| !is_worse);
        for case in unfinished.filter(|it| it.run_count <= UNFINISHED_TURNS_MAX) {
            run_counts.entry(case.id).or_insert(1);
        }
        let ids = run_counts.into_iter();
        let ids = Vec::from_iter(ids.flat_map(|(id, count)| vec![id.to_owned(); count]));
        let causes = open.iter().map(|it| it.cause.clone()).collect();
        (!ids.is_empty() && self.turns.len() < ALL_TURNS_MAX).then_some(Turn { ids, causes })
    }

    /// The cases that repeat a suspect, each with the number of its runs.
    fn runs_for<'s>(&self, suspect: &'s Suspect<'_>) -> Vec<(&'s str, usize)> {
        let mut ids = suspect.ids();
        // Any of the cases may hold a steady defect. Most drop out after a few runs.
        if suspect.is_amid_chance {
            let is_fresh = |id: &str| {
                self.cases
                    .get(id)
                    .is_some_and(|it| it.change.len() <= RUNS_MAX)
            };
            let ids = ids.into_iter().enumerate();
            return ids
                .filter(|(rank, id)| *rank < CASES_MAX || is_fresh(id))
                .map(|(_, id)| (id, 1))
                .collect();
        }
        if suspect.cause.is_unreached || suspect.turns.wrong_on_change == suspect.turns.count {
            return ids.into_iter().take(1).map(|id| (id, 1)).collect();
        }
        ids.truncate(CASES_MAX);
        let took_s: f64 = ids.iter().map(|id| self.took_s(id)).sum();
        let count = ((TURN_S / took_s) as usize).clamp(1, RUNS_MAX / ids.len().max(1));
        ids.into_iter().map(|id| (id, count)).collect()
    }

    fn took_s(&self, id: &str) -> f64 {
        let first = self.cases.get(id).and_then(|it| it.change.first());
        first.map_or(0.0, |(_, it)| it.run.took_s)
    }

    pub fn unfinished(&self) -> impl Iterator<Item = Unfinished<'_>> {
        self.cases.iter().filter_map(|(id, runs)| {
            let reasons = runs.change.iter().map(|(_, change)| {
                let mut baselines = runs.baseline.iter();
                let why = baselines.find_map(|(_, it)| change.unjudged_beside(it))?;
                // A refusal is a suspect of its own.
                let mut baselines = runs.baseline.iter();
                let is_worse =
                    baselines.any(|(_, it)| change.worse_than(it, self.tier).count() > 0);
                (!is_worse).then_some(why)
            });
            let reasons = reasons.collect::<Option<Vec<_>>>()?;
            let (why, run_count) = (reasons.last()?, reasons.len());
            Some(Unfinished { id, why, run_count })
        })
    }

    /// The most important first.
    pub fn suspects(&self) -> Vec<Suspect<'_>> {
        let mut cases = Vec::from_iter(&self.cases);
        cases.sort_by(|(a, _), (b, _)| self.took_s(a).total_cmp(&self.took_s(b)));
        let mut by_cause = BTreeMap::<Cause, Vec<Sighting<'_>>>::new();
        let (mut unsteady_causes, mut unsteady_cases) = (BTreeSet::new(), BTreeSet::new());
        for (id, runs) in cases {
            let mut causes = Causes::default();
            for (sighting, is_unreached) in runs.sightings(self.tier) {
                let cause = causes.of(sighting.defect, is_unreached);
                by_cause.entry(cause).or_default().push(sighting);
            }
            for defect in runs.unsteady_on_baseline(self.tier) {
                let cause = causes.of(defect, false);
                unsteady_cases.insert((id.as_str(), cause.tier));
                unsteady_causes.insert(cause);
            }
        }
        let suspect_count = by_cause.keys().filter(|it| !it.is_unreached).count();
        let suspects = by_cause.into_iter().map(|(cause, sightings)| {
            let is_unsteady = !cause.is_unreached
                && (unsteady_causes.contains(&cause)
                    || (sightings.iter())
                        .any(|it| unsteady_cases.contains(&(&it.change.run.id, cause.tier))));
            self.judged(cause, sightings, is_unsteady, suspect_count)
        });
        suspects.collect()
    }

    fn judged<'a>(
        &self,
        cause: Cause,
        mut sightings: Vec<Sighting<'a>>,
        is_unsteady: bool,
        mut suspect_count: usize,
    ) -> Suspect<'a> {
        let is_dismissed = is_unsteady && !sightings.iter().any(|it| it.is_steady);
        if is_unsteady && !is_dismissed {
            sightings.retain(|it| it.is_steady);
            // Among many items that are wrong by chance, one may well be wrong several times in a row.
            suspect_count += sightings.iter().filter(|it| it.turn == 0).count();
        }
        let mut turns = Turns::default();
        for (causes, turn) in self.turns.iter().zip(1..) {
            if causes.contains(&cause) {
                let mut seen = sightings.iter();
                turns.note(false, seen.any(|it| it.turn == turn && it.is_confirmed));
            }
        }
        let is_data = cause.tier == Tier::Data;
        let [of_data, of_others] = QUIET_TURNS_MAX;
        let turns_max = match turns.wrong_on_change {
            0 if is_data => of_data,
            0 => of_others,
            _ => TURNS_MAX,
        };
        let standing = match turns.standing(suspect_count) {
            _ if cause.is_unreached => {
                (turns.count >= UNFINISHED_TURNS_MAX).then_some(Standing::NewlyVisible)
            }
            _ if is_dismissed => Some(Standing::Unsteady),
            None if turns.count < turns_max => None,
            None if is_data => Some(Standing::Undecided),
            None => Some(Standing::Unsteady),
            decided => decided,
        };
        Suspect {
            cause,
            sightings,
            turns,
            standing,
            is_amid_chance: is_unsteady,
        }
    }
}

/// Words the cause of each finding only once, since one may have thousands of defects.
#[derive(Default)]
struct Causes<'a>(Option<(&'a Defect, Cause)>);

impl<'a> Causes<'a> {
    fn of(&mut self, defect: &'a Defect, is_unreached: bool) -> Cause {
        let known = self.0.take();
        let known = known.filter(|(it, _)| std::sync::Arc::ptr_eq(&it.finding, &defect.finding));
        let (_, cause) = self
            .0
            .insert(known.unwrap_or_else(|| (defect, Cause::of(defect, false))));
        Cause {
            is_unreached,
            ..cause.clone()
        }
    }
}

impl Runs {
    /// Each with whether the baseline has never got that far.
    fn sightings(&self, tier: Tier) -> Vec<(Sighting<'_>, bool)> {
        let mut sightings = Vec::new();
        for (turn, change) in &self.change {
            for (address, defect) in change.defects_up_to(tier) {
                let shows = |run: &Examined| run.shows(change, address, defect);
                let seen = self
                    .baseline
                    .iter()
                    .map(|(turn, it)| (*turn, it, shows(it)));
                let seen = Vec::from_iter(seen);
                let mut right = seen.iter().filter(|(.., it)| *it == Seen::Right);
                let is_unreached = right.clone().next().is_none();
                let Some((_, baseline, _)) = right.clone().next().or(seen.first()) else {
                    continue;
                };
                let has_it = |(_, run, seen): &(usize, &Examined, Seen)| match seen {
                    Seen::Unreached => !is_unreached && run.covering(address).is_some(),
                    seen => *seen == Seen::Wrong,
                };
                if seen.iter().any(has_it) {
                    continue;
                }
                let sighting = Sighting {
                    change,
                    baseline,
                    address,
                    defect,
                    turn: *turn,
                    is_confirmed: right.any(|(of, ..)| of == turn),
                    is_steady: self.change.iter().all(|(_, it)| shows(it) != Seen::Right),
                };
                sightings.push((sighting, is_unreached));
            }
        }
        sightings
    }

    /// The defects of either build that the baseline has in one run and not in another.
    fn unsteady_on_baseline(&self, tier: Tier) -> Vec<&Defect> {
        let repeated = self.baseline.iter().chain(&self.change);
        let repeated = repeated.filter(|_| self.baseline.len() > 1);
        let unsteady = repeated.flat_map(|(_, run)| {
            run.defects_up_to(tier).filter(move |(address, defect)| {
                let baselines = self.baseline.iter().map(|(_, it)| it);
                let is_right = |it: &Examined| it.shows(run, address, defect) == Seen::Right;
                baselines.clone().any(is_right) && { baselines }
                    .any(|it| it.covering(address).is_some() && !is_right(it))
            })
        });
        unsteady.map(|(_, defect)| defect).collect()
    }
}

#[cfg(test)]
mod tests;

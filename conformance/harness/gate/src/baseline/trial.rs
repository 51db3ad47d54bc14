//! The *trial*: a statistical test of whether a changed build of a service (the *change*) is really worse than its
//! *baseline*. It tells `check`, `explore` and `soak` what to repeat, and sends no requests itself.
//!
//! A *suspect* is a result that was worse on the change once, such as a failed check. A *turn* repeats suspects on both
//! builds, each in a new process if Lookback starts them. For example, the first suspect is proven if it fails on the
//! change and passes on the baseline in six turns in a row. The verdict on a suspect is its *standing*.
//!
//! A suspect is first repeated alone. It is dismissed as flaky (`Unsteady`) once the baseline does worse than the
//! change. If it neither recurs often enough nor shows on the baseline, the whole run is repeated, because some defects
//! need the work before them.
//!
//! One proven suspect settles the exit status, so only one suspect at a time gets all the turns of a proof. After that,
//! the others are reported as worse if they recur twice in a row. Of the suspects that recur only at times, the
//! quickest go first, and the rest wait.
//!
//! # The counts
//!
//! Of the turns that a suspect has `tried`, those with a result on both builds are `judged`. In these the change may be
//! `worse` or `better` than the baseline, and `wrong_on_baseline` counts those in which the baseline has failed,
//! whatever the change did.
//!
//! A suspect is *steady* as long as every judged turn has failed on the change alone, so a new one is steady too. It is
//! *intermittent* if it has recurred, but is not steady. Both may still be proven. `Unsteady` is not the opposite of
//! steady, but the final standing of a dismissed suspect.
//!
//! # The risk
//!
//! The *risk* is the probability of a false alarm. Three quarters of it go to the suspects that are repeated alone, and
//! a quarter to those that need the whole run. The `k`th suspect of each scope gets `1 / (k (k + 1))` of that part, and
//! these shares add up to less than 1. So if the runs of both builds are independent and alike, a trial ends with
//! `Worse` less than once in 1,000 times, however many suspects it has. Once a regression is proven, a result that is
//! equally flaky on both builds is also reported as worse with a probability of at most 1/64.

use std::collections::BTreeMap;

use super::BaselineStanding;
use super::turns::{Badness, Turns};

/// How often a trial of equal builds may end with `Worse`.
const RISK: f64 = 0.001;
/// How many turns show a suspect to be real, once another one has settled the exit status.
const LISTING_TURNS: usize = 2;
/// How many turns a suspect gets for each time that it has been seen. Wrong data and crashes are *grave*, and get more.
const TURNS_PER_SIGHTING: usize = 4;
const TURNS_PER_GRAVE_SIGHTING: usize = 8;
/// How many intermittent suspects are repeated at once. Each needs dozens of turns, and a turn lasts as long as its
/// slowest suspect.
const INTERMITTENT_MAX: usize = 3;
const TURNS_MAX: usize = 60;

/// What a suspect is accused of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Charge {
    /// Wrong data or a crash. It passes only if the baseline shows it too.
    Grave,
    /// Any other defect.
    Defect,
    /// The change has no verdict where the baseline has one. Slow is not wrong, so this is at most undecided.
    NoVerdict,
}

impl Charge {
    pub fn if_proven(self) -> BaselineStanding {
        match self {
            Self::NoVerdict => BaselineStanding::Undecided,
            _ => BaselineStanding::Worse,
        }
    }
}

/// What a turn repeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    Alone,
    WholeRun,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Turn<K> {
    pub scope: Scope,
    pub suspects: Vec<K>,
}

#[derive(Clone, Debug)]
struct Suspect {
    charge: Charge,
    scope: Scope,
    /// Its place among the suspects of its scope, from 1. This is the `k` that determines its share of the risk.
    rank: usize,
    /// The turns in its present scope. The count starts again when the scope changes.
    turns: Turns,
    /// What its own turns have decided. [`Trial::standing_of`] may have an answer sooner.
    standing: Option<BaselineStanding>,
}

impl Suspect {
    fn risk(&self) -> f64 {
        let share_of_scope = match self.scope {
            Scope::Alone => 0.75,
            Scope::WholeRun => 0.25,
        };
        RISK * share_of_scope / (self.rank * (self.rank + 1)) as f64
    }

    fn has_had_its_turns(&self) -> bool {
        let turns_per_sighting = match (self.scope, self.charge, self.turns.wrong_on_baseline) {
            (Scope::WholeRun, ..) => 1,
            (_, Charge::Grave, 0) => TURNS_PER_GRAVE_SIGHTING,
            _ => TURNS_PER_SIGHTING,
        };
        // The first sighting is the run that raised the suspicion.
        let sighting_count = 1 + self.turns.worse;
        self.turns.tried >= TURNS_MAX.min(turns_per_sighting * sighting_count)
    }
}

/// The suspects of one comparison, by keys that the command chooses.
#[derive(Clone, Debug)]
pub struct Trial<K> {
    suspects: BTreeMap<K, Suspect>,
    /// How many suspects each scope has had.
    counts: BTreeMap<Scope, usize>,
    /// The most important standing that is proven. That is the least one, because `Worse` sorts before `Undecided`.
    settled: Option<BaselineStanding>,
}

impl<K> Default for Trial<K> {
    fn default() -> Self {
        Self { suspects: BTreeMap::new(), counts: BTreeMap::new(), settled: None }
    }
}

impl<K: Ord + Clone> Trial<K> {
    /// Adds a suspect, unless it is known. Earlier ones need fewer turns, so the quickest should come first.
    pub fn raise(&mut self, key: K, charge: Charge, scope: Scope) {
        self.suspects.entry(key).or_insert_with(|| {
            let count = self.counts.entry(scope).or_default();
            *count += 1;
            Suspect { charge, scope, rank: *count, turns: Turns::default(), standing: None }
        });
    }

    /// At most `count_max` turns, which may run concurrently. `has_ended` says whether the first run is over, because
    /// the whole run cannot be repeated before that. Empty if every suspect has its standing, or is waiting for that
    /// end.
    pub fn next_turns(&self, count_max: usize, has_ended: bool) -> Vec<Turn<K>> {
        let mut open = Vec::from_iter(self.suspects.iter());
        open.retain(|(_, it)| self.standing_of(it).is_none());
        open.sort_by_key(|(_, it)| it.rank);
        let (whole, mut alone): (Vec<_>, Vec<_>) = (open.into_iter()).partition(|(_, it)| it.scope == Scope::WholeRun);
        let mut intermittent_count = 0;
        alone.retain(|(_, it)| {
            let is_intermittent = it.turns.worse > 0 && !it.turns.is_steady();
            intermittent_count += usize::from(is_intermittent);
            !is_intermittent || intermittent_count <= INTERMITTENT_MAX
        });
        if has_ended && !whole.is_empty() && !Self::postpones_whole_run(&alone, &whole) {
            return vec![Turn {
                scope: Scope::WholeRun,
                suspects: whole.into_iter().map(|(key, _)| key.clone()).collect(),
            }];
        }
        self.turns_alone(&alone, count_max)
    }

    /// Whether the suspects in `alone` get their turns before the whole run, which is expensive, is repeated for those
    /// in `whole`.
    fn postpones_whole_run(alone: &[(&K, &Suspect)], whole: &[(&K, &Suspect)]) -> bool {
        // A suspect that has not recurred may need the whole run too, and can then share it.
        let may_join = alone.iter().any(|(_, it)| it.turns.worse == 0);
        // One that the baseline has never shown may be proven alone, which makes the whole run needless.
        let may_be_proven = alone.iter().any(|(_, it)| it.turns.wrong_on_baseline == 0);
        // If the whole run would only be about missing verdicts, a defect may be their reason.
        let has_defect = |suspects: &[(&K, &Suspect)]| suspects.iter().any(|(_, it)| it.charge != Charge::NoVerdict);
        may_join || may_be_proven || (has_defect(alone) && !has_defect(whole))
    }

    /// Groups the suspects in `alone` into at most `count_max` turns. One that wants `n` turns joins the first `n`.
    fn turns_alone(&self, alone: &[(&K, &Suspect)], count_max: usize) -> Vec<Turn<K>> {
        // One proof is enough, so only the *lead* gets all its turns at once: the first steady suspect that could still
        // change the exit status.
        let mut steady = alone.iter().filter(|(_, it)| it.turns.is_steady());
        let lead = steady.find(|(_, it)| !self.is_settled(it)).map(|(key, _)| *key);
        let wanted_count = |key: &K, it: &Suspect| match it.turns.is_steady() {
            true if Some(key) == lead => Turns::steady_count_for(it.risk()) - it.turns.worse,
            true => LISTING_TURNS.saturating_sub(it.turns.worse),
            false => LISTING_TURNS,
        };
        let turns = (0..count_max).map(|number| {
            let wanted = alone.iter().filter(|(key, it)| number < wanted_count(key, it));
            Turn { scope: Scope::Alone, suspects: wanted.map(|(key, _)| (*key).clone()).collect() }
        });
        turns.take_while(|it| !it.suspects.is_empty()).collect()
    }

    /// Records one turn of a suspect, and decides its standing if possible. `pair` has the scores of the baseline and
    /// the change, each [beyond](Badness::beyond) the baseline's first run. It is `None` if either build was not
    /// judged.
    pub fn note(&mut self, key: &K, scope: Scope, pair: Option<[Badness; 2]>) {
        let Some(suspect) = self.suspects.get_mut(key) else {
            return;
        };
        if suspect.standing.is_some() || suspect.scope != scope {
            return;
        }
        suspect.turns.note(pair);
        let (turns, if_proven) = (suspect.turns, suspect.charge.if_proven());
        if turns.are_proof(suspect.risk()) {
            suspect.standing = Some(if_proven);
            self.settled = Some(self.settled.map_or(if_proven, |it| it.min(if_proven)));
        } else if turns.better > 0 || (suspect.has_had_its_turns() && turns.wrong_on_baseline > 0) {
            suspect.standing = Some(BaselineStanding::Unsteady);
        } else if suspect.has_had_its_turns() && scope == Scope::Alone {
            let count = self.counts.entry(Scope::WholeRun).or_default();
            *count += 1;
            suspect.rank = *count;
            suspect.scope = Scope::WholeRun;
            suspect.turns = Turns::default();
        } else if suspect.has_had_its_turns() {
            let is_rare = suspect.charge != Charge::Grave && turns.worse < LISTING_TURNS;
            suspect.standing = Some(match is_rare && turns.judged > 0 {
                true => BaselineStanding::Unsteady,
                false => BaselineStanding::Undecided,
            });
        }
    }

    /// Whether the exit status is the same whatever becomes of a suspect, because a standing is proven that is at least
    /// as important as the suspect's could be.
    fn is_settled(&self, suspect: &Suspect) -> bool {
        (self.settled).is_some_and(|it| it <= suspect.charge.if_proven())
    }

    /// The standing from [`Self::note`], or else an early one if another suspect has settled the exit status. The early
    /// one is not stored, because it depends on the other suspects, and can arise without a turn of this one.
    fn standing_of(&self, suspect: &Suspect) -> Option<BaselineStanding> {
        let turns = suspect.turns;
        if suspect.standing.is_some() || !self.is_settled(suspect) {
            suspect.standing
        } else if turns.is_steady() && turns.worse >= LISTING_TURNS {
            Some(suspect.charge.if_proven())
        } else if turns.wrong_on_baseline > 0 {
            Some(BaselineStanding::Unsteady)
        } else {
            let is_over = turns.tried >= LISTING_TURNS || suspect.scope == Scope::WholeRun;
            is_over.then_some(BaselineStanding::Undecided)
        }
    }

    pub fn has(&self, key: &K) -> bool {
        self.suspects.contains_key(key)
    }

    /// `None` while the suspect needs further turns.
    pub fn standing(&self, key: &K) -> Option<BaselineStanding> {
        self.standing_of(self.suspects.get(key)?)
    }

    /// Whether a suspect is proven to be worse.
    pub fn has_confirmed_regression(&self) -> bool {
        self.settled == Some(BaselineStanding::Worse)
    }

    /// Whether a suspect has recurred only on the change, and so often that its remaining turns are likely to prove it.
    pub fn recurs_often(&self, key: &K) -> bool {
        self.suspects.get(key).is_some_and(|Suspect { turns, .. }| {
            turns.worse > 0 && turns.wrong_on_baseline == 0 && 3 * turns.worse >= turns.tried
        })
    }

    /// Whether a suspect has failed to recur in some turn, so that its further turns should do more work.
    pub fn has_missed_a_rerun(&self, key: &K) -> bool {
        let suspect = self.suspects.get(key);
        suspect.is_some_and(|it| it.turns.worse < it.turns.judged)
    }

    /// Whether a suspect cannot be proven alone, so that the whole run has to be repeated for it.
    pub fn needs_whole_run(&self, key: &K) -> bool {
        (self.suspects.get(key)).is_some_and(|it| it.scope == Scope::WholeRun)
    }

    /// In how many turns of its present scope a suspect has shown again, and how many of them were judged.
    pub fn recurrence(&self, key: &K) -> Option<(usize, usize)> {
        let turns = self.suspects.get(key)?.turns;
        Some((turns.worse, turns.judged))
    }

    /// What the turns of a suspect have shown, for a report.
    pub fn evidence(&self, key: &K) -> String {
        match self.suspects.get(key) {
            Some(it) if it.scope == Scope::Alone => it.turns.words(),
            Some(it) if it.turns.tried > 0 => {
                format!("whole runs were {}", it.turns.words())
            }
            _ => "it has shown in the first run only".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests;

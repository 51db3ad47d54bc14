//! What makes one run worse than another.
//!
//! A *result* is what one check has shown: of a response, or of the items that a job brings back. A check that was not made has
//! none, and is neither right nor wrong. Of two results of one check, the worse is the one that is wrong in more *places*: items,
//! attributes, or members of a response. The most severe tier decides first, so that no repaired message pays for a lost item.
//! Nor does a repaired attribute: a result that lacks more items is worse, whatever else it has right.
//!
//! What is wrong as a whole is wrong in every place below it: a build that lacks an item is not right about its attributes.

use std::collections::{BTreeMap, BTreeSet};

use lookback_gate::baseline::{Badness, Standing};

use crate::finding::Tier;
use crate::verdict::trail::{CheckId, Subject};

/// A place within a result, from the whole to its part. The empty address is the whole result.
pub type Address = Vec<String>;

/// How many of a job's items have not come back right.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Loss {
    Nothing,
    Part,
    All,
}

/// The result of one check, with a `D` that describes each wrong place.
#[derive(Clone, Debug)]
pub struct Checked<D> {
    wrong: BTreeMap<Address, (Tier, D)>,
    /// The items that it lacks.
    pub(super) missing: BTreeSet<Address>,
    /// The places that it says nothing about.
    pub(super) unchecked: BTreeSet<Address>,
    /// All if the case or the job could not go on, and a part if the job is FAILED.
    pub(super) admitted: Loss,
    /// See [`super::jobs`].
    pub(super) loss_of_job: Loss,
}

impl<D> Default for Checked<D> {
    fn default() -> Self {
        Self::RIGHT
    }
}

fn wholes(address: &[String]) -> impl Iterator<Item = &[String]> {
    (0..=address.len()).filter_map(|length| address.get(..length))
}

impl<D> Checked<D> {
    const RIGHT: Self = Self {
        wrong: BTreeMap::new(),
        missing: BTreeSet::new(),
        unchecked: BTreeSet::new(),
        admitted: Loss::Nothing,
        loss_of_job: Loss::Nothing,
    };

    /// Of several defects at one place, the first of the most severe tier is kept.
    pub fn add(&mut self, address: Address, tier: Tier, defect: D) {
        if self
            .wrong
            .get(&address)
            .is_none_or(|(known, _)| tier < *known)
        {
            self.wrong.insert(address, (tier, defect));
        }
    }

    pub fn is_wrong(&self) -> bool {
        !self.wrong.is_empty()
    }

    pub fn at(&self, address: &[String]) -> Option<&D> {
        self.wrong.get(address).map(|it| &it.1)
    }

    /// The defects, the most severe first.
    pub fn defects(&self) -> Vec<&D> {
        let mut defects = Vec::from_iter(self.wrong.values());
        defects.sort_by_key(|it| it.0);
        defects.into_iter().map(|it| &it.1).collect()
    }

    pub(super) fn lost_items(&self) -> Loss {
        // The address of the whole comes first.
        match self.wrong.iter().find(|(_, it)| it.0 == Tier::Data) {
            Some((address, _)) if address.is_empty() => Loss::All,
            Some(_) => Loss::Part,
            None => Loss::Nothing,
        }
    }

    fn is_wrong_at(&self, address: &[String], all: &[&Self]) -> bool {
        let is_no_better =
            |it: &&Self| it.admitted != Loss::Nothing && it.admitted <= self.loss_of_job;
        all.iter().any(is_no_better) || wholes(address).any(|it| self.wrong.contains_key(it))
    }

    /// Its defects of this tier or a more severe one, at the places that `all` have checked.
    fn counted<'a>(
        &'a self,
        all: &[&Self],
        tier: Tier,
    ) -> impl Iterator<Item = (&'a Address, &'a (Tier, D))> {
        self.wrong.iter().filter(move |(address, (own, _))| {
            *own <= tier && all.iter().all(|it| it.has_checked(address))
        })
    }

    fn has_checked(&self, address: &[String]) -> bool {
        !wholes(address).any(|whole| self.unchecked.contains(whole))
    }

    /// Whether it lacks the item that this place belongs to. A result that is wrong as a whole lacks every item.
    fn lacks(&self, address: &[String], all: &[&Self]) -> bool {
        self.is_wrong_at(&[], all) || wholes(address).any(|it| self.missing.contains(it))
    }

    /// How many of the items that any of `all` lacks are missing here.
    fn missing_count(&self, all: &[&Self]) -> usize {
        let mut items = BTreeSet::from_iter(all.iter().flat_map(|it| &it.missing));
        items.retain(|item| self.lacks(item, all) && all.iter().all(|it| it.has_checked(item)));
        items.len()
    }

    fn lacks_more_than(&self, other: &Self) -> bool {
        let both = [self, other];
        self.missing_count(&both) > other.missing_count(&both)
    }

    /// How many of the places that are wrong in any of `all` are wrong here.
    fn badness(&self, all: &[&Self], tier: Tier) -> Badness {
        let places = all.iter().flat_map(|it| it.counted(all, tier));
        let mut places = BTreeSet::from_iter(places.map(|(address, it)| (it.0, address)));
        places.retain(|(_, address)| self.is_wrong_at(address, all));
        Badness(Tier::ALL.map(|tier| places.iter().filter(|it| it.0 == tier).count()))
    }
}

/// The results of one run.
#[derive(Clone, Debug)]
pub struct Results<D> {
    pub checks: BTreeMap<CheckId, Checked<D>>,
    /// What the run has left out of its requests, because the service rejects it.
    pub(super) omitted: Vec<&'static str>,
    /// See [`crate::verdict::Trail::successes`].
    pub(super) successes: BTreeMap<String, BTreeSet<String>>,
}

impl<D> Default for Results<D> {
    fn default() -> Self {
        Self {
            checks: BTreeMap::new(),
            omitted: Vec::new(),
            successes: BTreeMap::new(),
        }
    }
}

/// A result that is wrong in places where that of another run is not.
#[derive(Debug)]
pub struct Difference<'a, D> {
    pub id: &'a CheckId,
    /// `Worse`, `Different` or `NewlyVisible`.
    pub standing: Standing,
    /// That of the first defect.
    pub tier: Tier,
    /// The defects at those places, the most severe first. There is at least one.
    pub defects: Vec<&'a D>,
    /// The other run's result, if it has one.
    pub other: Option<&'a Checked<D>>,
}

impl<D> Results<D> {
    /// Whether the run has a result of every step that the other has one of.
    pub fn has_come_as_far_as(&self, other: &Self) -> bool {
        let mut steps = other.checks.keys().filter(|it| !it.is_incidental());
        steps.all(|it| self.checks.contains_key(&CheckId::of_step(&it.position)))
    }

    /// This run's result of the check that `other` has made, if it has done the same work.
    fn result<'a>(&'a self, id: &CheckId, other: &Self) -> Option<&'a Checked<D>> {
        let is_same_work = self.omitted == other.omitted || id.position.is_empty();
        // A response that this run has not got is not right about anything.
        let has_same_responses = || match &id.subject {
            Subject::Calls(operation) => {
                let [own, other] = [self, other].map(|it| it.successes.get(operation));
                other.is_none_or(|other| own.is_some_and(|own| own.is_superset(other)))
            }
            _ => true,
        };
        let has_passed = || {
            id.is_incidental()
                && !self.checks.is_empty()
                && self.has_come_as_far_as(other)
                && has_same_responses()
        };
        let own = self.checks.get(id);
        own.or_else(|| has_passed().then_some(const { &Checked::RIGHT }))
            .filter(|_| is_same_work)
    }

    /// Whether both runs have a result of this check.
    pub fn is_comparable(&self, id: &CheckId, other: &Self) -> bool {
        self.result(id, other).is_some() && other.result(id, self).is_some()
    }

    /// What this run gets wrong and `other` does not, in this tier or a more severe one. With the sides exchanged, what is
    /// worse has got better.
    pub fn differences<'a>(&'a self, other: &'a Self, tier: Tier) -> Vec<Difference<'a, D>> {
        let wrong = self.checks.iter().filter(|(_, it)| it.is_wrong());
        let differences = wrong.filter_map(|(id, own)| {
            let other = other.result(id, self);
            let all = Vec::from_iter(other.into_iter().chain([own]));
            let (mut new, mut uncovered) = (Vec::new(), Vec::new());
            let lacks_more = other.is_some_and(|it| own.lacks_more_than(it));
            for (address, defect) in own.counted(&all, tier) {
                let is_lost =
                    |other: &Checked<D>| own.lacks(address, &all) && !other.lacks(address, &all);
                match other {
                    Some(other) if lacks_more && is_lost(other) => new.push(defect),
                    Some(other) if !other.is_wrong_at(address, &all) => new.push(defect),
                    Some(other) if other.at(address).is_some() => {}
                    _ => uncovered.push(defect),
                }
            }
            let is_worse = lacks_more
                || other.is_some_and(|it| own.badness(&all, tier) > it.badness(&all, tier));
            let (standing, mut defects) = match (is_worse, new.is_empty()) {
                (true, _) => (Standing::Worse, new),
                (false, false) => (Standing::Different, new),
                (false, true) => (Standing::NewlyVisible, uncovered),
            };
            defects.sort_by_key(|it| it.0);
            Some(Difference {
                id,
                standing,
                tier: defects.first()?.0,
                defects: defects.into_iter().map(|it| &it.1).collect(),
                other,
            })
        });
        differences.collect()
    }

    /// The differences that are worse.
    pub fn worse_than<'a>(&'a self, other: &'a Self, tier: Tier) -> Vec<Difference<'a, D>> {
        let mut differences = self.differences(other, tier);
        differences.retain(|it| it.standing == Standing::Worse);
        differences
    }

    /// How bad one result of a repetition is, beyond that of the baseline's first run. `first` has the first run of the baseline
    /// and that of the change. `None` if the repetition has not made the check.
    pub fn badness_beyond(&self, id: &CheckId, first: [&Self; 2], tier: Tier) -> Option<Badness> {
        let [_, change] = first;
        let all @ [own, baseline, suspect] = [
            self.result(id, change)?,
            first[0].result(id, change)?,
            change.result(id, change)?,
        ];
        // Repetitions are measured in the respect that raised the suspicion.
        let badness = |it: &Checked<D>| match suspect.lacks_more_than(baseline) {
            true => Badness([it.missing_count(&all), 0, 0]),
            false => it.badness(&all, tier),
        };
        Some(badness(own).beyond(badness(baseline)))
    }
}

//! The table that says when one result is worse than another of the same check.
//!
//! | what is compared | the change is worse if |
//! | --- | --- |
//! | the items that a table or an index holds, or a recovery brings back | it has lost what the baseline has right, or has more wrong items; among equally many, more wrong places |
//! | the result set of any other read | the baseline's is right, and its own is not |
//! | what only follows from other items: a cursor, or an item that a recovery has passed on as it got it | the baseline has it right, and the change still has all the baseline's wrong items |
//! | any other field, and whether a request is rejected | the baseline has it right, and the change has not |
//!
//! A loss is never paid for by a repair, whether it is that of an item, an attribute or an element. No row pays for
//! another. What is wrong as a whole is wrong in every place below it: a build that lacks an item is not right about
//! its attributes, and one that accepts an invalid request is not right about the message.
//!
//! The wrong items of a broken recovery are counted only if both builds have given it the same source. A restore that
//! includes later writes has more of them once its source no longer loses those writes.

use std::collections::{BTreeMap, BTreeSet};

use super::{Badness, BaselineStanding};

/// A place within a result, from the whole to its part. The empty address is the whole result.
pub type Address = Vec<String>;

/// The row of the table that applies to a wrong place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BaselineRow {
    /// The place belongs to the item that the first `depth` parts of its address name.
    Item {
        depth: usize,
        damage: Damage,
    },
    ResultSet,
    /// It follows from other items, and is no defect of its own check. A build with wrong items may have it right by
    /// luck, so their repair may uncover it.
    Derived,
    Field,
}

/// What is wrong with an item, an attribute or an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    Missing,
    /// It has another value.
    Changed,
    /// Nothing is lost by it, as by an extra or a repeated one.
    Other,
}

/// How many of a job's items have not come back right.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Loss {
    Nothing,
    Part,
    All,
}

/// The ways to be worse, the gravest first.
#[derive(Clone, Copy)]
enum Respect {
    Losses,
    WrongItems,
    ResultSet,
    Fields,
}

#[derive(Clone, Debug)]
struct WrongPlace<T, D> {
    tier: T,
    row: BaselineRow,
    defect: D,
}

/// The result of one check. Each wrong place has a tier `T`, of which less is more severe, and a `D` that describes it.
#[derive(Clone, Debug)]
pub struct Checked<T, D> {
    wrong: BTreeMap<Address, WrongPlace<T, D>>,
    /// The places that it says nothing about.
    pub unchecked: BTreeSet<Address>,
    /// All if the case or the job could not go on, and a part if the job is FAILED.
    pub admitted: Loss,
    /// What its job has lost. It is wrong as a whole beside a result that admits to no more.
    pub loss_of_job: Loss,
}

impl<T, D> Default for Checked<T, D> {
    fn default() -> Self {
        Self::RIGHT
    }
}

/// The address, and that of everything which contains it.
fn wholes(address: &[String]) -> impl Iterator<Item = &[String]> {
    (0..=address.len()).filter_map(|length| address.get(..length))
}

impl<T, D> Checked<T, D> {
    pub const RIGHT: Self = Self {
        wrong: BTreeMap::new(),
        unchecked: BTreeSet::new(),
        admitted: Loss::Nothing,
        loss_of_job: Loss::Nothing,
    };
}

impl<T: Copy + Ord, D> Checked<T, D> {
    /// The same result, with another description of each defect.
    pub fn map<E>(&self, describe: impl Fn(&D) -> E) -> Checked<T, E> {
        let wrong = self.wrong.iter().map(|(address, it)| {
            let (tier, row, defect) = (it.tier, it.row, describe(&it.defect));
            (address.clone(), WrongPlace { tier, row, defect })
        });
        Checked {
            wrong: wrong.collect(),
            unchecked: self.unchecked.clone(),
            admitted: self.admitted,
            loss_of_job: self.loss_of_job,
        }
    }

    /// The same result for a comparison in which neither side is the baseline. Each wrong place gets its `symptom` as a
    /// last part, and counts as a loss. So whatever only one result has is worse, and neither another defect nor a
    /// repair pays for it.
    #[must_use]
    pub fn by_symptoms(self, symptom: impl Fn(&D) -> String) -> Self {
        let wrong = self.wrong.into_iter().map(|(mut address, place)| {
            // The mark keeps a symptom from being taken for the name of a part.
            address.push(format!("\0{}", symptom(&place.defect)));
            let row = BaselineRow::Item { depth: address.len(), damage: Damage::Changed };
            (address, WrongPlace { row, ..place })
        });
        Self { wrong: wrong.collect(), unchecked: self.unchecked, ..Self::RIGHT }
    }

    /// What only `other` gets wrong in the place of this result's `defect`, in a part of it, or in its whole. Both
    /// results are [by symptoms](Self::by_symptoms).
    pub fn rival_in<'a>(&self, other: &'a Self, defect: &D) -> Option<&'a D> {
        let mut own = self.wrong.iter();
        let (address, _) = own.find(|(_, it)| std::ptr::eq(&raw const it.defect, defect))?;
        let (_symptom, place) = address.split_last()?;
        let (_, rival) = other.wrong.iter().find(|(address, _)| {
            let overlaps = |(_, it): (_, &[String])| it.starts_with(place) || place.starts_with(it);
            !self.wrong.contains_key(*address) && address.split_last().is_some_and(overlaps)
        })?;
        Some(&rival.defect)
    }

    /// The defects that `other` has at the same address, in `tier` or a more severe one.
    pub fn in_common<'a>(&'a self, other: &'a Self, tier: T) -> impl Iterator<Item = &'a D> {
        let places = self.wrong.iter();
        places
            .filter(move |(address, it)| it.tier <= tier && other.wrong.contains_key(*address))
            .map(|(_, it)| &it.defect)
    }

    /// Of several defects at one place, the first of the most severe tier is kept.
    pub fn add(&mut self, address: Address, row: BaselineRow, tier: T, defect: D) {
        if self.wrong.get(&address).is_none_or(|it| tier < it.tier) {
            self.wrong.insert(address, WrongPlace { tier, row, defect });
        }
    }

    pub fn is_wrong(&self) -> bool {
        !self.wrong.is_empty()
    }

    pub fn addresses(&self) -> impl Iterator<Item = &Address> {
        self.wrong.keys()
    }

    pub fn at(&self, address: &[String]) -> Option<&D> {
        self.wrong.get(address).map(|it| &it.defect)
    }

    /// The defects, the most severe first.
    pub fn defects(&self) -> Vec<&D> {
        let mut places = Vec::from_iter(self.wrong.values());
        places.sort_by_key(|it| it.tier);
        places.into_iter().map(|it| &it.defect).collect()
    }

    /// How much of it is wrong in this tier or a more severe one.
    pub fn loss(&self, tier: T) -> Loss {
        // The address of the whole comes first.
        match self.wrong.iter().find(|(_, it)| it.tier <= tier) {
            Some((address, _)) if address.is_empty() => Loss::All,
            Some(_) => Loss::Part,
            None => Loss::Nothing,
        }
    }

    /// What it gets wrong and `other` does not, in `tier` or a more severe one: whether that is `Worse`, `Different` or
    /// `NewlyVisible`, its most severe tier, and its defects in that order.
    pub fn beside<'a>(&'a self, other: Option<&'a Self>, tier: T) -> Option<(BaselineStanding, T, Vec<&'a D>)> {
        let scale = Scale { results: other.into_iter().chain([self]).collect(), tier };
        let regressions = other.into_iter().flat_map(|it| scale.regressions(self, it));
        let mut worse = Vec::from_iter(regressions.flat_map(|(_, places)| places));
        let mut seen = BTreeSet::new();
        worse.retain(|(address, _)| seen.insert(*address));
        let (mut different, mut newly_visible) = (Vec::new(), Vec::new());
        for place @ (address, _) in scale.places(self) {
            match other {
                Some(other) if other.at(address).is_some() => {}
                Some(other) if !scale.is_wrong_at(other, address) => different.push(place),
                _ => newly_visible.push(place),
            }
        }
        let (standing, mut places) = if !worse.is_empty() {
            (BaselineStanding::Worse, worse)
        } else if !different.is_empty() {
            (BaselineStanding::Different, different)
        } else {
            (BaselineStanding::NewlyVisible, newly_visible)
        };
        places.sort_by_key(|(_, wrong)| wrong.tier);
        let (_, most_severe) = places.first()?;
        let defects = places.iter().map(|(_, wrong)| &wrong.defect);
        Some((standing, most_severe.tier, defects.collect()))
    }

    /// How bad a repetition is beyond `baseline`, in the respect in which `suspect` is worse than that.
    pub fn badness_beyond(&self, [baseline, suspect]: [&Self; 2], tier: T) -> Badness {
        let mut scale = Scale { results: vec![baseline, suspect], tier };
        let Some((respect, places)) = scale.regressions(suspect, baseline).into_iter().next() else {
            return Badness::NONE;
        };
        scale.results.push(self);
        let [own, first] = [self, baseline].map(|it| scale.badness([it, baseline], respect, &places));
        own.beyond(first)
    }
}

type ComparedPlace<'a, T, D> = (&'a Address, &'a WrongPlace<T, D>);
type Regression<'a, T, D> = (Respect, Vec<ComparedPlace<'a, T, D>>);

/// Measures some results of one check, in the places that all of them have checked.
struct Scale<'a, T, D> {
    results: Vec<&'a Checked<T, D>>,
    /// The least severe tier that counts.
    tier: T,
}

impl<'a, T: Copy + Ord, D> Scale<'a, T, D> {
    fn places(&self, result: &'a Checked<T, D>) -> impl Iterator<Item = ComparedPlace<'a, T, D>> {
        result.wrong.iter().filter(|(address, wrong)| {
            let has_skipped = |it: &&Checked<T, D>| wholes(address).any(|whole| it.unchecked.contains(whole));
            wrong.tier <= self.tier && !self.results.iter().any(has_skipped)
        })
    }

    fn places_of_items(&self, result: &'a Checked<T, D>) -> impl Iterator<Item = ComparedPlace<'a, T, D>> {
        self.places(result).filter(|(_, wrong)| matches!(wrong.row, BaselineRow::Item { .. } | BaselineRow::ResultSet))
    }

    fn is_wrong_at(&self, result: &Checked<T, D>, address: &[String]) -> bool {
        let mut admitted = self.results.iter().map(|it| it.admitted);
        admitted.any(|it| it != Loss::Nothing && it <= result.loss_of_job)
            || wholes(address).any(|it| result.wrong.contains_key(it))
    }

    /// Whether a place that is wrong in this way is a loss of something that `other` has.
    fn is_lost_beside(&self, other: &Checked<T, D>, address: &[String], row: BaselineRow) -> bool {
        let whole = address.split_last().map_or(address, |(_, whole)| whole);
        match row {
            // A wrong value is more than none.
            _ if row.is_missing() => {
                let may_lack = |it: BaselineRow| it.is_missing() || it == BaselineRow::Derived;
                let of_other = other.wrong.get(address);
                !self.is_wrong_at(other, whole) && !of_other.is_some_and(|it| may_lack(it.row))
            }
            BaselineRow::Item { damage: Damage::Changed, .. } => !self.is_wrong_at(other, address),
            _ => false,
        }
    }

    /// How bad `result` is, where `suspected` are the places in which a first run was worse than `other`.
    fn badness(
        &self,
        [result, other]: [&'a Checked<T, D>; 2],
        respect: Respect,
        suspected: &[ComparedPlace<'a, T, D>],
    ) -> Badness {
        let of_items = self.results.iter().flat_map(|it| self.places_of_items(it));
        let is_wrong = |it: &ComparedPlace<'a, T, D>| self.is_wrong_at(result, it.0);
        match respect {
            Respect::Losses => {
                let recurring = suspected.iter().filter(|(address, wrong)| {
                    self.is_lost_beside(other, address, wrong.row) && !self.is_lost_beside(result, address, wrong.row)
                });
                let own = self.places(result);
                let own = own.filter(|(address, it)| self.is_lost_beside(other, address, it.row));
                Badness([recurring.count(), own.count(), 0])
            }
            Respect::WrongItems => {
                let places = BTreeMap::from_iter(of_items.filter(is_wrong));
                let items = places.iter().map(|(address, it)| match it.row {
                    BaselineRow::Item { depth, .. } => address.get(..depth).unwrap_or(address),
                    _ => address,
                });
                Badness([BTreeSet::from_iter(items).len(), places.len(), 0])
            }
            Respect::ResultSet => {
                Badness::of(self.is_wrong_at(result, &[]) || self.places_of_items(result).next().is_some())
            }
            Respect::Fields => Badness::of_count(suspected.iter().copied().filter(is_wrong).count()),
        }
    }

    /// Each respect in which `own` is worse than `other`, with the places that make it so.
    fn regressions(&self, own: &'a Checked<T, D>, other: &'a Checked<T, D>) -> Vec<Regression<'a, T, D>> {
        let has_repair =
            self.places(other).any(|(address, it)| it.row != BaselineRow::Field && own.at(address).is_none());
        let has_wrong_set = self.places(other).any(|(_, it)| it.row == BaselineRow::ResultSet);
        let has_repaired_source = self.places(other).any(|(address, it)| {
            it.row == BaselineRow::Derived && own.wrong.get(address).is_none_or(|own| own.row != it.row)
        });
        let was_broken = self.places_of_items(other).next().is_some();
        let is_regression = |respect, (address, wrong): &ComparedPlace<'a, T, D>| match (respect, wrong.row) {
            (Respect::Losses, row) => self.is_lost_beside(other, address, row),
            _ if self.is_wrong_at(other, address) => false,
            (Respect::WrongItems, BaselineRow::Item { .. }) => !(was_broken && has_repaired_source),
            (Respect::ResultSet, BaselineRow::ResultSet) => true,
            (Respect::Fields, BaselineRow::Derived) => !has_repair,
            // An error in place of a wrong result set loses nothing that was right.
            (Respect::Fields, BaselineRow::Field) => !(address.is_empty() && has_wrong_set),
            _ => false,
        };
        let respects = [Respect::Losses, Respect::WrongItems, Respect::ResultSet, Respect::Fields];
        let regressions = respects.into_iter().filter_map(|respect| {
            let places = Vec::from_iter(self.places(own).filter(|it| is_regression(respect, it)));
            let badness = |it| self.badness([it, other], respect, &places);
            (!places.is_empty() && badness(own) > badness(other)).then_some((respect, places))
        });
        regressions.collect()
    }
}

impl BaselineRow {
    fn is_missing(self) -> bool {
        matches!(self, Self::Item { damage: Damage::Missing, .. })
    }
}

#[cfg(test)]
mod tests;

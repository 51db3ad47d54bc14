//! Decides whether the result of one check is worse on a changed build (the *change*) than on its *baseline*, even if
//! both results are wrong.
//!
//! For example, the baseline's restore lacks items `a` and `b`, and the change's restore lacks only `c`. The change has
//! fewer wrong items, but it is worse, because it has lost an item that the baseline had right.
//!
//! A result is a set of wrong *places*, such as an item, an attribute or a field of a response. Each place falls under
//! one row of this table:
//!
//! | what is compared | the change is worse if |
//! | --- | --- |
//! | the items that a table or an index holds, or a recovery brings back | it has lost what the baseline has right, or has more wrong items; among equally many, more wrong places |
//! | the result set of any other read | the baseline's is right, and its own is not |
//! | what only follows from other items: a cursor, or an item that a recovery has passed on as it got it | the baseline has it right, and the change still has all the baseline's wrong items |
//! | any other field, and whether a request is rejected | the baseline has it right, and the change has not |
//!
//! A repair elsewhere never makes up for a lost item, attribute or element, and an improvement in one row never makes
//! up for another row. What is wrong as a whole is wrong in every place within it: a build that lacks an item is not
//! right about its attributes, and a build that accepts an invalid request is not right about the error message.
//!
//! If a recovery is already broken on the baseline, its wrong items are counted only if both builds had the same source
//! table. For example, a restore that wrongly includes later writes has more wrong items once a fix stops the source
//! table from losing those writes.

use std::collections::{BTreeMap, BTreeSet};

use super::{Badness, BaselineStanding};

/// The path to a place within a result, outermost part first. The empty address is the whole result.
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
    /// The place only follows from other items, as a cursor does. A build with wrong items may have it right by luck,
    /// so repairing those items may make it wrong.
    Derived,
    Field,
}

/// What is wrong with an item, an attribute or an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    Missing,
    /// It has another value.
    Changed,
    /// It is wrong, but nothing is lost: for example, it is extra or repeated.
    Other,
}

/// How many items of a job, such as an import, have not come back right.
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

/// The result of one check. Each wrong place has a tier `T` (its severity, where less is more severe), and a
/// description `D` of its defect.
#[derive(Clone, Debug)]
pub struct Checked<T, D> {
    wrong: BTreeMap<Address, WrongPlace<T, D>>,
    /// The places that the check has skipped.
    pub unchecked: BTreeSet<Address>,
    /// The loss that the service has reported openly: `All` if the case or the job could not go on, and `Part` if the
    /// job is FAILED.
    pub admitted: Loss,
    /// What the check's job has actually lost. If a compared result has `admitted` a loss that is no greater, this
    /// result counts as wrong everywhere, so that reporting a failure is not worse than hiding it.
    pub loss_of_job: Loss,
}

impl<T, D> Default for Checked<T, D> {
    fn default() -> Self {
        Self::RIGHT
    }
}

/// The address itself, and the address of every place that contains it.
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

    /// Converts the result for a comparison of two services, of which neither is the baseline. Each wrong place gets
    /// its `symptom` as the last part of its address, and counts as a loss. So any symptom that only one result has is
    /// worse, whatever else the other result gets wrong.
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

    /// A defect that only `other` has, at a place that equals, contains or is within the place of this result's
    /// `defect`. Both results have to come from [`Self::by_symptoms`].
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

    /// How much of the result is wrong in this tier or a more severe one.
    pub fn loss(&self, tier: T) -> Loss {
        // The address of the whole comes first.
        match self.wrong.iter().find(|(_, it)| it.tier <= tier) {
            Some((address, _)) if address.is_empty() => Loss::All,
            Some(_) => Loss::Part,
            None => Loss::Nothing,
        }
    }

    /// The defects that this result has and `other` does not, in `tier` or a more severe one. Returns their standing
    /// (`Worse`, `Different` or `NewlyVisible`), their most severe tier, and the defects, the most severe first.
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

    /// Scores this result of a repeated run. `baseline` and `suspect` are the results of the first runs, and only the
    /// gravest respect in which `suspect` was worse counts. The score is zero unless it exceeds that of `baseline`.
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

/// Compares several results of one check, only in the places that none of them has skipped.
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

    /// Whether `result` is wrong at this place, at a place that contains it, or everywhere (see `loss_of_job`).
    fn is_wrong_at(&self, result: &Checked<T, D>, address: &[String]) -> bool {
        let mut admitted = self.results.iter().map(|it| it.admitted);
        admitted.any(|it| it != Loss::Nothing && it <= result.loss_of_job)
            || wholes(address).any(|it| result.wrong.contains_key(it))
    }

    /// Whether a defect of kind `row` at this address loses something that `other` still has.
    fn is_lost_beside(&self, other: &Checked<T, D>, address: &[String], row: BaselineRow) -> bool {
        let whole = address.split_last().map_or(address, |(_, whole)| whole);
        match row {
            // A missing place is a loss even if `other` has a wrong value there.
            _ if row.is_missing() => {
                let may_lack = |it: BaselineRow| it.is_missing() || it == BaselineRow::Derived;
                let of_other = other.wrong.get(address);
                !self.is_wrong_at(other, whole) && !of_other.is_some_and(|it| may_lack(it.row))
            }
            BaselineRow::Item { damage: Damage::Changed, .. } => !self.is_wrong_at(other, address),
            _ => false,
        }
    }

    /// Scores `result` in one respect. `suspected` are the places in which a first run was worse than `other`.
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

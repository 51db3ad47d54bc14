//! The recovery points of one owner, indexed by vault and by table.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use super::content::Content;
use super::point::Point;
use super::registry::{Creation, Entry as _, Registry};

/// The name of a vault and the ARN of a table. `None` stands for all.
type Group = (Option<String>, Option<String>);

fn group(vault: Option<&str>, table_arn: Option<&str>) -> Group {
    (vault.map(str::to_owned), table_arn.map(str::to_owned))
}

fn groups_of(point: &Point) -> [Group; 3] {
    let (vault, table_arn) = (Some(&*point.vault), Some(&*point.origin.table_arn));
    [group(vault, None), group(None, table_arn), group(vault, table_arn)]
}

#[derive(Debug, Default, PartialEq)]
struct Index {
    /// No group is empty.
    groups: BTreeMap<Group, BTreeSet<Creation>>,
    /// The points that are deleted, but that listings still show.
    deleted: BTreeSet<Creation>,
}

impl Index {
    fn insert(&mut self, point: &Point) {
        for group in groups_of(point) {
            let members = self.groups.entry(group).or_default();
            members.insert(point.creation());
        }
        if point.content.is_none() {
            self.deleted.insert(point.creation());
        }
    }

    fn remove(&mut self, point: &Point) {
        for group in groups_of(point) {
            if let Some(members) = self.groups.get_mut(&group)
                && members.remove(&point.creation())
                && members.is_empty()
            {
                self.groups.remove(&group);
            }
        }
        self.deleted.remove(&point.creation());
    }
}

/// The order in which the tables of each vault, and of all, are listed. A table has the place of its first point for as
/// long as it has any, so that no backup or deletion between two pages moves it.
#[derive(Debug, Default)]
struct Places {
    of_groups: BTreeMap<Group, Creation>,
    table_arns: BTreeMap<(Option<String>, Creation), String>,
}

impl Places {
    /// Follows a change of a point's groups.
    fn update(&mut self, point: &Point, index: &Index) {
        for group in groups_of(point) {
            let (vault, Some(table_arn)) = group.clone() else {
                continue;
            };
            if index.groups.contains_key(&group) {
                let place = *self.of_groups.entry(group).or_insert(point.creation());
                self.table_arns.insert((vault, place), table_arn);
            } else if let Some(place) = self.of_groups.remove(&group) {
                self.table_arns.remove(&(vault, place));
            }
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Points {
    all: Registry<Point>,
    index: Index,
    places: Places,
}

impl Points {
    pub fn insert(&mut self, point: Point) {
        let point = self.all.insert(point);
        self.index.insert(point);
        self.places.update(point, &self.index);
    }

    /// Takes the content of a point that is not deleted yet.
    pub fn delete(&mut self, arn: &str) -> Option<(Creation, Content)> {
        let point = self.all.get_mut(arn)?;
        let content = point.content.take()?;
        self.index.deleted.insert(point.creation());
        Some((point.creation(), content))
    }

    pub fn unlist(&mut self, arn: &str) {
        if let Some(point) = self.all.remove(arn) {
            self.index.remove(&point);
            self.places.update(&point, &self.index);
        }
    }

    pub fn get(&self, arn: &str) -> Option<&Point> {
        self.all.get(arn)
    }

    pub fn get_mut(&mut self, arn: &str) -> Option<&mut Point> {
        self.all.get_mut(arn)
    }

    pub fn values(&self) -> impl Iterator<Item = &Point> {
        self.all.values()
    }

    /// How many points a vault has, including deleted ones.
    pub fn count_with_deleted(&self, vault: &str) -> usize {
        let members = self.index.groups.get(&group(Some(vault), None));
        members.map_or(0, BTreeSet::len)
    }

    /// How many points of a vault are not deleted.
    pub fn count(&self, vault: &str) -> usize {
        let deleted = self.index.deleted.iter();
        let deleted = deleted.filter_map(|it| self.all.created(it));
        self.count_with_deleted(vault) - deleted.filter(|it| it.vault == vault).count()
    }

    /// The points of a vault, of a table or of both that were created up to `end` and are listed by now, the newest
    /// first.
    pub fn listed(
        &self,
        (vault, table_arn): (Option<&str>, Option<&str>),
        end: Bound<Creation>,
        now_us: i64,
    ) -> impl Iterator<Item = (Creation, &Point)> + use<'_> {
        let members = self.index.groups.get(&group(vault, table_arn));
        let range = (Bound::Unbounded, end);
        let creations = members.into_iter().flat_map(move |it| it.range(range));
        let points = creations.filter_map(|it| Some((*it, self.all.created(it)?)));
        points.filter(move |(_, it)| it.listed_us <= now_us).rev()
    }

    /// The places up to `end` and the ARNs of the tables that have a point in this vault, or in any. The newest comes
    /// first.
    pub fn tables(&self, vault: Option<&str>, end: Bound<Creation>) -> impl Iterator<Item = (Creation, &str)> {
        let key = |place| (vault.map(str::to_owned), place);
        let end = match end {
            Bound::Unbounded => Bound::Included((i64::MAX, u64::MAX)),
            end => end,
        };
        let range = (Bound::Included(key((i64::MIN, 0))), end.map(key));
        let tables = self.places.table_arns.range(range).rev();
        tables.map(|((_, place), arn)| (*place, arn.as_str()))
    }

    /// Whether the indexes match the points.
    pub fn is_consistent(&self) -> bool {
        let mut expected = Index::default();
        self.values().for_each(|it| expected.insert(it));
        let of_tables = expected.groups.keys().filter(|(_, table)| table.is_some());
        self.all.is_consistent()
            && self.index == expected
            && self.places.of_groups.keys().eq(of_tables)
            && self.places.table_arns.len() == self.places.of_groups.len()
    }
}

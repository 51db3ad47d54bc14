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
    [
        group(vault, None),
        group(None, table_arn),
        group(vault, table_arn),
    ]
}

#[derive(Debug, Default, PartialEq)]
struct Index {
    /// No group is empty.
    groups: BTreeMap<Group, BTreeSet<Creation>>,
    /// For each vault, and for all, the oldest point of each table.
    oldest: BTreeSet<(Option<String>, Creation)>,
    /// The points that are deleted, but that listings still show.
    deleted: BTreeSet<Creation>,
}

impl Index {
    fn insert(&mut self, point: &Point) {
        self.change_groups(point, |members| members.insert(point.creation()));
        if point.content.is_none() {
            self.deleted.insert(point.creation());
        }
    }

    fn remove(&mut self, point: &Point) {
        self.change_groups(point, |members| members.remove(&point.creation()));
        self.deleted.remove(&point.creation());
    }

    fn change_groups(&mut self, point: &Point, change: impl Fn(&mut BTreeSet<Creation>) -> bool) {
        for group in groups_of(point) {
            let members = self.groups.entry(group.clone()).or_default();
            let before = members.first().copied();
            change(members);
            let after = members.first().copied();
            if after.is_none() {
                self.groups.remove(&group);
            }
            if let (vault, Some(_table)) = group
                && before != after
            {
                if let Some(before) = before {
                    self.oldest.remove(&(vault.clone(), before));
                }
                self.oldest.extend(after.map(|it| (vault, it)));
            }
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Points {
    all: Registry<Point>,
    index: Index,
}

impl Points {
    pub fn insert(&mut self, point: Point) {
        self.index.insert(self.all.insert(point));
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

    /// The points of a vault, of a table or of both that were created up to `end` and are listed by now, the newest first.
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

    /// The oldest point of each table in this vault, or in any, as far as it was created up to `end`. The newest comes first.
    pub fn oldest_of_tables(
        &self,
        vault: Option<&str>,
        end: Bound<Creation>,
    ) -> impl Iterator<Item = (Creation, &Point)> {
        let place = |creation| (vault.map(str::to_owned), creation);
        let end = match end {
            Bound::Unbounded => Bound::Included((i64::MAX, u64::MAX)),
            end => end,
        };
        let range = (Bound::Included(place((i64::MIN, 0))), end.map(place));
        let oldest = self.index.oldest.range(range).rev();
        oldest.filter_map(|(_, it)| Some((*it, self.all.created(it)?)))
    }

    /// Whether the indexes match the points.
    pub fn is_consistent(&self) -> bool {
        let mut expected = Index::default();
        self.values().for_each(|it| expected.insert(it));
        self.all.is_consistent() && self.index == expected
    }
}

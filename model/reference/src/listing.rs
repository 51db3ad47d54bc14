//! The index for ListBackups, by kind and table in creation order. The cost of a page does not depend on the total
//! number of backups.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use crate::backup::{BackupKey, BackupKind};
use crate::merge::merge_by;

/// Every kind of backup.
pub(crate) const KINDS: [BackupKind; 2] = [BackupKind::User, BackupKind::System];

/// Selects the backups to list.
#[derive(Clone, Debug)]
pub(crate) struct BackupFilter<'a> {
    /// The kinds to include. An empty slice matches nothing.
    pub kinds: &'a [BackupKind],
    /// The table name, which may be that of a deleted table (LIST-BACKUPS-005). `None` matches all tables.
    pub table: Option<&'a str>,
    pub from: Bound<BackupKey>,
    pub to: Bound<BackupKey>,
}

/// The index for ListBackups. Each backup key is stored twice: under its kind and table name, and under its kind and
/// `None`, which stands for all tables.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Listing {
    keys: BTreeMap<(BackupKind, Option<String>), BTreeSet<BackupKey>>,
}

impl Listing {
    pub fn insert(&mut self, kind: BackupKind, key: &BackupKey) {
        for table in [None, Some(key.table.clone())] {
            let keys = self.keys.entry((kind, table)).or_default();
            keys.insert(key.clone());
        }
    }

    pub fn remove(&mut self, kind: BackupKind, key: &BackupKey) {
        for table in [None, Some(key.table.clone())] {
            let group = (kind, table);
            if let Some(keys) = self.keys.get_mut(&group) {
                keys.remove(key);
                if keys.is_empty() {
                    self.keys.remove(&group);
                }
            }
        }
    }

    /// The matching keys in creation order.
    pub fn keys<'a>(&'a self, backup_filter: &BackupFilter<'_>) -> impl Iterator<Item = &'a BackupKey> + use<'a> {
        let [user, system] = KINDS.map(|kind| self.keys_of_kind(kind, backup_filter));
        merge_by(user, system, |user, system| user < system)
    }

    /// The same in reverse.
    pub fn keys_newest_first<'a>(
        &'a self,
        backup_filter: &BackupFilter<'_>,
    ) -> impl Iterator<Item = &'a BackupKey> + use<'a> {
        let [user, system] = KINDS.map(|kind| self.keys_of_kind(kind, backup_filter).rev());
        merge_by(user, system, |user, system| user > system)
    }

    fn keys_of_kind<'a>(
        &'a self,
        kind: BackupKind,
        backup_filter: &BackupFilter<'_>,
    ) -> impl DoubleEndedIterator<Item = &'a BackupKey> + use<'a> {
        let group = (kind, backup_filter.table.map(str::to_owned));
        let keys = self.keys.get(&group);
        let can_match = backup_filter.kinds.contains(&kind) && !is_empty(&backup_filter.from, &backup_filter.to);
        let range = (backup_filter.from.clone(), backup_filter.to.clone());
        keys.filter(|_| can_match).into_iter().flat_map(move |keys| keys.range(range.clone()))
    }
}

/// Whether nothing lies between two bounds.
fn is_empty(from: &Bound<BackupKey>, to: &Bound<BackupKey>) -> bool {
    match (from, to) {
        (Bound::Included(from) | Bound::Excluded(from), Bound::Included(to) | Bound::Excluded(to)) => from >= to,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(id: &str, table: &str) -> BackupKey {
        BackupKey { id: id.to_owned(), table: table.to_owned() }
    }

    fn ids(listing: &Listing, kinds: &[BackupKind], table: Option<&str>) -> Vec<String> {
        let backup_filter = BackupFilter { kinds, table, from: Bound::Unbounded, to: Bound::Unbounded };
        listing.keys(&backup_filter).map(|key| key.id.clone()).collect()
    }

    fn sample_listing() -> Listing {
        let mut listing = Listing::default();
        listing.insert(BackupKind::User, &key("3", "music"));
        listing.insert(BackupKind::System, &key("2", "music"));
        listing.insert(BackupKind::User, &key("1", "books"));
        listing
    }

    #[test]
    fn all_kinds_are_merged_in_creation_order() {
        assert_eq!(ids(&sample_listing(), &KINDS, None), ["1", "2", "3"]);
        assert_eq!(ids(&sample_listing(), &KINDS, Some("music")), ["2", "3"]);
    }

    #[test]
    fn filters_by_kind_and_table() {
        let listing = sample_listing();
        assert_eq!(ids(&listing, &[BackupKind::User], None), ["1", "3"]);
        assert_eq!(ids(&listing, &[BackupKind::System], Some("books")), [""; 0]);
        assert_eq!(ids(&listing, &[BackupKind::User], Some("books")), ["1"]);
    }

    #[test]
    fn an_empty_kind_filter_matches_nothing() {
        assert_eq!(ids(&sample_listing(), &[], None), [""; 0]);
    }

    #[test]
    fn removed_backups_are_not_listed() {
        let mut listing = sample_listing();
        listing.remove(BackupKind::System, &key("2", "music"));
        assert_eq!(ids(&listing, &KINDS, None), ["1", "3"]);
        assert_eq!(ids(&listing, &[BackupKind::System], Some("music")), [""; 0]);
    }

    #[test]
    fn reversed_bounds_give_an_empty_list() {
        let backup_filter = BackupFilter {
            kinds: &KINDS,
            table: None,
            from: Bound::Excluded(key("3", "music")),
            to: Bound::Excluded(key("1", "")),
        };
        assert_eq!(sample_listing().keys(&backup_filter).count(), 0);
    }
}

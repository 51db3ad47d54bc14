//! The members of a string, number or binary set.

use std::collections::{BTreeSet, btree_set};
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

/// An ordered set that does not change. A clone shares the members.
#[derive(Clone, PartialEq, Eq)]
pub struct Set<T>(Arc<BTreeSet<T>>);

impl<T> Deref for Set<T> {
    type Target = BTreeSet<T>;

    fn deref(&self) -> &BTreeSet<T> {
        &self.0
    }
}

impl<T> From<BTreeSet<T>> for Set<T> {
    fn from(members: BTreeSet<T>) -> Self {
        Self(Arc::new(members))
    }
}

impl<T: Ord, const N: usize> From<[T; N]> for Set<T> {
    fn from(members: [T; N]) -> Self {
        BTreeSet::from(members).into()
    }
}

impl<T: Ord> FromIterator<T> for Set<T> {
    fn from_iter<I: IntoIterator<Item = T>>(members: I) -> Self {
        BTreeSet::from_iter(members).into()
    }
}

impl<'a, T> IntoIterator for &'a Set<T> {
    type Item = &'a T;
    type IntoIter = btree_set::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<T: fmt::Debug> fmt::Debug for Set<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

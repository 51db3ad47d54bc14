//! Settings that are eventually consistent (TAG-001, POLICY-001).

use std::collections::BTreeMap;

/// The tags of a table or a stream.
pub(crate) type Tags = Propagated<BTreeMap<String, String>>;

/// A value whose changes reach readers after a delay.
#[derive(Clone, Debug, Default)]
pub(crate) struct Propagated<T> {
    /// What readers see until the pending value becomes visible.
    previous: T,
    /// The latest value, and when readers start to see it.
    pending: Option<(i64, T)>,
}

impl<T: Clone> Propagated<T> {
    /// A value that is visible from the start.
    pub fn new(previous: T) -> Self {
        Self { previous, pending: None }
    }

    /// What readers see now.
    pub fn visible(&self, now_us: i64) -> &T {
        match &self.pending {
            Some((visible_us, value)) if now_us >= *visible_us => value,
            _ => &self.previous,
        }
    }

    /// The latest value, even if readers cannot see it yet. Further changes are based on it.
    pub fn latest(&self) -> &T {
        self.pending.as_ref().map_or(&self.previous, |(_, value)| value)
    }

    /// Whether readers cannot see the latest change yet.
    pub fn is_pending(&self, now_us: i64) -> bool {
        self.pending.as_ref().is_some_and(|(visible_us, _)| now_us < *visible_us)
    }

    /// Replaces the value; readers see it from `visible_us` on.
    pub fn change(&mut self, now_us: i64, visible_us: i64, value: T) {
        self.previous = self.visible(now_us).clone();
        self.pending = Some((visible_us, value));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn readers_see_the_former_tags_until_the_change_has_propagated() {
        let mut tags = Tags::default();
        tags.change(0, 10, BTreeMap::from([("a".into(), "1".into())]));
        assert!(tags.visible(9).is_empty());
        assert_eq!(tags.latest().len(), 1);
        assert_eq!(tags.visible(10).len(), 1);
    }
}

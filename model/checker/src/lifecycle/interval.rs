//! An instant that is known only approximately.

/// The instants from `from_us` to `to_us`, both included, on the recorder's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Interval {
    pub from_us: i64,
    pub to_us: i64,
}

impl Interval {
    pub const ALWAYS: Self = Self::new(i64::MIN, i64::MAX);

    pub const fn new(from_us: i64, to_us: i64) -> Self {
        Self { from_us, to_us }
    }

    /// The interval that begins `before_us` earlier and ends `after_us` later.
    pub fn widened(self, before_us: i64, after_us: i64) -> Self {
        Self::new(self.from_us.saturating_sub(before_us), self.to_us.saturating_add(after_us))
    }

    /// The smallest interval that contains both.
    pub fn or(self, other: Self) -> Self {
        Self::new(self.from_us.min(other.from_us), self.to_us.max(other.to_us))
    }

    /// Where the later one lies of an instant in this interval and an instant in the other.
    pub fn later(self, other: Self) -> Self {
        Self::new(self.from_us.max(other.from_us), self.to_us.max(other.to_us))
    }
}

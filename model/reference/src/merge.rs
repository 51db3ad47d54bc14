//! Joins two ordered sequences lazily, so that a page reads only the entries that it shows.

/// The entries of both in the order that each has by itself. `precedes` says whether an entry of `left` comes first.
pub(crate) fn merge_by<T>(
    left: impl Iterator<Item = T>,
    right: impl Iterator<Item = T>,
    precedes: impl Fn(&T, &T) -> bool,
) -> impl Iterator<Item = T> {
    let (mut left, mut right) = (left.peekable(), right.peekable());
    std::iter::from_fn(move || {
        let next_right = right.peek();
        left.next_if(|it| next_right.is_none_or(|other| precedes(it, other))).or_else(|| right.next())
    })
}

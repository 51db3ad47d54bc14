//! Keeps random faults out of a client's set-ups and clean-ups.
//!
//! The client's marks divide its calls into spans. A span is a set-up if it ends with [`Mark::Start`]. That is known
//! only afterwards, so the marks of the first run, which has no faults, are given to all later ones.

use std::collections::BTreeMap;

/// What a client says about its calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mark {
    /// Those since the last mark were a set-up.
    Start,
    /// Those up to the next mark get no faults.
    Stop,
    /// Another test begins.
    Test,
}

#[derive(Debug, Default)]
pub(super) struct SetUps {
    /// The marks of the first run.
    pub expected: Vec<Mark>,
    pub seen: Vec<Mark>,
    /// The calls of each operation in this span.
    calls: BTreeMap<String, u64>,
}

impl SetUps {
    pub fn mark(&mut self, mark: Mark) {
        self.seen.push(mark);
        self.calls.clear();
    }

    /// Counts a call. Returns its number among those of its operation in this span, unless the span gets no faults.
    pub fn count(&mut self, operation: &str) -> Option<u64> {
        let nth = self.calls.entry(operation.to_owned()).or_default();
        *nth += 1;
        let is_spared =
            self.seen.last() == Some(&Mark::Stop) || self.expected.get(self.seen.len()) == Some(&Mark::Start);
        (!is_spared).then_some(*nth)
    }

    /// Whether a set-up began without a mark, so that the calls before it were taken for a part of it.
    pub fn has_unmarked_beginning(&self) -> bool {
        self.seen.windows(2).any(|it| it == [Mark::Start; 2])
    }
}

#[cfg(test)]
mod tests {
    use super::Mark::{Start, Stop, Test};
    use super::*;

    #[test]
    fn only_set_ups_and_clean_ups_are_spared() {
        for (marks, exposed) in [
            (vec![], "x"),
            (vec![Start], "-x"),
            (vec![Start, Start], "--x"),
            (vec![Start, Stop, Start, Stop], "-x-x-"),
            (vec![Start, Test, Test], "-xxx"),
            (vec![Test, Start, Stop, Test], "x-x-x"),
        ] {
            let mut set_ups = SetUps { expected: marks.clone(), ..SetUps::default() };
            let mut counts = vec![set_ups.count("Scan")];
            for mark in marks {
                set_ups.mark(mark);
                counts.push(set_ups.count("Scan"));
            }
            let expected = exposed.chars().map(|it| (it == 'x').then_some(1));
            assert_eq!(counts, Vec::from_iter(expected), "{exposed}");
        }
    }
}

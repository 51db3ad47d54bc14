//! Finds the *live* writes of an interval: those whose value an item can have at some instant of it, by the times of
//! the writes alone.

use crate::register::{Op, UNBOUNDED_US};

/// The writes of one item, indexed by time. Each has a number of the caller's choice.
pub(super) struct LiveWrites {
    /// The writes that took effect by a known time, in the order of their starts, each with the latest end so far.
    by_start: Vec<(usize, Op, i64)>,
    /// The ends of the same writes in ascending order, each with the latest start so far.
    by_end: Vec<(i64, i64)>,
    /// The unanswered writes, in the order of their starts.
    unanswered: Vec<(usize, Op)>,
}

impl LiveWrites {
    pub fn new(writes: impl Iterator<Item = (usize, Op)>) -> Self {
        let mut writes: Vec<(usize, Op)> = writes.collect();
        writes.sort_by_key(|(_, op)| op.lo_us);
        let (answered, unanswered): (Vec<_>, Vec<_>) =
            writes.into_iter().partition(|(_, op)| op.must && op.hi_us < UNBOUNDED_US);
        let mut by_end: Vec<_> = answered.iter().map(|it| (it.1.hi_us, it.1.lo_us)).collect();
        by_end.sort_unstable();
        let (mut start_us_max, mut end_us_max) = (i64::MIN, i64::MIN);
        for (_, start_us) in &mut by_end {
            start_us_max = start_us_max.max(*start_us);
            *start_us = start_us_max;
        }
        let with_latest_end = |(number, op): (usize, Op)| {
            end_us_max = end_us_max.max(op.hi_us);
            (number, op, end_us_max)
        };
        Self { by_start: answered.into_iter().map(with_latest_end).collect(), by_end, unanswered }
    }

    /// The numbers of the live writes of an operation's interval. `None` stands for the initial value.
    pub fn during(&self, op: &Op) -> impl Iterator<Item = Option<usize>> {
        let (from_us, to_us) = (op.lo_us, op.hi_us);
        let ended_count = self.by_end.partition_point(|it| it.0 < from_us);
        let last_ended = ended_count.checked_sub(1).and_then(|it| self.by_end.get(it));
        // Whatever ended before this time was overwritten before the interval began.
        let overwritten_us = last_ended.map_or(i64::MIN, |it| it.1);
        let first = self.by_start.partition_point(|it| it.2 < overwritten_us);
        let answered = self.by_start.get(first..).unwrap_or_default().iter();
        let answered = answered
            .take_while(move |it| it.1.lo_us <= to_us)
            .filter(move |it| it.1.hi_us >= overwritten_us)
            .map(|it| it.0);
        let unanswered = self.unanswered.iter();
        let unanswered = unanswered.take_while(move |it| it.1.lo_us <= to_us);
        let initial = last_ended.is_none().then_some(None);
        let writes = answered.chain(unanswered.map(|it| it.0));
        initial.into_iter().chain(writes.map(Some))
    }
}

//! The keys that were written within the recovery window, in the order of time. An incremental export finds its keys
//! here.

use std::collections::VecDeque;

use lookback_protocol::key::Key;

use super::chain::Position;

/// The position and the key of each write and deletion since `complete_from_us`.
#[derive(Debug)]
pub(super) struct WriteLog {
    writes: VecDeque<(Position, Key)>,
    complete_from_us: i64,
}

impl Default for WriteLog {
    fn default() -> Self {
        Self {
            writes: VecDeque::new(),
            // Items that a restore or an import has loaded are not written, and have the instant before this one.
            complete_from_us: i64::MIN + 1,
        }
    }
}

impl WriteLog {
    pub fn push(&mut self, at: Position, key: &Key) {
        self.writes.push_back((at, key.clone()));
    }

    /// Forgets the oldest write if it was made at or before `horizon_us`. Returns whether it was.
    pub fn forget_one(&mut self, horizon_us: i64) -> bool {
        let Some((at, _)) = self.writes.pop_front_if(|it| it.0.instant_us <= horizon_us) else {
            return false;
        };
        self.complete_from_us = at.instant_us.saturating_add(1);
        // Shrinking only below a quarter keeps the amortised cost constant.
        if self.writes.len() * 4 < self.writes.capacity() && self.writes.capacity() > 64 {
            self.writes.shrink_to(self.writes.len() * 2);
        }
        true
    }

    /// The key of each write in a period, both ends included. `None` if some may have been forgotten.
    pub fn keys_between(&self, from_us: i64, to_us: i64) -> Option<impl ExactSizeIterator<Item = &Key>> {
        let first = self.writes.partition_point(|it| it.0.instant_us < from_us);
        let end = self.writes.partition_point(|it| it.0.instant_us <= to_us);
        let writes = self.writes.range(first..end.max(first));
        (from_us >= self.complete_from_us).then(|| writes.map(|(_, key)| key))
    }

    /// Whether the log is in order, and has each of these writes that it cannot have forgotten.
    pub fn contains_all<'a>(&self, writes: impl Iterator<Item = (Position, &'a Key)>) -> bool {
        let is_logged = |(at, key): (Position, &Key)| {
            let index = self.writes.partition_point(|it| it.0 < at);
            (self.writes.get(index)).is_some_and(|it| it.0 == at && it.1 == *key)
        };
        let mut recent = writes.filter(|it| it.0.instant_us >= self.complete_from_us);
        self.writes.iter().is_sorted_by(|a, b| a.0 < b.0) && recent.all(is_logged)
    }
}

//! When the tables of a case are read.
//!
//! A state is read before it is handed to a path, and before it ends if a path can still be asked for it. That first
//! reading is its *source scan*. It is read again before anything else may change it, which shows what the path has
//! done to it.
//!
//! No reading lies between a job and a request that follows at once, since the case is about what happens beside that
//! job. The source scan is then read before the job, and what changes until the next reading may be the doing of
//! either.

use std::collections::BTreeSet;
use std::sync::Arc;

use lookback_client::Operation::DeleteTable;
use lookback_client::Request;
use lookback_findings::finding::{Blamed, StepId};

use super::source_scan::SourceScan;
use super::twin::Twin;
use super::{State, TableTracker};

#[derive(Clone, Debug)]
pub struct Reading {
    /// `None` if the table could not be read.
    pub source_scan: Option<Arc<SourceScan>>,
    /// Who got the state after this reading, and by which step: a path, or the live table for what has no path.
    pub handed_to: Option<(Blamed, StepId)>,
    /// Whether anything else has got the table before the next reading.
    pub is_shared: bool,
    /// The steps that have deleted another table before the next reading.
    pub deletions: Vec<StepId>,
    /// Whether it is the first that differs from the reading before a path. A read may go wrong by chance.
    is_unconfirmed: bool,
}

impl Reading {
    pub fn is_handed(&self) -> bool {
        self.handed_to.is_some()
    }

    /// Who alone has got the table before the next reading.
    pub fn holder(&self) -> Option<Blamed> {
        Some(self.handed_to.as_ref().filter(|_| !self.is_shared)?.0)
    }

    pub(super) fn hand_to(&mut self, holder: Blamed, step: &StepId) {
        self.deletions.extend((step.operation() == DeleteTable).then(|| step.clone()));
        self.is_shared |= self.handed_to.get_or_insert((holder, step.clone())).0 != holder;
    }

    /// The source scan, unless its Scan has failed.
    pub fn scanned(&self) -> Option<&SourceScan> {
        self.source_scan.as_deref().filter(|it| it.failure.is_none())
    }
}

/// Evidence that a tracker lacks, and that can still be had.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lack {
    Reading(State),
    Twin(Twin),
}

impl TableTracker {
    pub fn readings(&self, state: State) -> &[Reading] {
        self.span(state).map_or(&[], |it| &it.readings)
    }

    /// What a table has shown in a state; `None` if that will never be known.
    pub fn source_scan(&self, state: State) -> Result<Option<&SourceScan>, Lack> {
        match self.readings(state).first() {
            None if self.readable(state).is_some() => Err(Lack::Reading(state)),
            first => Ok(first.and_then(|it| it.source_scan.as_deref())),
        }
    }

    /// Whether a reading can still show what a path has done to a state.
    pub fn is_unsettled(&self, state: State) -> bool {
        let last = self.readings(state).last();
        last.is_some_and(|it| it.is_handed() || it.is_unconfirmed)
            && self.readable(state).is_some_and(|it| !it.is_volatile)
    }

    /// Whether the last reading says what a table holds now.
    pub fn is_read(&self, state: State) -> bool {
        let last = self.readings(state).last();
        last.is_some_and(|it| it.scanned().is_some() && !it.is_shared) && !self.is_unsettled(state)
    }

    /// The states that have to be read before a request, apart from those that it ends.
    pub fn states_to_read_before(&self, request: &Request) -> Vec<State> {
        let handed = self.handed_by(request);
        let tables = self.tables().filter(|(state, table)| match handed {
            Some((handed, path)) if handed == *state => self.holder(handed) != Some(Blamed::Path(path)),
            _ => self.is_unsettled(*state) && table.is_touched_by(request),
        });
        tables.map(|(state, _)| state).collect()
    }

    /// Who alone has got a state since its last reading.
    pub fn holder(&self, state: State) -> Option<Blamed> {
        self.readings(state).last()?.holder()
    }

    pub(super) fn note_reading(&mut self, state: State, source_scan: Option<Arc<SourceScan>>) {
        let Some(span) = self.span_mut(state) else {
            return;
        };
        // A table that is not ACTIVE yet cannot be read, and no path has taken it.
        span.readings.pop_if(|it| !it.is_handed() && it.scanned().is_none());
        let before = span.readings.last().filter(|it| it.is_handed());
        let scanned = source_scan.as_ref().filter(|it| it.failure.is_none());
        let is_unconfirmed = (before.zip(scanned)).is_some_and(|(it, now)| it.source_scan.as_ref() != Some(now));
        span.readings.push(Reading {
            source_scan,
            handed_to: None,
            is_shared: false,
            deletions: Vec::new(),
            is_unconfirmed,
        });
    }

    /// Notes who has got a table by an accepted request of this step.
    pub(super) fn note_handover(&mut self, request: &Request, step: &StepId) {
        if !self.reads_first {
            return;
        }
        let handed = self.handed_by(request);
        let tables = self.tables().filter(|(_, it)| it.is_touched_by(request));
        let states = BTreeSet::from_iter(tables.map(|it| it.0).chain(handed.map(|it| it.0)));
        for state in states {
            if let Some(last) = self.span_mut(state).and_then(|it| it.readings.last_mut()) {
                match handed.filter(|it| it.0 == state) {
                    Some((_, path)) => last.hand_to(Blamed::Path(path), step),
                    None => last.is_shared = true,
                }
            }
        }
    }
}

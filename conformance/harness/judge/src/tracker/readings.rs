//! Decides when the runner has to scan the tables of a case, and keeps the results. Each such scan is a *reading*.
//!
//! A *state* (the contents of a table between two series of writes) is read before it is backed up, restored or
//! exported. It is also read before it ends, if a later restore or export can still ask for it. The first reading of a
//! state is its *source scan*. The table is read again before anything else may change it, which shows whether the
//! backup, restore or export has damaged its own source.
//!
//! If a case sends a request right after starting a job, such as a backup, it tests what happens while that job runs.
//! The runner then puts no reading between the two, so a change in the next reading may be the fault of either.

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
    /// What is blamed if the next reading differs, and the step that has acted on the table in between. That is the
    /// recovery path of a backup, restore or export, or the suspect of an event (see `bystanders`).
    pub handed_to: Option<(Blamed, StepId)>,
    /// Whether anything besides `handed_to` has acted on the table before the next reading.
    pub is_shared: bool,
    /// The steps that have deleted another table before the next reading.
    pub deletions: Vec<StepId>,
    /// Whether this reading differs from the one before a backup, restore, export or other event. A single read may go
    /// wrong by chance, so a further reading has to confirm the difference.
    is_unconfirmed: bool,
}

impl Reading {
    pub fn is_handed(&self) -> bool {
        self.handed_to.is_some()
    }

    /// What is blamed if the next reading differs. `None` if nothing, or more than one suspect, has acted on the table.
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

/// A scan that is needed to decide the blame, and that the runner can still make before it asks again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lack {
    Reading(State),
    Twin(Twin),
}

impl TableTracker {
    pub fn readings(&self, state: State) -> &[Reading] {
        self.span(state).map_or(&[], |it| &it.readings)
    }

    /// The first scan of a state; `None` if there is none, and none can be made any more.
    pub fn source_scan(&self, state: State) -> Result<Option<&SourceScan>, Lack> {
        match self.readings(state).first() {
            None if self.readable(state).is_some() => Err(Lack::Reading(state)),
            first => Ok(first.and_then(|it| it.source_scan.as_deref())),
        }
    }

    /// Whether a further reading is needed, and possible, to see if a backup or another event has changed the table.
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
        let handed = self.source_of_recovery(request);
        let tables = self.tables().filter(|(state, table)| match handed {
            Some((handed, path)) if handed == *state => self.holder(handed) != Some(Blamed::Path(path)),
            _ => self.is_unsettled(*state) && table.is_touched_by(request),
        });
        tables.map(|(state, _)| state).collect()
    }

    /// The only suspect that has acted on a state since its last reading. See [`Reading::holder`].
    pub fn holder(&self, state: State) -> Option<Blamed> {
        self.readings(state).last()?.holder()
    }

    pub(super) fn note_reading(&mut self, state: State, source_scan: Option<Arc<SourceScan>>) {
        let Some(span) = self.span_mut(state) else {
            return;
        };
        // Replace a failed reading, such as that of a table that was not ACTIVE yet, unless a job or event followed it.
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

    /// Notes, in the last reading of each table concerned, that a request of this step may have acted on the table.
    pub(super) fn note_handover(&mut self, request: &Request, step: &StepId) {
        if !self.reads_first {
            return;
        }
        let handed = self.source_of_recovery(request);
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

//! Validates each entry against the earlier ones. No verdict may rest on an inconsistent history.

use std::collections::BTreeMap;

use super::error::Problem;
use super::ids::IdSet;
use crate::history::{Artefact, Call, ClockMove, Entry, Estimate, Fault, Return};

/// How far a timestamp may lie before that of an earlier line. Clients take a timestamp and then wait for the shared
/// recorder, and on a busy machine a thread may stall for seconds.
pub(super) const LOGGING_DELAY_US_MAX: i64 = 10_000_000;

/// The largest timestamp: more than 30,000 years, yet small enough that sums of a few do not overflow.
pub(super) const TIME_US_MAX: i64 = 1_000_000_000_000_000_000;

/// The state needed to validate the next entry.
#[derive(Debug, Default)]
pub(super) struct SequenceValidator {
    has_header: bool,
    end_line: Option<u64>,
    /// The latest time so far, and its line.
    latest: Option<(i64, u64)>,
    calls: IdSet,
    /// The ids of the backups, restores and exports so far.
    artefacts: IdSet,
    /// The calls without a return, and when they were made.
    pending_calls: BTreeMap<u64, i64>,
}

impl SequenceValidator {
    pub fn has_header(&self) -> bool {
        self.has_header
    }

    /// Checks that an entry may come next, and records it.
    pub fn validate(&mut self, line: u64, entry: &Entry) -> Result<(), Problem> {
        let entry_kind = entry.kind();
        if !self.has_header && !matches!(entry, Entry::History(_)) {
            return Err(Problem::NoHeader { found: entry_kind });
        }
        if let Some(end_line) = self.end_line {
            return Err(Problem::AfterEnd { found: entry_kind, end_line });
        }
        match entry {
            Entry::History(_) if self.has_header => Err(Problem::SecondHeader),
            Entry::History(header) if header.version == 0 => Err(Problem::Version0),
            Entry::History(_) => {
                self.has_header = true;
                Ok(())
            }
            Entry::Table(table) => self.check_time(line, table.at_us),
            Entry::Call(call) => self.check_call(line, call),
            Entry::Return(returned) => self.check_return(line, returned),
            Entry::Artefact(artefact) => self.check_artefact(artefact),
            Entry::Fault(fault) => self.check_fault(line, fault),
            Entry::Clock(clock_move) => self.check_clock_move(line, *clock_move),
            Entry::Estimate(estimate) => self.check_estimate(line, *estimate),
            Entry::End(end) => {
                self.end_line = Some(line);
                self.check_time(line, end.at_us)
            }
        }
    }

    fn check_call(&mut self, line: u64, call: &Call) -> Result<(), Problem> {
        self.check_time(line, call.at_us)?;
        if !self.calls.insert(call.id) {
            return Err(Problem::CallTwice { id: call.id });
        }
        self.pending_calls.insert(call.id, call.at_us);
        Ok(())
    }

    fn check_return(&mut self, line: u64, returned: &Return) -> Result<(), Problem> {
        let (id, at_us) = (returned.id, returned.at_us);
        self.check_time(line, at_us)?;
        let defect = match (&returned.output, &returned.error, &returned.uncertain) {
            (None, None, None) => Some("has no outcome"),
            (Some(_), _, Some(_)) => Some("has `uncertain` beside `out`"),
            (_, Some(_), Some(_)) => Some("has `uncertain` beside `error`"),
            _ => None,
        };
        if let Some(defect) = defect {
            return Err(Problem::Outcome { id, has: defect });
        }
        match self.pending_calls.remove(&id) {
            Some(called_us) if called_us > at_us => Err(Problem::ReturnBeforeCall { id, at_us, called_us }),
            Some(_) => Ok(()),
            None if self.calls.contains(id) => Err(Problem::ReturnTwice { id }),
            None => Err(Problem::NoSuchCall { found: "return", id }),
        }
    }

    /// Checks the call, time and id of a backup, restore or export.
    fn check_artefact(&mut self, artefact: &Artefact) -> Result<(), Problem> {
        self.check_call_exists("artefact", artefact.call)?;
        check_range("anchor_us", artefact.anchor_us.unwrap_or_default())?;
        if self.artefacts.insert(artefact.id) { Ok(()) } else { Err(Problem::ArtefactTwice { id: artefact.id }) }
    }

    fn check_fault(&mut self, line: u64, fault: &Fault) -> Result<(), Problem> {
        self.check_time(line, fault.at_us)?;
        self.check_call_exists("fault", fault.call)
    }

    fn check_clock_move(&mut self, line: u64, clock: ClockMove) -> Result<(), Problem> {
        self.check_time(line, clock.at_us)?;
        check_range("moved_us", clock.moved_us)?;
        if clock.moved_us < 0 {
            return Err(Problem::ClockBack { moved_us: clock.moved_us });
        }
        Ok(())
    }

    fn check_estimate(&mut self, line: u64, estimate: Estimate) -> Result<(), Problem> {
        let (min, max) = (estimate.offset_us_min, estimate.offset_us_max);
        self.check_time(line, estimate.at_us)?;
        check_range("offset_us_min", min)?;
        check_range("offset_us_max", max)?;
        if min > max {
            return Err(Problem::Estimate { min, max });
        }
        Ok(())
    }

    /// Checks that a referenced call exists.
    fn check_call_exists(&self, entry_kind: &'static str, call: Option<u64>) -> Result<(), Problem> {
        match call {
            Some(id) if !self.calls.contains(id) => Err(Problem::NoSuchCall { found: entry_kind, id }),
            _ => Ok(()),
        }
    }

    /// Checks that timestamps increase, except for lines that were written late.
    fn check_time(&mut self, line: u64, at_us: i64) -> Result<(), Problem> {
        check_range("at_us", at_us)?;
        match self.latest {
            Some((latest_us, latest_line)) if at_us < latest_us => {
                if at_us < latest_us.saturating_sub(LOGGING_DELAY_US_MAX) {
                    return Err(Problem::Backwards { at_us, latest_us, latest_line });
                }
            }
            _ => self.latest = Some((at_us, line)),
        }
        Ok(())
    }
}

fn check_range(member: &'static str, us: i64) -> Result<(), Problem> {
    if (-TIME_US_MAX..=TIME_US_MAX).contains(&us) { Ok(()) } else { Err(Problem::Range { member, us }) }
}

//! The journal entries that update the table tracker. All that the tracker learns during a run comes through them.

use std::sync::Arc;

use lookback_client::{Answer, Request};
use lookback_findings::finding::StepId;

use super::bystanders::Bystander;
use super::source_scan::SourceScan;
use super::twin::Twin;
use super::{KnownItems, State, TableTracker};

#[derive(Debug)]
pub enum TableEvidence {
    /// A write of items, and whether it was accepted in the end.
    Wrote(Arc<Request>, bool),
    /// The response to the latest write, which was this request, is not the one that the case expects.
    Misanswered(Box<Request>),
    /// A request other than a write, with its final response, and its time if [`TableTracker::needs_time_of`] asks for
    /// it.
    Answered(Box<(Request, Answer)>, Option<f64>),
    /// A wait, a deletion or a rejected request has taken place, which must not have changed these tables.
    Passed(Vec<Bystander>),
    /// A step has begun that writes no item.
    Held,
    /// The case waits until the latest restorable time has reached the current state of each table.
    LagPassed,
    /// A state has ended, at this time if recovery was on. With `true`, items may expire in the next one.
    Ended(State, Option<f64>, bool),
    /// The result of scanning a table; `None` if it could not be read.
    Read(State, Option<Arc<SourceScan>>),
    ReadTwin(Twin, Option<Arc<SourceScan>>),
    /// What an imported table has to hold before its first write.
    Imported(State, Arc<KnownItems>),
}

impl TableTracker {
    pub fn follow(&mut self, step: &StepId, evidence: &TableEvidence) {
        match evidence {
            TableEvidence::Wrote(request, is_accepted) => {
                let overlaps = step.index.is_some_and(|it| self.overlapping_steps.contains(&it));
                self.note_write(request, *is_accepted, overlaps)
            }
            TableEvidence::Misanswered(request) => self.note_misanswered(request),
            TableEvidence::Answered(call, now_s) => {
                let (request, answer) = &**call;
                if answer.is_ok() || answer.is_server_error() {
                    self.note_handover(request, step);
                }
                if answer.is_ok() && !answer.is_throttle() {
                    self.note_success(request, answer, *now_s);
                }
            }
            TableEvidence::Passed(bystanders) => self.note_bystanders(bystanders, step),
            TableEvidence::Held => self.tables.iter_mut().for_each(|it| it.is_held = true),
            TableEvidence::LagPassed => {
                for table in &mut self.tables {
                    table.recoverable_from = table.recoverable_from.map(|_| table.spans.len() - 1);
                }
            }
            TableEvidence::Ended(state, ended_s, expire) => self.end(*state, *ended_s, *expire),
            TableEvidence::Read(state, source_scan) => self.note_reading(*state, source_scan.clone()),
            TableEvidence::ReadTwin(twin, source_scan) => drop(self.twins.insert(*twin, source_scan.clone())),
            TableEvidence::Imported(state, items) => {
                if let Some(table) = self.tables.get_mut(state.table) {
                    table.revise();
                    table.writes.imported = Some(items.clone());
                }
            }
        }
    }
}

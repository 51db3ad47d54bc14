//! Counts the exports that the service accepted and whose content is not in the history.

use std::collections::BTreeSet;

use serde_json::Value;

use super::builder::{Builder, CompletedCall, Outcome};
use super::restores::string_at;

/// An export that the service accepted. Requests with the same client token return the same ARN.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ExportId {
    Arn(String),
    /// The id of a call whose response has no ARN.
    Call(u64),
}

/// How many exports were accepted, and how many of those were not read and may have no whole table to read.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ExportCounts {
    pub accepted: usize,
    pub unread: usize,
}

impl Builder {
    /// Tracks a call of ExportTableToPointInTime.
    pub(super) fn track_export(&mut self, completed: &CompletedCall<'_>) {
        let Outcome::Answered(body) = completed.outcome else {
            return;
        };
        let output: Value = completed.output(body).unwrap_or_default();
        let call = completed.call.id;
        let export = string_at(&output, "/ExportDescription/ExportArn")
            .map_or(ExportId::Call(call), |arn| ExportId::Arn(arn.to_owned()));
        self.accepted_exports.insert(call, export);
    }

    /// Counts the exports, and counts as unchecked those that hold a whole table and were not read.
    pub(super) fn count_exports(&mut self) -> ExportCounts {
        let accepted: BTreeSet<&ExportId> = self.accepted_exports.values().collect();
        let calls = self.calls_with_recorded_content.iter();
        let read: BTreeSet<&ExportId> = calls.filter_map(|call| self.accepted_exports.get(call)).collect();
        // Content that names no call may belong to any export.
        let unmatched = self
            .artefacts
            .iter()
            .filter(|artefact| artefact.call.is_none() && matches!(&*artefact.metadata.kind, "export" | "export-at"));
        let (unmatched, complete) = (unmatched.count(), self.control_calls.complete_exports());
        let is_complete = |export: &&&ExportId| matches!(export, ExportId::Arn(arn) if complete.contains(&**arn));
        let unread_complete = accepted.difference(&read).filter(is_complete).count();
        let counts = ExportCounts {
            accepted: accepted.len(),
            unread: (accepted.len() - read.len()).saturating_sub(unmatched.max(unread_complete)),
        };
        for _ in unmatched..unread_complete {
            self.skip_unchecked("a COMPLETED export of a whole table was not read; write an `artefact` line for it");
        }
        counts
    }
}

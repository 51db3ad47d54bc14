//! Names the kind of an artefact for readers.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{Artefact, Call};

/// Tells incremental exports from others. A history may hold one as the table that results from it, under the kind
/// `export-at`, which more contracts know.
#[derive(Clone, Debug, Default)]
pub struct Kinds {
    incremental_calls: BTreeSet<u64>,
}

impl Kinds {
    /// Takes the next call into account.
    pub fn add(&mut self, call: &Call) {
        if call.op != "ExportTableToPointInTime" {
            return;
        }
        let input: Value = serde_json::from_str(call.input.get()).unwrap_or_default();
        if input.get("ExportType").and_then(Value::as_str) == Some("INCREMENTAL_EXPORT") {
            self.incremental_calls.insert(call.id);
        }
    }

    /// The kind of what was requested.
    pub fn of<'a>(&self, artefact: &'a Artefact) -> &'a str {
        match artefact.call {
            Some(call) if self.incremental_calls.contains(&call) => "incremental-export",
            _ => &artefact.kind,
        }
    }
}

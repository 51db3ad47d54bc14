//! A table holds each key once, so a read or an artefact that returns one twice is wrong.
//!
//! The verdict is unknown if a write may have moved the key between two pages. An index is checked within each page
//! only, and may hold two versions of an item.

use super::availability::{call_fact, violation};
use crate::trace::{DuplicateSource, Trace};
use crate::verdict::{Role, Violation};
use crate::witness::{artefact_fact, item_name};

/// One violation for the first duplicate item; the others are counted. Restored tables are scanned too, so a copy is
/// blamed only if no ordinary read repeats an item.
pub(super) fn judge(trace: &Trace) -> Option<Violation> {
    let duplicates = trace.duplicate_items.iter();
    let (item, source) = duplicates.min_by_key(|(_, source)| !source.is_read())?;
    let name = item_name(trace, trace.items.get(*item as usize)?);
    let label = "returned an item twice";
    // The only event of the witness.
    let mut fact = match source {
        DuplicateSource::Page(call) | DuplicateSource::Pages { last: call, .. } => call_fact(Role::Read, call, label),
        DuplicateSource::Artefact(index) => {
            let artefact = trace.artefacts.get(*index)?;
            let mut fact = artefact_fact(artefact, artefact.call_us.unwrap_or_default(), None);
            fact.what = label.to_owned();
            fact.words = format!("{} {label}.", fact.lane);
            fact
        }
    };
    let summary = format!("An item came back twice. {name}: {}", fact.words);
    fact.item = Some(name);
    Some(Violation {
        also: trace.duplicate_items.len() as u64 - 1,
        ..violation(trace, "ITEM-021", summary, "each key once", vec![fact])
    })
}

//! BatchGetItem returns only the requested items, each once (ITEM-017).

use super::availability::{call_fact, violation};
use crate::trace::Trace;
use crate::verdict::{Role, Violation};

/// One violation for the first surplus item; the others are counted.
pub(super) fn judge(trace: &Trace) -> Option<Violation> {
    let (first, others) = trace.surplus_items.split_first()?;
    let (headline, label) = if first.was_requested {
        ("An item came back twice", "returned an item twice")
    } else {
        ("A returned item was not requested", "returned the item")
    };
    // The only event of the witness; `words` describes it in a sentence.
    let mut fact = call_fact(Role::Read, &first.call, label);
    let summary = format!("{headline}. {}: {}", first.name, fact.words);
    fact.item = Some(first.name.clone());
    Some(Violation {
        also: others.len() as u64,
        ..violation(trace, "ITEM-017", summary, "only the items that the request names", vec![fact])
    })
}

//! Names the attributes in which a returned item differs from what was written.

use std::collections::BTreeSet;

use lookback_protocol::value::{Item, differing_names};

use super::{VALUE_CHARS_MAX, shortened, to_json};
use crate::register::{Effect, ValueId};
use crate::trace::{ItemAction, ItemChanges, Trace, TracedItem, read_text};

/// How many attributes are shown with their values.
const ATTRIBUTES_MAX: usize = 3;

/// Describes how a value differs from the most similar write. `None` if a write matches except for attributes that
/// updates change: then the read returned the wrong version of the item, not corrupted content. Also `None` if the read
/// returned no item, or there is no written item to compare with.
pub(super) fn describe_alteration(trace: &Trace, item: &TracedItem, value: ValueId) -> Option<String> {
    let parse_value = |value| read_text(trace.values.text(value)?);
    let observed = parse_value(value)?;
    let mut changes = ItemChanges::new(trace, item);
    let (mut written, mut updated_attributes) = (BTreeSet::from([item.initial]), BTreeSet::new());
    for traced in trace.ops_of(item) {
        match traced.op.effect {
            Effect::Sees(_) => {}
            Effect::Writes(value) => written.extend([value]),
            Effect::Changes(change) => {
                if let ItemAction::Put(value) | ItemAction::Update(value) = trace.changes.get(change as usize)?.action {
                    written.insert(value);
                }
                updated_attributes.extend(changes.updated_attributes(change));
            }
        }
    }
    let comparisons = written.into_iter().filter_map(parse_value).map(|written_item| {
        let mut different: BTreeSet<String> = differing_names(&written_item, &observed).cloned().collect();
        let same = observed.keys().filter(|name| !different.contains(*name)).count();
        different.retain(|name| !updated_attributes.contains(name));
        (same, different, written_item)
    });
    // The most similar write has no differences, or else the most equal attributes, or else the fewest differences.
    let (_, different, written_item) = comparisons
        .max_by_key(|(same, different, _)| (different.is_empty(), *same, usize::MAX - different.len()))
        .filter(|(_, different, _)| !different.is_empty())?;
    let listed = different.iter().take(ATTRIBUTES_MAX);
    let mut parts: Vec<String> =
        listed.map(|name| describe_attribute_difference(name, &observed, &written_item)).collect();
    if different.len() > ATTRIBUTES_MAX {
        parts.push(format!("{} more differ", different.len() - ATTRIBUTES_MAX));
    }
    Some(format!("Compared with the most similar write, {}.", parts.join("; ")))
}

fn describe_attribute_difference(name: &str, observed: &Item, written: &Item) -> String {
    let attribute_json = |item: &Item| {
        let single_attribute = to_json(&[(String::new(), item.get(name)?.clone())].into_iter().collect());
        Some(single_attribute.strip_prefix("{\"\":")?.strip_suffix('}')?.to_owned())
    };
    let description = match (attribute_json(observed), attribute_json(written)) {
        (None, _) => "is missing".to_owned(),
        (_, None) => "is extra".to_owned(),
        (Some(observed), Some(written)) => {
            // Long values are shown from shortly before their first difference.
            let common_prefix_length = observed.chars().zip(written.chars()).take_while(|(a, b)| a == b).count();
            let skipped = common_prefix_length.saturating_sub(VALUE_CHARS_MAX / 2);
            let ellipsis = if skipped > 0 { "..." } else { "" };
            let excerpt = |text: &str| shortened(&text.chars().skip(skipped).collect::<String>());
            format!("is {ellipsis}{} instead of {ellipsis}{}", excerpt(&observed), excerpt(&written))
        }
    };
    format!("attribute {:?} {description}", shortened(name))
}

//! A Query or a Scan of an index, with drawn options. A plain Scan of it shows neither its order, nor its pages, nor its filters.

use lookback_cases::json::Json;
use lookback_cases::program::build::PAGES_OF_ITEMS;
use lookback_protocol::value::AttributeValue;
use lookback_traffic::rng::SeededRng;
use serde_json::{Value, json};

use crate::definition::{Attribute, Definition, Index};
use crate::history::{Contents, canonical};
use crate::selection::{Selection, resolved};
use crate::step::{merged, pages};
use crate::{Item, Machine};

/// The most items that a Query is expected to return. Patterns are slower to match than lists of items.
pub(super) const QUERIED_MAX: usize = 60;

/// What sorts like the value of a key (ITEM-020). `None` if that depends on a response.
fn rank(value: &Value) -> Option<impl Ord + use<>> {
    match resolved(value)? {
        AttributeValue::N(number) => Some((Some(number), Vec::new())),
        AttributeValue::S(text) => Some((None, text.into_bytes())),
        AttributeValue::B(bytes) => Some((None, bytes)),
        _ => None,
    }
}

/// Sorts the items of a partition, and says whether that is their only order.
fn sort(items: &mut [&Item], range: Option<&Attribute>) -> bool {
    let rank_of = |item: &Item| rank(item.get(range?.0)?);
    items.sort_by_cached_key(|it| rank_of(it));
    let ranks = Option::<Vec<_>>::from_iter(items.iter().map(|it| rank_of(it)));
    ranks.is_some_and(|it| it.is_sorted_by(|one, other| one < other))
}

/// The longest of a few partitions whose order is certain, or else any, with whether its order is.
fn any_partition<'i>(
    rng: &mut SeededRng,
    index: &Index,
    items: &[&'i Item],
) -> Option<(bool, Vec<&'i Item>)> {
    let hash = |item: &Item| item.get(index.keys.first()?.0).map(canonical);
    let partitions = rng.sample(items.to_vec(), 8).into_iter().map(|member| {
        let mut partition =
            Vec::from_iter(items.iter().copied().filter(|it| hash(it) == hash(member)));
        (sort(&mut partition, index.keys.get(1)), partition)
    });
    partitions.max_by_key(|(is_ordered, it)| (*is_ordered && it.len() > 1, it.len()))
}

/// Adds a condition on the sort key, whose bound is that of one of the sorted `items`, and keeps those that meet it.
fn narrow(
    rng: &mut SeededRng,
    selection: &mut Selection,
    range: Attribute,
    items: &mut Vec<&Item>,
) -> Option<()> {
    let (at, count) = (rng.below(items.len() as u64) as usize, items.len());
    let bound = items.get(at)?.get(range.0)?.clone();
    let (comparator, kept) = rng.choose(&[
        ("<", 0..at),
        ("<=", 0..at + 1),
        (">=", at..count),
        (">", at + 1..count),
    ])?;
    *items = items.get(kept)?.to_vec();
    selection.input.set(
        "KeyConditionExpression",
        format!("#k = :k AND #r {comparator} :r"),
    );
    selection.define("#r".to_owned(), json!(range.0));
    selection.define(":r".to_owned(), bound);
    Some(())
}

impl Machine {
    /// It follows the Scan of the index. A defect of reads would show on any table, so no path is blamed for it.
    pub(super) fn query_index(
        &mut self,
        table: &str,
        definition: &Definition,
        index: &Index,
        entries: &Contents,
    ) -> Option<()> {
        let rng = &mut SeededRng::new(self.seed, self.next_number() as u64);
        let mut items = Vec::from_iter(entries.certain_items());
        (1..=QUERIED_MAX).contains(&items.len()).then_some(())?;
        // A copy may have lost the order of its index, which a whole partition shows best.
        let is_copy = self.origin.path.is_some();
        let varies = |rng: &mut SeededRng, one_in| !is_copy && rng.below(one_in) == 0;
        // An expression may name any attribute.
        let expressions = [4, 5].map(|it| index.included.is_none() && varies(rng, it));
        let mut keys = [&definition.keys[..], &index.keys].concat();
        keys.sort();
        keys.dedup();
        let mut selection = Selection::any(rng, expressions, &keys);
        let (is_query, mut is_ordered, mut is_forward) = (!varies(rng, 5), false, None);
        if is_query {
            (is_ordered, items) = any_partition(rng, index, &items)?;
            let hash = index.keys.first()?.0;
            selection = selection.in_partition(hash, items.first()?.get(hash)?);
            if is_ordered && varies(rng, 4) {
                narrow(rng, &mut selection, *index.keys.get(1)?, &mut items)?;
            }
            is_forward = rng.pick(None, &[Some(true), Some(false)]);
        }
        if is_forward == Some(false) {
            items.reverse();
        }
        let select = match (expressions, index.included) {
            ([_, true], _) => "SPECIFIC_ATTRIBUTES",
            (_, None) if rng.below(2) == 0 => "ALL_ATTRIBUTES",
            _ => "ALL_PROJECTED_ATTRIBUTES",
        };
        let input = json!({
            "TableName": table,
            "IndexName": index.name,
            "ScanIndexForward": is_forward,
            "Limit": varies(rng, 2).then(|| items.len() as u64 / rng.between(2, 4) + 1),
            "Select": rng.pick(None, &[None, Some(select)]),
            "ConsistentRead": rng.pick(None, &[None, Some(index.is_local)]),
            "ReturnConsumedCapacity": rng.choose(&["NONE", "TOTAL", "INDEXES"]).filter(|_| rng.below(3) == 0),
        });
        let found = items.iter().filter_map(|it| selection.view(it));
        let expected = match Value::from_iter(found.map(|it| json!({ "$item": it }))) {
            list if is_ordered => list,
            list => json!({ "$unordered": list }),
        };
        let (operation, clause) = if is_query {
            ("Query", "ITEM-020")
        } else {
            ("Scan", "ITEM-021")
        };
        let origin = self.origin.clone();
        self.about("index", clause);
        self.origin.first_read = self.program.steps.len().checked_sub(1);
        self.push(pages(
            operation,
            merged(input, selection.input),
            PAGES_OF_ITEMS,
            Some(expected),
        ));
        self.origin = origin;
        Some(())
    }
}

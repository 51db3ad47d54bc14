//! Says in a few words what the wrong items of a backup or an export have in common.
//!
//! Many cases fill their table with the same fixed *history*: several rounds of writes. So it is known which request
//! has written each item, and a report can say "deleted items return" or "later writes are in it".

use std::collections::BTreeSet;

use lookback_case_format::case::generated::history::rounds::{
    self, HistoryKey, HistoryWrite, LARGE_COUNT, LAST_ROUND, is_large, items_after, key_of, typed_values,
};
use lookback_findings::equality::are_equal;
use lookback_findings::finding::Mismatch;
use serde_json::Value;

use crate::judge::wrong::Wrong;

/// The common cause of the `wrongs` of a step. `None` if the `expected` items do not come from the fixed history, or if
/// there is no single cause.
pub(crate) fn common_cause(expected: &[Value], wrongs: &[&Wrong]) -> Option<String> {
    // Return early for any other case, without building the history.
    expected.first().and_then(key_of)?;
    let round = round_that_leaves(expected)?;
    let keys: Vec<HistoryKey> = wrongs.iter().map(|it| key_of(&it.key)).collect::<Option<_>>()?;
    let are_all = |mismatch| wrongs.iter().all(|it| it.mismatch == mismatch);
    if are_all(Mismatch::Missing) && wrongs.len() == expected.len() {
        return Some("it is empty".to_owned());
    }
    if are_all(Mismatch::Repeated) {
        return Some("it has items twice".to_owned());
    }
    let fate = if are_all(Mismatch::Missing) { "lost" } else { "wrong" };
    if let Some(values) = kinds_of_value(&keys) {
        return Some(format!("{values} are {fate}"));
    }
    // A copy that ends after one page has some of the large items.
    let large_count = keys.iter().filter(|it| is_large(it)).count();
    let is_cut = are_all(Mismatch::Missing) && (1..LARGE_COUNT).contains(&large_count);
    if is_cut || large_count == keys.len() {
        return Some(format!("large items are {fate}"));
    }
    let last_writes: Vec<&HistoryWrite> = keys.iter().filter_map(|it| last_write(it, round)).collect();
    let are_all_written = last_writes.len() == keys.len();
    if are_all_written && last_writes.iter().all(|it| it.error.is_some()) {
        return Some("rejected writes are in it".to_owned());
    }
    let mut pairs = keys.iter().zip(wrongs);
    let is_late = pairs.clone().all(|(key, wrong)| is_as_after(round + 1..=LAST_ROUND, key, wrong));
    if is_late && !are_all(Mismatch::Missing) {
        return Some("later writes are in it".to_owned());
    }
    if !are_all_written {
        return None;
    }
    if are_all(Mismatch::Extra) {
        return Some("deleted items return".to_owned());
    }
    let operations = BTreeSet::from_iter(last_writes.iter().map(|it| it.operation));
    if let [operation] = Vec::from_iter(operations)[..] {
        // Batches wrote the group `many`, but the number of its items is a likelier cause than the operation.
        let are_of_many = keys.iter().all(|(group, _)| group == "many");
        return (!are_of_many).then(|| format!("what {operation} wrote is {fate}"));
    }
    let is_early = pairs.all(|(key, wrong)| wrong.mismatch == Mismatch::Missing || is_as_after(0..round, key, wrong));
    is_early.then(|| "earlier writes are missing".to_owned())
}

/// The round after which the table has these items. Large items are not compared.
fn round_that_leaves(expected: &[Value]) -> Option<usize> {
    let is_small = |item: &&Value| !key_of(item).is_some_and(|key| is_large(&key));
    (0..=LAST_ROUND).find(|round| {
        let items = items_after(*round).into_iter().flatten();
        let small = items.filter(|(key, _)| !is_large(key));
        small.map(|(_, item)| item).eq(expected.iter().filter(is_small))
    })
}

/// Whether a wrong item is what its key has held after one of these rounds.
fn is_as_after(rounds: impl Iterator<Item = usize>, key: &HistoryKey, wrong: &Wrong) -> bool {
    let mut states = rounds.filter_map(items_after);
    states.any(|items| are_equal(items.get(key), wrong.found.items().first()))
}

/// The one or two types of value that all these items hold. Lists and maps have the other types inside them.
fn kinds_of_value(keys: &[HistoryKey]) -> Option<String> {
    let all = typed_values().map(|(name, _)| name);
    let is_typed = |(group, _): &HistoryKey| group == "all types" || all.contains(&group.as_str());
    if !keys.iter().all(is_typed) {
        return None;
    }
    let mut kinds = Vec::from_iter(all.into_iter().filter(|name| keys.iter().any(|(group, _)| group == *name)));
    let is_document = |name: &&str| ["lists", "maps"].contains(name);
    if !kinds.iter().all(is_document) {
        kinds.retain(|it| !is_document(it));
    }
    Some(match kinds.len() {
        1 | 2 => kinds.join(" and "),
        _ => "values of several types".to_owned(),
    })
}

/// The last request that has named an item, up to the end of a round.
fn last_write(key: &HistoryKey, round: usize) -> Option<&'static HistoryWrite> {
    let writes = rounds::all().get(..=round)?.iter().flatten();
    writes.rev().find(|it| it.keys.contains(key))
}

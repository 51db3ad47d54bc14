//! Merges the responses to a BatchWriteItem or BatchGetItem that needed several calls. A service may leave part of a
//! batch unprocessed (clauses ITEM-016 and ITEM-017). So `Side`, which sends the calls to one of the two compared
//! services, resends that part, and only the merged response is compared.

use serde_json::{Map, Value};

/// The RequestItems to resend, if `response` has processed some of `requested` but not all. DynamoDB never succeeds
/// without processing anything, so such a response also gives `None`, and is compared as it is.
pub fn remainder<'r>(requested: &Value, response: &'r Value) -> Option<&'r Value> {
    let unprocessed = response.get("UnprocessedItems").or(response.get("UnprocessedKeys"))?;
    let count = request_count(unprocessed);
    let is_complete = count == 0;
    let has_made_progress = count < request_count(requested);
    if is_complete || !has_made_progress {
        return None;
    }
    Some(unprocessed)
}

/// The number of requests for all tables of a batch. A table has a list of writes, or an object with a list of `Keys`.
fn request_count(tables: &Value) -> usize {
    let entries = tables.as_object().into_iter().flat_map(Map::values);
    let lists = entries.filter_map(|entry| entry.get("Keys").unwrap_or(entry).as_array());
    lists.map(Vec::len).sum()
}

/// Adds the items, the capacity and the metrics of an `earlier` response to the `later` one. The unprocessed requests
/// of `earlier` are not added, because they have been resent.
pub fn join(later: &mut Value, earlier: &Value) {
    let Some(later) = later.as_object_mut() else {
        return;
    };
    for (name, lists) in [
        ("Responses", ListMerge::Concatenate),
        ("ConsumedCapacity", ListMerge::SumByTable),
        ("ItemCollectionMetrics", ListMerge::KeepLaterOfCollection),
    ] {
        if let Some(part) = earlier.get(name) {
            add(later.entry(name).or_insert(Value::Null), part, lists);
        }
    }
}

/// How the lists within one member of two responses are merged.
#[derive(Clone, Copy)]
enum ListMerge {
    Concatenate,
    /// Elements with the same `TableName` are added up.
    SumByTable,
    /// Of two elements with the same `ItemCollectionKey`, the later stays, because a collection's size is an estimate
    /// and not a sum.
    KeepLaterOfCollection,
}

/// Merges `part` into `sum` recursively. Numbers are added, and where both have a string, that of `sum` stays.
fn add(sum: &mut Value, part: &Value, lists: ListMerge) {
    match (sum, part) {
        (sum @ Value::Null, _) => sum.clone_from(part),
        (sum @ Value::Number(_), Value::Number(part)) => {
            *sum = (sum.as_f64().unwrap_or_default() + part.as_f64().unwrap_or_default()).into();
        }
        (Value::Object(sum), Value::Object(part)) => {
            for (name, part) in part {
                add(sum.entry(name).or_insert(Value::Null), part, lists);
            }
        }
        (Value::Array(sum), Value::Array(part)) => {
            for element in part {
                add_element(sum, element, lists);
            }
        }
        _ => {}
    }
}

fn add_element(list: &mut Vec<Value>, element: &Value, lists: ListMerge) {
    let has_same = |member: &str, other: &Value| other.get(member) == element.get(member);
    match lists {
        ListMerge::Concatenate => list.push(element.clone()),
        ListMerge::SumByTable => match list.iter_mut().find(|it| has_same("TableName", it)) {
            Some(of_same_table) => add(of_same_table, element, lists),
            None => list.push(element.clone()),
        },
        ListMerge::KeepLaterOfCollection => {
            if !list.iter().any(|it| has_same("ItemCollectionKey", it)) {
                list.push(element.clone());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_response_that_makes_progress_is_continued() {
        let requested = json!({"t": {"Keys": [1, 2]}});
        for (keys, is_continued) in [(json!([]), false), (json!([2]), true), (json!([1, 2]), false)] {
            let response = json!({"UnprocessedKeys": {"t": {"Keys": keys}}});
            assert_eq!(remainder(&requested, &response).is_some(), is_continued);
        }
    }
}

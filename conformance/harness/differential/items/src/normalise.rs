//! Normalises responses by removing what may legally differ between two services: identifiers, times, transient
//! statuses and unspecified orders.
//!
//! Also removed are the item counts and sizes in a table description, the result of ListTables, and the capacity that a
//! Scan consumes. For example, `{"TableId": "4f1c", "ItemCount": 3, "TableName": "t"}` in a description becomes
//! `{"TableId": "~", "TableName": "t"}`.

use lookback_client::Operation;
use lookback_findings::json::Json;
use lookback_protocol::number::Number;
use lookback_traffic::program::{Body, Program, ProgramStep};
use serde_json::{Value, json};

use crate::side::operation_of;

/// The name of a member that this module adds to the response to a Query of an index. It lists the items' sort keys in
/// the order in which they were returned. That order has to be compared, and would be lost when the items are sorted.
pub const INDEX_ORDER: &str = "(order of the index)";

/// The identifiers and transient statuses in a table description, which may differ between any two services.
const MASKED_MEMBERS: [&str; 5] = ["TableId", "LatestStreamLabel", "LatestStreamArn", "TableStatus", "IndexStatus"];
/// The statistics in a table description, which lag behind the table's content (TABLE-019).
const STATISTICS: [&str; 4] = ["ItemCount", "TableSizeBytes", "IndexSizeBytes", "Backfilling"];
/// DynamoDB sends this member of a table description without documenting it (AWS record 21.6 in `corpus/records`), so a
/// service may have it or not.
const UNDOCUMENTED_MEMBER: &str = "TableThroughputModeSummary";

/// How the numbers in items are treated.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Numbers {
    /// They are rewritten, so that `1.0` equals `1`.
    Canonical,
    AsWritten,
}

/// Normalises a response body for comparison; masked values become "~".
pub(super) fn normalised(program: &Program, step: &ProgramStep, mut json: Value, numbers: Numbers) -> Value {
    // Numbers come first, because lists are sorted by their text.
    if numbers == Numbers::Canonical {
        normalise_numbers(&mut json);
    }
    match operation_of(step) {
        // These responses need only what follows the `match`: their sets and their consumed capacity are sorted.
        Operation::PutItem
        | Operation::GetItem
        | Operation::UpdateItem
        | Operation::DeleteItem
        | Operation::TransactGetItems => {}
        Operation::Query => normalise_query(program, step, &mut json),
        Operation::Scan => normalise_scan(step, &mut json),
        Operation::BatchGetItem | Operation::BatchWriteItem | Operation::TransactWriteItems => {
            sort_lists(&mut json, &["Responses", "ItemCollectionMetrics"]);
        }
        // The listing includes the tables of other programs that run at the same time.
        Operation::ListTables => return json!({ "TableNames": "~" }),
        Operation::ListTagsOfResource => sort(json.get_mut("Tags")),
        // The other operations of item programs, such as CreateTable and DescribeTimeToLive, describe a table or one of
        // its settings.
        _ => mask_table_description(&mut json),
    }
    if let Some(Value::Array(consumed)) = json.get_mut("ConsumedCapacity") {
        consumed.sort_by_key(Value::to_string);
    }
    sort_sets(&mut json);
    json
}

/// Sorts the items of a Scan, which has no guaranteed order, and removes the members of its response that may legally
/// differ.
fn normalise_scan(step: &ProgramStep, json: &mut Value) {
    let Body::Json(request) = &step.body else {
        return;
    };
    sort(json.get_mut("Items"));
    // What a Scan costs depends on the number of partitions (AWS record 17.8 in `corpus/records`).
    json.unset("ConsumedCapacity");
    remove_traces_of_paging(request, json);
}

/// The same for a Query of an index, which has no guaranteed order among equal keys. A Query of the table itself has
/// one, and stays as it is.
fn normalise_query(program: &Program, step: &ProgramStep, json: &mut Value) {
    let Body::Json(request) = &step.body else {
        return;
    };
    let Some(index) = request.text("IndexName") else {
        return;
    };
    if let Some(sort_key) = index_sort_key(program, request, index)
        && let Some(items) = json.get("Items").and_then(Value::as_array)
    {
        // The order of the sort keys is guaranteed, so save it in a synthetic field before the items are sorted.
        let sort_key_values: Vec<Value> =
            items.iter().map(|item| item.get(&sort_key).cloned().unwrap_or_default()).collect();
        json.set(INDEX_ORDER, sort_key_values);
    }
    sort(json.get_mut("Items"));
    remove_traces_of_paging(request, json);
}

/// If `request` reads in parts, removes the consumed capacity and the last key. They depend on where a page ends, and
/// that depends on the unspecified order.
fn remove_traces_of_paging(request: &Value, json: &mut Value) {
    let reads_in_parts = request.get("Limit").is_some() || request.get("TotalSegments").is_some();
    if reads_in_parts {
        json.unset("ConsumedCapacity");
        json.unset("LastEvaluatedKey");
    }
}

/// The name of the sort key of an index of the table that `request` reads.
pub fn index_sort_key(program: &Program, request: &Value, index: &str) -> Option<String> {
    let name = request.get("TableName")?;
    let table = program.tables.iter().find(|table| table.get("TableName") == Some(name))?;
    let mut indexes = table.list("LocalSecondaryIndexes").iter().chain(table.list("GlobalSecondaryIndexes"));
    let definition = indexes.find(|it| it.is("IndexName", index))?;
    // The sort key is the second element of a key schema.
    definition.text("/KeySchema/1/AttributeName").map(str::to_owned)
}

/// Sorts the members with these names. Each is a list, or has one list for each table.
fn sort_lists(json: &mut Value, names: &[&str]) {
    for name in names {
        match json.get_mut(*name) {
            Some(Value::Object(tables)) => {
                for list in tables.values_mut() {
                    sort(Some(list));
                }
            }
            other => sort(other),
        }
    }
}

/// Sorts a list of items or tags, if it is one. The sets in its elements are sorted first, because they affect the
/// order.
fn sort(list: Option<&mut Value>) {
    if let Some(Value::Array(list)) = list {
        list.iter_mut().for_each(sort_sets);
        list.sort_by_key(Value::to_string);
    }
}

/// Rewrites numbers in their canonical form.
fn normalise_numbers(value: &mut Value) {
    let normalise = |value: &mut Value| {
        if let Some(number) = value.as_str().and_then(|text| Number::parse(text).ok()) {
            *value = number.to_string().into();
        }
    };
    match value {
        Value::Array(elements) => elements.iter_mut().for_each(normalise_numbers),
        Value::Object(members) => {
            for (name, inner) in members.iter_mut() {
                match inner {
                    Value::String(_) if name == "N" => normalise(inner),
                    Value::Array(list) if name == "NS" => list.iter_mut().for_each(normalise),
                    _ => normalise_numbers(inner),
                }
            }
        }
        _ => {}
    }
}

/// Sorts the elements of every set.
fn sort_sets(value: &mut Value) {
    match value {
        Value::Array(elements) => elements.iter_mut().for_each(sort_sets),
        Value::Object(members) => {
            for (name, inner) in members.iter_mut() {
                match inner {
                    Value::Array(list)
                        if matches!(name.as_str(), "SS" | "NS" | "BS") && list.iter().all(Value::is_string) =>
                    {
                        list.sort_by_key(Value::to_string);
                    }
                    _ => sort_sets(inner),
                }
            }
        }
        _ => {}
    }
}

/// Masks identifiers, times and statuses in a table description, and removes its statistics. Also sorts every list in
/// it, such as that of the indexes.
fn mask_table_description(value: &mut Value) {
    match value {
        Value::Array(elements) => {
            elements.iter_mut().for_each(mask_table_description);
            elements.sort_by_key(Value::to_string);
        }
        Value::Object(members) => {
            members.retain(|name, _| !STATISTICS.contains(&name.as_str()) && name != UNDOCUMENTED_MEMBER);
            for (name, inner) in members.iter_mut() {
                mask_member(name, inner);
            }
        }
        _ => {}
    }
}

fn mask_member(name: &str, value: &mut Value) {
    if name.ends_with("DateTime") || MASKED_MEMBERS.contains(&name) {
        *value = "~".into();
        return;
    }
    match value.as_str() {
        Some(text) if text.starts_with("arn:") => *value = "arn".into(),
        // One service may still be making a change that the other has finished.
        Some("ENABLING") => *value = "ENABLED".into(),
        Some("DISABLING") => *value = "DISABLED".into(),
        _ => mask_table_description(value),
    }
}

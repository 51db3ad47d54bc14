//! Mutants for reads of tables and indexes. Clauses: ITEM-011, -013, -017, -020 to -024, -040 to -043, TABLE-030.

use super::content::key_of;
use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    let empty_page = json!({ "Items": [], "Count": 0, "ScannedCount": 0 });
    vec![
        mutant("placeholder-of-a-reserved-word-rejected", "ITEM-046")
            .does("A filter may not name `status`, even by a placeholder.")
            .with_members("FilterExpression")
            .when(|_, call| call.body["ExpressionAttributeNames"].to_string().contains(r#":"status""#))
            .rejects("ValidationException"),
        mutant("line-break-in-a-projection-rejected", "ITEM-048")
            .does("A line break is no white space in a projection.")
            .when(|_, call| call.text("ProjectionExpression").contains('\n'))
            .rejects("ValidationException"),
        mutant("get-item-returns-empty-item-if-absent", "ITEM-011")
            .does("GetItem on an absent key answers an empty Item.")
            .on("GetItem")
            .sets_if_missing("/Item", json!({})),
        mutant("strong-reads-of-global-indexes", "ITEM-013")
            .does("ConsistentRead is accepted on a global index.")
            .with_members("IndexName")
            .ignores("ConsistentRead"),
        mutant("batch-get-limited-to-25-keys", "ITEM-017")
            .does("BatchGetItem accepts at most 25 keys.")
            .on("BatchGetItem")
            .when(|_, call| {
                let tables = call.body.list("/RequestItems");
                let keys = tables.iter().flat_map(|table| table.list("/Keys"));
                keys.count() > 25
            })
            .rejects("ValidationException"),
        mutant("scan-index-forward-is-ignored", "ITEM-020")
            .does("Query ignores ScanIndexForward.")
            .on("Query")
            .ignores("ScanIndexForward"),
        mutant("sort-conditions-are-ignored", "ITEM-020")
            .does("Query returns the whole partition.")
            .on("Query")
            .handles(|model, call| match model.forward(&call.edited(keep_partition_condition)) {
                reply if reply.is_ok() => reply,
                _ => model.forward(&call),
            }),
        mutant("scan-ignores-page-size-limit", "ITEM-021")
            .does("Scan returns the whole table in one page, ignoring the 1 MB limit.")
            .on("Scan")
            .without_members("Limit")
            .edits_response(|model, call, body| {
                let mut items = body.list("/Items");
                while let Some(last) = body.get("LastEvaluatedKey").cloned() {
                    *body = model.forward(&call.with("ExclusiveStartKey", last)).body;
                    items.extend(body.list("/Items"));
                    body.put("/Count", items.len());
                    body.put("/ScannedCount", items.len());
                    body.put("/Items", items.clone());
                }
            }),
        mutant("segments-are-ignored", "ITEM-021")
            .does("Each segment of a parallel Scan is the whole table.")
            .on("Scan")
            .when(|_, call| {
                let body = &call.body;
                body["Segment"].as_u64() < body["TotalSegments"].as_u64()
            })
            .ignores("Segment TotalSegments"),
        mutant("scan-segments-assigned-round-robin", "ITEM-021")
            .does("A parallel Scan assigns items to segments in turn, not by partition key.")
            .with_members("Segment TotalSegments")
            .handles(|model, call| {
                let segment = call.body["Segment"].as_u64();
                let total = call.body["TotalSegments"].as_u64();
                let mut reply = model.forward(&call.without("Segment TotalSegments"));
                let mut index = 0..;
                reply.body.retain("/Items", |_| index.next().map(|index| index % total.unwrap_or(1).max(1)) == segment);
                update_count(&mut reply.body);
                reply
            }),
        mutant("limit-after-filter", "ITEM-022")
            .does("Limit is applied after the filter instead of before it.")
            .on("Query Scan")
            .with_members("FilterExpression")
            .handles(|model, call| {
                let limit = call.body["Limit"].as_u64();
                let limit = limit.map_or(usize::MAX, |limit| limit as usize);
                let mut reply = model.forward(&call.without("Limit"));
                let mut found = reply.body.list("/Items");
                if found.len() > limit {
                    found.truncate(limit);
                    let last = json!({ "pk": found[limit - 1]["pk"] });
                    reply.body.put("/LastEvaluatedKey", last);
                }
                reply.body.put("/Items", found);
                update_count(&mut reply.body);
                reply
            }),
        mutant("last-page-has-last-evaluated-key", "ITEM-022")
            .does("The last page of a Scan has a LastEvaluatedKey.")
            .on("Scan Query")
            .edits_response(|model, call, body| {
                if let Some(last) = body.list("/Items").pop() {
                    let schema = model.describe_table(call.table_name()).list("/KeySchema");
                    body.put_if_missing("/LastEvaluatedKey", key_of(&last, &schema));
                }
            }),
        mutant("reads-lag-a-write-behind", "ITEM-024")
            .does("Strongly consistent reads miss the last write.")
            .handles(|model, call| delay_writes(model, &call)),
        mutant("multi-attribute-index-keys-rejected", "TABLE-030")
            .does("A global index with more than two key attributes is rejected.")
            .on("CreateTable")
            .when(|_, call| {
                let mut indexes = call.body.list("/GlobalSecondaryIndexes").into_iter();
                indexes.any(|index| index.list("/KeySchema").len() > 2)
            })
            .rejects("ValidationException"),
        mutant("incomplete-key-condition-accepted", "ITEM-040")
            .does("A query of an index with several key attributes may leave some of them out.")
            .on("Query Scan")
            .on_error("must have equality conditions")
            .returns(empty_page.clone()),
        mutant("index-sorted-by-first-sort-attribute-only", "ITEM-041")
            .does("Entries with the same first RANGE attribute are ordered by the table's key.")
            .on("Query")
            .with_members("IndexName")
            .edits_response(|_, _, body| {
                let mut items = body.list("/Items");
                items.sort_by_key(|item| [item.text("/r1/S"), item.text("/pk/S")].map(str::to_owned));
                body.put("/Items", items);
            }),
        mutant("index-scans-filter-by-the-whole-item", "ITEM-042")
            .does("A filter of an index Scan sees attributes that the index does not hold.")
            .on("Scan")
            .with_members("FilterExpression")
            .ignores("IndexName"),
        mutant("invalid-operand-type-accepted", "ITEM-043")
            .does("A comparison with an invalid operand type is accepted.")
            .on("Query Scan")
            .on_error("Incorrect operand type")
            .returns(empty_page),
    ]
}

/// Reduces a key condition to its partition key, and drops the placeholders that become unused.
fn keep_partition_condition(body: &mut Value) {
    let condition = body.text("/KeyConditionExpression").to_owned();
    let Some((partition, _)) = condition.split_once(" AND ") else {
        return;
    };
    for member in ["ExpressionAttributeValues", "ExpressionAttributeNames"] {
        if let Some(Value::Object(names)) = body.get_mut(member) {
            names.retain(|name, _| split_list(partition).any(|used| used == name));
            if names.is_empty() {
                body.remove_at(&format!("/{member}"));
            }
        }
    }
    body.put("/KeyConditionExpression", partition);
}

/// Sets the `Count` of a Scan or Query response to the number of its items.
fn update_count(page: &mut Value) {
    page.put("/Count", page.list("/Items").len());
}

/// Acknowledges a single-item write at once, but applies it only at the next call other than GetItem, Query or Scan.
/// Writes with a `ConditionExpression` or `ReturnValues` are not delayed.
fn delay_writes(model: &mut Model, call: &Call) -> Reply {
    let needs_no_result = !call.has("ConditionExpression") && !call.has("ReturnValues");
    let is_deferred = call.is(ITEM_WRITES) && needs_no_result;
    if !call.is("GetItem Query Scan")
        && let Some(deferred_write) = model.memory.remove("waiting")
    {
        model.call(deferred_write.text("/0"), deferred_write[1].clone());
    }
    if is_deferred {
        model.remember("waiting", json!([call.operation(), call.body]));
        return Reply::ok(json!({}));
    }
    model.forward(call)
}

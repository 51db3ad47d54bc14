//! Mutants for item writes and batches (ITEM-012, -014 to -017, -025) and for their table name checks (VALIDATION-003).

use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("absent-items-cannot-be-deleted", "ITEM-012")
            .does("DeleteItem on an absent key is rejected.")
            .on("DeleteItem")
            .when(item_is_absent)
            .rejects("ResourceNotFoundException"),
        mutant("write-applied-despite-failed-condition", "ITEM-014")
            .does("A write whose condition fails is rejected but applied.")
            .on(ITEM_WRITES)
            .on_error("ConditionalCheckFailedException")
            .handles(|model, call| {
                let reply = model.forward(&call);
                // Placeholders that only the condition used are now rejected as unused; retry without them.
                let unconditional = call.without("ConditionExpression");
                if !model.forward(&unconditional).is_ok() {
                    model.forward(&unconditional.without("ExpressionAttributeNames ExpressionAttributeValues"));
                }
                reply
            }),
        mutant("conditions-are-ignored", "ITEM-014")
            .does("A write whose condition fails succeeds.")
            .on(ITEM_WRITES)
            .on_error("ConditionalCheckFailedException")
            .returns(json!({})),
        mutant("string-size-counted-in-bytes", "ITEM-014")
            .does("size() counts a string's bytes, not its UTF-16 units.")
            .on(ITEM_WRITES)
            .when(|_, call| call.text("ConditionExpression").contains("size("))
            .when(|model, call| !json!(model.items(call.table_name())).to_string().is_ascii())
            .rejects("ConditionalCheckFailedException"),
        mutant("nested-remove-on-absent-item-rejected", "ITEM-015")
            .does("REMOVE of a nested path is rejected if the item does not exist.")
            .when(|model, call| {
                let update = call.text("UpdateExpression");
                update.starts_with("REMOVE ") && update.contains('.') && model.items(call.table_name()).is_empty()
            })
            .rejects("ValidationException"),
        mutant("update-of-absent-item-rejected", "ITEM-015")
            .does("UpdateItem on an absent key is rejected.")
            .on("UpdateItem")
            .when(item_is_absent)
            .rejects("ConditionalCheckFailedException"),
        mutant("add-acts-as-set", "ITEM-015").does("ADD overwrites the attribute, like SET.").edits_request(|body| {
            if let Some(rest) = body.text("/UpdateExpression").strip_prefix("ADD ") {
                let sets = rest.split(", ").map(|part| part.replacen(' ', " = ", 1));
                let sets: Vec<String> = sets.collect();
                body["UpdateExpression"] = json!(format!("SET {}", sets.join(", ")));
            }
        }),
        mutant("two-members-of-one-map-overlap", "ITEM-047")
            .does("SET of two members of one map is rejected if a placeholder names the map.")
            .when(|_, call| call.text("UpdateExpression").matches("#doc.").count() == 2)
            .rejects("ValidationException"),
        mutant("conjunction-in-parentheses-is-redundant", "ITEM-046")
            .does("Parentheses around AND are rejected after OR.")
            .when(|_, call| {
                let after_or = call.text("ConditionExpression").split_once(" OR (");
                after_or.is_some_and(|(_, it)| it.contains(" AND "))
            })
            .rejects("ValidationException"),
        mutant("second-path-of-a-list-is-not-projected", "ITEM-048")
            .does("Of two projected elements of a list, only the first is returned.")
            .replaces_in_request("seq[0], seq[2]", "seq[0]"),
        mutant("old-values-are-not-returned", "ITEM-015")
            .does("ReturnValues is ignored.")
            .on(ITEM_WRITES)
            .ignores("ReturnValues"),
        mutant("oversized-batch-write-accepted", "ITEM-016")
            .does("BatchWriteItem takes more than 25 writes.")
            .on("BatchWriteItem")
            .edits_request(|body| truncate_writes(body, 25)),
        mutant("batch-applies-only-first-write", "ITEM-016")
            .does("BatchWriteItem applies only its first write.")
            .on("BatchWriteItem")
            .when(|_, call| call.body.list("/RequestItems").iter().all(|writes| writes.list("").len() <= 25))
            .edits_request(|body| truncate_writes(body, 1)),
        mutant("writes-without-change-are-rejected", "ITEM-025")
            .does("PutItem of an item identical to the stored one is rejected.")
            .on("PutItem")
            .when(|model, call| model.items(call.table_name()).contains(&call.body["Item"]))
            .rejects("ValidationException"),
        mutant("batch-get-omits-unprocessed-keys", "ITEM-017")
            .does("BatchGetItem omits the keys beyond 16 MB from UnprocessedKeys.")
            .on("BatchGetItem")
            .sets("/UnprocessedKeys", json!({})),
        mutant("batch-get-accepts-mixed-projection-styles", "ITEM-017")
            .does(
                "BatchGetItem takes AttributesToGet for one table and ProjectionExpression for \
                 another.",
            )
            .when(|_, call| {
                let mixes_notations = |table_request: &Value| {
                    table_request["AttributesToGet"].is_array() && table_request["ProjectionExpression"].is_string()
                };
                !call.body.list("/RequestItems").iter().any(mixes_notations)
            })
            .on_error("both expression")
            .returns(json!({ "Responses": {}, "UnprocessedKeys": {} })),
        mutant("rejected-batch-partly-applied", "ITEM-016")
            .does("The valid writes of a rejected batch are applied.")
            .on("BatchWriteItem")
            .on_error("ValidationException")
            .handles(|model, call| {
                let tables = call.body["RequestItems"].clone();
                for (table, requests) in tables.as_object().into_iter().flatten() {
                    for request in requests.list("") {
                        let item = &request["PutRequest"]["Item"];
                        model.call("PutItem", json!({ "TableName": table, "Item": item }));
                    }
                }
                model.forward(&call)
            }),
        mutant("invalid-table-name-reports-not-found", "VALIDATION-003")
            .does("Transactions and batches report an invalid table name as not found.")
            .on("TransactWriteItems BatchGetItem BatchWriteItem")
            .on_error("regular expression pattern")
            .rejects("ResourceNotFoundException"),
    ]
}

/// Whether there is no item with the key of a call.
fn item_is_absent(model: &mut Model, call: &Call) -> bool {
    let found = model.call("GetItem", call.table_and_key());
    found.is_ok() && found.body["Item"].is_null()
}

/// Truncates the writes to each table of a batch.
fn truncate_writes(body: &mut Value, writes_max: usize) {
    for writes in body.children_mut("/RequestItems") {
        if let Value::Array(writes) = writes {
            writes.truncate(writes_max);
        }
    }
}

//! Mutants for item values, keys and limits, and for response metadata. Clauses: ITEM-001 to -018, -023.

use super::content::round_to_doubles;
use crate::prelude::*;

const SET_TYPES: [&str; 3] = ["SS", "NS", "BS"];

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("null-values-are-dropped", "ITEM-001")
            .does("Attributes that are NULL are not kept.")
            .edits_put_items(|item| item.retain("", |value| value.get("NULL").is_none())),
        mutant("oversized-attribute-name-accepted", "ITEM-001")
            .does("The name of an attribute may have more than 65,535 bytes.")
            .on_error("Attribute name is too large")
            .returns(json!({})),
        mutant("empty-key-accepted", "ITEM-002").does("A key attribute may be an empty string.").edits_request(
            |body| {
                for key in ["/Item/pk", "/Key/pk"] {
                    if body.pointer(key) == Some(&json!({ "S": "" })) {
                        body.put(key, json!({ "S": "empty" }));
                    }
                }
            },
        ),
        mutant("oversized-sort-key-accepted", "ITEM-002")
            .does("A sort key may be longer than 1024 bytes.")
            .edits_put_items(|item| {
                if item.text("/sk/S").len() > 1024 {
                    item.put("/sk/S", "long");
                }
            }),
        mutant("put-item-merges-with-old-item", "ITEM-003")
            .does("PutItem keeps attributes of the item that it replaces.")
            .on("PutItem")
            .handles(|model, call| {
                let new_item = call.body["Item"].clone();
                let mut items = model.items(call.table_name()).into_iter();
                let has_same_key = |item: &Value| item["pk"] == new_item["pk"] && item["sk"] == new_item["sk"];
                let mut merged = items.find(has_same_key).unwrap_or(json!({}));
                for (name, value) in new_item.as_object().into_iter().flatten() {
                    merged[name] = value.clone();
                }
                model.forward(&call.with("Item", merged))
            }),
        mutant("wrong-key-type-accepted", "ITEM-004").does("A string key may be given as a number.").edits_put_items(
            |item| {
                if let Some(number) = item.pointer("/pk/N") {
                    item["pk"] = json!({ "S": number });
                }
            },
        ),
        mutant("extra-key-attributes-are-ignored", "ITEM-005").does("A Key may hold non-key attributes.").handles(
            |model, call| {
                let schema = model.describe_table(call.table_name()).list("/KeySchema");
                let is_key = |name: &str| schema.iter().any(|key| key["AttributeName"] == *name);
                model.forward(&call.edited(|body| {
                    if let Some(Value::Object(key)) = body.get_mut("Key") {
                        key.retain(|name, _| schema.is_empty() || is_key(name));
                    }
                }))
            },
        ),
        mutant("oversized-item-accepted", "ITEM-006")
            .does("An item may be larger than 400 KB.")
            .on(ITEM_WRITES)
            .on_error("Item size")
            .returns(json!({})),
        mutant("item-size-limit-too-low", "ITEM-006")
            .does("The item size limit is 400,000 bytes instead of 409,600.")
            .on(ITEM_WRITES)
            .when(|_, call| call.raw.len() > 400_000)
            .rejects("ValidationException"),
        mutant("zero-with-out-of-range-exponent-accepted", "ITEM-007")
            .does("0E126 is accepted although its exponent is out of range.")
            .replaces_in_request("\"0E126\"", "\"0\""),
        mutant("numbers-are-doubles", "ITEM-007")
            .does("Numbers are kept as doubles.")
            .edits_put_items(round_to_doubles),
        mutant("numbers-come-back-as-written", "ITEM-007")
            .does("Numbers are returned as written instead of normalized.")
            .handles(|model, call| {
                let mut reply = model.forward(&call);
                // A later table of the same name, such as a restored one, must not show these writes.
                let table = call.table_name();
                if call.is("DeleteTable") && reply.is_ok() {
                    model.remember(table, model.recall(table).as_u64().unwrap_or(0) + 1);
                }
                let table = format!("{table} {}", model.recall(table));
                if call.is("PutItem") {
                    let item = call.body["Item"].clone();
                    model.remember(format!("{table} {}", item["pk"]), item);
                }
                reply.body.for_each_object(|object| {
                    let written = object.get("pk").map(|pk| model.recall(&format!("{table} {pk}")));
                    if let Some(written @ Value::Object(_)) = written {
                        *object = written;
                    }
                });
                reply
            }),
        mutant("empty-sets", "ITEM-008").does("Empty sets are accepted and dropped.").edits_put_items(|item| {
            let is_empty = |value: &Value, kind| value.get(kind) == Some(&json!([]));
            item.retain("", |value| !SET_TYPES.iter().any(|kind| is_empty(value, kind)));
        }),
        mutant("duplicate-set-members-accepted", "ITEM-008")
            .does("Duplicate set members are dropped instead of rejected.")
            .edits_put_items(|item| {
                item.for_each_object(|object| {
                    for kind in SET_TYPES {
                        if let Some(Value::Array(set)) = object.get_mut(kind) {
                            set.dedup();
                        }
                    }
                });
            }),
        mutant("nesting-depth-unlimited", "ITEM-009")
            .does("Values may be nested to any depth.")
            .on(ITEM_WRITES)
            .on_error("nested levels beyond")
            .returns(json!({})),
        mutant("empty-strings-are-rejected", "ITEM-010")
            .does("An attribute may not be an empty string.")
            .on("PutItem")
            .when(|_, call| call.body.list("/Item").contains(&json!({ "S": "" })))
            .rejects("ValidationException"),
        mutant("number-keys-not-normalized", "ITEM-023").does("1 and 1.0 are treated as different keys.").handles(
            |model, call| {
                let edited = call.edited(|body| {
                    for key in ["/Item/pk/N", "/Key/pk/N"] {
                        if let Some(spelling) = body.pointer(key).and_then(Value::as_str) {
                            // Each distinct spelling is mapped to a number of its own.
                            let serial = json!(model.memory.len().to_string());
                            let number = model.remember_first(spelling, serial);
                            body.put(key, number);
                        }
                    }
                });
                model.forward(&edited)
            },
        ),
        mutant("absent-item-read-consumes-no-capacity", "ITEM-011")
            .does("GetItem of an absent item consumes 0 units.")
            .on("GetItem")
            .edits_response(|_, _, body| {
                if body.get("Item").is_none() {
                    body.put("/ConsumedCapacity/CapacityUnits", 0.0);
                }
            }),
        mutant("capacity-is-reported-unrequested", "ITEM-012")
            .does("DeleteItem returns ConsumedCapacity although it was not requested.")
            .on("DeleteItem")
            .with_members("ReturnValuesOnConditionCheckFailure")
            .edits_response(|_, call, body| {
                let consumed = json!({ "TableName": call.table_name(), "CapacityUnits": 1.0 });
                body.put("/ConsumedCapacity", consumed);
            }),
        mutant("transaction-capacity-omits-read-write-units", "ITEM-018")
            .does("A transaction's ConsumedCapacity omits ReadCapacityUnits and WriteCapacityUnits.")
            .on("TransactGetItems TransactWriteItems")
            .edits_response_objects(|object| {
                object.remove_at("/ReadCapacityUnits");
                object.remove_at("/WriteCapacityUnits");
            }),
        mutant("writes-to-indexes-cost-nothing", "ITEM-003")
            .does("The consumed capacity of a write omits indexes.")
            .edits_response_objects(|object| {
                if let Some(table_units) = object.number("/Table/CapacityUnits") {
                    object["CapacityUnits"] = json!(table_units);
                    object.remove_at("/GlobalSecondaryIndexes");
                    object.remove_at("/LocalSecondaryIndexes");
                }
            }),
        mutant("item-collection-metrics-omitted", "TABLE-008")
            .does("ReturnItemCollectionMetrics is ignored.")
            .ignores("ReturnItemCollectionMetrics"),
        mutant("updated-new-returns-whole-item", "ITEM-015").does("UPDATED_NEW reports the whole item.").treats_as(
            "ReturnValues",
            "UPDATED_NEW",
            "ALL_NEW",
        ),
        mutant("attributes-to-get-accepts-empty-name", "ITEM-001")
            .does("AttributesToGet accepts an empty name.")
            .ignores("AttributesToGet"),
        mutant("spurious-last-decrease-time", "TABLE-006")
            .does("A table whose capacity never changed has a LastDecreaseDateTime.")
            .sets("/Table/ProvisionedThroughput/LastDecreaseDateTime", 0.0),
        mutant("oversized-placeholder-accepted", "ITEM-015").does("A placeholder of 256 bytes is accepted.").handles(
            |model, call| {
                model.forward(&call.rewritten(|text| {
                    let text = text.replace(&format!("#{}", "n".repeat(255)), "#n");
                    text.replace(&format!(":{}", "v".repeat(255)), ":v")
                }))
            },
        ),
    ]
}

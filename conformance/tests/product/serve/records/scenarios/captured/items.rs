//! Items, transactions and their tokens, and consumed capacity.

use lookback_client::{Request, Target as _};
use serde_json::{Value, json};

use super::super::{Service, table};
use super::{accepted, indexed, invalid, key, with};

const TABLE: &str = "things";
const TRANSACT: &str = "TransactWriteItems";

fn on_table(members: Value) -> Value {
    with(table(TABLE), members)
}

fn metered(request: Value) -> Value {
    with(request, json!({ "ReturnConsumedCapacity": "INDEXES" }))
}

/// An item of exactly so many bytes.
fn sized(name: &str, bytes: usize) -> Value {
    let padding = "x".repeat(bytes - "pk".len() - name.len() - "filler".len());
    with(key(name), json!({ "filler": { "S": padding } }))
}

fn put(item: Value) -> Value {
    on_table(json!({ "Item": item }))
}

fn keyed(name: &str) -> Value {
    on_table(json!({ "Key": key(name) }))
}

fn if_it_exists(request: Value) -> Value {
    with(request, json!({ "ConditionExpression": "attribute_exists(pk)" }))
}

fn transaction(actions: Value) -> Value {
    json!({ "TransactItems": actions })
}

fn with_token(token: &str, actions: Value) -> Value {
    with(transaction(actions), json!({ "ClientRequestToken": token }))
}

fn in_town(item: Value, town: &str) -> Value {
    with(item, json!({ "town": { "S": town } }))
}

fn by_town() -> Value {
    on_table(
        json!({ "IndexName": "by-town", "KeyConditionExpression": "town = :town", "ExpressionAttributeValues": { ":town": { "S": "Rye" } } }),
    )
}

fn mismatch() -> Value {
    json!({ "__type": "~#IdempotentParameterMismatchException" })
}

impl Service {
    pub(super) async fn captured_items(&mut self) {
        self.ready_table(TABLE, indexed(json!({}))).await;
        self.sizes_of_values().await;
        self.units_of_items().await;
        self.units_of_indexes().await;
        self.item_responses().await;
        self.pages_and_batches().await;
        self.repeated_transactions().await;
        self.reused_tokens().await;
        self.largest_request().await;
    }

    /// Demands that the capacity which a request consumes on its one table fits a pattern.
    async fn consumes(&mut self, ids: &'static str, operation: &str, request: Value, pattern: Value) {
        let response = self.send(operation, &metered(request)).await;
        let consumed = &response["ConsumedCapacity"];
        self.fits(ids, consumed.get(0).unwrap_or(consumed), pattern);
    }

    async fn costs(&mut self, ids: &'static str, operation: &str, request: Value, units: f64) {
        self.consumes(ids, operation, request, json!({ "CapacityUnits": units })).await;
    }

    async fn sizes_of_values(&mut self) {
        let number = |text: &str| json!({ "N": text });
        for (value, bytes) in [
            (number("1E+125"), 2),
            (number("1E-130"), 2),
            (number("-12"), 3),
            (number("123"), 3),
            (number("1234"), 3),
            (number("00012.3400"), 3),
            (number(&"12".repeat(19)), 20),
            (json!({ "BOOL": true }), 1),
            (json!({ "NULL": true }), 1),
            (json!({ "L": [] }), 3),
            (json!({ "M": {} }), 3),
            (json!({ "NS": ["7", "-34", "0.02"] }), 7),
            (json!({ "L": [number("7"), { "S": "ß" }, { "NULL": true }] }), 11),
            (json!({ "M": { "a": number("-7"), "b": { "BOOL": false } } }), 11),
        ] {
            for (total_bytes, units) in [(1_024, 1.0), (1_025, 2.0)] {
                let item = with(sized("sized", total_bytes - "v".len() - bytes), json!({ "v": value }));
                self.costs("22.1", "PutItem", put(item), units).await;
            }
            self.call("DeleteItem", keyed("sized")).await;
        }
    }

    async fn units_of_items(&mut self) {
        let strong = |request| with(request, json!({ "ConsistentRead": true, "ProjectionExpression": "pk" }));
        let check = |name| transaction(json!([{ "ConditionCheck": if_it_exists(keyed(name)) }]));
        for (bytes, read_units, write_units) in [(4_096, 1.0, 4.0), (4_097, 2.0, 5.0)] {
            for item in [sized("a", bytes), sized("a", bytes)] {
                self.costs("22.3", "PutItem", put(item), write_units).await;
            }
            self.costs("22.2", "GetItem", keyed("a"), read_units / 2.0).await;
            self.costs("22.2", "GetItem", strong(keyed("a")), read_units).await;
            let doubled = json!({ "WriteCapacityUnits": 2.0 * write_units, "ReadCapacityUnits": null });
            self.consumes("22.6", TRANSACT, check("a"), doubled).await;
        }
        self.costs("22.3", "PutItem", put(key("a")), 5.0).await;
        self.costs("22.3", "DeleteItem", keyed("missing"), 1.0).await;
        self.costs("22.2", "GetItem", keyed("missing"), 0.5).await;

        let writes = json!([{ "PutRequest": { "Item": key("b") } }, { "PutRequest": { "Item": sized("c", 1_025) } }, { "DeleteRequest": { "Key": key("missing") } }]);
        self.costs("22.5", "BatchWriteItem", json!({ "RequestItems": { TABLE: writes } }), 4.0).await;
        let names = ["a", "b", "missing"];
        let reads = json!({ "RequestItems": { TABLE: { "Keys": names.map(key) } } });
        self.costs("22.5", "BatchGetItem", reads, 1.5).await;
        let reads = transaction(json!(names.map(|it| json!({ "Get": keyed(it) }))));
        self.costs("22.6", "TransactGetItems", reads, 6.0).await;

        for (operation, request, name) in [
            ("DeleteItem", if_it_exists(keyed("missing")), "~ConditionalCheckFailed"),
            (TRANSACT, check("missing"), "~TransactionCanceled"),
        ] {
            let unmetered = json!({ "__type": name, "ConsumedCapacity": null });
            self.answers("22.7", operation, metered(request), unmetered).await;
        }
    }

    async fn units_of_indexes(&mut self) {
        let split = |table: f64, index: Option<f64>| {
            let indexes = index.map(|it| json!({ "by-town": { "CapacityUnits": it } }));
            json!({ "Table": { "CapacityUnits": table }, "GlobalSecondaryIndexes": indexes })
        };
        self.costs("22.2", "Query", by_town(), 0.5).await;
        for (town, pattern) in
            [("Ely", split(2.0, Some(2.0))), ("Ely", split(2.0, None)), ("Rye", split(2.0, Some(4.0)))]
        {
            let item = in_town(sized("moved", 1_500), town);
            self.consumes("22.4", "PutItem", put(item), pattern).await;
        }
        let actions = json!([{ "Put": put(in_town(sized("added", 1_500), "Rye")) }]);
        self.consumes("22.4", TRANSACT, transaction(actions), split(4.0, Some(2.0))).await;
        let filtered = with(by_town(), json!({ "FilterExpression": "attribute_not_exists(filler)" }));
        self.consumes("22.2 22.4", "Query", filtered, split(0.0, Some(0.5))).await;
    }

    async fn item_responses(&mut self) {
        let old = |request| with(request, json!({ "ReturnValues": "ALL_OLD" }));
        let item = with(key("typed"), json!({ "n": { "N": "1.00" }, "s": { "S": "text" } }));
        for (operation, request) in
            [("GetItem", keyed("typed")), ("DeleteItem", old(keyed("typed"))), ("PutItem", old(put(item)))]
        {
            let response = self.send(operation, &request).await;
            self.shows("22.8", response, json!({}));
        }
        let add = json!({ "UpdateExpression": "ADD s :one", "ExpressionAttributeValues": { ":one": { "N": "1" } } });
        for (operation, request, pattern) in [
            ("GetItem", keyed("typed"), json!({ "Item": { "n": { "N": "1" } } })),
            ("PutItem", put(with(key("typed"), json!({ "s": { "SS": [] } }))), invalid("")),
            ("UpdateItem", with(keyed("typed"), add), invalid("")),
        ] {
            self.answers("22.8", operation, request, pattern).await;
        }
    }

    async fn pages_and_batches(&mut self) {
        let nothing = json!({ "Limit": 1, "FilterExpression": "attribute_exists(absent)" });
        for (more, pattern) in [
            (nothing, json!({ "Items": [], "ScannedCount": 1, "LastEvaluatedKey": {} })),
            (json!({ "Select": "COUNT" }), json!({ "Items": null, "Count": 2 })),
            (json!({ "ConsistentRead": true }), invalid("")),
            (json!({ "IndexName": "absent" }), invalid("")),
        ] {
            self.answers("22.9", "Query", with(by_town(), more), pattern).await;
        }

        let reads = |names: [&str; 2]| json!({ "RequestItems": { TABLE: { "Keys": names.map(key) } } });
        let writes = |deleted: Value| json!({ "RequestItems": { TABLE: [{ "PutRequest": { "Item": key("never") } }, { "DeleteRequest": { "Key": deleted } }] } });
        let put_and_check =
            |name| transaction(json!([{ "Put": put(key("never")) }, { "ConditionCheck": if_it_exists(keyed(name)) }]));
        let reasons = json!({ "CancellationReasons": [{ "Code": "None" }, { "Code": "ConditionalCheckFailed" }] });
        for (operation, request, pattern) in [
            ("BatchGetItem", reads(["a", "a"]), invalid("")),
            ("BatchWriteItem", writes(key("never")), invalid("")),
            ("BatchWriteItem", writes(json!({ "pk": { "N": "1" } })), invalid("")),
            (TRANSACT, put_and_check("never"), invalid("")),
            (TRANSACT, put_and_check("missing"), reasons),
            ("BatchGetItem", reads(["a", "never"]), json!({ "Responses": { TABLE: [key("a")] } })),
        ] {
            self.answers("22.10", operation, request, pattern).await;
        }
    }

    async fn repeated_transactions(&mut self) {
        for (bytes, write_units, read_units) in [(4_096, 8, 2), (4_097, 10, 4)] {
            for (kind, action) in [
                ("Put", put(key("again"))),
                ("Delete", keyed("again")),
                ("ConditionCheck", if_it_exists(keyed("again"))),
            ] {
                self.put(TABLE, sized("again", bytes)).await;
                let request = with_token(&format!("{kind}-{bytes}"), json!([{ kind: action }]));
                let written = json!({ "WriteCapacityUnits": write_units });
                self.consumes("22.11", TRANSACT, request.clone(), written).await;
                let read = json!({ "ReadCapacityUnits": read_units, "WriteCapacityUnits": null });
                self.put(TABLE, sized("again", 16_385)).await;
                self.consumes("22.11", TRANSACT, request.clone(), read.clone()).await;
                self.call("DeleteItem", keyed("again")).await;
                self.consumes("22.11", TRANSACT, request, read).await;
                self.answers("22.11", "GetItem", keyed("again"), json!({ "Item": null })).await;
            }
        }
    }

    async fn reused_tokens(&mut self) {
        let put_number = |text: &str| put(with(key("number"), json!({ "n": { "N": text } })));
        let delete = json!({ "Delete": keyed("missing") });
        let request = |put: Value| with_token("reused", json!([{ "Put": put }, delete]));
        let first = || request(put_number("1"));
        for spelling in ["1", "1.0", "1e0", "01", "+1"] {
            self.answers("22.12", TRANSACT, request(put_number(spelling)), accepted()).await;
        }
        for other in [
            with_token("reused", json!([delete, { "Put": put_number("1") }])),
            request(with(put_number("1"), table("tagged"))),
            metered(first()),
            with(first(), json!({ "ReturnItemCollectionMetrics": "SIZE" })),
        ] {
            self.answers("22.13", TRANSACT, other, mismatch()).await;
        }
        let no_values = with(put_number("1"), json!({ "ReturnValuesOnConditionCheckFailure": "NONE" }));
        let defaults = json!({ "ReturnConsumedCapacity": "NONE", "ReturnItemCollectionMetrics": "NONE" });
        self.answers("22.12 22.13", TRANSACT, with(request(no_values), defaults), accepted()).await;

        let check = |name| with_token("cancelled", json!([{ "ConditionCheck": if_it_exists(keyed(name)) }]));
        let update = |text| {
            with_token("corrected", json!([{ "Update": with(keyed("a"), json!({ "UpdateExpression": text })) }]))
        };
        self.answers("22.14", TRANSACT, check("repaired"), json!({ "__type": "~TransactionCanceled" })).await;
        self.put(TABLE, key("repaired")).await;
        for (request, pattern) in [
            (check("a"), mismatch()),
            (check("repaired"), accepted()),
            (update("REMOVE"), invalid("Syntax error")),
            (update("REMOVE filler"), accepted()),
        ] {
            self.answers("22.14", TRANSACT, request, pattern).await;
        }
    }

    async fn largest_request(&mut self) {
        let writes = json!({ "RequestItems": { "absent": [{ "PutRequest": { "Item": key("a") } }] } });
        for (bytes, status, has_body) in [(1 << 24, 400, true), ((1 << 24) + 1, 413, false)] {
            let mut body = writes.to_string().into_bytes();
            body.resize(bytes, b' ');
            let request = Request { body: body.into(), ..Request::of("BatchWriteItem", &writes) };
            let response = self.model.call(&request).await.unwrap();
            self.shows("22.15", (response.status, !response.body.is_empty()), (status, has_body));
        }
    }
}

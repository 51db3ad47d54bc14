//! Serialises a scenario as a history: the JSON lines of requests and responses that the checker reads.

/// The request parameters for a write of one item.
mod parts;

use lookback_checker::history::{self, History};
use serde_json::{Map, Value, json};

use super::{
    Action, Artefact, Index, ItemBody, ItemState, ItemWrite, Items, Key, Operation, Outcome, RecordedCall, Returns,
    Scenario,
};

fn table_name(table: u8) -> &'static str {
    ["t", "u"][usize::from(table)]
}

fn key_json(key: Key) -> Value {
    json!({"pk": {"S": format!("p{}", key.pk)}, "sk": {"N": key.sk.to_string()}})
}

fn number(number: i64) -> Value {
    json!({"N": number.to_string()})
}

fn item_json(key: Key, body: ItemBody) -> Value {
    let mut item = key_json(key);
    for (name, value) in [("v", body.v), ("w", body.w), ("n", body.n), ("ttl", body.ttl_s)] {
        if let Some(value) = value {
            item[name] = number(value);
        }
    }
    item
}

/// The response of GetItem. With `projected`, the item has only the attribute `v`.
fn get_item_output(key: Key, state: ItemState, projected: bool) -> Value {
    match state {
        Some(body) if projected => {
            let projected_item: Map<String, Value> = body.v.map(|v| ("v".to_owned(), number(v))).into_iter().collect();
            json!({"Item": projected_item})
        }
        Some(body) => json!({"Item": item_json(key, body)}),
        None => json!({}),
    }
}

const RETURN_VALUES_ON_FAILURE: &str = "ReturnValuesOnConditionCheckFailure";

impl RecordedCall {
    /// Whether the request uses legacy parameters instead of expressions, if the operation has both forms.
    fn uses_legacy_parameters(&self) -> bool {
        self.id.is_multiple_of(3)
    }

    /// The name of the DynamoDB operation, and its input.
    fn request(&self) -> (&'static str, Value) {
        match &self.operation {
            Operation::Write { item_write, returns, item_on_failure } => {
                let mut input = match self.uses_legacy_parameters() {
                    true => parts::with_legacy_parameters(item_write, self.id),
                    false => parts::with_expressions(item_write),
                };
                match returns {
                    Returns::Nothing => {}
                    Returns::AllOld => input["ReturnValues"] = json!("ALL_OLD"),
                    Returns::AllNew => input["ReturnValues"] = json!("ALL_NEW"),
                }
                if *item_on_failure {
                    input[RETURN_VALUES_ON_FAILURE] = json!("ALL_OLD");
                }
                (parts::operation(item_write), input)
            }
            Operation::Batch { item_writes } => {
                let mut requests: Map<String, Value> = Map::new();
                for item_write in item_writes {
                    let request = match item_write.action {
                        Action::Put(body) => {
                            json!({"PutRequest": {"Item": item_json(item_write.key, body)}})
                        }
                        _ => json!({"DeleteRequest": {"Key": key_json(item_write.key)}}),
                    };
                    let table_entry = requests.entry(table_name(item_write.key.table)).or_insert_with(|| json!([]));
                    table_entry.as_array_mut().unwrap().push(request);
                }
                ("BatchWriteItem", json!({"RequestItems": requests}))
            }
            Operation::Transact { item_writes, token, item_on_failure } => {
                let members = item_writes.iter().map(|item_write| {
                    let mut input = parts::with_expressions(item_write);
                    if *item_on_failure {
                        input[RETURN_VALUES_ON_FAILURE] = json!("ALL_OLD");
                    }
                    json!({parts::transaction_action_name(item_write): input})
                });
                let mut input = json!({"TransactItems": members.collect::<Vec<_>>()});
                if let Some(token) = token {
                    input["ClientRequestToken"] = json!(token.to_string());
                }
                ("TransactWriteItems", input)
            }
            Operation::Get { key, strong, projected } => {
                let mut input =
                    json!({"TableName": table_name(key.table), "Key": key_json(*key), "ConsistentRead": strong});
                match *projected {
                    true if self.uses_legacy_parameters() => input["AttributesToGet"] = json!(["v"]),
                    true => input["ProjectionExpression"] = json!("v"),
                    false => {}
                }
                ("GetItem", input)
            }
            Operation::BatchGet { keys, strong } => {
                let mut request_items: Map<String, Value> = Map::new();
                for key in keys {
                    let table_entry = request_items
                        .entry(table_name(key.table))
                        .or_insert_with(|| json!({"Keys": [], "ConsistentRead": strong}));
                    table_entry["Keys"].as_array_mut().unwrap().push(key_json(*key));
                }
                ("BatchGetItem", json!({"RequestItems": request_items}))
            }
            Operation::TransactGet { keys } => {
                let gets =
                    keys.iter().map(|key| json!({"Get": {"TableName": table_name(key.table), "Key": key_json(*key)}}));
                ("TransactGetItems", json!({"TransactItems": gets.collect::<Vec<_>>()}))
            }
            Operation::Page { table, pk, strong, limit, start } => {
                let mut input = json!({"TableName": table_name(*table), "ConsistentRead": strong, "Limit": limit});
                if let Some(start) = start {
                    input["ExclusiveStartKey"] = key_json(*start);
                }
                let Some(pk) = pk else { return ("Scan", input) };
                if self.uses_legacy_parameters() {
                    input["KeyConditions"] = parts::key_conditions(*pk);
                } else {
                    input["KeyConditionExpression"] = json!("pk = :p");
                    input["ExpressionAttributeValues"] = json!({":p": {"S": format!("p{pk}")}});
                }
                ("Query", input)
            }
            Operation::IndexQuery { v } => (
                "Query",
                json!({
                    "TableName": "t", "IndexName": "by-v", "KeyConditionExpression": "v = :v",
                    "ExpressionAttributeValues": {":v": number(*v)},
                }),
            ),
            Operation::DeleteTable => ("DeleteTable", json!({"TableName": "t"})),
            Operation::CreateTable => {
                let (key_schema, definitions) = schema();
                (
                    "CreateTable",
                    json!({
                        "TableName": "t", "BillingMode": "PAY_PER_REQUEST",
                        "KeySchema": key_schema, "AttributeDefinitions": definitions,
                    }),
                )
            }
            Operation::EnableTtl => {
                // Clients 5001 and 5002 enable time to live on tables 0 and 1.
                let name = table_name((self.client - 5_001) as u8);
                (
                    "UpdateTimeToLive",
                    json!({
                        "TableName": name, "TimeToLiveSpecification": {"AttributeName": "ttl", "Enabled": true},
                    }),
                )
            }
            Operation::RequestArtefact { kind, table } => {
                let name = table_name(*table);
                match *kind {
                    "on-demand-backup" => ("CreateBackup", json!({"TableName": name, "BackupName": "b"})),
                    "point-in-time-restore" => (
                        "RestoreTableToPointInTime",
                        json!({
                            "SourceTableName": name, "TargetTableName": format!("restored-{}", self.id),
                            "UseLatestRestorableTime": true,
                        }),
                    ),
                    "export" | "export-at" => ("ExportTableToPointInTime", json!({"TableArn": name, "S3Bucket": "b"})),
                    _ => ("Snapshot", json!({})),
                }
            }
        }
    }

    /// The body of a successful response.
    fn output(&self) -> Value {
        match &self.operation {
            Operation::Write { item_write, returns, .. } => {
                let (before, after) = self.before_and_after.unwrap_or_default();
                let returned = match returns {
                    Returns::Nothing => None,
                    Returns::AllOld => before,
                    Returns::AllNew => after,
                };
                returned.map_or(json!({}), |body| json!({"Attributes": item_json(item_write.key, body)}))
            }
            Operation::Get { projected, .. } => {
                self.observed.first().map_or(json!({}), |(key, state)| get_item_output(*key, *state, *projected))
            }
            Operation::BatchGet { .. } => {
                let mut responses: Map<String, Value> = Map::new();
                for (key, state) in &self.observed {
                    if let Some(body) = state {
                        let table_entry = responses.entry(table_name(key.table)).or_insert_with(|| json!([]));
                        table_entry.as_array_mut().unwrap().push(item_json(*key, *body));
                    }
                }
                json!({"Responses": responses})
            }
            Operation::TransactGet { .. } => {
                let responses = self.observed.iter().map(|(key, state)| get_item_output(*key, *state, false));
                json!({"Responses": responses.collect::<Vec<_>>()})
            }
            Operation::Page { .. } | Operation::IndexQuery { .. } => {
                let observed = self.observed.iter().filter_map(|(key, state)| Some(item_json(*key, (*state)?)));
                let mut output = json!({"Items": observed.collect::<Vec<_>>()});
                if let Some(next) = self.last_evaluated_key {
                    output["LastEvaluatedKey"] = key_json(next);
                }
                output
            }
            _ => json!({}),
        }
    }

    /// The history entry that records how the call ended, if there is one.
    fn return_entry(&self) -> Option<Value> {
        let mut returned = match &self.outcome {
            Outcome::Done => json!({"out": self.output()}),
            Outcome::Rejected(error) => json!({"error": error, "out": {}}),
            Outcome::Unanswered if !self.has_return_entry => return None,
            Outcome::Unanswered if self.id.is_multiple_of(2) => {
                json!({"error": "InternalServerError", "out": {}})
            }
            Outcome::Unanswered => json!({"uncertain": "timed out"}),
            Outcome::Cancelled(condition_results) => self.condition_failure_response(condition_results),
        };
        returned["id"] = json!(self.id);
        returned["at_us"] = json!(self.to_us);
        if let Some(position) = self.position {
            // The position of the write in the store's commit log.
            returned["position"] = json!(position);
        }
        Some(returned)
    }

    /// The error response of a write or transaction whose condition failed. `condition_results` has the
    /// previous state of each item, and whether its condition held.
    fn condition_failure_response(&self, condition_results: &[(ItemState, bool)]) -> Value {
        let item = |item_write: &ItemWrite, state: ItemState, item_on_failure: bool| {
            state.filter(|_| item_on_failure).map(|body| item_json(item_write.key, body))
        };
        match &self.operation {
            Operation::Write { item_write, item_on_failure, .. } => {
                let body = item(item_write, condition_results[0].0, *item_on_failure)
                    .map_or(json!({}), |item| json!({"Item": item}));
                json!({"error": "ConditionalCheckFailedException", "out": body})
            }
            Operation::Transact { item_writes, item_on_failure, .. } => {
                let reasons = item_writes.iter().zip(condition_results).map(|(item_write, (state, holds))| {
                    if *holds {
                        return json!({"Code": "None"});
                    }
                    let mut reason = json!({"Code": "ConditionalCheckFailed"});
                    if let Some(item) = item(item_write, *state, *item_on_failure) {
                        reason["Item"] = item;
                    }
                    reason
                });
                json!({
                    "error": "TransactionCanceledException",
                    "out": {"CancellationReasons": reasons.collect::<Vec<_>>()},
                })
            }
            _ => unreachable!("has no condition"),
        }
    }
}

/// The KeySchema and the AttributeDefinitions of every table.
fn schema() -> (Value, Value) {
    (
        json!([{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}]),
        json!([{"AttributeName": "pk", "AttributeType": "S"}, {"AttributeName": "sk", "AttributeType": "N"}]),
    )
}

fn items_json(items: &Items) -> Vec<Value> {
    items.iter().map(|(key, body)| item_json(*key, *body)).collect()
}

impl Index {
    fn json(&self) -> Value {
        let hash = if self.global { "v" } else { "pk" };
        let mut key_schema = vec![json!({"AttributeName": hash, "KeyType": "HASH"})];
        if !self.global {
            key_schema.push(json!({"AttributeName": "v", "KeyType": "RANGE"}));
        }
        let entries = self.entries.iter().map(|(key, body)| match self.projects_all {
            true => item_json(*key, *body),
            false => item_json(*key, ItemBody { v: body.v, ..ItemBody::default() }),
        });
        json!({
            "name": if self.global { "by-v" } else { "by-pk-v" },
            "global": self.global, "settled": self.settled, "key_schema": key_schema,
            "attribute_definitions": [
                {"AttributeName": "pk", "AttributeType": "S"},
                {"AttributeName": "sk", "AttributeType": "N"},
                {"AttributeName": "v", "AttributeType": "N"},
            ],
            "projection": {"ProjectionType": if self.projects_all { "ALL" } else { "KEYS_ONLY" }},
            "items": entries.collect::<Vec<_>>(),
        })
    }
}

impl Artefact {
    fn json(&self) -> Value {
        let indexes: Vec<Value> = self.indexes.iter().map(Index::json).collect();
        json!({
            "id": self.id, "kind": self.kind, "table": table_name(self.table), "call": self.call,
            "anchor_us": self.anchor_us, "position": self.position, "group": self.group,
            "items": items_json(&self.items), "indexes": indexes,
        })
    }
}

impl Scenario {
    /// The lines of the history, as a recorder writes them.
    pub fn text(&self) -> String {
        // Each line has a time, a sort rank among lines of the same time, and its JSON.
        let mut lines: Vec<(i64, u8, Value)> = Vec::new();
        for (table, items) in self.initial.iter().enumerate() {
            let (key_schema, definitions) = schema();
            let table = json!({"table": {
                "name": table_name(table as u8), "at_us": 0, "items": items_json(items),
                "key_schema": key_schema, "attribute_definitions": definitions,
            }});
            lines.push((0, 0, table));
        }
        for (at_us, offset_us_min, offset_us_max) in &self.estimates {
            let estimate = json!({"at_us": at_us, "offset_us_min": offset_us_min, "offset_us_max": offset_us_max});
            lines.push((*at_us, 1, json!({"estimate": estimate})));
        }
        for call in &self.calls {
            let (operation, input) = call.request();
            let recorded = json!({
                "id": call.id, "at_us": call.from_us, "client": call.client, "op": operation, "in": input,
            });
            lines.push((call.from_us, 2, json!({"call": recorded})));
            if call.duplicated {
                let fault = json!({"at_us": call.to_us, "kind": "duplicated", "call": call.id});
                lines.push((call.to_us, 3, json!({"fault": fault})));
            }
            if let Some(returned) = call.return_entry() {
                // Returns have the same sort rank as calls, so that one client's pages stay in order even at equal
                // times.
                lines.push((call.to_us, 2, json!({"return": returned})));
            }
        }
        for artefact in &self.artefacts {
            lines.push((self.end_us, 4, json!({"artefact": artefact.json()})));
        }
        lines.sort_by_key(|(at_us, rank, _)| (*at_us, *rank));
        let mut text = format!("{}\n", json!({"history": {"version": 1}}));
        for (_, _, line) in lines {
            text.push_str(&line.to_string());
            text.push('\n');
        }
        text.push_str(&json!({"end": {"at_us": self.end_us}}).to_string());
        text
    }

    pub fn history(&self) -> History {
        let text = self.text();
        history::read(text.as_bytes()).unwrap_or_else(|error| panic!("{error}\n{text}"))
    }
}

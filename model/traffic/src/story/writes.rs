//! The requests that write a key, and the items that they leave.

use serde_json::{Map, Value, json};

use super::keys::{Action, Key, Route, Twist, Way};
use crate::statements::{literal_statement, statement};

/// The attribute that a filtered export selects by, and the value that it selects.
pub(super) const TIER: (&str, &str) = ("tier", "gold");
/// The attribute of the time to live.
pub(super) const EXPIRES: &str = "expires_s";

/// One write of one item.
#[derive(Clone)]
pub(super) struct Change {
    /// `Put`, `Update` or `Delete`.
    kind: &'static str,
    /// The members of its request, without the table.
    members: Value,
    /// The item afterwards.
    pub result: Option<Value>,
}

/// `object` with these members set, or removed where they are null.
pub(super) fn with(object: &Value, members: Value) -> Value {
    let mut object = object.as_object().cloned().unwrap_or_default();
    if let Value::Object(members) = members {
        object.extend(members);
    }
    object.retain(|_, value| !value.is_null());
    object.into()
}

fn document(list: &[&Value], entry: Option<&Value>) -> Value {
    json!({ "M": with(&json!({ "l": { "L": list } }), json!({ "k": entry })) })
}

/// What tells one version of an item from another.
pub(super) struct Version {
    /// The attribute `v`.
    pub number: Value,
    /// Whether a put matches the filter, in a story that has one.
    pub is_selected: Option<bool>,
}

impl Version {
    fn item(&self, key: &Key) -> Value {
        let tier = |is_selected| json!({ "S": if is_selected { TIER.1 } else { "free" } });
        let members = json!({ "v": self.number, "x": key.held, TIER.0: self.is_selected.map(tier) });
        with(&key.attributes, members)
    }
}

impl Change {
    pub fn put(item: Value) -> Self {
        Self { kind: "Put", members: json!({ "Item": item }), result: Some(item) }
    }

    /// The put of the item that the key's own write is going to change.
    pub(crate) fn preparing(key: &Key, version: &Version) -> Self {
        let (doc, tags) = (document(&[&json!({ "N": "0" })], None), json!({ "SS": ["a", "b"] }));
        let further = match key.way.action {
            Action::Nested => json!({ "doc": doc }),
            Action::Remove => json!({ "doc": doc, "tags": tags }),
            Action::Add | Action::Replace => json!({ "tags": tags }),
            Action::Set | Action::Amend => json!({ "x": null }),
            _ => key.further.clone(),
        };
        let item = with(&version.item(key), json!({ "sk": key.first_sort_key }));
        Self::put(with(&item, further))
    }

    /// The writes of an action, on the item `old`.
    pub fn all_of(key: &Key, action: Action, version: &Version, old: Option<&Value>) -> Vec<Self> {
        let (v, by_key) = (&version.number, json!({ "Key": key.attributes }));
        let put = || Self::put(version.item(key));
        let delete = || Self { kind: "Delete", members: by_key.clone(), result: None };
        let update = |members: Value, changed: Value| {
            let item = with(old.unwrap_or(&key.attributes), json!({ "v": v }));
            vec![Self { kind: "Update", members: with(&by_key, members), result: Some(with(&item, changed)) }]
        };
        let expression = |rest: &str, values: Value| {
            json!({
                "UpdateExpression": format!("SET v = :v{rest}"),
                "ExpressionAttributeValues": with(&values, json!({ ":v": v })),
            })
        };
        match action {
            Action::Insert | Action::Replace | Action::Churn => vec![put()],
            Action::Keep => Vec::new(),
            Action::Delete => vec![delete()],
            Action::PutAndDelete => vec![put(), delete()],
            Action::DeleteAndPut => vec![delete(), put()],
            Action::Expire => {
                let item = with(&version.item(key), json!({ EXPIRES: { "N": "${expiry}" } }));
                vec![Self { result: None, ..Self::put(item) }]
            }
            Action::Upsert | Action::Set => {
                update(expression(", x = :x", json!({ ":x": key.held })), json!({ "x": key.held }))
            }
            Action::Touch => update(expression("", json!({})), json!({})),
            Action::Amend => update(
                json!({ "UpdateExpression": "SET x = :x", "ExpressionAttributeValues": { ":x": key.held } }),
                json!({ "v": old.and_then(|it| it.get("v")), "x": key.held }),
            ),
            Action::Strip => update(json!({ "UpdateExpression": "REMOVE v, x" }), json!({ "v": null, "x": null })),
            Action::Nested => {
                update(expression(", doc.l[0] = :v, doc.k = :v", json!({})), json!({ "doc": document(&[v], Some(v)) }))
            }
            Action::Add => update(
                expression(" ADD n :v, tags :c", json!({ ":c": { "SS": ["c"] } })),
                json!({ "n": v, "tags": { "SS": ["a", "b", "c"] } }),
            ),
            Action::Remove => update(
                expression(" REMOVE x, doc.l[0] DELETE tags :a", json!({ ":a": { "SS": ["a"] } })),
                json!({ "x": null, "doc": document(&[], None), "tags": { "SS": ["b"] } }),
            ),
            Action::Legacy => update(
                json!({ "AttributeUpdates": { "v": { "Action": "PUT", "Value": v }, "x": { "Action": "DELETE" } } }),
                json!({ "x": null }),
            ),
        }
    }

    /// The operation that sends it, and that as a phrase.
    pub fn operation(&self, way: Way) -> (&'static str, &'static str) {
        let is_statement = matches!(way.twist, Twist::Partiql | Twist::Literal);
        match (way.route, self.kind) {
            (Route::Single, _) if is_statement => ("ExecuteStatement", "by ExecuteStatement"),
            (Route::Batch, _) if is_statement => ("BatchExecuteStatement", "by BatchExecuteStatement"),
            (Route::Transaction, _) if is_statement => ("ExecuteTransaction", "by ExecuteTransaction"),
            (Route::Import, _) => ("ImportTable", "by an import"),
            (Route::Expiry, _) => ("UpdateTimeToLive", "by their time to live"),
            (Route::Batch, _) => ("BatchWriteItem", "by BatchWriteItem"),
            (Route::Transaction, _) => ("TransactWriteItems", "by TransactWriteItems"),
            (Route::Single, "Put") => ("PutItem", "by PutItem"),
            (Route::Single, "Update") => ("UpdateItem", "by UpdateItem"),
            (Route::Single, _) => ("DeleteItem", "by DeleteItem"),
        }
    }
}

/// The step that sends changes, each to its table, in one request of this way. A single write takes one change.
pub(super) fn step(way: Way, changes: &[(&str, &Change)]) -> Value {
    let operation = changes.first().map(|(_, it)| it.operation(way).0);
    if matches!(way.twist, Twist::Partiql | Twist::Literal) {
        let statement = match way.twist {
            Twist::Literal => literal_statement,
            _ => statement,
        };
        let mut statements = changes
            .iter()
            .filter_map(|(table, it)| statement(it.kind, table, it.result.as_ref().or(it.members.get("Key"))?));
        let input = match way.route {
            Route::Single | Route::Import | Route::Expiry => json!(statements.next()),
            Route::Batch => json!({ "Statements": Value::from_iter(statements) }),
            Route::Transaction => json!({ "TransactStatements": Value::from_iter(statements) }),
        };
        return json!({ "call": operation, "in": input });
    }
    let is_rejected = way.twist == Twist::Rejected;
    // Only the last write of a cancelled transaction fails, so the others may already have left a trace.
    let request = |(position, (table, change)): (usize, &(&str, &Change))| {
        let fails = is_rejected && position + 1 == changes.len();
        let condition = fails.then_some("attribute_not_exists(pk)");
        let members = json!({ "TableName": table, "ConditionExpression": condition });
        (change.kind, with(&change.members, members))
    };
    let mut requests = changes.iter().enumerate().map(request);
    let input = match way.route {
        Route::Single | Route::Import | Route::Expiry => {
            json!(requests.next().map(|(_, members)| members))
        }
        Route::Transaction => {
            let items = requests.map(|(kind, members)| json!({ kind: members }));
            json!({ "TransactItems": Value::from_iter(items) })
        }
        Route::Batch => {
            let mut tables = Map::new();
            for (table, change) in changes {
                if let Value::Array(list) = tables.entry(*table).or_insert(json!([])) {
                    list.push(json!({ format!("{}Request", change.kind): change.members }));
                }
            }
            json!({ "RequestItems": tables })
        }
    };
    let checks = if is_rejected {
        json!({ "expect": { "status": 400 } })
    } else if way.route == Route::Batch && changes.len() > 1 {
        batch_checks()
    } else {
        json!({})
    };
    with(&json!({ "call": operation, "in": input }), checks)
}

/// A batch makes some progress (ITEM-016), and the whole of it can be repeated.
pub(super) fn batch_checks() -> Value {
    json!({
        "until": { "body": { "$not": { "UnprocessedItems": { "$all": [{ "$type": "object" }, { "$not": { "$exactly": {} } }] } } } },
        "always": { "status": 200 },
        "else_unspecified": "a batch may leave writes unprocessed",
    })
}

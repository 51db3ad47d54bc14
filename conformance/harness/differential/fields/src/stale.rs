//! Says what an eventually consistent read may return (ITEM-013): each item in any state that it has had since its
//! table was created.
//!
//! For example, after `v = 1` and `v = 2`, a Scan may show the item with either value or not at all, but never with `v
//! = 3`.
//!
//! To find those states, a new reference model replays the test's changes, and gets the read after each. A response
//! that they explain is *stale*: the caller repeats the read, which has to become right eventually. Any other response
//! is judged as it is.

use std::time::Duration;

use lookback_client::Operation::{BatchGetItem, GetItem, Query, Scan};
use lookback_client::{Answer, Identities, Request, Target};
use lookback_findings::equality::{items_equal, unmatched};
use lookback_findings::json::{Json, child};
use lookback_in_process::model::Model;
use serde_json::Value;

/// The parameters that confine a read to some of its pages. Which items those have depends on the states of all other
/// items.
const PAGING: [&str; 4] = ["Limit", "ExclusiveStartKey", "Segment", "TotalSegments"];
/// The parameters by which a read returns only a part of each item.
const PROJECTING: [&str; 3] = ["ProjectionExpression", "AttributesToGet", "Select"];
const FILTERING: [&str; 3] = ["FilterExpression", "QueryFilter", "ScanFilter"];
/// Any time will do for a replay: 1 January 2026.
const REPLAY_START_S: f64 = 1_767_225_600.0;

/// A request that may have changed a table.
#[derive(Clone, Debug)]
pub struct Change {
    /// The pause before it, in which the token of a transaction may have expired.
    pub pause: Duration,
    pub request: Request,
}

/// The model's responses to a read before the first of these changes, and after each.
pub async fn responses_over_time(identities: &Identities, changes: &[Change], read: &Request) -> Vec<Answer> {
    let model = Model::instant(identities.clone(), REPLAY_START_S);
    let mut responses = Vec::from_iter(model.call(read).await);
    for change in changes {
        // The model in this process always responds, and a rejection changes nothing.
        let _ = model.wait(change.pause).await;
        let _ = model.call(&change.request).await;
        responses.extend(model.call(read).await);
    }
    responses.into_iter().map(Answer::new).collect()
}

/// What a request reads from one table or index.
struct TableRead {
    /// Its parameters, such as ConsistentRead.
    options: Value,
    /// Where a response has its items.
    pointer: String,
}

impl TableRead {
    /// Empty for an operation that is never eventually consistent.
    fn all_of(read: &Request) -> Vec<Self> {
        let whole = |pointer: &str| Self { options: read.body.json(), pointer: pointer.to_owned() };
        let of_batch = |(table, options): (&String, &Value)| Self {
            options: options.clone(),
            pointer: child("/Responses", table),
        };
        match read.operation {
            GetItem => vec![whole("/Item")],
            Query | Scan => vec![whole("/Items")],
            BatchGetItem => read.body.json().fields("RequestItems").map(of_batch).collect(),
            _ => Vec::new(),
        }
    }

    fn is_consistent(&self) -> bool {
        self.options.at("ConsistentRead").as_bool() == Some(true)
    }

    fn has_any(&self, parameters: &[&str]) -> bool {
        parameters.iter().any(|it| self.options.has(it))
    }

    /// Whether the response may leave out some of what was read. Its counts can then be stale even if its items are
    /// not.
    fn is_partial(&self) -> bool {
        self.has_any(&PAGING) || self.has_any(&PROJECTING) || self.has_any(&FILTERING)
    }

    fn items(&self, response: &Value) -> Vec<Value> {
        match response.field(&self.pointer) {
            Some(Value::Array(items)) => items.clone(),
            item => Vec::from_iter(item.cloned()),
        }
    }
}

/// Whether a request reads items without ConsistentRead.
pub fn is_eventually_consistent(read: &Request) -> bool {
    TableRead::all_of(read).iter().any(|it| !it.is_consistent())
}

/// The items that a read would have returned at any time.
pub struct ItemStates {
    reads: Vec<TableRead>,
    /// The model's responses to the read without its [`PAGING`], oldest first. Empty if the model does not know the
    /// table.
    responses: Vec<Value>,
}

impl ItemStates {
    pub async fn of(identities: &Identities, changes: &[Change], read: &Request) -> Self {
        let mut input = read.body.json();
        for parameter in PAGING {
            input.unset(parameter);
        }
        let unpaged = Request::of(read.operation, &input).by(read.caller);
        let answers = responses_over_time(identities, changes, &unpaged).await;
        let accepted = answers.into_iter().filter(Answer::is_ok);
        Self { reads: TableRead::all_of(read), responses: accepted.filter_map(|it| it.json).collect() }
    }

    /// Whether lag may be why this response is not the expected one.
    pub fn may_be_stale(&self, response: &Value) -> bool {
        // The replay lacks a restored or imported table, so nothing is known about its states.
        if self.responses.is_empty() {
            return true;
        }
        let is_lawful = |read: &TableRead| {
            if read.is_consistent() {
                return self.has_latest(read, response);
            }
            self.has_only_earlier_items(read, response)
        };
        let may_lag =
            |read: &TableRead| !read.is_consistent() && (read.is_partial() || !self.has_latest(read, response));
        counts_its_items(response) && self.reads.iter().all(is_lawful) && self.reads.iter().any(may_lag)
    }

    fn has_latest(&self, read: &TableRead, response: &Value) -> bool {
        let Some(latest) = self.responses.last() else {
            return false;
        };
        let (missing, extra) = unmatched(read.items(latest), read.items(response), items_equal);
        missing.is_empty() && extra.is_empty()
    }

    /// Any item may be missing, because each was absent when its table was new.
    fn has_only_earlier_items(&self, read: &TableRead, response: &Value) -> bool {
        let earlier = Vec::from_iter(self.responses.iter().flat_map(|it| read.items(it)));
        let items = read.items(response);
        let has_existed = |item| earlier.iter().any(|it| items_equal(it, item));
        let is_unique = |item| items.iter().filter(|it| items_equal(it, item)).count() == 1;
        // Parts of different items may be equal.
        let may_repeat = read.has_any(&PROJECTING);
        items.iter().all(has_existed) && (may_repeat || items.iter().all(is_unique))
    }
}

/// Whether a page's `Count` is the number of its items, if it has both.
fn counts_its_items(response: &Value) -> bool {
    match (response.at("Count").as_u64(), response.at("Items").as_array()) {
        (Some(count), Some(items)) => count == items.len() as u64,
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn item(key: &str, value: &str) -> Value {
        json!({ "pk": { "S": key }, "v": { "S": value } })
    }

    /// The items `a` and `b` each get the value 1, and then 2.
    async fn states(operation: &str, input: Value) -> ItemStates {
        let table = json!({
            "TableName": "music",
            "BillingMode": "PAY_PER_REQUEST",
            "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
            "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        });
        let mut requests = vec![Request::of("CreateTable", &table)];
        for (key, value) in [("a", "1"), ("a", "2"), ("b", "1"), ("b", "2")] {
            let put = json!({ "TableName": "music", "Item": item(key, value) });
            requests.push(Request::of("PutItem", &put));
        }
        let changes = Vec::from_iter(requests.into_iter().map(|request| Change { pause: Duration::ZERO, request }));
        let read = Request::of(operation, &input);
        ItemStates::of(&Identities::default(), &changes, &read).await
    }

    #[tokio::test]
    async fn each_item_may_be_in_any_state_that_it_has_had_and_in_no_other() {
        let states = states("Scan", json!({ "TableName": "music" })).await;
        for (items, count, may_be_stale) in [
            (json!([]), 0, true),
            // The table as a whole never had this state.
            (json!([item("a", "1"), item("b", "2")]), 2, true),
            (json!([item("a", "2"), item("b", "2")]), 2, false),
            (json!([item("a", "3")]), 1, false),
            (json!([item("a", "1"), item("a", "1")]), 2, false),
            (json!([item("a", "1")]), 2, false),
        ] {
            let page = json!({ "Items": items, "Count": count });
            assert_eq!(states.may_be_stale(&page), may_be_stale, "{page}");
        }
    }

    #[tokio::test]
    async fn a_consistent_read_is_never_stale() {
        for is_consistent in [false, true] {
            let keys = json!({ "Keys": [{ "pk": { "S": "a" } }], "ConsistentRead": is_consistent });
            let states = states("BatchGetItem", json!({ "RequestItems": { "music": keys } })).await;
            let response = json!({ "Responses": { "music": [item("a", "1")] } });
            assert_eq!(states.may_be_stale(&response), !is_consistent);
        }
    }
}

//! Requests that are repeated until their work is done: the pages of a Scan, and what a batch has left unprocessed.

use lookback_client::Operation::{BatchGetItem, DeleteItem, GetItem, PutItem, Scan};
use lookback_client::Request;
use lookback_client::pagination::Cursors;
use lookback_findings::finding::{Finding, Wanted};
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use serde_json::{Value, json};

use super::detour::send_read;
use super::poll::Poll;
use super::session::Session;
use crate::run::Answer;

/// How long a batch may go without progress, in seconds.
const UNPROCESSED_S_MAX: f64 = 60.0;

pub fn get_item(table: &str, key: &Value) -> Request {
    let input = json!({ "TableName": table, "Key": key, "ConsistentRead": true });
    Request::of(GetItem, &input)
}

pub fn put_item(table: &str, item: &Value) -> Request {
    Request::of(PutItem, &json!({ "TableName": table, "Item": item }))
}

pub fn delete_item(table: &str, key: &Value) -> Request {
    Request::of(DeleteItem, &json!({ "TableName": table, "Key": key }))
}

impl Session<'_> {
    /// Reads every item of an index, or of the table with ConsistentRead.
    pub async fn scan(&mut self, table: &str, index: Option<&str>) -> Result<Vec<Value>, Stop> {
        let mut input = match index {
            Some(index) => json!({ "TableName": table, "IndexName": index }),
            None => json!({ "TableName": table, "ConsistentRead": true }),
        };
        let (mut items, mut cursors) = (Vec::new(), Cursors::default());
        loop {
            let mut answer = Answer::new(send_read(self, Scan, &input).await?.raw);
            let body = answer.json.as_mut().filter(|_| answer.raw.status == 200);
            let Some(Value::Array(page)) = body.and_then(|it| it.get_mut("Items")) else {
                let finding = Finding::at("", Wanted::ScannedItems, (&answer).into());
                return Err(self.fail(vec![finding]));
            };
            items.append(page);
            let next = cursors.follow(answer.at("/LastEvaluatedKey"), items.len());
            match next.map_err(|got| self.fail_with("a Scan that ends", &got.to_string()))? {
                Some(key) => input.set("ExclusiveStartKey", key),
                None => return Ok(items),
            }
        }
    }

    /// Looks up keys by BatchGetItem. Returns the request and the last response.
    pub async fn get_items(
        &mut self,
        table: &str,
        keys: &[Value],
        mut on_item: impl FnMut(&Value),
    ) -> Result<(Request, Answer), Stop> {
        let input = json!({ "RequestItems": { table: { "Keys": keys, "ConsistentRead": true } } });
        let request = Request::of(BatchGetItem, &input);
        let on_page = |answer: &Answer| {
            let items = answer.at("/Responses").map_or(&[][..], |it| it.list(table));
            items.iter().for_each(&mut on_item);
        };
        let answer = self.send_batch(request.clone(), "/UnprocessedKeys", on_page);
        Ok((request, answer.await?))
    }

    /// Sends a batch request, and resends whatever the response lists at the JSON pointer `unprocessed` until nothing
    /// is left. Returns the last response, which may be an error.
    pub async fn send_batch(
        &mut self,
        mut request: Request,
        unprocessed: &str,
        mut on_success: impl FnMut(&Answer),
    ) -> Result<Answer, Stop> {
        let mut stall_poll = None;
        loop {
            let answer = self.send(request.clone()).await?;
            self.check_supported(&request, &answer)?;
            if !answer.is_ok() {
                return Ok(answer);
            }
            on_success(&answer);
            let has_work = |entry: &Value| entry.get("Keys").unwrap_or(entry).get(0).is_some();
            let remaining = answer.at(unprocessed).and_then(Value::as_object);
            let Some(remaining) = remaining.filter(|tables| tables.values().any(has_work)) else {
                return Ok(answer);
            };
            let next = Request::of(request.operation, &json!({ "RequestItems": remaining }));
            if next.body.len() >= request.body.len() {
                let poll = stall_poll.get_or_insert_with(|| Poll::new(self, UNPROCESSED_S_MAX, None));
                if !poll.pause(self).await? {
                    let why = format!("{} leaves the same items unprocessed", next.operation);
                    return Err(self.give_up(why));
                }
            }
            request = next;
        }
    }
}

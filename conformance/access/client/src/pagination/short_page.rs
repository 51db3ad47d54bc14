//! Completes a short page of a listing, a Query or a Scan by requesting the rest. Callers do the I/O.
//!
//! For example, a Scan with `Limit` 10 may return 4 items and a cursor. That is allowed, so a test must not fail for
//! it. [`ShortPage`] asks for 6 more items, and merges the responses into the one full page that the test expects.

use serde_json::{Map, Value, json};

use crate::pagination::{Cursors, cursor};
use crate::{Answer, Request, adapt_headers};

/// The names of the members by which an operation is paginated.
struct Paging {
    entries: &'static str,
    /// The cursor in a response.
    cursor: &'static str,
    /// The cursor in a request.
    start: &'static str,
    limit: &'static str,
    default_limit: u64,
}

impl Paging {
    #[rustfmt::skip]
    fn of(operation: &str) -> Option<Self> {
        let (entries, cursor, start, limit, default_limit) = match operation {
            "ListBackups" => ("BackupSummaries", "LastEvaluatedBackupArn", "ExclusiveStartBackupArn", "Limit", 100),
            "ListExports" => ("ExportSummaries", "NextToken", "NextToken", "MaxResults", 10),
            "ListImports" => ("ImportSummaryList", "NextToken", "NextToken", "PageSize", 10),
            "ListTables" => ("TableNames", "LastEvaluatedTableName", "ExclusiveStartTableName", "Limit", 100),
            "ListTagsOfResource" => ("Tags", "NextToken", "NextToken", "", u64::MAX),
            "Query" | "Scan" => ("Items", "LastEvaluatedKey", "ExclusiveStartKey", "Limit", u64::MAX),
            _ => return None,
        };
        Some(Self { entries, cursor, start, limit, default_limit })
    }

    /// How much of its limit a page has used. The limit of a read counts items before its filter. `None` if the page
    /// does not say.
    fn used(&self, page: &Map<String, Value>) -> Option<u64> {
        if self.entries == "Items" {
            return page.get("ScannedCount")?.as_u64();
        }
        let entries = page.get(self.entries).and_then(Value::as_array);
        Some(entries.map_or(0, Vec::len) as u64)
    }
}

/// A page that has a cursor, and fewer entries than its request allows.
pub struct ShortPage {
    paging: Paging,
    request: Request,
    input: Map<String, Value>,
    first: Answer,
    /// The pages so far, as one. `None` once a further page could not be read.
    joined: Option<Map<String, Value>>,
    limit: u64,
    cursors: Cursors,
}

impl ShortPage {
    /// `None` unless the response to `request` is a short page.
    pub fn of(request: &Request, answer: &Answer) -> Option<Self> {
        let paging = Paging::of(request.operation.name())?;
        let page = answer.json.as_ref()?.as_object()?;
        cursor(page.get(paging.cursor))?;
        let input: Map<String, Value> = serde_json::from_slice(&request.body).ok()?;
        let given_limit = input.get(paging.limit).and_then(Value::as_u64);
        let limit = given_limit.unwrap_or(paging.default_limit);
        let is_short = answer.is_ok() && paging.used(page)? < limit;
        is_short.then(|| Self {
            paging,
            request: request.clone(),
            input,
            first: answer.clone(),
            joined: Some(page.clone()),
            limit,
            cursors: Cursors::default(),
        })
    }

    /// The request for the rest of the page. `None` once the page is full, or the pages have ended or cannot be read.
    pub fn next_request(&mut self) -> Option<Request> {
        let joined = self.joined.as_ref()?;
        let used = self.paging.used(joined).filter(|it| *it < self.limit)?;
        let last_cursor = joined.get(self.paging.cursor);
        let Ok(start) = self.cursors.follow(last_cursor, used as usize) else {
            self.joined = None;
            return None;
        };
        self.input.insert(self.paging.start.to_owned(), start?);
        if let Some(limit) = self.input.get_mut(self.paging.limit) {
            *limit = (self.limit - used).into();
        }
        Some(Request { body: json!(self.input).to_string().into_bytes().into(), ..self.request.clone() })
    }

    /// Appends the response to [`Self::next_request`].
    pub fn add(&mut self, answer: Answer) {
        self.joined = match (self.joined.take(), answer.is_ok(), answer.json) {
            (Some(earlier), true, Some(Value::Object(later))) => Some(self.join(earlier, later)),
            _ => None,
        };
    }

    fn join(&self, mut earlier: Map<String, Value>, mut later: Map<String, Value>) -> Map<String, Value> {
        let name = self.paging.entries;
        if let Some(Value::Array(mut entries)) = earlier.remove(name) {
            if let Some(Value::Array(further)) = later.remove(name) {
                entries.extend(further);
            }
            later.insert(name.to_owned(), entries.into());
        }
        for name in ["Count", "ScannedCount"] {
            let before = earlier.get(name).and_then(Value::as_u64).unwrap_or(0);
            if let Some(count) = later.get(name).and_then(Value::as_u64) {
                later.insert(name.to_owned(), before.saturating_add(count).into());
            }
        }
        // Each page is rounded up by itself, so the sum says nothing about one full page.
        later.remove("ConsumedCapacity");
        later
    }

    /// The full page, without its consumed capacity. `None` if the further pages could not be read.
    pub fn filled(self) -> Option<Answer> {
        let body = Value::Object(self.joined?).to_string().into_bytes();
        let mut raw = self.first.raw;
        adapt_headers(&mut raw.headers, &raw.body, &body);
        raw.body = body;
        Some(Answer::new(raw))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RawAnswer;

    /// A page of a Query that has read one item.
    fn page(items: Value, last_key: &str) -> Answer {
        let count = items.as_array().unwrap().len();
        let body = json!({ "Items": items, "Count": count, "ScannedCount": 1, "LastEvaluatedKey": last_key });
        Answer::new(RawAnswer { status: 200, body: body.to_string().into_bytes(), ..RawAnswer::default() })
    }

    fn query(limit: u64) -> Request {
        Request::of("Query", &json!({ "Limit": limit }))
    }

    #[test]
    fn a_page_is_filled_until_it_has_read_as_many_items_as_its_limit() {
        assert!(ShortPage::of(&query(1), &page(json!([]), "a")).is_none());
        let mut short = ShortPage::of(&query(2), &page(json!([]), "a")).unwrap();
        let next = short.next_request().unwrap();
        let input: Value = serde_json::from_slice(&next.body).unwrap();
        assert_eq!(input, json!({ "Limit": 1, "ExclusiveStartKey": "a" }));
        short.add(page(json!(["b"]), "b"));
        assert!(short.next_request().is_none());
        let full = json!({ "Items": ["b"], "Count": 1, "ScannedCount": 2, "LastEvaluatedKey": "b" });
        assert_eq!(short.filled().unwrap().json, Some(full));
    }

    #[test]
    fn a_page_whose_cursor_repeats_is_not_filled() {
        let mut short = ShortPage::of(&query(9), &page(json!(["a"]), "a")).unwrap();
        while short.next_request().is_some() {
            short.add(page(json!(["a"]), "a"));
        }
        assert!(short.filled().is_none());
    }
}

//! Reads all pages of a Query or Scan and joins them, because two services may end their pages in different places.
//!
//! A [`Side`] is one of the two services that a program of item operations is compared on. `Side::call` uses this for
//! the steps that ask for all pages. Any other step gets one full page.

use lookback_client::Request;
use lookback_client::pagination::short_page::ShortPage;
use lookback_client::pagination::{Cursors, EndlessListing, cursor};
use lookback_findings::json::Json as _;
use lookback_runner::run::Answer;
use lookback_traffic::program::ProgramStep;
use serde_json::{Map, Value, json};

use super::side::{CallOutcome, Side};
use crate::side::operation_of;

/// The maximum number of Scan segments to read. If a Scan has more, only its first response is compared.
pub const SEGMENTS_MAX: i64 = 8;

/// The name of a member that is added to the joined response if the service never returns a last page. Its value says
/// why reading was given up, and shows as a difference from the other service.
pub const NO_LAST_PAGE: &str = "(no last page)";

impl Side {
    /// Fills up a short page. Any other response is returned as it is, and so is a page whose successors cannot be
    /// read.
    pub(super) async fn fill_page(&self, request: &Request, first: Answer) -> CallOutcome {
        let Some(mut page) = ShortPage::of(request, &first) else {
            return first.into();
        };
        while let Some(next) = page.next_request() {
            match self.send_request(&next).await {
                CallOutcome::Answer(answer) => page.add(*answer),
                other => return other,
            }
        }
        match page.filled().and_then(|it| it.json) {
            Some(full) => CallOutcome::Pages(full),
            None => first.into(),
        }
    }

    /// Follows LastEvaluatedKey from the `first` page to the last page of every segment, and joins the pages. In a
    /// parallel Scan, `first` is taken to be of segment 0. If a later request fails, its outcome is returned in place
    /// of the pages.
    pub(super) async fn read_all_pages(&self, step: &ProgramStep, first: Answer) -> CallOutcome {
        // A body that is no JSON object cannot be given a cursor, so its only response is compared.
        let Ok(Value::Object(request)) = serde_json::from_str::<Value>(&step.text()) else {
            return first.into();
        };
        let read = PagedRead::new(request);
        if read.is_complete_with(&first) || read.segment_count > SEGMENTS_MAX {
            return first.into();
        }

        let mut joined = JoinedPages::default();
        let mut page = first;
        let mut segment = 0;
        // Notices if the pages of a segment never end.
        let mut cursors = Cursors::default();
        loop {
            joined.add(&page);
            let start_key = match cursors.follow(page.at("/LastEvaluatedKey"), joined.item_count()) {
                Ok(key) => key,
                Err(why) => {
                    joined.pagination_error = Some(why);
                    break;
                }
            };
            let has_segment_ended = start_key.is_none();
            if has_segment_ended {
                segment += 1;
                cursors = Cursors::default();
            }
            if segment >= read.segment_count {
                break;
            }
            let next_request = read.request_for(segment, start_key);
            match self.send(operation_of(step), next_request).await {
                CallOutcome::Answer(answer) if answer.is_ok() => page = *answer,
                other => return other,
            }
        }
        CallOutcome::Pages(joined.into_json())
    }
}

/// A Query or a Scan, as its step has sent it.
struct PagedRead {
    request: Map<String, Value>,
    /// 1, unless it is a parallel Scan.
    segment_count: i64,
}

impl PagedRead {
    fn new(request: Map<String, Value>) -> Self {
        let segment_count = request.get("TotalSegments").and_then(Value::as_i64).unwrap_or(1);
        Self { request, segment_count }
    }

    fn is_parallel_scan(&self) -> bool {
        self.segment_count > 1
    }

    /// Whether the first page is the whole result, and can be compared as it is. That is never so for a read with a
    /// `Limit`: one service may return all items without a cursor, and the other the same items with a cursor to an
    /// empty page. Both responses have to be joined to look alike.
    fn is_complete_with(&self, first: &Answer) -> bool {
        let has_next_page = cursor(first.at("/LastEvaluatedKey")).is_some();
        !has_next_page && !self.is_parallel_scan() && !self.request.contains_key("Limit")
    }

    /// The text of the request for the page of `segment` that follows `start_key`, or for its first page.
    fn request_for(&self, segment: i64, start_key: Option<Value>) -> String {
        let mut request = self.request.clone();
        if let Some(key) = start_key {
            request.insert("ExclusiveStartKey".to_owned(), key);
        }
        if self.is_parallel_scan() {
            request.insert("Segment".to_owned(), segment.into());
        }
        Value::Object(request).to_string()
    }
}

/// The concatenation of pages.
#[derive(Default)]
struct JoinedPages {
    /// `None` if no page has the member `Items`, as when the request only counts.
    items: Option<Vec<Value>>,
    count: i64,
    scanned: i64,
    /// Why pagination was abandoned before the last page, if it was.
    pagination_error: Option<EndlessListing>,
}

impl JoinedPages {
    fn add(&mut self, page: &Answer) {
        if let Some(items) = page.at("/Items").and_then(Value::as_array) {
            self.items.get_or_insert_default().extend(items.iter().cloned());
        }
        let number = |name: &str| page.at(name).and_then(Value::as_i64).unwrap_or(0);
        self.count += number("/Count");
        self.scanned += number("/ScannedCount");
    }

    fn item_count(&self) -> usize {
        self.items.as_ref().map_or(0, Vec::len)
    }

    fn into_json(self) -> Value {
        let mut value = json!({ "Count": self.count, "ScannedCount": self.scanned });
        if let Some(items) = self.items {
            value.set("Items", items);
        }
        // Do not reword these strings: the files of known differences match them.
        match self.pagination_error {
            Some(EndlessListing::RepeatedCursor(_)) => {
                value.set(NO_LAST_PAGE, "repeats a cursor");
            }
            Some(other) => value.set(NO_LAST_PAGE, format!("has {other}")),
            None => {}
        }
        value
    }
}

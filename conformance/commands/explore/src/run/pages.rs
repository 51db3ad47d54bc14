//! Reads all pages of a Query or Scan and joins them, because two services may end their pages in different places.
//!
//! `Side::call` uses this for the steps of item programs.

use lookback_cases::json::Json as _;
use lookback_cases::run::Answer;
use lookback_client::pagination::{Cursors, EndlessListing, cursor};
use lookback_traffic::program::ProgramStep;
use serde_json::{Value, json};

use super::side::{Outcome, Side};

/// The maximum number of Scan segments to read. If a Scan has more, only its first response is compared.
const SEGMENTS_MAX: i64 = 8;

impl Side {
    /// Follows LastEvaluatedKey from the `first` page to the last page of every segment, and joins the pages.
    pub(super) async fn read_all_pages(&self, step: &ProgramStep, first: Answer) -> Outcome {
        let Ok(Value::Object(request)) = serde_json::from_str::<Value>(&step.text()) else {
            return Outcome::Answer(Box::new(first));
        };
        let segment_count = request
            .get("TotalSegments")
            .and_then(Value::as_i64)
            .unwrap_or(1);
        let is_parallel_scan = segment_count > 1;
        let is_only_page = !is_parallel_scan
            && cursor(first.at("/LastEvaluatedKey")).is_none()
            && !request.contains_key("Limit");
        if is_only_page || segment_count > SEGMENTS_MAX {
            return Outcome::Answer(Box::new(first));
        }

        let mut joined = JoinedPages::default();
        let mut page = first;
        let mut segment = 0;
        let mut cursors = Cursors::default();
        loop {
            joined.add(&page);
            let mut next_request = request.clone();
            let item_count = joined.items.as_ref().map_or(0, Vec::len);
            match cursors.follow(page.at("/LastEvaluatedKey"), item_count) {
                Ok(Some(key)) => {
                    next_request.insert("ExclusiveStartKey".to_owned(), key);
                }
                Ok(None) => {
                    segment += 1;
                    cursors = Cursors::default();
                }
                Err(why) => {
                    joined.pagination_error = Some(why);
                    break;
                }
            }
            if segment >= segment_count {
                break;
            }
            if is_parallel_scan {
                next_request.insert("Segment".to_owned(), segment.into());
            }
            let text = Value::Object(next_request).to_string();
            match self.send(&step.operation, text).await {
                Outcome::Answer(answer) if answer.is_ok() => page = *answer,
                other => return other,
            }
        }
        Outcome::Pages(joined.into_json())
    }
}

/// The concatenation of pages.
#[derive(Default)]
struct JoinedPages {
    items: Option<Vec<Value>>,
    count: i64,
    scanned: i64,
    /// Why pagination was abandoned before the last page, if it was.
    pagination_error: Option<EndlessListing>,
}

impl JoinedPages {
    fn add(&mut self, page: &Answer) {
        if let Some(items) = page.at("/Items").and_then(Value::as_array) {
            self.items
                .get_or_insert_default()
                .extend(items.iter().cloned());
        }
        let number = |name: &str| page.at(name).and_then(Value::as_i64).unwrap_or(0);
        self.count += number("/Count");
        self.scanned += number("/ScannedCount");
    }

    fn into_json(self) -> Value {
        let mut value = json!({ "Count": self.count, "ScannedCount": self.scanned });
        if let Some(items) = self.items {
            value.set("Items", items);
        }
        // Do not reword these strings: the files of known differences match them.
        match self.pagination_error {
            Some(EndlessListing::RepeatedCursor(_)) => {
                value.set("(no last page)", "repeats a cursor");
            }
            Some(other) => value.set("(no last page)", format!("has {other}")),
            None => {}
        }
        value
    }
}

//! Builds the steps by which a saved case checks a parallel Scan, in the JSON of a case file (docs/cases.md).
//! `shrink::assertion` calls this when it turns a wrong response to such a Scan into a case.
//!
//! Each service divides the items among the segments in its own way, so a case cannot expect the items of a segment.
//! Instead it checks the items of a Scan without segments, and then that the counts of the segments add up to the count
//! of that Scan.

use lookback_client::Operation;
use lookback_differential_items::pages::SEGMENTS_MAX;
use lookback_findings::json::Json as _;
use lookback_traffic::program::{Body, ProgramStep, Reading};
use serde_json::{Value, json};

/// A step of an item program that reads all pages of all segments.
pub(super) struct ParallelScan {
    /// The same step without segments.
    pub whole: ProgramStep,
    /// The request of `whole` without a Limit, so that one page holds a whole segment.
    request: Value,
    segment_count: i64,
}

impl ParallelScan {
    /// `None` unless `step` follows all pages of a Scan whose TotalSegments is at most [`SEGMENTS_MAX`]. With more, the
    /// item program has compared only the first response.
    pub fn of(step: &ProgramStep) -> Option<Self> {
        let (Body::Json(body), Reading::Pages) = (&step.body, step.reading) else {
            return None;
        };
        let mut request = body.clone();
        let segment_count = request.unset("TotalSegments")?.as_i64();
        request.unset("Segment");
        let whole = ProgramStep { body: Body::Json(request.clone()), ..step.clone() };
        request.unset("Limit");
        Some(Self { whole, request, segment_count: segment_count.filter(|count| *count <= SEGMENTS_MAX)? })
    }

    /// Steps that scan each segment, and then expect a Scan of the whole table to count as many items as the segments
    /// together.
    ///
    /// Each count is bound to a variable of the case. For two segments the sum is
    /// `{"$add": ["${count_0}", "${count_1}"]}`.
    pub fn counting_steps(&self, is_consistent: bool) -> Vec<Value> {
        let mut request = self.request.clone();
        if is_consistent {
            request.set("ConsistentRead", true);
        }
        let scan = Operation::Scan;
        let mut steps = Vec::new();
        let mut sum = json!(0);
        for segment in 0..self.segment_count {
            let mut request = request.clone();
            request.set("Segment", segment);
            request.set("TotalSegments", self.segment_count);
            let variable = format!("count_{segment}");
            let count = json!(format!("${{{variable}}}"));
            sum = match segment {
                0 => count,
                _ => json!({ "$add": [sum, count] }),
            };
            steps.push(json!({ "call": scan, "in": request, "bind": { variable: "/Count" } }));
        }
        steps.push(json!({ "let": { "sum_of_segments": sum } }));
        let expectation = json!({ "body": { "Count": "${sum_of_segments}" } });
        steps.push(json!({ "call": scan, "in": request, "expect": expectation }));
        steps
    }
}

//! What time it is where the target is.

use jiff::fmt::rfc2822::DateTimeParser;
use serde_json::json;

use super::Answer;
use crate::target::{Request, Target, Unreachable};

/// The target's clock in seconds since the Unix epoch: the Date header of an answer, whole seconds rounded down; the
/// clock that cases see where there is none.
pub async fn service_now_s(target: &dyn Target) -> Result<f64, Unreachable> {
    let request = Request::of("ListTables", &json!({ "Limit": 1 }));
    let answer = target.call(&request).await.map(Answer::new);
    let date = answer.ok().and_then(|answer| {
        let text = answer.header("date")?.to_owned();
        DateTimeParser::new().parse_timestamp(text).ok()
    });
    match date {
        Some(date) => Ok(date.as_second() as f64),
        None => target.now().await,
    }
}

/// How far two clocks are apart at most that show the same time, in seconds: the header has whole ones.
const SAME_S: f64 = 1.5;

/// By how much the target's clock is ahead of the one that cases see, in seconds; 0 where the header shows no difference.
pub async fn clock_ahead_s(target: &dyn Target) -> Result<f64, Unreachable> {
    let before_s = target.now().await?;
    let middle_s = service_now_s(target).await? + 0.5;
    // The header was written at some time during the call: latency is no difference between the clocks.
    let ahead_s = middle_s - middle_s.max(before_s).min(target.now().await?);
    Ok(if ahead_s.abs() > SAME_S { ahead_s } else { 0.0 })
}

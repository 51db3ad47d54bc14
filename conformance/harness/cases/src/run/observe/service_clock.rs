//! Reads the target's clock.

use jiff::fmt::rfc2822::DateTimeParser;
use lookback_client::{Request, Target, Unreachable};
use serde_json::json;

use crate::run::Answer;

/// The target's time in whole seconds since the Unix epoch, from the Date header, or else from [`Target::now`].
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

/// Smaller clock offsets are ignored, because the Date header has a resolution of one second.
const TOLERANCE_S: f64 = 1.5;

/// How far the target's clock is ahead of [`Target::now`], in seconds; 0 within the tolerance.
pub async fn clock_ahead_s(target: &dyn Target) -> Result<f64, Unreachable> {
    let before_s = target.now().await?;
    // The Date header is rounded down, so the best estimate is the middle of its second.
    let service_time_s = service_now_s(target).await? + 0.5;
    // The header was written at some time during the call, so latency must not count as an offset.
    let ahead_s = service_time_s - service_time_s.max(before_s).min(target.now().await?);
    Ok(if ahead_s.abs() > TOLERANCE_S {
        ahead_s
    } else {
        0.0
    })
}

//! Reads the target's clock, and moves it to a time of day.

use std::time::Duration;

use jiff::fmt::rfc2822::DateTimeParser;
use lookback_case_format::program::DAY_S;
use lookback_client::Operation::ListTables;
use lookback_client::{Request, Target, Unreachable};
use serde_json::json;

use crate::run::Answer;

/// The target's time in whole seconds since the Unix epoch, from the Date header, or else from [`Target::now`].
pub async fn service_now_s(target: &dyn Target) -> Result<f64, Unreachable> {
    let request = Request::of(ListTables, &json!({ "Limit": 1 }));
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

/// The seconds after midnight (UTC) on a movable clock.
pub async fn time_of_day_s(target: &dyn Target) -> Option<u32> {
    if !target.describe().movable_clock {
        return None;
    }
    let now_s = target.now().await.ok()?;
    Some(now_s.rem_euclid(DAY_S.into()) as u32)
}

/// Advances a movable clock to this time of day. Errors are ignored: the steps that follow will meet them too.
pub async fn wait_for_time_of_day(target: &dyn Target, wanted_s: Option<u32>) {
    if let Some(wanted_s) = wanted_s
        && let Some(now_s) = time_of_day_s(target).await
    {
        let ahead_s = (wanted_s % DAY_S + DAY_S - now_s) % DAY_S;
        drop(target.wait(Duration::from_secs(ahead_s.into())).await);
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
    Ok(if ahead_s.abs() > TOLERANCE_S { ahead_s } else { 0.0 })
}

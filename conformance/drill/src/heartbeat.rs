//! A running restore drill keeps updating a heartbeat tag on its restored table (the copy). `lookback sweep`, which deletes
//! leftovers and may run on another machine, uses the tag to tell a running drill from a killed one.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use lookback_command::{CommandError, print_diagnostic};
use lookback_runner::aws::names::now_ms;
use serde_json::{Value, json};

use crate::json::JsonPointerExt;
use crate::service::Service;

/// The tag's key. Its value is the drill's current time, in milliseconds since the Unix epoch.
pub const TAG: &str = "lookback-drill-heartbeat";
/// A heartbeat older than this counts as stopped, without waiting for a change. It allows for the skew of two clocks: AWS
/// rejects requests from clocks that are more than 15 minutes off.
const STALE_MS: u64 = 31 * 60 * 1_000;

/// Updates the heartbeat tag every `period`, forever. Only the first failure prints a warning.
pub async fn send_periodically(service: &Service, copy: &Value, period: Duration) -> Infallible {
    let mut has_warned = false;
    loop {
        let request = json!({ "ResourceArn": copy.at("/TableArn"), "Tags": [{ "Key": TAG, "Value": now_ms().to_string() }] });
        let problem = match service.send("TagResource", &request).await {
            Ok(answer) => (!answer.is_ok()).then(|| answer.outline()),
            Err(error) => Some(error.0),
        };
        if let Some(problem) = problem.filter(|_| !std::mem::replace(&mut has_warned, true)) {
            print_diagnostic(&format!(
                "warning: the copy cannot be tagged ({problem}), so a sweep may take this drill for a killed one"
            ));
        }
        tokio::time::sleep(period).await;
    }
}

/// Whether the drill that owns `copy` is still running: its heartbeat tag changes within `timeout`.
pub async fn is_alive(
    service: &Service,
    copy: &Value,
    timeout: Duration,
) -> Result<bool, CommandError> {
    let read_heartbeat_ms = async || {
        let tags = service.tags(copy).await?.unwrap_or_default();
        let tag = tags.iter().find(|tag| tag.text("/Key") == TAG);
        Ok::<_, CommandError>(tag.and_then(|tag| tag.text("/Value").parse::<u64>().ok()))
    };
    // A tag takes up to three seconds of the service's time to appear (TAG-001), and an emulator's virtual clock may
    // stand still unless `Service::wait` advances it.
    let propagation = Duration::from_secs(3);
    service.wait(propagation).await?;
    let (first_heartbeat_ms, started) = (read_heartbeat_ms().await?, Instant::now());
    if first_heartbeat_ms.is_some_and(|at_ms| now_ms().saturating_sub(at_ms) > STALE_MS) {
        return Ok(false);
    }
    while started.elapsed() < timeout {
        if service.target.describe().movable_clock {
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        service.wait(propagation).await?;
        if read_heartbeat_ms().await? != first_heartbeat_ms {
            return Ok(true);
        }
    }
    Ok(false)
}

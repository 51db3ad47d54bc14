//! A running restore drill keeps updating a heartbeat tag on its restored table (the copy). `lookback sweep`, which
//! deletes leftovers and may run on another machine, uses the tag to tell a running drill from a killed one. If the
//! drill has no copy of its own to tag in the source table's region and account, it updates a file in its S3 folder.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use lookback_account::names::now_ms;
use lookback_command::CommandError;
use serde_json::{Value, json};

use super::Work;
use crate::folder::Folder;
use crate::json::JsonPointerExt;
use crate::service::Service;

/// The tag's key. Its value is the drill's current time, in milliseconds since the Unix epoch.
pub const TAG: &str = "lookback-drill-heartbeat";
/// The name of the file that stands for the tag.
const FILE: &str = "heartbeat";
/// A heartbeat older than this counts as stopped, without waiting for a change. It allows for the skew of two clocks:
/// AWS rejects requests from clocks that are more than 15 minutes off.
const STALE_MS: u64 = 31 * 60 * 1_000;

/// Updates the heartbeat periodically, forever. `copy` is the copy's description, once that can be tagged. Only the
/// first failure prints a warning.
pub async fn send_periodically(work: &Work, copy: Option<&Value>) -> Infallible {
    let (plan, options, mut has_warned) = (&work.plan, &work.plan.options, false);
    let own_copy = copy.filter(|_| options.copy.is_none());
    let is_tag_enough = own_copy.is_some() && plan.copy_service.is_beside(&plan.service);
    loop {
        let (now, mut problem) = (now_ms().to_string(), None);
        if let Some(copy) = own_copy {
            let request = json!({ "ResourceArn": copy.at("/TableArn"), "Tags": [{ "Key": TAG, "Value": now }] });
            let answer = plan.copy_service.impatient().send("TagResource", &request).await;
            problem = answer.map_or_else(|error| Some(error.0), |it| (!it.is_ok()).then(|| it.outline()));
        }
        if let Some(bucket) = options.bucket.as_ref().filter(|_| !is_tag_enough) {
            let written = work.write_file(bucket, FILE, now).await;
            problem = problem.or(written.err().map(|error| error.0));
        }
        if let Some(problem) = problem.filter(|_| !std::mem::replace(&mut has_warned, true)) {
            lookback_command::warn(&format!(
                "the drill cannot mark its copy or folder as in use ({problem}), so a sweep with --older-than may take this drill for a killed one"
            ));
        }
        tokio::time::sleep(options.heartbeat_period).await;
    }
}

/// Whether the drill that owns `copy` is still running: its heartbeat tag changes within `timeout`.
pub async fn is_alive(service: &Service, copy: &Value, timeout: Duration) -> Result<bool, CommandError> {
    changes_within(service, timeout, async || read_tag(service, copy).await).await
}

/// Whether `copy` has a heartbeat tag that is older than [`STALE_MS`].
pub async fn has_stopped(service: &Service, copy: &Value) -> Result<bool, CommandError> {
    Ok(read_tag(service, copy).await?.is_some_and(|it| is_stale(&it)))
}

async fn read_tag(service: &Service, copy: &Value) -> Result<Option<String>, CommandError> {
    let tags = service.tags(copy).await?.unwrap_or_default();
    let tag = tags.iter().find(|tag| tag.text("/Key") == TAG);
    Ok(tag.map(|tag| tag.text("/Value").to_owned()))
}

fn is_stale(heartbeat: &str) -> bool {
    let at_ms = heartbeat.parse::<u64>();
    at_ms.is_ok_and(|at_ms| now_ms().saturating_sub(at_ms) > STALE_MS)
}

/// Whether a drill without a copy of its own is still running: the heartbeat file in its folder changes within
/// `timeout`.
pub async fn is_alive_in(service: &Service, folder: &Folder, timeout: Duration) -> Result<bool, CommandError> {
    let read = async || Ok(folder.etags(service, FILE).await?.pop());
    Ok(read().await?.is_some() && changes_within(service, timeout, read).await?)
}

async fn changes_within(
    service: &Service,
    timeout: Duration,
    read: impl AsyncFn() -> Result<Option<String>, CommandError>,
) -> Result<bool, CommandError> {
    // A tag takes up to three seconds of the service's time to appear (TAG-001), and an emulator's virtual clock may
    // stand still unless `Service::wait` advances it.
    let propagation = Duration::from_secs(3);
    service.wait(propagation).await?;
    let first = read().await?;
    if first.as_deref().is_some_and(is_stale) {
        return Ok(false);
    }
    // A drill updates its heartbeat in real time, whatever the service's clock does.
    let started = Instant::now();
    while started.elapsed() < timeout {
        tokio::time::sleep(Duration::from_millis(500)).await;
        service.wait(propagation).await?;
        if read().await? != first {
            return Ok(true);
        }
    }
    Ok(false)
}

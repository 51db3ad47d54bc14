//! Deletes the tables, backups and buckets that test runs have left behind.
//!
//! Resources are found through the service's listings, which are read until two consecutive listings are empty. No state of the
//! run is needed, so this also works after a run was killed.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::listing::{Inventory, list};
use super::listing_error::RETRY_ADVICE;
use super::names::ResourceFilter;
use super::removal::{Outcome, Resource, remove};
use crate::target::Target;

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::client::{Cleaned, look};

/// The first pause between two rounds of deletions, in seconds. Each later pause is 50% longer.
const FIRST_PAUSE_S: f64 = 1.0;
/// The longest pause between two rounds, in seconds.
const PAUSE_S_MAX: f64 = 10.0;
/// How many consecutive listings must be empty. A single one may be stale.
const EMPTY_LISTINGS_REQUIRED: u32 = 2;
/// The maximum number of attempts at a listing that fails or a deletion that is rejected.
const ATTEMPTS_MAX: u32 = 3;

/// The result of a clean-up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CleanupReport {
    /// Descriptions of the deleted tables, backups and buckets.
    pub deleted: Vec<String>,
    /// Tables, backups and buckets that are still there, and why.
    pub left: Vec<String>,
    /// How many resources were kept because their run started too recently.
    pub young: usize,
    /// How many resources were kept because a `--resume` run, which spans several invocations, may still need them.
    pub held: usize,
    /// How many SYSTEM backups remain. They cannot be deleted and expire by themselves.
    pub system: usize,
    /// A message for each listing that failed without ending the clean-up: of the second region, of the buckets, or of a
    /// restore drill's exports.
    pub unseen: Vec<String>,
}

impl CleanupReport {
    /// Whether the listing of the second region or of the buckets failed other than by a denial, which an account may intend.
    pub fn has_failed_listing(&self) -> bool {
        self.unseen.iter().any(|why| why.ends_with(RETRY_ADVICE))
    }

    /// A line about the remaining SYSTEM backups, if there are any.
    pub fn system_backups_note(&self) -> Option<String> {
        match self.system {
            0 => None,
            1 => Some(
                "1 SYSTEM backup stays: it cannot be deleted, and expires 35 days after its table was deleted"
                    .to_owned(),
            ),
            count => Some(format!(
                "{count} SYSTEM backups stay: they cannot be deleted, and expire 35 days after their tables were deleted"
            )),
        }
    }
}

/// Lists what [`clean`] would delete, and counts what it would keep.
///
/// # Errors
/// The listings cannot be read.
pub async fn dry_run(
    target: &dyn Target,
    filter: &ResourceFilter,
) -> Result<(Vec<String>, CleanupReport), String> {
    let inventory = list(target, filter).await?;
    let resources = inventory
        .resources
        .iter()
        .map(ToString::to_string)
        .collect();
    let mut report = CleanupReport::default();
    report.update_kept_counts(inventory);
    Ok((resources, report))
}

/// Deletes the selected resources and waits up to `limit` until they are gone. `on_progress` receives progress messages.
///
/// # Errors
/// The listings cannot be read: what is left is unknown.
pub async fn clean(
    target: &dyn Target,
    filter: &ResourceFilter,
    limit: Duration,
    mut on_progress: impl FnMut(&str),
) -> Result<CleanupReport, String> {
    let mut timer = RoundTimer::new(limit);
    let mut report = CleanupReport::default();
    let mut states: BTreeMap<Resource, DeletionState> = BTreeMap::new();
    let mut empty_listings = 0;
    loop {
        let mut inventory = timer.list_with_retries(target, filter).await?;
        let resources = std::mem::take(&mut inventory.resources);
        report.update_kept_counts(inventory);
        empty_listings = if resources.is_empty() {
            empty_listings + 1
        } else {
            0
        };
        if empty_listings >= EMPTY_LISTINGS_REQUIRED {
            break;
        }
        let mut all_rejected = !resources.is_empty();
        for resource in &resources {
            let state = states.entry(resource.clone()).or_default();
            if state.rejections < ATTEMPTS_MAX {
                state.record(resource, remove(target, resource).await, &mut on_progress);
            }
            all_rejected &= state.rejections >= ATTEMPTS_MAX;
        }
        if all_rejected || timer.is_expired() {
            let reason_left = |resource: &Resource| {
                states
                    .get(resource)
                    .map_or("", |state| state.reason_left.as_str())
            };
            let left = resources
                .iter()
                .map(|resource| format!("{resource}: {}", reason_left(resource)));
            report.left = left.collect();
            states.retain(|resource, _| !resources.contains(resource));
            break;
        }
        timer.pause(target).await?;
    }
    report.deleted = states.keys().map(ToString::to_string).collect();
    Ok(report)
}

impl CleanupReport {
    /// Copies the counts of kept resources from the latest listing.
    fn update_kept_counts(&mut self, inventory: Inventory) {
        self.young = inventory.young;
        self.held = inventory.held;
        self.system = inventory.system.max(self.system);
        self.unseen = inventory.unseen;
    }
}

/// The progress of deleting one resource.
#[derive(Debug, Default)]
struct DeletionState {
    /// Whether the service has accepted a deletion request.
    accepted: bool,
    /// Whether the resource was ever too busy to be deleted.
    waited: bool,
    /// The number of consecutive rejected requests.
    rejections: u32,
    /// Why the resource may still exist, for the report.
    reason_left: String,
}

impl DeletionState {
    fn record(
        &mut self,
        resource: &Resource,
        outcome: Outcome,
        on_progress: &mut impl FnMut(&str),
    ) {
        match outcome {
            Outcome::Accepted | Outcome::Gone => {
                if !self.accepted {
                    on_progress(&format!("deleting {resource}"));
                }
                self.accepted = true;
                self.rejections = 0;
                self.reason_left = "deleted, and still listed".to_owned();
            }
            Outcome::Busy(reason_left) => {
                // A DELETING table also counts as in use, but was already reported.
                if !self.accepted && !self.waited {
                    on_progress(&format!("waiting for {resource} ({reason_left})"));
                }
                self.waited = true;
                self.rejections = 0;
                self.reason_left = reason_left;
            }
            Outcome::Refused(reason_left) => {
                self.rejections += 1;
                self.reason_left = reason_left;
            }
        }
    }
}

/// Growing pauses between rounds of deletions, within a time limit.
struct RoundTimer {
    started: Instant,
    limit: Duration,
    paused_s: f64,
    next_pause_s: f64,
}

impl RoundTimer {
    fn new(limit: Duration) -> Self {
        Self {
            started: Instant::now(),
            limit,
            paused_s: 0.0,
            next_pause_s: FIRST_PAUSE_S,
        }
    }

    /// Checks both the sum of the pauses and real time, since pauses on a virtual clock take no real time.
    fn is_expired(&self) -> bool {
        self.paused_s.max(self.started.elapsed().as_secs_f64()) >= self.limit.as_secs_f64()
    }

    async fn pause(&mut self, target: &dyn Target) -> Result<(), String> {
        let pause = Duration::from_secs_f64(self.next_pause_s);
        self.paused_s += self.next_pause_s;
        self.next_pause_s = (self.next_pause_s * 1.5).min(PAUSE_S_MAX);
        target.wait(pause).await.map_err(|error| error.to_string())
    }

    async fn list_with_retries(
        &mut self,
        target: &dyn Target,
        filter: &ResourceFilter,
    ) -> Result<Inventory, String> {
        let mut attempts = 0;
        loop {
            attempts += 1;
            match list(target, filter).await {
                Err(_) if attempts < ATTEMPTS_MAX => self.pause(target).await?,
                listed => return listed,
            }
        }
    }
}

#[cfg(test)]
mod tests;

//! Deletes the tables, backups and buckets that test runs have left behind.
//!
//! Resources are found through the service's listings, which are read until two consecutive listings are empty. No
//! state of the run is needed, so this also works after a run was killed.
//!
//! The clean-up switches off deletion protection, and waits for running restores. With `--bucket` it also waits for
//! exports, which would still write files. It covers the other region and account that cases use. In a sweep, a failed
//! listing gives status 2, with two exceptions that are only printed: the search for the exports of drills, and a
//! listing of the other region or of the buckets if access is denied or the region is not enabled.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use lookback_client::ledger::{Ledger, Resource};
use lookback_client::retry::Backoff;
use lookback_client::wait::Wait;

use super::listing::{Inventory, list};
use super::names::ResourceFilter;
use lookback_client::Target;

/// The shortest and the longest pause between two rounds of deletions.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(10));
/// How many consecutive listings must be empty. A single one may be stale.
const EMPTY_LISTINGS_REQUIRED: u32 = 2;
/// How long a clean-up outlasts an outage of AWS, where what is left costs money.
const AWS_PATIENCE: Duration = Duration::from_secs(300);
/// How long a clean-up outlasts an outage of another service, which usually means that an emulator has died.
const EMULATOR_PATIENCE: Duration = Duration::from_secs(10);

/// The retry policy of the clean-up at the end of a run, which may take `limit` in all.
pub fn backoff(target: &dyn Target, limit: Duration) -> Backoff {
    let is_aws = target.describe().name == "aws";
    let patience = if is_aws { AWS_PATIENCE } else { EMULATOR_PATIENCE };
    Backoff::default().with_patience(patience.min(limit))
}

/// The result of a clean-up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CleanupReport {
    /// Descriptions of the deleted tables, backups and buckets.
    pub deleted: Vec<String>,
    /// Tables, backups and buckets that are still there, and why.
    pub left: Vec<String>,
    /// For each run that may still be going, how many of its resources were kept.
    pub young: BTreeMap<String, usize>,
    /// How many resources were kept because a `--resume` run, which spans several invocations, may still need them.
    pub held: usize,
    /// How many SYSTEM backups remain. They cannot be deleted and expire by themselves.
    pub system: usize,
    /// A message for each listing that failed without ending the clean-up: of the second region, of the buckets, or of
    /// a restore drill's exports.
    pub unseen: Vec<String>,
    /// Whether the listing of the second region or of the buckets failed other than by a denial, which an account may
    /// intend.
    pub has_failed_listing: bool,
}

impl CleanupReport {
    /// A line about the remaining SYSTEM backups, if there are any.
    pub fn system_backups_note(&self) -> Option<String> {
        match self.system {
            0 => None,
            1 => Some(
                "1 SYSTEM backup stays: it cannot be deleted, and expires at most 35 days after its table was deleted"
                    .to_owned(),
            ),
            count => Some(format!(
                "{count} SYSTEM backups stay: they cannot be deleted, and expire at most 35 days after their tables were deleted"
            )),
        }
    }
}

/// Lists what [`clean`] would delete, and counts what it would keep.
///
/// # Errors
/// The listings cannot be read.
pub async fn dry_run(target: &dyn Target, filter: &ResourceFilter) -> Result<(Vec<String>, CleanupReport), String> {
    let inventory = list(target, filter, &Backoff::default()).await?;
    let resources = inventory.resources.iter().map(ToString::to_string).collect();
    let mut report = CleanupReport::default();
    report.update_kept_counts(inventory);
    Ok((resources, report))
}

/// Deletes the selected resources and waits up to `limit` until they are gone. `on_progress` receives progress
/// messages.
///
/// # Errors
/// The listings cannot be read: what is left is unknown.
pub async fn clean(
    target: &dyn Target,
    filter: &ResourceFilter,
    limit: Duration,
    mut on_progress: impl FnMut(&str),
) -> Result<CleanupReport, String> {
    let wait = Wait::new(limit).with_virtual_limit(limit);
    let (mut wait, backoff) = (wait.with_pauses(PAUSES.0, 0.5, PAUSES.1), backoff(target, limit));
    let mut report = CleanupReport::default();
    let (mut deleted, mut left) = (BTreeSet::new(), BTreeSet::new());
    let mut empty_listings = 0;
    loop {
        let mut inventory = list(target, filter, &backoff).await?;
        let mut resources = std::mem::take(&mut inventory.resources);
        report.update_kept_counts(inventory);
        resources.retain(|resource| !left.contains(resource));
        empty_listings = if resources.is_empty() { empty_listings + 1 } else { 0 };
        if empty_listings >= EMPTY_LISTINGS_REQUIRED {
            break;
        }
        // The filter has decided that these are the run's. A table that is DELETING needs no second request, but a
        // bucket that is listed again has been written to.
        let mut ledger = Ledger::default();
        let undeleted = resources.iter().filter(|it| matches!(it, Resource::Bucket(_)) || !deleted.contains(*it));
        undeleted.for_each(|resource| ledger.adopt(resource.clone()));
        let cleanup = ledger.clean_up(target, &mut wait, &backoff, &mut on_progress).await;
        report.left.extend(cleanup.leftovers());
        left.extend(cleanup.left.into_iter().map(|(resource, _)| resource));
        resources.retain(|resource| deleted.contains(resource));
        deleted.extend(cleanup.deleted);
        if let Err(timed_out) = wait.pause(target).await {
            for resource in resources {
                report.left.push(format!("{resource}: deleted, and still listed {timed_out}"));
                deleted.remove(&resource);
            }
            break;
        }
    }
    report.deleted = deleted.iter().map(ToString::to_string).collect();
    Ok(report)
}

impl CleanupReport {
    /// Copies the counts of kept resources from the latest listing.
    fn update_kept_counts(&mut self, inventory: Inventory) {
        self.young = inventory.young;
        self.held = inventory.held;
        self.system = inventory.system.max(self.system);
        self.unseen = inventory.unseen;
        self.has_failed_listing = inventory.has_failed_listing;
    }
}

#[cfg(test)]
mod tests;

//! Finds leftover resources through ListTables, ListBackups and ListBuckets.

use std::collections::{BTreeMap, BTreeSet};

use lookback_client::ledger::Resource;
use lookback_client::listing::{ListError, Listing};
use lookback_client::retry::Backoff;
use serde_json::{Value, json};

use super::listing_error::ListingError;
use super::names::{Disposition, ResourceFilter, run_of};
use lookback_client::Need;
use lookback_client::s3::S3Error;
use lookback_client::{Caller, Target};

/// The listed resources that test runs have created.
#[derive(Debug, Default)]
pub(super) struct Inventory {
    /// Tables, USER backups and buckets to delete, and running exports to wait for; backups first.
    pub resources: Vec<Resource>,
    /// For each run that may still be going, the number of its tables, USER backups and buckets.
    pub young: BTreeMap<String, usize>,
    /// The number of resources that are kept because a `--resume` run, which spans several invocations, may still need
    /// them.
    pub held: usize,
    /// The number of SYSTEM backups of selected tables. They cannot be deleted.
    pub system: usize,
    /// A message for each listing that failed without ending the clean-up: of the second region, or of the buckets.
    pub unseen: Vec<String>,
    /// Whether a listing in `unseen` has failed for another reason than a denial.
    pub has_failed_listing: bool,
}

impl Inventory {
    fn add_unseen(&mut self, mut why: String, error: &ListingError) {
        if !error.is_denial() {
            why += "; run `lookback sweep` to try again";
            self.has_failed_listing = true;
        }
        self.unseen.push(why);
    }
}

impl Inventory {
    /// Adds a resource that is wanted, and counts one that is kept. A backup has the `name` of its table.
    fn add(&mut self, filter: &ResourceFilter, name: &str, resource: Resource) {
        match filter.classify(name) {
            Disposition::Wanted => self.resources.push(resource),
            Disposition::Young => *self.young.entry(run_of(name).to_owned()).or_default() += 1,
            Disposition::Held => self.held += 1,
            Disposition::Foreign => {}
        }
    }
}

/// Lists the selected resources, in the run's region, and in the second region and account that cases use.
///
/// Errors: the run's own region cannot be listed or, with `--bucket`, its exports or the folders in that bucket.
pub(super) async fn list(target: &dyn Target, filter: &ResourceFilter, backoff: &Backoff) -> Result<Inventory, String> {
    let mut inventory = Inventory::default();
    let description = target.describe();
    let identities = &description.identities;
    let second_region = lookback_client::partition::other_region(&identities.region);
    let second_account = !description.lacks.contains(&Need::TwoAccounts);
    for caller in [Caller::Own]
        .into_iter()
        .chain(second_region.map(|_| Caller::OtherRegion))
        .chain(second_account.then_some(Caller::OtherAccount))
    {
        // Retry only briefly for the second region and account, which may be unreachable on purpose.
        let backoff = if caller == Caller::Own { backoff } else { &Backoff::default() };
        if let Err(error) = list_tables_and_backups(target, caller, filter, backoff, &mut inventory).await {
            let (_, _, region) = identities.of(caller);
            let why = format!("cannot list what is in {region}: {error}");
            match caller {
                Caller::Own => return Err(why),
                Caller::OtherRegion => inventory.add_unseen(why, &error),
                // A service that verifies keys has no such account.
                Caller::OtherAccount => {}
            }
        }
    }
    if target.buckets().is_some_and(|buckets| buckets.are_prefixes()) {
        list_running_exports(target, filter, backoff, &mut inventory).await.map_err(|error| error.to_string())?;
        list_buckets(target, filter, &mut inventory).await.map_err(|why| format!("cannot list --bucket: {why}"))?;
    } else if let Err(why) = list_buckets(target, filter, &mut inventory).await {
        let error = ListingError::from(why);
        inventory.add_unseen(format!("cannot list the buckets: {error}"), &error);
    }
    inventory.resources.sort();
    // A service with one namespace shows every caller the same tables and backups.
    let mut seen = BTreeSet::new();
    inventory.resources.retain(|resource| match resource {
        Resource::Table(_, name) | Resource::Backup(_, name) => seen.insert(name.clone()),
        _ => true,
    });
    Ok(inventory)
}

/// Adds the exports that are still running. The user's bucket (`--bucket`) is not deleted, so their files would appear
/// in it after the clean-up.
async fn list_running_exports(
    target: &dyn Target,
    filter: &ResourceFilter,
    backoff: &Backoff,
    inventory: &mut Inventory,
) -> Result<(), ListingError> {
    for export in offered(Listing::EXPORTS.read(target, Caller::Own, json!({ "MaxResults": 25 }), backoff).await)? {
        let text = |member: &str| export.get(member).and_then(Value::as_str).unwrap_or_default();
        let table = text("ExportArn").split('/').nth(1).unwrap_or_default();
        if text("ExportStatus") == "IN_PROGRESS" && filter.classify(table) == Disposition::Wanted {
            inventory.resources.push(Resource::RunningExport(text("ExportArn").to_owned()));
        }
    }
    Ok(())
}

/// Adds the buckets that test runs have created. A target without S3 has none.
async fn list_buckets(target: &dyn Target, filter: &ResourceFilter, inventory: &mut Inventory) -> Result<(), S3Error> {
    let Some(buckets) = target.buckets() else {
        return Ok(());
    };
    let names = match buckets.names().await {
        Err(S3Error::NoS3(_)) => return Ok(()),
        names => names?,
    };
    for name in names {
        inventory.add(filter, &name, Resource::Bucket(name.clone()));
    }
    Ok(())
}

async fn list_tables_and_backups(
    target: &dyn Target,
    caller: Caller,
    filter: &ResourceFilter,
    backoff: &Backoff,
    inventory: &mut Inventory,
) -> Result<(), ListingError> {
    for name in offered(Listing::TABLES.read(target, caller, json!({ "Limit": 100 }), backoff).await)? {
        let Some(name) = name.as_str() else { continue };
        let table = Resource::Table(caller, name.to_owned());
        inventory.add(filter, name, table);
    }
    let all_backups = json!({ "Limit": 100, "BackupType": "ALL" });
    for backup in offered(Listing::BACKUPS.read(target, caller, all_backups, backoff).await)? {
        let text = |member: &str| backup.get(member).and_then(Value::as_str);
        let (Some(table), Some(arn)) = (text("TableName"), text("BackupArn")) else {
            continue;
        };
        match text("BackupType") {
            Some("SYSTEM") => inventory.system += usize::from(filter.classify(table) == Disposition::Wanted),
            _ => inventory.add(filter, table, Resource::Backup(caller, arn.to_owned())),
        }
    }
    Ok(())
}

/// The entries of a listing. A service that does not implement it has none.
fn offered(listed: Result<Vec<Value>, ListError>) -> Result<Vec<Value>, ListingError> {
    match listed {
        Ok(entries) => Ok(entries),
        Err(ListError::Unsupported(_)) => Ok(Vec::new()),
        Err(ListError::Rejected(operation, answer)) => Err(ListingError::rejected(operation, &answer)),
        Err(ListError::Unreachable(error)) => Err(error.into()),
        Err(error @ ListError::Endless(..)) => Err(ListingError::without_code(error.to_string())),
    }
}

//! Finds leftover resources through ListTables, ListBackups and ListBuckets.
//!
//! `ResourceFilter::classify` sorts them by name: to delete (`Wanted`), too recent (`Young`), needed by a `--resume` run
//! (`Held`), or not selected (`Foreign`).

use serde_json::{Value, json};

use super::listing_error::ListingError;
use super::names::{Disposition, ResourceFilter};
use super::removal::Resource;
use crate::target::buckets::S3Error;
use crate::target::{Caller, Request, Target, retry};
use lookback_client::pagination::Cursors;

/// The listed resources that test runs have created.
#[derive(Debug, Default)]
pub(super) struct Inventory {
    /// Tables, USER backups and buckets to delete, and running exports to wait for; backups first.
    pub resources: Vec<Resource>,
    /// The number of tables, USER backups and buckets that are kept because their run started too recently.
    pub young: usize,
    /// The number of resources that are kept because a `--resume` run, which spans several invocations, may still need them.
    pub held: usize,
    /// The number of SYSTEM backups of selected tables. They cannot be deleted.
    pub system: usize,
    /// A message for each listing that failed without ending the clean-up: of the second region, or of the buckets.
    pub unseen: Vec<String>,
}

/// Lists the selected resources, in the run's region and in the second region that cases use.
///
/// Errors: the run's own region cannot be listed or, with `--bucket`, its exports or the folders in that bucket.
pub(super) async fn list(
    target: &dyn Target,
    filter: &ResourceFilter,
) -> Result<Inventory, String> {
    let mut inventory = Inventory::default();
    let second_region =
        lookback_client::partition::other_region(&target.describe().identities.region);
    for caller in [Caller::Own]
        .into_iter()
        .chain(second_region.map(|_| Caller::OtherRegion))
    {
        if let Err(error) = list_tables_and_backups(target, caller, filter, &mut inventory).await {
            let (_, _, region) = target.describe().identities.of(caller);
            let why = format!("cannot list what is in {region}: {error}");
            if caller == Caller::Own {
                return Err(why);
            }
            inventory.unseen.push(why + error.advice());
        }
    }
    if target
        .buckets()
        .is_some_and(|buckets| buckets.are_prefixes())
    {
        list_running_exports(target, filter, &mut inventory)
            .await
            .map_err(|error| error.to_string())?;
        list_buckets(target, filter, &mut inventory)
            .await
            .map_err(|why| format!("cannot list --bucket: {why}"))?;
    } else if let Err(why) = list_buckets(target, filter, &mut inventory).await {
        let error = ListingError::from(why);
        let why = format!("cannot list the buckets: {error}{}", error.advice());
        inventory.unseen.push(why);
    }
    inventory.resources.sort();
    Ok(inventory)
}

/// Adds the exports that are still running. The user's bucket (`--bucket`) is not deleted, so their files would appear in it
/// after the clean-up.
async fn list_running_exports(
    target: &dyn Target,
    filter: &ResourceFilter,
    inventory: &mut Inventory,
) -> Result<(), ListingError> {
    for export in read_all_pages(target, Caller::Own, &LIST_EXPORTS).await? {
        let text = |member: &str| {
            export
                .get(member)
                .and_then(Value::as_str)
                .unwrap_or_default()
        };
        let table = text("ExportArn").split('/').nth(1).unwrap_or_default();
        if text("ExportStatus") == "IN_PROGRESS" && filter.classify(table) == Disposition::Wanted {
            inventory
                .resources
                .push(Resource::RunningExport(text("ExportArn").to_owned()));
        }
    }
    Ok(())
}

/// Adds the buckets that test runs have created. A target without S3 has none.
async fn list_buckets(
    target: &dyn Target,
    filter: &ResourceFilter,
    inventory: &mut Inventory,
) -> Result<(), S3Error> {
    let Some(buckets) = target.buckets() else {
        return Ok(());
    };
    let names = match buckets.names().await {
        Err(S3Error::NoS3(_)) => return Ok(()),
        names => names?,
    };
    for name in names {
        match filter.classify(&name) {
            Disposition::Wanted => inventory.resources.push(Resource::Bucket(name)),
            Disposition::Young => inventory.young += 1,
            Disposition::Held => inventory.held += 1,
            Disposition::Foreign => {}
        }
    }
    Ok(())
}

async fn list_tables_and_backups(
    target: &dyn Target,
    caller: Caller,
    filter: &ResourceFilter,
    inventory: &mut Inventory,
) -> Result<(), ListingError> {
    for name in read_all_pages(target, caller, &LIST_TABLES).await? {
        let Some(name) = name.as_str() else { continue };
        match filter.classify(name) {
            Disposition::Wanted => inventory
                .resources
                .push(Resource::Table(caller, name.to_owned())),
            Disposition::Young => inventory.young += 1,
            Disposition::Held => inventory.held += 1,
            Disposition::Foreign => {}
        }
    }
    for backup in read_all_pages(target, caller, &LIST_BACKUPS).await? {
        let text = |member: &str| backup.get(member).and_then(Value::as_str);
        let (Some(table), Some(arn)) = (text("TableName"), text("BackupArn")) else {
            continue;
        };
        let is_system = text("BackupType") == Some("SYSTEM");
        match filter.classify(table) {
            Disposition::Wanted if is_system => inventory.system += 1,
            Disposition::Wanted => inventory
                .resources
                .push(Resource::Backup(caller, arn.to_owned())),
            Disposition::Young if !is_system => inventory.young += 1,
            Disposition::Held if !is_system => inventory.held += 1,
            _ => {}
        }
    }
    Ok(())
}

/// The ARNs of a table's USER backups; empty if the listing fails.
pub(crate) async fn backups_of(target: &dyn Target, caller: Caller, table: &str) -> Vec<String> {
    let listing = Listing {
        filter_member: Some(("TableName", table)),
        ..LIST_BACKUPS
    };
    let listed = read_all_pages(target, caller, &listing)
        .await
        .unwrap_or_default();
    let arn = |backup: &Value| {
        let text = |member: &str| backup.get(member).and_then(Value::as_str);
        // The service may ignore the filter, and these backups are going to be deleted.
        let is_wanted = text("TableName") == Some(table) && text("BackupType") != Some("SYSTEM");
        text("BackupArn").filter(|_| is_wanted).map(str::to_owned)
    };
    listed.iter().filter_map(arn).collect()
}

/// The request and response members of a paginated List operation.
struct Listing<'a> {
    operation: &'static str,
    /// The response member that holds the list.
    elements: &'static str,
    /// The response member that holds the pagination cursor.
    cursor: &'static str,
    /// The request member that takes the cursor.
    cursor_input: &'static str,
    /// A further request member and its value.
    filter_member: Option<(&'static str, &'a str)>,
}

const LIST_TABLES: Listing<'static> = Listing {
    operation: "ListTables",
    elements: "TableNames",
    cursor: "LastEvaluatedTableName",
    cursor_input: "ExclusiveStartTableName",
    filter_member: None,
};

const LIST_BACKUPS: Listing<'static> = Listing {
    operation: "ListBackups",
    elements: "BackupSummaries",
    cursor: "LastEvaluatedBackupArn",
    cursor_input: "ExclusiveStartBackupArn",
    filter_member: Some(("BackupType", "ALL")),
};

const LIST_EXPORTS: Listing<'static> = Listing {
    operation: "ListExports",
    elements: "ExportSummaries",
    cursor: "NextToken",
    cursor_input: "NextToken",
    filter_member: None,
};

async fn read_all_pages(
    target: &dyn Target,
    caller: Caller,
    listing: &Listing<'_>,
) -> Result<Vec<Value>, ListingError> {
    let mut elements = Vec::new();
    let mut cursor: Option<Value> = None;
    let mut cursors = Cursors::default();
    loop {
        let mut body = if listing.operation == LIST_EXPORTS.operation {
            json!({ "MaxResults": 25 })
        } else {
            json!({ "Limit": 100 })
        };
        if let Some(body) = body.as_object_mut() {
            if let Some((name, value)) = listing.filter_member {
                body.insert(name.to_owned(), value.into());
            }
            if let Some(cursor) = cursor {
                body.insert(listing.cursor_input.to_owned(), cursor);
            }
        }
        let request = Request {
            caller,
            ..Request::of(listing.operation, &body)
        };
        let answer = retry::call(target, &request).await?;
        if answer.not_implemented().is_some() {
            return Ok(elements);
        }
        if !answer.is_ok() {
            return Err(ListingError::rejected(listing.operation, &answer));
        }
        let page = answer
            .json
            .as_ref()
            .and_then(|json| json.get(listing.elements));
        elements.extend(
            page.and_then(Value::as_array)
                .into_iter()
                .flatten()
                .cloned(),
        );
        cursor = answer
            .json
            .as_ref()
            .and_then(|json| json.get(listing.cursor))
            .filter(|cursor| !cursor.is_null())
            .cloned();
        let Some(cursor) = &cursor else {
            return Ok(elements);
        };
        let advanced = cursors.advance_within_limits(cursor, elements.len());
        advanced.map_err(|problem| {
            ListingError::without_code(format!("{} returns {problem}", listing.operation))
        })?;
    }
}

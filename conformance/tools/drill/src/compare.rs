//! The comparison stage of a drill: checks the schema, settings, items and indexes of the restored table (the copy),
//! and adds the results to the report. A *given* copy is an existing table (`--copy`, `--restore-job`), which clients
//! may write to.

mod data;
mod expiry;
mod export;
mod index_queries;
mod indexes;
mod lookups;
mod schema;
mod settings;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_command::CommandError;
use lookback_export_files::table::TableScan;

use crate::json::JsonPointerExt;
use crate::plan::{Point, SettingsThen, capacity};
use crate::record::{Check, Report, Status};
use crate::restore::{Restored, Work};
use indexes::{Checksum, ExpectedIndexes, scan_checksum};
use lookups::ItemSample;

/// A copy whose items have been read, with what they imply for its indexes and lookups.
pub struct Scanned {
    scan: TableScan,
    /// What the Scan has collected. Only a given copy has the checksum of all items, which detects later changes to it.
    observers: Arc<(ExpectedIndexes, ItemSample, Option<Checksum>)>,
}

/// Compares the schema, the settings and the items.
pub async fn content(
    work: &Work,
    Restored { copy, export_arn }: Restored,
    report: &mut Report,
) -> Result<Scanned, CommandError> {
    let (plan, copy) = (&work.plan, &copy);
    let then = plan.settings_then();
    let names_then = plan.point.as_ref().and_then(Point::index_names);
    let source = plan.expected_schema();
    if then == SettingsThen::Unknown {
        let key_then = plan.point.as_ref().and_then(Point::partition_key);
        report.checks.extend(schema::check_without_source(copy, key_then, names_then.as_ref()));
        let limitation = "That the copy has the key, the indexes and the settings of the table of that time, which no longer exists.";
        report.not_proved.push(limitation.to_owned());
    } else {
        work.progress.set("comparing the settings");
        let check = schema::check(&source, copy, then, names_then.as_ref());
        report.checks.push(check);
        report.settings = settings::compare(plan, copy).await;
        let limitations = settings::not_proved(plan, copy, &report.settings);
        report.not_proved.extend(limitations);
    }
    let target = plan.copy_service.target.clone();
    let mut scan = TableScan::of(target, plan.copy_name(), copy, plan.options.segments)?;
    scan.units_per_s = capacity::copy_read_rate(plan, None);
    let source_items = plan.source_description.count("/ItemCount");
    scan.items_estimate.fetch_max(source_items, Ordering::Relaxed);
    // The Scan that compares the data also computes the expected index contents and samples keys to look up.
    let observers = Arc::new((
        ExpectedIndexes::of(copy, &scan.key, |index| schema::basis(&source, index, then, names_then.as_ref())),
        ItemSample::new(&scan.key),
        plan.options.copy.is_some().then(Checksum::default),
    ));
    let (mut observed_scan, shared_observers) = (scan.clone(), Arc::clone(&observers));
    observed_scan.observer = Some(Arc::new(move |item| {
        shared_observers.0.add(item);
        shared_observers.1.add(item);
        if let Some(checksum) = &shared_observers.2 {
            checksum.add(item.digest());
        }
    }));
    data::compare(work, observed_scan, export_arn.transpose()?, report).await?;
    Ok(Scanned { scan, observers })
}

/// Checks that the indexes, GetItem and Query agree with the Scan. This is the last comparison, so it sets
/// `report.is_complete`.
pub async fn reads(work: &Work, scanned: Scanned, report: &mut Report) -> Result<(), CommandError> {
    let mut checks = Vec::new();
    let result = check_reads(work, &scanned, &mut checks).await;
    // Clients or time to live may have changed a given copy since the first Scan. A mismatch then proves nothing.
    if let Some(before) = scanned.observers.2.as_ref().map(Checksum::get)
        && checks.iter().any(|it| it.status == Status::Failed)
        && scan_checksum(work, scanned.scan.clone(), None, before.0).await? != before
    {
        for check in checks.iter_mut().filter(|it| it.status == Status::Failed) {
            check.status = Status::Unproved;
            check.detail += ", but the copy has changed since its Scan; drill a copy without writes or time to live";
        }
    }
    report.checks.extend(checks);
    report.is_complete = result.is_ok();
    result
}

async fn check_reads(work: &Work, scanned: &Scanned, checks: &mut Vec<Check>) -> Result<(), CommandError> {
    let ((indexes, sample, _), scan) = (&*scanned.observers, &scanned.scan);
    indexes.check(work, scan, checks).await?;
    work.progress.set("looking up a sample of keys");
    checks.extend(sample.check(&work.plan.copy_service, scan).await?);
    Ok(())
}

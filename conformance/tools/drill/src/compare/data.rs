//! Compares the items of the restored table (the copy) with an export of the source table, or with the live source
//! table.
//!
//! A difference is not necessarily an error: a restore may read each item at any time within a window around the
//! restored instant, the *band*. So if the copy differs from its new export, the drill looks for writes in the band
//! with up to 33 incremental exports, or 75 for a recovery point. They show the table every five seconds for a minute
//! on either side of the instant, and every second within the band of a point in time. A differing item is:
//!
//! - right if the table had that value within the band;
//! - undecided if not, but the item was written within the band;
//! - wrong if the item was last written before the band.
//!
//! An item without any recorded write is wrong too, with two exceptions, because an item that is created and deleted
//! between two exports may leave no record. It is undecided if the exports of this table demonstrably omit changes, or
//! if it is an extra item and some item was written within the band.
//!
//! If recovery was enabled less than 17 minutes before the instant, the drill has to wait for later exports, and more
//! keys may stay undecided. A write that both the restore and the export have lost is not seen.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use indicatif::ProgressBar;
use lookback_command::{CommandError, Shard, counted};
use lookback_export_files::band::{DifferenceClassification, Refinements, RestoreWindow};
use lookback_export_files::lookup::Difference;
use lookback_export_files::scan::is_in_shard;
use lookback_export_files::table::TableScan;
use lookback_export_files::{self as verify, Expiry, Extent, Extras, Verified};
use lookback_formats::manifest::ManifestTime;
use lookback_formats::verify::JsonItem;
use serde_json::Value;

use super::{expiry, export};
use crate::json::seconds;
use crate::options::{Bucket, Origin};
use crate::plan::export_periods::ExportPeriods;
use crate::plan::{ComparedWith, Plan, Point};
use crate::record::{Data, Report, Status};
use crate::restore::{Work, exports};
use crate::verifier::{VerifierInputs, verifier_inputs};

/// Scans the whole copy once, compares it with the plan's reference (an export or the live table), and adds the result
/// to `report`. `export_arn` identifies the full export, if that has already been started. Without a reference, the
/// copy is only scanned, and the result is [`Status::Unproved`].
pub async fn compare(
    work: &Work,
    mut copy: TableScan,
    export_arn: Option<String>,
    report: &mut Report,
) -> Result<(), CommandError> {
    let (plan, service) = (&work.plan, &work.plan.service);
    let shard = plan.options.shard;
    let items_in_shard = (shard != Shard::default()).then(|| count_in_shard(&mut copy, shard));
    let mut tables = vec![copy.clone()];
    let (location, reference) = match &plan.compared_with {
        ComparedWith::NewExport(bucket) => {
            work.progress.set("waiting for the export");
            let arn = match export_arn {
                Some(arn) => arn,
                None => exports::start_full(work, bucket).await?,
            };
            (exports::wait_for_location(plan, bucket, &arn).await?, "the export of the same instant")
        }
        ComparedWith::GivenExport(location) => (location.clone(), "the given export"),
        ComparedWith::Live(rate) => {
            let (target, segments) = (service.target.clone(), plan.options.segments);
            let mut live = TableScan::of(target, &plan.table, plan.newest_description(), segments)?;
            live.limit_rate(*rate);
            tables.push(live.clone());
            (live.location(), Data::LIVE)
        }
        ComparedWith::Nothing => return scan_without_comparing(work, copy, report).await,
    };
    work.progress.set_with_scan(&format!("comparing the copy with {reference}"), tables.last().unwrap_or(&copy));
    let (mut options, extras) = verifier_inputs(&plan.options, &location);
    options.against = Some(copy.location());
    let inputs = (
        options,
        Extras {
            tables,
            cancel: work.cancel.clone(),
            keeps_differences: plan.options.bucket.is_some() || plan.is_copy_successor,
            ..extras
        },
    );
    let (started, (options, extras)) = (Instant::now(), inputs.clone());
    let verified = work
        .run_blocking(move |runtime| verify::verify_with(&options, &extras, runtime, &ProgressBar::hidden()))
        .await?;
    report.times.comparison_s = Some(started.elapsed().as_secs_f64());
    if verified.report.findings.first().is_some_and(|finding| finding.object == copy.location()) {
        let detail = "a Scan of the copy returns a key twice";
        report.add_check("data", Status::Failed, detail);
        return Ok(());
    }
    let mut data = unclassified_result(&verified.report, reference, copy.items_read.load(Ordering::Relaxed))?;
    data.items_in_shard = items_in_shard.map(|count| count.load(Ordering::Relaxed));
    data.doubt = export::doubt(plan, &verified).await;
    let (expiry, expiry_error) = match plan.compared_with {
        ComparedWith::Live(_) => (None, None),
        ComparedWith::GivenExport(_) if !plan.is_copy_successor => (None, None),
        _ => match expiry::read(plan, &data).await {
            Ok(expiry) => (expiry, None),
            Err(error) => (None, Some(error)),
        },
    };
    let mut classification_result = Ok(());
    match &plan.compared_with {
        ComparedWith::Live(_) => {
            // Later writes may explain any difference from the live table, so all count as drift.
            data.drifted = std::mem::take(&mut data.undecided);
        }
        ComparedWith::NewExport(_) if data.doubt.is_some() => {
            "the new export".clone_into(&mut data.compared_with);
        }
        ComparedWith::NewExport(bucket) if data.undecided > 0 => {
            classification_result =
                classify_differences(work, bucket, verified, inputs, expiry, &mut data, &mut report.not_proved).await
        }
        // Not for the copy of a backup: any write within a minute of the instant may make it differ from the export.
        ComparedWith::GivenExport(_)
            if plan.is_copy_successor
                && !plan.options.is_copy_of_backup
                && data.doubt.is_none()
                && data.undecided > 0 =>
        {
            if let Extent::Unknown(why) = verified.extent(service.target.as_ref()).await {
                report.not_proved.push(format!("That the export has no filter and no projection, which would make items look extra or changed: {why}."));
            }
            classification_result = classify_by_export_alone(work, verified, inputs.0, expiry, &mut data).await
        }
        _ => {}
    }
    if !plan.options.shows_values {
        data.examples.iter_mut().for_each(hide_values);
    }
    report.not_proved.extend(limitations(&data, plan));
    if let Some(error) = expiry_error {
        expiry::allow_for_unknown(&mut data, &error);
    }
    report.data = Some(data);
    classification_result
}

/// Makes a Scan count its items whose keys lie in the shard. The verifier reads all items, but compares only those.
fn count_in_shard(scan: &mut TableScan, shard: Shard) -> Arc<AtomicU64> {
    let count = Arc::new(AtomicU64::new(0));
    let (shared, key, observer) = (Arc::clone(&count), scan.key.clone(), scan.observer.take());
    scan.observer = Some(Arc::new(move |item: &JsonItem<'_>| {
        if let Some(observer) = &observer {
            observer(item);
        }
        if item.key(&key).is_some_and(|(digest, _)| is_in_shard(shard, digest)) {
            shared.fetch_add(1, Ordering::Relaxed);
        }
    }));
    count
}

async fn scan_without_comparing(work: &Work, copy: TableScan, report: &mut Report) -> Result<(), CommandError> {
    let (items, cancel) = (Arc::clone(&copy.items_read), work.cancel.clone());
    work.progress.set_with_scan("reading the copy", &copy);
    work.run_blocking(move |runtime| copy.observe(runtime, &cancel)).await?;
    let detail = format!(
        "the copy has {}, but the table no longer exists in this account; --export names an export to compare with",
        counted(items.load(Ordering::Relaxed), "item")
    );
    report.add_check("data", Status::Unproved, detail);
    Ok(())
}

/// Converts a verification report to the drill's result. All differences start as `undecided`, that is, not yet
/// classified.
fn unclassified_result(verification: &verify::Report, reference: &str, items: u64) -> Result<Data, CommandError> {
    let unusable = |cause: String| CommandError(format!("{reference} cannot be used: {cause}"));
    // The finding's own text is left out of the error, because it may quote an item.
    if let Some(finding) = verification.findings.first() {
        return Err(unusable(format!("{} is damaged ({})", finding.object, finding.check.name())));
    }
    let comparison = verification.comparison.as_ref().filter(|_| verification.sound || verification.is_damaged());
    let comparison = comparison
        .ok_or_else(|| unusable("it cannot be fully verified; `lookback verify-export` says why".to_owned()))?;
    Ok(Data {
        compared_with: reference.to_owned(),
        items,
        difference_counts: comparison.difference_counts.clone(),
        undecided: comparison.difference_counts.values().sum(),
        examples: comparison.differences.clone(),
        ..Data::default()
    })
}

/// Classifies the differences with incremental exports around the restored instant. A write within the band can explain
/// a difference.
async fn classify_differences(
    work: &Work,
    bucket: &Bucket,
    verified: Verified,
    (options, extras): VerifierInputs,
    expiry: Option<Expiry>,
    data: &mut Data,
    not_proved: &mut Vec<String>,
) -> Result<(), CommandError> {
    let plan = &work.plan;
    let recovery_window = exports::wait_until_exportable(work, plan.instant_us).await?;
    let Some(periods) = ExportPeriods::new(plan.instant_us, plan.band(), recovery_window.earliest_us) else {
        let or_else = plan.point.as_ref().map_or("", |_| ", or the band lasts a day or more");
        not_proved.push(format!(
            "Which keys were written around the instant: the recovery window starts too late to show it{or_else}."
        ));
        return Ok(());
    };
    work.progress.set(&format!(
        "judging {} by {}",
        counted(data.undecided, "difference"),
        counted(periods.sample_times_us.len(), "incremental export")
    ));
    exports::wait_until_exportable(work, periods.end_us()).await?;
    // Each export covers the period between `base_us`, which all of them share, and one sample time.
    let mut started_exports = Vec::new();
    for sample_us in periods.sample_times_us {
        let arn = exports::start_incremental(work, bucket, periods.base_us, sample_us).await?;
        started_exports.push((sample_us, arn));
    }
    let (from_us, to_us) = periods.tolerance_window_us.clone().into_inner();
    data.band = Some([from_us, to_us].map(ManifestTime));
    let mut samples = Vec::new();
    for (sample_us, arn) in started_exports {
        let location = exports::wait_for_location(plan, bucket, &arn).await?;
        samples.push((sample_us, location));
    }
    let restore_window = RestoreWindow { instants_us: periods.tolerance_window_us, base_us: periods.base_us, samples };
    let copied_point = plan.point.as_ref().filter(|it| it.is_band_too_long);
    let refinements =
        Refinements { proving_us: Some(copied_point.map_or(periods.proving_window_us, Point::proving_us)), expiry };
    let mut classified = work
        .run_blocking(move |runtime| verified.classify_refined(restore_window, refinements, &options, &extras, runtime))
        .await?;
    if copied_point.is_some() && classified.explained_outside > 0 {
        not_proved.push(format!(
            "That the band lasts long enough to explain {}: the recovery point is a copy, and its original was not found.",
            counted(std::mem::take(&mut classified.explained_outside), "key")
        ));
    }
    if classified.unrecorded > 0 {
        not_proved.push(format!(
            "The exports record no write that explains {}. They could omit one that was undone within {} s, but show no \
             sign of that in this table.",
            counted(classified.unrecorded, "wrong item"), seconds(periods.step_us)
        ));
    }
    store_classification(classified, data);
    Ok(())
}

/// Classifies the differences of a copy whose source table is gone, so that no incremental export can show its writes.
/// Every difference from the export is then a violation, except for expired items. If there are no more violations than
/// `--tolerate` allows, they count as undecided.
async fn classify_by_export_alone(
    work: &Work,
    verified: Verified,
    options: verify::Options,
    expiry: Option<Expiry>,
    data: &mut Data,
) -> Result<(), CommandError> {
    let mut classified =
        work.run_blocking(move |_| verified.classify_without_window(expiry.as_ref(), &options)).await?;
    if classified.violations <= work.plan.options.tolerated {
        classified.undecided += std::mem::take(&mut classified.violations);
    }
    store_classification(classified, data);
    Ok(())
}

fn store_classification(classified: DifferenceClassification, data: &mut Data) {
    data.within_band = classified.explained;
    data.undecided = classified.undecided;
    data.violations = classified.violations;
    data.right_in_a_backup = classified.explained_outside;
    data.expired = classified.expired;
    data.examples = classified.examples;
}

fn hide_values(difference: &mut Difference) {
    difference.key = Value::Null;
    for attribute in &mut difference.attributes {
        (attribute.expected, attribute.found) = (None, None);
    }
}

/// What this comparison cannot prove, as sentences for the "not proved" section of the report.
fn limitations(data: &Data, plan: &Plan) -> Vec<String> {
    let shard = plan.options.shard;
    let of_live = format!(
        "That the copy is the table as of the instant: later writes and a faulty restore look alike. To tell them apart, {}.",
        plan.proof().advice()
    );
    let general = match plan.compared_with {
        ComparedWith::NewExport(_) => {
            "That the service kept every acknowledged write: one that both the restore and the export lack does not show."
        }
        ComparedWith::Live(_) => &of_live,
        _ if plan.is_system_backup && plan.options.has_no_later_writes => {
            "That nothing was written after the export, as --no-later-writes states."
        }
        _ if plan.is_copy_successor && data.doubt.is_none() => {
            "That the earlier table was not written within a minute of the instant. If it was, a correct copy may differ from the export in those keys: give their number as --tolerate."
        }
        _ if data.doubt.is_none() && plan.options.origin != Origin::Latest => {
            "Which keys were written within the band: one export does not show that, so such a write and a faulty restore look alike."
        }
        _ => "That the given export is of the same instant: writes between the two and a faulty restore look alike.",
    };
    let unexplained = data.undecided.saturating_sub(data.right_in_a_backup + data.expired);
    let undecided = (unexplained > 0 && data.band.is_some()).then(|| {
        format!(
            "The state of {}. A write near the instant may explain it, and exports do not keep every version.",
            counted(unexplained, "key")
        )
    });
    let expired = (data.expired > 0).then(|| {
        format!(
            "That the copy ever had {}: its time to live is on, and may have deleted what is missing.",
            counted(data.expired, "expired item")
        )
    });
    let outside_shard = (shard != Shard::default()).then(|| format!("Anything about the keys outside shard {shard}."));
    undecided.into_iter().chain(expired).chain(outside_shard).chain([general.to_owned()]).collect()
}

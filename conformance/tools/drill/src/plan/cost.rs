//! Estimates the cost of a restore drill at AWS list prices.

use lookback_client::prices::{self, gigabytes};

use super::capacity::{self, ON_DEMAND, READ_UNITS, WRITE_UNITS};
use super::{ComparedWith, Plan, export_periods};
use crate::description;
use crate::json::JsonPointerExt;

/// How long the restore, the exports and the clean-up are assumed to take.
const WAITING_HOURS: f64 = 2.0;

/// The line items of the bill, in dollars.
pub fn line_items(plan: &Plan) -> Vec<(String, f64)> {
    if plan.ending.is_some() {
        return Vec::new();
    }
    let source = &plan.expected_copy();
    let size_gb = |part| gigabytes(capacity::bytes(source, part));
    let table_gb = size_gb(source);
    let indexes_gb: f64 = description::indexes(source).map(size_gb).sum();
    let vectors_gb: f64 = description::vectors(source).iter().map(size_gb).sum();
    let restored_gb = table_gb + indexes_gb + vectors_gb;
    let hours = WAITING_HOURS + capacity::read_time_s(plan) / 3_600.0;
    let mut line_items = Vec::new();
    if plan.options.copy.is_none() {
        let hourly_capacity_costs =
            capacity::table_and_indexes(source).filter(|_| !plan.overrides(ON_DEMAND)).map(|part| {
                part.count(READ_UNITS) as f64 * prices::READ_CAPACITY_UNIT_HOUR
                    + part.count(WRITE_UNITS) as f64 * prices::WRITE_CAPACITY_UNIT_HOUR
            });
        let hourly_cost =
            hourly_capacity_costs.sum::<f64>() + restored_gb * prices::STORAGE_GB_MONTH / prices::MONTH_HOURS;
        let price = match &plan.point {
            Some(point) if point.is_cold() => prices::COLD_RESTORE_GB,
            _ => prices::RESTORE_GB,
        };
        line_items.push(("restore".to_owned(), restored_gb * price));
        // A recovery point is in the copy's region already.
        if plan.point.is_none() && plan.copy_service.region() != plan.service.region() {
            let amount = restored_gb * prices::TRANSFER_BETWEEN_REGIONS_GB;
            line_items.push(("transfer to the other region".to_owned(), amount));
        }
        line_items.push((format!("{hours:.1} hours of the copy"), hourly_cost * hours));
    }
    let live_table_gb = match (&plan.compared_with, &plan.live_description) {
        (ComparedWith::Live(_), Some(live)) => table_gb.max(gigabytes(live.count("/TableSizeBytes"))),
        _ => 0.0,
    };
    // Indexes are read with eventual consistency, at half the price.
    let read_units = (table_gb + live_table_gb + indexes_gb / 2.0) / gigabytes(prices::READ_UNIT_BYTES);
    line_items.push(("reads".to_owned(), read_units * prices::READ_REQUEST_UNIT));
    if matches!(plan.compared_with, ComparedWith::NewExport(_)) {
        // The start of the recovery window is given as 0, so that it does not limit the number of exports.
        let incremental_export_count = export_periods::ExportPeriods::new(plan.instant_us, plan.band(), 0)
            .map_or(0, |periods| periods.sample_times_us.len());
        let incremental_cost = incremental_export_count as f64
            * gigabytes(prices::INCREMENTAL_EXPORT_BYTES_MIN)
            * prices::INCREMENTAL_EXPORT_GB;
        let storage = prices::S3_STORAGE_GB_MONTH * hours / prices::MONTH_HOURS;
        line_items.push(("exports".to_owned(), table_gb * (prices::FULL_EXPORT_GB + storage) + incremental_cost));
    }
    // The table is downloaded twice: as the copy, and as the export or live table that it is compared with.
    line_items.push((
        "transfer, if this machine is outside AWS".to_owned(),
        (2.0 * table_gb + indexes_gb) * prices::TRANSFER_OUT_GB,
    ));
    line_items
}

//! Estimates the cost of a restore drill at AWS list prices. The *copy* is the restored table.

use lookback_client::prices::{self, gigabytes};

use crate::json::JsonPointerExt;
use crate::plan::{ComparedWith, Plan};
use crate::{export_periods, indexes};

/// How long the copy and the exports are assumed to exist.
const LIFETIME_HOURS: f64 = 2.0;

/// The line items of the bill, in dollars.
pub fn line_items(plan: &Plan) -> Vec<(&'static str, f64)> {
    let table_gb = gigabytes(plan.source_description.count("/TableSizeBytes"));
    let indexes_gb: f64 = indexes::descriptions(&plan.source_description)
        .map(|index| gigabytes(plan.index_bytes(index)))
        .sum();
    let table_and_indexes = std::iter::once(&plan.source_description)
        .chain(indexes::descriptions(&plan.source_description));
    let hourly_capacity_costs = table_and_indexes
        .filter(|_| !plan.restores_as_on_demand())
        .map(|description| {
            description.count("/ProvisionedThroughput/ReadCapacityUnits") as f64
                * prices::READ_CAPACITY_UNIT_HOUR
                + description.count("/ProvisionedThroughput/WriteCapacityUnits") as f64
                    * prices::WRITE_CAPACITY_UNIT_HOUR
        });
    let hourly_cost = hourly_capacity_costs.sum::<f64>()
        + (table_gb + indexes_gb) * prices::STORAGE_GB_MONTH / prices::MONTH_HOURS;
    let live_table_gb = if matches!(plan.compared_with, ComparedWith::Live(_)) {
        table_gb
    } else {
        0.0
    };
    // Indexes are read with eventual consistency, at half the price.
    let read_units =
        (table_gb + live_table_gb + indexes_gb / 2.0) / gigabytes(prices::READ_UNIT_BYTES);
    let mut line_items = vec![
        ("restore", (table_gb + indexes_gb) * prices::RESTORE_GB),
        ("two hours of the copy", hourly_cost * LIFETIME_HOURS),
        ("reads", read_units * prices::READ_REQUEST_UNIT),
    ];
    if matches!(plan.compared_with, ComparedWith::NewExport(_)) {
        // The start of the recovery window is given as 0, so that it does not limit the number of exports.
        let incremental_export_count =
            export_periods::ExportPeriods::new(plan.instant_us, plan.backup_arn().is_some(), 0)
                .map_or(0, |periods| periods.sample_times_us.len());
        let incremental_cost = incremental_export_count as f64
            * gigabytes(prices::INCREMENTAL_EXPORT_BYTES_MIN)
            * prices::INCREMENTAL_EXPORT_GB;
        line_items.push((
            "exports",
            table_gb
                * (prices::FULL_EXPORT_GB
                    + prices::S3_STORAGE_GB_MONTH * LIFETIME_HOURS / prices::MONTH_HOURS)
                + incremental_cost,
        ));
    }
    // The table is downloaded twice: as the copy, and as the export or live table that it is compared with.
    line_items.push((
        "transfer, if this machine is outside AWS",
        (2.0 * table_gb + indexes_gb) * prices::TRANSFER_OUT_GB,
    ));
    line_items
}

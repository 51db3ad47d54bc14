//! Chooses the capacity of the restored table (the copy), and estimates how long reading it takes.
//!
//! The copy gets on-demand billing if it would otherwise inherit more than 25 write units or exceed the account's
//! capacity. It gets more read capacity than the table if reading it would otherwise take over ten minutes. A restore
//! job keeps the capacity that the table had at its recovery point.

use lookback_client::prices::READ_UNIT_BYTES;
use lookback_export_files::table::{read_capacity, sparing_rate};
use serde_json::{Value, json};

use super::{ComparedWith, Plan};
use crate::description;
use crate::json::JsonPointerExt;
use crate::options::Options;

/// The member of a restore request that makes the copy an on-demand table.
pub const ON_DEMAND: &str = "BillingModeOverride";
/// The member of a restore request that replaces the limits of an on-demand table.
pub const LIMITS: &str = "OnDemandThroughputOverride";

pub const READ_UNITS: &str = "/ProvisionedThroughput/ReadCapacityUnits";
pub const WRITE_UNITS: &str = "/ProvisionedThroughput/WriteCapacityUnits";
pub const READ_UNITS_MAX: &str = "/OnDemandThroughput/MaxReadRequestUnits";

/// The copy does not inherit a read capacity with which a Scan would take longer.
const SCAN_S_MAX: u64 = 600;
/// The copy is never written. It inherits at most this write capacity, which costs under two cents an hour and lets the
/// drill compare the setting.
const INHERITED_WRITE_UNITS_MAX: u64 = 25;
/// The read units per second that a new on-demand table sustains.
const ON_DEMAND_READ_UNITS: u64 = 12_000;
/// The read units per second that one segment of a Scan is expected to reach.
const SEGMENT_READ_UNITS: u64 = 1_000;

/// The read units per second on the live table, unless its capacity is small.
const LIVE_READ_UNITS: f64 = 500.0;

/// The read units per second on the live table. By default, all shards together take at most a quarter of its capacity.
pub fn live_read_rate(options: &Options, live: &Value) -> f64 {
    if let Some(rate) = options.read_units_per_s {
        return f64::from(rate.get());
    }
    let quarter = |units| sparing_rate(units, options.shard) / 2.0;
    read_capacity(live).map_or(LIVE_READ_UNITS, |units| quarter(units).min(LIVE_READ_UNITS))
}

/// The limit of read units per second on the copy or one of its indexes. Only the table of `--copy` has one, since it
/// may have clients.
pub fn copy_read_rate(plan: &Plan, index: Option<&str>) -> Option<f64> {
    let copy = plan.given_copy.as_ref().filter(|_| plan.job.is_none())?;
    if let Some(rate) = plan.options.read_units_per_s {
        return Some(f64::from(rate.get()));
    }
    // A local index uses the capacity of its table.
    let global_index = index.and_then(|name| description::find_global_index(copy, name));
    let units = read_capacity(global_index.unwrap_or(copy))?;
    Some(sparing_rate(units, plan.options.shard))
}

/// A table's description, followed by those of the indexes that the drill reads.
pub fn table_and_indexes(table: &Value) -> impl Iterator<Item = &Value> {
    std::iter::once(table).chain(description::indexes(table))
}

/// The size of a table or of one of its indexes. An index without a size, as in a backup, counts as large as the table.
pub fn bytes(table: &Value, part: &Value) -> u64 {
    let size = part.at("/IndexSizeBytes").as_u64();
    size.unwrap_or(table.count("/TableSizeBytes"))
}

/// The members of the restore request for an on-demand copy.
pub fn on_demand() -> Value {
    json!({ ON_DEMAND: "PAY_PER_REQUEST" })
}

/// The members of the restore request that keep the copy from inheriting a capacity that is too small, or idle and
/// costly.
pub fn overrides(source: &Value) -> Value {
    let is_too_slow = |part: &Value, rate: &str| {
        (bytes(source, part) / READ_UNIT_BYTES).checked_div(part.count(rate)) > Some(SCAN_S_MAX)
    };
    let write_units = table_and_indexes(source).fold(0_u64, |sum, it| sum.saturating_add(it.count(WRITE_UNITS)));
    if write_units > INHERITED_WRITE_UNITS_MAX || table_and_indexes(source).any(|part| is_too_slow(part, READ_UNITS)) {
        on_demand()
    } else if is_too_slow(source, READ_UNITS_MAX) && source.count(READ_UNITS_MAX) < ON_DEMAND_READ_UNITS {
        json!({ LIMITS: { "MaxReadRequestUnits": ON_DEMAND_READ_UNITS } })
    } else {
        json!({})
    }
}

/// How long the Scans of the copy and its indexes take, in seconds. A live source table is scanned at the same time as
/// the copy, so the slower of the two counts.
pub fn read_time_s(plan: &Plan) -> f64 {
    let source = &plan.expected_copy();
    let time_s = |(number, part): (usize, &Value)| {
        let is_table = number == 0;
        let limits = [
            u64::from(plan.options.segments.get()) * SEGMENT_READ_UNITS,
            if plan.overrides(ON_DEMAND) { 0 } else { part.count(READ_UNITS) },
            if is_table && plan.overrides(LIMITS) { ON_DEMAND_READ_UNITS } else { part.count(READ_UNITS_MAX) },
        ];
        let live_rate = match plan.compared_with {
            ComparedWith::Live(rate) if is_table => Some(rate),
            _ => None,
        };
        let rate = (limits.into_iter().filter(|limit| *limit > 0))
            .map(|limit| limit as f64)
            .chain(live_rate)
            .chain(copy_read_rate(plan, part.at("/IndexName").as_str()))
            .fold(f64::INFINITY, f64::min);
        (bytes(source, part) / READ_UNIT_BYTES) as f64 / rate
    };
    table_and_indexes(source).enumerate().map(time_s).sum()
}

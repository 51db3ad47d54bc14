//! Estimates the bill of a run by running it on the reference model first, and counting what AWS charges for.
//!
//! Request units are those that the model reports. Sizes are upper bounds: each backup, restore, export and import is
//! assumed to hold everything that its case has written so far.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use lookback_client::prices::{self, Dollars, gigabytes};
use lookback_client::{Description, Need, RawAnswer, Request, Target, Unreachable};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::timetable::{CaseTime, Timetable};

/// The S3 requests of one export or import, apart from its source objects: manifests, data files, listings and the
/// bucket.
const S3_REQUESTS_PER_EXPORT_OR_IMPORT: f64 = 20.0;

/// A line of the bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Charge {
    Writes,
    Reads,
    Tables,
    Capacity,
    Backups,
    Restores,
    Exports,
    Imports,
    S3,
    /// Data transfer out of AWS.
    Transfer,
}

impl Charge {
    /// The name of what is charged, as it reads after `count`.
    fn unit(self, count: f64) -> &'static str {
        let plural = match self {
            Self::Writes => "write request units",
            Self::Reads => "read request units",
            Self::Tables => "tables",
            Self::Capacity => "provisioned capacity units",
            Self::Backups => "backups",
            Self::Restores => "restores",
            Self::Exports => "exports",
            Self::Imports => "imports",
            Self::S3 => "S3 requests",
            Self::Transfer => "MB downloaded",
        };
        match plural.strip_suffix('s') {
            Some(singular) if count == 1.0 => singular,
            _ => plural,
        }
    }
}

/// An estimated bill: the quantity and the dollars of each charge. Clones add to the same estimate.
#[derive(Clone, Debug, Default)]
pub struct Estimate(Arc<(Mutex<Charges>, Mutex<Timetable>)>);

type Charges = BTreeMap<Charge, (f64, f64)>;

impl Estimate {
    /// Says that the cases which were metered since the last call run together, `jobs` at a time, and before any later
    /// ones.
    pub fn end_batch(&self, jobs: usize) {
        self.timetable().end_batch(jobs);
    }

    /// Adds work that takes this time by itself, with so many calls.
    pub fn add_time(&self, time: Duration, calls: f64) {
        self.timetable().add(time, calls);
    }

    /// How long the run takes at most.
    pub fn duration(&self) -> Duration {
        self.timetable().duration()
    }

    fn timetable(&self) -> MutexGuard<'_, Timetable> {
        self.0.1.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The sum of all charges.
    pub fn total(&self) -> Dollars {
        Dollars(self.lines().values().map(|(_, dollars)| dollars).sum())
    }

    /// Wraps a fresh reference model so that the price of each call is added to this estimate. Like AWS, the returned
    /// target has one account and a clock that cannot be advanced, but its waits take no time.
    pub fn meter(&self, model: impl Target + 'static) -> Arc<dyn Target> {
        let description = Description {
            movable_clock: false,
            http: true,
            lacks: [Need::MovableClock, Need::TwoAccounts].into(),
            ..model.describe().clone()
        };
        Arc::new(Meter { model: Box::new(model), description, estimate: self.clone(), hourly: Mutex::default() })
    }

    /// Extrapolates from the estimate of a short trial workload: adds the charges of `sample`, each multiplied by
    /// `factor`, except the charge for tables, which is added once.
    pub fn add_sample(&self, sample: &Self, factor: f64) {
        let lines = sample.lines().clone();
        for (charge, (count, dollars)) in lines {
            let factor = if charge == Charge::Tables { 1.0 } else { factor };
            self.add(charge, count * factor, dollars * factor);
        }
    }

    /// Adds the cost of verifying a table of `bytes` bytes `count` times. Each verification is priced as the worst
    /// case: a backup, a restore and a Scan, plus the S3 requests of an export.
    pub fn add_restores(&self, count: f64, bytes: u64) {
        let units = count * bytes.div_ceil(prices::READ_UNIT_BYTES) as f64;
        self.add(
            Charge::Restores,
            count,
            count * gigabytes(bytes) * (prices::RESTORE_GB + prices::BACKUP_GB_MONTH / prices::MONTH_HOURS),
        );
        self.add(Charge::Reads, units, units * prices::READ_REQUEST_UNIT);
        self.add_s3_requests(count * S3_REQUESTS_PER_EXPORT_OR_IMPORT);
        self.add_download((count * bytes as f64) as u64);
    }

    fn add_s3_requests(&self, count: f64) {
        self.add(Charge::S3, count, count * (prices::S3_WRITE_REQUEST + prices::S3_READ_REQUEST));
    }

    fn add_download(&self, bytes: u64) {
        self.add(Charge::Transfer, gigabytes(bytes) * 1024.0, gigabytes(bytes) * prices::TRANSFER_OUT_GB);
    }

    fn add(&self, charge: Charge, count: f64, dollars: f64) {
        let mut lines = self.lines();
        let line = lines.entry(charge).or_default();
        *line = (line.0 + count, line.1 + dollars);
    }

    /// The quantity and the dollars of each charge.
    fn lines(&self) -> MutexGuard<'_, BTreeMap<Charge, (f64, f64)>> {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Display for Estimate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (charge, (count, dollars)) in self.lines().iter().filter(|(_, (count, _))| *count > 0.0) {
            writeln!(formatter, "{:>10} {:<27} ${dollars:.4}", count.ceil(), charge.unit(count.ceil()))?;
        }
        writeln!(formatter, "{}", self.timetable())?;
        writeln!(formatter, "estimate: {} ({})", self.total(), prices::source())
    }
}

/// A target that forwards calls to the model and adds their price to an estimate.
struct Meter {
    model: Box<dyn Target>,
    description: Description,
    estimate: Estimate,
    hourly: Mutex<HourlyUsage>,
}

/// What is billed by the hour. All of it is assumed to exist from the start of the case to its end.
#[derive(Default)]
struct HourlyUsage {
    /// An upper bound on the data that the case has written or imported.
    bytes: u64,
    /// The number of tables that were created, restored or imported.
    table_count: f64,
    backups: f64,
    capacity_units: f64,
    capacity_dollars_per_hour: f64,
    time: CaseTime,
}

/// The sum of all numeric JSON members called `name`, at any depth.
fn sum_members_named(value: &Value, name: &str) -> f64 {
    match value {
        Value::Array(values) => values.iter().map(|it| sum_members_named(it, name)).sum(),
        Value::Object(members) => members
            .get(name)
            .and_then(Value::as_f64)
            .unwrap_or_else(|| members.values().map(|it| sum_members_named(it, name)).sum()),
        _ => 0.0,
    }
}

impl Meter {
    fn hourly(&self) -> MutexGuard<'_, HourlyUsage> {
        self.hourly.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Forwards a read or write and charges for it. If the request has no ReturnConsumedCapacity, adds it, and removes
    /// ConsumedCapacity from the response.
    async fn call_item_operation(
        &self,
        request: &Request,
        charge: Charge,
        price: f64,
    ) -> Result<RawAnswer, Unreachable> {
        let mut request = request.clone();
        let injects_capacity_flag = request.body.starts_with(b"{\"")
            && !String::from_utf8_lossy(&request.body).contains("ReturnConsumedCapacity");
        if injects_capacity_flag {
            let mut body = request.body.to_vec();
            body.splice(1..1, *br#""ReturnConsumedCapacity":"TOTAL","#);
            request.body = body.into();
        }
        let mut answer = self.model.call(&request).await?;
        let mut members: BTreeMap<String, &RawValue> = serde_json::from_slice(&answer.body).unwrap_or_default();
        let consumed = members.remove("ConsumedCapacity").and_then(|it| serde_json::from_str(it.get()).ok());
        // A failed condition is billed too, but its response does not report the consumed capacity.
        let units =
            consumed.as_ref().map_or((request.body.len() as u64).div_ceil(prices::WRITE_UNIT_BYTES) as f64, |it| {
                sum_members_named(it, "CapacityUnits")
            });
        if injects_capacity_flag && consumed.is_some() {
            answer.body = serde_json::to_vec(&members).unwrap_or_default();
        }
        self.estimate.add(charge, units, units * price);
        if charge == Charge::Writes {
            self.hourly().bytes += units as u64 * prices::WRITE_UNIT_BYTES;
        }
        Ok(answer)
    }

    /// Charges for a successful call that creates a table, backup, restore, export or import, or updates a table.
    async fn charge_resources(&self, request: &Request, answer: &RawAnswer) {
        let (charge, price_per_gb) = match request.operation.name() {
            "CreateTable" => (Charge::Tables, 0.0),
            "UpdateTable" => (Charge::Capacity, 0.0),
            "CreateBackup" => (Charge::Backups, 0.0),
            "RestoreTableFromBackup" | "RestoreTableToPointInTime" => (Charge::Restores, prices::RESTORE_GB),
            "ExportTableToPointInTime" => (Charge::Exports, prices::FULL_EXPORT_GB),
            "ImportTable" => (Charge::Imports, prices::IMPORT_GB),
            _ => return,
        };
        let [input, output] =
            [&request.body, &answer.body].map(|it| serde_json::from_slice::<Value>(it).unwrap_or_default());
        let text = |pointer| input.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
        if let (Charge::Imports, Some(s3)) = (charge, self.model.buckets()) {
            let sources = s3
                .list(text("/S3BucketSource/S3Bucket"), text("/S3BucketSource/S3KeyPrefix"))
                .await
                .unwrap_or_default();
            self.estimate.add_s3_requests(S3_REQUESTS_PER_EXPORT_OR_IMPORT + sources.len() as f64);
            self.hourly().bytes += sources.iter().map(|it| it.size).sum::<u64>();
        }
        let mut hourly = self.hourly();
        let [reads, writes] = ["ReadCapacityUnits", "WriteCapacityUnits"]
            .map(|name| sum_members_named(&input, name).max(sum_members_named(&output, name)));
        hourly.capacity_units += reads + writes;
        hourly.capacity_dollars_per_hour +=
            reads * prices::READ_CAPACITY_UNIT_HOUR + writes * prices::WRITE_CAPACITY_UNIT_HOUR;
        match charge {
            Charge::Capacity => return,
            Charge::Backups => hourly.backups += 1.0,
            Charge::Exports => {
                self.estimate.add_s3_requests(S3_REQUESTS_PER_EXPORT_OR_IMPORT);
                self.estimate.add_download(hourly.bytes);
            }
            _ => hourly.table_count += 1.0,
        }
        let dollars = match text("/ExportType") {
            "INCREMENTAL_EXPORT" => {
                gigabytes(hourly.bytes.max(prices::INCREMENTAL_EXPORT_BYTES_MIN)) * prices::INCREMENTAL_EXPORT_GB
            }
            _ => gigabytes(hourly.bytes) * price_per_gb,
        };
        self.estimate.add(charge, 1.0, dollars);
    }
}

impl Drop for Meter {
    /// Adds the hourly charges, now that the duration of the case is known.
    fn drop(&mut self) {
        let hourly = self.hourly();
        self.estimate.timetable().add_case(hourly.time);
        let hours = (hourly.time.whole.as_secs_f64() / 3600.0).ceil().max(1.0);
        let gb_months = gigabytes(hourly.bytes) * hours / prices::MONTH_HOURS;
        self.estimate.add(Charge::Capacity, hourly.capacity_units, hourly.capacity_dollars_per_hour * hours);
        self.estimate.add(
            Charge::Tables,
            0.0,
            hourly.table_count * gb_months * (prices::STORAGE_GB_MONTH + prices::PITR_GB_MONTH),
        );
        self.estimate.add(Charge::Backups, 0.0, hourly.backups * gb_months * prices::BACKUP_GB_MONTH);
    }
}

impl lookback_client::wrapper::Wrapper for Meter {
    fn inner(&self) -> &dyn Target {
        self.model.as_ref()
    }

    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            self.hourly().time.add_call();
            let answer = match request.operation.name() {
                "GetItem" | "BatchGetItem" | "TransactGetItems" | "Query" | "Scan" => {
                    self.call_item_operation(request, Charge::Reads, prices::READ_REQUEST_UNIT).await?
                }
                name if name.contains("Item") => {
                    self.call_item_operation(request, Charge::Writes, prices::WRITE_REQUEST_UNIT).await?
                }
                _ => self.model.call(request).await?,
            };
            if answer.status == 200 {
                self.charge_resources(request, &answer).await;
            }
            self.estimate.add_download(answer.body.len() as u64);
            Ok(answer)
        })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        self.hourly().time.add_wait(time);
        self.model.wait(time)
    }
}

lookback_client::target_from_wrapper!(Meter);

#[cfg(test)]
mod tests {
    use lookback_case_format::case::load::parse;
    use lookback_in_process::model::Model;
    use lookback_runner::run::{Options, Verdict, judge_case};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn loops_item_sizes_and_provisioned_hours_are_counted() {
        let text = r#"{"title": "t", "clauses": ["ITEM-001"],
            "tables": {"t": {"with": {"BillingMode": "PROVISIONED", "ProvisionedThroughput": {"ReadCapacityUnits": 100, "WriteCapacityUnits": 1000}}}},
            "steps": [{"each": {"key": ["a", "b"]}, "do": [
                {"call": "PutItem", "in": {"TableName": "${t}", "Item": {"pk": {"S": "${key}"}, "v": {"S": "${repeat:x:2500}"}}},
                 "expect": {"absent": ["/ConsumedCapacity"]}}]}, {"wait_s": 4000}]}"#;
        let (case, estimate) = (parse("g/n", "n.json", text).unwrap(), Estimate::default());
        let options = Options { wait_s_max: 7200.0, ..Options::new() };
        let run = judge_case(estimate.meter(Model::new(Default::default())).as_ref(), &case, 0, &options).await;
        assert_eq!(run.unwrap().verdict, Verdict::Pass);
        // Two items of 2.5 kB cost three write units each.
        assert_eq!(estimate.lines()[&Charge::Writes].0, 6.0);
        // Two billed hours, each at $0.65 for the write capacity and $0.013 for the read capacity.
        assert_eq!(estimate.total().to_string(), "$1.33");
    }
}

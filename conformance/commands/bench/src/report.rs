//! The JSON report of a comparison, from which all tables and pages are rendered.

use serde::{Deserialize, Serialize};

use crate::ratio::{Finding, Ratio};

/// The newest version of this file's format.
pub const VERSION: u32 = 1;

/// The results of one speed comparison.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Report {
    /// The version of this format.
    pub version: u32,
    /// The program that made the measurements.
    pub tool: String,
    /// The date of the measurement, such as `2026-12-22`.
    pub day: String,
    /// The command that repeats the measurement.
    pub command: String,
    /// The CPU model, the number of cores and the operating system.
    pub hardware: String,
    /// The duration of the whole comparison, in seconds.
    pub took_s: f64,
    /// The load generator's CPU usage, in percent of one core.
    pub load_cpu_pct: Option<f64>,
    /// The CPU usage of unrelated processes, in percent of all cores. Known only if the benchmark started all services.
    pub others_cpu_pct: Option<f64>,
    /// The services. The first is the baseline with which the others are compared.
    pub services: Vec<ServiceSummary>,
    /// Throughput and latency, for each operation and number of connections.
    pub rows: Vec<Row>,
    /// The durations of backups, restores and exports at growing sizes.
    pub curves: Vec<Curve>,
}

/// A service's name, startup time and memory.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ServiceSummary {
    pub name: String,
    /// The time from its start to its first response, if the benchmark started it.
    pub start_ms: Option<f64>,
    /// Its resident memory, if the benchmark started it.
    pub memory: Option<Memory>,
}

/// Resident memory.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Memory {
    /// The number of items that the service held after the tables were filled.
    pub items: usize,
    /// Before the tables were filled, in megabytes.
    pub empty_mb: f64,
    /// After they were filled, in megabytes.
    pub filled_mb: f64,
}

/// One operation at one number of connections.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Row {
    /// The name of the measured operation.
    pub work: String,
    /// Concurrent connections.
    pub connections: usize,
    /// The throughput ratio between repeated measurements of the first service. Smaller differences are not
    /// significant.
    pub noise: Option<Ratio>,
    /// Each service's measurements, in the order of [`Report::services`].
    pub cells: Vec<Cell>,
}

/// One service's measurements in a [`Row`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Cell {
    /// Successful requests per second, the median over all measurement periods.
    pub per_s: f64,
    /// The median latency.
    pub latency_ms_p50: f64,
    /// The 99th percentile of latency.
    pub latency_ms_p99: f64,
    /// The service's CPU time per request, if the benchmark started it.
    pub cpu_us: Option<f64>,
    /// Throughput relative to the first service.
    pub ratio: Option<Ratio>,
    /// Whether the ratio is significant.
    pub finding: Option<Finding>,
    /// The share of requests that failed, in percent.
    pub failed_pct: f64,
    /// Why there are no figures, or what the first failure was.
    pub failure: Option<String>,
}

/// The durations of one operation at growing sizes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Curve {
    /// The name of the measured operation.
    pub work: String,
    /// What the size counts, such as `items`: the label of the x axis.
    pub axis: String,
    /// The measurements, by increasing size.
    pub points: Vec<Point>,
}

/// The duration of an operation at one size, on each service.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Point {
    /// The size, in the unit that [`Curve::axis`] names.
    pub size: usize,
    /// Each service's duration, in the order of [`Report::services`].
    pub cells: Vec<Duration>,
}

/// How long one service took for a backup, restore or export, or why that is unknown.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Duration {
    /// The median, in milliseconds.
    pub took_ms: Option<f64>,
    /// Why it was not measured.
    pub failure: Option<String>,
}

impl Report {
    /// Serialises the report, as `--json` writes it.
    pub fn json(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// The report as a self-contained HTML page.
    pub fn html(&self) -> String {
        crate::page::render(self)
    }

    /// Parses the output of [`Self::json`].
    ///
    /// # Errors
    /// The text is not a report, or has a later version.
    pub fn read(text: &str) -> Result<Self, serde_json::Error> {
        lookback_files::read(text, VERSION)
    }
}

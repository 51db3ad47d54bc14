//! What a comparison has shown, as it is written to JSON: figures alone, from which every table and page is made.

use serde::{Deserialize, Serialize};

use crate::ratio::{Finding, Ratio};

/// The newest version of this file's format.
pub const VERSION: u32 = 1;

/// A comparison.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Report {
    /// The version of this format.
    pub version: u32,
    /// The program that measured.
    pub tool: String,
    /// The day, such as `2026-12-22`.
    pub day: String,
    /// The command that measures the same again.
    pub command: String,
    /// Processor, its number, system.
    pub hardware: String,
    /// How long it took, in seconds.
    pub took_s: f64,
    /// What the load itself took of one processor while it ran, in percent.
    pub load_cpu_pct: Option<f64>,
    /// What everything else on the machine took of all its processors meanwhile, in percent; nobody knows where a service
    /// runs that was not started here.
    pub others_cpu_pct: Option<f64>,
    /// The services; the others are compared with the first.
    pub services: Vec<Subject>,
    /// Operations under load.
    pub rows: Vec<Row>,
    /// Backups, restores and exports by size.
    pub curves: Vec<Curve>,
}

/// A service.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Subject {
    /// What it is called.
    pub name: String,
    /// From its start to its first answer, in milliseconds, where it was started here.
    pub start_ms: Option<f64>,
    /// Resident memory with so many items, where it was started here.
    pub memory: Option<Memory>,
}

/// Resident memory.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Memory {
    /// The items that the service held.
    pub items: usize,
    /// Before the first of them, in megabytes.
    pub empty_mb: f64,
    /// With all of them, in megabytes.
    pub filled_mb: f64,
}

/// One operation at one number of connections.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Row {
    /// The operation.
    pub work: String,
    /// Connections side by side.
    pub connections: usize,
    /// The first service beside itself: what differs by no more than this shows nothing.
    pub noise: Option<Ratio>,
    /// One for each service.
    pub cells: Vec<Cell>,
}

/// One service at one operation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Cell {
    /// Successful requests per second, the median of all slices.
    pub per_s: f64,
    /// Half of the requests took at most so long.
    pub latency_ms_p50: f64,
    /// 99 of 100 requests took at most so long.
    pub latency_ms_p99: f64,
    /// Processor time of the service for each request, in microseconds, where it was started here.
    pub cpu_us: Option<f64>,
    /// Throughput beside the first service's.
    pub ratio: Option<Ratio>,
    /// What that says.
    pub finding: Option<Finding>,
    /// The share of requests that failed, in percent.
    pub failed_pct: f64,
    /// Why there are no figures, or what the first failure was.
    pub failure: Option<String>,
}

/// What one operation takes at growing sizes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Curve {
    /// The operation.
    pub work: String,
    /// What grows.
    pub axis: String,
    /// From small to large.
    pub points: Vec<Point>,
}

/// One size.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Point {
    /// The size.
    pub size: usize,
    /// One for each service.
    pub cells: Vec<Duration>,
}

/// How long a service took.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Duration {
    /// The median, in milliseconds.
    pub took_ms: Option<f64>,
    /// Why there is none.
    pub failure: Option<String>,
}

impl Report {
    /// The file of `--json`.
    pub fn json(&self) -> String {
        let mut text = serde_json::to_string_pretty(self).unwrap_or_default();
        text.push('\n');
        text
    }

    /// Reads such a file.
    ///
    /// # Errors
    /// It is none, or of a later version.
    pub fn read(text: &str) -> Result<Self, serde_json::Error> {
        lookback_files::read(text, VERSION)
    }
}

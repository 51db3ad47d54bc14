//! The result of a verification, as `--json` prints it.

use std::collections::BTreeMap;

use serde::Serialize;

use super::compare::DifferenceKind;
use super::finding::{Check, Finding};
use super::lookup::Difference;

/// The outcome of a verification.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// Whether the data was verified, nothing is wrong and the exports that were compared agree.
    pub sound: bool,
    /// The exports, in the order in which they were named: the one that is verified, the incremental ones, the one it is
    /// compared with.
    pub exports: Vec<ExportReport>,
    /// The key that was used to find duplicates and differences; none: whole items were compared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<Vec<String>>,
    /// How many findings there are, by what was checked.
    pub finding_counts: BTreeMap<Check, u64>,
    /// The first ones.
    pub findings: Vec<Finding>,
    /// How the exports compare.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comparison: Option<Comparison>,
    /// Observations that are not defects, and checks that could not be made.
    pub notes: Vec<String>,
}

/// One export in a report.
#[derive(Clone, Debug, Serialize)]
pub struct ExportReport {
    /// Its location.
    pub place: String,
    /// Its statistics, or `None` if unusable manifests prevented reading the data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read: Option<ExportRead>,
}

/// The identity and size of an export.
#[derive(Clone, Debug, Default, Serialize)]
pub struct ExportRead {
    /// ExportArn.
    pub export_arn: String,
    /// The kind of export with its times.
    pub kind: String,
    /// The record format.
    pub format: String,
    /// How many data files are listed.
    pub files: u64,
    /// Their lines.
    pub records: u64,
    /// Their bytes as they are stored.
    pub stored_bytes: u64,
    /// Their bytes decompressed.
    pub plain_bytes: u64,
}

/// The result of comparing exports.
#[derive(Clone, Debug, Serialize)]
pub struct Comparison {
    /// A description of the relation that was checked.
    pub law: String,
    /// Whether it holds.
    pub holds: bool,
    /// The number of differences of each kind.
    pub difference_counts: BTreeMap<DifferenceKind, u64>,
    /// The first differences.
    pub differences: Vec<Difference>,
}

impl Report {
    /// Whether there is a finding or a difference. A report that is neither sound nor damaged is incomplete: its notes say why.
    pub fn is_damaged(&self) -> bool {
        !self.finding_counts.is_empty()
            || self
                .comparison
                .iter()
                .any(|one| !one.difference_counts.is_empty())
    }

    /// The report as indented JSON.
    pub fn json(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }
}

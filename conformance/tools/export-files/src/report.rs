//! The result of a verification, as `--json` prints it.

use std::collections::BTreeMap;

use serde::Serialize;

use super::compare::DifferenceKind;
use super::finding::{Check, Finding};
use super::lookup::Difference;

/// The outcome of a verification.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// Whether the verification passed: all data was checked, no defect was found, and the compared exports agree.
    pub sound: bool,
    /// The exports, in this order: the export under verification, the incremental exports (by end time, if all
    /// manifests are usable), then the export or table that it is compared with.
    pub exports: Vec<ExportReport>,
    /// The key attributes used to find duplicates and differences. `None` if whole items were compared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<Vec<String>>,
    /// The number of defects found by each check.
    pub finding_counts: BTreeMap<Check, u64>,
    /// The first defects in report order, up to [`Options::findings_max`](crate::Options::findings_max).
    pub findings: Vec<Finding>,
    /// The result of comparing the exports. `None` if no comparison was made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub comparison: Option<Comparison>,
    /// Observations that are not defects, and checks that could not be made.
    pub notes: Vec<String>,
}

/// Facts that help to word the result, but are not part of the [`Report`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Circumstances {
    /// Whether every file was checked in full, and has no finding.
    pub is_intact: bool,
    /// Whether two full exports of different times were compared, with no incremental one between them.
    pub are_times_different: bool,
}

/// One export in a report.
#[derive(Clone, Debug, Serialize)]
pub struct ExportReport {
    /// The export's folder or S3 URL, or the location of a live table.
    pub place: String,
    /// The identity and size of the export, or `None` if unusable manifests prevented reading the data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read: Option<ExportRead>,
}

/// The identity and size of an export.
#[derive(Clone, Debug, Default, Serialize)]
pub struct ExportRead {
    /// The ARN of the export or the table.
    pub export_arn: String,
    /// The export type (full or incremental) with its export time or period, as text.
    pub kind: String,
    /// The record format.
    pub format: String,
    /// The number of data files that the manifest lists.
    pub files: u64,
    /// The number of records (lines) in the data files.
    pub records: u64,
    /// The total stored (compressed) size of the data files.
    pub stored_bytes: u64,
    /// The total decompressed size of the data files.
    pub plain_bytes: u64,
}

/// The result of comparing exports.
#[derive(Clone, Debug, Serialize)]
pub struct Comparison {
    /// The invariant that was checked, as text, such as "both full exports hold the same items".
    pub law: String,
    /// The opposite statement, such as "the two full exports hold different items".
    #[serde(skip)]
    pub negation: String,
    /// Whether the invariant is known to hold: there is no difference, and every item could be judged.
    pub holds: bool,
    /// The number of differences of each kind.
    pub difference_counts: BTreeMap<DifferenceKind, u64>,
    /// The first differences, up to [`Options::differences_max`](crate::Options::differences_max).
    pub differences: Vec<Difference>,
}

impl Report {
    /// Whether there is a finding or a difference. If there is none but `sound` is false, some data could not be
    /// checked, and the notes say why.
    pub fn is_damaged(&self) -> bool {
        !self.finding_counts.is_empty()
            || self.comparison.iter().any(|comparison| !comparison.difference_counts.is_empty())
    }

    /// The report as indented JSON.
    pub fn json(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }
}

//! Reads JSON reports, including those of earlier releases.

use std::path::Path;

use lookback_command::CommandError;
use lookback_findings::finding::Tier;

use super::promises::StoredRow;
use super::{Report, stored};

#[derive(Debug)]
#[non_exhaustive]
pub struct ReportFile {
    pub report: Report,
    /// Whether its failures list every difference. Earlier releases ended a case at its first mismatch.
    pub is_complete: bool,
}

impl ReportFile {
    /// Reads a report.
    ///
    /// # Errors
    /// The file is unreadable or not a report.
    pub fn read(path: &Path) -> Result<Self, CommandError> {
        let invalid = |reason: String| {
            CommandError(format!("{}: {reason}; give what `lookback check --json FILE` wrote", path.display()))
        };
        let text = lookback_command::read(path).map_err(|error| invalid(error.to_string()))?;
        let fields: serde_json::Value = text.parse().unwrap_or_default();
        // Each kind of file counts its own versions, so the kind is checked first.
        match fields.get("format").and_then(|it| it.as_str()) {
            Some("lookback-report") => {}
            Some(format) => return Err(invalid(format!("this is {format}, not lookback-report"))),
            None if fields.get("version").is_some() => {
                return Err(invalid("this is the file of another command".to_owned()));
            }
            None => {}
        }
        let mut report: Report = lookback_files::read(&text, 1).map_err(|error| invalid(error.to_string()))?;
        // Findings of a kind that only a later release knows are read from their `failure`.
        let found = fields.get("found").and_then(|it| serde::Deserialize::deserialize(it).ok());
        stored::restore_found(&mut report.cases, found.unwrap_or_default());
        let rows: Option<Vec<StoredRow>> =
            fields.get("promises").and_then(|it| serde::Deserialize::deserialize(it).ok());
        let rows = rows.into_iter().flatten();
        report.promises = rows.filter_map(StoredRow::into_row).collect();
        Ok(Self {
            report,
            // Only releases that list every difference write an `outcome` field.
            is_complete: fields.get("outcome").is_some(),
        })
    }

    /// The report, without its failure details if they may be incomplete (see [`Self::is_complete`]). A difference that
    /// an old report merely omitted would otherwise look new.
    pub(crate) fn judged_if_complete(mut self) -> Report {
        if !self.is_complete {
            for case in &mut self.report.cases {
                case.failure = None;
                case.changes.clear();
            }
        }
        self.report
    }

    /// Reads the baseline for a run that counts differences down to the severity `tier`.
    ///
    /// # Errors
    /// The file is not a report, or its run used a different `--tier`.
    pub(crate) fn read_judged_baseline(path: &Path, tier: Tier) -> Result<Report, CommandError> {
        let report = Self::read(path)?.judged_if_complete();
        if report.tier() != tier {
            return Err(CommandError(format!(
                "{}: this run had --tier {} and the later one --tier {}; use the same tier for both",
                path.display(),
                report.tier().word(),
                tier.word()
            )));
        }
        Ok(report)
    }
}

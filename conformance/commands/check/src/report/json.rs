//! The report as JSON. `docs/schemas/report.schema.json` is its JSON Schema, `lookback schema report` prints it.

use std::collections::BTreeMap;

use lookback_gate::baseline::Comparison;
use lookback_reporting::incidents::Incidents;
use schemars::JsonSchema;
use serde::Serialize;

use super::causes::{self, Cause};
use super::stored::{StoredFindings, found_in};
use super::{Outcome, Report};

/// A whole run.
#[derive(Serialize, JsonSchema)]
#[schemars(title = "Report")]
struct Document<'a> {
    #[serde(flatten)]
    report: &'a Report,
    /// With `--aws`: the region.
    #[serde(skip_serializing_if = "Option::is_none")]
    region: Option<&'a str>,
    /// With `--aws`: the account, if STS has named it.
    #[serde(skip_serializing_if = "Option::is_none")]
    account: Option<&'a str>,
    /// How the run ended. Reports of earlier releases lack it.
    outcome: Option<&'a Outcome>,
    /// The crashes and failed restarts of a started service, and the work that has never ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    incidents: Option<&'a Incidents>,
    /// With `--baseline-cmd` or `--baseline-endpoint`: what got worse.
    #[serde(skip_serializing_if = "Option::is_none")]
    against_baseline: Option<&'a Comparison>,
    /// With `--profile promises`: which of them the service keeps.
    #[serde(default, skip_serializing_if = "<[_]>::is_empty")]
    promises: &'a [super::promises::PromiseRow],
    /// With `--path`: its rules in the order of building, and which of them hold.
    #[serde(default, skip_serializing_if = "<[_]>::is_empty")]
    rules: &'a [super::rules::RuleRow],
    /// For each failing case, its failure report as the terminal prints it, line by line.
    #[serde(rename = "stories", default, skip_serializing_if = "BTreeMap::is_empty")]
    failure_reports: BTreeMap<&'a str, Vec<String>>,
    /// The warnings that the run has printed.
    // Only for the schema: `lookback_command::write_report` adds them to every report.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    /// The failures by cause, in the order in which to fix them.
    #[serde(default)]
    causes: Vec<Cause>,
    /// For each failing case, its `failure` as data. Reports of earlier releases lack it.
    #[serde(default)]
    found: BTreeMap<String, StoredFindings>,
}

/// Renders the report, with the region and the account of a run on AWS.
pub fn render(
    report: &Report,
    outcome: &Outcome,
    region: Option<&str>,
    account: Option<&str>,
    against_baseline: Option<&Comparison>,
) -> String {
    let document = Document {
        report,
        region,
        account,
        against_baseline,
        outcome: Some(outcome),
        incidents: Some(outcome.incidents()).filter(|it| !it.is_empty()),
        promises: &report.promises,
        rules: &report.rules,
        failure_reports: failure_reports(report),
        warnings: Vec::new(),
        causes: causes::of(&report.cases),
        found: found_in(&report.cases),
    };
    serde_json::to_string_pretty(&document).unwrap_or_default() + "\n"
}

fn failure_reports(report: &Report) -> BTreeMap<&str, Vec<String>> {
    let failing = report.cases.iter().filter(|it| it.failure.is_some());
    let failure_reports = failing.map(|case| {
        let text = super::terminal::failure_reports::of_case(case, 1).text(None);
        (case.id.as_str(), text.lines().map(str::to_owned).collect())
    });
    failure_reports.collect()
}

/// The JSON Schema of a report.
pub fn schema() -> String {
    serde_json::to_string_pretty(&schemars::schema_for!(Document<'_>)).unwrap_or_default() + "\n"
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_checked_in_schema_is_current() {
        let file = include_str!("../../../../../docs/schemas/report.schema.json");
        assert!(file == super::schema(), "run `cargo run -- schema report > docs/schemas/report.schema.json`");
    }
}

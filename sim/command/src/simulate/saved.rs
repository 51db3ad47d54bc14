//! Saves a run: its plan, and its recorded history and the checker's verdict in the format of
//! `corpus/traces/`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use lookback_checker::history::to_lines;
use lookback_sim::Report;

use super::case;
use super::systems::AnyPlan;
use lookback_checker::judged::{ContractRef, ExpectedVerdict};
use lookback_command::{CommandError, write};

/// The paths that were written.
#[derive(Debug)]
pub struct Files {
    pub plan: PathBuf,
    /// The history, the verdict and, if one can reproduce the violation, a conformance test case.
    pub others: Vec<PathBuf>,
}

/// Saves a plan and the result of its run.
///
/// # Errors
/// A file cannot be written.
pub fn save(folder: &Path, name: &str, plan: &AnyPlan, result: &Result<Report, String>) -> Result<Files, CommandError> {
    let path = |extension: &str| folder.join(format!("{name}.{extension}"));
    let mut files = Files { plan: path("plan.json"), others: Vec::new() };
    write(&files.plan, &plan.to_json())?;
    let Ok(report) = result else {
        return Ok(files);
    };
    let history = path("jsonl");
    write(&history, &String::from_utf8_lossy(&to_lines(&report.history)))?;
    let verdict = path("verdict.json");
    let violated = report.verdict.violations.iter().map(|it| it.rule.name());
    // Also the rules that the checker could not decide.
    let undecided = report.verdict.unknowns.iter().map(|it| it.rule.name());
    let rules = BTreeSet::from_iter(violated.chain(undecided));
    let expected = ExpectedVerdict {
        about: lookback_sim::Finding::describe(result).unwrap_or_default(),
        // The contract is stored inline, not by name.
        contract: ContractRef::Whole(Box::new(plan.contract())),
        outcome: report.verdict.outcome().into(),
        rules: rules.into_iter().map(str::to_owned).collect(),
    };
    let text = serde_json::to_string_pretty(&expected).unwrap_or_default();
    write(&verdict, &format!("{text}\n"))?;
    files.others.extend([history, verdict]);
    let first = report.verdict.violations.first();
    if let Some(Ok(case)) = first.map(|it| case::from_violation(&report.history, it, plan.seed())) {
        let file = path("case.json");
        write(&file, &format!("{case:#}\n"))?;
        files.others.push(file);
    }
    Ok(files)
}

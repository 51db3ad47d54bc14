//! `--regressions`: a folder of the user's, with the shrunk plans of earlier findings.

use std::path::{Path, PathBuf};

use lookback_command::{CommandError, columns, counted, print};
use lookback_gate::folder::Contents;
use lookback_sim::RunOptions;
use serde_json::Value;

use super::systems::AnyPlan;
use super::{command, failure_reports};

/// How the file name of a plan ends.
pub const PLAN_SUFFIX: &str = ".plan.json";

const OPTION: &str = "--regressions";

/// Runs the plans in the folder and its subfolders, and returns whether any still has a finding. A missing folder has
/// none.
///
/// # Errors
/// The folder or one of its plans cannot be read.
pub fn replay(folder: &Path) -> Result<bool, CommandError> {
    let plans = load(folder)?;
    let mut failing_count = 0;
    for (path, plan) in &plans {
        let result = plan.run(RunOptions::default());
        for line in result.iter().map(|report| plan.missed_faults(report)).collect::<String>().lines() {
            print(&format!("{}: {line}\n", path.display()));
        }
        let failure_reports = failure_reports::of(plan, &result, &command::for_plan(path));
        if let Some(worst) = failure_reports.first() {
            failing_count += 1;
            print(&(worst.text(columns()) + "\n"));
        }
    }
    print(&format!("{} in {}: {failing_count} with a finding\n", counted(plans.len(), "saved plan"), folder.display()));
    Ok(failing_count > 0)
}

/// A JSON file with another name counts if it is a plan. Says what it leaves out.
fn load(folder: &Path) -> Result<Vec<(PathBuf, AnyPlan)>, CommandError> {
    let (mut contents, mut plans) = (Contents::of_optional(OPTION, folder)?, Vec::new());
    for path in std::mem::take(&mut contents.json_files) {
        let text = lookback_command::read(&path).map_err(|error| error.to_string());
        let name = path.to_string_lossy().to_ascii_lowercase();
        // A file that is no JSON at all may be a damaged plan.
        let value = text.as_ref().ok().and_then(|it| it.parse::<Value>().ok());
        let is_plan = value.is_none_or(|it| it.get("seed").or(it.get("scenario")).is_some());
        match text.and_then(|text| AnyPlan::from_json(&text)) {
            Ok(plan) => plans.push((path, plan)),
            Err(why) if is_plan || name.ends_with(PLAN_SUFFIX) => {
                return Err(CommandError(format!("{OPTION} {}: {why}", path.display())));
            }
            Err(_) => contents.other_files.push(path),
        }
    }
    contents.print_left_out(OPTION, folder);
    Ok(plans)
}

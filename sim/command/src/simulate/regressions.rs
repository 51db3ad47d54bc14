//! `--regressions`: a folder of the user's, with the shrunk plans of earlier findings.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use lookback_command::{CommandError, counted, print};
use lookback_sim::{Finding, RunOptions};

use super::command;
use super::systems::AnyPlan;

/// How the file name of a plan ends.
pub const PLAN_SUFFIX: &str = ".plan.json";

/// Runs the plans in the folder, and returns whether any still has a finding. A missing folder has none.
///
/// # Errors
/// The folder or one of its plans cannot be read.
pub fn replay(folder: &Path) -> Result<bool, CommandError> {
    let plans = load(folder)?;
    let mut failing_count = 0;
    for (path, plan) in &plans {
        let result = plan.run(RunOptions::default());
        if let Some(finding) = Finding::all(&result).first() {
            failing_count += 1;
            let description = Finding::describe(&result).unwrap_or_default();
            let command = command::for_plan(path);
            print(&format!("{command}   # {finding}: {description}\n"));
        }
    }
    print(&format!(
        "{} in {}: {failing_count} with a finding\n",
        counted(plans.len(), "saved plan"),
        folder.display()
    ));
    Ok(failing_count > 0)
}

fn load(folder: &Path) -> Result<Vec<(PathBuf, AnyPlan)>, CommandError> {
    let to_error =
        |path: &Path, why: String| CommandError(format!("--regressions {}: {why}", path.display()));
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.and_then(Iterator::collect::<Result<Vec<_>, _>>),
    };
    let entries = entries.map_err(|error| to_error(folder, error.to_string()))?;
    let mut paths = Vec::from_iter(entries.iter().map(fs::DirEntry::path));
    paths.retain(|path| path.to_string_lossy().ends_with(PLAN_SUFFIX));
    paths.sort();
    let plans = paths.into_iter().map(|path| {
        let text = lookback_command::read(&path).map_err(|error| error.to_string());
        match text.and_then(|text| AnyPlan::from_json(&text)) {
            Ok(plan) => Ok((path, plan)),
            Err(why) => Err(to_error(&path, why)),
        }
    });
    plans.collect()
}

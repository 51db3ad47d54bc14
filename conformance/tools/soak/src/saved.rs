//! The files of `--regressions`: runs that found a violation and are repeated first.

use std::path::{Path, PathBuf};

use lookback_checker::Violation;
use lookback_command::CommandError;
use lookback_files::bounded;
use lookback_gate::folder::Contents;
use lookback_reference_server::ChoiceMode;
use lookback_traffic::Profile;
use serde::{Deserialize, Serialize};

/// The settings of a run that found a violation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedRun {
    /// The seed of the load, of the backups, restores and exports, and of the faults.
    pub seed: u64,
    /// How many clients there were.
    #[serde(deserialize_with = "bounded::count")]
    pub clients: u32,
    /// The duration of the load, in seconds.
    #[serde(deserialize_with = "bounded::time_s")]
    pub seconds: f64,
    /// Whether network faults were injected.
    pub faults: bool,
    /// How the embedded model behaved where the documentation allows several behaviours. `None` for other targets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub choices: Option<ChoiceMode>,
    /// The tables and the mix of operations.
    pub profile: Profile,
    /// The name of the service on which the violation was found.
    pub target: String,
    /// The name of the consistency guarantees (contract) that were violated.
    pub contract: String,
    /// The summary of the violation.
    pub found: String,
}

/// Reads the saved runs, sorted by path. A missing folder has none.
///
/// # Errors
/// The folder or one of its JSON files cannot be read.
pub fn load(folder: &Path) -> Result<Vec<(PathBuf, SavedRun)>, CommandError> {
    let to_error = |path: &Path, why: String| CommandError(format!("--regressions {}: {why}", path.display()));
    let contents = Contents::of_optional("--regressions", folder)?;
    contents.print_left_out("--regressions", folder);
    let mut saved = Vec::new();
    for path in contents.json_files {
        let text = lookback_command::read(&path).map_err(|error| to_error(&path, error.to_string()))?;
        // 1 is the newest format version.
        let run = lookback_files::read(&text, 1).map_err(|error| to_error(&path, error.to_string()))?;
        saved.push((path, run));
    }
    Ok(saved)
}

/// Saves a run as `SEED-RULE.json`, or as `SEED-failed.json` if its violation is not in the history, and returns the
/// path.
///
/// # Errors
/// The file cannot be written.
pub fn save(folder: &Path, run: &SavedRun, violation: Option<&Violation>) -> Result<PathBuf, CommandError> {
    let name = violation.map_or("failed", |it| it.rule.name());
    let path = folder.join(format!("{}-{name}.json", run.seed));
    let text = serde_json::to_string_pretty(run)
        .map_err(|error| CommandError(format!("--regressions {}: {error}", path.display())))?;
    lookback_command::write(&path, &format!("{text}\n"))?;
    Ok(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn example_run() -> SavedRun {
        SavedRun {
            seed: 7,
            clients: 4,
            seconds: 30.0,
            faults: true,
            choices: Some(ChoiceMode::Adversarial),
            profile: Profile::drawn(7),
            target: "a target".to_owned(),
            contract: "dynamodb".to_owned(),
            found: "something".to_owned(),
        }
    }

    #[test]
    fn a_saved_run_loads_unchanged() {
        let folder = std::env::temp_dir().join(format!("lookback-saved-{}", std::process::id()));
        assert_eq!(load(&folder).unwrap(), []);
        let text = serde_json::to_string(&example_run()).unwrap();
        lookback_command::write(&folder.join("7-item-order.json"), &text).unwrap();
        lookback_command::write(&folder.join("notes.txt"), "no run").unwrap();
        let found = load(&folder).unwrap();
        assert_eq!(found, [(folder.join("7-item-order.json"), example_run())]);
        lookback_command::write(&folder.join("older/8.JSON"), "{}").unwrap();
        let error = load(&folder).unwrap_err().to_string();
        assert!(error.contains("8.JSON") && error.contains("seed"), "{error}");
        std::fs::remove_dir_all(&folder).unwrap();
    }
}

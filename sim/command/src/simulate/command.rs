//! Command lines that reproduce a run.

use lookback_sim::campaign::Kind;

use lookback_command::program;

/// The command that runs one seed of a campaign.
pub fn of_seed(kind: &Kind, seed: u64) -> String {
    let mut words = vec![program(), "simulate".to_owned()];
    let usual = kind.mutant.map(|bug| bug.profile(seed).name);
    if let Some(bug) = kind.mutant {
        words.push(format!("--bug {}", bug.name()));
    }
    if usual.as_ref() != Some(&kind.profile) {
        words.push(format!("--profile {}", kind.profile));
    }
    words.push(format!("--seed {seed}"));
    words.join(" ")
}

/// The command that runs a saved plan.
pub fn of_plan(path: &std::path::Path) -> String {
    let file = lookback_command::quote(&path.display().to_string());
    format!("{} simulate --plan {file}", program())
}

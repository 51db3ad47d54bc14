//! Command lines that reproduce a run.

use lookback_sim::campaign::Kind as CampaignConfig;

use super::systems::AnyBug;
use lookback_command::program;

/// The command that runs one seed of a campaign.
pub fn for_seed(config: &CampaignConfig, seed: u64) -> String {
    format!("{} simulate {}", program(), seed_options(config, seed).join(" "))
}

/// The options that select one seed of a campaign.
pub fn seed_options(config: &CampaignConfig, seed: u64) -> Vec<String> {
    let seed = seed.to_string();
    let mut options = match AnyBug::from_campaign_config(config) {
        Some(bug) if bug.campaign_config() == *config => vec!["--bug", bug.name()],
        Some(bug) => vec!["--bug", bug.name(), "--profile", &config.profile],
        None if config.profile == lookback_sim::recovery::PROFILE => vec!["--system", "reference"],
        None => vec!["--profile", &config.profile],
    };
    if !config.profile.starts_with(lookback_sim::recovery::PROFILE) {
        options.splice(..0, ["--system", "specimen"]);
    }
    options.extend(["--seed", &seed]);
    options.into_iter().map(str::to_owned).collect()
}

/// The command that runs a saved plan: a file with the complete input of one run.
pub fn for_plan(path: &std::path::Path) -> String {
    let file = lookback_command::quote(&path.display().to_string());
    format!("{} simulate --plan {file}", program())
}

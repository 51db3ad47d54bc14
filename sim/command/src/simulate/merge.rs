//! `lookback report merge`: merges the results of shards.
//!
//! A *campaign* runs many seeds with one configuration.

use lookback_sim::Campaign;

use super::args::MergeArgs;
use super::{FOUND, summary};
use lookback_command::{CommandError, print, write};

/// Merges the files and returns the exit status of the campaign.
pub fn run(args: &MergeArgs) -> Result<u8, CommandError> {
    let mut whole: Option<Campaign> = None;
    for path in &args.files {
        let wrong = |why: String| CommandError(format!("{}: {why}", path.display()));
        let text = lookback_command::read(path).map_err(|error| wrong(error.to_string()))?;
        let part = Campaign::from_json(&text).map_err(wrong)?;
        match &mut whole {
            None => whole = Some(part),
            Some(whole) => whole.join(part).map_err(wrong)?,
        }
    }
    let Some(whole) = whole else {
        return Err(CommandError(
            "there is nothing to join: give files".to_owned(),
        ));
    };
    print(&summary::failing(&whole));
    print(&summary::text(&whole, None));
    let without_result = missing(&whole);
    if without_result > 0 && whole.interrupted.is_none() {
        print(&format!(
            "  {without_result} seeds between the first and the last are in none of the files: is a part missing?\n"
        ));
    }
    if let Some(path) = &args.json {
        write(path, &whole.to_json())?;
    }
    Ok(if whole.is_good() { 0 } else { FOUND })
}

/// The number of seeds without a result between the first and the last.
fn missing(whole: &Campaign) -> u64 {
    let (first, last) = (whole.seeds.keys().next(), whole.seeds.keys().next_back());
    let after_first = last.zip(first).map_or(0, |(last, first)| last - first);
    let results_after_first = (whole.seeds.len() as u64).saturating_sub(1);
    after_first.saturating_sub(results_after_first)
}

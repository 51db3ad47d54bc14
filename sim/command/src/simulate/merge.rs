//! `lookback report merge`: merges the results of shards.
//!
//! A *campaign* runs many seeds with one configuration.

use std::ops::RangeInclusive;

use lookback_sim::Campaign;

use super::args::MergeArgs;
use super::{EXIT_FINDING, summary};
use lookback_command::{CommandError, print, write};

/// Merges the files and returns the exit status of the campaign.
pub fn run(args: &MergeArgs) -> Result<u8, CommandError> {
    let mut merged: Option<Campaign> = None;
    let mut shard_spans = Vec::new();
    for path in &args.files {
        let file_error = |why: String| CommandError(format!("{}: {why}", path.display()));
        let text = lookback_command::read(path).map_err(|error| file_error(error.to_string()))?;
        let shard = Campaign::from_json(&text).map_err(file_error)?;
        shard_spans.extend(shard_span(&shard));
        match &mut merged {
            None => merged = Some(shard),
            Some(merged) => merged.join(shard).map_err(file_error)?,
        }
    }
    let Some(merged) = merged else {
        return Err(CommandError(
            "there is nothing to join: give files".to_owned(),
        ));
    };
    if merged.seeds.is_empty() {
        return Err(CommandError(
            "the files hold no seed: give the results of a campaign that ran at least one"
                .to_owned(),
        ));
    }
    // The shards of a campaign interleave, so together they fill the span of each. Separate ranges of seeds do not.
    let lacks_shard = shard_spans.into_iter().any(|span| {
        let results = merged.seeds.range(span.clone()).count() as u64;
        results <= span.end() - span.start()
    });
    if lacks_shard && merged.interrupted.is_none() {
        print(
            "a shard is missing, so this campaign fails: give the files of all shards. The given ones hold:\n",
        );
    }
    print(&summary::failure_lines(&merged));
    print(&summary::text(&merged, None));
    let without_result = count_missing_seeds(&merged);
    if without_result > 0 && merged.interrupted.is_none() {
        print(&format!(
            "  {without_result} seeds between the first and the last are in none of the files: is a part missing?\n"
        ));
    }
    if let Some(path) = &args.json {
        write(path, &merged.to_json())?;
    }
    Ok(if merged.is_good() && !lacks_shard {
        0
    } else {
        EXIT_FINDING
    })
}

/// The range from the first to the last seed, if the results hold every Nth seed for an N above 1, as `--shard` selects them.
fn shard_span(results: &Campaign) -> Option<RangeInclusive<u64>> {
    let seeds = || results.seeds.keys().copied();
    let mut steps = seeds().zip(seeds().skip(1)).map(|(seed, next)| next - seed);
    let step = steps.next()?;
    let span = seeds().next()?..=seeds().next_back()?;
    (step > 1 && steps.all(|it| it == step)).then_some(span)
}

/// The number of seeds without a result between the first and the last.
fn count_missing_seeds(merged: &Campaign) -> u64 {
    let (first, last) = (merged.seeds.keys().next(), merged.seeds.keys().next_back());
    let after_first = last.zip(first).map_or(0, |(last, first)| last - first);
    let results_after_first = (merged.seeds.len() as u64).saturating_sub(1);
    after_first.saturating_sub(results_after_first)
}

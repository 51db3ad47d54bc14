//! `lookback simulate merge`: merges the results of shards.

use std::ops::RangeInclusive;

use lookback_command::{CommandError, EXIT_ERROR, columns, counted, print, write_report};
use lookback_sim::Campaign;
use lookback_sim::campaign::{ResultFile, ShardedSeeds};
use lookback_simulate_options::MergeArgs;
use lookback_verdict::failure_report::title_of;

use super::{EXIT_FINDING, summary};

/// The maximum number of missing shards that a message names.
const NAMED_SHARDS_MAX: usize = 16;

/// Merges the files and returns the exit status of the campaign.
pub fn run(args: &MergeArgs) -> Result<u8, CommandError> {
    let mut merged: Option<ResultFile> = None;
    let mut inferred_spans = Vec::new();
    lookback_command::accept_options();
    for path in &args.files {
        let file_error = |why: String| CommandError(format!("{}: {why}", path.display()));
        let text = lookback_command::read(path).map_err(|error| file_error(error.to_string()))?;
        let file = ResultFile::from_json(&text)
            .map_err(|error| file_error(format!("{error}; `simulate merge` reads the files of `simulate --json`")))?;
        if file.planned.is_empty() {
            inferred_spans.extend(inferred_shard_span(&file.campaign));
        }
        match &mut merged {
            None => merged = Some(file),
            Some(merged) => merged.join(file).map_err(file_error)?,
        }
    }
    let Some(merged) = merged else {
        return Err(CommandError("there is nothing to merge: give files".to_owned()));
    };
    let campaign = &merged.campaign;
    if campaign.seeds.is_empty() {
        return Err(CommandError(
            "the files hold no seed: give the results of a campaign that ran at least one".to_owned(),
        ));
    }
    let mut gaps: Vec<String> = merged.incomplete().map(|planned| describe_gap(planned, campaign)).collect();
    // The shards of a campaign interleave, so together they fill the span of each. Separate ranges of seeds do not.
    let has_unfilled_span = inferred_spans.into_iter().any(|span| {
        let results = campaign.seeds.range(span.clone()).count() as u64;
        results <= span.end() - span.start()
    });
    if has_unfilled_span && gaps.is_empty() && campaign.interrupted.is_none() {
        gaps.push("a shard is missing".to_owned());
    }
    for gap in &gaps {
        print(&format!("{gap}\n"));
    }
    let mut titles = summary::Titles::new();
    for (cause, failure_report) in summary::stored_reports(campaign) {
        print(&(failure_report.text(columns()) + "\n"));
        titles.insert(cause, title_of(&failure_report).to_owned());
    }
    print(&summary::text(campaign, &titles, None, args.verbose));
    let without_result = count_missing_seeds(campaign);
    if without_result > 0 && gaps.is_empty() && campaign.interrupted.is_none() {
        print(&format!(
            "the files skip {} between the first and the last: is a range missing?\n",
            counted(without_result, "seed")
        ));
    }
    if let Some(path) = &args.json {
        write_report(path, &merged.to_json())?;
    }
    // Last, because the end of a log is what a failed job shows.
    if !gaps.is_empty() {
        print(
            "this campaign is incomplete and fails: give the files of all shards, made with the same --from and --seeds\n",
        );
    }
    let is_complete = gaps.is_empty() && campaign.interrupted.is_none();
    Ok(match super::campaign::exit_status(campaign) {
        status if is_complete || status == EXIT_FINDING => status,
        _ => EXIT_ERROR,
    })
}

/// Names the shards of `planned` that lack results.
fn describe_gap(planned: ShardedSeeds, campaign: &Campaign) -> String {
    let mut shards = planned.incomplete_shards(campaign);
    let mut names: Vec<String> =
        shards.by_ref().take(NAMED_SHARDS_MAX).map(|shard| format!("{shard}/{}", planned.shards)).collect();
    if shards.next().is_some() {
        names.push("…".to_owned());
    }
    format!(
        "missing or incomplete: {} {} of --from {} --seeds {} ({} without a result)",
        if names.len() == 1 { "shard" } else { "shards" },
        names.join(", "),
        planned.from,
        planned.seeds,
        counted(planned.missing_count(campaign), "seed"),
    )
}

/// The range from the first to the last seed, if the results hold every Nth seed for an N above 1, as `--shard` selects
/// them. Files of format 1 show in no other way that they are shards.
fn inferred_shard_span(results: &Campaign) -> Option<RangeInclusive<u64>> {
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

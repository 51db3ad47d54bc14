//! Runs a campaign's seeds in parallel.

use std::num::NonZeroU64;
use std::time::Instant;

use lookback_command::{CommandError, INTERRUPTED, columns, print, write_report};
use lookback_sim::campaign::{Kind as CampaignConfig, ResultFile, ShardedSeeds};
use lookback_sim::{Campaign, Finding, RunOptions};
use lookback_simulate_options::SimulateArgs;
use lookback_verdict::failure_report::title_of;

use super::failing::FailingPlan;
use super::interrupt::Interrupt;
use super::{EXIT_FINDING, command, failure_reports, jobs, pool, seed_count, seeds, summary};

/// The maximum number of distinct findings that are shrunk.
const SHRUNK_FINDINGS_MAX: usize = 3;
/// `--until-flat` stops only after at least this many consecutive seeds have added no coverage.
const PLATEAU_SEEDS_MIN: usize = 100;

/// Runs the campaign and returns the exit status.
pub fn run(args: &SimulateArgs, config: CampaignConfig) -> Result<u8, CommandError> {
    let seeds = seeds(args)?;
    let interrupt = Interrupt::listen()?;
    let started = Instant::now();
    let mut campaign = Campaign::new(config.clone());
    let mut titles = summary::Titles::new();
    // One seed is enough to show a planted bug. Those who ask for a number of seeds or for a file want them all.
    let stops_when_caught = args.bug.is_some() && args.seeds.is_none() && args.json.is_none();
    let work = |seed: &u64| {
        let mut seed_result = Campaign::new(config.clone());
        let plan = super::plan(&config, *seed)?;
        let result = plan.run(RunOptions::default());
        seed_result.add(*seed, &result);
        let failure_reports = failure_reports::of(&plan, &result, &command::for_seed(&config, *seed));
        let worst = Finding::all(&result).into_iter().zip(failure_reports).next();
        Ok::<_, CommandError>((seed_result, worst))
    };
    pool::run_in_order(jobs(args), &seeds, "seeds", &interrupt, work, |bar, seed, seed_result| {
        let (seed_result, worst) = seed_result?;
        if let Some((cause, failure_report)) = worst.filter(|(cause, _)| !titles.contains_key(cause)) {
            bar.suspend(|| print(&(failure_report.text(columns()) + "\n")));
            titles.insert(cause, title_of(&failure_report).to_owned());
        }
        let joined = campaign.join(seed_result);
        joined.map_err(|why| CommandError(format!("seed {seed}: {why}")))?;
        bar.set_message(summary::progress_message(&campaign));
        let plateau_seeds = (campaign.seeds.len() / 4).max(PLATEAU_SEEDS_MIN);
        let is_caught = stops_when_caught && !titles.is_empty();
        Ok(!(is_caught || args.until_flat && campaign.is_flat(plateau_seeds)))
    })?;
    if interrupt.is_requested() {
        campaign.interrupted_of(seeds.len() as u64);
    }
    print(&summary::text(&campaign, &titles, Some(started.elapsed()), args.verbose));
    if let Some(path) = &args.json {
        let shards = args.shard.and_then(|shard| NonZeroU64::new(shard.count()));
        let planned = shards.map(|shards| ShardedSeeds::new(args.from, seed_count(args), shards));
        write_report(path, &ResultFile::new(campaign.clone(), planned).to_json())?;
    }
    shrink_and_save(args, &campaign, &interrupt)?;
    Ok(if interrupt.is_requested() {
        INTERRUPTED
    } else if args.shard.is_some() && campaign.is_good_as_shard() {
        0
    } else {
        exit_status(&campaign)
    })
}

/// The exit status of a whole campaign.
pub fn exit_status(campaign: &Campaign) -> u8 {
    /// No seed has read a backup, or has reached some rare situation.
    const NOT_JUDGED: u8 = 3;
    match (campaign.failing().next(), campaign.is_good()) {
        (Some(_), _) => EXIT_FINDING,
        (None, false) => NOT_JUDGED,
        (None, true) => 0,
    }
}

/// Shrinks and saves the first seed of each distinct finding.
fn shrink_and_save(args: &SimulateArgs, campaign: &Campaign, interrupt: &Interrupt) -> Result<(), CommandError> {
    let mut shrunk_findings: Vec<&Finding> = Vec::new();
    for (seed, result) in campaign.failing() {
        let Some(finding) = result.findings.first() else {
            continue;
        };
        if interrupt.is_requested() {
            break;
        }
        if shrunk_findings.contains(&finding) || shrunk_findings.len() >= SHRUNK_FINDINGS_MAX || args.shrink_runs == 0 {
            continue;
        }
        shrunk_findings.push(finding);
        let failing = FailingPlan {
            plan: super::plan(&campaign.kind, seed)?,
            finding: finding.clone(),
            file_prefix: file_prefix(&campaign.kind, seed),
        };
        failing.shrink_and_save(args, interrupt)?;
    }
    Ok(())
}

/// The file name prefix for a seed.
pub fn file_prefix(config: &CampaignConfig, seed: u64) -> String {
    let label = match config.mutant {
        Some(bug) => bug.name().to_owned(),
        None => config.profile.replace('+', "-"),
    };
    format!("{label}-{seed}")
}

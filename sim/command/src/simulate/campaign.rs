//! Runs a *campaign*: many seeds with one configuration, in parallel.

use std::time::Instant;

use lookback_sim::campaign::Kind;
use lookback_sim::{Campaign, Finding, RunOptions};

use super::args::SimulateArgs;
use super::failing::Failing;
use super::interrupt::Interrupt;
use super::{FOUND, jobs, pool, seeds, summary};
use lookback_command::{CommandError, INTERRUPTED, print, write};

/// The maximum number of distinct findings that are shrunk.
const SHRUNK_FINDINGS_MAX: usize = 3;
/// The minimum number of seeds without new coverage for `--until-flat`.
const PLATEAU_SEEDS_MIN: usize = 100;

/// Runs the campaign and returns the exit status.
pub fn run(args: &SimulateArgs, kind: Kind) -> Result<u8, CommandError> {
    let seeds = seeds(args);
    let interrupt = Interrupt::listen()?;
    let started = Instant::now();
    let mut whole = Campaign::new(kind.clone());
    let work = |seed: &u64| {
        let mut one = Campaign::new(kind.clone());
        one.add(
            *seed,
            &super::plan(&kind, *seed)?.run(RunOptions::default()),
        );
        Ok::<_, CommandError>(one)
    };
    pool::in_order(jobs(args), &seeds, &interrupt, work, |bar, seed, one| {
        let one = one?;
        let found = summary::failing(&one);
        if !found.is_empty() {
            bar.suspend(|| print(&found));
        }
        let joined = whole.join(one);
        joined.map_err(|why| CommandError(format!("seed {seed}: {why}")))?;
        bar.set_message(summary::pace(&whole, started.elapsed()));
        let window = (whole.seeds.len() / 4).max(PLATEAU_SEEDS_MIN);
        Ok(!(args.until_flat && whole.is_flat(window)))
    })?;
    if interrupt.is_requested() {
        whole.interrupted_of(seeds.len() as u64);
    }
    print(&summary::text(&whole, Some(started.elapsed())));
    if let Some(path) = &args.json {
        write(path, &whole.to_json())?;
    }
    shrink_and_save(args, &whole, &interrupt)?;
    Ok(if interrupt.is_requested() {
        INTERRUPTED
    } else if whole.is_good() {
        0
    } else {
        FOUND
    })
}

/// Shrinks and saves the first seed of each distinct finding.
fn shrink_and_save(
    args: &SimulateArgs,
    whole: &Campaign,
    interrupt: &Interrupt,
) -> Result<(), CommandError> {
    let mut known: Vec<&Finding> = Vec::new();
    for (seed, result) in whole.failing() {
        let Some(finding) = result.findings.first() else {
            continue;
        };
        if interrupt.is_requested() {
            break;
        }
        if known.contains(&finding) || known.len() >= SHRUNK_FINDINGS_MAX || args.shrink_runs == 0 {
            continue;
        }
        known.push(finding);
        let failing = Failing {
            plan: super::plan(&whole.kind, seed)?,
            finding: finding.clone(),
            name: name(&whole.kind, seed),
        };
        failing.shrink_and_save(args, interrupt)?;
    }
    Ok(())
}

/// The file name prefix for a seed.
pub fn name(kind: &Kind, seed: u64) -> String {
    let kind = match kind.mutant {
        Some(bug) => bug.name().to_owned(),
        None => kind.profile.replace('+', "-"),
    };
    format!("{kind}-{seed}")
}

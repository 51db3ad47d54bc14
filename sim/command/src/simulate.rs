//! `lookback simulate`: the reference model or the specimen under virtual time and faults, with its
//! history checked for consistency violations.
//!
//! A planted bug is called a `mutant` in files. `--meta` checks that runs are deterministic.

mod campaign;
mod case;
mod command;
mod determinism;
mod failing;
mod failure_reports;
mod interrupt;
mod merge;
mod modes;
mod page;
mod planted_bugs;
mod pool;
mod promises;
mod reference;
mod regressions;
mod saved;
mod single_run;
mod summary;
mod systems;
mod trace;

use std::num::NonZeroUsize;
use std::process::ExitCode;
use std::thread::available_parallelism;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use lookback_command::{CommandError, print, report_error, report_usage_error, with_short_help};
use lookback_sim::campaign::Kind as CampaignConfig;
use lookback_sim::recovery;
use lookback_simulate_options::{ReportCommand, Simulate, SimulateArgs, SystemName};

use systems::{AnyBug, AnyPlan};

/// The simulation of `lookback`.
#[derive(Debug, Parser)]
#[command(name = "lookback", version, max_term_width = 110)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Simulate(Simulate),
}

/// Runs the program.
pub fn main() -> ExitCode {
    let mut parser = with_short_help(Cli::command());
    let parsed = parser.try_get_matches_from_mut(std::env::args_os());
    let parsed = parsed.and_then(|matches| Cli::from_arg_matches(&matches).map(|cli| (cli, matches)));
    let (cli, matches) = match parsed {
        Ok(parsed) => parsed,
        Err(error) => return report_usage_error(&error),
    };
    let begun = lookback_command::begin_run(&parser, &matches);
    if let Err(error) = begun.and_then(|()| lookback_command::modes::check(modes::MODES, &parser, &matches)) {
        return report_error(&error);
    }
    // Tokio only handles signals here. Simulations run on madsim.
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let result = runtime.map_err(|error| CommandError(format!("cannot start: {error}"))).and_then(|runtime| {
        let _entered = runtime.enter();
        let Command::Simulate(simulate) = &cli.command;
        match &simulate.command {
            None => run(&simulate.args),
            Some(ReportCommand::Merge(args)) => merge::run(args),
        }
    });
    lookback_command::end_run(match result {
        Ok(status) => ExitCode::from(status),
        Err(error) => report_error(&error),
    })
}

/// The exit status if a run found a failure (a *finding*).
const EXIT_FINDING: u8 = 1;
/// The default number of seeds of the reference model, each of which takes weeks of virtual time.
const REFERENCE_SEED_COUNT: u64 = 8;
/// The default number of seeds of the specimen, and their limit for `--until-flat`.
const CAMPAIGN_SEED_COUNT: u64 = 200;
/// The default number of seeds for a planted bug.
const PLANTED_BUG_SEED_COUNT: u64 = 200;

/// Runs the command and returns the exit status: 0 for no finding, 1 for a finding, 130 if interrupted.
///
/// # Errors
/// The options or files are invalid.
fn run(args: &SimulateArgs) -> Result<u8, CommandError> {
    const SLOWER: &str = "a simulation takes many times as long";
    if args.bugs {
        lookback_command::note_if_unoptimised(SLOWER);
        return planted_bugs::run(args);
    }
    if let Some(path) = &args.plan {
        let plan_error = |why: String| CommandError(format!("--plan {}: {why}", path.display()));
        let text = lookback_command::read(path).map_err(|error| plan_error(error.to_string()))?;
        let plan = AnyPlan::from_json(&text).map_err(plan_error)?;
        lookback_command::accept_options();
        return if args.meta {
            determinism::run(args, &[plan.seed()], determinism::Replay::Plan(path, &plan))
        } else {
            single_run::run(args, plan)
        };
    }
    let config = campaign_config(args)?;
    if args.system.is_none() && system(args) == SystemName::Specimen {
        let option = if args.profile.is_some() { "--profile" } else { "this --bug" };
        eprintln!(
            "note: {option} belongs to the specimen, so this run does not test the reference model; add --system specimen"
        );
    }
    if args.meta {
        let seeds = args.seed.map_or_else(|| seeds(args), |seed| Ok(vec![seed]))?;
        return determinism::run(args, &seeds, determinism::Replay::Seeds(&config));
    }
    if args.seed.is_none() && (args.trace || args.html.is_some()) {
        return Err(CommandError("--trace and --html show one run: give --seed or --plan".to_owned()));
    }
    lookback_command::accept_options();
    let folder = args.regressions.as_deref();
    let has_regression = folder.map_or(Ok(false), regressions::replay)?;
    let status = match args.seed {
        Some(seed) => single_run::run(args, plan(&config, seed)?)?,
        None => {
            lookback_command::note_if_unoptimised(SLOWER);
            campaign::run(args, config)?
        }
    };
    // Last, because the end of a log is what a failed job shows.
    if has_regression && status == 0 {
        print("a saved plan still has a finding, so this run fails\n");
        return Ok(EXIT_FINDING);
    }
    Ok(status)
}

/// The system that the options name or imply.
fn system(args: &SimulateArgs) -> SystemName {
    let of_bug = args.bug.as_deref().and_then(|name| AnyBug::named(name).ok());
    let of_profile = args.profile.as_ref().map(|_| SystemName::Specimen);
    let chosen = args.system.or(of_bug.map(AnyBug::system)).or(of_profile);
    chosen.unwrap_or(SystemName::Reference)
}

/// The campaign configuration that the options select.
fn campaign_config(args: &SimulateArgs) -> Result<CampaignConfig, CommandError> {
    let bug = args.bug.as_deref().map(AnyBug::named).transpose()?;
    let system = system(args);
    if system == SystemName::Reference && args.profile.is_some() {
        return Err(CommandError(
            "--profile configures the specimen, not the reference model: leave it out".to_owned(),
        ));
    }
    let without_bug = |profile: &str| CampaignConfig { profile: profile.to_owned(), mutant: None };
    let mut config = match (bug, system) {
        (Some(bug), _) if system != bug.system() => {
            return Err(CommandError(format!(
                "{} is a planted bug of the other system: leave out --system",
                bug.name()
            )));
        }
        (Some(bug), _) => bug.campaign_config(),
        (None, SystemName::Reference) => without_bug(recovery::PROFILE),
        (None, SystemName::Specimen) => without_bug("quick"),
    };
    if let Some(profile) = &args.profile {
        config.profile.clone_from(profile);
    }
    Ok(config)
}

/// The plan for one seed of a campaign.
fn plan(config: &CampaignConfig, seed: u64) -> Result<AnyPlan, CommandError> {
    let plan = AnyPlan::new(config, seed);
    plan.ok_or_else(|| CommandError(format!("there is no profile {}", config.profile)))
}

/// The number of seeds in all shards together.
fn seed_count(args: &SimulateArgs) -> u64 {
    let default = if args.bug.is_some() {
        PLANTED_BUG_SEED_COUNT
    } else if args.until_flat || system(args) == SystemName::Specimen {
        CAMPAIGN_SEED_COUNT
    } else {
        REFERENCE_SEED_COUNT
    };
    args.seeds.unwrap_or(default)
}

/// The seeds that the options select. A campaign's shard may have none, because the merge of all shards gives the
/// verdict. `--meta` has no merge, so there that is an error.
fn seeds(args: &SimulateArgs) -> Result<Vec<u64>, CommandError> {
    let indexes = 0..seed_count(args);
    let in_shard = indexes.filter(|index| args.shard.is_none_or(|shard| shard.contains(*index)));
    let seeds: Vec<u64> = in_shard.map(|index| args.from.saturating_add(index)).collect();
    if seeds.is_empty() && args.meta {
        return Err(CommandError(
            "this shard has no seed: give at least as many --seeds as there are shards".to_owned(),
        ));
    }
    Ok(seeds)
}

/// How many seeds run at once.
fn jobs(args: &SimulateArgs) -> usize {
    let cores = || available_parallelism().map_or(1, NonZeroUsize::get);
    args.jobs.map_or_else(cores, usize::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_help_describes_every_profile() {
        let described = lookback_simulate_options::PROFILES.iter().map(|(name, _)| *name);
        assert_eq!(Vec::from_iter(described), lookback_sim::Profile::names());
    }

    #[test]
    fn the_reference_model_runs_unless_an_option_is_of_the_store() {
        for (options, profile, seeds) in [
            ("", recovery::PROFILE, 8),
            ("--system specimen", "quick", 200),
            ("--profile swarm", "swarm", 200),
            ("--bug no-sync", "swarm", 200),
            ("--bug no-sync --profile busy", "busy", 200),
        ] {
            let line = format!("lookback simulate {options}");
            let Command::Simulate(Simulate { args, .. }) = Cli::parse_from(line.split_whitespace()).command;
            assert_eq!(campaign_config(&args).unwrap().profile, profile, "{options}");
            assert_eq!(seed_count(&args), seeds, "{options}");
        }
    }
}

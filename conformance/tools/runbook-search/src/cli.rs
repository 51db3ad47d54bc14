//! `lookback rehearse`: runs a user's recovery script against the embedded server many times, each time with faults
//! generated from a different seed, and shrinks the first failure.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{ValueEnum, value_parser};
use lookback_command::Bar;
use lookback_command::{CommandError, counted, listen, print, program, quote};
use lookback_reference_server::scenario::{Exclusion, Scenario};
use lookback_reference_server::server::clock::ClockKind;

use crate::{Event, Runner, Search, Verdict, replay};

/// The text after the options in the help.
pub const EXAMPLES: &str = "\
Each run gets an empty server through AWS_ENDPOINT_URL, with dummy keys and no AWS profiles. The command \
creates its tables, recovers them, and exits with 0 only if the data is right.

Examples:
  lookback rehearse --seeds 200 -- python restore_orders.py
  lookback rehearse --jobs 4 --without CreateTable \\
    -- pytest -x tests/test_recovery.py
  lookback rehearse --replay rehearsal-17.json -- python restore_orders.py

Exit status: 0 every seed passed, 1 a failure was found, 2 the run could not be made, 3 not judged: the \
command fails without faults, is flaky, or never calls the server.";

const DEFAULT_TIMEOUT_S: u32 = 300;

/// The options of `lookback rehearse`.
#[derive(Debug, clap::Args)]
pub struct RehearseArgs {
    /// How many seeds to try
    #[arg(long, default_value_t = 200, value_name = "N", value_parser = value_parser!(u32).range(1..))]
    seeds: u32,
    /// The first seed
    #[arg(long, default_value_t = 1, value_name = "SEED")]
    from: u64,
    /// How many seeds run at once; they share the working directory
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = value_parser!(u8).range(1..))]
    jobs: u8,
    /// A run that takes longer is stopped, and fails
    ///
    /// The polls between skipped sleeps do not count. The command gets SIGTERM, and two seconds to stop. Its children
    /// are killed after each run, except on Windows. One that leaves the process group is found only on Linux, and only
    /// if it keeps its environment.
    #[arg(long, default_value_t = DEFAULT_TIMEOUT_S, value_name = "SECONDS", value_parser = value_parser!(u32).range(1..))]
    timeout: u32,
    /// Operations, faults or choices to leave out: CreateTable,throttle,index_lag
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    without: Vec<Exclusion>,
    /// Where a failure is saved [default: rehearsal-SEED.json, numbered if that holds another failure]
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Replay a saved failure once, and show all output
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seeds", "from", "jobs", "without", "save", "shrink_runs"])]
    replay: Option<PathBuf>,
    /// The limit on runs for shrinking a failure
    #[arg(long, default_value_t = Search::default().shrink_runs_max, value_name = "N")]
    shrink_runs: u32,
    /// The server's clock: auto skips what the command polls for; real and manual do not
    #[arg(long, value_enum, default_value = "auto", hide_possible_values = true)]
    clock: ClockKind,
    /// The program and its arguments
    #[arg(trailing_var_arg = true, value_name = "COMMAND")]
    words: Vec<OsString>,
}

/// Runs the search or the replay, and returns the exit status.
pub async fn run(args: &RehearseArgs) -> Result<u8, CommandError> {
    if let Some(folder) = args.save.as_ref().filter(|path| path.is_dir()) {
        return Err(CommandError(format!("{} is a folder; give --save the name of a file", folder.display())));
    }
    let runner = Runner::new(args.words.clone(), Duration::from_secs(args.timeout.into()), args.clock);
    let (mut signals, runner_to_interrupt) = (listen()?, runner.clone());
    tokio::spawn(async move {
        signals.next().await;
        runner_to_interrupt.interrupt();
    });
    let verdict = match &args.replay {
        Some(path) => replay(&runner, &Scenario::load(path)?).await?,
        None => search(args, &runner).await?,
    };
    print(&verdict.to_string());
    if !args.without.is_empty() {
        let names: Vec<&str> = args.without.iter().map(Exclusion::name).collect();
        print(&format!("  without   {}\n", names.join(", ")));
    }
    if let Some(scenario) = verdict.scenario() {
        let path = args.save.clone().unwrap_or_else(|| default_path(scenario));
        scenario.save(&path)?;
        print(&format!("  repeat    {}\n", replay_command(args, &path.to_string_lossy())));
    }
    Ok(verdict.exit_status())
}

/// The first name for this seed that is free or already holds this failure. An earlier failure may be a regression test
/// by now.
fn default_path(scenario: &Scenario) -> PathBuf {
    let suffixes = std::iter::once(String::new()).chain((2..).map(|number| format!("-{number}")));
    let mut paths = suffixes.map(|suffix| PathBuf::from(format!("rehearsal-{}{suffix}.json", scenario.seed)));
    let is_usable = |path: &PathBuf| !path.exists() || Scenario::load(path).is_ok_and(|saved| saved == *scenario);
    paths.find(is_usable).unwrap_or_default()
}

async fn search(args: &RehearseArgs, runner: &Runner) -> Result<Verdict, CommandError> {
    let last_seed = args.from.checked_add(u64::from(args.seeds) - 1);
    let last_seed = last_seed.ok_or_else(|| CommandError(format!("seeds end at {}; give a lower --from", u64::MAX)))?;
    let search = Search {
        seeds: args.from..=last_seed,
        jobs: args.jobs.into(),
        shrink_runs_max: args.shrink_runs,
        without: args.without.clone(),
    };
    let bar = Bar::new(args.seeds.into(), "seeds", "first runs");
    let observe = |event: Event<'_>| match event {
        Event::Passed(totals) => bar.advance(1, format!("{} injected", counted(totals.faults, "fault"))),
        Event::Shrinking(scenario) => {
            bar.advance(0, format!("shrinking seed {}, faults and choices left: {}", scenario.seed, scenario.size()))
        }
    };
    let verdict = search.run(runner, observe).await;
    bar.finish();
    verdict
}

fn replay_command(args: &RehearseArgs, path: &str) -> String {
    let mut arguments = vec![program(), format!("rehearse --replay {}", quote(path))];
    if args.timeout != DEFAULT_TIMEOUT_S {
        arguments.push(format!("--timeout {}", args.timeout));
    }
    if let Some(clock) = args.clock.to_possible_value().filter(|_| args.clock != ClockKind::Auto) {
        arguments.push(format!("--clock {}", clock.get_name()));
    }
    arguments.push("--".to_owned());
    arguments.extend(args.words.iter().map(|word| quote(&word.to_string_lossy())));
    arguments.join(" ")
}

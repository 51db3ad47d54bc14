//! The options of `lookback simulate`. They are apart from the simulation, so that `lookback` prints their help and
//! their errors without compiling or starting it.

mod profiles;

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand, ValueEnum};
use lookback_command::Shard;

pub use profiles::PROFILES;

/// The footer of `-h`.
const EXAMPLES: &str = "\
Examples:
  lookback simulate                          all promises, under faults
  lookback simulate --bug restart-forgets-tokens    a planted bug is caught
  lookback simulate --seed 17 --trace > 17.log      one run, step by step
  lookback simulate --seed 17 --html 17.html        one run, as a picture

A seed takes a CPU second or two in an unoptimised build. The first finding of each kind is shrunk and saved (docs/simulation.md).

Exit status: 0 nothing was found, 1 something was found, 2 the run could not be made, 3 too little was judged, 130 Ctrl-C ended it.";

/// The footer of `--help`.
const LONG_HELP_EXAMPLES: &str = "\
Examples:
  lookback simulate                          all promises, under faults
  lookback simulate --bug restart-forgets-tokens    a planted bug is caught
  lookback simulate --seed 17 --html 17.html --trace > 17.log
  lookback simulate --seed 17 --save runs    keeps its plan and its history
  lookback simulate --plan runs/reference-17.plan.json
  lookback simulate --meta --seeds 4         checks that runs are deterministic
  lookback simulate --bugs                   every planted bug of the model
  lookback simulate --seeds 100000 --shard 3/16 --json part-3.json   takes hours

A seed takes a CPU second or two in an unoptimised build. The first finding of each kind is shrunk and saved (docs/simulation.md). That takes up to 400 more runs, and --bugs does it for each bug.

Exit status: 0 nothing was found, 1 something was found (a violation, an operation that does not finish, logs that differ, \
a planted bug that escapes), 2 the run could not be made, 3 no seed has read a backup, or has reached some rare situation, 130 Ctrl-C ended it.

After the first Ctrl-C, runs under way finish, and the results are printed and written to the file of --json. The second one \
ends the process at once.";

// Options under these headings appear only in `--help`.
const CAMPAIGNS: &str = "Campaigns";
const FINDINGS: &str = "Findings";

/// Check the reference model under virtual time and faults
#[derive(Clone, Debug, Args)]
#[command(after_help = EXAMPLES, after_long_help = LONG_HELP_EXAMPLES)]
#[command(args_conflicts_with_subcommands = true, disable_help_subcommand = true)]
pub struct Simulate {
    /// What to do instead of a run.
    #[command(subcommand)]
    pub command: Option<ReportCommand>,
    /// The options of a run.
    #[command(flatten)]
    pub args: SimulateArgs,
}

/// The value of `--system`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum SystemName {
    Specimen,
    Reference,
}

/// The options of a run.
#[derive(Clone, Debug, Args)]
#[group(skip)]
pub struct SimulateArgs {
    /// What to simulate: the reference model, or the specimen, a small distributed store [default: reference]
    #[arg(long, value_name = "NAME", conflicts_with = "plan")]
    pub system: Option<SystemName>,
    #[arg(long, value_name = "NAME", help_heading = "The specimen", value_parser = profiles::parse, help = profiles::help(), long_help = profiles::long_help())]
    pub profile: Option<String>,
    /// How many seeds; with --bugs, at most for each bug [default: 8; 200 of the specimen, or with --bug, --bugs or
    /// --until-flat]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub seeds: Option<u64>,
    /// Run this seed alone, and report it in full
    #[arg(long, value_name = "S", conflicts_with_all = ["seeds", "from", "shard", "bugs"])]
    pub seed: Option<u64>,
    /// Run the plan in this file
    #[arg(long, value_name = "FILE", conflicts_with_all = ["seeds", "seed", "from", "shard", "profile", "bug"])]
    pub plan: Option<PathBuf>,
    /// Run with this planted bug: until it is caught, or with --seeds or --json, all seeds
    #[arg(long, value_name = "NAME")]
    pub bug: Option<String>,
    /// Run with every planted bug of the system, one after the other, until each is caught
    #[arg(long, conflicts_with_all = ["bug", "profile", "shard", "plan"])]
    pub bugs: bool,
    /// Write the seed's or plan's run as a picture of its tables, backups and faults
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Print the run of the seed or plan: each request with its response, each fault, and the findings
    #[arg(long)]
    pub trace: bool,
    /// Write the results as JSON; `lookback simulate merge` merges those of shards
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// Also list the rare situations that no seed has reached
    #[arg(short, long)]
    pub verbose: bool,
    /// The first seed
    #[arg(long, value_name = "S", default_value = "1", help_heading = CAMPAIGNS)]
    pub from: u64,
    /// Part K of N of the seeds, K from 0
    #[arg(long, value_name = "K/N", help_heading = CAMPAIGNS)]
    pub shard: Option<Shard>,
    /// Concurrent seeds, each on its own thread [default: the cores of this machine]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024), help_heading = CAMPAIGNS)]
    pub jobs: Option<u16>,
    /// Stop when every rare situation was reached and the last quarter of the seeds (100 at least) added no coverage;
    /// --seeds is the upper limit
    #[arg(long, conflicts_with_all = ["bugs", "meta", "plan", "seed", "shard"], help_heading = CAMPAIGNS)]
    pub until_flat: bool,
    /// Run each seed, or the plan, in two processes: their event logs must be equal byte for byte
    #[arg(long, conflicts_with_all = ["bugs", "trace", "html"], help_heading = CAMPAIGNS)]
    pub meta: bool,
    /// Where the plans, histories and verdicts of shrunk findings go. With --seed or --plan, that run is saved there
    /// too [default: target/simulate, for findings only]
    #[arg(long, value_name = "DIR", help_heading = FINDINGS)]
    pub save: Option<PathBuf>,
    /// First run the plans in this folder, which had findings before; the plan of each shrunk finding is added
    #[arg(long, value_name = "DIR", conflicts_with_all = ["bugs", "meta", "plan", "trace"], help_heading = FINDINGS)]
    pub regressions: Option<PathBuf>,
    /// Maximum number of runs for shrinking one finding; 0 disables shrinking
    #[arg(long, value_name = "N", default_value = "400", help_heading = FINDINGS)]
    pub shrink_runs: u32,
}

impl SimulateArgs {
    /// Where shrunk findings are saved.
    pub fn save_folder(&self) -> &Path {
        self.save.as_deref().unwrap_or(Path::new("target/simulate"))
    }
}

/// What to do with results.
#[derive(Clone, Debug, Subcommand)]
pub enum ReportCommand {
    /// Merge the results of a simulation's shards, and report them as a single run
    #[command(after_help = REPORT_EXAMPLES)]
    Merge(MergeArgs),
}

const REPORT_EXAMPLES: &str = "\
Examples:
  lookback simulate merge part-0.json part-1.json part-2.json part-3.json
  lookback simulate merge part-*.json --json whole.json

Exit status: 0 nothing was found, 1 something was found, 2 a shard is missing or the files cannot be merged, 3 too little was judged.";

/// The options of `lookback simulate merge`.
#[derive(Clone, Debug, Args)]
pub struct MergeArgs {
    /// The results, as `lookback simulate --json` wrote them
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,
    /// Write the merged results as JSON
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// Also list the rare situations that no seed has reached
    #[arg(short, long)]
    pub verbose: bool,
}

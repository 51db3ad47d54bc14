//! The options of `lookback soak`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::ArgPredicate::IsPresent;
use lookback_reference_server::ChoiceMode;
use lookback_setup::aws::args::{AwsArgs, BudgetArgs};
use lookback_setup::baseline::{BaselineArgs, BuildNames};
use lookback_setup::connection::At;
use lookback_setup::values::start_command;

/// The text after the options in the help.
pub const EXAMPLES: &str = "\
Examples:
  lookback soak                                 a reference server of its own
  lookback soak --choices adversarial --seed 7  the worst documented behaviour
  lookback soak --start-cmd 'moto_server -p {port}'
  lookback soak --endpoint http://127.0.0.1:8000 --seconds 300 \\
    --history run.jsonl --html run.html
  lookback soak --baseline-cmd 'main/db -p {port}' \\
    --start-cmd './db -p {port}'                fail only on what got worse
  lookback soak --aws --region eu-west-1        the plan for AWS, and its cost
  lookback soak --sql postgres                  a PostgreSQL of its own

A violation is reported with the fewest facts that contradict each other (docs/tools/soak.md).

Exit status: 0 no violation was found, 1 a violation (with a baseline: of the change alone), 2 the run could not be made, 3 no violation was found, \
but something could not be judged, 130 interrupted.";

pub(super) const DEFAULT_MAX_WAIT_S: &str = "120";

// Headings of options that only `--help` shows.
const SQL_HEADING: &str = "With --sql";
const KNOWN_HEADING: &str = "Known violations";
const LOAD_HEADING: &str = "Load";
const RESTART_HEADING: &str = "Restart";
const MODEL_HEADING: &str = "Reference model, where no endpoint is given";

/// The options of `lookback soak`.
#[derive(Clone, Debug, Args)]
#[group(skip)]
#[command(mut_arg("aws", |arg| arg.conflicts_with_all(["sql", "faults", "restart_cmd", "choices"])))]
#[command(mut_group("baseline_build", |group| group.conflicts_with_all(["aws", "sql", "choices", "expectations", "update_expectations", "regressions", "restart_cmd"])))]
pub struct SoakArgs {
    /// Where the target listens
    #[command(flatten)]
    pub at: At,
    /// Start the service with this command; Lookback sets {port} and moves its clock
    #[arg(long, value_name = "COMMAND", value_parser = start_command, display_order = 0)]
    #[arg(conflicts_with_all = ["endpoint", "clock_url", "aws", "sql", "choices", "restart_cmd"])]
    pub start_cmd: Option<String>,
    #[command(flatten)]
    pub(crate) baseline: BaselineArgs,
    /// What reports call the two builds
    #[command(flatten)]
    pub(crate) names: BuildNames,
    #[command(flatten)]
    pub aws: AwsArgs,
    #[command(flatten)]
    pub budget: BudgetArgs,
    /// Check a store that speaks PostgreSQL's protocol, by the commands of a store profile: postgres, pgbackrest,
    /// barman, yugabyte, or a TOML file (docs/tools/postgresql.md)
    #[arg(long, value_name = "NAME|FILE", conflicts_with_all = ["endpoint", "clock_url", "choices", "profile", "regressions", "faults"])]
    pub sql: Option<String>,
    /// An empty database of that store, or several [default: a server that the run starts]
    ///
    /// A URL or a list of keyword=value. It follows libpq's rules for the service file, the PG variables, the password
    /// file, sslmode and certificates, and the time-out of a connection defaults to 60 s. GSSAPI, encrypted keys,
    /// `sslcrldir`, `requirepeer`, `require_auth`, TLS before 1.2 and the verification of X.509 version 1 certificates
    /// give an error.
    ///
    /// The profile's commands cannot prompt for a password, and its user must be able to read the password file.
    /// Passwords are removed from messages, histories and reports.
    #[arg(long, value_name = "URL", requires = "sql", help_heading = SQL_HEADING)]
    pub url: Vec<String>,
    /// Print every command of the store profile, test that the shell can read it and that its programs are installed;
    /// run nothing
    #[arg(long, requires = "sql", help_heading = SQL_HEADING)]
    pub dry_run: bool,
    /// How long the load lasts, in seconds of the service's clock [default: 120 on a real clock; 600 on a movable one,
    /// where that takes a fraction of the time, and with --aws; 15 with --sql]
    #[arg(long, value_name = "S", default_value = "120", hide_default_value = true, default_value_if("sql", IsPresent, "15"), default_value_if("aws", "true", "600"), value_parser = parse_seconds)]
    pub seconds: f64,
    /// Whether the command line left `--seconds` out.
    #[arg(skip)]
    pub has_default_seconds: bool,
    /// The seed of load, backups, restores and faults [default: that of --expectations, else the time]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Put a proxy between clients and service that loses responses, delays and repeats requests, and breaks
    /// connections
    ///
    /// A third of the requests for backups, restores and exports are sent twice.
    #[arg(long)]
    pub faults: bool,
    /// The service of --start-cmd keeps its data through a crash: --faults also kills it up to three times during the
    /// load, and starts it again
    #[arg(long, requires_all = ["start_cmd", "faults"], conflicts_with_all = ["endpoint", "aws", "sql"], help_heading = RESTART_HEADING)]
    pub persistent: bool,
    /// With --persistent: stop the service by SIGTERM instead, because it saves its data then
    #[arg(long, requires = "persistent", help_heading = RESTART_HEADING)]
    pub clean_stops: bool,
    /// A shell command that kills the service and starts it again; it runs up to three times during the load
    ///
    /// The command has --max-wait, or at least a minute, to exit with 0. The service has to miss a request meanwhile,
    /// which shows that it was restarted, and then has three minutes to come back.
    #[arg(long, value_name = "CMD", requires = "endpoint", conflicts_with_all = ["sql", "choices"], help_heading = RESTART_HEADING)]
    pub restart_cmd: Option<String>,
    /// What the service promises: dynamodb, dynamodb-observed, dynamodb-exclusive, snapshot, log-prefix, statement,
    /// postgresql, yugabytedb, or a file [default: dynamodb with --endpoint or --aws; with --sql what the store profile
    /// names; else dynamodb-exclusive; a run of --regressions keeps its own]
    #[arg(long, value_name = "NAME|FILE", help_heading = "Checker")]
    pub contract: Option<String>,
    /// What the service does not offer, so that the run does not use it: a feature such as pitr, exports or ion, or an
    /// operation (docs/tools/soak.md); may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',', conflicts_with = "sql", help_heading = LOAD_HEADING)]
    pub lacks: Vec<String>,
    /// Write the history while it is recorded (docs/tools/histories.md)
    #[arg(long, value_name = "FILE")]
    pub history: Option<PathBuf>,
    /// Write the run as a page: its timeline, its figures, and pictures of its violations
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Also print the latencies, the rules that were applied, and a timeline of the first violations
    #[arg(long, short)]
    pub(crate) verbose: bool,
    /// Write figures, notes and the verdict as JSON
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// First repeat the runs in this folder, which found violations before; a new violation is added, one JSON file
    /// each
    #[arg(long, value_name = "DIR", help_heading = KNOWN_HEADING)]
    pub regressions: Option<PathBuf>,
    /// The violations that the service is known to have; only others fail the run
    ///
    /// If another release of Lookback has written the file, others give status 3, and the command that updates it.
    #[arg(long, value_name = "FILE", conflicts_with = "dry_run", help_heading = KNOWN_HEADING)]
    pub(crate) expectations: Option<PathBuf>,
    /// Write the seed and all causes to the file of --expectations
    #[arg(long, requires = "expectations", help_heading = KNOWN_HEADING)]
    pub(crate) update_expectations: bool,
    /// Write the report as JUnit XML
    #[arg(long, value_name = "FILE", conflicts_with = "dry_run", help_heading = KNOWN_HEADING)]
    pub(crate) junit: Option<PathBuf>,
    /// Concurrent clients, each with one call at a time [default: 16; 8 with --sql]
    #[arg(long, value_name = "N", default_value = "16", hide_default_value = true, default_value_if("sql", IsPresent, "8"), value_parser = clap::value_parser!(u32).range(1..=1000), help_heading = LOAD_HEADING)]
    pub clients: u32,
    /// The mix of operations: drawn (random weights from the seed, some of them zero), steady (some of everything), or
    /// a JSON file
    #[arg(long, value_name = "NAME|FILE", default_value = "drawn", help_heading = LOAD_HEADING)]
    pub profile: String,
    /// How long unfinished backups, restores and exports may take after the load, and a new table to become ACTIVE, in
    /// seconds; a movable clock is advanced by hours first [default: 120; 300 with --sql; 7200 with --aws]
    #[arg(long, value_name = "S", default_value = DEFAULT_MAX_WAIT_S, hide_default_value = true, default_value_if("sql", IsPresent, "300"), default_value_if("aws", "true", "7200"), value_parser = parse_seconds, help_heading = LOAD_HEADING)]
    pub max_wait: f64,
    /// The step limit of the search for a valid order of an item's operations; raise it if a search was given up
    #[arg(long, value_name = "N", default_value_t = lookback_checker::Options::default().steps_max, value_parser = clap::value_parser!(u64).range(1..), help_heading = "Checker")]
    pub search_steps: u64,
    /// How the model decides what the documentation leaves open
    #[arg(
        long,
        value_enum,
        default_value = "exact",
        conflicts_with = "endpoint",
        help_heading = MODEL_HEADING
    )]
    pub choices: ChoiceMode,
}

impl SoakArgs {
    /// How long the load lasts, in seconds.
    pub(super) fn load_s(&self, has_movable_clock: bool) -> f64 {
        match self.has_default_seconds && has_movable_clock {
            // That gives dozens of artefacts.
            true => 600.0,
            false => self.seconds,
        }
    }
}

fn parse_seconds(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(number) if number.is_finite() && (0.1..=1e7).contains(&number) => Ok(number),
        _ => Err("give seconds, from 0.1 to 10000000".to_owned()),
    }
}

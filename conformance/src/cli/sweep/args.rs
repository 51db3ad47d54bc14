//! The options of `lookback sweep`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use lookback_account::names;
use lookback_setup::aws::args::AwsArgs;
use lookback_setup::connection::At;
use lookback_setup::values::{Seconds, age, seconds};

pub const SWEEP_EXAMPLES: &str = "\
Examples:
  lookback sweep --aws --region eu-west-1 --dry-run
  lookback sweep --aws --region eu-west-1 --i-accept-costs --older-than 12h
  lookback sweep --endpoint http://127.0.0.1:8000 --older-than 0s

Exit status: 0 nothing is left, 2 something could not be deleted, or the service could not be searched.";

/// The options of `lookback sweep`.
#[derive(Clone, Debug, Args)]
#[group(required = true, multiple = true, args = ["endpoint", "aws"])]
#[command(mut_arg("endpoint", |option| option.help("The URL of the service")))]
#[command(mut_arg("bucket", |option| option
    .requires(clap::builder::Resettable::Reset)
    .help("The --bucket of the runs or drills, to search for their files")
    .long_help(clap::builder::Resettable::Reset)))]
pub struct SweepArgs {
    /// Where the target listens
    #[command(flatten)]
    pub at: At,
    /// Real DynamoDB
    #[command(flatten)]
    pub aws: AwsArgs,
    /// Print what would be deleted, and delete nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Delete only the leftovers of runs at least this old, such as 90s, 30m or 12h [default: seven days, since a newer
    /// run may still be going; any age for a run that --prefix or --resume names, and for a drill whose heartbeat has
    /// stopped]
    ///
    /// Runs with check --resume are kept at any age, unless --resume or --prefix names them.
    #[arg(long, value_name = "TIME", value_parser = age)]
    pub older_than: Option<Duration>,
    /// Delete only names with this prefix; names that Lookback did not generate are always kept
    #[arg(long, value_name = "TEXT", default_value = "lb-", value_parser = run_prefix)]
    pub prefix: String,
    /// Also delete the leftovers of the run with this FILE of check --resume, except what its waiting cases still need;
    /// may be repeated
    #[arg(long, value_name = "FILE")]
    pub resume: Vec<PathBuf>,
    /// How long to wait for what cannot be deleted yet, in seconds
    #[arg(long, value_name = "S", default_value = "1800", value_parser = seconds)]
    pub max_wait: Seconds,
}

/// Parses `--prefix`, which may only select names that Lookback generates.
fn run_prefix(text: &str) -> Result<String, String> {
    if text.starts_with(names::PREFIX) {
        Ok(text.to_owned())
    } else {
        Err(format!("the prefix must start with {}", names::PREFIX))
    }
}

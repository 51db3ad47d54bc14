//! The options of `lookback explore`. The doc comments of the options are their `--help` text.
//!
//! The module `meaning` derives the settings of a run from the options, and `commands` turns them back into command
//! lines for reports.
//!
//! Some words of the help: *recovery programs* are random sequences around backups, restores, exports and imports.
//! *Item programs* are random reads and writes, whose responses are compared with those of the model. A *cause* is a
//! class of differences with the same symptom. A *baseline* is another build of the service, usually that of the main
//! branch, with which a change is compared.

mod commands;
mod meaning;

use std::path::PathBuf;

use clap::builder::Resettable;
use clap::{Args, ValueEnum};
use lookback_command::Shard;
use lookback_findings::finding::Tier;
use lookback_reference_server::ChoiceMode;
use lookback_setup::aws::args::{AwsArgs, BudgetArgs};
use lookback_setup::baseline::{BaselineArgs, BuildNames};
use lookback_setup::connection::At;
use lookback_setup::values::start_command;

use crate::judge::services::Service;
pub use crate::settings::MODEL;

/// The text after the short help.
pub const EXAMPLES: &str = "\
Examples:
  lookback explore --seed 7        the reference server, compared with the model
  lookback explore --start-cmd 'moto_server -p {port}' --focus recovery \\
    --regressions found/
  lookback explore --baseline-cmd 'main/emulator -p {port}' \\
    --start-cmd './emulator -p {port}' --minutes 2

A new difference is shrunk and saved as a case (docs/exploration.md).

Exit status: 0 no new difference, 1 a new difference, 2 the run could not be made, 3 not everything was \
compared, 130 interrupted.";

/// The text after the long help.
pub const MORE_EXAMPLES: &str = "\
Examples:
  lookback explore --seed 7        the reference server, compared with the model
  lookback explore --start-cmd 'moto_server -p {port}' --focus recovery \\
    --regressions found/
  lookback explore --baseline-cmd 'main/emulator -p {port}' \\
    --start-cmd './emulator -p {port}' --minutes 2
  lookback explore --start-cmd './emulator -p {port} --data data/{port}' \\
    --faults --persistent
  lookback explore --endpoint http://127.0.0.1:8000 --expectations known.json \\
    --update-expectations
  lookback explore --endpoint http://127.0.0.1:8000 --focus items --tier data \\
    --keep-going
  lookback explore --endpoint http://127.0.0.1:5001 \\
    --against http://127.0.0.1:5004 --steps 5000
  lookback explore --endpoint model --choices adversarial --seed 7 --shard 0/4
  lookback explore --aws --region eu-west-1 --seed 7     the plan and its cost
  lookback explore --report found.json --target moto     classify a report again

A new difference is shrunk and saved as a case (docs/exploration.md).

Exit status: 0 no new difference, 1 a new difference, 2 the run could not be made, 3 not everything was \
compared, 130 interrupted.";

/// Which programs run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[non_exhaustive]
pub enum Focus {
    /// Recovery programs, then item programs
    All,
    /// Backups, restores, exports and imports
    Recovery,
    /// Reads, writes and table operations, also malformed ones
    Items,
}

// Headings of options that only `--help` shows.
const RECOVERY_HEADING: &str = "Recovery programs";
const SHRINKING_HEADING: &str = "Shrinking";
const KNOWN_HEADING: &str = "Known differences";

/// The options that cannot be combined with `--faults` or `--persistent`.
const CONFLICTS_WITH_FAULTS: [&str; 3] = ["aws", "report", "sdk"];

/// The options of `lookback explore`. Hidden ones are for maintainers: docs/maintainers.md.
#[derive(Clone, Debug, Args)]
#[group(skip)]
// The flattened options are shared with other commands, so they are adapted here. For example, `--access-key` and
// `--secret-key` require `--endpoint` elsewhere, and `Reset` removes that requirement.
#[command(
    mut_arg("endpoint", |arg| arg.value_parser(url_or_model).help("The service to explore: a URL, or model [default: a reference server on a free loopback port]")),
    mut_group("baseline_build", |group| group.conflicts_with_all(["expectations", "aws", "choices", "report", "target", "sdk", "known", "agree"])),
    mut_arg("aws", |arg| arg.conflicts_with("choices")),
    mut_arg("budget", |arg| arg.conflicts_with("shrink_tries")),
    mut_arg("access_key", |arg| arg.requires(Resettable::Reset)),
    mut_arg("secret_key", |arg| arg.requires(Resettable::Reset))
)]
pub struct ExploreArgs {
    #[command(flatten)]
    pub at: At,
    /// Start the service with this command; Lookback sets {port} and moves its clock
    #[arg(long, value_name = "COMMAND", value_parser = start_command, display_order = 0)]
    #[arg(conflicts_with_all = ["endpoint", "clock_url", "aws", "choices", "report"])]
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
    /// Which programs run [default: all; recovery with --choices, --faults or --persistent]
    #[arg(long, value_enum)]
    pub focus: Option<Focus>,
    /// Replay the cases in this folder first, and save new findings there
    ///
    /// Each is saved as a case at once. Once it is shrunk, at the end of the run, it also gets a pytest file.
    #[arg(long, value_name = "DIR", conflicts_with = "traces")]
    pub regressions: Option<PathBuf>,
    /// Lose and duplicate requests and responses, and retry
    ///
    /// Also closes connections early. A run with faults continues after a failure.
    #[arg(long, conflicts_with_all = CONFLICTS_WITH_FAULTS)]
    pub(crate) faults: bool,
    /// Stop and restart the service, and check that it keeps its data
    ///
    /// It gets SIGTERM or SIGKILL at rest, under writes and during jobs. Give each process a folder of its own, such as
    /// data/{port}.
    #[arg(long, requires = "start_cmd", conflicts_with_all = CONFLICTS_WITH_FAULTS, conflicts_with_all = ["baseline_endpoint", "clock_url", "choices"])]
    pub(crate) persistent: bool,
    /// With --persistent: never kill the service, because it saves its data when it gets SIGTERM
    #[arg(long, requires = "persistent", help_heading = RECOVERY_HEADING)]
    pub(crate) clean_stops: bool,
    /// Run the programs on this service too, and report where the two differ: a URL, or model for no second service
    ///
    /// Either service may be the wrong one. Each difference says which, and what has decided that: the model, the live
    /// table or the other service. What both get wrong alike is listed, and fails nothing.
    #[arg(long, value_name = "URL", default_value = "model", value_parser = url_or_model)]
    pub against: String,
    /// The seed of the programs [default: that of --expectations, else the time]
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Run about N steps; with --focus all, recovery programs get N/10 more [default: 10000; for recovery, 3334 with
    /// faults and 1000 on a real clock]
    #[arg(long, value_name = "N")]
    pub steps: Option<u64>,
    /// Run for at most this time, including shrinking, or until --steps; without a baseline, continue after a failure
    ///
    /// The search ends after four fifths, of which recovery programs get three quarters with --focus all. The run then
    /// checks each kind of recovery that it has not come to, confirms its failures, and shrinks them in the time that
    /// is left. It exceeds N by at most a tenth, or on a busy machine by a few seconds more. What it has not finished
    /// is not judged, and a failure that it has not shrunk is saved whole. Only the first start of a service, its first
    /// restart, an item program that has begun and the clean-up of an --endpoint can take longer.
    #[arg(long, value_name = "N", value_parser = lookback_setup::values::minutes, conflicts_with_all = ["expectations", "aws", "report"])]
    pub(crate) minutes: Option<f64>,
    /// Continue after a new difference, and group differences by cause
    #[arg(long)]
    pub keep_going: bool,
    /// Concurrent programs; those that share a movable clock always take turns [default: 8 item programs, 16 recovery
    /// programs; with --start-cmd, up to 4 processes for each core]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=256), help_heading = "Parallel jobs")]
    pub jobs: Option<u16>,
    /// Allow the known differences of this emulator, such as moto: corpus/exploration/NAME.json
    #[arg(long, value_name = "NAME", help_heading = KNOWN_HEADING)]
    pub target: Option<String>,
    /// Write the report as JSON: item programs at the top level, recovery programs under "recovery"
    ///
    /// `outcome` is the verdict of the whole run, and `not_compared` says why it was not judged.
    /// `excused` has the differences from the model that fail only with --strict, by their reasons.
    /// There are no totals: the counts at the top level are those of item programs, whose differences are under
    /// `differences` and `causes`. Those of recovery programs and saved cases are under `findings`. With a baseline,
    /// `against_baseline` has the comparison, which alone decides the outcome. With --against URL, `against_service`
    /// has it.
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// Run part K of N of the programs, with K from 0; needs --seed
    #[arg(
        long,
        value_name = "K/N",
        default_value = "0/1",
        requires = "seed",
        conflicts_with = "update_expectations",
        help_heading = "Parallel jobs"
    )]
    pub shard: Shard,
    /// The differences that the service is known to have; only others fail the run
    ///
    /// If another release of Lookback has written the file, others give status 3, and the command that updates it.
    #[arg(long, value_name = "FILE", help_heading = KNOWN_HEADING)]
    pub expectations: Option<PathBuf>,
    /// Keep going, and write the seed and all causes to the file of --expectations
    #[arg(long, requires = "expectations", help_heading = KNOWN_HEADING)]
    pub update_expectations: bool,
    /// Write the report as JUnit XML
    #[arg(long, value_name = "FILE", conflicts_with_all = ["known", "agree"], help_heading = KNOWN_HEADING)]
    pub(crate) junit: Option<PathBuf>,
    /// With a baseline: allow a regression, named as in a report, or by a case of check that shows it; may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',', requires = "baseline_build", help_heading = KNOWN_HEADING)]
    pub(crate) accept: Vec<String>,
    /// Write the failures, or the comparison with a baseline, as one page of HTML
    #[arg(long, value_name = "FILE", conflicts_with = "report", help_heading = KNOWN_HEADING)]
    pub(crate) html: Option<PathBuf>,
    /// The lowest severity to check: data (the highest), behaviour or wording
    #[arg(long, value_name = "NAME", default_value = "wording", help_heading = KNOWN_HEADING)]
    pub tier: Tier,
    /// Also fail for the differences from the model that have weak evidence, or that a doubt allows, and for the notes
    /// of a comparison with a baseline
    #[arg(long, help_heading = KNOWN_HEADING)]
    pub(crate) strict: bool,
    /// Print every cause with its raw request and responses, and what the run has reached
    #[arg(long, short)]
    pub(crate) verbose: bool,
    /// A feature or operation that the service does not offer, such as system-backups (docs/reports.md); may be
    /// repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',', help_heading = RECOVERY_HEADING)]
    pub lacks: Vec<String>,
    /// On a real clock: the limit in seconds on a program's total sleep, and on each wait for a status [default: 75;
    /// 7200 with --aws]
    #[arg(long, value_name = "S", value_parser = clap::value_parser!(u64).range(1..=86_400), help_heading = RECOVERY_HEADING)]
    pub max_wait: Option<u64>,
    /// Use only tables of a few items: faster, but misses defects that need much data
    #[arg(long, help_heading = RECOVERY_HEADING)]
    pub small_data: bool,
    /// Send recovery programs through aws-sdk-dynamodb; needs a build with --features sdk
    ///
    /// The SDK builds and retries the requests, and the report names the responses that it cannot parse. A request of a
    /// saved case bypasses the SDK if it has a field that recovery programs do not use.
    #[arg(long, help_heading = RECOVERY_HEADING)]
    pub sdk: bool,
    /// How the explored model or reference server decides what the documentation leaves open
    #[arg(long, value_enum, help_heading = RECOVERY_HEADING)]
    pub choices: Option<ChoiceMode>,
    /// Shrink at most N causes [default: 8 with --regressions; else 3 with --minutes, faults, a baseline or --against
    /// URL, 0 with --keep-going, or 1]
    ///
    /// Without this option, only one cause is shrunk for each kind of backup, restore or export. --regressions saves
    /// the other failures as cases, and later runs shrink them; with 0, it writes their tests as they are. Without
    /// --minutes, all shrinking ends after ten minutes.
    #[arg(long, value_name = "N", help_heading = SHRINKING_HEADING)]
    pub shrink: Option<usize>,
    /// Maximum number of attempts to shrink one program [default: 1500; 0 with --aws, because each is billed]
    #[arg(long, value_name = "N", default_value = "1500", hide_default_value = true, default_value_if("aws", "true", "0"), help_heading = SHRINKING_HEADING)]
    pub shrink_tries: u32,
    /// Where shrunk programs are written, as cases and pytest files [default: traces/ here or in --corpus, where pytest
    /// collects nothing by itself]
    #[arg(long, value_name = "DIR", help_heading = SHRINKING_HEADING)]
    pub traces: Option<PathBuf>,
    /// Write the figures of this run into corpus/exploration/NAME.json
    #[arg(long, requires = "target", hide = true)]
    pub update: bool,
    /// With --update: the version that was measured, such as "moto 5.1.0"; may be repeated
    #[arg(long, value_name = "TEXT", requires = "update", hide = true)]
    pub target_version: Vec<String>,
    /// Reclassify the --json report of an earlier run, and run nothing
    #[arg(long, value_name = "FILE", help_heading = KNOWN_HEADING)]
    pub report: Option<PathBuf>,
    /// Print the responses on which at least three targets (or both, if there are two) agree and the model differs, and
    /// run nothing; repeat --agree with the --json report of each target
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with_all = ["endpoint", "target", "keep_going", "json", "report", "known", "update"],
        hide = true
    )]
    pub agree: Vec<PathBuf>,
    /// Print the known differences of all targets as Markdown, and run nothing
    #[arg(long, hide = true)]
    pub known: bool,
    /// With --known: write them into this file, between <!-- exploration:begin --> and <!-- exploration:end -->
    #[arg(long, value_name = "FILE", requires = "known", hide = true)]
    pub into: Option<PathBuf>,
    /// The folder with cases/ and exploration/ [default: as built in, or corpus/ in Lookback's own checkout]
    #[arg(long, value_name = "DIR", help_heading = KNOWN_HEADING)]
    pub corpus: Option<PathBuf>,
}

impl ExploreArgs {
    /// Whether the service is compared with another build of itself.
    pub(in crate::cli) fn has_baseline(&self) -> bool {
        self.baseline.name().is_some()
    }

    /// Whether the service is compared with the one at `--against`.
    pub(in crate::cli) fn has_other_service(&self) -> bool {
        self.against != MODEL
    }

    /// The options with which `service` alone would be explored.
    pub(in crate::cli) fn of_service(&self, service: Service) -> Self {
        let mut args = self.clone();
        if service == Service::Against {
            args.start_cmd = None;
            args.at.endpoint = Some(self.against.clone());
            args.at.clock_url = None;
            args.at.s3_endpoint = None;
            args.at.forget_environment_keys();
        }
        args
    }

    /// The endpoint, unless it names the in-process model.
    fn url(&self) -> Option<&str> {
        self.at.endpoint.as_deref().filter(|it| *it != MODEL)
    }
}

/// Parses the value of `--endpoint` or `--against`.
fn url_or_model(text: &str) -> Result<String, String> {
    if text == MODEL {
        return Ok(text.to_owned());
    }
    lookback_setup::values::url(text).map_err(|error| format!("{error}, or model"))
}

//! The options of `check` and of the commands that read its cases and reports.

use std::path::PathBuf;

use clap::builder::ArgPredicate;
use clap::{ArgGroup, Args};
use lookback_findings::finding::{RecoveryPath, Tier};
use lookback_reference_server::ChoiceMode;
use lookback_setup::aws::args::{AwsArgs, BudgetArgs};
use lookback_setup::baseline::{BaselineArgs, BuildNames};
use lookback_setup::connection::At;
use lookback_setup::values::{Seconds, seconds, start_command};

use crate::cli::profile::Profile;
use crate::report::levels::{LEVELS, Level};

pub const CHECK_EXAMPLES: &str = "\
Examples:
  lookback check --start-cmd 'moto_server -p {port}' --profile promises
  lookback check --start-cmd 'moto_server -p {port}' --path export
  lookback check --baseline-cmd 'main/emulator --port {port}' \\
    --start-cmd './emulator --port {port}' --profile gate
  lookback check --endpoint http://127.0.0.1:8000 --profile quick
  lookback check --endpoint http://127.0.0.1:8000 --expectations lookback.json \\
    --update-expectations

Exit status: 0 nothing unexpected, 1 unexpected verdicts, 2 the run could not be made, 3 an expected verdict \
is missing, or nothing was judged.";

pub const MORE_CHECK_EXAMPLES: &str = "\
Examples:
  lookback check --start-cmd 'moto_server -p {port}' --profile promises
  lookback check --start-cmd 'moto_server -p {port}' --path export
  lookback check --baseline-cmd 'main/emulator --port {port}' \\
    --start-cmd './emulator --port {port}' --profile gate
  lookback check --endpoint http://127.0.0.1:8000 --profile quick
  lookback check --endpoint http://127.0.0.1:8000 --filter 'restore/*' \\
    --json report.json
  lookback check --endpoint http://127.0.0.1:8000 \\
    --case-file swarm-17-item-order.case.json
  lookback check --endpoint http://127.0.0.1:8000 --expectations lookback.json \\
    --update-expectations
  lookback check --endpoint http://127.0.0.1:5001 --target moto
  lookback check --explain restore/answer-says-creating
  lookback check --in-process --choices adversarial --seed 7
  lookback check --aws --region eu-west-1 --i-accept-costs --resume run.json
  lookback check --aws --region eu-west-1 --i-accept-costs --budget 3 \\
    --record run.jsonl.gz
  lookback check --replay run.jsonl.gz

Exit status: 0 nothing unexpected, 1 unexpected verdicts, 2 the run could not be made, 3 an expected verdict \
is missing, or nothing was judged.";

// Headings of the options that `--help` shows and `-h` omits.
const CASES: &str = "Case selection and time limits";
const EXPECTED: &str = "Expectations";
const REPORTS: &str = "Reports";
const MODEL: &str = "Reference model, where no endpoint is given";

/// The options of `check` that choose a model or a recording in place of a service.
const NO_SERVICE: [&str; 3] = ["replay", "in_process", "choices"];

/// The options of `lookback check`.
#[derive(Clone, Debug, Default, Args)]
#[command(group(ArgGroup::new("without_baseline").multiple(true).conflicts_with("baseline_build").args([
    "expectations", "update_expectations", "target", "baseline", "gate_on_level", "aws", "resume", "record", "replay",
])))]
pub struct CheckArgs {
    /// Where the target listens
    #[command(flatten)]
    pub at: At,
    /// Start the service with this command; Lookback sets {port} and moves its clock
    #[arg(long, value_name = "COMMAND", value_parser = start_command, display_order = 0)]
    #[arg(conflicts_with_all = ["endpoint", "clock_url", "aws", "resume", "replay", "in_process", "choices"])]
    pub start_cmd: Option<String>,
    /// The build to compare with
    #[command(flatten)]
    pub against: BaselineArgs,
    /// What reports call the two builds
    #[command(flatten)]
    pub names: BuildNames,
    /// With a baseline: allow a regression, named by its id in the report or by its case; may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',', requires = "baseline_build")]
    #[arg(conflicts_with = "without_baseline")]
    pub accept: Vec<String>,
    /// Run this case; may be repeated
    #[arg(long = "case", value_name = "ID")]
    pub cases: Vec<String>,
    /// Run the cases whose id matches a pattern with * and ?, or contains a word; may be repeated
    #[arg(long = "filter", value_name = "GLOB")]
    pub filters: Vec<String>,
    /// promises shows which of DynamoDB's promises are kept; smoke, which recovery paths bring back the right data;
    /// gate is a cheap part of quick, for pull requests; quick leaves out the largest datasets, and on a real clock
    /// long waits; full runs all [default: full]
    #[arg(
        long,
        value_name = "PROFILE",
        value_enum,
        default_value = "full",
        default_value_if("path", ArgPredicate::IsPresent, "gate"),
        hide_default_value = true,
        hide_possible_values = true
    )]
    pub profile: Profile,
    /// List the broken rules of one recovery path; with a baseline, gate it
    ///
    /// The paths are backup, point-in-time, system-backup, export, incremental and import. --verbose prints the failure
    /// report of every defect. With another profile than gate, or with --filter, the option only selects cases.
    #[arg(long, value_name = "NAME", value_parser = super::cases::path_parser(), hide_possible_values = true)]
    pub path: Option<RecoveryPath>,
    /// Without a baseline: fail only where a verdict differs from those in this file (docs/ci.md)
    #[arg(long, value_name = "FILE")]
    pub expectations: Option<PathBuf>,
    /// Write the verdicts of this run into the file of --expectations, else into targets/NAME.json of --corpus
    #[arg(long)]
    pub update_expectations: bool,
    /// Write the report as one page of HTML (docs/reports.md)
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Write the report as JSON (docs/schemas/report.schema.json)
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// Print a case as an AWS CLI script, or a clause; run nothing
    ///
    /// Name a case by its id or its file. A clause is printed with its cases and sources.
    #[arg(long, value_name = "CASE")]
    pub explain: Option<String>,
    /// Shrink each failure to a test that needs only pytest and boto3
    ///
    /// Failures with the same cause share a test, but each case that you name gets its own. All shrinking ends after
    /// ten minutes. No file is replaced (docs/cases.md).
    #[arg(long, value_name = "DIR")]
    #[arg(conflicts_with_all = ["baseline_build", "aws", "resume", "replay", "persistent", "explain"])]
    pub pytest: Option<PathBuf>,
    /// Print expected failures and recorded responses in full, too
    #[arg(long, short)]
    pub verbose: bool,
    /// Run the cases in these files, or in the JSON files of a folder and its subfolders
    ///
    /// Links are followed, and FOLDER/backup/nightly.json gets the id file/backup/nightly. Hidden folders, backups of
    /// editors, disabled files, schemas, JSON without steps or title, and other files are named in a note and left out.
    /// An invalid case, a case with another ending such as .jsonc, and a broken link give status 2.
    #[arg(long = "case-file", value_name = "FILE", num_args = 1.., help_heading = CASES)]
    pub case_files: Vec<PathBuf>,
    /// Rerun the failures in this JSON report; if it has regressions from a baseline, only those
    #[arg(long, value_name = "FILE", help_heading = CASES)]
    pub failed: Option<PathBuf>,
    /// Restart the service of --start-cmd during cases, and check that its data survives; it is killed unless you give
    /// --clean-stops (docs/services.md)
    #[arg(long, requires = "start_cmd", help_heading = CASES)]
    #[arg(conflicts_with_all = NO_SERVICE, conflicts_with_all = ["endpoint", "clock_url", "resume", "aws"])]
    pub persistent: bool,
    /// With --persistent: stop the service by SIGTERM instead, because it saves its data then
    #[arg(long, requires = "persistent", help_heading = CASES)]
    pub clean_stops: bool,
    /// Run the cases of a level: accepts, restores, rewinds, exports or survives (docs/reference/verdicts.md)
    #[arg(long, value_name = "NAME", value_parser = level, help_heading = CASES)]
    pub level: Option<Level>,
    /// Let only the level decide the exit status: 0 it is reached, 1 a case that counts fails, 3 one was not judged
    #[arg(long, requires = "level", help_heading = CASES)]
    pub gate_on_level: bool,
    /// The lowest severity to check: data (the highest), behaviour or wording (docs/reference/verdicts.md) [default:
    /// wording]
    #[arg(long = "tier", value_name = "NAME", value_delimiter = ',', help_heading = CASES)]
    pub tiers: Vec<Tier>,
    /// What the service does not offer, so that cases that use it are not judged: a feature such as pitr, an operation,
    /// a group of cases or one case (docs/reports.md); may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',', help_heading = CASES)]
    pub lacks: Vec<String>,
    /// The longest real wait of a case, in seconds; a movable clock skips waits, but not work that the service is still
    /// doing (docs/services.md) [default: depends on the profile]
    #[arg(long, value_name = "S", value_parser = seconds, help_heading = CASES)]
    pub max_wait: Option<Seconds>,
    /// Spread cases that wait longer than --max-wait over several runs: FILE keeps their state, and the same command,
    /// run again, finishes those that are due. For services whose clock cannot be moved (docs/aws.md)
    ///
    /// A case may be resumed late by 30 s or 1 % of its wait, whichever is longer. After that a pass still counts, but
    /// a failing case is not judged, and starts again. Once everything is judged, the command only repeats the report.
    ///
    /// FILE survives a crash, after which the case that was running starts again. What it had found still counts, and a
    /// table that is gone fails its case. Only one process can use it at a time. It is rejected and left as it is if it
    /// is damaged, belongs to another service, region or account, or has a case that has changed.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["in_process", "clock_url"], help_heading = CASES)]
    pub resume: Option<PathBuf>,
    /// Concurrent cases; with --start-cmd and a movable clock, each has an instance of its own [default: 8; up to 16
    /// instances; 1 on the movable clock of --endpoint, which all cases share]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=256), help_heading = CASES)]
    pub jobs: Option<u16>,
    /// The folder with cases/ and clauses/ [default: as built in, or corpus/ in Lookback's own checkout]
    #[arg(long, value_name = "DIR", help_heading = CASES)]
    pub corpus: Option<PathBuf>,
    /// The name of the service; the default of --expectations is then corpus/targets/NAME.json
    #[arg(long, value_name = "NAME", help_heading = EXPECTED)]
    pub target: Option<String>,
    /// The name and version that reports and --update-expectations give the service, such as "moto 5.1.0"; may be
    /// repeated
    #[arg(long, value_name = "TEXT", conflicts_with = "baseline_build", help_heading = EXPECTED)]
    pub target_version: Vec<String>,
    /// Failures on inferred, ambiguous or single-source evidence count, too, and so do cases that are newer than the
    /// expectations, and the notes of a comparison with a baseline. A service without rate limits breaks their promise
    #[arg(long, help_heading = EXPECTED)]
    pub strict: bool,
    /// Write the report as JUnit XML
    #[arg(long, value_name = "FILE", help_heading = REPORTS)]
    pub junit: Option<PathBuf>,
    /// Show what changed since an earlier report of --json
    #[arg(long, value_name = "FILE", help_heading = REPORTS)]
    pub baseline: Option<PathBuf>,
    /// Write the conformance levels that were reached as a shields.io badge file
    ///
    /// The badge is grey if nothing failed and no level was run in full.
    #[arg(long, value_name = "FILE", help_heading = REPORTS)]
    pub badge: Option<PathBuf>,
    /// Whether and how real DynamoDB is checked
    #[command(flatten)]
    pub aws: AwsArgs,
    /// The most that the run may cost
    #[command(flatten)]
    pub budget: BudgetArgs,
    /// Keep every request and response of the cases, without secrets, account numbers or the names of other tables;
    /// FILE.gz is compressed (docs/aws.md)
    ///
    /// This works on any service, but not together with --resume. The file is JSON Lines, with a header and one line of
    /// at most 1 GiB for each case. It omits retried throttles, checks of the connection and the final sweep.
    #[arg(long, value_name = "FILE", conflicts_with = "resume", help_heading = REPORTS)]
    pub record: Option<PathBuf>,
    /// Check a file of --record again, offline; list where the model disagrees and which open questions it settles
    ///
    /// To settle a case, write the response as its expectation and replay it with --case. If its requests or waits have
    /// changed, the case that the file carries judges instead. A case that had not ended when the run stopped is not
    /// judged.
    #[arg(long, value_name = "FILE", help_heading = REPORTS)]
    #[arg(conflicts_with_all = ["endpoint", "aws", "in_process", "choices", "seed", "record", "resume", "lacks", "max_wait"])]
    pub replay: Option<PathBuf>,
    /// Run the model in this process: no sockets, the same responses each time; cases that need HTTP are not judged
    #[arg(long, conflicts_with_all = ["endpoint", "aws"], help_heading = MODEL)]
    pub in_process: bool,
    /// How the model decides what the documentation leaves open
    #[arg(long, value_enum, conflicts_with_all = ["endpoint", "aws"], help_heading = MODEL)]
    pub choices: Option<ChoiceMode>,
    /// The seed of the programs that --profile promises generates, and of --choices adversarial [default: 0]
    #[arg(long, value_name = "N", help_heading = CASES)]
    pub seed: Option<u64>,
}

impl CheckArgs {
    /// The least important class of differences that is still checked: data, behaviour or wording.
    pub(super) fn tier(&self) -> Tier {
        self.tiers.iter().copied().max().unwrap_or_default()
    }
}

/// The options of `lookback cases`.
#[derive(Clone, Debug, Args)]
pub struct CasesArgs {
    /// Only the cases whose id matches
    #[arg(long = "filter", value_name = "GLOB")]
    pub filters: Vec<String>,
    /// The folder with cases/ and clauses/
    #[arg(long, value_name = "DIR")]
    pub corpus: Option<PathBuf>,
    /// Print the clauses of this path in the order of building, with their cases and samples of its files. Its feature
    /// in --lacks, such as pitr, does too
    #[arg(long, value_name = "NAME", value_parser = super::cases::path_parser(), conflicts_with = "filters")]
    pub path: Option<RecoveryPath>,
}

/// The options of `lookback clauses`.
#[derive(Clone, Debug, Args)]
pub struct ClausesArgs {
    /// Only the clauses that have neither a case nor a reason why not
    #[arg(long)]
    pub open: bool,
    /// The folder with cases/ and clauses/
    #[arg(long, value_name = "DIR")]
    pub corpus: Option<PathBuf>,
}

/// The options of `lookback table`.
#[derive(Clone, Debug, Args)]
pub struct TableArgs {
    /// Reports that `lookback check --json FILE` wrote [default: the verdicts in corpus/targets, for all cases]
    #[arg(value_name = "FILE")]
    pub reports: Vec<PathBuf>,
    /// Only the share of passes, divergence and coverage, a row for each service
    #[arg(long)]
    pub totals: bool,
    /// Write the tables into this file, between <!-- table:begin --> and <!-- table:end -->, and the same marks for
    /// paths
    #[arg(long, value_name = "FILE", hide = true)]
    pub into: Option<PathBuf>,
    /// The folder with cases/ and targets/ [default: as built in, or corpus/ in Lookback's own checkout]
    #[arg(long, value_name = "DIR")]
    pub corpus: Option<PathBuf>,
}

/// Parses the name of a conformance level.
fn level(text: &str) -> Result<Level, String> {
    Level::named(text).ok_or_else(|| {
        let names: Vec<&str> = LEVELS.iter().map(|level| level.name).collect();
        format!("give one of {}", names.join(", "))
    })
}

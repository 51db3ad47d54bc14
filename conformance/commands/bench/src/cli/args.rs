//! The options of `lookback bench`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::ArgPredicate;
use lookback_command::CommandError;
use lookback_setup::baseline::BaselineArgs;
use lookback_setup::values::{start_command, url};

/// The text after the options in the help.
pub const EXAMPLES: &str = "\
Examples:
  lookback bench --endpoint http://127.0.0.1:8000 \\
    --endpoint http://127.0.0.1:5001
  lookback bench --peers --html bench.html    reference server and all emulators
  lookback bench --baseline-cmd 'main/db --port {port}' \\
    --start-cmd './db --port {port}'          fail only on what got worse

All are compared with the first service. Tables are created, and deleted at the end. See docs/bench.md.

Exit status: 0 it was measured, or is within --max-slowdown; 1 an operation is surely slower than that, or \
fails more often; 2 the run could not be made; 3 not judged, because of noise or a failure; 130 interrupted.";

/// The options of `lookback bench`.
#[derive(Clone, Debug, Args)]
#[group(skip)]
#[command(mut_group("baseline_build", |group| group.conflicts_with_all(["peers", "peer", "report", "into"])))]
pub struct BenchArgs {
    /// A running service, over plain HTTP; may be repeated
    #[arg(long = "endpoint", value_name = "URL", value_parser = url)]
    pub endpoints: Vec<String>,
    /// A command that starts a service on port {port} of 127.0.0.1; may be repeated. Start and memory are measured, too
    #[arg(long = "start-cmd", value_name = "COMMAND", value_parser = start_command)]
    pub commands: Vec<String>,
    #[command(flatten)]
    pub(crate) baseline: BaselineArgs,
    /// Install, start and compare the reference server and the emulators of conformance/peers
    #[arg(long)]
    pub peers: bool,
    /// With --peers: only these emulators, such as dynoxide,moto
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "peers")]
    pub peer: Vec<String>,
    /// Fail if the change, or the second of two services, surely takes so much longer for any operation [default: 10%
    /// with a baseline]
    #[arg(default_value_ifs([("baseline_cmd", ArgPredicate::IsPresent, "10%"), ("baseline_endpoint", ArgPredicate::IsPresent, "10%")]))]
    #[arg(long, value_name = "PERCENT", value_parser = percent, conflicts_with_all = ["peers", "peer", "report", "into"])]
    pub max_slowdown: Option<f64>,
    /// Only operations whose name contains this word; may be repeated
    #[arg(long, value_name = "WORD")]
    pub only: Vec<String>,
    /// Numbers of concurrent connections; 8 with a baseline or --max-slowdown
    #[arg(default_value_ifs(["baseline_cmd", "baseline_endpoint", "max_slowdown"].map(|it| (it, ArgPredicate::IsPresent, "8"))))]
    #[arg(long, value_name = "N,N", value_delimiter = ',', default_value = "1,8,64", value_parser = clap::value_parser!(u16).range(1..=256))]
    pub connections: Vec<u16>,
    /// Time budget, which slow services can exceed; 10 with a baseline, else 2 with --max-slowdown. A gate ends once it
    /// has its verdict
    #[arg(default_value_ifs(["baseline_cmd", "baseline_endpoint"].map(|it| (it, ArgPredicate::IsPresent, "10"))))]
    #[arg(default_value_if("max_slowdown", ArgPredicate::IsPresent, "2"))]
    #[arg(long, value_name = "N", default_value = "9", value_parser = lookback_setup::values::minutes)]
    pub minutes: f64,
    /// Write the figures as JSON
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// Write them as one page of HTML, with charts
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Write the verdict of a gate as JUnit XML
    #[arg(long, value_name = "FILE")]
    pub(crate) junit: Option<PathBuf>,
    /// Measure nothing: take the figures that --json wrote
    #[arg(long, value_name = "FILE", conflicts_with_all = ["endpoints", "commands", "peers"])]
    pub report: Option<PathBuf>,
    /// Write the tables into this file, between <!-- bench:begin --> and <!-- bench:end -->, and a short one between
    /// <!-- speed:begin --> and <!-- speed:end -->; may be repeated
    #[arg(long, value_name = "FILE", hide = true)]
    pub into: Vec<PathBuf>,
}

impl BenchArgs {
    /// The URLs of the running services and the commands of the others, the baseline first.
    ///
    /// # Errors
    /// A gate does not have two services that are treated alike.
    pub(super) fn endpoints_and_commands(&self) -> Result<[Vec<&String>; 2], CommandError> {
        let BaselineArgs { baseline_cmd, baseline_endpoint } = &self.baseline;
        let endpoints = Vec::from_iter(baseline_endpoint.iter().chain(&self.endpoints));
        let commands = Vec::from_iter(baseline_cmd.iter().chain(&self.commands));
        // The order of two different options is not known here.
        let problem = match (endpoints.as_slice(), commands.len()) {
            ([baseline, change], 0) if baseline == change && baseline_endpoint.is_some() => {
                "--baseline-endpoint and --endpoint name the same service; give each build a port of its own"
            }
            ([_, _], 0) | ([], 2) => return Ok([endpoints, commands]),
            _ if self.max_slowdown.is_none() => return Ok([endpoints, commands]),
            _ if baseline_cmd.is_some() => {
                "--baseline-cmd needs one --start-cmd, so that both builds are started alike"
            }
            _ if baseline_endpoint.is_some() => "--baseline-endpoint needs one --endpoint, and no --start-cmd",
            _ => "--max-slowdown compares two services: give --start-cmd twice or --endpoint twice, the baseline first",
        };
        Err(CommandError(problem.to_owned()))
    }
}

/// The sign is required, because 0.1 and 1.1 could each be meant as a tenth.
fn percent(text: &str) -> Result<f64, String> {
    match text.strip_suffix('%').map(|it| it.trim().parse::<f64>()) {
        Some(Ok(number)) if number > 0.0 && number.is_finite() => Ok(number),
        _ => Err("give a number above 0 and a percent sign, such as 10%".to_owned()),
    }
}

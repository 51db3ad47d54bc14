//! The options of `lookback bench`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::ArgPredicate;

use crate::cli::args::{start_command, url};

/// The text after the options in the help.
pub const EXAMPLES: &str = "\
Examples:
  lookback bench --endpoint http://127.0.0.1:8000 \\
    --endpoint http://127.0.0.1:5001
  lookback bench --peers --html bench.html    reference server and all emulators
  lookback bench --start-cmd './main --port {port}' \\
    --start-cmd './change --port {port}' --max-slowdown 10%    a gate

All are compared with the first service. Tables are created, and deleted at the end. See docs/benchmarks.md.

Exit status: 0 it was measured, or is within --max-slowdown; 1 an operation is surely slower than that, or \
fails more often; 2 the run could not be made; 3 noise or a failure allows no verdict; 130 interrupted.";

/// The options of `lookback bench`.
#[derive(Clone, Debug, Args)]
#[group(skip)]
pub struct BenchArgs {
    /// A running service, over plain HTTP; may be repeated
    #[arg(long = "endpoint", value_name = "URL", value_parser = url)]
    pub endpoints: Vec<String>,
    /// A command that starts a service on port {port} of 127.0.0.1; may be repeated. Start and memory are measured, too
    #[arg(long = "start-cmd", value_name = "COMMAND", value_parser = start_command)]
    pub commands: Vec<String>,
    /// Install, start and compare the reference server and the emulators of conformance/peers
    #[arg(long)]
    pub peers: bool,
    /// With --peers: only these emulators, such as dynoxide,moto
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "peers")]
    pub peer: Vec<String>,
    /// Fail if the second of two services surely takes so much longer for any operation, such as 10%
    #[arg(long, value_name = "PERCENT", value_parser = percent, conflicts_with_all = ["peers", "peer", "report", "into"])]
    pub max_slowdown: Option<f64>,
    /// Only operations whose name contains this word; may be repeated
    #[arg(long, value_name = "WORD")]
    pub only: Vec<String>,
    /// Numbers of concurrent connections; 8 with --max-slowdown
    #[arg(default_value_if("max_slowdown", ArgPredicate::IsPresent, "8"))]
    #[arg(long, value_name = "N,N", value_delimiter = ',', default_value = "1,8,64", value_parser = clap::value_parser!(u16).range(1..=256))]
    pub connections: Vec<u16>,
    /// Time budget, which slow services can exceed; 2 with --max-slowdown
    #[arg(default_value_if("max_slowdown", ArgPredicate::IsPresent, "2"))]
    #[arg(long, value_name = "N", default_value = "9", value_parser = minutes)]
    pub minutes: f64,
    /// Write the figures as JSON
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
    /// Write them as one page of HTML, with charts
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Measure nothing: take the figures that --json wrote
    #[arg(long, value_name = "FILE", conflicts_with_all = ["endpoints", "commands", "peers"])]
    pub report: Option<PathBuf>,
    /// Write the tables into this file, between <!-- bench:begin --> and <!-- bench:end -->, and a short one between
    /// <!-- speed:begin --> and <!-- speed:end -->; may be repeated
    #[arg(long, value_name = "FILE", hide = true)]
    pub into: Vec<PathBuf>,
}

pub(crate) fn minutes(text: &str) -> Result<f64, String> {
    match text.parse::<f64>() {
        Ok(number) if number > 0.0 && number <= 1_440.0 => Ok(number),
        _ => Err("give minutes, more than 0".to_owned()),
    }
}

/// The sign is required, because 0.1 and 1.1 could each be meant as a tenth.
fn percent(text: &str) -> Result<f64, String> {
    match text.strip_suffix('%').map(|it| it.trim().parse::<f64>()) {
        Some(Ok(number)) if number > 0.0 && number.is_finite() => Ok(number),
        _ => Err("give a number above 0 and a percent sign, such as 10%".to_owned()),
    }
}

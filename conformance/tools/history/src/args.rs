//! The options of `lookback history`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use serde_json::{Map, Value};

const EXAMPLES: &str = "\
Examples:
  lookback history check run.jsonl          by the contract named in the history
  lookback history check run.jsonl --contract snapshot --html run.html
  lookback history show run.jsonl --table music --key '{\"pk\":{\"S\":\"a\"}}'
  lookback history stats run.jsonl --json
  xz -dc run.jsonl.xz | lookback history check -

The format of histories and of contracts: docs/tools/histories.md.";

/// The options of `lookback history`.
#[derive(Clone, Debug, Args)]
#[command(after_help = EXAMPLES)]
pub struct HistoryArgs {
    /// What to do.
    #[command(subcommand)]
    pub command: HistoryCommand,
}

/// What to do with a history.
#[derive(Clone, Debug, Subcommand)]
#[non_exhaustive]
pub enum HistoryCommand {
    /// Judge a history by a contract
    #[command(after_help = CHECK_EXAMPLES)]
    Check(CheckHistoryArgs),
    /// Print a history, a line for each call
    Show(ShowHistoryArgs),
    /// Count calls by operation and outcome, with percentiles of their latency
    Stats(StatsHistoryArgs),
}

const CHECK_EXAMPLES: &str = "\
Examples:
  lookback history check run.jsonl --contract dynamodb-observed
  lookback history check run.jsonl --contract ours.contract.json --json

Exit status: 0 no violation was found, 1 a violation, 2 the file cannot be read, 3 no violation was found, but \
something could not be judged.

The verdict covers what the history records, not whether its run completed every check.";

// clap indents an option's help by 10 columns, which leaves 70 for each line of the list.
const CONTRACTS: &str = "\
What the service promises of each backup, restore and export: a file (docs/tools/histories.md), or one of:
  dynamodb           as DynamoDB's documentation says
  dynamodb-observed  as DynamoDB was seen to behave
  dynamodb-exclusive for an account that has no other client
  snapshot           a consistent snapshot at its nominal time
  log-prefix         all writes up to one position of the log
  statement          a snapshot at some instant of its call
  postgresql         a dump is a snapshot, a recovery a log prefix
  yugabytedb         a snapshot, possibly from just after its call

[default: the one named in the history, else dynamodb]";

/// The options of `lookback history check`.
#[derive(Clone, Debug, Args)]
pub struct CheckHistoryArgs {
    /// The history; - reads standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// What the service promises: dynamodb, dynamodb-observed, dynamodb-exclusive, snapshot, log-prefix, statement,
    /// postgresql, yugabytedb, or a file [default: the one named in the history, else dynamodb]
    #[arg(long, value_name = "NAME|FILE", long_help = CONTRACTS)]
    pub contract: Option<String>,
    /// Print the verdict as JSON
    #[arg(long)]
    pub json: bool,
    /// Write the verdict as a page, with a picture of the first violation
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// How many violations are reported in full
    #[arg(long, value_name = "N", default_value = "3")]
    pub violations: usize,
    /// Draw in ASCII only
    #[arg(long)]
    pub ascii: bool,
    /// The step limit of the search for a valid order of an item's operations; raise it if a search was given up
    #[arg(long, value_name = "N", default_value_t = lookback_checker::Options::default().steps_max, value_parser = clap::value_parser!(u64).range(1..), help_heading = "Checker")]
    pub search_steps: u64,
    /// How many threads judge [default: one for each core]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=256))]
    pub threads: Option<u16>,
}

/// The options of `lookback history show`.
#[derive(Clone, Debug, Args)]
pub struct ShowHistoryArgs {
    /// The history; - reads standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Only entries about this table
    #[arg(long, value_name = "NAME")]
    pub table: Option<String>,
    /// Only entries with these attributes: a key or any other part of an item, in DynamoDB JSON
    #[arg(long, value_name = "JSON", value_parser = attributes)]
    pub key: Option<Map<String, Value>>,
    /// Do not shorten requests and responses
    #[arg(long)]
    pub wide: bool,
}

/// The options of `lookback history stats`.
#[derive(Clone, Debug, Args)]
pub struct StatsHistoryArgs {
    /// The history; - reads standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Print the figures as JSON
    #[arg(long)]
    pub json: bool,
}

fn attributes(text: &str) -> Result<Map<String, Value>, String> {
    match serde_json::from_str(text) {
        Ok(Value::Object(attributes)) if !attributes.is_empty() => Ok(attributes),
        _ => Err(r#"give an object of attributes, such as '{"pk":{"S":"a"}}'"#.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::attributes;

    #[test]
    fn the_key_option_requires_a_non_empty_json_object() {
        assert!(attributes(r#"{"pk":{"S":"a"}}"#).is_ok());
        for invalid in ["a", "\"a\"", "{}", "{pk:1}"] {
            assert!(attributes(invalid).unwrap_err().contains("such as"), "{invalid}");
        }
    }
}

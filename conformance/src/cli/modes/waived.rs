//! clap waives what an option requires if another option conflicts with that. The first would then be accepted and
//! ignored.

use std::collections::BTreeSet;

use clap::builder::Resettable;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};
use lookback_command::modes::warnings;

use super::MODES;
use crate::cli::args::Cli;

/// The shortest lines of the commands that leave every requirement to clap.
const LINES: [&str; 13] = [
    "bench",
    "check",
    "compare x x",
    "drill --endpoint=x --table=x",
    "drill --aws --table=x",
    "explore",
    "rehearse",
    "serve",
    "soak",
    "sweep --endpoint=x",
    "sweep --aws",
    "table",
    "verify-export x",
];

/// What is missing beside these options. `None` if they are rejected for another reason.
fn missing(command: &mut Command, line: &str, options: &[&String]) -> Option<BTreeSet<String>> {
    let words = line.split(' ').chain(options.iter().map(|it| it.as_str()));
    match command.try_get_matches_from_mut(words) {
        Ok(_) => Some(BTreeSet::new()),
        Err(error) if error.kind() != ErrorKind::MissingRequiredArgument => None,
        Err(error) => match error.get(ContextKind::InvalidArg) {
            Some(ContextValue::Strings(names)) => Some(names.iter().cloned().collect()),
            _ => None,
        },
    }
}

/// Whether a warning or an error of these options names the first.
fn is_named(command: &Command, line: &str, [first, second]: [&str; 2]) -> bool {
    let mut program = Command::new("lookback").subcommand(command);
    let line = format!("lookback {line} {first} {second}");
    let matches = program.try_get_matches_from_mut(line.split(' ')).unwrap();
    let text = warnings(MODES, &program, &matches).map_or_else(|error| error.0, |all| all.join(" "));
    text.split([' ', ',']).any(|word| word == first.trim_end_matches("=x"))
}

/// The pairs of options in which the second makes clap forget what the first requires, and no mode says so.
fn waived(parser: &Command, line: &str) -> Vec<String> {
    let command = parser.find_subcommand(line.split(' ').next().unwrap()).unwrap();
    let with_any_value = |option: Arg| match option.get_action().takes_values() {
        true => option.value_parser(clap::value_parser!(String)),
        false => option,
    };
    let mut real = command.clone().mut_args(with_any_value);
    let mut strict = real.clone().mut_args(|it| it.conflicts_with(Resettable::Reset));
    let options = Vec::from_iter(command.get_arguments().filter_map(|it| {
        let value = if it.get_action().takes_values() { "=x" } else { "" };
        Some(format!("--{}{value}", it.get_long()?))
    }));
    assert_eq!(missing(&mut strict, line, &[]), Some(BTreeSet::new()), "{line}");
    let mut pairs = Vec::new();
    for first in &options {
        let needed = missing(&mut strict, line, &[first]).unwrap_or_default();
        for second in options.iter().filter(|_| !needed.is_empty()) {
            let found = [&mut strict, &mut real].map(|it| missing(it, line, &[first, second]));
            if let [Some(strictly), Some(really)] = found
                && really.is_empty()
                && !strictly.is_disjoint(&needed)
                && !is_named(&real, line, [first, second])
            {
                pairs.push(format!("{line} {first} {second}"));
            }
        }
    }
    pairs
}

#[test]
fn no_option_is_silently_accepted_without_the_one_that_it_needs() {
    let parser = Cli::parser();
    let mut pairs = Vec::from_iter(LINES.into_iter().flat_map(|line| waived(&parser, line)));
    // A started service takes the place of --endpoint for these options.
    let of_started = ["s3-endpoint", "access-key", "secret-key"].map(|it| format!("--{it}=x --start-cmd=x"));
    // `soak` itself rejects these without --sql, which its own tests show.
    let of_sql = ["soak --url=", "soak --dry-run "];
    pairs.retain(|pair| {
        !of_started.iter().any(|it| pair.ends_with(it)) && !of_sql.iter().any(|it| pair.starts_with(it))
    });
    // At an endpoint, the profile supplies the certificate authorities.
    pairs.retain(|pair| !pair.contains("--endpoint=x") || !pair.contains("--profile-name"));
    assert!(pairs.is_empty(), "add a mode: {pairs:#?}");
}

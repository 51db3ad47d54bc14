//! clap waives what an option requires if another option conflicts with that. The first would then be accepted and ignored.

use std::collections::BTreeSet;

use clap::builder::Resettable;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};
use lookback_conformance::cli::args::Cli;

use crate::program::{program, run_to_end};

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

/// The pairs of options in which the second makes clap forget what the first requires.
fn waived(parser: &Command, line: &str) -> Vec<String> {
    let command = parser
        .find_subcommand(line.split(' ').next().unwrap())
        .unwrap();
    let with_any_value = |option: Arg| match option.get_action().takes_values() {
        true => option.value_parser(clap::value_parser!(String)),
        false => option,
    };
    let mut real = command.clone().mut_args(with_any_value);
    let mut strict = real
        .clone()
        .mut_args(|it| it.conflicts_with(Resettable::Reset));
    let options = Vec::from_iter(command.get_arguments().filter_map(|it| {
        let value = if it.get_action().takes_values() {
            "=x"
        } else {
            ""
        };
        Some(format!("--{}{value}", it.get_long()?))
    }));
    assert_eq!(
        missing(&mut strict, line, &[]),
        Some(BTreeSet::new()),
        "{line}"
    );
    let mut pairs = Vec::new();
    for first in &options {
        let needed = missing(&mut strict, line, &[first]).unwrap_or_default();
        for second in options.iter().filter(|_| !needed.is_empty()) {
            let found = [&mut strict, &mut real].map(|it| missing(it, line, &[first, second]));
            if let [Some(strictly), Some(really)] = found
                && really.is_empty()
                && !strictly.is_disjoint(&needed)
            {
                pairs.push(format!("{line} {first} {second}"));
            }
        }
    }
    pairs
}

#[test]
fn no_option_is_accepted_without_the_one_that_it_needs() {
    let parser = Cli::parser();
    let mut pairs = Vec::from_iter(LINES.into_iter().flat_map(|line| waived(&parser, line)));
    // A started service takes the place of --endpoint for these options.
    let of_started =
        ["s3-endpoint", "access-key", "secret-key"].map(|it| format!("--{it}=x --start-cmd=x"));
    // `soak` itself rejects these without --sql, which its own tests show.
    let of_sql = ["soak --url=", "soak --dry-run "];
    pairs.retain(|pair| {
        !of_started.iter().any(|it| pair.ends_with(it))
            && !of_sql.iter().any(|it| pair.starts_with(it))
    });
    assert!(pairs.is_empty(), "add conflicts_with: {pairs:#?}");
}

/// The pairs themselves are tested beside the table of modes.
#[test]
fn an_option_that_a_mode_does_not_read_is_refused_or_named() {
    for (options, status, message) in [
        (["--json", "r.json"], 2, "error: --json has no effect with"),
        (["--jobs", "2"], 0, "warning: --jobs has no effect with"),
    ] {
        let output = run_to_end(
            program()
                .args(["check", "--explain", "TABLE-009"])
                .args(options),
        );
        assert_eq!(output.status, Some(status), "{}", output.err);
        assert!(output.err.starts_with(message), "{}", output.err);
        assert_eq!(output.out.is_empty(), status == 2);
    }
}

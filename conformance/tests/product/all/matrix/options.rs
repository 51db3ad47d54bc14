//! Every option of the gates is classified by what it can do to an exit status, so that a new one cannot bypass the
//! matrix unseen.

use std::collections::BTreeSet;

use lookback_conformance::cli::args::Cli;

/// Each class with its options. A new option that changes how the work is run, or how much, belongs into the matrix.
const CLASSES: [(&str, &str); 7] = [
    (
        "a way to run, which the matrix crosses",
        "baseline-cmd baseline-endpoint endpoint start-cmd expectations update-expectations minutes max-wait shard record replay \
         report persistent faults",
    ),
    (
        "it narrows what is asked for, and the last line says what it has left out",
        "case case-file filter path profile failed level gate-on-level tier lacks focus steps seconds contract resume only",
    ),
    ("it accepts a failure, or a difference", "accept target max-slowdown"),
    (
        "it varies or adds work, and takes no path away",
        "seed jobs clients connections keep-going small-data sdk strict regressions restart-cmd clean-stops search-steps corpus",
    ),
    (
        "it names a service or a connection",
        "clock-url s3-endpoint access-key secret-key region ca-bundle aws i-accept-costs profile-name bucket budget in-process \
         choices against sql url peer peers",
    ),
    (
        "it only shapes the output",
        "html json junit badge baseline verbose history pytest shrink shrink-tries traces target-version baseline-name change-name update into",
    ),
    ("it runs nothing, and so gives no verdict", "explain dry-run known agree help"),
];

#[test]
fn every_option_is_classified() {
    let mut parser = Cli::parser();
    parser.build();
    let commands = ["check", "explore", "soak", "bench"].map(|it| parser.find_subcommand(it).unwrap());
    let options = commands.iter().flat_map(|it| it.get_arguments());
    let options = BTreeSet::from_iter(options.filter_map(|it| it.get_long()));
    let classified = BTreeSet::from_iter(CLASSES.iter().flat_map(|it| it.1.split_whitespace()));
    let differing = Vec::from_iter(options.symmetric_difference(&classified));
    assert!(differing.is_empty(), "classify or remove {differing:?}");
}

#[test]
fn the_matrix_runs_each_command_with_each_of_its_options_that_choose_the_work() {
    let lines = Vec::from_iter(super::ways::rows(super::Defect::None).iter().map(super::Row::options));
    let parser = Cli::parser();
    for command in ["check", "explore", "soak"] {
        let arguments = parser.find_subcommand(command).unwrap().get_arguments();
        let options = arguments.filter_map(|it| it.get_long());
        for option in options.filter(|it| ["faults", "minutes", "persistent", "shard"].contains(it)) {
            let has_both = |it: &String| it.starts_with(command) && it.contains(&format!("--{option}"));
            assert!(lines.iter().any(has_both), "no row has {command} --{option}");
        }
    }
}

//! A job may pass the same options to every step, so no row here may turn into an error.

use lookback_command::modes::warnings;

use super::MODES;
use crate::cli::args::Cli;

/// A command line and the beginning of its only message, if it has one. URL stands for an endpoint.
const LINES: &str = "\
check --explain x --endpoint URL --verbose =>
check --explain x --json r --junit j => warning: --json and --junit have no effect with --explain, which runs no case
check --explain x --record r => warning: --record has no effect with --explain, which runs no case
check --explain x --strict --tier data --jobs 2 => warning: --jobs, --strict and --tier have no effect with --explain
check --replay r --jobs 2 --region eu-west-1 => warning: --jobs and --region have no effect with --replay
check --replay r --profile quick => warning: --profile has no effect with --replay
check --replay r --profile smoke --json j =>
check --in-process --region eu-west-1 => warning: --region has no effect with --in-process
check --jobs 2 => warning: --jobs has no effect on the reference model
check --start-cmd {port} --jobs 2 --ca-bundle c => warning: --ca-bundle has no effect without --endpoint
check --endpoint URL --jobs 2 --ca-bundle c =>
drill --table t --at 1800000000 --join a b --max-restore-time 1h --tolerate 1 --html h =>
drill --table t --join a --aws --i-accept-costs --bucket drills => warning: --aws, --bucket and --i-accept-costs have no effect with --join
drill --table t --join a --copy c --of-backup => warning: --of-backup has no effect with --join
drill --table t --endpoint URL --copy c --keep => warning: --keep has no effect on an existing copy
drill --table t --endpoint URL --copy c --keep --bucket drills =>
drill --table t --endpoint URL --copy c --bucket drills --read-rate 5 =>
drill --table t --endpoint URL --bucket drills --read-rate 5 => warning: --read-rate has no effect with an export
drill --table t --endpoint URL --i-accept-costs => warning: --i-accept-costs has no effect without --aws
drill --table t --aws --i-accept-costs --dry-run --json j =>
explore --known --into page =>
explore --known --json j => warning: --json has no effect with --known
explore --known --target moto => warning: --target has no effect with --known
explore --agree a --agree b --regressions found => warning: --regressions has no effect with --agree
explore --agree a --agree b --tier data => warning: --tier has no effect with --agree
explore --report r --target moto --update --target-version 5 =>
explore --report r --regressions found => error: --regressions has no effect with --report
explore --report r --target moto --update --focus recovery => warning: --focus has no effect with --report
explore --endpoint URL --target moto --update --focus recovery => warning: --update has no effect without item programs
explore --endpoint URL --target moto --update --focus items =>
explore --against URL --small-data --ca-bundle c =>
explore --against URL --focus items --small-data => warning: --small-data has no effect without recovery programs
explore --focus items --lacks pitr => warning: --lacks has no effect on item programs
explore --small-data --lacks pitr =>
explore --endpoint model --s3-endpoint URL => warning: --s3-endpoint has no effect with --endpoint model
explore --endpoint model --access-key k => warning: --access-key has no effect with --endpoint model
explore --endpoint model --against URL --access-key k =>
sweep --endpoint URL --dry-run --max-wait 5 => warning: --max-wait has no effect with --dry-run
sweep --endpoint URL --max-wait 5 =>
verify-export a --endpoint URL --region eu-west-1 => warning: --endpoint and --region have no effect on exports in folders
verify-export a --incremental s3://b/c --incremental d --s3-endpoint URL --profile-name p =>
verify-export a --against b --repair r --endpoint URL --region eu-west-1 =>
verify-export a --against dynamodb://t --endpoint URL --s3-endpoint URL => warning: --s3-endpoint has no effect without an export in S3
bench --report r --html h =>
bench --report r --only Put => warning: --only has no effect with --report
soak --sql postgres --dry-run =>
soak --sql postgres --dry-run --history h => warning: --history has no effect with --dry-run
soak --sql postgres --dry-run --url u => warning: --url has no effect with --dry-run
soak --sql postgres --ca-bundle c => error: --ca-bundle has no effect with --sql
soak --sql postgres --region eu-west-1 => warning: --region has no effect with --sql
verify-export a --against dynamodb://t --parts p --shard 0/2 --repair r => warning: --repair has no effect in a job of --parts
verify-export a --against dynamodb://t --parts p --repair r --read-rate 5 =>
verify-export dynamodb://t --against a --segments 2 =>
verify-export a --against b --read-rate 5 => warning: --read-rate has no effect without a dynamodb://TABLE
history check h --json --ascii => warning: --ascii has no effect with --json
history check h --ascii =>
serve --choices typical --backup-ms 1 --restore-ms 1 => warning: --backup-ms has no effect with --choices typical
serve --choices adversarial --restore-ms 1 => warning: --restore-ms has no effect with --choices adversarial
serve --backup-ms 1 --restore-ms 1 =>
check --start-cmd {port} --budget 2 --bucket drills --i-accept-costs => warning: --bucket, --budget and --i-accept-costs have no effect without --aws
check --in-process --access-key k --secret-key s => warning: --access-key and --secret-key have no effect without --endpoint
check --replay r --s3-endpoint URL => warning: --s3-endpoint has no effect without --endpoint
check --in-process --profile-name p => warning: --profile-name has no effect without --endpoint or --aws
check --endpoint URL --access-key k --profile-name p =>
check --endpoint URL --baseline-endpoint URL --access-key k --budget 2 => warning: --budget has no effect without --aws
check --aws --budget 2 --bucket drills --i-accept-costs --profile-name p =>
sweep --endpoint URL --access-key k --i-accept-costs => warning: --i-accept-costs has no effect without --aws
sweep --endpoint URL --access-key k --profile-name p =>
soak --faults --budget 2 => warning: --budget has no effect without --aws
soak --sql postgres --access-key k => warning: --access-key has no effect without --endpoint
explore --minutes 1 --i-accept-costs => warning: --i-accept-costs has no effect without --aws
explore --minutes 1 --update-expectations => warning: --update-expectations has no effect
explore --junit j --into page => warning: --into has no effect without --known
explore --report r --traces t => warning: --traces has no effect with --report
explore --agree a --agree b --target-version 5 --access-key k => warning: --access-key and --target-version have no effect with --agree
bench --report r --peer moto => warning: --peer has no effect with --report
drill --table t --endpoint URL --access-key k --profile-name p =>
drill --table t --endpoint URL --at 7200 --restore-role r => warning: --restore-role has no effect without --backup
drill --table t --endpoint URL --max-restore-time 1h --point-in-time => warning: --point-in-time has no effect without --copy
drill --restore-job j --endpoint URL --of-backup => warning: --of-backup has no effect without --copy
drill --table t --endpoint URL --export e --export-kms-key k => warning: --export-kms-key has no effect without --bucket";

#[test]
fn an_option_without_effect_is_named_with_its_mode() {
    let mut parser = Cli::parser();
    for row in LINES.lines() {
        let (line, expected) = row.split_once(" =>").unwrap();
        let line = format!("lookback {}", line.replace("URL", "http://127.0.0.1:1"));
        let matches = parser.try_get_matches_from_mut(line.split(' '));
        let matches = matches.unwrap_or_else(|error| panic!("{line}: {error}"));
        let messages = match warnings(MODES, &parser, &matches) {
            Ok(all) => Vec::from_iter(all.iter().map(|it| format!("warning: {it}"))),
            Err(error) => vec![format!("error: {error}")],
        };
        let is_right = match messages.as_slice() {
            [] => expected.is_empty(),
            [message] => !expected.is_empty() && message.starts_with(expected.trim()),
            _ => false,
        };
        assert!(is_right, "{row}\n{messages:#?}");
    }
}

#[test]
fn the_modes_list_only_options_of_their_commands() {
    let parser = Cli::parser();
    for mode in MODES {
        let unknown = mode.unknown_names(&parser);
        assert!(unknown.is_empty(), "{}: {unknown:?}", mode.when);
    }
}

#[test]
fn a_test_that_would_be_missing_is_an_error() {
    let mut parser = Cli::parser();
    for line in [
        "lookback check --in-process --persistent",
        "lookback check --endpoint http://127.0.0.1:1 --persistent",
        "lookback soak --sql postgres --restart-cmd c",
        "lookback drill --table t --join a --send-validation",
    ] {
        let error = parser.try_get_matches_from_mut(line.split(' ')).unwrap_err();
        assert_eq!(error.kind(), clap::error::ErrorKind::ArgumentConflict, "{line}");
    }
}

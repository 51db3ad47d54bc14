//! The modes of the commands, with the options that each does not read. Those that clap rejects already are not listed.

use lookback_command::modes::Unread::{AllBut, Only};
use lookback_command::modes::{Given, Mode};
use lookback_explore::cli::args::MODEL;
use lookback_verify_export::table::SCHEME;

/// `check` is also the program without a command.
const CHECK: &[&str] = &["check", ""];

/// An option is named with the first mode that ignores it, so the modes that read least come first.
pub(super) const MODES: &[Mode] = &[
    Mode {
        commands: CHECK,
        applies: |it| it.has("explain"),
        when: "with --explain, which runs no case",
        unread: AllBut("explain endpoint verbose case-file corpus"),
        refused: "json junit html badge record update-expectations",
    },
    Mode {
        commands: CHECK,
        applies: |it| it.has("replay"),
        when: "with --replay, which contacts no service",
        unread: Only("jobs region ca-bundle"),
        refused: "",
    },
    Mode {
        commands: CHECK,
        applies: |it| it.has("replay") && it.value("profile") == Some("quick"),
        when: "with --replay, which has no slow cases to leave out",
        unread: Only("profile"),
        refused: "",
    },
    Mode {
        commands: CHECK,
        applies: |it| it.has("in-process"),
        when: "with --in-process, which makes no connection",
        unread: Only("region ca-bundle"),
        refused: "",
    },
    Mode {
        commands: CHECK,
        applies: |it| !it.has("endpoint aws start-cmd"),
        when: "on the reference model, whose cases share a clock",
        unread: Only("jobs"),
        refused: "",
    },
    Mode {
        commands: &["drill"],
        applies: |it| it.has("join"),
        when: "with --join, which only reads what the shards have reported",
        unread: AllBut("join table at backup copy max-restore-time tolerate junit html"),
        refused: "",
    },
    Mode {
        commands: &["drill"],
        applies: |it| it.has("copy restore-job") && !it.has("bucket"),
        when: "on an existing copy without --bucket, because the drill creates nothing",
        unread: Only("keep"),
        refused: "",
    },
    Mode {
        commands: &["drill"],
        applies: |it| !it.has("aws"),
        when: "without --aws, because the drill runs anyway",
        unread: Only("i-accept-costs"),
        refused: "",
    },
    Mode {
        commands: &["explore"],
        applies: |it| it.has("known"),
        when: "with --known, which runs no program",
        unread: AllBut("known into corpus"),
        refused: "json html regressions traces update update-expectations",
    },
    Mode {
        commands: &["explore"],
        applies: |it| it.has("agree"),
        when: "with --agree, which runs no program",
        unread: AllBut("agree corpus"),
        refused: "html regressions traces update-expectations",
    },
    Mode {
        commands: &["explore"],
        applies: |it| it.has("report"),
        when: "with --report, which neither runs nor saves a case",
        unread: AllBut(
            "report target tier expectations update-expectations junit json update target-version corpus",
        ),
        refused: "regressions traces",
    },
    Mode {
        commands: &["explore"],
        applies: |it| explored(it) == Some("recovery") && !it.has("report"),
        when: "without item programs, whose figures it writes",
        unread: Only(""),
        refused: "update",
    },
    Mode {
        commands: &["explore"],
        applies: |it| explored(it) == Some("items"),
        when: "without recovery programs",
        unread: Only("small-data"),
        refused: "",
    },
    Mode {
        commands: &["explore"],
        applies: |it| explored(it) == Some("items") && !it.has("regressions start-cmd"),
        when: "on item programs",
        unread: Only("lacks"),
        refused: "",
    },
    Mode {
        commands: &["explore"],
        applies: |it| it.value("endpoint") == Some(MODEL),
        when: "with --endpoint model, which has its own clock and buckets",
        unread: Only("clock-url s3-endpoint"),
        refused: "",
    },
    Mode {
        commands: &["bench"],
        applies: |it| it.has("report"),
        when: "with --report, which shows all that was measured",
        unread: Only("only connections minutes"),
        refused: "",
    },
    Mode {
        commands: &["soak"],
        applies: |it| it.has("sql") && it.has("dry-run"),
        when: "with --dry-run, which only checks the store profile",
        unread: AllBut("sql dry-run"),
        refused: "json html history",
    },
    Mode {
        commands: &["soak"],
        applies: |it| it.has("sql"),
        when: "with --sql, whose connection follows --url, such as its sslrootcert",
        unread: Only("region"),
        refused: "ca-bundle",
    },
    Mode {
        commands: &["check", "", "explore", "soak"],
        applies: |it| !it.has("endpoint aws against"),
        when: "without --endpoint or --aws, because a service that the run starts has no TLS",
        unread: Only("ca-bundle"),
        refused: "",
    },
    Mode {
        commands: &["verify-export"],
        applies: |it| it.has("parts") && it.has("shard"),
        when: "in a job of --parts, because the last run, without --shard, compares",
        unread: Only("repair if-unchanged unfiltered differences"),
        refused: "",
    },
    Mode {
        commands: &["verify-export"],
        applies: |it| !is_table(it.value("export")) && !is_table(it.value("against")),
        when: "without a dynamodb://TABLE",
        unread: Only("read-rate segments"),
        refused: "",
    },
    Mode {
        commands: &["history check"],
        applies: |it| it.has("json"),
        when: "with --json, which prints no text",
        unread: Only("violations ascii"),
        refused: "",
    },
    Mode {
        commands: &["serve"],
        applies: |it| it.value("choices") == Some("typical"),
        when: "with --choices typical, which takes the recorded time",
        unread: Only("backup-ms"),
        refused: "",
    },
    Mode {
        commands: &["serve"],
        applies: |it| it.value("choices") == Some("adversarial"),
        when: "with --choices adversarial, which draws each delay",
        unread: Only("backup-ms restore-ms"),
        refused: "",
    },
];

/// The value of `explore --focus`, or the one that another option implies.
fn explored(given: &Given) -> Option<&str> {
    let is_against_service = given.value("against").is_some_and(|it| it != MODEL);
    given
        .value("focus")
        .or(is_against_service.then_some("items"))
        .or(given.has("choices").then_some("recovery"))
}

fn is_table(location: Option<&str>) -> bool {
    location.is_some_and(|it| it.starts_with(SCHEME))
}

#[cfg(test)]
mod tests {
    use lookback_command::modes::warnings;

    use super::MODES;
    use crate::cli::args::Cli;

    /// A command line and the beginning of its only message, if it has one. URL stands for an endpoint.
    const LINES: &str = "\
check --explain x --endpoint URL --verbose =>
check --explain x --json r --junit j => error: --json and --junit have no effect with --explain, which runs no case; leave them out
--explain x --record r => error: --record has no effect with --explain, which runs no case; leave it out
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
drill --table t --endpoint URL --i-accept-costs => warning: --i-accept-costs has no effect without --aws
drill --table t --aws --i-accept-costs --dry-run --json j =>
explore --known --into page =>
explore --known --json j => error: --json has no effect with --known
explore --known --target moto => warning: --target has no effect with --known
explore --agree a --agree b --regressions found => error: --regressions has no effect with --agree
explore --agree a --agree b --tier data => warning: --tier has no effect with --agree
explore --report r --target moto --update --target-version 5 =>
explore --report r --regressions found => error: --regressions has no effect with --report
explore --report r --target moto --update --focus recovery => warning: --focus has no effect with --report
explore --endpoint URL --target moto --update --focus recovery => error: --update has no effect without item programs
explore --endpoint URL --target moto --update --focus items =>
explore --against URL --small-data --ca-bundle c => warning: --small-data has no effect without recovery programs
explore --focus items --lacks pitr => warning: --lacks has no effect on item programs
explore --small-data --lacks pitr =>
explore --endpoint model --s3-endpoint URL => warning: --s3-endpoint has no effect with --endpoint model
bench --report r --html h =>
bench --report r --only Put => warning: --only has no effect with --report
soak --sql postgres --dry-run =>
soak --sql postgres --dry-run --history h => error: --history has no effect with --dry-run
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
serve --backup-ms 1 --restore-ms 1 =>";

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
}

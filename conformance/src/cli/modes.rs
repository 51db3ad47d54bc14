//! The modes of the commands, with the options that each does not read. Those that clap rejects already are not listed.

use lookback_command::modes::Unread::{self, AllBut, Only};
use lookback_command::modes::{Given, Mode};
use lookback_explore::cli::args::MODEL;
use lookback_export_files::table::SCHEME;

/// `check` is also the program without a command.
const CHECK: &[&str] = &["check"];
const SERVICE_TESTS: &[&str] = &["check", "explore", "soak"];
/// The inputs of `verify-export`.
const LOCATIONS: &str = "export against incremental";

/// An option is named with the first mode that ignores it, so the modes that read least come first.
pub(super) const MODES: &[Mode] = &[
    warns(
        CHECK,
        |it| it.has("explain"),
        "with --explain, which runs no case",
        AllBut("explain endpoint verbose case-file corpus"),
    ),
    warns(CHECK, |it| it.has("replay"), "with --replay, which contacts no service", Only("jobs region ca-bundle")),
    warns(
        CHECK,
        |it| it.has("replay") && it.value("profile") == Some("quick"),
        "with --replay, which has no slow cases to leave out",
        Only("profile"),
    ),
    warns(CHECK, |it| it.has("in-process"), "with --in-process, which makes no connection", Only("region ca-bundle")),
    warns(
        CHECK,
        |it| !it.has("endpoint aws start-cmd"),
        "on the reference model, whose cases share a clock",
        Only("jobs"),
    ),
    warns(
        &["drill"],
        |it| it.has("join"),
        "with --join, which only reads what the shards have reported",
        AllBut("join table at backup copy max-restore-time tolerate junit html"),
    ),
    warns(
        &["drill"],
        |it| it.has("copy restore-job") && !it.has("bucket"),
        "on an existing copy without --bucket, because the drill creates nothing",
        Only("keep"),
    ),
    warns(&["drill"], |it| !it.has("aws"), "without --aws, because the drill runs anyway", Only("i-accept-costs")),
    warns(&["explore"], |it| it.has("known"), "with --known, which runs no program", AllBut("known into corpus")),
    warns(&["explore"], |it| it.has("agree"), "with --agree, which runs no program", AllBut("agree corpus")),
    Mode {
        commands: &["explore"],
        applies: |it| it.has("report"),
        when: "with --report, which neither runs nor saves a case",
        unread: AllBut("report target tier expectations update-expectations junit json update target-version corpus"),
        refused: "regressions",
    },
    warns(
        &["explore"],
        |it| explored(it) == Some("recovery") && !it.has("report"),
        "without item programs, whose figures it writes",
        Only("update target-version"),
    ),
    warns(&["explore"], |it| explored(it) == Some("items"), "without recovery programs", Only("small-data")),
    warns(
        &["explore"],
        |it| explored(it) == Some("items") && !it.has("regressions start-cmd"),
        "on item programs",
        Only("lacks"),
    ),
    warns(
        &["explore"],
        |it| it.value("endpoint") == Some(MODEL),
        "with --endpoint model, which has its own clock and buckets",
        Only("clock-url s3-endpoint"),
    ),
    warns(
        &["explore"],
        |it| {
            it.value("endpoint") == Some(MODEL)
                && it.values("against").all(|it| it == MODEL)
                && !it.has("baseline-endpoint baseline-cmd")
        },
        "with --endpoint model, which makes no connection",
        Only("access-key secret-key region ca-bundle"),
    ),
    warns(
        &["bench"],
        |it| it.has("report"),
        "with --report, which shows all that was measured",
        Only("only connections minutes peer"),
    ),
    warns(
        &["soak"],
        |it| it.has("sql") && it.has("dry-run"),
        "with --dry-run, which only checks the store profile",
        AllBut("sql dry-run"),
    ),
    Mode {
        commands: &["soak"],
        applies: |it| it.has("sql"),
        when: "with --sql, whose connection follows --url, such as its sslrootcert",
        unread: Only("region"),
        refused: "ca-bundle",
    },
    warns(
        SERVICE_TESTS,
        |it| !it.has("endpoint aws against"),
        "without --endpoint or --aws, because a service that the run starts has no TLS",
        Only("ca-bundle"),
    ),
    warns(
        &["verify-export"],
        |it| it.has("parts") && it.has("shard"),
        "in a job of --parts, because the last run, without --shard, compares",
        Only("repair overwrite if-unchanged unfiltered differences"),
    ),
    warns(
        &["verify-export"],
        |it| !is_table(it.value("export")) && !is_table(it.value("against")),
        "without a dynamodb://TABLE",
        Only("read-rate segments"),
    ),
    warns(
        &["verify-export"],
        |it| reads_only_folders(it) && !(it.has("repair") && it.has("endpoint")),
        "on exports in folders, which need no connection",
        Only("endpoint s3-endpoint region profile-name ca-bundle"),
    ),
    warns(&["verify-export"], |it| !it.values(LOCATIONS).any(is_in_s3), "without an export in S3", Only("s3-endpoint")),
    warns(
        &["sweep"],
        |it| it.has("dry-run"),
        "with --dry-run, except as a limit on retries, because nothing is deleted",
        Only("max-wait"),
    ),
    warns(&["history check"], |it| it.has("json"), "with --json, which prints no text", Only("violations ascii")),
    warns(
        &["serve"],
        |it| it.value("choices") == Some("typical"),
        "with --choices typical, which takes the recorded time",
        Only("backup-ms"),
    ),
    warns(
        &["serve"],
        |it| it.value("choices") == Some("adversarial"),
        "with --choices adversarial, which draws each delay",
        Only("backup-ms restore-ms"),
    ),
    // clap drops what an option requires if another option conflicts with that. These modes name what it then lets
    // through.
    warns(SERVICE_TESTS, |it| !it.has("aws"), "without --aws", Only("i-accept-costs budget bucket")),
    warns(SERVICE_TESTS, |it| !it.has("persistent"), "without --persistent", Only("clean-stops")),
    Mode {
        commands: &["explore"],
        applies: |it| !it.has("start-cmd"),
        when: "without --start-cmd, because Lookback can restart only a service that it has started",
        unread: Only(""),
        refused: "persistent",
    },
    warns(&["sweep"], |it| !it.has("aws"), "without --aws", Only("i-accept-costs")),
    warns(SERVICE_TESTS, |it| !it.has("endpoint aws"), "without --endpoint or --aws", Only("profile-name")),
    warns(&["explore"], |it| !it.has("aws"), "without --aws", Only("profile-name")),
    warns(
        &["check", "soak"],
        |it| !it.has("endpoint aws start-cmd"),
        "without --endpoint or --start-cmd",
        Only("clock-url s3-endpoint access-key secret-key"),
    ),
    warns(
        &["explore"],
        |it| !it.has("endpoint aws start-cmd against"),
        "without --endpoint or --start-cmd",
        Only("clock-url s3-endpoint"),
    ),
    warns(
        &["explore"],
        |it| !it.has("expectations"),
        "on any file without --expectations",
        Only("update-expectations"),
    ),
    warns(&["explore"], |it| !it.has("known"), "without --known", Only("into")),
    warns(&["drill"], |it| !it.has("copy"), "without --copy", Only("point-in-time of-backup")),
    warns(
        &["drill"],
        |it| !it.has("bucket"),
        "without --bucket, because the drill exports nothing",
        Only("export-kms-key bucket-owner"),
    ),
    warns(&["drill"], |it| !it.has("backup"), "without --backup", Only("restore-role")),
    warns(
        &["drill"],
        |it| it.has("bucket export") && !it.has("copy"),
        "with an export and without --copy, because no table of yours is read",
        Only("read-rate"),
    ),
];

/// A mode that warns of the options that it does not read, and refuses none.
const fn warns(
    commands: &'static [&'static str],
    applies: fn(&Given) -> bool,
    when: &'static str,
    unread: Unread,
) -> Mode {
    Mode { commands, applies, when, unread, refused: "" }
}

/// The value of `explore --focus`, or the one that another option implies.
fn explored(given: &Given) -> Option<&str> {
    given.value("focus").or(given.has("choices faults persistent").then_some("recovery"))
}

fn reads_only_folders(given: &Given) -> bool {
    !given.values(LOCATIONS).any(|it| is_in_s3(it) || is_table(Some(it)))
}

fn is_in_s3(location: &str) -> bool {
    location.starts_with("s3://")
}

fn is_table(location: Option<&str>) -> bool {
    location.is_some_and(|it| it.starts_with(SCHEME))
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod waived;

//! Builds the command line that a report prints for rerunning a case.

use std::path::Path;

use lookback_command::{program, quote, relative};
use lookback_findings::finding::{RecoveryPath, Tier};
use lookback_reference_server::ChoiceMode;
use lookback_setup::connection::REGION;

use super::case_files::OwnCaseFile;
use crate::cli::args::CheckArgs;
use crate::cli::profile::Profile;
use crate::report::Report;

/// The command line that reruns a case, without the option that selects the case.
pub fn command(args: &CheckArgs) -> String {
    let command = match args.profile {
        // Its cases wait longer than a case may by default, and its model has rate limits.
        Profile::Promises => with_profile(args, args.profile_name()),
        Profile::Smoke | Profile::Gate | Profile::Quick | Profile::Full => without_profile(args),
    };
    // Without the file, a case that waits for days is not run, and what it has found is not known.
    match &args.resume {
        Some(file) => format!("{command} --resume {}", quote(&path(file))),
        None => command,
    }
}

/// The command to suggest after a run without failures: after the promises, the rules of the first recovery path, and
/// otherwise the edge-case data of `--profile smoke`.
pub fn stricter_command(args: &CheckArgs) -> String {
    // On a service, only the promises take a seed.
    let seed = args.seed.filter(|_| !args.is_external());
    let args = &CheckArgs { seed, ..args.clone() };
    let command = match args.profile {
        Profile::Promises => format!("{} --path {}", without_profile(args), RecoveryPath::Backup.name()),
        _ => with_profile(args, "smoke"),
    };
    // On AWS the stricter run costs more, and the user has not accepted that cost yet.
    command.replace(" --i-accept-costs", "")
}

fn path(path: &Path) -> String {
    relative(path).display().to_string()
}

fn with_profile(args: &CheckArgs, name: &str) -> String {
    format!("{} --profile {name}", without_profile(args))
}

fn without_profile(args: &CheckArgs) -> String {
    let mut arguments = vec![program(), "check".to_owned()];
    arguments.extend(args.against.option());
    let mut option = |name: &str, value: Option<String>| {
        arguments.extend(value.map(|it| format!("--{name} {}", quote(&it))));
    };
    let at = &args.at;
    option("endpoint", at.endpoint.clone());
    option("start-cmd", args.start_cmd.clone());
    option("target", args.target.clone());
    option("expectations", args.expectations.as_deref().map(path));
    option("clock-url", at.clock_url.clone());
    option("replay", args.replay.as_deref().map(path));
    option("ca-bundle", at.ca_bundle.as_deref().map(path));
    if args.is_external() && !args.aws.aws {
        option("access-key", at.access_key_for_rerun().cloned());
    }
    if args.aws.aws || at.region != REGION {
        option("region", Some(at.region.clone()));
    }
    let choices = args.choices.filter(|it| *it != ChoiceMode::Exact);
    option("choices", choices.map(|it| it.name().to_owned()));
    option("seed", args.seed.map(|seed| seed.to_string()));
    option("corpus", args.corpus.as_deref().map(path));
    if at.endpoint.is_some() || args.start_cmd.is_some() {
        option("s3-endpoint", at.s3_endpoint.clone());
    }
    option("max-wait", args.max_wait.map(|it| it.0.to_string()));
    if args.tier() != Tier::default() {
        option("tier", Some(args.tier().word().to_owned()));
    }
    // The features that the target is declared not to offer.
    for name in &args.lacks {
        option("lacks", Some(name.clone()));
    }
    arguments.extend(args.persistent.then(|| "--persistent".to_owned()));
    arguments.extend(args.clean_stops.then(|| "--clean-stops".to_owned()));
    arguments.extend(args.strict.then(|| "--strict".to_owned()));
    arguments.extend(args.in_process.then(|| "--in-process".to_owned()));
    arguments.join(" ") + &args.aws.rerun_options()
}

/// The command line that repeats a whole run beside a baseline.
pub fn whole_command(args: &CheckArgs) -> String {
    let options = [
        ("profile", vec![args.profile_name().to_owned()]),
        ("level", Vec::from_iter(args.level.map(|it| it.name.to_owned()))),
        ("path", Vec::from_iter(args.path.map(|it| it.name().to_owned()))),
        ("case", args.cases.clone()),
        ("filter", args.filters.clone()),
        ("case-file", args.case_files.iter().map(|it| path(it)).collect()),
        ("failed", args.failed.iter().map(|it| path(it)).collect()),
        ("jobs", args.jobs.iter().map(ToString::to_string).collect()),
    ];
    let options =
        options.iter().flat_map(|(name, values)| values.iter().map(move |it| format!(" --{name} {}", quote(it))));
    without_profile(args) + &String::from_iter(options)
}

/// For cases loaded from the user's files, makes the rerun command pass `--case-file`, which also
/// selects the case.
pub fn add_case_file_options(command: &str, case_files: &[OwnCaseFile], report: &mut Report) {
    for OwnCaseFile { path: file, id, root } in case_files {
        // A file in a subfolder has its id only as a part of the folder that was given.
        let file = quote(&path(root.as_ref().unwrap_or(file)));
        let is_id_of_a_case_file = |id: &str| case_files.iter().any(|it| it.id == id);
        for case in &mut report.cases {
            if case.id == *id {
                let filter = root.as_ref().map(|_| format!(" --filter {}", quote(id)));
                case.repeat = format!("{command} --case-file {file}{}", filter.unwrap_or_default());
            } else if !is_id_of_a_case_file(&case.id) && case.id.rsplit_once('-').is_some_and(|(stem, _)| stem == id) {
                // The file expands into one case per dataset, with the id `<file id>-<dataset>`.
                case.repeat = format!("{command} --case-file {file} --filter {}", quote(&case.id));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: CheckArgs,
    }

    fn accepted(line: &str) -> CheckArgs {
        let (_, options) = line.split_once(" check ").unwrap();
        let words = ["check"].into_iter().chain(options.split(' '));
        let parsed = Line::try_parse_from(words);
        let args = parsed.unwrap_or_else(|error| panic!("{line}: {error}")).args;
        assert!(args.check_seed().is_ok(), "{line}");
        args
    }

    #[test]
    fn every_printed_command_is_accepted() {
        let gate = "--endpoint http://a --baseline-endpoint http://b";
        for options in [
            "--endpoint http://a --profile promises --seed 5",
            "--aws --i-accept-costs --profile promises --seed 5 --resume r.json",
            "--in-process --choices adversarial --seed 5 --path import",
            "--replay r.jsonl --profile promises",
            &format!("{gate} --profile promises"),
            &format!("{gate} --path backup --tier data"),
            &format!("{gate} --level restores"),
            &format!("{gate} --failed r.json --jobs 2"),
        ] {
            let args = accepted(&format!("lookback check {options}"));
            accepted(&stricter_command(&args));
            accepted(&whole_command(&args));
            accepted(&format!("{} --case a/b", command(&args)));
        }
    }
}

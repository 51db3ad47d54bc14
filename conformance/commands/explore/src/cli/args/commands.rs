//! Builds the command lines that reports print: to repeat the run, to shrink its cases, and to run the files that it
//! has saved.
//!
//! Each method of [`ExploreArgs`] here returns one line, quoted for a shell, with the options of this run that the
//! command needs.

use std::path::Path;

use clap::ValueEnum;
use lookback_case_format::case::load;
use lookback_command::{Shard, quote};
use lookback_findings::finding::Tier;

use super::ExploreArgs;

/// Whether a command line repeats `--persistent` and `--clean-stops`, which let Lookback restart the service.
#[derive(Clone, Copy, PartialEq)]
enum RestartFlags {
    Repeat,
    Omit,
}

impl ExploreArgs {
    /// The command that repeats this run.
    pub(in crate::cli) fn repeat_command(&self, seed: u64) -> String {
        // These three are left out if they have their default values.
        let against = self.has_other_service().then(|| self.against.clone());
        let shard = (self.shard != Shard::default()).then(|| self.shard.to_string());
        let tier = (self.tier != Tier::default()).then(|| self.tier.word().to_owned());
        let options = [
            ("endpoint", self.at.endpoint.clone()),
            ("against", against),
            ("target", self.target.clone()),
            ("focus", self.focus.and_then(value_name)),
            ("choices", self.choices.and_then(value_name)),
            ("seed", Some(seed.to_string())),
            ("steps", self.steps.map(|it| it.to_string())),
            ("jobs", self.jobs.map(|it| it.to_string())),
            ("minutes", self.minutes.map(|it| it.to_string())),
            ("shard", shard),
            ("tier", tier),
            ("lacks", Some(self.lacks.join(","))),
            ("expectations", self.expectations.as_deref().map(path_text)),
            ("regressions", self.regressions.as_deref().map(path_text)),
        ];
        let flags = flags_text(&[
            ("keep-going", self.keep_going || self.update_expectations),
            ("small-data", self.small_data),
            ("sdk", self.sdk),
            ("strict", self.strict),
            ("faults", self.faults),
        ]);
        self.command_line("explore", &options, RestartFlags::Repeat) + &flags
    }

    /// The command that updates the expectations if `--update-expectations` is added.
    pub(in crate::cli) fn command_to_update(&self, seed: u64) -> String {
        if let Some(report) = &self.report {
            let options =
                [("report", Some(path_text(report))), ("expectations", self.expectations.as_deref().map(path_text))];
            return format!("lookback explore{}", options_text(&options));
        }
        // A shard sees only some of the causes.
        let whole_run = Self { shard: Shard::default(), ..self.clone() };
        whole_run.repeat_command(seed)
    }

    /// The command that runs a saved case on the explored service.
    pub(in crate::cli) fn check_command(&self, case: &Path) -> String {
        let options = [("endpoint", self.url().map(str::to_owned)), ("case-file", Some(path_text(case)))];
        self.command_line("check", &options, restart_flags_for_case(case))
    }

    /// The command that shrinks up to `count` of the cases saved in `folder`, without a new search.
    pub(in crate::cli) fn shrink_command(&self, folder: &Path, count: usize) -> String {
        let options = [
            ("endpoint", self.at.endpoint.clone()),
            ("focus", Some("recovery".to_owned())),
            ("lacks", Some(self.lacks.join(","))),
            ("regressions", Some(path_text(folder))),
            // No random programs are drawn, so only the saved cases run.
            ("steps", Some("0".to_owned())),
            ("shrink", Some(count.to_string())),
        ];
        self.command_line("explore", &options, RestartFlags::Repeat)
    }

    /// The command that runs `test`, a pytest file that Lookback has written for a failure, on the explored service.
    pub(in crate::cli) fn pytest_command(&self, test: &Path) -> String {
        lookback_reproduce::files::pytest_command(test, self.url(), self.at.s3_endpoint.as_deref())
    }

    /// A command with its own `options`, followed by those that say how to reach the service.
    fn command_line(&self, name: &str, options: &[(&str, Option<String>)], restart_flags: RestartFlags) -> String {
        // A key from the environment may be a real credential, so it is not printed.
        let access_key = (!self.at.has_environment_keys).then(|| self.at.access_key.clone());
        let mut line = format!("lookback {name}{}", options_text(options));
        line += &options_text(&[
            ("start-cmd", self.start_cmd.clone()),
            ("s3-endpoint", self.at.s3_endpoint.clone()),
            ("clock-url", self.at.clock_url.clone()),
            ("ca-bundle", self.at.ca_bundle.as_deref().map(path_text)),
            ("access-key", access_key),
            ("region", Some(self.at.region.clone())),
            ("max-wait", self.max_wait.map(|it| it.to_string())),
        ]);
        if restart_flags == RestartFlags::Repeat {
            line += &flags_text(&[("persistent", self.persistent), ("clean-stops", self.clean_stops)]);
        }
        if let Some(baseline) = self.baseline.option() {
            line += &format!(" {baseline}");
        }
        line + &self.aws.rerun_options()
    }
}

/// The restart flags for the command that runs the case saved at `path`. They are omitted if the case has no restart,
/// because `check` would then add restarts of its own. If the case cannot be read, they stay.
fn restart_flags_for_case(path: &Path) -> RestartFlags {
    let Ok(text) = lookback_command::read(path) else {
        return RestartFlags::Repeat;
    };
    // The id and the file name would only show in an error message.
    match load::parse("saved/case", "", &text) {
        Ok(case) if !case.has_restarts() => RestartFlags::Omit,
        _ => RestartFlags::Repeat,
    }
}

/// ` --name value` for each option that has a value which is not empty.
fn options_text(options: &[(&str, Option<String>)]) -> String {
    let mut text = String::new();
    for (name, value) in options {
        if let Some(value) = value
            && !value.is_empty()
        {
            text += &format!(" --{name} {}", quote(value));
        }
    }
    text
}

/// ` --name` for each flag that is set.
fn flags_text(flags: &[(&str, bool)]) -> String {
    let mut text = String::new();
    for &(name, is_set) in flags {
        if is_set {
            text += &format!(" --{name}");
        }
    }
    text
}

/// The word for `value` on the command line.
fn value_name(value: impl ValueEnum) -> Option<String> {
    Some(value.to_possible_value()?.get_name().to_owned())
}

fn path_text(path: &Path) -> String {
    path.display().to_string()
}

//! Builds the command lines that reports print: to repeat the run, to shrink its cases, and to run the files that it has saved.

use std::path::Path;

use clap::ValueEnum;
use lookback_cases::case::load;
use lookback_cases::tier::Tier;
use lookback_command::{Shard, quote};

use super::{ExploreArgs, MODEL};
use crate::run::recovery::restarts;

impl ExploreArgs {
    /// The command that repeats this run.
    pub(in crate::cli) fn repeat_command(&self, seed: u64) -> String {
        let against = Some(self.against.clone()).filter(|it| it != MODEL);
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
        self.command_line("explore", &options, true) + &flags
    }

    /// The command that runs a saved case on the explored service.
    pub(in crate::cli) fn check_command(&self, case: &Path) -> String {
        let options = [
            ("endpoint", self.url().map(str::to_owned)),
            ("case-file", Some(path_text(case))),
        ];
        // With `--persistent`, `check` would add restarts to a case that has none.
        let text = lookback_command::read(case).ok();
        let saved = text.and_then(|text| load::parse("saved/case", "", &text).ok());
        let may_restart = saved.is_none_or(|case| restarts(&case.program()));
        self.command_line("check", &options, may_restart)
    }

    /// The command that shrinks up to `count` of the cases saved in `folder`, without a new search.
    pub(in crate::cli) fn shrink_command(&self, folder: &Path, count: usize) -> String {
        let options = [
            ("endpoint", self.at.endpoint.clone()),
            ("focus", Some("recovery".to_owned())),
            ("lacks", Some(self.lacks.join(","))),
            ("regressions", Some(path_text(folder))),
            ("steps", Some("0".to_owned())),
            ("shrink", Some(count.to_string())),
        ];
        self.command_line("explore", &options, true)
    }

    /// The command that runs a written test on the explored service.
    pub(in crate::cli) fn pytest_command(&self, test: &Path) -> String {
        lookback_reproduce::files::pytest_command(test, self.url(), self.at.s3_endpoint.as_deref())
    }

    /// A command with its own `options`, followed by those that say how to reach the service.
    fn command_line(
        &self,
        name: &str,
        options: &[(&str, Option<String>)],
        may_restart: bool,
    ) -> String {
        // A key from the environment is not printed.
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
        if may_restart {
            line += &flags_text(&[
                ("persistent", self.persistent),
                ("clean-stops", self.clean_stops),
            ]);
        }
        if let Some(baseline) = self.baseline.option() {
            line += &format!(" {baseline}");
        }
        line + &self.aws.rerun_options()
    }
}

/// ` --name value` for each option that has a value.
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
    let set = flags.iter().filter(|(_, is_set)| *is_set);
    set.map(|(name, _)| format!(" --{name}")).collect()
}

fn value_name(value: impl ValueEnum) -> Option<String> {
    Some(value.to_possible_value()?.get_name().to_owned())
}

fn path_text(path: &Path) -> String {
    path.display().to_string()
}

//! The options that name a *baseline*: the build of a service that a changed build (the *change*) is compared with, so
//! that CI fails only on regressions. They are the same for every command.

use clap::Args;
use lookback_command::CommandError;
use lookback_judge::baseline::CheckedRun;
use lookback_runner::run::CaseResult;

use crate::connection::At;
use crate::values::{start_command, url};

/// The build that a change is compared with.
#[derive(Clone, Debug, Default, Args)]
#[group(id = "baseline_build", multiple = false)]
pub struct BaselineArgs {
    /// Start the baseline, such as the main branch's build, with this command, and fail only on regressions
    /// (docs/ci.md)
    #[arg(long, value_name = "COMMAND", value_parser = start_command, display_order = 0)]
    pub baseline_cmd: Option<String>,
    /// The URL of a running baseline to compare --endpoint with
    #[arg(long, value_name = "URL", value_parser = url, display_order = 0)]
    pub baseline_endpoint: Option<String>,
}

/// What reports call the two builds.
#[derive(Clone, Debug, Default, Args)]
pub struct BuildNames {
    /// What reports call the baseline, such as "moto 5.2.6" or a commit [default: its program or its URL]
    #[arg(long, value_name = "TEXT", requires = "baseline_build", help_heading = "Names in reports")]
    pub baseline_name: Option<String>,
    /// What reports call the build that is compared with the baseline [default: its program or its URL]
    #[arg(long, value_name = "TEXT", requires = "baseline_build", help_heading = "Names in reports")]
    pub change_name: Option<String>,
}

impl BuildNames {
    /// The names of the baseline and of the change, which `start_cmd` starts or which listens `at` an endpoint.
    pub fn of(&self, baseline: &BaselineArgs, start_cmd: Option<&String>, at: &At) -> [String; 2] {
        let change = start_cmd.or(at.endpoint.as_ref());
        let change = change.map(|it| lookback_command::service_name(it));
        [self.baseline_name.clone().or(baseline.name()), self.change_name.clone().or(change)]
            .map(Option::unwrap_or_default)
    }
}

impl BaselineArgs {
    /// The program or the URL of the baseline, if there is one.
    pub fn name(&self) -> Option<String> {
        self.value().map(lookback_command::service_name)
    }

    fn value(&self) -> Option<&str> {
        let name = self.baseline_cmd.as_ref().or(self.baseline_endpoint.as_ref());
        name.map(String::as_str)
    }

    /// The option, as a printed command repeats it.
    pub fn option(&self) -> Option<String> {
        let option = match self.baseline_cmd {
            Some(_) => "--baseline-cmd",
            None => "--baseline-endpoint",
        };
        Some(format!("{option} {}", lookback_command::quote(self.value()?)))
    }

    /// Turns the options that name the change into those that name the baseline.
    ///
    /// # Errors
    /// The two builds would not be treated alike, so that a difference might be the fault of neither.
    pub fn in_place_of(&self, start_cmd: &Option<String>, at: &At) -> Result<(Option<String>, At), CommandError> {
        let problem = match (&self.baseline_cmd, start_cmd, &at.endpoint) {
            (Some(_), None, _) => {
                "--baseline-cmd needs --start-cmd, so that both builds are started alike and have a clock that moves"
            }
            (None, _, None) => {
                "--baseline-endpoint needs --endpoint; if Lookback starts the change, let it start the baseline too, by --baseline-cmd"
            }
            (None, _, url) if *url == self.baseline_endpoint => {
                "--baseline-endpoint and --endpoint name the same service; give each build a port of its own"
            }
            _ if at.clock_url.is_some() => {
                "--clock-url is that of one service; let each build offer its clock at its endpoint, or give --baseline-cmd and --start-cmd"
            }
            _ => {
                let (endpoint, mut at) = (self.baseline_endpoint.clone(), at.clone());
                at.forget_environment_keys();
                return Ok((self.baseline_cmd.clone(), At { endpoint, ..at }));
            }
        };
        Err(CommandError(problem.to_owned()))
    }
}

/// Says that an error is the baseline's, which no change can be blamed for.
pub fn of_baseline(error: CommandError) -> CommandError {
    let text = error.0.replacen("--start-cmd", "--baseline-cmd", 1);
    CommandError(format!("the baseline: {text}"))
}

/// The error for a baseline that could not create a table. `probe` is the result of the short test that has tried.
pub fn creates_no_table(probe: CaseResult) -> CommandError {
    CommandError(format!(
        "the baseline cannot create a table ({}), so nothing can be compared; give a build that works",
        CheckedRun::new(probe).why_ended()
    ))
}

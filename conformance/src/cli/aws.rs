//! `lookback check --aws`: asks for consent, runs, and cleans up.

use std::sync::Arc;
use std::time::Duration;

use lookback_command::print_diagnostic;

use super::args::{AwsArgs, CheckArgs};
use super::progress::Progress;
use super::{CommandError, INTERRUPTED};
use crate::aws::clean::CleanupReport;
use crate::aws::consent::ResourceEstimate;
use crate::aws::guard::{self, RunEnd};
use crate::case::{Case, Need};
use crate::explain::quote;
use crate::run::{CaseRun, Options};
use crate::signals::Signals;
use lookback_client::RateLimitedTarget;

/// How long a clean-up waits for what cannot be deleted yet.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(1_800);

/// How a run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Completion {
    interrupted: bool,
    has_leftovers: bool,
}

impl Completion {
    /// A run that left no resources behind.
    pub fn clean(interrupted: bool) -> Self {
        Self {
            interrupted,
            has_leftovers: false,
        }
    }

    /// Whether every case was run to its end.
    pub fn is_complete(self) -> bool {
        !self.interrupted
    }

    /// The exit status. Leftover resources make an otherwise successful run fail.
    pub fn status(self, report_status: u8) -> u8 {
        match self {
            Self {
                interrupted: true, ..
            } => INTERRUPTED,
            Self {
                has_leftovers: true,
                ..
            } => report_status.max(1),
            _ => report_status,
        }
    }
}

/// Rejects a run on real DynamoDB unless the user has agreed to pay for it.
///
/// # Errors
/// `--i-accept-costs` is missing.
pub fn agreed(args: &CheckArgs, cases: &[&Case]) -> Result<(), CommandError> {
    if !args.aws.aws || args.aws.i_accept_costs {
        return Ok(());
    }
    let runs = |case: &&&Case| {
        let lacks = [Need::MovableClock, Need::TwoAccounts];
        let can = !case.needs.iter().any(|need| lacks.contains(need));
        can && (args.resume.is_some() || case.waits_s() <= args.wait_s_max())
    };
    let estimate = ResourceEstimate::of(cases.iter().filter(runs).copied());
    Err(CommandError(estimate.consent_message(&args.at.region)))
}

/// The command that deletes whatever a run has left.
pub fn sweep_command(args: &AwsArgs, region: &str, endpoint: Option<&str>, prefix: &str) -> String {
    let mut content = format!(
        "lookback sweep --aws --region {} --i-accept-costs",
        quote(region)
    );
    for (name, value) in [
        ("endpoint", endpoint),
        ("profile-name", args.profile_name.as_deref()),
    ] {
        if let Some(value) = value {
            content.push_str(&format!(" --{name} {}", quote(value)));
        }
    }
    format!("{content} --prefix {prefix}- --older-than 0s")
}

/// Runs the cases and cleans up, also after a signal; a second one stops at once.
///
/// # Errors
/// The target became unreachable.
pub async fn run_all(
    target: &Arc<RateLimitedTarget>,
    cases: &[&Case],
    jobs: usize,
    options: &Options,
    sweep: &str,
    signals: &mut Signals,
) -> Result<(Vec<CaseRun>, Completion), CommandError> {
    eprintln!(
        "every name of this run starts with {}; if it is killed, clean up with: {sweep}",
        options.prefix
    );
    let mut progress = Progress::new(cases.len(), options);
    let done = |run: &CaseRun| progress.done(run);
    let (mut runs, ended) = guard::run(target, cases, jobs, options, signals, done).await;
    progress.finish();
    let interrupted = ended == RunEnd::Interrupted;
    if interrupted {
        eprintln!("interrupted: cleaning up; a second Ctrl-C stops at once");
    }
    let on_progress = |line: &str| tracing::info!("{line}");
    let report = guard::clean_up(target, options, CLEANUP_TIMEOUT, signals, on_progress).await;
    let abandoned = report.is_none();
    let has_leftovers = !print_cleanup_problems(report);
    if has_leftovers {
        eprintln!("to delete what is left: {sweep}");
    } else {
        // The final clean-up has deleted what individual cases could not.
        runs.iter_mut().for_each(|run| run.leftovers.clear());
    }
    match ended {
        RunEnd::Lost(why) => Err(CommandError(format!(
            "{why}; check whether the service can be reached"
        ))),
        _ => {
            let interrupted = interrupted || abandoned;
            Ok((
                runs,
                Completion {
                    interrupted,
                    has_leftovers,
                },
            ))
        }
    }
}

/// Prints the problems of a clean-up, and returns whether everything was deleted.
fn print_cleanup_problems(report: Option<Result<CleanupReport, String>>) -> bool {
    match report {
        None => {
            eprintln!("stopped before everything was cleaned up");
            false
        }
        Some(Err(why)) => {
            print_diagnostic(&format!("clean-up failed: {why}"));
            false
        }
        Some(Ok(report)) => {
            report
                .left
                .iter()
                .for_each(|line| print_diagnostic(&format!("left: {line}")));
            report.unseen.iter().for_each(|line| print_diagnostic(line));
            report
                .system_backups_note()
                .iter()
                .for_each(|line| print_diagnostic(line));
            report.left.is_empty()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sweep_of_one_run_names_it_and_where_it_was() {
        let args = AwsArgs {
            profile_name: Some("my profile".to_owned()),
            ..AwsArgs::default()
        };
        let command = sweep_command(
            &args,
            "eu-west-1",
            Some("http://127.0.0.1:1"),
            "lb-mlz5s0ao",
        );
        insta::assert_snapshot!(command);
    }

    #[test]
    fn a_signal_and_what_is_left_show_in_the_exit_status() {
        let left = |interrupted, has_leftovers| Completion {
            interrupted,
            has_leftovers,
        };
        assert_eq!(Completion::clean(false).status(0), 0);
        assert_eq!(left(false, true).status(0), 1);
        assert_eq!(left(false, true).status(3), 3);
        assert_eq!(left(true, false).status(0), 130);
    }
}

//! `lookback drill`: restores a table into a copy, compares it, and deletes the copy.

pub mod args;
mod values;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use lookback_account::shared_bucket::BucketLocation;
use lookback_client::Target;
use lookback_client::clock::shared::{self as shared_clock, ClockUse, cleaning_up};
use lookback_client::credentials::{CredentialCache, credentials};
use lookback_client::environment::Environment;
use lookback_command::{CommandError, INTERRUPTED, listen, print, print_diagnostic, quote, sanitised, write_report};
use lookback_setup::aws::args::AwsArgs;
use lookback_setup::connection::{At, users_region};
use lookback_setup::setup;

use crate::layout::row;
use crate::report::{Check, Status};
use crate::{Drill, Options, Plan, Progress, Report};
use args::DrillArgs;

/// The interval between progress lines during a step, when the output is not a terminal.
const LOG_PERIOD: Duration = Duration::from_secs(60);

/// Prints the drill's [`Plan`] (its steps and estimated cost), runs it, and returns the exit status of its verdict.
/// With `--dry-run`, it stops after the plan, and has proved nothing.
///
/// # Errors
/// The plan cannot be made or exceeds the budget, `--aws` lacks `--i-accept-costs`, or a report cannot be written.
pub async fn run(mut args: DrillArgs) -> Result<u8, CommandError> {
    let mut copy_args = None;
    let result = run_drill(&mut args, &mut copy_args).await;
    result.map_err(|error| match args.resume.as_deref().and_then(crate::unfinished) {
        Some((resources, name)) => CommandError(format!(
            "{error}. The drill of --resume has not deleted {resources}; to give it up, run: {}",
            sweep_commands(&args, copy_args.as_ref(), &name)
        )),
        None => error,
    })
}

/// Sets `copy_args` if the copy is in another region or account.
async fn run_drill(args: &mut DrillArgs, copy_args: &mut Option<DrillArgs>) -> Result<u8, CommandError> {
    for warning in args.warnings() {
        lookback_command::warn(&warning);
    }
    if !args.join.is_empty() {
        lookback_command::accept_options();
        let joined = crate::join(&args.options(), &args.join)?;
        print(&joined.text());
        write_reports(args, &joined)?;
        return Ok(joined.verdict().exit_status());
    }
    let environment = Environment::of(args.profile_name.as_deref()).await;
    args.connection.region = users_region(&args.connection.region, &environment)?;
    args.connection.resolve_defaults(args.aws, args.profile_name.as_deref()).await?;
    let [region, copy_region] = args.regions();
    args.connection.region = region;
    let args = &*args;
    *copy_args = args.of_copy(copy_region)?;
    let is_only_plan = args.dry_run || (args.aws && !args.i_accept_costs);
    let plan = match Box::pin(plan(args, copy_args.as_ref())).await {
        Ok(plan) => plan,
        Err(error) => {
            // `accept_options` deletes earlier report files, so that an old pass cannot hide this failure.
            if !is_only_plan {
                lookback_command::accept_options();
            }
            return Err(error);
        }
    };
    if plan.options.has_no_later_writes && !plan.is_system_backup && plan.ending.is_none() {
        lookback_command::warn("--no-later-writes has no effect without a SYSTEM backup");
    }
    let window = plan.recovery_window;
    if let Some(warning) = window.and_then(|it| it.short_period_warning(&plan.table)) {
        lookback_command::warn(&warning);
    }
    print(&format!("{}\n", plan.text()));
    if let Some(budget) = args.budget.filter(|budget| plan.cost() > *budget) {
        return Err(CommandError(format!(
            "the estimate of {} is above --budget {}; nothing was changed",
            plan.cost(),
            budget.0
        )));
    }
    if let Some(error) = plan.doubt_about_cost().filter(|_| args.budget.is_some()) {
        return Err(CommandError(format!(
            "--budget cannot be kept, because the capacity of the recovery point is not known ({error}); allow \
             backup:GetRecoveryPointRestoreMetadata, or leave out --budget. Nothing was changed"
        )));
    }
    if args.dry_run {
        print("This is only the plan: nothing was restored or checked.\n");
        return Ok(Status::Unproved.exit_status());
    }
    if args.aws && !args.i_accept_costs {
        return Err(CommandError(
            "this is only the plan, and nothing was changed or checked; add --i-accept-costs to run the drill"
                .to_owned(),
        ));
    }
    lookback_command::accept_options();
    let sweep = sweep_commands(args, copy_args.as_ref(), plan.name());
    let drill = Drill::new(plan);
    let bar = ProgressBar::new_spinner();
    let result = tokio::select! {
        result = execute(&drill, args, &sweep, &bar) => result,
        never = show_progress(&drill.progress, &bar) => match never {},
    };
    bar.finish_and_clear();
    let (mut report, is_interrupted) = result?;
    if args.send_validation && (is_interrupted || !drill.send_validation(&mut report).await) {
        print(&row("not sent", "no result was sent to AWS Backup, because it would be final and the drill has none"));
    }
    print(&report.conclusion_text());
    if !report.left.is_empty() {
        print_diagnostic(&format!("to delete what is left: {sweep}"));
    }
    if drill.can_resume(&report) && report.checks.iter().all(|it| it.name != "clean-up") {
        print_diagnostic("the copy and the exports are kept: run the same command again to go on with them");
    }
    write_reports(args, &report)?;
    if let Some(why) = shared_clock::why_stopped(args.connection.endpoint.as_deref()) {
        return Err(CommandError(why));
    }
    Ok(if is_interrupted { INTERRUPTED } else { report.verdict().exit_status() })
}

async fn plan(args: &DrillArgs, copy_args: Option<&DrillArgs>) -> Result<Plan, CommandError> {
    let (target, options) = connect(args).await?;
    let copy_target = match copy_args {
        Some(copy_args) => connect(copy_args).await?.0,
        None => target.clone(),
    };
    Plan::across_regions(target, copy_target, options).await
}

fn write_reports(args: &DrillArgs, report: &Report) -> Result<(), CommandError> {
    for (path, text) in [(&args.json, report.json()), (&args.junit, report.junit()?), (&args.html, report.html())] {
        if let Some(path) = path {
            write_report(path, &text)?;
        }
    }
    Ok(())
}

async fn connect(args: &DrillArgs) -> Result<(Arc<dyn Target>, Options), CommandError> {
    let (connection, mut options) = (&args.connection, args.options());
    options.s3.endpoint = connection.s3_endpoint.clone().or(connection.endpoint.clone());
    options.s3.region.clone_from(&connection.region);
    if !args.aws {
        options.s3.credentials =
            Some((connection.access_key.clone(), connection.secret_key.clone(), connection.session_token.clone()));
        let url = connection.endpoint.as_deref().unwrap_or_default();
        let endpoint = connection.connect(url, "endpoint", ClockUse::Wait).await?;
        return Ok((Arc::new(endpoint), options));
    }
    let aws = AwsArgs { profile_name: args.profile_name.clone(), ..AwsArgs::default() };
    let (target, _) = setup::connect_to_aws(&aws, connection, []).await?;
    let provider = credentials(&connection.region, aws.profile_name.as_deref())
        .await
        .map_err(|error| CommandError(error.to_string()))?;
    options.s3_credentials = Some(Arc::new(CredentialCache::new(provider)));
    Ok((target, options))
}

/// Runs the drill and, unless its resources are to be kept, cleans up, even after a signal. Returns the report and
/// whether a signal arrived. `sweep` is the command that is printed for a manual clean-up.
async fn execute(
    drill: &Drill,
    args: &DrillArgs,
    sweep: &str,
    bar: &ProgressBar,
) -> Result<(Report, bool), CommandError> {
    let mut signals = listen()?;
    bar.suspend(|| print_diagnostic(&format!("if this drill is killed, clean up with: {sweep}")));
    let mut is_interrupted = false;
    let interrupt = async {
        tokio::select! {
            () = signals.next() => is_interrupted = true,
            _ = shared_clock::until_stopped(args.connection.endpoint.as_deref()) => return,
        }
        if !args.keep && args.resume.is_none() {
            bar.suspend(|| print_diagnostic("interrupted: a restore or an export has to end before it can be deleted; a second Ctrl-C stops at once"));
        }
    };
    let mut report = drill.run(interrupt).await;
    bar.suspend(|| print(&report.findings_text()));
    if !args.keep && !drill.can_resume(&report) {
        // Write the reports first, so that a kill during the clean-up does not lose the findings. A write error is
        // ignored here, because it recurs when the final reports are written.
        let mut unfinished = report.clone();
        let clean_up = Check::new("clean-up", Status::Error, "it has not ended");
        unfinished.checks.push(clean_up);
        drop(write_reports(args, &unfinished));
        let second_signal = async {
            if !is_interrupted {
                signals.next().await;
                is_interrupted = true;
                bar.suspend(|| print_diagnostic("interrupted: cleaning up; a second Ctrl-C stops at once"));
            }
            signals.next().await;
        };
        tokio::select! {
            () = cleaning_up(args.connection.endpoint.as_deref(), drill.clean_up(&mut report)) => {}
            () = second_signal => {
                report.add_check("clean-up", Status::Error, "interrupted");
            }
        }
    }
    Ok((report, is_interrupted))
}

/// Shows a spinner on a terminal, and otherwise a line for each step and each minute.
async fn show_progress(progress: &Progress, bar: &ProgressBar) -> Infallible {
    let (mut logged_step, mut logged_at) = (String::new(), Instant::now());
    loop {
        tokio::time::sleep(Duration::from_millis(100)).await;
        let (step, _) = progress.get();
        let count = progress.items_text().map(|it| format!(", {it}"));
        let count = count.unwrap_or_default();
        let line = format!("[{}] {step}{count}", indicatif::FormattedDuration(bar.elapsed()));
        if !bar.is_hidden() {
            bar.set_message(sanitised(&line));
            bar.tick();
        } else if step != logged_step || logged_at.elapsed() >= LOG_PERIOD {
            print_diagnostic(&line);
            (logged_step, logged_at) = (step, Instant::now());
        }
    }
}

/// The `lookback sweep` commands that delete what this drill has left. If it restored its copy into another region or
/// account, the copy and the exported files need a command each.
fn sweep_commands(args: &DrillArgs, copy_args: Option<&DrillArgs>, name: &str) -> String {
    let of_copy = copy_args.filter(|_| args.restores());
    let of_source = (of_copy.is_none() || args.options().bucket.is_some()).then_some(args);
    let commands = of_copy.into_iter().chain(of_source).map(|it| sweep_command(it, name));
    Vec::from_iter(commands).join("; ")
}

/// The command that deletes what this drill has left in one place. It never contains a secret key.
fn sweep_command(args: &DrillArgs, name_prefix: &str) -> String {
    let At { endpoint, s3_endpoint, region, .. } = &args.connection;
    // A bucket that `sweep` would reject must not keep the command from deleting the copy.
    let bucket = args
        .options()
        .bucket
        .map(|it| format!("s3://{}/{}", it.name, it.prefix))
        .filter(|it| it.parse::<BucketLocation>().is_ok());
    let options = [
        ("endpoint", endpoint.as_ref()),
        ("s3-endpoint", endpoint.as_ref().and(s3_endpoint.as_ref())),
        ("region", Some(region).filter(|it| !it.is_empty())),
        ("bucket", bucket.as_ref()),
        ("profile-name", args.profile_name.as_ref()),
        ("access-key", args.connection.access_key_for_rerun()),
    ];
    let options: String =
        options.iter().filter_map(|(name, value)| Some(format!(" --{name} {}", quote((*value)?)))).collect();
    format!(
        "lookback sweep{}{options} --prefix {name_prefix} --older-than 0s",
        if args.aws { " --aws --i-accept-costs" } else { "" }
    )
}

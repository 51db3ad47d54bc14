//! `lookback sweep`: deletes what killed runs have left behind.

pub(super) mod args;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use lookback_account::clean::{CleanupReport, clean, dry_run};
use lookback_account::names::{ResourceFilter, now_ms};
use lookback_account::shared_bucket::SharedBucket;
use lookback_client::clock::shared::ClockUse;
use lookback_client::{RateLimitedTarget, Target};
use lookback_command::{CommandError, EXIT_ERROR, print};
use lookback_drill::sweep::Sweep;
use lookback_setup::aws::args::AwsArgs;
use lookback_setup::setup;

use args::SweepArgs;

/// Runs the command and returns the exit status: 2 if the search was incomplete or something could not be deleted,
/// otherwise 0.
///
/// # Errors
/// The service could not be searched, or `--i-accept-costs` is missing.
pub async fn run(args: &SweepArgs) -> Result<u8, CommandError> {
    if args.aws.aws && !args.aws.i_accept_costs && !args.dry_run {
        return Err(CommandError(format!(
            "sweep --aws deletes tables, backups and buckets in {}; add --i-accept-costs to go on, or --dry-run to look first",
            args.at.region
        )));
    }
    // `check --resume` spreads a run over several invocations. The leftovers of such a run are deleted only if its
    // state file is given, and even then not those that its suspended test cases still need.
    let (mut resumable_runs, mut suspended_prefixes) = (BTreeSet::new(), BTreeSet::new());
    let mut locks = Vec::new();
    for path in &args.resume {
        let (lock, state) = lookback_runner::invocation::read(path).map_err(|error| {
            CommandError(format!("{error}. For the file of a drill, give its field `name` as --prefix instead"))
        })?;
        suspended_prefixes.extend(state.suspended_prefixes());
        resumable_runs.extend(state.runs);
        locks.push(lock);
    }
    let target = connect(args).await?;
    let cleanup_target: Arc<dyn Target> = match &args.aws.bucket {
        Some(location) => Arc::new(SharedBucket::new(target.clone(), location.clone())),
        None => target.clone(),
    };
    let filter = ResourceFilter {
        prefix: args.prefix.clone(),
        older_than: args.older_than,
        now_ms: now_ms(),
        ended: resumable_runs,
        held: suspended_prefixes,
    };
    let wait_max = Duration::try_from_secs_f64(args.max_wait.0).unwrap_or(Duration::MAX);
    let on_progress = |line: &str| print(&format!("{line}\n"));
    let (mut text, mut report) = if args.dry_run {
        let (resources, report) = dry_run(cleanup_target.as_ref(), &filter).await.map_err(CommandError)?;
        let lines = resources.iter().map(|resource| format!("would delete {resource}\n"));
        (lines.collect(), report)
    } else {
        let report = clean(cleanup_target.as_ref(), &filter, wait_max, on_progress).await;
        (String::new(), report.map_err(CommandError)?)
    };
    // The leftovers of `lookback drill`, which test-restores a user's table, are deleted separately.
    let drill_sweep = Sweep {
        filter,
        is_dry_run: args.dry_run,
        wait_max,
        bucket: args.aws.bucket.as_ref().and_then(|it| it.to_string().parse().ok()),
        ..Sweep::default()
    };
    drill_sweep.run(target, &mut report, &on_progress).await?;
    text.push_str(&summary(args, &report));
    print(&text);
    let is_clean = report.left.is_empty() && !report.has_failed_listing;
    Ok(if is_clean { 0 } else { EXIT_ERROR })
}

fn summary(args: &SweepArgs, report: &CleanupReport) -> String {
    let mut lines = Vec::from_iter(report.left.iter().map(|it| format!("left: {it}")));
    lines.extend_from_slice(&report.unseen);
    lines.extend(report.system_backups_note());
    let resources = |count| match count {
        1 => "1 table, backup or bucket".to_owned(),
        count => format!("{count} tables, backups and buckets"),
    };
    // `young` and `held` count the resources that were kept, for the reasons in these messages.
    for (run, count) in &report.young {
        let reason = match args.older_than {
            Some(age) => format!("started less than {} s ago (--older-than)", age.as_secs()),
            None => format!("may still be going; if it has ended, add --prefix {run}-"),
        };
        lines.push(format!("kept: {} of the run {run}, which {reason}", resources(*count)));
    }
    if report.held > 0 {
        lines.push(format!(
            "kept: {} of cases that wait, and of runs with check --resume (name such a run by \
             --resume FILE, or by --prefix to give it up)",
            resources(report.held)
        ));
    }
    if args.dry_run {
        lines.push("the search has ended; this was a dry run, and nothing was deleted".to_owned());
    } else {
        let (deleted, left) = (report.deleted.len(), report.left.len());
        lines.push(format!("{deleted} deleted, {left} left"));
    }
    lines.join("\n") + "\n"
}

async fn connect(args: &SweepArgs) -> Result<Arc<RateLimitedTarget>, CommandError> {
    let url = args.at.endpoint.as_deref();
    if args.aws.aws {
        let whole_account = AwsArgs { bucket: None, ..args.aws.clone() };
        return Ok(setup::connect_to_aws(&whole_account, &args.at, []).await?.0);
    }
    let url = url.unwrap_or_default();
    let endpoint = args.at.connect(url, "endpoint", ClockUse::Wait).await?;
    let target: Arc<dyn Target> = Arc::new(endpoint);
    Ok(Arc::new(RateLimitedTarget::new(target)))
}

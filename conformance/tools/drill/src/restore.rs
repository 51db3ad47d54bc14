//! The restore stage of a drill: restores the source table into a temporary table (the *copy*), and measures how long
//! that takes. For a *given* copy (`--copy`, `--restore-job`), which exists already, it only waits until the table can
//! be read.

pub mod exports;
pub mod heartbeat;
mod job;
mod preflight;
mod work;

use lookback_client::Answer;
use lookback_command::CommandError;
use serde_json::Value;

use crate::checkpoint::Timing;
use crate::description::{is_building, is_readable, vectors};
use crate::jobs;
use crate::json::{JsonPointerExt, seconds, with_member};
use crate::plan::{ComparedWith, Plan};
use crate::record::Report;
use crate::service::{Sightings, is_over_quota, require_success, unless_over_quota};
pub use work::{Progress, Work};

/// A copy that can be read.
pub struct Restored {
    /// Its description.
    pub copy: Value,
    /// The ARN of the full export, if that was requested while the restore was running.
    pub export_arn: Option<Result<String, CommandError>>,
}

/// Restores the copy, or waits for the given one, and adds the times to `report`.
pub async fn run(work: &Work, report: &mut Report) -> Result<Restored, CommandError> {
    let plan = &work.plan;
    if !plan.options.skips_preflight {
        work.progress.set("checking disk space and permissions");
        preflight::check(work).await?;
    }
    if plan.options.copy.is_some() {
        work.progress.set("waiting for the copy");
        let limitation = match plan.job {
            Some(_) => "That nothing has written to the copy since its restore.",
            None => "How long the restore took, and that nothing has written to the copy since.",
        };
        report.not_proved.push(limitation.to_owned());
        if !plan.is_origin_observed() {
            let limitation = "That the copy was restored from this source: its origin was not observed, and a table that was filled otherwise looks alike.";
            report.not_proved.push(limitation.to_owned());
        }
        let copy = wait_for_given_copy(work).await?;
        if let Some(job) = plan.job {
            // A job completes when its table is ACTIVE (rule 34 in `corpus/aws-backup.md`). Nothing records when an
            // index became ready, so all that is known is whether it is ready now.
            let job_s = seconds(job.completed_us - job.created_us);
            let ready_s = match copy.list("/GlobalSecondaryIndexes").is_empty() && vectors(&copy).is_empty() {
                true => job_s,
                false => job_s.max(plan.copy_service.now().await? - seconds(job.created_us)),
            };
            let times = &mut report.times;
            (times.active_s, times.unready_s) = (Some(job_s), Some(job_s));
            times.indexes_ready_s = (!is_building(&copy)).then_some(ready_s);
        }
        return Ok(Restored { copy, export_arn: None });
    }
    work.progress.set("restoring");
    let restore = restore(work, report);
    if plan.starts_job() || !plan.copy_service.is_beside(&plan.service) {
        // `lookback sweep` may find the drill's S3 folder but no copy in that region and account. The heartbeat file
        // shows it that the drill is running.
        return tokio::select! {
            biased;
            never = heartbeat::send_periodically(work, None) => match never {},
            restored = restore => restored,
        };
    }
    restore.await
}

async fn restore(work: &Work, report: &mut Report) -> Result<Restored, CommandError> {
    let plan = &work.plan;
    let is_started = match &plan.point {
        Some(_) => plan.checkpoint.get().job.is_some(),
        None => plan.checkpoint.is_resumed,
    };
    if !is_started {
        match &plan.point {
            Some(point) => job::start(plan, point).await?,
            None => start(plan).await?,
        }
        let accepted_s = plan.copy_service.now().await?;
        plan.checkpoint.save(|state| state.timing.accepted_s = Some(accepted_s))?;
    }
    // The export runs concurrently with the restore, unless the instant cannot be exported yet: waiting for that would
    // distort the measured restore time.
    let window = plan.recovery_window;
    let export_arn = match &plan.compared_with {
        ComparedWith::NewExport(bucket) if window.is_some_and(|it| it.latest_us >= plan.instant_us) => {
            Some(exports::start_full(work, bucket).await)
        }
        _ => None,
    };
    let copy = wait_for_own_copy(work, report).await?;
    Ok(Restored { copy, export_arn })
}

/// A drill that starts again under its name has to wait until its earlier copy is gone.
async fn is_earlier_copy_deleting(plan: &Plan) -> Result<bool, CommandError> {
    let is_deleting = |copy: Value| copy.text("/TableStatus") == "DELETING";
    Ok(plan.options.resume.is_some() && plan.copy_service.table(plan.name()).await?.is_some_and(is_deleting))
}

/// Requests the restore from DynamoDB. While a quota of the account or another restore of the backup is in its way, the
/// request is repeated.
async fn start(plan: &Plan) -> Result<(), CommandError> {
    let service = &plan.copy_service;
    let mut request = with_member(plan.checkpoint.get().overrides, "TargetTableName", plan.name());
    if let Some(key) = plan.copy_key() {
        request = with_member(request, "SSESpecificationOverride", key.specification());
    }
    let operation = match plan.backup_arn() {
        Some(arn) => {
            request = with_member(request, "BackupArn", arn);
            "RestoreTableFromBackup"
        }
        None => {
            let (member, source) = match service.is_beside(&plan.service) {
                true => ("SourceTableName", plan.table.as_str()),
                false => ("SourceTableArn", plan.source_description.text("/TableArn")),
            };
            request = with_member(request, member, source);
            request = with_member(request, "RestoreDateTime", seconds(plan.instant_us));
            "RestoreTableToPointInTime"
        }
    };
    let awaited = match plan.backup_arn() {
        Some(_) => "the account's quota and other restores of the backup to allow the restore",
        None => "the account's quota to allow the restore",
    };
    service
        .poll(awaited, async || {
            if is_earlier_copy_deleting(plan).await? {
                return Ok(None);
            }
            let source = match plan.backup_arn() {
                Some(_) => None,
                None => plan.service.table(&plan.table).await?,
            };
            let requested_s = service.now().await?;
            plan.checkpoint.save(|state| {
                state.source = source;
                state.timing = Timing { requested_s, ..Timing::default() }
            })?;
            let answer = service.send(operation, &request).await;
            // The copy's name is unique. If the table exists despite an error, an earlier attempt has created it.
            if answer.as_ref().is_ok_and(|it| !it.is_ok() && !is_over_quota(it))
                && service.table_or_soon(plan.name()).await?.is_some()
            {
                service.note_possible_copy();
                return Ok(Some(()));
            }
            Ok(restore_response(plan, operation, answer)?.map(drop))
        })
        .await
}

/// The body of a successful restore request, or `None` while a quota or another restore blocks it. If no attempt so far
/// can have created the copy, the saved request time is cleared, so that the clean-up has nothing to wait for.
fn restore_response(
    plan: &Plan,
    operation: &str,
    answer: Result<Answer, CommandError>,
) -> Result<Option<Value>, CommandError> {
    let service = &plan.copy_service;
    if !service.may_have_copy() {
        plan.checkpoint.save(|state| state.timing = Timing::default())?;
    }
    unless_over_quota(answer?)
        .filter(|answer| !is_backup_in_use(answer))
        .map(|answer| require_success(operation, answer))
        .transpose()
}

/// A backup allows only one restore at a time (RESTORE-015), so the shards of a drill have to take turns.
fn is_backup_in_use(answer: &Answer) -> bool {
    answer.error() == Some("BackupInUseException")
}

/// Waits until a copy that something else has restored can be read, and returns its description.
async fn wait_for_given_copy(work: &Work) -> Result<Value, CommandError> {
    let (service, name) = (&work.plan.copy_service, work.plan.copy_name());
    let mut sightings = Sightings::new(true);
    let look = async || Ok(sightings.look(service, name).await?.filter(is_readable));
    service.poll("the copy and its indexes", look).await
}

/// Waits until the copy and its indexes are ready, adds the timings to `report`, and returns the copy's description.
async fn wait_for_own_copy(work: &Work, report: &mut Report) -> Result<Value, CommandError> {
    let (plan, service) = (&work.plan, &work.plan.copy_service);
    let job = plan.checkpoint.get().job;
    let limit_s = plan.options.restore_time_max.map(|it| it.as_secs_f64());
    let mut timing = plan.checkpoint.get().timing;
    // If the drill was killed before the response arrived, the restore had at least begun when this invocation was
    // planned.
    let accepted_s = *timing.accepted_s.get_or_insert(plan.planned_at_s);
    let deadline_s = limit_s.map(|it| accepted_s + it);
    let mut sightings = Sightings::new(timing.active_s.is_some());
    let copy = service
        .poll_around(deadline_s, "the restore", async || {
            let asked_s = service.now().await?;
            // A job may fail, and its table may be missing or ACTIVE before its end.
            if let Some(id) = &job
                && !jobs::has_completed(&jobs::describe_own(service, id).await?)?
            {
                timing.unready_s = asked_s;
                plan.checkpoint.save(|state| state.timing = timing)?;
                return Ok(None);
            }
            let Some(copy) = sightings.look(service, plan.name()).await? else {
                return Ok(None);
            };
            let now_s = service.now().await?;
            if copy.text("/TableStatus") == "ACTIVE" && timing.active_s.is_none() {
                timing.active_s = Some(now_s);
                work.progress.set("waiting for the indexes");
            }
            if timing.ready_s.is_none() {
                match is_readable(&copy) && !is_building(&copy) {
                    true => timing.ready_s = Some(now_s),
                    false => timing.unready_s = asked_s,
                }
                plan.checkpoint.save(|state| state.timing = timing)?;
            }
            // Once the limit is exceeded, waiting for a vector index could not change the verdict.
            let is_late = limit_s.is_some_and(|limit_s| asked_s - accepted_s > limit_s);
            Ok((is_readable(&copy) && (timing.ready_s.is_some() || is_late)).then_some(copy))
        })
        .await;
    let elapsed = |at_s: f64| (at_s - timing.requested_s).max(0.0);
    report.times.active_s = timing.active_s.map(elapsed);
    report.times.indexes_ready_s = timing.ready_s.map(elapsed);
    report.times.unready_s = Some((timing.unready_s - accepted_s).max(0.0));
    copy
}

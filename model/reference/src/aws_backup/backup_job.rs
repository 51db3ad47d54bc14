//! Backup jobs (rules 10 to 18).

use lookback_protocol::time::{DAY_US, MINUTE_US, SECOND_US};
use serde_json::{Value, json};

use super::content::Content;
use super::error::Error;
use super::event::Step;
use super::input::Input;
use super::job::{Ending, Run};
use super::lifecycle::Lifecycle;
use super::page::Page;
use super::point::{self, Origin, point_arn};
use super::vault::{self, vault_arn};
use super::{joined, time};
use crate::arn::{Arn, table_arn};
use crate::service::{Call, Service};

const START_WINDOW_MINUTES_DEFAULT: i64 = 8 * 60;
const START_WINDOW_MINUTES_MIN: i64 = 60;
/// A hundred years.
const WINDOW_MINUTES_MAX: i64 = 52_560_000;
/// How long before its start a job is PENDING instead of CREATED.
const PENDING_US: i64 = 5 * SECOND_US;
/// How far back ListBackupJobs reaches (rule 16).
const LISTED_US: i64 = 30 * DAY_US;

#[derive(Debug)]
pub(super) struct BackupJob {
    pub run: Run,
    vault: String,
    point_arn: String,
    start_by_us: i64,
    lifecycle: Lifecycle,
}

/// Checks that a `ResourceArn` has the form of a table of the caller. The table is not looked for (rules 13 and 14).
fn check_resource(arn: &str, call: &Call<'_>) -> Result<(), Error> {
    let is_own = |it: Arn<'_>| table_arn(call.caller, it.table) == arn;
    match *Vec::from_iter(arn.splitn(6, ':')) {
        _ if Arn::parse(arn).is_some_and(is_own) => Ok(()),
        ["arn", _, service, _, _, _] if service != "dynamodb" => Err(Error::invalid_value(
            "Lookback backs up only DynamoDB tables: skip or stub this call in tests",
        )),
        _ => Err(Error::access_denied()),
    }
}

pub(super) fn start(service: &mut Service, call: &Call<'_>, input: &Input) -> Result<Value, Error> {
    let role = input.optional_text("IamRoleArn")?;
    let (role, resource) = (
        role.ok_or_else(Error::access_denied)?,
        input.text("ResourceArn")?,
    );
    let vault = vault::existing(service, call, input, "BackupVaultName")?;
    check_resource(resource, call)?;
    if input
        .optional_text("LogicallyAirGappedBackupVaultArn")?
        .is_some()
    {
        return Err(Error::invalid_value("Lookback has no air-gapped vaults"));
    }
    let lifecycle = Lifecycle::of(input)?.unwrap_or_default();
    let window = input.integer(
        "StartWindowMinutes",
        START_WINDOW_MINUTES_MIN,
        WINDOW_MINUTES_MAX,
    )?;
    let window_us = window.unwrap_or(START_WINDOW_MINUTES_DEFAULT) * MINUTE_US;
    let completion = input.integer("CompleteWindowMinutes", 1, WINDOW_MINUTES_MAX)?;
    let complete_by_us = completion.map_or(i64::MAX, |it| call.now_us + it * MINUTE_US);

    let serial = service.next_serial();
    let drawn_us = call.now_us + service.choices.backup_job_wait_us(serial, window_us);
    // One job runs for a table at a time (rule 12).
    let earlier = service.aws_backup.of(call.caller).backup_jobs.values();
    let earlier = earlier.map(|it| &it.run);
    let start_us = earlier
        .filter(|it| it.table_arn == resource && it.start_us < it.end_us)
        .fold(drawn_us, |start_us, it| start_us.max(it.end_us));
    let times_us = (start_us, start_us + service.choices.job_run_us(serial));
    let mut run = Run::new(service, call, serial, (role, resource), times_us);
    let start_by_us = call.now_us + window_us;
    if start_us > start_by_us {
        run.fail(start_by_us.min(complete_by_us), Ending::Expired);
    } else if run.end_us > complete_by_us {
        run.fail(complete_by_us, Ending::Expired);
    }
    if run.ending == Ending::Completed {
        run.schedule(service, call, Step::BeginBackup, start_us);
        if service.choices.job_reads_at_request(serial)
            && let Ok(content) = Content::capture(service, call, run.table_name(), serial)
        {
            run.hold(content);
        }
    }
    run.schedule(service, call, Step::EndBackup, run.end_us);
    let job = BackupJob {
        run,
        vault: vault.to_owned(),
        point_arn: point_arn(service, call.caller, serial),
        start_by_us,
        lifecycle,
    };
    let output = json!({
        "BackupJobId": job.run.id,
        "RecoveryPointArn": job.point_arn,
        "CreationDate": time(call.now_us),
        "IsParent": false,
    });
    let jobs = &mut service.aws_backup.of(call.caller).backup_jobs;
    jobs.insert(job.run.id.clone(), job);
    Ok(output)
}

/// Runs a step on a job, which is out of its map meanwhile.
fn with_job(
    service: &mut Service,
    call: &Call<'_>,
    id: &str,
    step: impl FnOnce(&mut Service, &mut BackupJob),
) {
    if let Some(mut job) = service.aws_backup.of(call.caller).backup_jobs.remove(id) {
        step(service, &mut job);
        let jobs = &mut service.aws_backup.of(call.caller).backup_jobs;
        jobs.insert(id.to_owned(), job);
    }
}

/// Reads the table, and keeps it from being deleted until the job ends (rule 16).
pub(super) fn begin(service: &mut Service, call: &Call<'_>, id: &str) {
    with_job(service, call, id, |service, BackupJob { run, .. }| {
        let content = match Content::capture(service, call, run.table_name(), run.serial) {
            Ok(content) => content,
            Err(ending) => {
                run.fail(call.now_us, ending);
                return run.finish(service, "backup");
            }
        };
        // What was read at the request counts only if the table is still the same one.
        if run
            .content
            .as_ref()
            .is_some_and(|it| it.store == content.store)
        {
            Content::release(Some(content), &mut service.storage);
        } else {
            Content::release(run.content.take(), &mut service.storage);
            run.hold(content);
        }
        let tables = &mut service.tenant(call.caller).tables;
        if let Some(table) = tables.get_mut(run.table_name()) {
            table.backed_up_until_us = run.end_us;
        }
    });
}

pub(super) fn end(service: &mut Service, call: &Call<'_>, id: &str) {
    with_job(service, call, id, |service, job| {
        let (run, place) = (&mut job.run, (call.caller, job.vault.as_str()));
        let origin = Origin {
            table_arn: run.table_arn.clone(),
            created_us: run.created_us,
            initiated_us: run.start_us,
            source_vault_arn: None,
        };
        if run.ending == Ending::Completed
            && !point::store(service, place, run, origin, job.lifecycle)
        {
            run.fail(call.now_us, Ending::invalid("The backup vault was deleted"));
        }
        run.finish(service, "backup");
    });
}

impl BackupJob {
    fn describe(&self, call: &Call<'_>) -> Value {
        let (run, now_us) = (&self.run, call.now_us);
        let waiting = if now_us < run.start_us - PENDING_US {
            "CREATED"
        } else {
            "PENDING"
        };
        let has_started = run.start_us <= now_us.min(run.end_us);
        let more = json!({
            "BackupJobId": run.id,
            "State": run.state(now_us, waiting),
            "MessageCategory": run.message_category(now_us),
            "PercentDone": format!("{:.1}", run.percent_done(now_us)),
            "BackupVaultName": self.vault,
            "BackupVaultArn": vault_arn(call.caller, &self.vault),
            "RecoveryPointArn": self.point_arn,
            "RecoveryPointLifecycle": self.lifecycle.describe(),
            "ResourceArn": run.table_arn,
            "ResourceName": run.table_name(),
            "StartBy": time(self.start_by_us),
            "InitiationDate": has_started.then(|| time(run.start_us)),
            "ExpectedCompletionDate": null,
        });
        joined(run.members(call), more)
    }
}

pub(super) fn describe(
    service: &mut Service,
    call: &Call<'_>,
    input: &Input,
) -> Result<Value, Error> {
    let jobs = &service.aws_backup.of(call.caller).backup_jobs;
    let job = jobs.get(input.text("BackupJobId")?);
    Ok(job
        .ok_or_else(|| Error::not_found("Backup job"))?
        .describe(call))
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Result<Value, Error> {
    let page = Page::new(service, input, "BackupJobs")?;
    let jobs = service.aws_backup.of(call.caller).backup_jobs.values();
    let recent = jobs.filter(|it| call.now_us - it.run.created_us <= LISTED_US);
    let entries = recent.map(|it| (it.run.created_us, it.run.serial, it));
    Ok(page.of(entries, |it| it.describe(call)))
}

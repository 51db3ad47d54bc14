//! Backup jobs (rules 10 to 18 and 52).

use std::sync::Arc;

use lookback_protocol::time::{MINUTE_US, SECOND_US};
use serde_json::{Value, json};

use super::content::Content;
use super::copy_job::{self, CopyAction};
use super::error::Error;
use super::event::Step;
use super::input::Input;
use super::job::{Ending, LISTED_US, Run};
use super::lifecycle::Lifecycle;
use super::page::Page;
use super::point::{self, Origin, point_arn};
use super::registry::{Creation, Entry};
use super::tags::{self, Tags};
use super::vault::{self, vault_arn};
use super::{Holdings, Reply, SCHEDULED_BACKUP, joined, time};
use crate::arn::{Arn, table_arn};
use crate::service::{Call, Service};

const START_WINDOW_MINUTES_DEFAULT: i64 = 8 * 60;
const START_WINDOW_MINUTES_MIN: i64 = 60;
/// A hundred years.
pub(super) const WINDOW_MINUTES_MAX: i64 = 52_560_000;
/// How long before its start a job is PENDING instead of CREATED.
const PENDING_US: i64 = 5 * SECOND_US;

/// What a call or a rule of a plan asks of its backup jobs.
#[derive(Debug)]
pub(super) struct Terms {
    pub vault: String,
    pub lifecycle: Lifecycle,
    pub start_window_minutes: i64,
    pub completion_minutes: Option<i64>,
    pub tags: Tags,
    /// `BackupOptions`, none of which is for tables.
    pub options: Option<Value>,
    pub copies: Vec<CopyAction>,
    pub created_by: Option<Arc<Value>>,
}

impl Terms {
    /// The members that a call and a rule have in common.
    pub fn parse(input: &Input, vault: &str, completion_minutes: Option<i64>) -> Result<Self, Error> {
        let lifecycle = Lifecycle::of(input)?.unwrap_or_default();
        let window = input.integer("StartWindowMinutes", START_WINDOW_MINUTES_MIN, WINDOW_MINUTES_MAX)?;
        Ok(Self {
            vault: vault.to_owned(),
            lifecycle,
            start_window_minutes: window.unwrap_or(START_WINDOW_MINUTES_DEFAULT),
            completion_minutes,
            tags: tags::parse(input, "RecoveryPointTags")?,
            options: input.object("BackupOptions")?.map(|it| it.to_value()),
            copies: Vec::new(),
            created_by: None,
        })
    }

    pub fn start_window_us(&self) -> i64 {
        self.start_window_minutes * MINUTE_US
    }
}

#[derive(Debug)]
pub(super) struct BackupJob {
    pub run: Run,
    terms: Arc<Terms>,
    point_arn: String,
    /// Those of its table when it began, and those of its terms (rule 21).
    tags: Tags,
}

impl Entry for BackupJob {
    fn id(&self) -> &str {
        &self.run.id
    }

    fn creation(&self) -> Creation {
        (self.run.created_us, self.run.serial)
    }
}

/// Checks that a `ResourceArn` has the form of a table of the caller. The table is not looked for (rules 13 and 14).
fn check_resource(arn: &str, call: &Call<'_>) -> Result<(), Error> {
    let is_own = |it: Arn<'_>| table_arn(call.caller, it.table) == arn;
    match *Vec::from_iter(arn.splitn(6, ':')) {
        _ if Arn::parse(arn).is_some_and(is_own) => Ok(()),
        ["arn", _, service, _, _, _] if service != "dynamodb" => {
            Err(Error::invalid_value("Lookback backs up only DynamoDB tables: skip or stub this call in tests"))
        }
        _ => Err(Error::access_denied()),
    }
}

pub(super) fn start(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let role = input.optional_text("IamRoleArn")?;
    let (role, resource) = (role.ok_or_else(Error::access_denied)?, input.text("ResourceArn")?);
    let vault = vault::existing(service, call, input, "BackupVaultName")?;
    check_resource(resource, call)?;
    if input.optional_text("LogicallyAirGappedBackupVaultArn")?.is_some() {
        return Err(Error::invalid_value("Lookback has no air-gapped vaults"));
    }
    let completion_minutes = input.integer("CompleteWindowMinutes", 1, WINDOW_MINUTES_MAX)?;
    let terms = Terms::parse(input, vault, completion_minutes)?;
    service.aws_backup.remark_on_role(role, call.caller);
    let job = accept(service, call, (role, resource), Arc::new(terms));
    Ok(json!({
        "BackupJobId": job.run.id,
        "RecoveryPointArn": job.point_arn,
        "CreationDate": time(call.now_us),
        "IsParent": false,
    }))
}

/// Accepts a job of a role for a table's ARN, from a call or from a plan.
pub(super) fn accept<'s>(
    service: &'s mut Service,
    call: &Call<'_>,
    (role, resource): (&str, &str),
    terms: Arc<Terms>,
) -> &'s BackupJob {
    let window_us = terms.start_window_us();
    let complete_by_us = terms.completion_minutes.map_or(i64::MAX, |it| call.now_us + it * MINUTE_US);
    let serial = service.next_serial();
    let drawn_us = call.now_us + service.choices.backup_job_wait_us(serial, window_us);
    let holdings = service.aws_backup.of(call.caller);
    let lock = holdings.vaults.get(&terms.vault).and_then(|it| it.lock);
    // One job runs for a table at a time (rule 12).
    let earlier = holdings.unfinished_backups.get(resource).into_iter().flatten();
    let earlier = earlier.filter_map(|id| Some(&holdings.backup_jobs.get(id)?.run));
    let start_us = earlier.filter(|it| it.start_us < it.end_us).fold(drawn_us, |start_us, it| start_us.max(it.end_us));
    let times_us = (start_us, start_us + service.choices.job_run_us(serial));
    let mut run = Run::new(service, call, serial, (role, resource), times_us);
    run.created_by.clone_from(&terms.created_by);
    if run.created_by.is_some() {
        run.expose_to_faults(service, SCHEDULED_BACKUP, &terms.vault);
    }
    let start_by_us = call.now_us + window_us;
    if start_us > start_by_us {
        run.fail(start_by_us.min(complete_by_us), Ending::Expired);
    } else if let Some(ending) = lock.and_then(|it| it.rejection("Backup", terms.lifecycle, &terms.vault)) {
        run.fail(start_us, ending);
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
    let (id, point_arn) = (run.id.clone(), point_arn(service, call.caller, serial));
    let holdings = service.aws_backup.of(call.caller);
    let unfinished = holdings.unfinished_backups.entry(resource.to_owned());
    unfinished.or_default().push(id);
    holdings.note_job(&run);
    let job = BackupJob { run, terms, point_arn, tags: Tags::new() };
    holdings.backup_jobs.insert(job)
}

/// Runs a step on a job, which is out of its map meanwhile.
fn with_job(service: &mut Service, call: &Call<'_>, id: &str, step: impl FnOnce(&mut Service, &mut BackupJob)) {
    if let Some(mut job) = service.aws_backup.of(call.caller).backup_jobs.remove(id) {
        step(service, &mut job);
        let jobs = &mut service.aws_backup.of(call.caller).backup_jobs;
        jobs.insert(job);
    }
}

/// Reads the table, and keeps it from being deleted until the job ends (rule 16).
pub(super) fn begin(service: &mut Service, call: &Call<'_>, id: &str) {
    with_job(service, call, id, |service, BackupJob { run, terms, tags, .. }| {
        let content = match Content::capture(service, call, run.table_name(), run.serial) {
            Ok(content) => content,
            Err(ending) => {
                run.fail(call.now_us, ending);
                return run.finish(service, "backup");
            }
        };
        // What was read at the request counts only if the table is still the same one.
        if run.content.as_ref().is_some_and(|it| it.store == content.store) {
            Content::release(Some(content), &mut service.storage);
        } else {
            Content::release(run.content.take(), &mut service.storage);
            run.hold(content);
        }
        let tables = &mut service.tenant(call.caller).tables;
        if let Some(table) = tables.get_mut(run.table_name()) {
            table.backed_up_until_us = run.end_us;
            *tags = table.tags.visible(call.now_us).clone();
            tags.extend(terms.tags.clone());
        }
    });
}

/// Stores the point, and starts the copies of the job's rule.
pub(super) fn end(service: &mut Service, call: &Call<'_>, id: &str) {
    with_job(service, call, id, |service, job| {
        let (run, terms) = (&mut job.run, &job.terms);
        let origin = Origin {
            table_arn: run.table_arn.clone(),
            created_us: run.created_us,
            initiated_us: run.start_us,
            is_advanced: service.aws_backup.of(call.caller).settings.is_advanced(),
            source_vault_arn: None,
            created_by: run.created_by.clone(),
            tags: Arc::new(std::mem::take(&mut job.tags)),
        };
        if run.ending == Ending::Completed {
            match point::store(service, (call.caller, &terms.vault), run, origin, terms.lifecycle) {
                true => {
                    for action in &terms.copies {
                        copy_job::follow(service, call, run, &job.point_arn, action);
                    }
                }
                false => run.fail(call.now_us, Ending::invalid("The backup vault was deleted")),
            }
        }
        run.finish(service, "backup");
        service.aws_backup.of(call.caller).note_end_of_backup(run);
    });
}

impl Holdings {
    fn note_end_of_backup(&mut self, run: &Run) {
        if let Some(ids) = self.unfinished_backups.get_mut(&run.table_arn) {
            ids.retain(|it| *it != run.id);
            if ids.is_empty() {
                self.unfinished_backups.remove(&run.table_arn);
            }
        }
    }
}

impl BackupJob {
    fn describe(&self, call: &Call<'_>) -> Value {
        let (run, now_us) = (&self.run, call.now_us);
        let waiting = if now_us < run.start_us - PENDING_US { "CREATED" } else { "PENDING" };
        let has_started = run.start_us <= now_us.min(run.end_us);
        let more = json!({
            "BackupJobId": run.id,
            "State": run.state(now_us, waiting),
            "MessageCategory": run.message_category(now_us),
            "PercentDone": format!("{:.1}", run.percent_done(now_us)),
            "BackupVaultName": self.terms.vault,
            "BackupVaultArn": vault_arn(call.caller, &self.terms.vault),
            "RecoveryPointArn": self.point_arn,
            "RecoveryPointLifecycle": self.terms.lifecycle.describe(),
            "ResourceArn": run.table_arn,
            "ResourceName": run.table_name(),
            "StartBy": time(run.created_us + self.terms.start_window_us()),
            "InitiationDate": has_started.then(|| time(run.start_us)),
            "ExpectedCompletionDate": null,
            "BackupOptions": self.terms.options,
        });
        joined(run.members(call), more)
    }
}

pub(super) fn describe(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let jobs = &service.aws_backup.of(call.caller).backup_jobs;
    let job = jobs.get(input.text("BackupJobId")?);
    Ok(job.ok_or_else(|| Error::not_found("Backup job"))?.describe(call))
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let page = Page::new(service, input, "BackupJobs")?;
    let jobs = &service.aws_backup.of(call.caller).backup_jobs;
    let entries = jobs.newest_first(page.start());
    let recent = entries.take_while(|(_, it)| call.now_us - it.run.created_us <= LISTED_US);
    Ok(page.of(recent, |it| it.describe(call)))
}

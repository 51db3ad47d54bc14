//! Copy jobs, within an account and a region or across them (rules 43 to 46, 52, 57 and 58).

use serde_json::{Value, json};

use super::error::Error;
use super::event::Step;
use super::global_settings::CROSS_ACCOUNT;
use super::input::Input;
use super::job::{Ending, LISTED_US, Run};
use super::lifecycle::Lifecycle;
use super::page::Page;
use super::point::{self, Origin, point_arn};
use super::registry::{Creation, Entry};
use super::vault::{checked_name, vault_arn};
use super::{AwsBackup, Reply, SCHEDULED_COPY, joined, time};
use crate::access_policy::Access;
use crate::caller::Caller;
use crate::promises::rate_limits::Throttling;
use crate::service::{Call, Service};

/// The quota of an account in a region (rule 55).
const RUNNING_COPIES_MAX: usize = 5;

#[derive(Debug)]
pub(super) struct CopyJob {
    pub run: Run,
    source_arn: String,
    origin: Origin,
    destination: Destination,
    point_arn: String,
    lifecycle: Lifecycle,
    /// The backup job of a plan that it follows.
    backup_job_id: Option<String>,
}

impl Entry for CopyJob {
    fn id(&self) -> &str {
        &self.run.id
    }

    fn creation(&self) -> Creation {
        (self.run.created_us, self.run.serial)
    }
}

/// The owner and the name of a vault.
type Destination = (Caller, String);

/// Where a call or a rule of a plan wants a copy, and for how long.
#[derive(Debug)]
pub(super) struct CopyAction {
    destination: Destination,
    lifecycle: Option<Lifecycle>,
}

impl CopyAction {
    pub fn parse(input: &Input) -> Result<Self, Error> {
        let destination = input.optional_text("DestinationBackupVaultArn")?;
        Ok(Self {
            destination: parse_vault_arn(destination.ok_or_else(|| Error::null("Backup Vault ARN"))?)?,
            lifecycle: Lifecycle::of(input)?,
        })
    }
}

fn parse_vault_arn(arn: &str) -> Result<Destination, Error> {
    if let ["arn", _, "backup", region, account, "backup-vault", name] = *Vec::from_iter(arn.split(':'))
        && Caller::account_of(account) == account
        && !region.is_empty()
    {
        return Ok((Caller::new(account, region), checked_name(name)?.to_owned()));
    }
    Err(Error::invalid_value("Invalid backup vault ARN"))
}

pub(super) fn start(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let (role, action) = (input.text("IamRoleArn")?, CopyAction::parse(input)?);
    if !input.text("RecoveryPointArn")?.starts_with("arn:") {
        return Err(Error::invalid_value("Invalid recovery point ARN"));
    }
    let source = point::existing(service, call, input, "SourceBackupVaultName")?;
    let (source_arn, is_cold) = (source.arn.clone(), source.is_cold(call.now_us));
    let has_quota = service.throttling() == Throttling::Documented;
    let jobs = &service.aws_backup.of(call.caller).copy_jobs;
    if has_quota && jobs.values().filter(|it| !it.run.has_ended(call.now_us)).count() >= RUNNING_COPIES_MAX {
        let message = format!("Only {RUNNING_COPIES_MAX} copies of tables can run at a time");
        return Err(Error::limit_exceeded(message));
    }
    let job = CopyJob::new(service, call, role, &source_arn, &action);
    let mut job = job.ok_or_else(|| Error::not_found("recovery point"))?;
    if is_cold {
        let message = "A recovery point in cold storage cannot be copied";
        match service.choices.rejects_at_once(job.run.serial) {
            true => return Err(Error::invalid_request(message)),
            false => job.run.fail(job.run.start_us, Ending::invalid(message)),
        }
    }
    service.aws_backup.remark_on_role(role, call.caller);
    let output = json!({ "CopyJobId": job.run.id, "CreationDate": time(call.now_us), "IsParent": false });
    job.accept(service, call);
    Ok(output)
}

/// Starts a copy of the point that a plan's backup job has just stored.
pub(super) fn follow(service: &mut Service, call: &Call<'_>, backup: &Run, point_arn: &str, action: &CopyAction) {
    if let Some(mut job) = CopyJob::new(service, call, &backup.role, point_arn, action) {
        job.backup_job_id = Some(backup.id.clone());
        job.run.created_by.clone_from(&backup.created_by);
        let (owner, vault) = &action.destination;
        job.run.expose_to_faults(service, SCHEDULED_COPY, &vault_arn(owner, vault));
        job.accept(service, call);
    }
}

impl CopyJob {
    /// `None` if the caller has no such point.
    fn new(service: &mut Service, call: &Call<'_>, role: &str, source_arn: &str, action: &CopyAction) -> Option<Self> {
        let source = service.aws_backup.of(call.caller).points.get(source_arn)?;
        let lifecycle = source.lifecycle.of_copy(action.lifecycle);
        let origin = Origin { source_vault_arn: Some(vault_arn(call.caller, &source.vault)), ..source.origin.clone() };
        let serial = service.next_serial();
        let start_us = call.now_us + service.choices.job_wait_us(serial, false);
        let times_us = (start_us, start_us + service.choices.job_run_us(serial));
        Some(Self {
            run: Run::new(service, call, serial, (role, &origin.table_arn), times_us),
            source_arn: source_arn.to_owned(),
            origin,
            point_arn: point_arn(service, &action.destination.0, serial),
            destination: action.destination.clone(),
            lifecycle,
            backup_job_id: None,
        })
    }

    fn accept(mut self, service: &mut Service, call: &Call<'_>) {
        if let Some(content) = point::share_content(service, call, &self.source_arn) {
            self.run.hold(content);
        }
        self.run.schedule(service, call, Step::EndCopy, self.run.end_us);
        let holdings = service.aws_backup.of(call.caller);
        holdings.note_job(&self.run);
        holdings.copy_jobs.insert(self);
    }

    /// Why the copy is not permitted, for a remark (rules 46 and 65).
    fn denial(&self, state: &mut AwsBackup, caller: &Caller) -> Option<String> {
        let ((owner, name), account) = (&self.destination, &caller.account);
        let source_arn = self.origin.source_vault_arn.as_deref().unwrap_or_default();
        let out = Access {
            account,
            role: Some(&self.run.role),
            action: "backup:CopyFromBackupVault",
            resources: &[source_arn, &self.source_arn],
        };
        let source_name = source_arn.rsplit(':').next().unwrap_or_default();
        let source = state.of(caller).vaults.get(source_name);
        if source.and_then(|it| it.policy.as_ref()).is_some_and(|it| it.denies(&out)) {
            return Some(format!("the policy of the vault {source_arn} denies {}", out.action));
        }
        let arn = vault_arn(owner, name);
        let into = Access { action: "backup:CopyIntoBackupVault", resources: &[&arn], ..out };
        let is_own = owner.account == *account;
        if !is_own && [account, &owner.account].iter().any(|it| state.forbids_other_accounts(it)) {
            return Some(format!("a copy into {arn} needs the global setting {CROSS_ACCOUNT}"));
        }
        let is_taken = state.of(owner).vaults.get(name).is_some_and(|vault| {
            vault.policy.as_ref().map_or(is_own, |it| (is_own || it.allows(&into)) && !it.denies(&into))
        });
        (!is_taken).then(|| {
            format!("the vault {arn} does not exist, or its policy does not allow {} to {}", into.action, self.run.role)
        })
    }

    /// Why the copy is not stored. Nothing has checked that before the job's end (rules 46 and 52).
    fn rejection(&self, service: &mut Service, caller: &Caller) -> Option<Ending> {
        if !self.origin.is_advanced {
            return Some(Ending::invalid("A recovery point without advanced DynamoDB backup cannot be copied"));
        }
        let Some(denial) = self.denial(&mut service.aws_backup, caller) else {
            let (owner, name) = &self.destination;
            let lock = service.aws_backup.of(owner).vaults.get(name)?.lock?;
            return lock.rejection("Copy", self.lifecycle, name);
        };
        service.aws_backup.remark(denial);
        Some(Ending::denied("Access Denied trying to call AWS Backup service"))
    }

    fn describe(&self, call: &Call<'_>) -> Value {
        let (run, (owner, vault)) = (&self.run, &self.destination);
        let more = json!({
            "CopyJobId": run.id,
            "State": run.state(call.now_us, "CREATED"),
            "MessageCategory": run.message_category(call.now_us),
            "SourceBackupVaultArn": self.origin.source_vault_arn,
            "SourceRecoveryPointArn": self.source_arn,
            "DestinationBackupVaultArn": vault_arn(owner, vault),
            "DestinationRecoveryPointArn": run.has_completed(call.now_us).then_some(&self.point_arn),
            "DestinationRecoveryPointLifecycle": self.lifecycle.describe(),
            "ResourceArn": run.table_arn,
            "ResourceName": run.table_name(),
            "CreatedByBackupJobId": self.backup_job_id,
        });
        joined(run.members(call), more)
    }
}

/// Stores the copy, if the destination vault takes it.
pub(super) fn end(service: &mut Service, call: &Call<'_>, id: &str) {
    let Some(mut job) = service.aws_backup.of(call.caller).copy_jobs.remove(id) else {
        return;
    };
    if job.run.ending == Ending::Completed {
        if let Some(ending) = job.rejection(service, call.caller) {
            job.run.fail(call.now_us, ending);
        } else {
            let (owner, name) = &job.destination;
            point::store(service, (owner, name), &mut job.run, job.origin.clone(), job.lifecycle);
        }
    }
    job.run.finish(service, "copy");
    let jobs = &mut service.aws_backup.of(call.caller).copy_jobs;
    jobs.insert(job);
}

pub(super) fn describe(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let jobs = &service.aws_backup.of(call.caller).copy_jobs;
    let job = jobs.get(input.text("CopyJobId")?);
    let job = job.ok_or_else(|| Error::new("ResourceNotFoundException", "Copy job not found"))?;
    Ok(json!({ "CopyJob": job.describe(call) }))
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let page = Page::new(service, input, "CopyJobs")?;
    let jobs = &service.aws_backup.of(call.caller).copy_jobs;
    let entries = jobs.newest_first(page.start());
    let recent = entries.take_while(|(_, it)| call.now_us - it.run.created_us <= LISTED_US);
    Ok(page.of(recent, |it| it.describe(call)))
}

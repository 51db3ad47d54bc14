//! Copy jobs, within an account and a region or across them (rules 43 to 46, 57 and 58).

use serde_json::{Value, json};

use super::error::Error;
use super::event::Step;
use super::input::Input;
use super::job::{Ending, Run};
use super::lifecycle::Lifecycle;
use super::point::{self, Origin, point_arn};
use super::vault::{checked_name, vault_arn};
use super::{joined, time};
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
    /// The owner and the name of the destination vault.
    destination: (Caller, String),
    point_arn: String,
    lifecycle: Lifecycle,
}

fn parse_vault_arn(arn: &str) -> Result<(Caller, String), Error> {
    if let ["arn", _, "backup", region, account, "backup-vault", name] =
        *Vec::from_iter(arn.split(':'))
        && Caller::account_of(account) == account
        && !region.is_empty()
    {
        return Ok((Caller::new(account, region), checked_name(name)?.to_owned()));
    }
    Err(Error::invalid_value(
        "DestinationBackupVaultArn must have the form arn:aws:backup:REGION:ACCOUNT:backup-vault:NAME",
    ))
}

pub(super) fn start(service: &mut Service, call: &Call<'_>, input: &Input) -> Result<Value, Error> {
    let role = input.text("IamRoleArn")?;
    let destination = input.optional_text("DestinationBackupVaultArn")?;
    let destination = parse_vault_arn(destination.ok_or_else(|| Error::null("Backup Vault ARN"))?)?;
    if !input.text("RecoveryPointArn")?.starts_with("arn:") {
        return Err(Error::invalid_value("Invalid recovery point ARN"));
    }
    let source = point::existing(service, call, input, "SourceBackupVaultName")?;
    let lifecycle = source.lifecycle.of_copy(Lifecycle::of(input)?);
    let is_cold = source.is_cold(call.now_us);
    let origin = Origin {
        source_vault_arn: Some(vault_arn(call.caller, &source.vault)),
        ..source.origin.clone()
    };
    let source_arn = source.arn.clone();
    let jobs = service.aws_backup.of(call.caller).copy_jobs.values();
    let running = jobs.filter(|it| !it.run.has_ended(call.now_us)).count();
    if running >= RUNNING_COPIES_MAX && service.throttling() == Throttling::Documented {
        let message = format!("Only {RUNNING_COPIES_MAX} copies of tables can run at a time");
        return Err(Error::limit_exceeded(message));
    }
    let serial = service.next_serial();
    let start_us = call.now_us + service.choices.job_wait_us(serial, false);
    let times_us = (start_us, start_us + service.choices.job_run_us(serial));
    let mut run = Run::new(service, call, serial, (role, &origin.table_arn), times_us);
    if is_cold {
        let message = "A recovery point in cold storage cannot be copied";
        match service.choices.rejects_at_once(serial) {
            true => return Err(Error::invalid_request(message)),
            false => run.fail(start_us, Ending::invalid(message)),
        }
    }
    if let Some(content) = point::share_content(service, call, &source_arn) {
        run.hold(content);
    }
    run.schedule(service, call, Step::EndCopy, run.end_us);
    let output =
        json!({ "CopyJobId": run.id, "CreationDate": time(call.now_us), "IsParent": false });
    let job = CopyJob {
        run,
        source_arn,
        origin,
        point_arn: point_arn(service, &destination.0, serial),
        destination,
        lifecycle,
    };
    let jobs = &mut service.aws_backup.of(call.caller).copy_jobs;
    jobs.insert(job.run.id.clone(), job);
    Ok(output)
}

/// Stores the copy, if the destination vault exists and takes it. Nothing has checked that so far (rule 46).
pub(super) fn end(service: &mut Service, call: &Call<'_>, id: &str) {
    let Some(mut job) = service.aws_backup.of(call.caller).copy_jobs.remove(id) else {
        return;
    };
    let (run, (owner, name)) = (&mut job.run, &job.destination);
    if run.ending == Ending::Completed {
        let (vault, account) = (
            service.aws_backup.of(owner).vaults.get(name),
            &call.caller.account,
        );
        let is_allowed = owner.account == *account
            || vault.is_some_and(|it| it.policy.allows_copies_from(account));
        if !(is_allowed
            && point::store(
                service,
                (owner, name),
                run,
                job.origin.clone(),
                job.lifecycle,
            ))
        {
            let message = "Access Denied trying to call AWS Backup service";
            run.fail(call.now_us, Ending::denied(message));
            service.aws_backup.remark(format!(
                "the vault {} does not exist, or its policy does not allow backup:CopyIntoBackupVault to {account}",
                vault_arn(owner, name)
            ));
        }
    }
    run.finish(service, "copy");
    let jobs = &mut service.aws_backup.of(call.caller).copy_jobs;
    jobs.insert(id.to_owned(), job);
}

pub(super) fn describe(
    service: &mut Service,
    call: &Call<'_>,
    input: &Input,
) -> Result<Value, Error> {
    let jobs = &service.aws_backup.of(call.caller).copy_jobs;
    let job = jobs.get(input.text("CopyJobId")?);
    let job = job.ok_or_else(|| Error::new("ResourceNotFoundException", "Copy job not found"))?;
    let (run, (owner, vault)) = (&job.run, &job.destination);
    let more = json!({
        "CopyJobId": run.id,
        "State": run.state(call.now_us, "CREATED"),
        "MessageCategory": run.message_category(call.now_us),
        "SourceBackupVaultArn": job.origin.source_vault_arn,
        "SourceRecoveryPointArn": job.source_arn,
        "DestinationBackupVaultArn": vault_arn(owner, vault),
        "DestinationRecoveryPointArn": run.has_completed(call.now_us).then_some(&job.point_arn),
        "DestinationRecoveryPointLifecycle": job.lifecycle.describe(),
        "ResourceArn": run.table_arn,
        "ResourceName": run.table_name(),
    });
    Ok(json!({ "CopyJob": joined(run.members(call), more) }))
}

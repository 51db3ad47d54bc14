//! Restore jobs, and the results of their validation (rules 29 to 40). A job that runs is a restore of DynamoDB.

use lookback_protocol::wire::table::SSESpecification;
use serde_json::{Value, json};

use super::error::Error;
use super::event::Step;
use super::input::Input;
use super::job::{Ending, Run};
use super::page::Page;
use super::point::{self, NO_KEY};
use super::registry::{Creation, Entry};
use super::vault::vault_arn;
use super::{RESOURCE_TYPE, Reply, joined, time};
use crate::arn::{is_resource_name, owner_of, table_arn};
use crate::calendar::iso_8601_millis;
use crate::caller::Caller;
use crate::op::{RestorePlan, check_target_name_is_free, start_restore};
use crate::restore::{Overrides, restored_definition};
use crate::service::{Call, Service};
use crate::table::{MANAGED_KEY, RestoreOrigin};

/// The one validation status that is no result.
const VALIDATING: &str = "VALIDATING";
const VALIDATION_STATUSES: [&str; 4] = ["FAILED", "SUCCESSFUL", "TIMED_OUT", VALIDATING];

#[derive(Debug)]
pub(super) struct RestoreJob {
    pub run: Run,
    point_arn: String,
    point_created_us: i64,
    vault: String,
    target: String,
    /// The request's, as it spelt them.
    metadata_keys: Vec<String>,
    /// `None` keeps the key of the table.
    encryption: Option<SSESpecification>,
    /// ValidationStatus and its message.
    validation: Option<(String, Option<String>)>,
}

impl Entry for RestoreJob {
    fn id(&self) -> &str {
        &self.run.id
    }

    fn creation(&self) -> Creation {
        (self.run.created_us, self.run.serial)
    }
}

/// No key stands for the one that AWS manages if `is_kms`, and else for the one that AWS owns.
fn specification(is_kms: bool, key: Option<&str>) -> SSESpecification {
    SSESpecification {
        enabled: Some(is_kms),
        sse_type: None,
        kms_master_key_id: key.filter(|it| is_kms && *it != NO_KEY).map(str::to_owned),
    }
}

/// The key that the metadata names, if any (rule 37).
fn requested_encryption(metadata: &Input) -> Result<Option<SSESpecification>, Error> {
    let key = metadata.texts_in_any_case("kmsMasterKeyArn")?.pop();
    let is_kms = match metadata.texts_in_any_case("encryptionType")?.pop() {
        Some(kind) if kind.eq_ignore_ascii_case("KMS") => true,
        Some(kind) if kind.eq_ignore_ascii_case("Default") => false,
        Some(_) => {
            return Err(Error::invalid_value("Invalid restore metadata. encryptionType must be Default or KMS."));
        }
        None if key.is_some_and(|it| it != NO_KEY) => true,
        None => return Ok(None),
    };
    Ok(Some(specification(is_kms, key)))
}

/// Why the new table cannot use the key. That of another account may be shared, unless AWS manages it (rule 59).
fn key_problem(requested: &SSESpecification, caller: &Caller) -> Option<String> {
    let key = requested.kms_master_key_id.as_deref()?;
    let ["arn", _, "kms", region, account, id] = *Vec::from_iter(key.splitn(6, ':')) else {
        return None;
    };
    let place = if region != caller.region {
        "region"
    } else if account != caller.account && id == MANAGED_KEY {
        "account"
    } else {
        return None;
    };
    Some(format!("Invalid restore metadata. The key {key} cannot be used in another {place}."))
}

/// The name of the new table (rule 30). A program may add its own spelling of the key to the point's metadata, whose
/// value is the `original` name.
fn target_name<'a>(metadata: &'a Input, original: &str, arn: &str) -> Result<&'a str, Error> {
    let names = metadata.texts_in_any_case("targetTableName")?;
    let problem = match names.into_iter().max_by_key(|it| *it != original) {
        Some(name) if is_resource_name(name) => return Ok(name),
        Some(_) => "Target table name must have 3 to 255 letters, digits, underscores, hyphens or dots.",
        None => "Target table name must be provided with restore metadata.",
    };
    Err(Error::invalid_value(format!(
        "Invalid restore metadata. {problem} Restore metadata validation failed for DynamoDB with recoveryPoint {arn}."
    )))
}

pub(super) fn start(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let role = input.optional_text("IamRoleArn")?;
    let role = role.ok_or_else(|| Error::null("IAM Role"))?;
    let arn = input.text("RecoveryPointArn")?;
    let metadata = input.object("Metadata")?;
    let metadata = metadata.ok_or_else(|| Error::missing("Metadata"))?;
    // A point of another account or region has to be copied first (rule 45).
    let point = service.aws_backup.of(call.caller).points.get(arn);
    let point = point.filter(|it| it.content.is_some());
    let point = point.ok_or_else(|| Error::invalid_value("Cannot find recovery point"))?;
    let target = target_name(&metadata, point.table_name(), arn)?;
    let (origin, vault, is_cold) = (point.origin.clone(), point.vault.clone(), point.is_cold(call.now_us));
    if input.optional_text("ResourceType")?.is_some_and(|it| it != RESOURCE_TYPE) {
        return Err(Error::invalid_value("The ResourceType of this recovery point is DynamoDB"));
    }
    let requested = requested_encryption(&metadata)?;
    if input.flag("CopySourceTagsToRestoredResource")? {
        let remark = "CopySourceTagsToRestoredResource is not enforced, because AWS is not known to apply it to tables";
        service.aws_backup.remark(remark.to_owned());
    }
    service.aws_backup.remark_on_role(role, call.caller);

    let serial = service.next_serial();
    let source = owner_of(&origin.table_arn);
    let problem = match check_target_name_is_free(service, call, target) {
        Err(error) => Some(error.message.unwrap_or_default()),
        Ok(()) if requested.is_none() && source.as_ref().is_some_and(|it| it.region != call.caller.region) => Some(
            "Invalid restore metadata. encryptionType must be provided for a restore in another region than the table's.".to_owned(),
        ),
        Ok(()) => requested.as_ref().and_then(|it| key_problem(it, call.caller)),
    };
    let start_us = call.now_us + service.choices.job_wait_us(serial, is_cold);
    let mut run = Run::new(service, call, serial, (role, &origin.table_arn), (start_us, i64::MAX));
    match problem {
        Some(problem) if service.choices.rejects_at_once(serial) => {
            return Err(Error::invalid_value(problem));
        }
        Some(problem) => run.fail(start_us, Ending::invalid(problem)),
        None => {}
    }
    if let Some(content) = point::share_content(service, call, arn) {
        run.hold(content);
    }
    run.schedule(service, call, Step::BeginRestore, start_us);
    let keeps_key = source.as_ref() == Some(call.caller) && service.choices.restore_keeps_key(serial);
    let output = json!({ "RestoreJobId": run.id });
    let job = RestoreJob {
        run,
        point_arn: arn.to_owned(),
        point_created_us: origin.created_us,
        vault,
        target: target.to_owned(),
        metadata_keys: metadata.members().cloned().collect(),
        encryption: requested.or_else(|| (!keeps_key).then(|| specification(false, None))),
        validation: None,
    };
    let jobs = &mut service.aws_backup.of(call.caller).restore_jobs;
    jobs.insert(job);
    Ok(output)
}

/// Creates the table. The job is COMPLETED when that is ACTIVE (rule 34).
pub(super) fn begin(service: &mut Service, call: &Call<'_>, id: &str) {
    let Some(mut job) = service.aws_backup.of(call.caller).restore_jobs.remove(id) else {
        return;
    };
    if job.run.ending == Ending::Completed {
        match job.restore(service, call) {
            Ok(active_us) => job.run.end_us = active_us,
            Err(message) => job.run.fail(call.now_us, Ending::invalid(message)),
        }
    }
    job.run.finish(service, "restore");
    let jobs = &mut service.aws_backup.of(call.caller).restore_jobs;
    jobs.insert(job);
}

impl RestoreJob {
    /// Returns the time at which the table becomes ACTIVE, or the message of DynamoDB's error.
    fn restore(&self, service: &mut Service, call: &Call<'_>) -> Result<i64, String> {
        let content = self.run.content.as_ref().ok_or("Cannot find recovery point")?;
        let overrides = Overrides { encryption: self.encryption.as_ref(), ..Overrides::default() };
        let started = restored_definition(&content.definition, &overrides, call.caller).and_then(|definition| {
            let origin = RestoreOrigin {
                source_backup_arn: Some(self.point_arn.clone()),
                source_table_arn: self.run.table_arn.clone(),
                restored_to_us: self.point_created_us,
            };
            let plan = RestorePlan { definition, source: content.store, snapshot: content.snapshot, origin };
            check_target_name_is_free(service, call, &self.target)?;
            start_restore(service, call, &self.target, plan)
        });
        let (_, active_us) = started.map_err(|error| error.message.unwrap_or_default())?;
        let points = &mut service.aws_backup.of(call.caller).points;
        if let Some(point) = points.get_mut(&self.point_arn) {
            point.last_restore_us = Some(call.now_us);
        }
        if !content.dropped_settings.is_empty() {
            let (target, settings) = (&self.target, content.dropped_settings.join(", "));
            let remark = format!("the restore job of {target} did not bring back {settings}");
            service.aws_backup.remark_in(call.caller, remark);
        }
        Ok(active_us)
    }

    fn describe(&self, call: &Call<'_>) -> Value {
        let (run, validation) = (&self.run, self.validation.as_ref());
        let created = run.has_completed(call.now_us);
        let more = json!({
            "RestoreJobId": run.id,
            "Status": run.state(call.now_us, "PENDING"),
            "PercentDone": format!("{:.2}%", run.percent_done(call.now_us)),
            "RecoveryPointArn": self.point_arn,
            "RecoveryPointCreationDate": time(self.point_created_us),
            "BackupVaultArn": vault_arn(call.caller, &self.vault),
            "SourceResourceArn": run.table_arn,
            "CreatedResourceArn": created.then(|| table_arn(call.caller, &self.target)),
            "ExpectedCompletionTimeMinutes": null,
            "ValidationStatus": validation.map(|it| &it.0),
            "ValidationStatusMessage": validation.map(|it| &it.1),
            "DeletionStatus": null,
            "DeletionStatusMessage": null,
        });
        joined(run.members(call), more)
    }
}

fn existing<'s>(service: &'s mut Service, call: &Call<'_>, input: &Input) -> Result<&'s mut RestoreJob, Error> {
    let jobs = &mut service.aws_backup.of(call.caller).restore_jobs;
    let job = jobs.get_mut(input.text("RestoreJobId")?);
    job.ok_or_else(|| Error::not_found("restore job"))
}

pub(super) fn describe(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    Ok(existing(service, call, input)?.describe(call))
}

pub(super) fn list(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let page = Page::new(service, input, "RestoreJobs")?;
    let jobs = &service.aws_backup.of(call.caller).restore_jobs;
    let entries = jobs.newest_first(page.start());
    Ok(page.of(entries, |it| it.describe(call)))
}

/// Of the values, only that the target's name is hidden is on record (rule 40).
pub(super) fn metadata(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let job = existing(service, call, input)?;
    let metadata = Value::from_iter(job.metadata_keys.iter().map(|key| (key, "VALUE_NOT_DISPLAYED")));
    Ok(json!({ "RestoreJobId": job.run.id, "Metadata": metadata }))
}

/// The first result is final (rule 39).
pub(super) fn put_validation(service: &mut Service, call: &Call<'_>, input: &Input) -> Reply {
    let status = input.text("ValidationStatus")?;
    if !VALIDATION_STATUSES.contains(&status) {
        let statuses = VALIDATION_STATUSES.join(", ");
        return Err(Error::invalid_value(format!("ValidationStatus must be one of {statuses}")));
    }
    let message = input.optional_text("ValidationStatusMessage")?;
    let serial = service.next_serial();
    let rejects = service.choices.rejects_at_once(serial);
    let job = existing(service, call, input)?;
    if !job.run.has_completed(call.now_us) {
        return Err(Error::invalid_request("The restore job has not completed"));
    }
    match job.validation.as_ref().filter(|it| it.0 != VALIDATING) {
        Some((first, _)) if rejects => {
            let message = format!("The restore job already has the validation result {first}");
            return Err(Error::invalid_request(message));
        }
        Some(_) => return Ok(json!({})),
        None => job.validation = Some((status.to_owned(), message.map(str::to_owned))),
    }
    if status == "FAILED" {
        let (target, created) = (&job.target, iso_8601_millis(job.point_created_us));
        let remark = format!(
            "the validation result FAILED of {target} is final. Its recovery point is of {created}, and lacks later writes"
        );
        service.aws_backup.remark_in(call.caller, remark);
    }
    Ok(json!({}))
}

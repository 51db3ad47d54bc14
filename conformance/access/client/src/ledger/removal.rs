//! The clean-up: deletes the resources in a run's [`Ledger`]. Apart from the tests and workloads themselves, no other
//! code sends a deletion.

use std::collections::BTreeSet;

use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};

use super::{Ledger, NOT_SENT, Resource, is_legal_name, is_not_found};
use crate::listing::{ListError, Listing};
use crate::retry::Backoff;
use crate::s3::{Buckets, S3Error};
use crate::wait::Wait;
use crate::{Answer, Caller, Request, Target, Unreachable};

const PARALLEL_OBJECT_DELETIONS: usize = 16;

/// The result of one attempt to delete a resource. Each text says why it remains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The service has accepted the deletion, or does not have the resource.
    Deleted,
    /// A later attempt may work: the resource is being created or used, or a limit is reached.
    Busy(String),
    /// The service rejects the deletion.
    Refused(String),
    /// The service returned only server errors.
    Failing(String),
    /// The service does not respond.
    Unreachable(String),
}

impl From<Unreachable> for Outcome {
    fn from(error: Unreachable) -> Self {
        match error.is_transient() {
            true => Self::Unreachable(error.to_string()),
            false => Self::Refused(error.to_string()),
        }
    }
}

impl From<&Answer> for Outcome {
    fn from(answer: &Answer) -> Self {
        let error = answer.error().unwrap_or_default();
        if answer.is_ok() || is_not_found(answer) {
            Self::Deleted
        } else if answer.is_throttle() || error.contains("InUse") || error == "LimitExceededException" {
            Self::Busy(answer.outline())
        } else if answer.is_server_error() {
            Self::Failing(answer.outline())
        } else {
            Self::Refused(answer.outline())
        }
    }
}

/// What a clean-up has done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct Cleanup {
    /// The resources whose deletion the service has accepted.
    pub deleted: Vec<Resource>,
    /// The resources that may remain, each with the reason.
    pub left: Vec<(Resource, String)>,
    /// Whether the service did not respond, so that the rest was not tried.
    pub met_outage: bool,
}

impl Cleanup {
    /// A line for each resource that may remain.
    pub fn leftovers(&self) -> Vec<String> {
        let lines = self.left.iter().map(|(resource, why)| format!("{resource}: {why}"));
        lines.collect()
    }
}

impl Ledger {
    /// Deletes everything that remains. `wait` bounds the time for resources that are busy, and `backoff` that for a
    /// service that fails. `on_progress` gets a line for each deletion, and for each resource that has to be waited
    /// for.
    pub async fn clean_up(
        &mut self,
        target: &dyn Target,
        wait: &mut Wait,
        backoff: &Backoff,
        mut on_progress: impl FnMut(&str),
    ) -> Cleanup {
        let (mut cleanup, mut backoff) = (Cleanup::default(), backoff.clone());
        let mut pending: Vec<Resource> = self.remaining().cloned().collect();
        let (mut announced, mut outage) = (BTreeSet::new(), None::<String>);
        while !pending.is_empty() {
            let mut busy: Vec<(Resource, String)> = Vec::new();
            for resource in pending {
                let is_export = |(other, _): &(Resource, String)| matches!(other, Resource::RunningExport(_));
                let holds_files = matches!(resource, Resource::Bucket(_) | Resource::Folder { .. });
                let outcome = match &outage {
                    // A service that is down is waited for once, not for each resource.
                    Some(why) => Outcome::Refused(why.clone()),
                    None if holds_files && busy.iter().any(is_export) => {
                        Outcome::Busy("an export may still write there".to_owned())
                    }
                    None => self.remove(target, &resource, &backoff).await,
                };
                match outcome {
                    Outcome::Deleted if matches!(resource, Resource::BackupsOf(..) | Resource::RunningExport(_)) => {}
                    Outcome::Deleted => {
                        on_progress(&format!("deleting {resource}"));
                        cleanup.deleted.push(resource);
                    }
                    Outcome::Busy(why) => {
                        if announced.insert(resource.clone()) {
                            on_progress(&format!("waiting for {resource} ({why})"));
                        }
                        busy.push((resource, why));
                    }
                    Outcome::Refused(why) => cleanup.left.push((resource, why)),
                    Outcome::Failing(why) => {
                        // An emulator may fail on each of many broken tables, so only the first gets the long retries.
                        backoff = backoff.with_patience(std::time::Duration::ZERO);
                        cleanup.left.push((resource, why));
                    }
                    Outcome::Unreachable(why) => {
                        outage = Some(why.clone());
                        cleanup.left.push((resource, why));
                    }
                }
            }
            if !busy.is_empty()
                && outage.is_none()
                && let Err(timed_out) = wait.pause(target).await
            {
                let still_busy = busy.drain(..).map(|(it, why)| (it, format!("{why}, {timed_out}")));
                cleanup.left.extend(still_busy);
            }
            pending = busy.into_iter().map(|(resource, _)| resource).collect();
        }
        cleanup.met_outage = outage.is_some();
        cleanup
    }

    /// Tries once to delete a resource that the run owns, and turns its deletion protection off if need be.
    pub async fn remove(&mut self, target: &dyn Target, resource: &Resource, backoff: &Backoff) -> Outcome {
        if !self.owns(resource) {
            return Outcome::Refused(format!("{NOT_SENT}, because this run has not created it"));
        }
        let sender = |caller| Sender { target, caller, backoff };
        let outcome = match resource {
            Resource::BackupsOf(caller, table) => self.remove_backups(sender(*caller), table).await,
            Resource::Backup(caller, arn) => sender(*caller).remove_backup(arn).await,
            Resource::Table(caller, name) => {
                let import_arn = self.imports.get(resource);
                sender(*caller).remove_table(Some(name), import_arn).await
            }
            Resource::NamelessTable(caller) => sender(*caller).remove_table(None, None).await,
            Resource::RunningExport(arn) => sender(Caller::Own).await_export(arn).await,
            Resource::Bucket(name) => Ok(remove_files(target, name, None, backoff).await),
            Resource::Folder { bucket, prefix } => Ok(remove_files(target, bucket, Some(prefix), backoff).await),
        };
        let outcome = outcome.unwrap_or_else(Outcome::from);
        if outcome == Outcome::Deleted {
            self.release(resource);
        }
        outcome
    }

    /// The run's USER backups that ListBackups shows for a table: all of them if the table is the run's, and otherwise
    /// those whose own name has its prefix.
    ///
    /// # Errors
    /// The listing cannot be read.
    pub async fn find_backups(
        &self,
        target: &dyn Target,
        caller: Caller,
        table: &str,
        backoff: &Backoff,
    ) -> Result<Vec<Resource>, ListError> {
        let body = json!({ "Limit": 100, "TableName": table });
        let listed = Listing::BACKUPS.read(target, caller, body, backoff).await?;
        let own_backup = |backup: &Value| {
            let text = |member: &str| backup.get(member).and_then(Value::as_str);
            // The service may ignore the filter. And a table without the run's prefix may reuse the name of a deleted
            // table of the user's, whose backups still exist.
            let is_own = text("TableName") == Some(table)
                && text("BackupType") != Some("SYSTEM")
                && (self.is_own_name(table) || text("BackupName").is_some_and(|name| self.is_own_name(name)));
            let arn = text("BackupArn").filter(|_| is_own)?;
            Some(Resource::Backup(caller, arn.to_owned()))
        };
        Ok(listed.iter().filter_map(own_backup).collect())
    }

    async fn remove_backups(&mut self, sender: Sender<'_>, table: &str) -> Result<Outcome, Unreachable> {
        let (target, caller, backoff) = (sender.target, sender.caller, sender.backoff);
        let unknown = Resource::BackupsOf(caller, table.to_owned());
        if self.unrecognisable.contains(&unknown) {
            let why = "an answer was lost, and the backup's name lacks the run's prefix; look for it with ListBackups";
            return Ok(Outcome::Refused(why.to_owned()));
        }
        let backups = match self.find_backups(target, caller, table, backoff).await {
            Ok(backups) => backups,
            // A service without ListBackups has no backups that anybody could find or delete.
            Err(ListError::Unsupported(_)) => Vec::new(),
            Err(ListError::Unreachable(error)) => return Err(error),
            Err(ListError::Rejected(_, answer)) => return Ok(answer.as_ref().into()),
            Err(error) => return Ok(Outcome::Refused(error.to_string())),
        };
        let mut outcome = Outcome::Deleted;
        for backup in backups {
            // A backup that is already in the ledger is deleted as a resource of its own.
            if let Resource::Backup(_, arn) = &backup
                && !self.remaining.contains(&backup)
            {
                self.adopted.insert(backup.clone());
                match sender.remove_backup(arn).await? {
                    Outcome::Deleted => {}
                    remains => outcome = remains,
                }
            }
        }
        Ok(outcome)
    }
}

/// Sends the requests of a clean-up as one caller, and retries transient failures.
struct Sender<'s> {
    target: &'s dyn Target,
    caller: Caller,
    backoff: &'s Backoff,
}

impl Sender<'_> {
    async fn send(&self, operation: &str, body: Value) -> Result<Answer, Unreachable> {
        let request = Request::of(operation, &body).by(self.caller);
        let raw = self.backoff.clone().send(self.target, &request).await?;
        Ok(Answer::new(raw))
    }

    async fn remove_backup(&self, arn: &str) -> Result<Outcome, Unreachable> {
        let input = json!({ "BackupArn": arn });
        Ok(Outcome::from(&self.send("DeleteBackup", input).await?))
    }

    async fn remove_table(&self, name: Option<&str>, import_arn: Option<&String>) -> Result<Outcome, Unreachable> {
        let delete = || self.send("DeleteTable", json!({ "TableName": name }));
        let is_invalid = |answer: &Answer| answer.error() == Some("ValidationException");
        let mut answer = delete().await?;
        if let Some(arn) = import_arn.filter(|_| is_not_found(&answer)) {
            let input = json!({ "ImportArn": arn });
            let import = self.send("DescribeImport", input).await?;
            let status = import.at("/ImportTableDescription/ImportStatus");
            if status.is_some_and(|it| it == "IN_PROGRESS") {
                return Ok(Outcome::Busy("its import is still running".to_owned()));
            }
            // The import may have ended between the two requests.
            answer = delete().await?;
        }
        if !is_invalid(&answer) {
            return Ok(Outcome::from(&answer));
        }
        // Cases try to create tables with illegal names. A service that rejects such a name here has no table of that
        // name.
        if name.is_some_and(|name| !is_legal_name(name)) {
            return Ok(Outcome::Deleted);
        }
        let update = json!({ "TableName": name, "DeletionProtectionEnabled": false });
        match Outcome::from(&self.send("UpdateTable", update).await?) {
            Outcome::Deleted => {}
            // Protection was not the cause, so the first error is reported.
            Outcome::Refused(_) => return Ok(Outcome::from(&answer)),
            other => return Ok(other),
        }
        let answer = delete().await?;
        // The change takes effect after some seconds.
        let is_protected =
            is_invalid(&answer) && answer.message().is_some_and(|it| it.to_lowercase().contains("protect"));
        Ok(match is_protected {
            true => Outcome::Busy("deletion protection was on".to_owned()),
            false => Outcome::from(&answer),
        })
    }

    async fn await_export(&self, arn: &str) -> Result<Outcome, Unreachable> {
        let input = json!({ "ExportArn": arn });
        let answer = self.send("DescribeExport", input).await?;
        Ok(match answer.at("/ExportDescription/ExportStatus") {
            Some(it) if it == "IN_PROGRESS" => Outcome::Busy("it is still running".to_owned()),
            _ => Outcome::from(&answer),
        })
    }
}

/// Deletes the objects below `prefix`, or without one the whole bucket.
async fn remove_files(target: &dyn Target, bucket: &str, prefix: Option<&str>, backoff: &Backoff) -> Outcome {
    let Some(buckets) = target.buckets() else {
        return Outcome::Refused("the service's S3 is not known; give --s3-endpoint".to_owned());
    };
    let mut backoff = backoff.clone();
    loop {
        let removed = match prefix {
            Some(prefix) => remove_objects(buckets, bucket, prefix).await,
            None => buckets.remove(bucket).await,
        };
        return match removed {
            Ok(()) | Err(S3Error::Missing(_)) => Outcome::Deleted,
            // A running export has added objects.
            Err(error) if error.is_bucket_not_empty() => Outcome::Busy(error.to_string()),
            Err(error) if backoff.retries_s3(&error).await => continue,
            // S3 is another service, so the rest of the clean-up goes on.
            Err(error @ S3Error::Unreachable(_)) => Outcome::Failing(error.to_string()),
            Err(error) => Outcome::Refused(error.to_string()),
        };
    }
}

async fn remove_objects(buckets: &dyn Buckets, bucket: &str, prefix: &str) -> Result<(), S3Error> {
    let objects = buckets.list(bucket, prefix).await?;
    // The service may ignore the prefix.
    let own = objects.iter().filter(|object| object.key.starts_with(prefix));
    let deletions: Vec<_> = own.map(|object| buckets.delete(bucket, &object.key)).collect();
    stream::iter(deletions).buffer_unordered(PARALLEL_OBJECT_DELETIONS).try_collect().await
}

//! Times individual backups, restores and exports, from the request to completion.
//!
//! Exports name an `S3Prefix`, because moto fails without one. They take at least a second on the reference server.

use std::time::Instant;

use lookback_client::Target as _;
use lookback_client::ledger::Resource;
use lookback_client::s3::S3Error;
use serde_json::{Value, json};

use crate::call::{Caller, Failure};
use crate::field::{POLL, Participant, timed_wait};
use crate::report::Duration;

/// How long a caller with `is_eager` polls without pauses. After that, a pause is too small a part of the measured time
/// to change a verdict.
const EAGER_TIME: std::time::Duration = POLL.saturating_mul(100);

/// The operation to time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// CreateBackup, until the backup is AVAILABLE.
    Backup,
    /// RestoreTableFromBackup, until the table is ACTIVE.
    Restore,
    /// A point-in-time restore: RestoreTableToPointInTime, until the table is ACTIVE.
    Rewind,
    /// ExportTableToPointInTime, until it is COMPLETED.
    Export,
}

/// All operations, in report order.
pub const ALL: [Kind; 4] = [Kind::Backup, Kind::Restore, Kind::Rewind, Kind::Export];

impl Kind {
    /// Its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Backup => "CreateBackup",
            Self::Restore => "RestoreTableFromBackup",
            Self::Rewind => "RestoreTableToPointInTime",
            Self::Export => "ExportTableToPointInTime",
        }
    }

    /// Runs the operation once on a table, deletes what it created, and returns the duration in milliseconds.
    ///
    /// # Errors
    /// The operation is unsupported, fails or times out.
    pub async fn once(self, participant: &mut Participant, table: &str) -> Result<f64, Failure> {
        let source = participant.table(table);
        match self {
            Self::Backup => {
                let (arn, took_ms) = backup(participant, &source).await?;
                participant.remove(&backup_resource(&arn)).await;
                Ok(took_ms)
            }
            Self::Restore => {
                let (arn, _) = backup(participant, &source).await?;
                let result = time_restore(participant, self.name(), json!({"BackupArn": arn})).await;
                participant.remove(&backup_resource(&arn)).await;
                result
            }
            Self::Rewind => {
                let body = json!({"SourceTableName": source, "UseLatestRestorableTime": true});
                time_restore(participant, self.name(), body).await
            }
            Self::Export => export(participant, &source).await,
        }
    }
}

/// The median duration of the attempts or, if any of them failed, the first failure.
pub fn summarize(attempts: Vec<Result<f64, Failure>>) -> Duration {
    let failure = attempts.iter().find_map(|attempt| attempt.as_ref().err().map(ToString::to_string));
    let mut took_ms: Vec<f64> = attempts.into_iter().flatten().collect();
    took_ms.sort_by(f64::total_cmp);
    Duration { took_ms: crate::ratio::median(&took_ms).filter(|_| failure.is_none()), failure }
}

fn elapsed_ms(started: Instant) -> f64 {
    started.elapsed().as_secs_f64() * 1e3
}

fn string_at(answer: &Value, pointer: &str) -> Result<String, Failure> {
    let found = answer.pointer(pointer).and_then(Value::as_str);
    found.map(str::to_owned).ok_or_else(|| Failure::Other(format!("an answer without {pointer}")))
}

/// Repeats `operation` until the status at the JSON pointer `pointer` of its response equals `final_status`.
pub(crate) async fn wait_for_status(
    caller: &mut Caller,
    (operation, body, pointer): (&str, &Value, &str),
    final_status: &str,
) -> Result<(), Failure> {
    let (mut wait, begun) = (timed_wait(), Instant::now());
    loop {
        let answer = caller.call(operation, body).await?;
        let status = string_at(&answer, pointer)?;
        if status == final_status {
            return Ok(());
        }
        if !["CREATING", "IN_PROGRESS"].contains(&status.as_str()) {
            return Err(Failure::Other(format!("ended as {status}")));
        }
        if caller.is_eager && begun.elapsed() < EAGER_TIME {
            continue;
        }
        let paused = wait.sleep().await;
        caller.was_unavailable = paused.is_err();
        paused.map_err(|timed_out| Failure::Other(format!("more than {} s", timed_out.real.as_secs())))?;
    }
}

/// Creates a backup, and returns its ARN and the milliseconds until it was AVAILABLE.
async fn backup(participant: &mut Participant, table: &str) -> Result<(String, f64), Failure> {
    let started = Instant::now();
    let body = json!({"TableName": table, "BackupName": "lookback-bench"});
    let answer = participant.call_creating("CreateBackup", &body).await?;
    let arn = string_at(&answer, "/BackupDetails/BackupArn")?;
    participant.ledger.adopt(backup_resource(&arn));
    let body = json!({"BackupArn": arn});
    let status_pointer = "/BackupDescription/BackupDetails/BackupStatus";
    let poll = ("DescribeBackup", &body, status_pointer);
    wait_for_status(&mut participant.caller, poll, "AVAILABLE").await?;
    Ok((arn, elapsed_ms(started)))
}

fn backup_resource(arn: &str) -> Resource {
    Resource::Backup(Default::default(), arn.to_owned())
}

/// Restores to a new table, and returns the milliseconds until it is ACTIVE. Then deletes the table.
async fn time_restore(participant: &mut Participant, operation: &str, mut body: Value) -> Result<f64, Failure> {
    participant.restores += 1;
    let target = participant.table(&format!("restored-{}", participant.restores));
    if let Some(fields) = body.as_object_mut() {
        fields.insert("TargetTableName".to_owned(), target.clone().into());
    }
    let started = Instant::now();
    participant.call_creating(operation, &body).await?;
    participant.wait_until_active(&target).await?;
    let took_ms = elapsed_ms(started);
    participant.delete(&target).await;
    participant.deleting.push_back(target);
    if participant.deleting.len() > participant.deleting_max
        && let Some(oldest) = participant.deleting.pop_front()
    {
        participant.wait_until_deleted(&oldest).await;
    }
    Ok(took_ms)
}

/// Returns the milliseconds until an export is COMPLETED, and deletes its files.
async fn export(participant: &mut Participant, table: &str) -> Result<f64, Failure> {
    let description = participant.caller.call("DescribeTable", &json!({"TableName": table})).await?;
    let arn = string_at(&description, "/Table/TableArn")?;
    let (endpoint, bucket) = (participant.endpoint().await?, participant.table("exports"));
    let (buckets, resource) = (endpoint.buckets().ok_or(Failure::Lacks)?, Resource::Bucket(bucket.clone()));
    let created = buckets.create(&bucket).await;
    if !matches!(created, Err(S3Error::NoS3(_))) {
        participant.ledger.note_possible(resource.clone());
    }
    created.map_err(|error| match error {
        S3Error::NoS3(_) => Failure::Lacks,
        _ => Failure::Other(format!("no bucket: {error}")),
    })?;
    let started = Instant::now();
    // The prefix is optional, but moto fails without one.
    let body = json!({"TableArn": arn, "S3Bucket": bucket, "S3Prefix": "bench", "ExportFormat": "DYNAMODB_JSON"});
    let answer = participant.caller.call("ExportTableToPointInTime", &body).await?;
    let arn = string_at(&answer, "/ExportDescription/ExportArn")?;
    let running = Resource::RunningExport(arn.clone());
    participant.ledger.adopt(running.clone());
    let body = json!({"ExportArn": arn});
    let poll = ("DescribeExport", &body, "/ExportDescription/ExportStatus");
    wait_for_status(&mut participant.caller, poll, "COMPLETED").await?;
    let took_ms = elapsed_ms(started);
    participant.ledger.release(&running);
    let files = buckets.list(&bucket, "").await.map_err(|error| Failure::Other(error.to_string()))?;
    participant.remove(&resource).await;
    if participant.ledger.remaining().any(|it| *it == resource) {
        // A file that stays would be attributed to the next export.
        Err(Failure::Other("its files cannot be deleted".to_owned()))
    } else if files.is_empty() {
        Err(Failure::Other("COMPLETED without a file".to_owned()))
    } else {
        Ok(took_ms)
    }
}

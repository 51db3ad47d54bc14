//! Times individual backups, restores and exports, from the request to completion.

use std::time::Instant;

use serde_json::{Value, json};

use crate::call::{Caller, Failure};
use crate::field::{POLL, Participant};
use crate::report::Duration;
use crate::wire;

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::taken;

/// How long a backup, restore or export may take.
const TIMEOUT: std::time::Duration = std::time::Duration::from_secs(20);
/// The bucket that exports go to.
const BUCKET: &str = "lookback-bench";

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
                let (arn, took_ms) = backup(&mut participant.caller, &source).await?;
                delete_backup(&mut participant.caller, &arn).await;
                Ok(took_ms)
            }
            Self::Restore => {
                let (arn, _) = backup(&mut participant.caller, &source).await?;
                let target = participant.table("restored");
                let body = json!({"TargetTableName": target, "BackupArn": arn});
                let result = time_restore(participant, self.name(), &body, &target).await;
                delete_backup(&mut participant.caller, &arn).await;
                result
            }
            Self::Rewind => {
                let target = participant.table("restored");
                let body = json!({"SourceTableName": source, "TargetTableName": target, "UseLatestRestorableTime": true});
                time_restore(participant, self.name(), &body, &target).await
            }
            Self::Export => export(&mut participant.caller, &source).await,
        }
    }
}

/// The median duration of the attempts or, if any of them failed, the first failure.
pub fn summarize(mut attempts: Vec<Result<f64, Failure>>) -> Duration {
    let failure = attempts
        .iter()
        .find_map(|attempt| attempt.as_ref().err().map(ToString::to_string));
    attempts.retain(Result::is_ok);
    let mut took_ms: Vec<f64> = attempts.into_iter().flatten().collect();
    took_ms.sort_by(f64::total_cmp);
    Duration {
        took_ms: crate::ratio::median(&took_ms).filter(|_| failure.is_none()),
        failure,
    }
}

fn elapsed_ms(started: Instant) -> f64 {
    started.elapsed().as_secs_f64() * 1e3
}

fn string_at(answer: &Value, pointer: &str) -> Result<String, Failure> {
    let found = answer.pointer(pointer).and_then(Value::as_str);
    found
        .map(str::to_owned)
        .ok_or_else(|| Failure::Other(format!("an answer without {pointer}")))
}

/// Repeats `operation` until the status at the JSON pointer `pointer` of its response equals `final_status`.
async fn wait_for_status(
    caller: &mut Caller,
    (operation, body, pointer): (&str, &Value, &str),
    final_status: &str,
) -> Result<(), Failure> {
    let started = Instant::now();
    loop {
        let answer = caller.call(operation, body).await?;
        let status = string_at(&answer, pointer)?;
        if status == final_status {
            return Ok(());
        }
        let pending = ["CREATING", "IN_PROGRESS"].contains(&status.as_str());
        if !pending || started.elapsed() > TIMEOUT {
            return Err(Failure::Other(match pending {
                true => format!("more than {} s", TIMEOUT.as_secs()),
                false => format!("ended as {status}"),
            }));
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Creates a backup, and returns its ARN and the milliseconds until it was AVAILABLE.
async fn backup(caller: &mut Caller, table: &str) -> Result<(String, f64), Failure> {
    let started = Instant::now();
    let body = json!({"TableName": table, "BackupName": "lookback-bench"});
    let answer = caller.call("CreateBackup", &body).await?;
    let arn = string_at(&answer, "/BackupDetails/BackupArn")?;
    let body = json!({"BackupArn": arn});
    let status_pointer = "/BackupDescription/BackupDetails/BackupStatus";
    wait_for_status(
        caller,
        ("DescribeBackup", &body, status_pointer),
        "AVAILABLE",
    )
    .await?;
    Ok((arn, elapsed_ms(started)))
}

async fn delete_backup(caller: &mut Caller, arn: &str) {
    let _ = caller
        .call("DeleteBackup", &json!({"BackupArn": arn}))
        .await;
}

/// Restores to the table `target`, and returns the milliseconds until that table is ACTIVE. Then deletes the table.
async fn time_restore(
    participant: &mut Participant,
    operation: &str,
    body: &Value,
    target: &str,
) -> Result<f64, Failure> {
    let started = Instant::now();
    participant.caller.call(operation, body).await?;
    participant.track_table(target);
    let status_pointer = "/Table/TableStatus";
    let describe_body = json!({"TableName": target});
    let wait_result = wait_for_status(
        &mut participant.caller,
        ("DescribeTable", &describe_body, status_pointer),
        "ACTIVE",
    )
    .await;
    let took_ms = elapsed_ms(started);
    participant.delete(target).await;
    participant.wait_until_deleted(target).await;
    wait_result.map(|()| took_ms)
}

/// Returns the milliseconds until an export is COMPLETED, and deletes its files.
async fn export(caller: &mut Caller, table: &str) -> Result<f64, Failure> {
    let table = caller
        .call("DescribeTable", &json!({"TableName": table}))
        .await?;
    let arn = string_at(&table, "/Table/TableArn")?;
    let create_bucket = wire::s3_request(caller.host(), "PUT", &format!("/{BUCKET}"));
    let (status, _) = caller.send(&create_bucket).await?;
    // 409 means that the bucket already exists.
    if !matches!(status, 200 | 409) {
        return Err(Failure::Other("no S3".to_owned()));
    }
    let started = Instant::now();
    // The prefix is optional, but moto fails without one.
    let body = json!({"TableArn": arn, "S3Bucket": BUCKET, "S3Prefix": "bench", "ExportFormat": "DYNAMODB_JSON"});
    let answer = caller.call("ExportTableToPointInTime", &body).await?;
    let arn = string_at(&answer, "/ExportDescription/ExportArn")?;
    let body = json!({"ExportArn": arn});
    let status_pointer = "/ExportDescription/ExportStatus";
    wait_for_status(
        caller,
        ("DescribeExport", &body, status_pointer),
        "COMPLETED",
    )
    .await?;
    let took_ms = elapsed_ms(started);
    if empty_bucket(caller).await? == 0 {
        return Err(Failure::Other("COMPLETED without a file".to_owned()));
    }
    Ok(took_ms)
}

/// Deletes the bucket's objects and returns their number.
async fn empty_bucket(caller: &mut Caller) -> Result<usize, Failure> {
    let list = wire::s3_request(caller.host(), "GET", &format!("/{BUCKET}?list-type=2"));
    let (_, listed) = caller.send(&list).await?;
    let listed = String::from_utf8_lossy(&listed).into_owned();
    let keys = listed
        .split("<Key>")
        .skip(1)
        .filter_map(|rest| rest.split("</Key>").next());
    let mut count = 0;
    for key in keys {
        count += 1;
        let delete = wire::s3_request(caller.host(), "DELETE", &format!("/{BUCKET}/{key}"));
        let (status, _) = caller.send(&delete).await?;
        // A file that stays would be attributed to the next export.
        if !matches!(status, 200 | 204) {
            return Err(Failure::Other(format!("DeleteObject: HTTP {status}")));
        }
    }
    Ok(count)
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;

    use super::*;
    use crate::service::Service;

    #[tokio::test]
    async fn a_rejected_deletion_is_a_failure() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let service = Service {
            name: String::new(),
            address: listener.local_addr().unwrap(),
            process: None,
            start_ms: None,
        };
        tokio::spawn(async move {
            let (reader, mut writer) = listener.accept().await.unwrap().0.into_split();
            let mut lines = BufReader::new(reader).lines();
            for (status, body) in [("200 OK", "<Key>a</Key>"), ("403 Forbidden", "")] {
                while !lines.next_line().await.unwrap().unwrap().is_empty() {}
                let response = format!(
                    "HTTP/1.1 {status}\r\nContent-Length: {}\r\n\r\n{body}",
                    body.len()
                );
                writer.write_all(response.as_bytes()).await.unwrap();
            }
        });
        let failure = empty_bucket(&mut Caller::new(&service)).await.unwrap_err();
        assert_eq!(failure.to_string(), "DeleteObject: HTTP 403");
    }
}

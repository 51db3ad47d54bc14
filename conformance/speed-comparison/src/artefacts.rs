//! Backups, restores and exports: single calls that take long enough to be measured by themselves, until what they make is there.

use std::time::Instant;

use serde_json::{Value, json};

use crate::call::{Caller, Failure};
use crate::field::{POLL, Player};
use crate::report::Duration;
use crate::wire;

/// How long one of them may take.
const PATIENCE: std::time::Duration = std::time::Duration::from_secs(20);
/// The bucket that exports go to.
const BUCKET: &str = "lookback-bench";

/// What is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// CreateBackup, until the backup is AVAILABLE.
    Backup,
    /// RestoreTableFromBackup, until the table is ACTIVE.
    Restore,
    /// RestoreTableToPointInTime, until the table is ACTIVE.
    Rewind,
    /// ExportTableToPointInTime, until it is COMPLETED.
    Export,
}

/// All of them, in the order of the tables.
pub const ALL: [Kind; 4] = [Kind::Backup, Kind::Restore, Kind::Rewind, Kind::Export];

impl Kind {
    /// What it is called in tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::Backup => "CreateBackup",
            Self::Restore => "RestoreTableFromBackup",
            Self::Rewind => "RestoreTableToPointInTime",
            Self::Export => "ExportTableToPointInTime",
        }
    }

    /// Does it once on a table, and takes away what it made; gives how many milliseconds it took.
    ///
    /// # Errors
    /// The service does not do it, or not in time.
    pub async fn once(self, player: &mut Player, table: &str) -> Result<f64, Failure> {
        let source = player.table(table);
        match self {
            Self::Backup => {
                let (arn, took_ms) = backup(&mut player.caller, &source).await?;
                forget(&mut player.caller, &arn).await;
                Ok(took_ms)
            }
            Self::Restore => {
                let (arn, _) = backup(&mut player.caller, &source).await?;
                let target = player.table("restored");
                let body = json!({"TargetTableName": target, "BackupArn": arn});
                let took = restored(player, self.name(), &body, &target).await;
                forget(&mut player.caller, &arn).await;
                took
            }
            Self::Rewind => {
                let target = player.table("restored");
                let body = json!({"SourceTableName": source, "TargetTableName": target, "UseLatestRestorableTime": true});
                restored(player, self.name(), &body, &target).await
            }
            Self::Export => export(&mut player.caller, &source).await,
        }
    }
}

/// The median of what some tries took, or why the first did not succeed.
pub fn taken(mut tries: Vec<Result<f64, Failure>>) -> Duration {
    let failure = tries
        .iter()
        .find_map(|one| one.as_ref().err().map(ToString::to_string));
    tries.retain(Result::is_ok);
    let mut took_ms: Vec<f64> = tries.into_iter().flatten().collect();
    took_ms.sort_by(f64::total_cmp);
    Duration {
        took_ms: crate::ratio::median(&took_ms).filter(|_| failure.is_none()),
        failure,
    }
}

fn ms(begun: Instant) -> f64 {
    begun.elapsed().as_secs_f64() * 1e3
}

fn text(answer: &Value, pointer: &str) -> Result<String, Failure> {
    let found = answer.pointer(pointer).and_then(Value::as_str);
    found
        .map(str::to_owned)
        .ok_or_else(|| Failure::Other(format!("an answer without {pointer}")))
}

/// Asks until a status is no longer that of something on its way.
async fn until(
    caller: &mut Caller,
    (operation, body, pointer): (&str, &Value, &str),
    done: &str,
) -> Result<(), Failure> {
    let begun = Instant::now();
    loop {
        let answer = caller.call(operation, body).await?;
        let status = text(&answer, pointer)?;
        if status == done {
            return Ok(());
        }
        let pending = ["CREATING", "IN_PROGRESS"].contains(&status.as_str());
        if !pending || begun.elapsed() > PATIENCE {
            return Err(Failure::Other(match pending {
                true => format!("more than {} s", PATIENCE.as_secs()),
                false => format!("ended as {status}"),
            }));
        }
        tokio::time::sleep(POLL).await;
    }
}

async fn backup(caller: &mut Caller, table: &str) -> Result<(String, f64), Failure> {
    let begun = Instant::now();
    let body = json!({"TableName": table, "BackupName": "lookback-bench"});
    let answer = caller.call("CreateBackup", &body).await?;
    let arn = text(&answer, "/BackupDetails/BackupArn")?;
    let body = json!({"BackupArn": arn});
    let status = "/BackupDescription/BackupDetails/BackupStatus";
    until(caller, ("DescribeBackup", &body, status), "AVAILABLE").await?;
    Ok((arn, ms(begun)))
}

async fn forget(caller: &mut Caller, arn: &str) {
    let _ = caller
        .call("DeleteBackup", &json!({"BackupArn": arn}))
        .await;
}

async fn restored(
    player: &mut Player,
    operation: &str,
    body: &Value,
    target: &str,
) -> Result<f64, Failure> {
    let begun = Instant::now();
    player.caller.call(operation, body).await?;
    player.made(target);
    let status = "/Table/TableStatus";
    let described = json!({"TableName": target});
    let done = until(
        &mut player.caller,
        ("DescribeTable", &described, status),
        "ACTIVE",
    )
    .await;
    let took_ms = ms(begun);
    player.delete(target).await;
    player.gone(target).await;
    done.map(|()| took_ms)
}

async fn export(caller: &mut Caller, table: &str) -> Result<f64, Failure> {
    let table = caller
        .call("DescribeTable", &json!({"TableName": table}))
        .await?;
    let arn = text(&table, "/Table/TableArn")?;
    let made = wire::of_s3(caller.host(), "PUT", &format!("/{BUCKET}"));
    let (status, _) = caller.send(&made).await?;
    if !matches!(status, 200 | 409) {
        return Err(Failure::Other("no S3".to_owned()));
    }
    let begun = Instant::now();
    // The prefix is optional, but moto fails without one.
    let body = json!({"TableArn": arn, "S3Bucket": BUCKET, "S3Prefix": "bench", "ExportFormat": "DYNAMODB_JSON"});
    let answer = caller.call("ExportTableToPointInTime", &body).await?;
    let arn = text(&answer, "/ExportDescription/ExportArn")?;
    let body = json!({"ExportArn": arn});
    let status = "/ExportDescription/ExportStatus";
    until(caller, ("DescribeExport", &body, status), "COMPLETED").await?;
    let took_ms = ms(begun);
    if emptied(caller).await? == 0 {
        return Err(Failure::Other("COMPLETED without a file".to_owned()));
    }
    Ok(took_ms)
}

/// Deletes the objects of the bucket; gives how many there were.
async fn emptied(caller: &mut Caller) -> Result<usize, Failure> {
    let list = wire::of_s3(caller.host(), "GET", &format!("/{BUCKET}?list-type=2"));
    let (_, listed) = caller.send(&list).await?;
    let listed = String::from_utf8_lossy(&listed).into_owned();
    let keys = listed
        .split("<Key>")
        .skip(1)
        .filter_map(|rest| rest.split("</Key>").next());
    let mut count = 0;
    for key in keys {
        count += 1;
        let delete = wire::of_s3(caller.host(), "DELETE", &format!("/{BUCKET}/{key}"));
        caller.send(&delete).await?;
    }
    Ok(count)
}

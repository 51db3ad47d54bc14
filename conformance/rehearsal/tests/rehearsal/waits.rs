//! Waiters and polling in the virtual time of a `Rehearsal`, the in-process DynamoDB model.

use std::time::Duration;

use aws_sdk_dynamodb::client::Waiters;
use aws_sdk_dynamodb::types::{BackupStatus, TableStatus};
use lookback_rehearsal::{Choices, Rehearsal};

use crate::notes::{self, MINUTE};

async fn create_backup(rehearsal: &Rehearsal) -> (String, BackupStatus) {
    let client = rehearsal.client();
    let request = client.create_backup().table_name("notes").backup_name("nightly");
    let details = request.send().await.unwrap().backup_details.unwrap();
    (details.backup_arn, details.backup_status)
}

async fn backup_status(rehearsal: &Rehearsal, arn: &str) -> BackupStatus {
    let answer = rehearsal.client().describe_backup().backup_arn(arn).send().await.unwrap();
    answer.backup_description.unwrap().backup_details.unwrap().backup_status
}

#[tokio::test]
async fn a_waiter_waits_in_virtual_time() {
    let rehearsal = Rehearsal::with(Choices::typical());
    let started = rehearsal.now();
    notes::create(&rehearsal.client()).await;
    let took = rehearsal.now().duration_since(started).unwrap();
    assert!(took >= Duration::from_secs(3), "creating a table takes three seconds: {took:?}");
}

#[tokio::test]
async fn a_waiter_waits_for_a_restore_that_takes_minutes() {
    let rehearsal = Rehearsal::with(Choices::typical());
    let client = rehearsal.client();
    notes::create(&client).await;
    rehearsal.advance(MINUTE);
    let (arn, _) = create_backup(&rehearsal).await;
    rehearsal.advance(MINUTE);
    let started = rehearsal.now();
    client.restore_table_from_backup().backup_arn(arn).target_table_name("again").send().await.unwrap();
    client.wait_until_table_exists().table_name("again").wait(60 * MINUTE).await.unwrap();
    assert!(rehearsal.now().duration_since(started).unwrap() >= Duration::from_secs(200));
}

#[tokio::test]
async fn a_waiter_gives_up_at_its_timeout() {
    let rehearsal = Rehearsal::new();
    let started = rehearsal.now();
    let client = rehearsal.client();
    let waited = client.wait_until_table_exists().table_name("never").wait(10 * MINUTE).await;
    assert!(waited.is_err());
    let took = rehearsal.now().duration_since(started).unwrap();
    assert!((9 * MINUTE..11 * MINUTE).contains(&took), "{took:?}");
}

#[tokio::test]
async fn polling_programs_sleep_on_the_rehearsals_clock() {
    let rehearsal = Rehearsal::new();
    notes::create(&rehearsal.client()).await;
    let (arn, initial_status) = create_backup(&rehearsal).await;
    assert_eq!(initial_status, BackupStatus::Creating);
    let mut polls = 0;
    while backup_status(&rehearsal, &arn).await != BackupStatus::Available {
        rehearsal.sleep(Duration::from_millis(10)).await;
        polls += 1;
    }
    assert!(polls > 0);
}

#[tokio::test]
async fn advance_skips_forty_days() {
    let rehearsal = Rehearsal::new();
    notes::create(&rehearsal.client()).await;
    let (arn, _) = create_backup(&rehearsal).await;
    let started = rehearsal.now();
    rehearsal.advance(Duration::from_secs(40 * 86_400));
    assert_eq!(rehearsal.now().duration_since(started).unwrap().as_secs(), 40 * 86_400);
    assert_eq!(backup_status(&rehearsal, &arn).await, BackupStatus::Available);
}

#[tokio::test]
async fn a_deleted_table_is_deleting_until_time_passes() {
    let rehearsal = Rehearsal::with(Choices::typical());
    let client = rehearsal.client();
    notes::create(&client).await;
    client.delete_table().table_name("notes").send().await.unwrap();
    let table = client.describe_table().table_name("notes").send().await.unwrap().table.unwrap();
    assert_eq!(table.table_status, Some(TableStatus::Deleting));
    client.wait_until_table_not_exists().table_name("notes").wait(10 * MINUTE).await.unwrap();
}

#[test]
fn waiters_work_without_a_tokio_runtime() {
    futures::executor::block_on(async {
        let rehearsal = Rehearsal::with(Choices::typical());
        notes::create(&rehearsal.client()).await;
    });
}

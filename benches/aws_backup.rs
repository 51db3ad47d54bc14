//! A backup and a restore of 100,000 items: by DynamoDB itself, and by the jobs of AWS Backup.
//!
//! Deleting and freeing the restored table is not measured.

#![allow(clippy::expect_used)] // A bench may panic.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use criterion::{BatchSize, BenchmarkId, Criterion, SamplingMode, criterion_group, criterion_main};
use lookback_benches::{CpuTime, Model, TABLE};
use serde_json::{Value, json};

const ITEMS: u32 = 100_000;
const COPY: &str = "AlbumsRestored";

/// Makes a call, lets its work end, and returns its response.
fn call(model: &mut Model, target: &str, input: &Value) -> Value {
    let output = model.call(target, input).expect("the call succeeds");
    model.advance_one_minute();
    output
}

fn by_dynamodb(model: &mut Model) {
    let backup = json!({"TableName": TABLE, "BackupName": "bench"});
    let output = call(model, "DynamoDB_20120810.CreateBackup", &backup);
    let arn = output.pointer("/BackupDetails/BackupArn");
    let restore = json!({"BackupArn": arn, "TargetTableName": COPY});
    call(model, "DynamoDB_20120810.RestoreTableFromBackup", &restore);
}

fn by_jobs(model: &mut Model) {
    let table = format!("arn:aws:dynamodb:us-east-1:111122223333:table/{TABLE}");
    let backup = json!({"BackupVaultName": "bench", "ResourceArn": table, "IamRoleArn": "role"});
    let output = call(model, "AWSBackup.StartBackupJob", &backup);
    let arn = output.pointer("/RecoveryPointArn");
    let restore = json!({"RecoveryPointArn": arn, "IamRoleArn": "role", "Metadata": {"targetTableName": COPY}});
    call(model, "AWSBackup.StartRestoreJob", &restore);
}

fn round_trips(criterion: &mut Criterion<CpuTime>) {
    let mut group = criterion.benchmark_group("backup and restore");
    group.sampling_mode(SamplingMode::Flat);
    for (name, round_trip) in [("DynamoDB", by_dynamodb as fn(&mut Model)), ("AWS Backup", by_jobs)] {
        let mut model = Model::with_items(ITEMS).expect("the table is filled");
        let vault = json!({"BackupVaultName": "bench"});
        call(&mut model, "AWSBackup.CreateBackupVault", &vault);
        let (model, has_copy) = (RefCell::new(model), Cell::new(false));
        let remove_copy = || {
            if has_copy.replace(true) {
                model.borrow_mut().remove_table(COPY, ITEMS).expect("the copy is deleted");
            }
        };
        let restore = |()| {
            let model = &mut *model.borrow_mut();
            round_trip(model);
            // The first request that finds the table ACTIVE copies its items.
            let copy = json!({"TableName": COPY});
            let output = call(model, "DynamoDB_20120810.DescribeTable", &copy);
            assert_eq!(output.pointer("/Table/TableStatus"), Some(&json!("ACTIVE")));
        };
        group.bench_function(BenchmarkId::new(name, ITEMS), |bencher| {
            bencher.iter_batched(remove_copy, restore, BatchSize::PerIteration);
        });
    }
    group.finish();
}

criterion_group! {
    name = benches;
    config = Criterion::default().with_measurement(CpuTime).sample_size(20).measurement_time(Duration::from_secs(5));
    targets = round_trips
}
criterion_main!(benches);

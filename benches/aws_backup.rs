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

/// Makes a call, lets its work end, and returns the value at `pointer` in its response.
fn call(model: &mut Model, target: &str, input: &Value, pointer: &str) -> Value {
    let answer = model.answer(target, input.to_string().as_bytes());
    let output: Value = serde_json::from_slice(&answer.body).expect("the response is JSON");
    model.advance_one_minute();
    output.pointer(pointer).expect("the call succeeds").clone()
}

fn by_dynamodb(model: &mut Model) {
    let backup = json!({"TableName": TABLE, "BackupName": "bench"});
    let arn = call(
        model,
        "DynamoDB_20120810.CreateBackup",
        &backup,
        "/BackupDetails/BackupArn",
    );
    let restore = json!({"BackupArn": arn, "TargetTableName": COPY});
    call(
        model,
        "DynamoDB_20120810.RestoreTableFromBackup",
        &restore,
        "/TableDescription",
    );
}

fn by_jobs(model: &mut Model) {
    let table = format!("arn:aws:dynamodb:us-east-1:111122223333:table/{TABLE}");
    let backup = json!({"BackupVaultName": "bench", "ResourceArn": table, "IamRoleArn": "role"});
    let arn = call(
        model,
        "AWSBackup.StartBackupJob",
        &backup,
        "/RecoveryPointArn",
    );
    let restore = json!({"RecoveryPointArn": arn, "IamRoleArn": "role", "Metadata": {"targetTableName": COPY}});
    call(
        model,
        "AWSBackup.StartRestoreJob",
        &restore,
        "/RestoreJobId",
    );
}

fn round_trips(criterion: &mut Criterion<CpuTime>) {
    let mut group = criterion.benchmark_group("backup and restore");
    group.sampling_mode(SamplingMode::Flat);
    for (name, round_trip) in [
        ("DynamoDB", by_dynamodb as fn(&mut Model)),
        ("AWS Backup", by_jobs),
    ] {
        let mut model = Model::with_items(ITEMS).expect("the table is filled");
        call(
            &mut model,
            "AWSBackup.CreateBackupVault",
            &json!({"BackupVaultName": "bench"}),
            "/BackupVaultArn",
        );
        let (model, has_copy) = (RefCell::new(model), Cell::new(false));
        let remove_copy = || {
            if has_copy.replace(true) {
                model
                    .borrow_mut()
                    .remove_table(COPY, ITEMS)
                    .expect("the copy is deleted");
            }
        };
        let restore = |()| {
            let model = &mut *model.borrow_mut();
            round_trip(model);
            // The first request that finds the table ACTIVE copies its items.
            let status = call(
                model,
                "DynamoDB_20120810.DescribeTable",
                &json!({"TableName": COPY}),
                "/Table/TableStatus",
            );
            assert_eq!(status, "ACTIVE");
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

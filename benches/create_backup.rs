//! CreateBackup of a small and of a large table. A backup copies no items, so both should cost the same.
//!
//! The table has at most a few backups at a time. Deleting them again is not measured.

#![allow(clippy::expect_used)] // A bench may panic.

use std::cell::RefCell;

use criterion::{BatchSize, BenchmarkId, Criterion, criterion_group, criterion_main};
use lookback_benches::request::create_backup;
use lookback_benches::{CpuTime, Model, backup_arn};
use lookback_protocol::wire::Response;

/// The table sizes to measure, in items.
const ITEMS: [u32; 2] = [1_000, 1_000_000];

/// Backups per batch: enough to make the cost of reading the clock negligible.
const BATCH: BatchSize = BatchSize::NumIterations(16);

fn backups(criterion: &mut Criterion<CpuTime>) {
    let mut group = criterion.benchmark_group("CreateBackup");
    for items in ITEMS {
        let model = RefCell::new(Model::with_items(items).expect("the table is filled"));
        let created: RefCell<Vec<Response>> = RefCell::default();
        group.bench_function(BenchmarkId::from_parameter(items), |bencher| {
            bencher.iter_batched(
                || {
                    for response in created.take() {
                        let arn = backup_arn(&response).expect("the backup has an ARN");
                        let deleted = model.borrow_mut().delete_backup(&arn);
                        deleted.expect("the backup is deleted");
                    }
                    create_backup()
                },
                |request| {
                    let response = model.borrow_mut().apply(request);
                    created.borrow_mut().push(response.expect("the request is good"));
                },
                BATCH,
            );
        });
    }
    group.finish();
}

criterion_group! {
    name = benches;
    config = lookback_benches::criterion();
    targets = backups
}
criterion_main!(benches);

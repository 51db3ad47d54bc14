//! RestoreTableFromBackup of 1,000,000 items, without an index.
//!
//! Deleting and freeing the restored table is not measured. The binary `restore_memory` measures a restore's memory.

#![allow(clippy::expect_used)] // A bench may panic.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use criterion::{BatchSize, BenchmarkId, Criterion, SamplingMode, criterion_group, criterion_main};
use lookback_benches::{CpuTime, Model};

/// The number of items in the backup.
const ITEMS: u32 = 1_000_000;

const RESTORED_TABLE: &str = "AlbumsRestored";

fn restores(criterion: &mut Criterion<CpuTime>) {
    let mut model = Model::with_items(ITEMS).expect("the table is filled");
    let arn = model.backup().expect("the backup is made");
    let model = RefCell::new(model);
    let target_exists = Cell::new(false);
    let mut group = criterion.benchmark_group("RestoreTableFromBackup");
    group.sampling_mode(SamplingMode::Flat);
    group.bench_function(BenchmarkId::from_parameter(ITEMS), |bencher| {
        bencher.iter_batched(
            || {
                if target_exists.take() {
                    let removed = model.borrow_mut().remove_table(RESTORED_TABLE, ITEMS);
                    removed.expect("the restored table is deleted");
                }
            },
            |()| {
                let restored = model.borrow_mut().restore(&arn, RESTORED_TABLE);
                target_exists.set(true);
                restored.expect("the backup is restored")
            },
            BatchSize::PerIteration,
        );
    });
    group.finish();
}

criterion_group! {
    name = benches;
    config = Criterion::default()
        .with_measurement(CpuTime)
        .sample_size(10)
        .warm_up_time(Duration::from_secs(1))
        .measurement_time(Duration::from_secs(5));
    targets = restores
}
criterion_main!(benches);

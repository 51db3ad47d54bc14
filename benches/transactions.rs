//! TransactWriteItems of 25 puts of 1 KB, each under a condition, at random keys of 10,000 items.
//!
//! Making the requests is not measured; nor is dropping the responses.

#![allow(clippy::expect_used)] // A bench may panic.

use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use lookback_benches::reading::transact_write;
use lookback_benches::request::RandomItemNumbers;
use lookback_benches::{CpuTime, Model};

const ITEMS: u32 = 10_000;
const ACTIONS: u32 = 25;

fn transactions(criterion: &mut Criterion<CpuTime>) {
    let mut model = Model::with_items(ITEMS).expect("the table is filled");
    let mut item_numbers = RandomItemNumbers::below(ITEMS - ACTIONS);
    let mut group = criterion.benchmark_group("TransactWriteItems");
    group.throughput(Throughput::Elements(u64::from(ACTIONS)));
    group.bench_function("25 puts", |bencher| {
        bencher.iter_batched(
            || {
                let first = item_numbers.next_number();
                transact_write(first..first + ACTIONS)
            },
            |request| model.apply(request).expect("the request is good"),
            BatchSize::NumIterations(16),
        );
    });
    group.finish();
}

criterion_group! {
    name = benches;
    config = lookback_benches::criterion();
    targets = transactions
}
criterion_main!(benches);

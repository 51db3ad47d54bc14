//! Scan and Query of items of 1 KB, in items examined per second.
//!
//! `all` returns every item, `filtered` none, `counted` only their number. A page ends at 1 MB, so a call examines
//! about a thousand items. Dropping the responses is not measured.

#![allow(clippy::expect_used, clippy::panic)] // A bench may panic.

use criterion::{BatchSize, BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use lookback_benches::reading::{ReadMode, create_collection_table, put_in_collection, query_page, scan_page};
use lookback_benches::{CpuTime, Model};
use lookback_protocol::wire::{Request, Response};

/// The table sizes to measure, in items.
const ITEMS: [u32; 2] = [10_000, 1_000_000];

const READ_MODES: [(&str, ReadMode); 3] =
    [("all", ReadMode::All), ("filtered", ReadMode::Filtered), ("counted", ReadMode::Counted)];

fn reads(criterion: &mut Criterion<CpuTime>) {
    for items in ITEMS {
        let mut model = Model::with_empty_table().expect("an empty table");
        model.apply(create_collection_table()).expect("a table");
        model.advance_one_minute();
        for number in 0..items {
            model.apply(put_in_collection(number)).expect("an item");
        }
        for (name, mode) in READ_MODES {
            for (operation, request) in [("Scan", scan_page(mode)), ("Query", query_page(mode))] {
                let name = format!("{operation}/{name}");
                bench_first_page(criterion, &mut model, items, &name, &request);
            }
        }
    }
}

fn bench_first_page(criterion: &mut Criterion<CpuTime>, model: &mut Model, items: u32, name: &str, request: &Request) {
    let probe = model.apply(request.clone());
    let scanned = match probe.expect("the request is good") {
        Response::Scan(output) => output.scanned_count,
        Response::Query(output) => output.scanned_count,
        other => panic!("{other:?}"),
    };
    let scanned = scanned.and_then(|count| u64::try_from(count).ok()).unwrap_or(0);
    assert!(scanned > 1_000, "{scanned}");
    let mut group = criterion.benchmark_group(name);
    group.throughput(Throughput::Elements(scanned));
    group.bench_function(BenchmarkId::from_parameter(items), |bencher| {
        bencher.iter_batched(
            || request.clone(),
            |request| model.apply(request).expect("the request is good"),
            BatchSize::NumIterations(1),
        );
    });
    group.finish();
}

criterion_group! {
    name = benches;
    config = lookback_benches::criterion();
    targets = reads
}
criterion_main!(benches);

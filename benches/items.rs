//! PutItem and GetItem of an item of 1 KB, at random keys of a table whose size stays constant.
//!
//! *typed* is [`Service::apply`](lookback_reference::Service::apply); *json* is
//! [`Service::answer`](lookback_reference::Service::answer), from the request's bytes to the response's bytes.
//! Making the requests is not measured; nor is dropping the responses.
//!
//! PutItem replaces an existing item, so its time includes freeing the old one.

#![allow(clippy::expect_used)] // A bench may panic.

use std::hint::black_box;

use criterion::{BatchSize, BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use lookback_benches::request::{RandomItemNumbers, get_item, put_item};
use lookback_benches::{CpuTime, Model};
use lookback_protocol::wire::Request;

/// The table sizes to measure, in items.
const ITEMS: [u32; 2] = [10_000, 1_000_000];

/// Small batches, so that allocations and frees alternate as they do in a server.
const BATCH: BatchSize = BatchSize::NumIterations(16);

/// A measured operation: its name, and the request for an item number.
type Operation = (&'static str, fn(u32) -> Request);

const OPERATIONS: [Operation; 2] = [("PutItem", put_item), ("GetItem", get_item)];

fn items(criterion: &mut Criterion<CpuTime>) {
    for items in ITEMS {
        let mut model = Model::with_items(items).expect("the table is filled");
        for (name, request) in OPERATIONS {
            bench_typed(criterion, &mut model, items, name, request);
            bench_json(criterion, &mut model, items, name, request);
        }
    }
}

fn bench_typed(
    criterion: &mut Criterion<CpuTime>,
    model: &mut Model,
    items: u32,
    name: &str,
    request: fn(u32) -> Request,
) {
    let mut item_numbers = RandomItemNumbers::below(items);
    let mut group = criterion.benchmark_group(format!("{name}/typed"));
    group.throughput(Throughput::Elements(1));
    group.bench_function(BenchmarkId::from_parameter(items), |bencher| {
        bencher.iter_batched(
            || request(item_numbers.next_number()),
            |request| model.apply(request).expect("the request is good"),
            BATCH,
        );
    });
    group.finish();
}

fn bench_json(
    criterion: &mut Criterion<CpuTime>,
    model: &mut Model,
    items: u32,
    name: &str,
    request: fn(u32) -> Request,
) {
    let target = format!("DynamoDB_20120810.{name}");
    let mut item_numbers = RandomItemNumbers::below(items);
    let body = |number| {
        let mut body = Vec::new();
        request(number).to_json(&mut body);
        body
    };
    let probe = model.answer(&target, &body(0));
    assert_eq!(probe.status, 200, "{}", probe.body.escape_ascii());
    let mut group = criterion.benchmark_group(format!("{name}/json"));
    group.throughput(Throughput::Elements(1));
    group.bench_function(BenchmarkId::from_parameter(items), |bencher| {
        bencher.iter_batched_ref(
            || body(item_numbers.next_number()),
            |body| black_box(model.answer(&target, body)),
            BATCH,
        );
    });
    group.finish();
}

criterion_group! {
    name = benches;
    config = lookback_benches::criterion();
    targets = items
}
criterion_main!(benches);

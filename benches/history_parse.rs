//! Parses, streams, serialises and computes statistics of histories (logs of calls and responses, one JSON entry per
//! line) with 10 thousand to 1 million calls.
//!
//! Half the calls are PutItem and half GetItem; every thousandth is a backup of a hundred items. A line has about a
//! hundred bytes, because short lines are the slow case. Dropping the parsed history is not measured.

#![allow(clippy::expect_used)] // A bench may panic.

use std::hint::black_box;
use std::time::Duration;

use criterion::{BatchSize, BenchmarkId, Criterion, SamplingMode, Throughput, criterion_group, criterion_main};
use lookback_benches::CpuTime;
use lookback_checker::history::{Artefact, Call, End, Entry, Header, History, Reader, Return, Stats, read, to_lines};
use serde_json::value::RawValue;

/// How many calls a history has.
const CALLS: [u64; 3] = [10_000, 100_000, 1_000_000];

/// How many clients call in turn.
const CLIENTS: u64 = 16;

/// How many items there are.
const KEYS: u64 = 1_000;

fn history_parse(criterion: &mut Criterion<CpuTime>) {
    for calls in CALLS {
        let history = history(calls);
        let lines = to_lines(&history);
        let mut group = criterion.benchmark_group("history");
        group.sampling_mode(SamplingMode::Flat);
        group.throughput(Throughput::Bytes(lines.len() as u64));
        group.bench_function(BenchmarkId::new("read", calls), |bencher| {
            bencher.iter_batched(|| (), |()| read(&lines).expect("the history is sound"), BatchSize::PerIteration);
        });
        group.bench_function(BenchmarkId::new("stream", calls), |bencher| {
            bencher.iter(|| stream(&lines));
        });
        group.bench_function(BenchmarkId::new("write", calls), |bencher| {
            bencher.iter(|| black_box(to_lines(&history)));
        });
        group.bench_function(BenchmarkId::new("stats", calls), |bencher| {
            bencher.iter(|| black_box(Stats::of(&history)));
        });
        group.finish();
    }
}

/// Parses entries without keeping them, as a streaming checker does.
fn stream(lines: &[u8]) -> u64 {
    let mut entries = 0;
    let mut reader = Reader::new();
    let parsed = reader.feed(lines, |entry| {
        black_box(entry);
        entries += 1;
    });
    parsed.expect("the history is sound");
    entries
}

/// Generates a history with this many calls.
fn history(calls: u64) -> History {
    let mut history = History {
        header: Header { version: 1, target: Some("a bench".to_owned()), ..Header::default() },
        ..History::default()
    };
    let mut at_us = 0;
    for id in 0..calls {
        at_us += 50;
        // A deterministic, scattered key order.
        let key = id.wrapping_mul(0x9E37_79B9_7F4A_7C15) % KEYS;
        let (op, input, output) = match id % 1_000 {
            999 => (
                "CreateBackup",
                r#"{"TableName":"music","BackupName":"nightly"}"#.to_owned(),
                r#"{"BackupDetails":{"BackupStatus":"CREATING","BackupCreationDateTime":1.5}}"#.to_owned(),
            ),
            even if even % 2 == 0 => {
                ("PutItem", format!(r#"{{"TableName":"music","Item":{}}}"#, item(key, id)), "{}".to_owned())
            }
            _ => (
                "GetItem",
                format!(r#"{{"TableName":"music","Key":{{"pk":{{"S":"album-{key}"}}}},"ConsistentRead":true}}"#),
                format!(r#"{{"Item":{}}}"#, item(key, id)),
            ),
        };
        history.push(Entry::Call(Call {
            id,
            at_us,
            client: u32::try_from(id % CLIENTS).unwrap_or_default(),
            op: op.to_owned(),
            input: raw(input),
        }));
        history.push(Entry::Return(Return {
            id,
            at_us: at_us + 40,
            output: Some(raw(output)),
            error: None,
            uncertain: None,
            // DynamoDB does not return the position of a write in its log.
            position: None,
        }));
        if op == "CreateBackup" {
            history.push(Entry::Artefact(backup(id, at_us)));
        }
    }
    history.push(Entry::End(End { at_us: at_us + 50 }));
    history
}

/// The history entry for a backup of a hundred items.
fn backup(call: u64, anchor_us: i64) -> Artefact {
    Artefact {
        id: call,
        kind: "on-demand-backup".to_owned(),
        table: "music".to_owned(),
        call: Some(call),
        anchor_us: Some(anchor_us),
        items: (0..100).map(|key| raw(item(key, call))).collect(),
        // No position in a log of writes, and no group of backups that were taken together.
        ..Artefact::default()
    }
}

fn item(key: u64, version: u64) -> String {
    format!(r#"{{"pk":{{"S":"album-{key}"}},"n":{{"N":"{version}"}}}}"#)
}

fn raw(text: String) -> Box<RawValue> {
    RawValue::from_string(text).expect("it is JSON")
}

criterion_group! {
    name = benches;
    config = Criterion::default()
        .with_measurement(CpuTime)
        .sample_size(10)
        .warm_up_time(Duration::from_millis(500))
        .measurement_time(Duration::from_secs(2));
    targets = history_parse
}
criterion_main!(benches);

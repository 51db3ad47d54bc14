//! Prints the time and memory needed to index (group by item) and check histories (logs of calls) of growing length.
//!
//! Run `cargo run --release -p lookback-benches --bin judge [plain|mixed] [CALLS...]`. The default is both workloads,
//! with 10,000 to 1,000,000 calls over 1,000 items and four backups. Times are CPU time, except for the wall time on
//! all cores. Each output row is measured in a child process, so that it cannot reuse memory that an earlier row freed.

use std::env;
use std::error::Error;
use std::io::Write as _;
use std::process::Command;
use std::time::Instant;

use criterion::measurement::Measurement;
use lookback_benches::{CpuTime, HistorySpec, WorkloadKind, peak_resident_bytes, resident_bytes};
use lookback_checker::history::Entry;
use lookback_checker::judge::judge_trace;
use lookback_checker::trace::{Builder, Trace};
use lookback_checker::{Contract, Options};

/// The argument that makes a child process measure one row.
const MEASURE: &str = "measure";

/// Entries are timed in batches, because reading the clock costs as much as indexing one entry.
const BATCH: usize = 4_096;

fn main() -> Result<(), Box<dyn Error>> {
    let mut kinds: Vec<WorkloadKind> = Vec::new();
    let mut sizes: Vec<u64> = Vec::new();
    let mut is_child = false;
    for argument in env::args().skip(1) {
        if argument == MEASURE {
            is_child = true;
        } else if let Some(kind) = WorkloadKind::from_name(&argument) {
            kinds.push(kind);
        } else {
            let size = argument.replace('_', "").parse();
            sizes.push(size.map_err(|_| format!("{argument}: neither plain, mixed nor a number"))?);
        }
    }
    if let (true, [kind], [calls]) = (is_child, &*kinds, &*sizes) {
        return measure(*kind, *calls);
    }
    if kinds.is_empty() {
        kinds = WorkloadKind::ALL.to_vec();
    }
    if sizes.is_empty() {
        sizes = vec![10_000, 100_000, 1_000_000];
    }
    println!("                 ---- indexed -----  ---- judged ----  on all    bytes/call");
    println!("kind   calls           s  ns/call          s  ns/call   cores s   kept   peak");
    for kind in kinds {
        for calls in &sizes {
            let mut child = Command::new(env::current_exe()?);
            child.args([MEASURE, kind.name(), &calls.to_string()]);
            if !child.status()?.success() {
                return Err("a measurement failed".into());
            }
        }
    }
    Ok(())
}

fn measure(kind: WorkloadKind, calls: u64) -> Result<(), Box<dyn Error>> {
    let contract = Contract::dynamodb();
    let spec = HistorySpec { kind, calls, keys: 1_000, backups: 4 };
    let before_bytes = resident_bytes()?;
    let (trace, build_ns) = build_trace(spec, &contract)?;
    let started = CpuTime.start();
    let verdict = judge_trace(&trace, &contract, &Options::default());
    let check_ns = CpuTime.end(started);
    if !verdict.is_pass() {
        return Err(format!("a valid history was judged {:?}", verdict.outcome()).into());
    }
    let retained_bytes = resident_bytes()?.saturating_sub(before_bytes);
    let options = Options { threads: std::thread::available_parallelism()?.get(), ..Options::default() };
    let started = Instant::now();
    let parallel_verdict = judge_trace(&trace, &contract, &options);
    let parallel_wall_time = started.elapsed();
    if parallel_verdict != verdict {
        return Err("the verdict depends on the threads".into());
    }
    let peak_bytes = peak_resident_bytes()?.saturating_sub(before_bytes);
    let per_call = |total: u64| total as f64 / calls as f64;
    println!(
        "{:<5}  {calls:>8}  {:>6.3}  {:>7.0}   {:>8.3}  {:>7.0}  {:>8.3}  {:>5.0}  {:>5.0}",
        kind.name(),
        build_ns as f64 / 1e9,
        per_call(build_ns),
        check_ns as f64 / 1e9,
        per_call(check_ns),
        parallel_wall_time.as_secs_f64(),
        per_call(retained_bytes),
        per_call(peak_bytes),
    );
    std::io::stdout().flush()?;
    Ok(())
}

/// Indexes a history. The returned CPU time excludes generating it.
fn build_trace(spec: HistorySpec, contract: &Contract) -> Result<(Trace, u64), serde_json::Error> {
    let mut builder = Builder::new(HistorySpec::header(), contract.in_place_kinds());
    let mut build_ns = 0;
    let mut batch: Vec<Entry> = Vec::with_capacity(BATCH);
    let mut push_all = |batch: &mut Vec<Entry>| {
        let started = CpuTime.start();
        for entry in batch.iter() {
            builder.push(entry);
        }
        build_ns += CpuTime.end(started);
        batch.clear();
    };
    spec.generate(|entry| {
        batch.push(entry);
        if batch.len() == BATCH {
            push_all(&mut batch);
        }
    })?;
    push_all(&mut batch);
    let started = CpuTime.start();
    let trace = builder.finish();
    build_ns += CpuTime.end(started);
    Ok((trace, build_ns))
}

//! Runs all conformance test cases against the reference model: in process, with a new model for each case, and over
//! HTTP, as `lookback check` does. Starting the server is measured; reading the case files (the corpus) is not.
//!
//! The benchmark stops if a case fails.

#![allow(clippy::expect_used)] // A bench may panic.

use std::sync::Arc;
use std::time::Duration;

use criterion::{Criterion, SamplingMode, criterion_group, criterion_main};
use lookback_case_format::case::Case;
use lookback_case_format::corpus::{Corpus, Source};
use lookback_client::{Identities, Target};
use lookback_engine::judge_many;
use lookback_in_process::model::Model;
use lookback_in_process::reference;
use lookback_reference::Settings;
use lookback_runner::run::{CaseResult, Options, Verdict};
use tokio::runtime::Runtime;

fn catalogue(criterion: &mut Criterion) {
    let corpus_location = Source::find(None).expect("there is a corpus");
    let corpus = Corpus::load(&corpus_location).expect("the corpus is valid");
    let cases: Vec<&Case> = corpus.cases.iter().collect();
    let runtime = Runtime::new().expect("tokio starts");
    let mut group = criterion.benchmark_group("catalogue");
    group.sampling_mode(SamplingMode::Flat);
    group.bench_function("in process", |bencher| {
        bencher.iter(|| runtime.block_on(in_process(&cases)));
    });
    group.bench_function("over HTTP", |bencher| {
        bencher.iter(|| runtime.block_on(over_http(&cases)));
    });
    group.finish();
}

async fn in_process(cases: &[&Case]) {
    let new_model = || -> Arc<dyn Target> { Arc::new(Model::new(Settings::default())) };
    assert_all_pass(new_model, cases).await;
}

async fn over_http(cases: &[&Case]) {
    let server = reference::start(Settings::default(), Identities::default()).await;
    let server = server.expect("the server starts");
    let target: Arc<dyn Target> = Arc::new(server.endpoint);
    assert_all_pass(move || Arc::clone(&target), cases).await;
    server.running.shutdown().await;
}

/// Runs the cases sequentially, because they move the server's clock.
async fn assert_all_pass(target: impl Fn() -> Arc<dyn Target> + Send + Sync + 'static, cases: &[&Case]) {
    // One job, and no callback for results.
    let runs = judge_many(target, cases, 1, &Options::new(), |_| {}).await;
    let runs = runs.expect("the target answers");
    let failed = |run: &&CaseResult| run.verdict == Verdict::Fail;
    let failed: Vec<&str> = runs.iter().filter(failed).map(|run| run.id.as_str()).collect();
    assert!(failed.is_empty(), "failed: {}", failed.join(", "));
}

criterion_group! {
    name = benches;
    config = Criterion::default()
        .sample_size(10)
        .warm_up_time(Duration::from_secs(1))
        .measurement_time(Duration::from_secs(30));
    targets = catalogue
}
criterion_main!(benches);

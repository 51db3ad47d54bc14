//! A broken invariant of Lookback ends `explore` with status 2 and the seed, and accuses nobody.
//!
//! Such an invariant is an assertion. Here one fails in a service that runs in the task of each stage.

use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use clap::FromArgMatches as _;
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_conformance::cli;
use lookback_conformance::cli::args::Cli;
use lookback_in_process::model::Model;

use crate::hooks::modified_target::{Hooks, ModifiedTarget};

/// Rejects the first `rejected_count` calls of an operation, and panics at the next.
struct Panics {
    operation: &'static str,
    rejected_count: usize,
    call_count: AtomicUsize,
}

#[async_trait]
impl Hooks for Panics {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        if request.operation != self.operation.into() {
            return inner.call(request).await;
        }
        let number = self.call_count.fetch_add(1, Ordering::Relaxed);
        assert!(number != self.rejected_count, "an invariant");
        inner.call(&Request::of(self.operation, &serde_json::json!({}))).await
    }
}

/// The JUnit report of a run, which has to end with status 2 and name its seed.
fn report_of(focus: &str, operation: &'static str, rejected_count: usize) -> String {
    let hooks = Arc::new(Panics { operation, rejected_count, call_count: AtomicUsize::new(0) });
    let service = ModifiedTarget::with_hooks(Arc::new(Model::new(Default::default())), hooks);
    let url = format!("{}/{focus}-{rejected_count}", crate::closed_port::url());
    lookback_setup::setup::serve_in_process(&url, Arc::new(service));
    let folder = tempfile::tempdir().unwrap();
    let [junit, saved] = ["junit.xml", "saved"].map(|it| folder.path().join(it).display().to_string());
    let line = format!("lookback explore --seed 4711 --small-data --focus {focus} --endpoint {url}");
    let words = line.split(' ').chain(["--junit", &junit, "--regressions", &saved]);
    let cli = Cli::from_arg_matches(&Cli::parser().get_matches_from(words)).unwrap();
    // Unoptimised commands need the stack of a main thread.
    let thread = std::thread::Builder::new().stack_size(8 << 20).spawn(|| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.unwrap().block_on(cli::run(cli))
    });
    assert_eq!(thread.unwrap().join().unwrap(), ExitCode::from(2));
    let report = std::fs::read_to_string(junit).unwrap();
    assert!(report.contains("not of the service") && report.contains("seed 4711"), "{report}");
    assert!(rejected_count > 0 || std::fs::read_dir(saved).map_or(0, Iterator::count) == 0);
    report
}

#[test]
fn while_a_program_is_judged() {
    for (focus, operation) in [("recovery", "CreateBackup"), ("items", "PutItem")] {
        let report = report_of(focus, operation, 0);
        assert!(!report.contains("<failure"), "{report}");
    }
}

#[test]
fn while_a_finding_is_shrunk() {
    let report = report_of("recovery", "CreateBackup", 2);
    assert_eq!(report.matches("<failure").count(), 1, "{report}");
}

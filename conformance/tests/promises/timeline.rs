//! On a real clock, the cases of the promises fit into one timeline.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use lookback_check::check::Promise;
use lookback_check::report::promises::Answer;
use lookback_client::{Need, Target, Unreachable};
use lookback_findings::finding::Verdict;
use lookback_findings::margins::{BAND_S, INSTANT_S, NO_LAG_WAIT_S};

use crate::hooks::modified_target::{Hooks, ModifiedTarget};
use crate::prelude::*;
use crate::profile::*;

/// Adds up the waits.
#[derive(Default)]
struct Stopwatch(Mutex<Duration>);

#[async_trait]
impl Hooks for Stopwatch {
    async fn wait(&self, inner: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        *self.0.lock().unwrap() += time;
        inner.wait(time).await
    }
}

fn correct() -> Mutant {
    mutant("correct", "").handles(|model, call| model.forward(&call))
}

#[test]
fn no_case_that_runs_on_a_real_clock_waits_much_longer_than_one_window() {
    let window_s = INSTANT_S + 2.0 * BAND_S + NO_LAG_WAIT_S;
    for case in CORPUS.cases.iter().filter(|it| Promise::is_sampled(&it.id)) {
        let waits_s = case.waits_s_without_lag();
        let runs = waits_s <= options().wait_s_max && !case.needs.contains(&Need::MovableClock);
        assert!(!runs || waits_s <= window_s, "{}: {waits_s}", case.id);
    }
}

#[test]
fn a_case_without_time_for_the_lag_ends_before_its_long_waits() {
    let stopwatch = Arc::new(Stopwatch::default());
    let service = || ModifiedTarget::with_hooks(Arc::new(correct().start()), stopwatch.clone());
    let result = run(&service, &["export-full/a-minute-on-both-sides"], Clock::Real).remove(0);
    assert_eq!(result.verdict, Verdict::Unsupported);
    let waited = *stopwatch.0.lock().unwrap();
    assert!(waited.as_secs_f64() < BAND_S, "{waited:?}");
}

#[test]
fn a_stale_export_is_found_although_the_service_lags() {
    let stale = mutant("stale", "").on(EXPORT).ignores("ExportTime");
    let cell = cell(&row(&stale, EXPORTS, Clock::Real));
    assert_eq!(cell, "broken: later writes are in it");
}

#[test]
fn a_row_says_how_far_a_real_clock_has_shown_it_to_be_kept() {
    let row = row(&correct(), SYSTEM_BACKUP, Clock::Real);
    assert_eq!(cell(&row), "kept for the first minutes; 35 days need a movable clock");
    assert_eq!(row.answer, Answer::NotJudged);
    assert!(!row.left_out.is_empty());
}

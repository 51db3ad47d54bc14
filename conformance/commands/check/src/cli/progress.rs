//! The progress of a run of cases.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use indicatif::ProgressDrawTarget;
use lookback_case_format::program::GENERATED;
use lookback_command::Bar;
use lookback_engine::RerunPolicy;
use lookback_runner::run::{CaseResult, Options, Shared, Verdict};
use tokio::task::JoinHandle;

/// The progress bar names a step that lasts this long.
const LONG_STEP: Duration = Duration::from_secs(5);
/// In how many cases the service must reject a capability before a hint suggests declaring it unsupported (`--lacks`).
const REJECTIONS_MIN: usize = 5;

/// Shows how many test cases have finished and failed, and prints hints about capabilities that seem unsupported.
pub struct Progress {
    bar: Bar,
    failed: usize,
    shared: Arc<Shared>,
    /// Says which results deserve a hint. Without it, none does.
    reruns: Option<RerunPolicy>,
    /// The missing capabilities for which a hint has been printed.
    suggested: BTreeSet<String>,
    /// The task that names a long step while no case finishes.
    long_steps: JoinHandle<()>,
}

impl Progress {
    pub fn of(is_shown: bool, cases: usize, options: &Options) -> Self {
        let bar = Bar::new(cases as u64, "cases", "0 fail");
        if !is_shown {
            bar.finish();
            bar.progress_bar.set_draw_target(ProgressDrawTarget::hidden());
        }
        let (progress_bar, shared) = (bar.progress_bar.clone(), options.shared.clone());
        let long_steps = tokio::spawn(async move {
            loop {
                let position = progress_bar.position();
                tokio::time::sleep(Duration::from_secs(1)).await;
                let long_step = shared.longest_step().filter(|(it, _)| *it >= LONG_STEP);
                let state = match (shared.second_run(), long_step) {
                    (Some(id), _) => format!("running {id} a second time, alone"),
                    (_, Some((lasted, step))) if position == progress_bar.position() => {
                        format!("waiting for {} s at {step}", lasted.as_secs())
                    }
                    _ => continue,
                };
                let message = progress_bar.message();
                let failed = message.split(',').next().unwrap_or_default();
                let state = lookback_command::sanitised(&lookback_findings::words::plain_names(&state));
                progress_bar.set_message(format!("{failed}, {state}"));
            }
        });
        Self { bar, long_steps, failed: 0, shared: options.shared.clone(), reruns: None, suggested: BTreeSet::new() }
    }

    #[must_use]
    pub fn hinting(self, reruns: RerunPolicy) -> Self {
        Self { reruns: Some(reruns), ..self }
    }

    /// Adds cases that were not known at the start.
    pub fn add_cases(&self, count: usize) {
        self.bar.progress_bar.inc_length(count as u64);
    }

    pub fn record_finished_case(&mut self, run: &CaseResult) {
        self.failed += usize::from(run.verdict == Verdict::Fail);
        self.bar.advance(1, format!("{} fail, last {}", self.failed, run.id));
        // A result that needs no rerun, such as an expected verdict, needs no hint either.
        let deserves_hint = |it: &RerunPolicy| it.expectations.is_none() || it.questions(run);
        // Generated programs find out by themselves what they have to do without.
        if !self.reruns.as_ref().is_some_and(deserves_hint) || run.id.starts_with(GENERATED) {
            return;
        }
        // The hint is printed early, because on a real clock each case may wait a minute for the missing capability.
        for (name, suggestion) in self.shared.lacks().suggestions(REJECTIONS_MIN) {
            if self.suggested.insert(name) {
                self.bar
                    .progress_bar
                    .suspend(|| lookback_command::print_diagnostic(&format!("hint: so far {suggestion}")));
            }
        }
    }

    pub fn finish(&self) {
        self.long_steps.abort();
        self.bar.finish();
    }
}

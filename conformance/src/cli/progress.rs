//! The progress of a run on standard error: a bar in a terminal, a line at intervals in a log.

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use tokio::task::JoinHandle;

use crate::run::{CaseResult, Options, Verdict};

/// The time between two lines in a log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);
/// A step that lasts this long is named.
const LONG_STEP: Duration = Duration::from_secs(5);
/// In how many cases the service must reject a capability before a hint suggests declaring it unsupported (`--lacks`).
const REJECTIONS_MIN: usize = 5;

/// Shows how many test cases have finished and failed, and prints hints about capabilities that seem unsupported.
pub struct Progress {
    bar: Bar,
    failed: usize,
    options: Options,
    /// The missing capabilities for which a hint has been printed.
    suggested: BTreeSet<String>,
    /// The task that names a long step while no case finishes.
    long_steps: JoinHandle<()>,
}

impl Progress {
    /// Starts the display for a run of `cases` cases, which it calls `unit`. Without that, it shows nothing.
    pub fn of(unit: Option<&'static str>, cases: usize, options: &Options) -> Self {
        let bar = Bar::new(cases as u64, unit.unwrap_or_default(), "0 fail");
        if unit.is_none() {
            bar.finish();
            bar.progress_bar
                .set_draw_target(ProgressDrawTarget::hidden());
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
                let state =
                    lookback_command::sanitised(&lookback_runner::words::plain_names(&state));
                progress_bar.set_message(format!("{failed}, {state}"));
            }
        });
        Self {
            bar,
            long_steps,
            failed: 0,
            options: options.clone(),
            suggested: BTreeSet::new(),
        }
    }

    /// Counts a finished case.
    pub fn record_finished_case(&mut self, run: &CaseResult) {
        self.failed += usize::from(run.verdict == Verdict::Fail);
        self.bar
            .advance(1, format!("{} fail, last {}", self.failed, run.id));
        // A result that needs no rerun, such as an expected verdict, needs no hint either.
        if self.options.expecting.is_some() && self.options.expects(run) {
            return;
        }
        // The hint is printed early, because on a real clock each case may wait a minute for the missing capability.
        for (name, suggestion) in self.options.shared.lacks().suggestions(REJECTIONS_MIN) {
            if self.suggested.insert(name) {
                self.bar.progress_bar.suspend(|| {
                    lookback_command::print_diagnostic(&format!("hint: so far {suggestion}"))
                });
            }
        }
    }

    /// Removes the bar.
    pub fn finish(&self) {
        self.long_steps.abort();
        self.bar.finish();
    }
}

/// A progress bar with a status message. If standard error is not a terminal, it logs a line at intervals instead.
pub struct Bar {
    progress_bar: ProgressBar,
    /// The task that logs the progress while the bar is hidden.
    log_task: Option<JoinHandle<()>>,
}

impl Bar {
    /// Starts the display of a count up to `total`.
    pub fn new(total: u64, unit: &'static str, message: &'static str) -> Self {
        let target = if std::io::stderr().is_terminal() {
            ProgressDrawTarget::stderr()
        } else {
            ProgressDrawTarget::hidden()
        };
        let progress_bar = ProgressBar::with_draw_target(Some(total), target)
            .with_prefix(unit)
            .with_message(message);
        if let Ok(style) =
            ProgressStyle::with_template("{bar:30} {pos}/{len} {prefix}, {elapsed}, {msg}")
        {
            progress_bar.set_style(style);
        }
        let log_task = progress_bar.is_hidden().then(|| {
            tokio::spawn(log_periodically(
                progress_bar.clone(),
                LOG_INTERVAL,
                |line| lookback_command::print_diagnostic(&line),
            ))
        });
        if log_task.is_none() {
            progress_bar.enable_steady_tick(Duration::from_secs(1));
        }
        Self {
            progress_bar,
            log_task,
        }
    }

    /// Adds to the count and replaces the message.
    pub fn advance(&self, by: u64, message: String) {
        self.progress_bar.set_message(message);
        self.progress_bar.inc(by);
    }

    /// Removes the bar.
    pub fn finish(&self) {
        self.log_task.iter().for_each(JoinHandle::abort);
        self.progress_bar.finish_and_clear();
    }
}

/// Writes a line at intervals, even while every case waits: CI systems kill jobs that are silent for too long.
async fn log_periodically(bar: ProgressBar, interval: Duration, write: impl Fn(String)) {
    loop {
        tokio::time::sleep(interval).await;
        let (done, total) = (bar.position(), bar.length().unwrap_or_default());
        let elapsed_s = bar.elapsed().as_secs();
        write(format!(
            "progress: {done}/{total} {}, {elapsed_s} s, {}",
            bar.prefix(),
            bar.message()
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn progress_is_logged_even_when_no_case_finishes() {
        let progress = Progress::of(Some("cases"), 3, &Options::new());
        progress.bar.progress_bar.inc(1);
        let (send, mut lines) = tokio::sync::mpsc::unbounded_channel();
        tokio::spawn(log_periodically(
            progress.bar.progress_bar.clone(),
            Duration::from_millis(1),
            move |line| drop(send.send(line)),
        ));
        for _ in 0..2 {
            assert!(
                lines
                    .recv()
                    .await
                    .unwrap()
                    .starts_with("progress: 1/3 cases")
            );
        }
        progress.finish();
    }
}

//! Shows the progress of `lookback explore` on standard error, and handles Ctrl-C.
//!
//! The search runs each of its phases through a [`Monitor`]: recovery programs, item programs and shrinking. A *phase*
//! is a future. The monitor returns its result, also after Ctrl-C, which only sets flags that ask the phase to stop
//! early.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use lookback_command::{Signals, counted};
use lookback_findings::finding::RecoveryPath;
use lookback_runner::run::Shared;

use crate::run::{Explorer, lock};
use crate::settings::CampaignControl;

const REDRAW_INTERVAL: Duration = Duration::from_millis(200);
/// The interval of progress lines where standard error is not a terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(10);
/// A larger total is not shown. It only occurs if `--minutes` limits the run, which then gets a step count that it
/// cannot reach.
const SHOWN_TOTAL_MAX: u64 = u32::MAX as u64;

/// Watches the phases of a run, and holds their stop flags.
pub struct Monitor {
    signals: Signals,
    /// Holds the stop flag of the item programs.
    item_control: Arc<CampaignControl>,
    /// Holds the stop flag of the recovery programs: one for each service that is explored.
    recovery_states: Vec<Arc<Shared>>,
    /// When the time of `--minutes` is up.
    ends_at: Option<Instant>,
}

impl Monitor {
    pub fn new(
        signals: Signals,
        item_control: &Arc<CampaignControl>,
        recovery_states: Vec<Arc<Shared>>,
        ends_at: Option<Instant>,
    ) -> Self {
        Self { signals, item_control: Arc::clone(item_control), recovery_states, ends_at }
    }

    /// Like [`Self::watch`], for a phase that counts `done` up to `total`. `unit` names what is counted, such as "item
    /// steps".
    pub async fn watch_count<T>(
        &mut self,
        unit: &'static str,
        done: &AtomicU64,
        total: u64,
        phase: impl Future<Output = T>,
    ) -> T {
        self.watch(|| count_text(unit, done, total), phase).await
    }

    /// Runs a phase, and shows the line of `progress` meanwhile. A signal asks the phase to stop.
    pub async fn watch<T>(&mut self, progress: impl Fn() -> String, phase: impl Future<Output = T>) -> T {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
        if let Ok(style) = ProgressStyle::with_template("{spinner} {wide_msg}") {
            bar.set_style(style);
        }
        // The bar is hidden if standard error is not a terminal.
        let interval = if bar.is_hidden() { LOG_INTERVAL } else { REDRAW_INTERVAL };
        let mut phase = Box::pin(phase);
        let mut ticks = tokio::time::interval_at(tokio::time::Instant::now() + interval, interval);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let result = loop {
            tokio::select! {
                result = &mut phase => break result,
                () = self.signals.next() => self.interrupt(),
                _ = ticks.tick() => {
                    let line = format!("{}, {}", progress(), self.time_text(bar.elapsed()));
                    if bar.is_hidden() {
                        lookback_command::print_diagnostic(&format!("progress: {line}"));
                    }
                    bar.set_message(line);
                }
            }
        };
        bar.finish_and_clear();
        result
    }

    /// Sets all stop flags. The running phase notices its flag, and returns what it has so far.
    fn interrupt(&self) {
        for shared in &self.recovery_states {
            shared.interrupted.store(true, Ordering::Relaxed);
        }
        self.item_control.ended.store(true, Ordering::Relaxed);
    }

    /// What is left of `--minutes`, or else the time that has `elapsed` in this phase.
    fn time_text(&self, elapsed: Duration) -> String {
        let now = Instant::now();
        match self.ends_at {
            Some(end) if end > now => format!("{} s left", (end - now).as_secs()),
            _ => format!("{} s", elapsed.as_secs()),
        }
    }
}

/// The progress line of the recovery programs. Steps are counted only when their program ends, which may take a minute,
/// so the line also has the number of requests to show that the run is not stuck.
pub fn recovery_progress(explorer: &Explorer, total: u64) -> String {
    // The run begins by probing which features the service offers. Until a program ends, the remaining features are the
    // only progress.
    let untested_count = explorer.untested_count.load(Ordering::Relaxed);
    let has_finished_steps = explorer.progress.load(Ordering::Relaxed) > 0;
    let mut line = if untested_count > 0 && !has_finished_steps {
        format!("testing features, {untested_count} to go")
    } else {
        count_text("recovery steps", &explorer.progress, total)
    };
    line += &format!(", {}", counted(explorer.pool.request_count(), "request"));
    // A path is a way to recover items, such as a backup. Omit the count until one is judged, because the service may
    // offer none.
    let judged = lock(&explorer.judged_paths).len();
    if judged > 0 {
        line += &format!(", {judged} of {} paths judged", RecoveryPath::ALL.len());
    }
    line
}

/// Words a count, such as "40/100 item steps", or "40 item steps" if only time limits the run.
fn count_text(unit: &str, done: &AtomicU64, total: u64) -> String {
    let done = done.load(Ordering::Relaxed);
    if total > SHOWN_TOTAL_MAX {
        return format!("{done} {unit}");
    }
    format!("{}/{total} {unit}", done.min(total))
}

//! Shows the progress of `lookback explore` on standard error, and handles Ctrl-C.
//!
//! The search runs each of its phases through a [`Monitor`]: recovery programs, item programs and shrinking.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use lookback_cases::run::Shared;
use lookback_command::{Signals, counted};

use crate::run::Explorer;
use crate::settings::CampaignControl;

const REDRAW_INTERVAL: Duration = Duration::from_millis(200);
/// The interval of progress lines where standard error is not a terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// Watches the phases of a run, and holds their stop flags.
pub struct Monitor {
    signals: Signals,
    /// Holds the stop flag of the random item operations.
    items: Arc<CampaignControl>,
    /// Holds the stop flag of the random backups and restores, for each build.
    recovery: Vec<Arc<Shared>>,
    /// When the time of `--minutes` is up.
    ends_at: Option<Instant>,
}

impl Monitor {
    pub fn new(
        signals: Signals,
        items: &Arc<CampaignControl>,
        recovery: Vec<Arc<Shared>>,
        ends_at: Option<Instant>,
    ) -> Self {
        Self {
            signals,
            items: Arc::clone(items),
            recovery,
            ends_at,
        }
    }

    /// Runs a phase that counts `done` up to `total`. A signal asks it to stop.
    pub async fn run<T>(
        &mut self,
        unit: &'static str,
        done: &AtomicU64,
        total: u64,
        phase: impl Future<Output = T>,
    ) -> T {
        self.watch(|| counts(unit, done, total), phase).await
    }

    /// Runs a phase, and shows the line of `progress` meanwhile. A signal asks the phase to stop.
    pub async fn watch<T>(
        &mut self,
        progress: impl Fn() -> String,
        phase: impl Future<Output = T>,
    ) -> T {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
        if let Ok(style) = ProgressStyle::with_template("{spinner} {wide_msg}") {
            bar.set_style(style);
        }
        let interval = if bar.is_hidden() {
            LOG_INTERVAL
        } else {
            REDRAW_INTERVAL
        };
        let mut phase = Box::pin(phase);
        let mut ticks = tokio::time::interval_at(tokio::time::Instant::now() + interval, interval);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let result = loop {
            tokio::select! {
                result = &mut phase => break result,
                () = self.signals.next() => self.interrupt(),
                _ = ticks.tick() => {
                    let line = format!("{}, {}", progress(), self.time(bar.elapsed()));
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

    fn interrupt(&self) {
        for shared in &self.recovery {
            shared.interrupted.store(true, Ordering::Relaxed);
        }
        self.items.ended.store(true, Ordering::Relaxed);
    }

    /// What is left of `--minutes`, or else the time that has `elapsed` in this phase.
    fn time(&self, elapsed: Duration) -> String {
        let now = Instant::now();
        match self.ends_at {
            Some(end) if end > now => format!("{} s left", (end - now).as_secs()),
            _ => format!("{} s", elapsed.as_secs()),
        }
    }
}

/// The progress line of the recovery programs. Steps are counted only when their program ends, which may take a minute, so the line
/// also has the number of requests to show that the run is not stuck.
pub fn recovery_progress(explorer: &Explorer, total: u64) -> String {
    let untested_count = explorer.untested_count.load(Ordering::Relaxed);
    let mut line = if untested_count > 0 && explorer.progress.load(Ordering::Relaxed) == 0 {
        format!("testing features, {untested_count} to go")
    } else {
        counts("recovery steps", &explorer.progress, total)
    };
    line += &format!(
        ", {}",
        counted(explorer.instances.request_count(), "request")
    );
    // Omit the count until a recovery path is judged, because the service may offer none.
    let (judged, all) = explorer.judged_paths();
    if judged > 0 {
        line += &format!(", {judged} of {all} paths judged");
    }
    line
}

/// Such as "40/100 item steps". A total that no run can reach stands for no limit, and is not shown.
fn counts(unit: &str, done: &AtomicU64, total: u64) -> String {
    let done = done.load(Ordering::Relaxed);
    if total > u64::from(u32::MAX) {
        return format!("{done} {unit}");
    }
    format!("{}/{total} {unit}", done.min(total))
}

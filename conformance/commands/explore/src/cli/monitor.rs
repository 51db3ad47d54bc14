//! Shows the progress of `lookback explore` on standard error, and handles Ctrl-C.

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
                () = self.signals.next() => {
                    for shared in &self.recovery {
                        shared.interrupted.store(true, Ordering::Relaxed);
                    }
                    self.items.ended.store(true, Ordering::Relaxed);
                }
                _ = ticks.tick() => {
                    let time = match self.ends_at.filter(|it| *it > Instant::now()) {
                        Some(at) => format!("{} s left", at.saturating_duration_since(Instant::now()).as_secs()),
                        None => format!("{} s", bar.elapsed().as_secs()),
                    };
                    let line = format!("{}, {time}", progress());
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
}

/// Steps count when their program ends, which may take a minute. Until then, the requests show that the run is not stuck.
pub fn recovery_progress(explorer: &Explorer, total: u64) -> String {
    let (judged, all) = explorer.judged_paths();
    let steps = match explorer.untested_count.load(Ordering::Relaxed) {
        count @ 1.. if explorer.progress.load(Ordering::Relaxed) == 0 => {
            format!("testing features, {count} to go")
        }
        _ => counts("recovery steps", &explorer.progress, total),
    };
    let requests = counted(explorer.instances.request_count(), "request");
    // A service may offer none.
    let paths = (judged > 0).then(|| format!(", {judged} of {all} paths judged"));
    format!("{steps}, {requests}{}", paths.unwrap_or_default())
}

/// A total that no run can reach stands for no limit.
fn counts(unit: &str, done: &AtomicU64, total: u64) -> String {
    match done.load(Ordering::Relaxed) {
        done if total > u64::from(u32::MAX) => format!("{done} {unit}"),
        done => format!("{}/{total} {unit}", done.min(total)),
    }
}

//! Progress on standard error: a bar in a terminal, a line at intervals in a log.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use tokio::task::JoinHandle;

/// The time between two lines in a log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// A progress bar with a status message. If standard error is not a terminal, it logs a line at intervals instead.
pub struct Bar {
    /// Public so that a command can customise the display.
    pub progress_bar: ProgressBar,
    /// The task that logs the progress while the bar is hidden.
    log_task: Option<JoinHandle<()>>,
}

impl Bar {
    /// Starts the display of a count up to `total`.
    pub fn new(total: u64, unit: &'static str, message: &'static str) -> Self {
        // The library hides the bar if standard error is not a terminal.
        let progress_bar = ProgressBar::new(total).with_prefix(unit).with_message(message);
        if let Ok(style) = ProgressStyle::with_template("{bar:30} {pos}/{len} {prefix}, {elapsed}, {msg}") {
            progress_bar.set_style(style);
        }
        let log_task = progress_bar.is_hidden().then(|| {
            tokio::spawn(log_periodically(progress_bar.clone(), LOG_INTERVAL, |line| crate::print_diagnostic(&line)))
        });
        if log_task.is_none() {
            progress_bar.enable_steady_tick(Duration::from_secs(1));
        }
        Self { progress_bar, log_task }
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
        write(format!("progress: {done}/{total} {}, {elapsed_s} s, {}", bar.prefix(), bar.message()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn progress_is_logged_even_when_no_case_finishes() {
        let progress = Bar::new(3, "cases", "");
        progress.progress_bar.inc(1);
        let (send, mut lines) = tokio::sync::mpsc::unbounded_channel();
        tokio::spawn(log_periodically(progress.progress_bar.clone(), Duration::from_millis(1), move |line| {
            drop(send.send(line))
        }));
        for _ in 0..2 {
            assert!(lines.recv().await.unwrap().starts_with("progress: 1/3 cases"));
        }
        progress.finish();
    }
}

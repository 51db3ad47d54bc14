//! Shows how far a run is, how long it will take, and which recovery paths have returned items.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use lookback_command::Bar;
use lookback_command::counted;
use lookback_workload::run::Progress;

/// Shows the progress of a load of `seconds` until `work` completes.
pub async fn with_progress<T>(seconds: f64, wait_s_max: f64, progress: &Progress, work: impl Future<Output = T>) -> T {
    let (total_s, started) = (seconds.ceil() as u64, Instant::now());
    let bar = Bar::new(total_s, "s of load", "");
    let refresh = async {
        let mut shown_s = 0;
        loop {
            let passed_s = progress.passed_s.load(Ordering::Relaxed).min(total_s);
            let left = time_left(passed_s, total_s, started.elapsed(), wait_s_max);
            let calls = counted(progress.calls.load(Ordering::Relaxed), "call");
            let paths = progress.paths.lock().map(|it| it.join(", "));
            let paths = paths.ok().filter(|it| !it.is_empty());
            let paths = paths.as_deref().unwrap_or("none yet");
            let message = format!("{left}; {calls}; paths to be judged: {paths}");
            bar.advance(passed_s.saturating_sub(shown_s), message);
            shown_s = passed_s;
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    let result = tokio::select! {
        result = work => result,
        never = refresh => never,
    };
    bar.finish();
    result
}

/// Describes the real time that is left. `passed_s` and `total_s` are on the service's clock, which may run faster.
fn time_left(passed_s: u64, total_s: u64, elapsed: Duration, wait_s_max: f64) -> String {
    match (passed_s, total_s - passed_s) {
        (0, _) => "starting".to_owned(),
        (_, 0) => format!("reading the last paths, at most {wait_s_max} s left for each"),
        (_, left_s) => {
            let left_s = elapsed.as_secs_f64() * left_s as f64 / passed_s as f64;
            format!("about {left_s:.0} s left")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_is_real_time() {
        let left = |passed_s| time_left(passed_s, 600, Duration::from_secs(10), 120.0);
        assert_eq!(left(200), "about 20 s left");
        assert!(left(600).contains("at most 120 s left"));
    }
}

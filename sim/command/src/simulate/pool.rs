//! A thread pool that delivers results in input order, so that output does not depend on the number of threads.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use lookback_command::CommandError;

use super::interrupt::Interrupt;

/// Runs `work` on `jobs` threads with a progress bar. `consume` receives the results in input order, and stops the pool
/// by returning false or an error. No work starts after an interrupt.
///
/// # Errors
/// The error of `consume`.
pub fn run_in_order<W: Sync, T: Send>(
    jobs: usize,
    inputs: &[W],
    progress_unit: &str,
    interrupt: &Interrupt,
    work: impl Fn(&W) -> T + Sync,
    mut consume: impl FnMut(&ProgressBar, &W, T) -> Result<bool, CommandError>,
) -> Result<(), CommandError> {
    let bar = progress_bar(inputs.len(), progress_unit);
    let next = AtomicUsize::new(0);
    let stopped = AtomicBool::new(false);
    let (sender, receiver) = mpsc::channel();
    let result = std::thread::scope(|scope| {
        for _ in 0..jobs.min(inputs.len()) {
            let sender = sender.clone();
            let (next, stopped, work) = (&next, &stopped, &work);
            scope.spawn(move || {
                while !stopped.load(Ordering::Relaxed) && !interrupt.is_requested() {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    let Some(input) = inputs.get(index) else {
                        break;
                    };
                    if sender.send((index, work(input))).is_err() {
                        break;
                    }
                }
            });
        }
        drop(sender);
        let mut completed = BTreeMap::new();
        let mut next_to_deliver = 0;
        for (index, output) in receiver {
            completed.insert(index, output);
            while let (Some(output), Some(input)) = (completed.remove(&next_to_deliver), inputs.get(next_to_deliver)) {
                next_to_deliver += 1;
                bar.inc(1);
                let should_continue = consume(&bar, input, output);
                if !matches!(should_continue, Ok(true)) {
                    stopped.store(true, Ordering::Relaxed);
                    return should_continue.map(drop);
                }
            }
        }
        Ok(())
    });
    bar.finish_and_clear();
    result
}

/// A progress bar that is drawn only on a terminal.
pub fn progress_bar(total: usize, unit: &str) -> ProgressBar {
    let bar = ProgressBar::with_draw_target(Some(total as u64), ProgressDrawTarget::stderr());
    let template = format!("{{bar:30}} {{pos}}/{{len}} {unit}, {{elapsed}}, {{msg}}");
    if let Ok(style) = ProgressStyle::with_template(&template) {
        bar.set_style(style);
    }
    bar
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Doubles `0..count` on `jobs` threads, and stops after `last`.
    fn collect_results(jobs: usize, count: u64, last: u64) -> Vec<u64> {
        let (inputs, mut results): (Vec<u64>, _) = ((0..count).collect(), Vec::new());
        let consume = |_: &ProgressBar, number: &u64, twice: u64| {
            results.push(twice);
            Ok(*number < last)
        };
        run_in_order(jobs, &inputs, "numbers", &Interrupt::default(), |it| it * 2, consume).unwrap();
        results
    }

    #[test]
    fn results_arrive_in_input_order_until_stopped() {
        for jobs in [1, 4] {
            let expected: Vec<u64> = (0..200).map(|number| number * 2).collect();
            assert_eq!(collect_results(jobs, 200, 999), expected);
            assert_eq!(collect_results(jobs, 200, 4), expected[..5]);
        }
    }
}

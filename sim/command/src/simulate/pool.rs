//! A thread pool that delivers results in input order, so that output does not depend on the number of threads.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use lookback_command::CommandError;

use super::interrupt::Interrupt;

/// Runs `work` on `jobs` threads with a progress bar. `take` receives the results in input order, and stops the pool by
/// returning false or an error. No work starts after an interrupt.
///
/// # Errors
/// The error of `take`.
pub fn in_order<W: Sync, T: Send>(
    jobs: usize,
    all: &[W],
    interrupt: &Interrupt,
    work: impl Fn(&W) -> T + Sync,
    mut take: impl FnMut(&ProgressBar, &W, T) -> Result<bool, CommandError>,
) -> Result<(), CommandError> {
    let bar = bar(all.len());
    let next = AtomicUsize::new(0);
    let over = AtomicBool::new(false);
    let (sender, receiver) = mpsc::channel();
    let sender = Mutex::new(sender);
    let result = std::thread::scope(|scope| {
        for _ in 0..jobs.min(all.len()) {
            let Ok(sender) = sender.lock().map(|sender| sender.clone()) else {
                continue;
            };
            let (next, over, work) = (&next, &over, &work);
            scope.spawn(move || {
                while !over.load(Ordering::Relaxed) && !interrupt.is_requested() {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    let Some(one) = all.get(index) else { break };
                    if sender.send((index, work(one))).is_err() {
                        break;
                    }
                }
            });
        }
        drop(sender);
        let mut early = BTreeMap::new();
        let mut due = 0;
        for (index, done) in receiver {
            early.insert(index, done);
            while let (Some(done), Some(one)) = (early.remove(&due), all.get(due)) {
                due += 1;
                bar.inc(1);
                let goes_on = take(&bar, one, done);
                if !matches!(goes_on, Ok(true)) {
                    over.store(true, Ordering::Relaxed);
                    return goes_on.map(drop);
                }
            }
        }
        Ok(())
    });
    bar.finish_and_clear();
    result
}

/// A progress bar that is drawn only on a terminal.
pub fn bar(seeds: usize) -> ProgressBar {
    let bar = ProgressBar::with_draw_target(Some(seeds as u64), ProgressDrawTarget::stderr());
    if let Ok(style) = ProgressStyle::with_template("{bar:30} {pos}/{len} seeds, {elapsed}, {msg}")
    {
        bar.set_style(style);
    }
    bar
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Doubles `0..all` on `jobs` threads, and stops after `last`.
    fn collect_results(jobs: usize, all: u64, last: u64) -> Vec<u64> {
        let (all, mut taken): (Vec<u64>, _) = ((0..all).collect(), Vec::new());
        let take = |_: &ProgressBar, number: &u64, twice: u64| {
            taken.push(twice);
            Ok(*number < last)
        };
        in_order(jobs, &all, &Interrupt::default(), |it| it * 2, take).unwrap();
        taken
    }

    #[test]
    fn results_arrive_in_input_order_until_stopped() {
        for jobs in [1, 4] {
            let wanted: Vec<u64> = (0..200).map(|number| number * 2).collect();
            assert_eq!(collect_results(jobs, 200, 999), wanted);
            assert_eq!(collect_results(jobs, 200, 4), wanted[..5]);
        }
    }
}

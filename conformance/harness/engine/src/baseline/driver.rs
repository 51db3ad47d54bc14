//! Runs the repetitions that a [comparison of two builds](super) needs, while the command may still be adding results.
//!
//! The command's *search* runs *samples* (cases or generated programs) on both builds. A result that is worse on the
//! changed build is a *suspect*. The *trial* asks for *turns* (repetitions on both builds) until it has decided whether
//! each suspect is real. The [`Driver`] has the command's [`Repeater`] run those turns.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};

use lookback_command::{CommandError, counted};
use lookback_gate::baseline::{Scope, Turn};
use tokio::sync::{Notify, watch};

use super::whole_run::WholeRun;
use super::{Job, Logs, Rules, RunPair, SampleRun, Suspect, Suspects};

/// Repeats samples on both builds. Each turn gets new processes if Lookback starts the builds, because some defects
/// last as long as a process, such as those that depend on the seed of a hash.
pub trait Repeater<R> {
    /// How many turns can run side by side.
    fn turns_max(&self) -> impl Future<Output = usize>;

    /// Runs the jobs of each turn, and returns its pairs. A turn that cannot be judged has none.
    fn repeat(&self, turns: &[Vec<Job>]) -> impl Future<Output = Result<Vec<Vec<RunPair<R>>>, CommandError>>;

    /// Runs again the `suspected` samples and all that may have led to their failures, or else everything. Returns
    /// whether the pairs can be judged.
    fn repeat_whole_run(
        &self,
        suspected: &[&str],
        on_pair: impl FnMut(RunPair<R>),
    ) -> impl Future<Output = Result<bool, CommandError>>;

    /// Stops all processes. Only then are the logs of incidents complete, because a process may abort at its stop.
    fn stop(&self) -> impl Future<Output = ()>;

    fn is_interrupted(&self) -> bool;
}

/// One comparison of two builds.
pub struct Driver<'a, R: SampleRun> {
    suspects: Mutex<Suspects<'a, R>>,
    /// Wakes the loop that runs the turns when there is a new pair, or when the search has ended.
    has_news: Notify,
    is_search_paused: watch::Sender<bool>,
}

impl<'a, R: SampleRun> Driver<'a, R> {
    pub fn new(rules: Rules<'a, R>) -> Self {
        Self {
            suspects: Mutex::new(Suspects::new(rules)),
            has_news: Notify::new(),
            is_search_paused: watch::Sender::new(false),
        }
    }

    /// What is known so far. This is a lock, so drop it before any other call of the driver.
    pub fn suspects(&self) -> MutexGuard<'_, Suspects<'a, R>> {
        crate::lock(&self.suspects)
    }

    /// Adds the first runs of a sample.
    pub fn add(&self, pair: RunPair<R>) {
        self.suspects().add(pair);
        self.has_news.notify_one();
    }

    pub fn has_regression(&self) -> bool {
        self.suspects().trial().has_confirmed_regression()
    }

    /// Waits while the trial is confirming a likely regression, which would end the search.
    pub async fn until_search_may_go_on(&self) {
        let mut is_paused = self.is_search_paused.subscribe();
        // That fails only after the sender is dropped, and `self` has it.
        let _ = is_paused.wait_for(|is_paused| !is_paused).await;
    }

    /// What is being repeated, for a progress display.
    pub fn progress(&self) -> Option<String> {
        let queue = &self.suspects().queue;
        if let Some(suspect) = queue.likely_regression() {
            let evidence = queue.trial.evidence(suspect);
            return Some(format!("confirming a regression ({evidence})"));
        }
        let count = queue.open().count();
        (count > 0).then(|| format!("repeating {}", counted(count, "difference")))
    }

    /// Runs `search`, which may [add](Self::add) pairs, and beside it the turns, until every suspect has its standing.
    ///
    /// # Errors
    /// The search has failed, or a build cannot be reached.
    pub async fn decide_beside<T>(
        &self,
        builds: &impl Repeater<R>,
        search: impl Future<Output = Result<T, CommandError>>,
    ) -> Result<T, CommandError> {
        let has_search_ended = AtomicBool::new(false);
        let search = async {
            let found = search.await;
            has_search_ended.store(true, Ordering::Relaxed);
            self.has_news.notify_one();
            found
        };
        let turns = async {
            while !builds.is_interrupted() {
                let has_ended = has_search_ended.load(Ordering::Relaxed);
                let has_worked = self.retry_baseline(builds).await? || self.take_turns(builds, has_ended).await?;
                if has_worked {
                    continue;
                }
                if has_ended {
                    break;
                }
                self.has_news.notified().await;
            }
            self.is_search_paused.send_replace(false);
            Ok::<(), CommandError>(())
        };
        let (found, ()) = futures::try_join!(search, turns)?;
        Ok(found)
    }

    /// Repeats the samples in which the baseline lacks a result. Returns whether there were any.
    async fn retry_baseline(&self, builds: &impl Repeater<R>) -> Result<bool, CommandError> {
        let jobs = self.suspects().take_retries();
        if jobs.is_empty() {
            return Ok(false);
        }
        for pair in builds.repeat(&[jobs]).await?.into_iter().flatten() {
            self.suspects().note_retry(pair);
        }
        Ok(true)
    }

    fn next_turns(&self, count_max: usize, has_search_ended: bool) -> Vec<Turn<Suspect>> {
        let queue = &mut self.suspects().queue;
        queue.start_trials();
        self.is_search_paused.send_replace(queue.may_end_search());
        queue.next_turns(count_max, has_search_ended)
    }

    /// Takes the turns that are due. Returns whether there were any.
    async fn take_turns(&self, builds: &impl Repeater<R>, has_search_ended: bool) -> Result<bool, CommandError> {
        // `turns_max` may start processes, which most comparisons never need, so first see whether any turn is due.
        if self.next_turns(1, has_search_ended).is_empty() {
            return Ok(false);
        }
        let turns = self.next_turns(builds.turns_max().await, has_search_ended);
        if let [turn] = turns.as_slice()
            && turn.scope == Scope::WholeRun
        {
            let mut whole = WholeRun::default();
            let count = |pair: RunPair<R>| self.suspects().count_in(&mut whole, &pair);
            let suspected = Vec::from_iter(turn.suspects.iter().filter_map(Suspect::sample));
            let is_judged = builds.repeat_whole_run(&suspected, count).await?;
            let whole = is_judged.then_some(&whole);
            self.suspects().note_whole_run(turn, whole);
            return Ok(true);
        }
        let jobs = Vec::from_iter(turns.iter().map(|it| self.suspects().queue.jobs(it)));
        for (turn, pairs) in turns.iter().zip(builds.repeat(&jobs).await?) {
            self.suspects().note_turn(turn, pairs);
        }
        Ok(true)
    }

    /// Stops the builds, and runs the trial for the change's incidents, such as crashes. Call this last. The turns run
    /// one at a time, because a log does not say which process has had an incident.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn decide_incidents(&self, builds: &impl Repeater<R>, logs: Logs<'_>) -> Result<(), CommandError> {
        builds.stop().await;
        while !builds.is_interrupted() {
            let Some(turn) = self.suspects().next_incident_turn(logs) else {
                break;
            };
            let start = logs.positions();
            let is_judged = match turn.scope {
                Scope::WholeRun => builds.repeat_whole_run(&[], drop).await?,
                Scope::Alone => {
                    let jobs = self.suspects().incident_jobs(&turn);
                    let pairs = builds.repeat(&[jobs]).await?;
                    pairs.iter().any(|it| !it.is_empty())
                }
            };
            builds.stop().await;
            let start = is_judged.then_some(start);
            self.suspects().note_incident_turn(&turn, logs, start);
        }
        Ok(())
    }
}

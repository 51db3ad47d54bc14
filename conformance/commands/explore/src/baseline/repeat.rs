//! Tells regressions from flaky results when two builds of a service are compared: the *baseline*, and the *change* that is under test. A
//! *sample* is a program or a saved case that runs on both. A result that was worse on the change once is a [`Suspect`], and this module
//! reruns it. `Builds::search_and_confirm` does so while the search goes on.
//!
//! The [`Trial`](lookback_gate::baseline::Trial) chooses what to rerun and counts the evidence. This module carries out its *turns*.
//! In each, both builds start in new processes and run the same samples. Suppose that a restore of program 7 lacked an item:
//!
//! - A turn of [`Scope::Alone`] runs only program 7, up to that restore. If the change fails in turn after turn and the baseline does
//!   not, it is a regression.
//! - If it does not recur alone, it may depend on what ran before. A turn of [`Scope::WholeRun`] then runs programs 0 to 7.
//! - If that does not tell the builds apart either, the suspect is *acquitted* as chance.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use futures::StreamExt as _;
use lookback_cases::finding::Tier;
use lookback_command::{CommandError, counted, print_diagnostic};
use lookback_gate::baseline::{Badness, Scope, Standing, Turn};

use super::build::{Job, Run};
use super::findings::Discrepancy;
use super::state::SuspectKey;
use super::suspect::{Recipe, Suspect};
use super::{Build, Builds};

/// How many times a turn runs the sample of an intermittent suspect, one that an earlier turn did not reproduce. The worst run counts.
const RARE_RUNS: usize = 3;

/// A suspect in one turn.
struct SuspectInTurn {
    key: SuspectKey,
    suspect: Suspect,
    /// How many times its sample runs on each build.
    run_count: usize,
}

/// How bad a suspect was in one turn. A `Badness` counts what is wrong, so greater is worse.
#[derive(Clone, Copy)]
struct TurnResult {
    on_baseline: Badness,
    on_change: Badness,
}

/// The results of a turn. A suspect that could not be judged has none.
type TurnResults = BTreeMap<SuspectKey, TurnResult>;

/// Both builds in new processes.
struct Renewed {
    baseline: Build,
    change: Build,
}

impl Renewed {
    /// Runs a sample on both builds at once. Returns the run on the baseline, and that on the change.
    async fn run_on_both(&self, recipe: &Recipe) -> Result<(Run, Run), CommandError> {
        let sample = recipe.sample();
        let job = Job {
            sample: &sample,
            wait_s_max: recipe.wait_s_max,
        };
        futures::try_join!(self.baseline.run_job(job), self.change.run_job(job))
    }

    /// Whether the clock of either build no longer advances as told, which makes correct results look wrong.
    async fn has_clock_error(&self) -> bool {
        self.baseline.explorer.clock_error().await.is_some()
            || self.change.explorer.clock_error().await.is_some()
    }
}

/// What a rerun of the whole search needs to know to count a *discrepancy*: something that one build gets wrong and the other does not.
struct DiscrepancyKind {
    /// Whether a result was wrong. It is `false` if the program has only ended early, without a verdict.
    is_of_check: bool,
    tier: Tier,
}

/// How many of the `discrepancies` of one build are of the kind of a suspect, and at least as severe.
fn badness_like(suspect: &Discrepancy, discrepancies: &[DiscrepancyKind]) -> Badness {
    // Tiers are ordered from the most severe.
    let is_alike =
        |it: &&DiscrepancyKind| it.is_of_check == suspect.is_of_check() && it.tier <= suspect.tier;
    Badness::of_count(discrepancies.iter().filter(is_alike).count())
}

/// Runs the jobs on a build, and then stops its processes. `None` if its clock has not advanced as told, which spoils the runs.
async fn run_and_stop(build: Build, jobs: &[Job<'_>]) -> Result<Option<Vec<Run>>, CommandError> {
    let runs = build.run_jobs(jobs).await?;
    if build.explorer.clock_error().await.is_some() {
        return Ok(None);
    }
    Ok(Some(runs))
}

impl Builds<'_> {
    /// What is being repeated, for a progress display.
    pub(crate) fn progress(&self) -> Option<String> {
        let state = self.state();
        if let Some(key) = state.likely_regression() {
            return Some(format!(
                "confirming a regression ({})",
                state.trial.evidence(&key)
            ));
        }
        match state.open.len() {
            0 => None,
            count => Some(format!("repeating {}", counted(count, "difference"))),
        }
    }

    /// Runs turns until the search has ended and every suspect is decided, or until the run is interrupted.
    pub(super) async fn take_turns(&self) -> Result<(), CommandError> {
        while !self.is_interrupted() {
            let has_search_ended = self.has_search_ended.load(Ordering::Relaxed);
            match self.next_turn(has_search_ended) {
                Some(turn) => self.take_turn(&turn).await?,
                None if has_search_ended => break,
                None => self.wake_repeater.notified().await,
            }
        }
        self.is_search_paused.send_replace(false);
        Ok(())
    }

    /// Chooses the next turn. A suspect that is likely to be confirmed gets every turn. Without `--keep-going` its confirmation ends
    /// the run, so the search is paused meanwhile.
    fn next_turn(&self, has_search_ended: bool) -> Option<Turn<SuspectKey>> {
        let keeps_going = self.plan.keeps_going;
        let mut state = self.state();
        state.close_decided();
        state.start_trials(keeps_going);
        let likely = state.likely_regression();
        self.is_search_paused
            .send_replace(likely.is_some() && !keeps_going);
        match likely {
            Some(key) => Some(Turn {
                scope: Scope::Alone,
                suspects: vec![key],
            }),
            None => {
                let turns_max = 1;
                state.trial.next_turns(turns_max, has_search_ended).pop()
            }
        }
    }

    /// Runs one turn, and tells the trial its results.
    async fn take_turn(&self, turn: &Turn<SuspectKey>) -> Result<(), CommandError> {
        let suspects = self.suspects_of(turn);
        let mut results = TurnResults::new();
        if !self.has_given_up() {
            results = match turn.scope {
                Scope::Alone => self.repeat_alone(&suspects).await?,
                Scope::WholeRun => self.repeat_search(&suspects).await?,
            };
        }
        // Discard the results if the time limit cut the turn short. They would wrongly count as evidence that the suspects are chance.
        if self.has_given_up() {
            results.clear();
        }
        let mut state = self.state();
        for SuspectInTurn { key, .. } in &suspects {
            let result = results.get(key).map(|it| [it.on_baseline, it.on_change]);
            state.trial.note(key, turn.scope, result);
        }
        Ok(())
    }

    fn suspects_of(&self, turn: &Turn<SuspectKey>) -> Vec<SuspectInTurn> {
        let state = self.state();
        let mut suspects = Vec::new();
        for key in &turn.suspects {
            let Some(suspect) = state.open.get(key) else {
                continue;
            };
            let run_count = if state.trial.has_missed_a_rerun(key) {
                RARE_RUNS
            } else {
                1
            };
            suspects.push(SuspectInTurn {
                key: *key,
                suspect: suspect.clone(),
                run_count,
            });
        }
        suspects
    }

    /// Starts both builds in new processes. Returns `None` if either fails to start, which makes only this turn inconclusive.
    async fn renewed(&self, scope: Scope) -> Option<Renewed> {
        match futures::try_join!(self.baseline.renewed(scope), self.change.renewed(scope)) {
            Ok((baseline, change)) => Some(Renewed { baseline, change }),
            Err(error) => {
                lookback_command::warn(&format!("a repetition is not judged: {error}"));
                None
            }
        }
    }

    /// Runs the sample of each suspect by itself.
    async fn repeat_alone(&self, suspects: &[SuspectInTurn]) -> Result<TurnResults, CommandError> {
        let mut jobs = Vec::new();
        for in_turn in suspects {
            let job = Job::of(in_turn.suspect.sample());
            jobs.extend(std::iter::repeat_n(job, in_turn.run_count));
        }
        let Some(Renewed { baseline, change }) = self.renewed(Scope::Alone).await else {
            return Ok(TurnResults::new());
        };
        let runs = futures::try_join!(run_and_stop(baseline, &jobs), run_and_stop(change, &jobs))?;
        let (Some(mut baseline_runs), Some(mut change_runs)) = runs else {
            return Ok(TurnResults::new());
        };

        // The runs are in the order of the jobs, so each suspect takes its own from the front.
        let mut results = TurnResults::new();
        for SuspectInTurn {
            key,
            suspect,
            run_count,
        } in suspects
        {
            let on_baseline = self.worst_badness(suspect, baseline_runs.drain(..*run_count));
            let on_change = self.worst_badness(suspect, change_runs.drain(..*run_count));
            if let (Some(on_baseline), Some(on_change)) = (on_baseline, on_change) {
                results.insert(
                    *key,
                    TurnResult {
                        on_baseline,
                        on_change,
                    },
                );
            }
        }
        Ok(results)
    }

    /// The worst result for the suspect among the reruns on one build. `None` if none of them has judged the result in question.
    fn worst_badness(
        &self,
        suspect: &Suspect,
        reruns: impl Iterator<Item = Run>,
    ) -> Option<Badness> {
        reruns
            .filter_map(|rerun| rerun.badness(&suspect.discrepancy, &suspect.first_runs, self.tier))
            .max()
    }

    /// Repeats the search up to the last of these suspects.
    ///
    /// A service that degrades over a long run fails in different programs each time. So count all discrepancies of a build that are at
    /// least as severe as the suspect, except those already found to be chance.
    async fn repeat_search(&self, suspects: &[SuspectInTurn]) -> Result<TurnResults, CommandError> {
        let differences = counted(suspects.len(), "difference");
        print_diagnostic(&format!(
            "progress: the whole search again, for {differences} that did not recur alone"
        ));
        let recipes = self.recipes_up_to_last(suspects);
        let Some(builds) = &self.renewed(Scope::WholeRun).await else {
            return Ok(TurnResults::new());
        };
        let reruns = recipes.iter().map(|recipe| builds.run_on_both(recipe));
        let mut reruns = futures::stream::iter(reruns)
            .buffered(builds.change.jobs())
            .enumerate();
        let mut of_baseline = Vec::new();
        let mut of_change = Vec::new();
        while let Some((sample_number, runs)) = reruns.next().await {
            let (on_baseline, on_change) = runs?;
            of_baseline.extend(self.unexplained_discrepancies(
                sample_number,
                &on_baseline,
                &on_change,
            ));
            of_change.extend(self.unexplained_discrepancies(
                sample_number,
                &on_change,
                &on_baseline,
            ));
        }
        let mut results = TurnResults::new();
        if builds.has_clock_error().await {
            return Ok(results);
        }
        for SuspectInTurn { key, suspect, .. } in suspects {
            let result = TurnResult {
                on_baseline: badness_like(&suspect.discrepancy, &of_baseline),
                on_change: badness_like(&suspect.discrepancy, &of_change),
            };
            results.insert(*key, result);
        }
        Ok(results)
    }

    /// The recipes that regenerate the samples of the search, from its first to the last that has raised one of these suspects.
    fn recipes_up_to_last(&self, suspects: &[SuspectInTurn]) -> Vec<Recipe> {
        let Some(last) = suspects.iter().map(|it| it.suspect.sample_number).max() else {
            return Vec::new();
        };
        self.state()
            .recipes
            .iter()
            .take(last + 1)
            .cloned()
            .collect()
    }

    /// What `run` gets wrong and `other` does not, apart from what `--accept` allows or what has already been found to be chance.
    fn unexplained_discrepancies(
        &self,
        sample_number: usize,
        run: &Run,
        other: &Run,
    ) -> Vec<DiscrepancyKind> {
        let state = self.state();
        let mut kinds = Vec::new();
        for discrepancy in state.discrepancies(run, other, self.tier) {
            if discrepancy.standing == Standing::Worse
                && !state.is_acquitted(sample_number, &discrepancy)
            {
                kinds.push(DiscrepancyKind {
                    is_of_check: discrepancy.is_of_check(),
                    tier: discrepancy.tier,
                });
            }
        }
        kinds
    }
}

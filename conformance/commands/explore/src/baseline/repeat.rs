//! Reruns suspects on both builds, to separate regressions from flaky results. `Builds::decide` runs this beside the search.
//!
//! - A *sample* is a program or saved case, and a *loss* is a check that one build gets wrong and the other does not.
//! - A *suspect* is a loss of the change that is not confirmed yet.
//! - The [*trial*](lookback_gate::baseline::Trial) chooses what to rerun, and confirms a suspect or *acquits* it as chance.
//! - A *turn* is one round of reruns: of each suspect's own sample, or of the whole search.

use std::sync::atomic::Ordering;

use futures::StreamExt as _;
use lookback_cases::tier::Tier;
use lookback_command::{CommandError, counted, print_diagnostic};
use lookback_gate::baseline::{Badness, Scope, Standing, Turn};

use super::build::{Job, Run};
use super::findings::Loss;
use super::state::SuspectKey;
use super::suspect::{Recipe, Suspect};
use super::{Build, Builds};

/// How many times a turn runs the sample of an intermittent suspect, one that an earlier turn did not reproduce. The worst run counts.
const RARE_RUNS: usize = 3;

/// A suspect in one turn.
struct Repeated {
    key: SuspectKey,
    suspect: Suspect,
    run_count: usize,
}

/// How bad a suspect was in a turn, on the baseline and on the change. `None` if that could not be judged.
type TurnResult = Option<[Badness; 2]>;

/// Both builds in new processes.
struct Renewed {
    baseline: Build,
    change: Build,
}

impl Renewed {
    /// Whether the clock of either build no longer advances as told, which makes correct results look wrong.
    async fn has_clock_error(&self) -> bool {
        self.baseline.explorer.clock_error().await.is_some()
            || self.change.explorer.clock_error().await.is_some()
    }
}

/// The properties of a loss that are needed to count it in a rerun of the whole search.
struct LossKind {
    /// `false` if a program has only ended without a verdict.
    is_of_check: bool,
    tier: Tier,
}

/// How many of the `losses` of one build are of the kind of a suspect, and at least as severe.
fn badness_like(suspect: &Loss, losses: &[LossKind]) -> Badness {
    let alike = losses
        .iter()
        .filter(|it| it.is_of_check == suspect.check.is_some() && it.tier <= suspect.tier);
    // `Badness` holds three counts, the most important first. A rerun of the whole search needs only one.
    let loss_count = alike.count();
    Badness([loss_count, 0, 0])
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
        while !self.control.ended.load(Ordering::Relaxed) {
            let has_searched = self.has_searched.load(Ordering::Relaxed);
            match self.next_turn(has_searched) {
                Some(turn) => self.take_turn(&turn).await?,
                None if has_searched => break,
                None => self.news.notified().await,
            }
        }
        self.is_search_paused.send_replace(false);
        Ok(())
    }

    /// Chooses the next turn. A suspect that is likely to be confirmed gets every turn. Without `--keep-going` its confirmation ends
    /// the run, so the search is paused meanwhile.
    fn next_turn(&self, has_searched: bool) -> Option<Turn<SuspectKey>> {
        let keeps_going = self.plan.keeps_going;
        let mut state = self.state();
        state.close_decided();
        state.admit(keeps_going);
        let likely = state.likely_regression();
        self.is_search_paused
            .send_replace(likely.is_some() && !keeps_going);
        match likely {
            Some(key) => Some(Turn {
                scope: Scope::Alone,
                suspects: vec![key],
            }),
            None => state.trial.next_turns(1, has_searched).pop(),
        }
    }

    async fn take_turn(&self, turn: &Turn<SuspectKey>) -> Result<(), CommandError> {
        let suspects = self.suspects_of(turn);
        let mut results = match turn.scope {
            _ if self.has_given_up() => Vec::new(),
            Scope::Alone => self.repeat_alone(&suspects).await?,
            Scope::WholeRun => self.repeat_search(&suspects).await?,
        };
        // Discard the results if the time limit cut the turn short. They would wrongly count as evidence that the suspects are chance.
        if self.has_given_up() {
            results.clear();
        }
        let mut state = self.state();
        for (position, repeated) in suspects.iter().enumerate() {
            let result = results.get_mut(position).and_then(Option::take);
            state.trial.note(&repeated.key, turn.scope, result);
        }
        Ok(())
    }

    fn suspects_of(&self, turn: &Turn<SuspectKey>) -> Vec<Repeated> {
        let state = self.state();
        let suspects = turn.suspects.iter().filter_map(|key| {
            Some(Repeated {
                key: *key,
                suspect: state.open.get(key)?.clone(),
                run_count: if state.trial.is_rare(key) {
                    RARE_RUNS
                } else {
                    1
                },
            })
        });
        suspects.collect()
    }

    /// Starts both builds in new processes. Returns `None` if either fails to start, which makes only this turn inconclusive.
    async fn renewed(&self, scope: Scope) -> Option<Renewed> {
        match futures::try_join!(self.baseline.renewed(scope), self.change.renewed(scope)) {
            Ok((baseline, change)) => Some(Renewed { baseline, change }),
            Err(error) => {
                print_diagnostic(&format!("warning: a repetition is not judged: {error}"));
                None
            }
        }
    }

    /// Runs the sample of each suspect by itself. Returns one result for each suspect, or none if the turn cannot be judged.
    async fn repeat_alone(&self, suspects: &[Repeated]) -> Result<Vec<TurnResult>, CommandError> {
        let mut jobs = Vec::new();
        for repeated in suspects {
            jobs.extend(std::iter::repeat_n(
                Job::of(repeated.suspect.sample()),
                repeated.run_count,
            ));
        }
        let Some(Renewed { baseline, change }) = self.renewed(Scope::Alone).await else {
            return Ok(Vec::new());
        };
        let run_on = async |build: Build| {
            let runs = build.run_jobs(&jobs).await?;
            let has_followed_clock = build.explorer.clock_error().await.is_none();
            Ok::<_, CommandError>(has_followed_clock.then_some(runs))
        };
        let (Some(on_baseline), Some(on_change)) =
            futures::try_join!(run_on(baseline), run_on(change))?
        else {
            return Ok(Vec::new());
        };

        let mut on_baseline = on_baseline.into_iter();
        let mut on_change = on_change.into_iter();
        let results = suspects.iter().map(
            |Repeated {
                 suspect, run_count, ..
             }| {
                let badness = |run: Run| run.badness(&suspect.loss, &suspect.first, self.tier);
                let of_baseline = on_baseline
                    .by_ref()
                    .take(*run_count)
                    .filter_map(badness)
                    .max();
                let of_change = on_change
                    .by_ref()
                    .take(*run_count)
                    .filter_map(badness)
                    .max();
                Some([of_baseline?, of_change?])
            },
        );
        Ok(results.collect())
    }

    /// Repeats the search up to the last of these suspects. Returns one result for each, or none if the turn cannot be judged.
    ///
    /// A service that degrades over a long run fails in different programs each time. So count all losses of a build that are at least
    /// as severe as the suspect, except those already found to be chance.
    async fn repeat_search(&self, suspects: &[Repeated]) -> Result<Vec<TurnResult>, CommandError> {
        let differences = counted(suspects.len(), "difference");
        print_diagnostic(&format!(
            "progress: the whole search again, for {differences} that did not recur alone"
        ));
        let sample_count = suspects
            .iter()
            .map(|it| it.suspect.sample_number + 1)
            .max()
            .unwrap_or(0);
        let recipes: Vec<Recipe> = self
            .state()
            .sent
            .iter()
            .take(sample_count)
            .cloned()
            .collect();
        let Some(builds) = &self.renewed(Scope::WholeRun).await else {
            return Ok(Vec::new());
        };
        let repetitions = recipes
            .iter()
            .enumerate()
            .map(|(number, recipe)| async move {
                let job = Job {
                    sample: &recipe.sample(),
                    wait_s_max: recipe.wait_s_max,
                };
                let runs =
                    futures::try_join!(builds.baseline.run_job(job), builds.change.run_job(job))?;
                Ok::<_, CommandError>((number, runs))
            });
        let mut repetitions = futures::stream::iter(repetitions).buffered(builds.change.jobs());
        let mut of_baseline = Vec::new();
        let mut of_change = Vec::new();
        while let Some(repetition) = repetitions.next().await {
            let (number, (on_baseline, on_change)) = repetition?;
            of_baseline.extend(self.unacquitted_losses(number, &on_baseline, &on_change));
            of_change.extend(self.unacquitted_losses(number, &on_change, &on_baseline));
        }
        if builds.has_clock_error().await {
            return Ok(Vec::new());
        }
        let results = suspects.iter().map(|repeated| {
            let loss = &repeated.suspect.loss;
            Some([
                badness_like(loss, &of_baseline),
                badness_like(loss, &of_change),
            ])
        });
        Ok(results.collect())
    }

    /// The losses of `run` against `other`, two runs of the same sample, without those that are accepted or already found to be chance.
    fn unacquitted_losses(&self, sample_number: usize, run: &Run, other: &Run) -> Vec<LossKind> {
        let state = self.state();
        state
            .losses(run, other, self.tier)
            .into_iter()
            .filter(|loss| {
                loss.standing == Standing::Worse && !state.is_acquitted(sample_number, loss)
            })
            .map(|loss| LossKind {
                is_of_check: loss.check.is_some(),
                tier: loss.tier,
            })
            .collect()
    }
}

//! Repeats on both builds what the [trial](lookback_gate::baseline::Trial) asks for.

use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use futures::StreamExt as _;
use lookback_cases::tier::Tier;
use lookback_command::{CommandError, counted, print_diagnostic};
use lookback_gate::baseline::{Badness, Charge, Entry, Scope, Standing, Turn};

use super::build::{Run, Sample};
use super::findings::Loss;
use super::{Build, Builds, State};

/// How often one turn runs the sample of a suspect that has stayed away from a turn. The worst run counts.
const RARE_RUNS: usize = 3;

/// A sample of the search, with its runs on the baseline and on the change.
pub(super) struct Sent {
    pub sample: Sample,
    pub runs: [Run; 2],
}

/// All that the search keeps of a sample without a suspect, so that its memory does not grow with its steps.
#[derive(Clone)]
pub(super) struct Recipe {
    /// The limit of its waits, if that is not `--max-wait`.
    pub wait_s_max: Option<u64>,
    draw: Arc<dyn Fn() -> Option<Sample> + Send + Sync>,
}

impl Recipe {
    pub fn new(
        wait_s_max: Option<u64>,
        draw: impl Fn() -> Option<Sample> + Send + Sync + 'static,
    ) -> Self {
        let draw = Arc::new(draw);
        Self { wait_s_max, draw }
    }
}

#[derive(Clone)]
pub(super) struct Suspect {
    sample: OnceLock<Sample>,
    pub loss: Loss,
    /// The position of its sample in [`State::sent`].
    number: usize,
    pub first: Arc<Sent>,
    pub evidence: String,
}

impl Suspect {
    pub fn new(loss: Loss, number: usize, first: Arc<Sent>) -> Self {
        Self {
            sample: OnceLock::new(),
            loss,
            number,
            first,
            evidence: String::new(),
        }
    }

    /// Its sample, up to its step. One defect raises hundreds of suspects, and only the few that are repeated need this copy.
    pub fn sample(&self) -> &Sample {
        let is_at_step = self
            .loss
            .check
            .as_ref()
            .is_some_and(|it| !it.is_incidental());
        self.sample.get_or_init(|| {
            self.first
                .sample
                .up_to(self.loss.step.filter(|_| is_at_step))
        })
    }

    /// About how long one repetition takes.
    fn cost_ms(&self) -> u64 {
        let (Sample::Case { case, .. }, [_, Run::Case(change)]) =
            (&self.first.sample, &self.first.runs)
        else {
            return 0;
        };
        let share = self
            .loss
            .step
            .map_or(1.0, |it| it as f64 / case.steps.len() as f64);
        (1000.0 * share * change.run.took_s) as u64
    }

    fn charge(&self) -> Charge {
        match (&self.loss.check, self.loss.tier) {
            (None, _) => Charge::NoVerdict,
            (_, Tier::Data) => Charge::Grave,
            _ => Charge::Defect,
        }
    }

    pub fn entry(&self, standing: Standing) -> Entry {
        let entry = self.loss.entry(standing, &self.first.sample);
        let entry = entry.with("evidence", &self.evidence);
        match standing <= Standing::Undecided {
            true => entry.with("accept", format!("--accept {}", self.loss.name)),
            false => entry,
        }
    }
}

impl Loss {
    pub(super) fn entry(&self, standing: Standing, sample: &Sample) -> Entry {
        let mut entry = Entry::new(standing, &self.title);
        let mut sides = self.sides.clone();
        if standing == Standing::Better {
            std::mem::swap(&mut sides.baseline, &mut sides.change);
        }
        (entry.sides, entry.events) = (Some(sides), self.events.clone());
        let saved = match sample {
            Sample::Case { case, program } if program.is_none() => case.id.as_str(),
            _ => "",
        };
        let clause = self.clause.as_deref().unwrap_or_default();
        let facts = [("case", saved), ("step", &self.place), ("clause", clause)].into_iter();
        let facts = facts.filter(|(_, text)| !text.is_empty());
        facts.fold(entry, |entry, (label, text)| entry.with(label, text))
    }
}

impl State {
    /// Passes the waiting suspects to the trial. While one with the same cause recurs, another would only cost time.
    fn admit(&mut self, keeps_going: bool) {
        self.waiting.sort_by_key(|it| (it.loss.tier, it.cost_ms()));
        for suspect in std::mem::take(&mut self.waiting) {
            let title = &suspect.loss.title;
            let is_needless = match suspect.charge() {
                _ if self.trial.is_red() && !keeps_going => true,
                Charge::NoVerdict => self.has(Standing::Undecided, title),
                _ => self.has(Standing::Worse, title),
            };
            let is_promising = |key| {
                (!self.trial.is_rare(key) || self.trial.recurs(key))
                    && !self.trial.needs_whole_run(key)
            };
            let mut open = self.open.iter();
            if open.any(|(key, it)| it.loss.title == *title && is_promising(key)) {
                self.waiting.push(suspect);
            } else if !is_needless {
                self.suspect_count += 1;
                self.trial
                    .raise(self.suspect_count, suspect.charge(), Scope::Alone);
                self.open.insert(self.suspect_count, suspect);
            }
        }
    }

    /// The cheapest suspect that is likely to fail the gate. The others wait, because they need only two turns after its proof.
    fn likely_regression(&self) -> Option<usize> {
        let recurring = self.open.iter().filter(|(key, it)| {
            !self.trial.is_red()
                && self.trial.recurs(key)
                && it.charge() != Charge::NoVerdict
                && !self.trial.needs_whole_run(key)
        });
        let cheapest = recurring.min_by_key(|(key, it)| (self.trial.is_rare(key), it.cost_ms()));
        cheapest.map(|(key, _)| *key)
    }

    /// Makes entries of the suspects that have their standing.
    fn close(&mut self) {
        for (key, mut suspect) in std::mem::take(&mut self.open) {
            let Some(standing) = self.trial.standing(&key) else {
                self.open.insert(key, suspect);
                continue;
            };
            suspect.evidence = self.trial.evidence(&key);
            let is_new = !self.has(standing, &suspect.loss.title);
            self.add(suspect.loss.tier, suspect.entry(standing));
            self.acquitted.extend(
                (standing == Standing::Unsteady)
                    .then(|| (suspect.number, suspect.loss.check.clone())),
            );
            if standing == Standing::Worse && is_new {
                let needs_whole_run = self.trial.needs_whole_run(&key);
                self.worse.push((suspect, needs_whole_run));
            }
        }
    }
}

impl Builds<'_> {
    /// What is being repeated, for a progress display.
    pub(crate) fn progress(&self) -> Option<String> {
        let state = self.state();
        let repeating = format!("repeating {}", counted(state.open.len(), "difference"));
        match state.likely_regression() {
            Some(key) => Some(format!(
                "confirming a regression ({})",
                state.trial.evidence(&key)
            )),
            None => (!state.open.is_empty()).then_some(repeating),
        }
    }

    /// Decides about every suspect, until the search has ended.
    pub(super) async fn take_turns(&self) -> Result<(), CommandError> {
        while !self.control.ended.load(Ordering::Relaxed) {
            let has_searched = self.has_searched.load(Ordering::Relaxed);
            let turn = {
                let mut state = self.state();
                state.close();
                state.admit(self.plan.keeps_going);
                let likely = state.likely_regression();
                self.is_search_paused
                    .send_replace(likely.is_some() && !self.plan.keeps_going);
                let turn = likely.map(|key| Turn {
                    scope: Scope::Alone,
                    suspects: vec![key],
                });
                turn.or_else(|| state.trial.next_turns(1, has_searched).pop())
            };
            match turn {
                Some(turn) => self.take_turn(&turn).await?,
                None if has_searched => break,
                None => self.news.notified().await,
            }
        }
        self.is_search_paused.send_replace(false);
        Ok(())
    }

    async fn take_turn(&self, turn: &Turn<usize>) -> Result<(), CommandError> {
        let suspects = {
            let state = self.state();
            let suspects = turn.suspects.iter().filter_map(|key| {
                let run_count = if state.trial.is_rare(key) {
                    RARE_RUNS
                } else {
                    1
                };
                Some((*key, state.open.get(key)?.clone(), run_count))
            });
            Vec::from_iter(suspects)
        };
        let mut pairs = match turn.scope {
            _ if self.has_given_up() => Vec::new(),
            Scope::Alone => self.repeat_alone(&suspects).await?,
            Scope::WholeRun => self.repeat_all(&suspects).await?,
        };
        // A turn that was cut short would acquit its suspects.
        if self.has_given_up() {
            pairs.clear();
        }
        let (mut state, mut pairs) = (self.state(), pairs.into_iter());
        for (key, ..) in &suspects {
            state.trial.note(key, turn.scope, pairs.next().flatten());
        }
        Ok(())
    }

    /// The baseline and the change in new processes. `None` if one does not start, which leaves only this turn unjudged.
    async fn renewed(&self, scope: Scope) -> Option<(Build, Build)> {
        let renewed = futures::try_join!(self.baseline.renewed(scope), self.change.renewed(scope));
        let warn = |error: &CommandError| {
            print_diagnostic(&format!("warning: a repetition is not judged: {error}"))
        };
        renewed.inspect_err(warn).ok()
    }

    /// Runs samples on new processes of both builds. `None` if one has not started, or a clock has stood.
    async fn on_both(
        &self,
        samples: &[(&Sample, Option<u64>)],
    ) -> Result<Option<[Vec<Run>; 2]>, CommandError> {
        let Some((baseline, change)) = self.renewed(Scope::Alone).await else {
            return Ok(None);
        };
        let run = async |build: Build| {
            let runs = build.run_all(samples).await?;
            let has_followed = build.explorer.clock_error().await.is_none();
            Ok::<_, CommandError>(has_followed.then_some(runs))
        };
        let (on_baseline, on_change) = futures::try_join!(run(baseline), run(change))?;
        Ok(on_baseline.zip(on_change).map(Into::into))
    }

    async fn repeat_alone(
        &self,
        suspects: &[(usize, Suspect, usize)],
    ) -> Result<Vec<Option<[Badness; 2]>>, CommandError> {
        let samples = suspects
            .iter()
            .flat_map(|(_, it, count)| vec![(it.sample(), None); *count]);
        let Some(runs) = self.on_both(&Vec::from_iter(samples)).await? else {
            return Ok(Vec::new());
        };
        let mut runs = runs.map(Vec::into_iter);
        let pairs = suspects.iter().map(|(_, suspect, count)| {
            let badness = |run: Run| run.badness(&suspect.loss, &suspect.first.runs, self.tier);
            let [baseline, change] = runs
                .each_mut()
                .map(|it| it.take(*count).filter_map(badness).max());
            Some([baseline?, change?])
        });
        Ok(pairs.collect())
    }

    /// Repeats the search up to the last of these suspects. What wears out strikes other programs in each run, so any loss beside
    /// the other build counts that is as severe as the suspect's, and has not been acquitted.
    async fn repeat_all(
        &self,
        suspects: &[(usize, Suspect, usize)],
    ) -> Result<Vec<Option<[Badness; 2]>>, CommandError> {
        let what = counted(suspects.len(), "difference");
        print_diagnostic(&format!(
            "progress: the whole search again, for {what} that did not recur alone"
        ));
        let count = suspects.iter().map(|it| it.1.number + 1).max().unwrap_or(0);
        let sent = Vec::from_iter(self.state().sent.iter().take(count).cloned());
        let Some((baseline, change)) = &self.renewed(Scope::WholeRun).await else {
            return Ok(Vec::new());
        };
        let repetitions = sent.iter().enumerate().map(|(number, recipe)| async move {
            let sample = (recipe.draw)();
            let samples = Vec::from_iter(sample.iter().map(|it| (it, recipe.wait_s_max)));
            let runs = futures::try_join!(baseline.run_all(&samples), change.run_all(&samples))?;
            Ok::<_, CommandError>((number, runs))
        });
        let mut repetitions = futures::stream::iter(repetitions).buffered(change.jobs());
        // For each build, whether each loss is that of a check, and its tier.
        let mut losses = [Vec::new(), Vec::new()];
        while let Some(repetition) = repetitions.next().await {
            let ((number, (on_baseline, on_change)), state) = (repetition?, self.state());
            let pairs = on_baseline.iter().zip(&on_change);
            let pairs = pairs.flat_map(|(one, other)| [(one, other), (other, one)]);
            for ((run, other), kept) in pairs.zip(&mut losses) {
                let own = state
                    .losses(run, other, self.tier)
                    .into_iter()
                    .filter(|it| {
                        it.standing == Standing::Worse
                            && !state.acquitted.contains(&(number, it.check.clone()))
                    });
                kept.extend(own.map(|it| (it.check.is_some(), it.tier)));
            }
        }
        for build in [baseline, change] {
            if build.explorer.clock_error().await.is_some() {
                return Ok(Vec::new());
            }
        }
        let pairs = suspects.iter().map(|(_, Suspect { loss, .. }, _)| {
            let is_alike = |it: &&(bool, Tier)| it.0 == loss.check.is_some() && it.1 <= loss.tier;
            Some(
                losses
                    .each_ref()
                    .map(|it| Badness([it.iter().filter(is_alike).count(), 0, 0])),
            )
        });
        Ok(pairs.collect())
    }
}

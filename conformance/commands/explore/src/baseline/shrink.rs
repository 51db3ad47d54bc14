//! Shrinks what got worse to the smallest program that the baseline gets right and the change gets wrong.

use std::path::{Path, PathBuf};

use lookback_command::CommandError;
use lookback_gate::baseline::Standing;
use lookback_traffic::program::Program;

use super::Builds;
use super::build::{Run, Sample};
use super::findings::Loss;
use super::suspect::Suspect;
use crate::campaign::Pair;
use crate::recovery::{Finding, model_failure};
use crate::save::{item_case, write_case};
use crate::shrink::shrink_by;

/// A case that shows a cause.
pub struct Saved {
    pub title: String,
    pub path: PathBuf,
}

impl Builds<'_> {
    /// Shrinks the programs of the most important causes that got worse, and saves them in `folder`. `command` repeats the run.
    ///
    /// # Errors
    /// A case cannot be written.
    pub async fn save(
        &self,
        folder: &Path,
        options: &crate::save::Options,
        command: &str,
    ) -> Result<Vec<Saved>, CommandError> {
        let mut worse = std::mem::take(&mut self.state().worse);
        worse.sort_by_key(|(it, _)| it.loss.tier);
        // No single program shows what needs the whole run.
        let shrinks = (worse.iter_mut())
            .filter_map(|(suspect, needs_whole_run)| (!*needs_whole_run).then_some(suspect))
            .take(options.findings_max)
            .map(|suspect| async {
                let (name, text) = match suspect.sample {
                    Sample::Items { number, .. } => {
                        self.shrink_items(suspect, number, options, command).await
                    }
                    Sample::Case { .. } => {
                        self.shrink_recovery(suspect, options.tries_max, command)
                            .await
                    }
                }?;
                let (title, tier) = (suspect.loss.title.clone(), suspect.loss.tier);
                let entry = suspect.entry(Standing::Worse);
                self.state()
                    .entries
                    .insert((Standing::Worse, tier, title.clone()), entry);
                Some(write_case(folder, &name, &text).map(|path| Saved { title, path }))
            });
        let saved = futures::future::join_all(shrinks).await;
        self.state().worse = worse;
        saved.into_iter().flatten().collect()
    }

    /// The loss of this cause that a sample shows, given its run on the change.
    async fn loss_like(&self, like: &Loss, sample: &Sample, change: &Run) -> Option<Loss> {
        change.has_defect(like.tier).then_some(())?;
        let samples = std::slice::from_ref(sample);
        let baseline = self.baseline.run(samples).await.ok()?.pop()?;
        let mut losses = change.losses(&baseline, like.tier).into_iter();
        losses.find(|it| it.standing == Standing::Worse && it.title == like.title)
    }

    /// The name and the text of the case file. The suspect gets the loss of that case.
    async fn shrink_recovery(
        &self,
        suspect: &mut Suspect,
        tries_max: u32,
        command: &str,
    ) -> Option<(String, String)> {
        let (explorer, like) = (&self.change.explorer, suspect.loss.clone());
        let first = (suspect.sample.program_up_to(None)?, like.clone());
        let like = &like;
        let ((program, loss), _) = explorer
            .shrink_by(first, tries_max, |execution| async move {
                let (sample, run) = (Sample::of(&execution), Run::of_case(execution.run));
                let loss = self.loss_like(like, &sample, &run).await?;
                model_failure(&execution.case)
                    .await
                    .is_none()
                    .then_some(())?;
                Some((sample.program_up_to(loss.step)?, loss))
            })
            .await;
        let sides = &loss.sides;
        let why = format!(
            "Found by `{command}`: expected {}, got {}",
            sides.expected, sides.change
        );
        let clause = loss.clause.as_deref().unwrap_or_default();
        let text = program.script().case_file(&loss.title, clause, &why);
        let is_worse = |case| async move {
            let samples = [Sample::saved(case)];
            let change = self.change.run(&samples).await.ok()?.pop()?;
            self.loss_like(like, samples.first()?, &change).await
        };
        let (text, loss) = explorer.polish((text, loss), tries_max, is_worse).await;
        let name = Finding::new(loss.tier, loss.title.clone(), String::new()).file_name();
        suspect.loss = loss;
        Some((name, text))
    }

    async fn shrink_items(
        &self,
        suspect: &mut Suspect,
        number: u64,
        options: &crate::save::Options,
        command: &str,
    ) -> Option<(String, String)> {
        let like = &suspect.loss;
        let reproduce = |program: Program| async move {
            let result = self.change.run_items(&program).await.ok()?;
            let (sample, run) = (
                Sample::Items { program, number },
                Run::Items(Box::new(result)),
            );
            let loss = self.loss_like(like, &sample, &run).await?;
            Some((loss.difference.clone()?, loss))
        };
        let stops = || {
            self.is_late()
                || self
                    .control
                    .ended
                    .load(std::sync::atomic::Ordering::Relaxed)
        };
        let (shrunk, loss) =
            shrink_by(self.plan, number, options.tries_max, stops, reproduce).await?;
        let lease = self.change.explorer.instances.lease().await;
        let pair = Pair {
            target: lease.factory(),
            ..self.change.pair.clone()
        };
        let (name, text, _) = item_case(&pair, &shrunk, options, "The change", command).await;
        suspect.loss = loss;
        Some((name, text))
    }
}

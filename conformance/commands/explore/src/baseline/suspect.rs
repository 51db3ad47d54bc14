//! Repeats on both builds what was wrong on the change and right on the baseline, until it is clear whether chance is the reason.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_cases::tier::Tier;
use lookback_command::CommandError;
use lookback_gate::baseline::{Entry, Standing, Turns};

use super::Builds;
use super::build::{Run, Sample};
use super::findings::Loss;

/// Enough for a defect that strikes in one call of three.
const TURNS_MAX: usize = 60;
/// What has not come back in so many turns is given up, unless it is wrong data. Once the time is up, everything is.
const TURNS_MIN: usize = 12;

pub(super) struct Suspect {
    pub sample: Sample,
    pub loss: Loss,
    /// The baseline's run that raised the suspicion. The turns of both builds are measured against it alike, so that a known
    /// defect of the same step counts for neither.
    first: Arc<Run>,
    /// The turns with the very same loss, which a known defect that strikes by chance cannot hide.
    same: Turns,
    /// The turns with any loss in that step, because a defect may strike another item each time.
    alike: Turns,
    /// Including those in which a build was not judged.
    attempts: usize,
}

impl Suspect {
    /// One suspect for each cause.
    pub fn all_of(sample: &Sample, change: &Run, baseline: Run, tier: Tier) -> Vec<Self> {
        let (mut losses, mut titles) = (change.losses(&baseline, tier), BTreeSet::new());
        losses.retain(|it| titles.insert(it.title.clone()));
        let first = Arc::new(baseline);
        let suspects = losses.into_iter().map(|loss| Self {
            sample: sample.up_to(loss.step),
            loss,
            first: first.clone(),
            same: Turns::default(),
            alike: Turns::default(),
            attempts: 0,
        });
        suspects.collect()
    }

    /// Whether a run has the same loss, and one in the same step. `None` if it has not got that far.
    fn seen_in(&self, run: &Run, tier: Tier) -> Option<(bool, bool)> {
        let (losses, address) = (run.losses(&self.first, tier), &self.loss.address);
        let is_alike =
            |it: &Loss| it.address.first() == address.first() && it.tier <= self.loss.tier;
        let is_same = |it: &Loss| is_alike(it) && address.starts_with(&it.address);
        let has_ended = |it: &Loss| it.address.is_empty();
        match losses.iter().any(is_alike) {
            false if losses.iter().any(has_ended) => None,
            is_wrong => Some((losses.iter().any(is_same), is_wrong)),
        }
    }

    fn note(&mut self, baseline: &Run, change: &Run, tier: Tier) {
        self.attempts += 1;
        let seen = self.seen_in(baseline, tier).zip(self.seen_in(change, tier));
        if let Some((baseline, change)) = seen {
            self.same.note(baseline.0, change.0);
            self.alike.note(baseline.1, change.1);
        }
    }

    /// Whether it has had turns, and was wrong in each, on the change alone.
    fn has_always_recurred(&self) -> bool {
        self.attempts > 0
            && self.same.wrong_on_change == self.attempts
            && self.same.wrong_on_baseline == 0
    }

    /// `None` while it needs more turns. `is_known_unsteady` says that the baseline has shown its cause at times.
    fn standing(&self, count: usize, is_known_unsteady: bool, is_late: bool) -> Option<Standing> {
        // Each suspect has two ways to be worse.
        let [same, alike] = [self.same, self.alike].map(|it| it.standing(2 * count));
        let is_steady = same.is_none() && self.same.wrong_on_change == self.same.count;
        let has_recurred = self.alike.wrong_on_change > 0;
        let is_data = self.loss.tier == Tier::Data;
        let turns_max = match !is_late && (is_data || has_recurred) {
            true => TURNS_MAX,
            false => TURNS_MIN,
        };
        if [same, alike].contains(&Some(Standing::Worse)) {
            // Slow is not wrong.
            Some(match self.loss.address.is_empty() {
                true => Standing::Undecided,
                false => Standing::Worse,
            })
        } else if !is_steady && (alike.is_some() || is_known_unsteady) {
            Some(Standing::Unsteady)
        } else {
            (self.attempts >= turns_max).then_some(match is_data || is_steady {
                true => Standing::Undecided,
                false => Standing::Unsteady,
            })
        }
    }

    pub fn entry(&self, standing: Standing) -> Entry {
        let turns = match self.alike.wrong_on_baseline {
            1.. if standing != Standing::Unsteady => self.same,
            _ => self.alike,
        };
        let mut entry = Entry::new(standing, &self.loss.title);
        entry.sides = Some(self.loss.sides.clone());
        let saved = match &self.sample {
            Sample::Case { case, program } if program.is_none() => case.id.as_str(),
            _ => "",
        };
        let clause = self.loss.clause.as_deref().unwrap_or_default();
        let facts = [
            ("case", saved),
            ("step", &self.loss.place),
            ("clause", clause),
            ("evidence", &turns.words()),
        ];
        let facts = facts.into_iter().filter(|(_, text)| !text.is_empty());
        facts.fold(entry, |entry, (label, text)| entry.with(label, text))
    }
}

impl Builds<'_> {
    /// Decides about every suspect, until the search has ended.
    pub(super) async fn take_turns(&self) -> Result<(), CommandError> {
        let (mut open, mut count) = (Vec::new(), 0);
        while !self.control.ended.load(Ordering::Relaxed) {
            let has_searched = self.has_searched.load(Ordering::Relaxed);
            count += self.admit(&mut open);
            if open.is_empty() && has_searched {
                break;
            } else if open.is_empty() {
                self.news.notified().await;
                continue;
            }
            self.take_turn(&mut open).await?;
            let mut state = self.state();
            for suspect in std::mem::take(&mut open) {
                let is_known_unsteady = state.shown_by_both.contains(&suspect.loss.title);
                let Some(standing) = suspect.standing(count, is_known_unsteady, self.is_late())
                else {
                    open.push(suspect);
                    continue;
                };
                if suspect.alike.wrong_on_baseline > 0 {
                    state.shown_by_both.insert(suspect.loss.title.clone());
                }
                let is_new = !state.has(standing, &suspect.loss.title);
                state.add(suspect.loss.tier, suspect.entry(standing));
                if standing == Standing::Worse && is_new {
                    state.worse.push(suspect);
                }
            }
            // The verdict stands, and a suspect that strikes by chance could take minutes more.
            if !state.worse.is_empty() && (!self.plan.keeps_going || self.is_late()) {
                state.waiting.clear();
                open.retain(Suspect::has_always_recurred);
            }
            let pauses = !self.plan.keeps_going && open.iter().any(Suspect::has_always_recurred);
            self.is_search_paused.send_replace(pauses);
        }
        self.is_search_paused.send_replace(false);
        Ok(())
    }

    /// Moves waiting suspects to the open ones, and returns their number. One suspect stands for its cause, unless that is unsteady.
    fn admit(&self, open: &mut Vec<Suspect>) -> usize {
        let (mut state, before) = (self.state(), open.len());
        if !self.plan.keeps_going && !state.worse.is_empty() {
            return 0;
        }
        for suspect in std::mem::take(&mut state.waiting) {
            let title = &suspect.loss.title;
            if state.has(Standing::Worse, title) || state.has(Standing::Undecided, title) {
                continue;
            }
            let is_taken = open.iter().any(|it| it.loss.title == *title);
            match is_taken && !state.shown_by_both.contains(title) {
                true => state.waiting.push(suspect),
                false => open.push(suspect),
            }
        }
        open.len() - before
    }

    async fn take_turn(&self, open: &mut [Suspect]) -> Result<(), CommandError> {
        let samples = Vec::from_iter(open.iter().map(|it| it.sample.clone()));
        let run = async |build: &super::Build| {
            let build = build.renewed().await?;
            let runs = build.run(&samples).await?;
            let has_followed = build.explorer.clock_error().await.is_none();
            Ok::<_, CommandError>(has_followed.then_some(runs))
        };
        let (on_baseline, on_change) = futures::try_join!(run(self.baseline), run(self.change))?;
        match on_baseline.zip(on_change) {
            Some((on_baseline, on_change)) => {
                for ((suspect, baseline), change) in open.iter_mut().zip(on_baseline).zip(on_change)
                {
                    suspect.note(&baseline, &change, self.tier);
                }
            }
            None => open.iter_mut().for_each(|it| it.attempts += 1),
        }
        Ok(())
    }
}

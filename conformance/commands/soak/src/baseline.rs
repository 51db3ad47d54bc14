//! Compares a change with its baseline. It has no clock and sends nothing.
//!
//! A history cannot be repeated, so runs are compared by their causes. The first pair of runs raises the suspects. Each further
//! pair is a turn for all that are open, and may raise more if it shows wrong data.
//!
//! A cause needs at least six repetitions to be called worse, and one that both builds have is called so less than once in
//! 1,000 times. The repetitions end after eight for each sighting, and after 40 in all. Wrong data that is undecided then is
//! not judged, and any other cause is unsteady. A feature that the change no longer offers is a cause. On a movable clock, a
//! repetition has 30 s of load, and more if the cause stays away.

mod entries;

use std::collections::{BTreeMap, BTreeSet};

use lookback_gate::baseline::{Standing, Turns};

use crate::lacks::SYSTEM_BACKUPS;
pub use crate::report::shown::Shown;
use crate::report::shown::{Defect, SYSTEM_BACKUP};

/// Enough for nearly every regression that shows in one run of three.
const TURNS_MAX: usize = 40;
/// How many turns a suspect gets for each run in which the change has shown it: if it is wrong data, and otherwise.
const TURNS_PER_SIGHTING: (usize, usize) = (8, 4);

/// What the change may get wrong.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Cause(String),
    /// It brings back no item on this path.
    Path(String),
    /// Some of its checks are not completed.
    Unjudged,
}

#[derive(Clone, Debug, Default)]
struct Suspect {
    defect: Defect,
    /// What the baseline did in the pair that raised it.
    baseline: String,
    turns: Turns,
    /// The turns since then, including those in which a build did not reach it.
    tries: usize,
    /// Set once the turns have decided.
    standing: Option<Standing>,
}

impl Suspect {
    fn needs_turn(&self, is_gate_decided: bool) -> bool {
        let sightings = 1 + self.turns.wrong_on_change;
        let share = match self.defect.is_wrong_data {
            // The verdict stands, so only what is about to be decided is worth the time.
            _ if is_gate_decided => 1,
            true => TURNS_PER_SIGHTING.0,
            false => TURNS_PER_SIGHTING.1,
        };
        self.standing.is_none() && self.tries < share * sightings
    }
}

/// A comparison that is being made.
#[derive(Debug)]
pub struct Trial {
    /// The first run of the baseline, and of the change.
    first: [Shown; 2],
    suspects: BTreeMap<Subject, Suspect>,
    /// The causes of all runs of the baseline.
    on_baseline: BTreeSet<String>,
    turn_count: usize,
}

impl Trial {
    /// Begins with a run of the baseline and one of the change.
    pub fn new(first: [Shown; 2]) -> Self {
        let mut trial = Self {
            first: first.clone(),
            suspects: BTreeMap::new(),
            on_baseline: BTreeSet::new(),
            turn_count: 0,
        };
        trial.raise_causes(&first, |_| true);
        let [baseline, change] = &first;
        let mut raise = |subject, example: String, of_baseline: String| {
            let suspect = Suspect {
                defect: Defect {
                    example,
                    ..Defect::default()
                },
                baseline: of_baseline,
                ..Suspect::default()
            };
            trial.suspects.insert(subject, suspect);
        };
        let reasons = change.unjudged.join("\n");
        let missing = Vec::from_iter(baseline.routes().difference(&change.routes()).cloned());
        for path in &missing {
            let example = format!("no item came back\n{reasons}");
            let example = example.trim_end().to_owned();
            raise(
                Subject::Path(path.clone()),
                example,
                "items came back".to_owned(),
            );
        }
        if baseline.unjudged.is_empty() && !reasons.is_empty() {
            raise(
                Subject::Unjudged,
                reasons,
                "every check was completed".to_owned(),
            );
        }
        trial
    }

    fn raise_causes(&mut self, [baseline, change]: &[Shown; 2], counts: impl Fn(&Defect) -> bool) {
        self.on_baseline.extend(baseline.defects.keys().cloned());
        for (cause, defect) in &change.defects {
            if counts(defect) && !self.on_baseline.contains(cause) && baseline.reaches(defect) {
                let subject = Subject::Cause(cause.clone());
                self.suspects.entry(subject).or_insert_with(|| Suspect {
                    defect: defect.clone(),
                    baseline: entries::what_went_right(baseline, defect),
                    ..Suspect::default()
                });
            }
        }
    }

    /// Whether a cause is surely the fault of the change.
    fn is_worse(&self) -> bool {
        let mut suspects = self.suspects.iter();
        suspects.any(|(subject, it)| {
            matches!(subject, Subject::Cause(_)) && it.standing == Some(Standing::Worse)
        })
    }

    fn open(&self) -> impl Iterator<Item = (&Subject, &Suspect)> {
        let is_worse = self.is_worse();
        let suspects = self.suspects.iter();
        suspects.filter(move |(_, it)| self.turn_count < TURNS_MAX && it.needs_turn(is_worse))
    }

    /// The suspects that need another turn.
    pub fn open_titles(&self) -> Vec<String> {
        self.open().map(|(subject, _)| subject.title()).collect()
    }

    /// Whether an open suspect has stayed away from half of its turns, which may therefore be too short for it.
    pub fn needs_longer_turns(&self) -> bool {
        let mut open = self.open();
        open.any(|(_, it)| it.tries > 0 && 2 * it.turns.wrong_on_change <= it.tries)
    }

    /// The values of `--lacks` that spare the turns a wait for what the baseline cannot show.
    pub fn needless_features(&self) -> Vec<String> {
        let [baseline, _] = &self.first;
        let is_needless = !baseline.paths.contains_key(SYSTEM_BACKUP);
        Vec::from_iter(is_needless.then(|| SYSTEM_BACKUPS.to_owned()))
    }

    /// Notes a further run of the baseline and one of the change.
    pub fn note_turn(&mut self, pair: &[Shown; 2]) {
        let ([baseline, change], count) = (pair, self.suspects.len());
        self.turn_count += 1;
        for (subject, suspect) in &mut self.suspects {
            if suspect.standing == Some(Standing::Unsteady) {
                continue;
            }
            suspect.tries += 1;
            match subject {
                Subject::Cause(cause) => {
                    let is_wrong = pair.each_ref().map(|it| it.defects.contains_key(cause));
                    let defect = change.defects.get(cause).unwrap_or(&suspect.defect);
                    let is_change_judged = is_wrong[1] || change.reaches(defect);
                    if is_wrong[0] || (baseline.reaches(defect) && is_change_judged) {
                        suspect.turns.note(is_wrong[0], is_wrong[1]);
                    }
                }
                // The roles are swapped: one turn in which the change shows the path acquits it.
                Subject::Path(path) => {
                    let shows = pair.each_ref().map(|it| it.routes().contains(path));
                    suspect.turns.note(shows[1], shows[0]);
                }
                Subject::Unjudged => {
                    let is_wrong = pair.each_ref().map(|it| !it.unjudged.is_empty());
                    suspect.turns.note(is_wrong[0], is_wrong[1]);
                }
            }
            // Further turns are made for other suspects, and one in which this one stays away does not undo its verdict.
            suspect.standing = suspect.turns.standing(count).or(suspect.standing);
        }
        self.raise_causes(pair, |it| it.is_wrong_data);
    }
}

#[cfg(test)]
mod tests;

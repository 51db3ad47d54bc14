//! Compares a change with its baseline. It has no clock and sends nothing.
//!
//! A history cannot be repeated, so runs are compared by their causes. The first pair of runs raises the suspects of
//! the [`Trial`]. Each further pair is a turn for those that it is made for, and may raise more if it shows wrong data
//! or a crash. A feature that the change no longer offers is a cause.

mod entries;

use std::collections::{BTreeMap, BTreeSet};

use lookback_gate::baseline::{Badness, Charge, Scope, Trial, Turn};
use lookback_reporting::incidents::IncidentKind;

use crate::lacks::SYSTEM_BACKUPS;
pub use crate::report::shown::Shown;
use crate::report::shown::{Defect, SYSTEM_BACKUP};

/// What the change may get wrong.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    Cause(String),
    /// It brings back no item on this path.
    Path(String),
    /// Some of its checks are not completed.
    Unjudged,
}

#[derive(Clone, Debug)]
struct Suspect {
    defect: Defect,
    /// What the baseline did in the pair that raised it.
    baseline: String,
}

/// A comparison that is being made.
#[derive(Debug)]
pub struct Suspects {
    /// The first run of the baseline, and of the change.
    first: [Shown; 2],
    suspects: BTreeMap<Subject, Suspect>,
    trial: Trial<Subject>,
    /// The causes of all runs of the baseline, and those of the change.
    causes: [BTreeSet<String>; 2],
    turn_count: usize,
}

impl Suspects {
    /// Begins with a run of the baseline and one of the change.
    pub fn new(first: [Shown; 2]) -> Self {
        let mut suspects = Self {
            first: first.clone(),
            suspects: BTreeMap::new(),
            trial: Trial::default(),
            causes: Default::default(),
            turn_count: 0,
        };
        suspects.raise_causes(&first, |_| true);
        let [baseline, change] = &first;
        let mut raise = |subject, example: &str, of_baseline: &str| {
            let defect = Defect { example: example.trim_end().to_owned(), ..Defect::default() };
            suspects.raise(subject, Charge::NoVerdict, defect, of_baseline.to_owned());
        };
        let reasons = change.unjudged.join("\n");
        for path in baseline.routes().difference(&change.routes()) {
            let example = format!("no item came back\n{reasons}");
            raise(Subject::Path(path.clone()), &example, "items came back");
        }
        if baseline.unjudged.is_empty() && !reasons.is_empty() {
            raise(Subject::Unjudged, &reasons, "every check was completed");
        }
        suspects
    }

    fn raise(&mut self, subject: Subject, charge: Charge, defect: Defect, baseline: String) {
        // A crash often needs much work, and is no part of a run that could be repeated alone.
        let scope = match defect.incident {
            Some(IncidentKind::Crash | IncidentKind::FailedRestart) => Scope::WholeRun,
            _ => Scope::Alone,
        };
        self.trial.raise(subject.clone(), charge, scope);
        (self.suspects.entry(subject)).or_insert(Suspect { defect, baseline });
    }

    fn raise_causes(&mut self, pair @ [baseline, change]: &[Shown; 2], counts: impl Fn(&Defect) -> bool) {
        for (causes, run) in self.causes.iter_mut().zip(pair) {
            causes.extend(run.defects.keys().cloned());
        }
        for (cause, defect) in &change.defects {
            if counts(defect) && !self.causes[0].contains(cause) && baseline.reaches(defect) {
                let charge = if defect.is_grave { Charge::Grave } else { Charge::Defect };
                let of_baseline = entries::what_went_right(baseline, defect);
                self.raise(Subject::Cause(cause.clone()), charge, defect.clone(), of_baseline);
            }
        }
    }

    /// `None` once every suspect has its standing.
    pub fn next_turn(&self) -> Option<Turn<Subject>> {
        self.trial.next_turns(1, true).pop()
    }

    /// Whether a suspect of this turn has stayed away from an earlier one, which may have been too short for it.
    pub fn needs_longer(&self, turn: &Turn<Subject>) -> bool {
        turn.suspects.iter().any(|it| self.trial.has_missed_a_rerun(it))
    }

    /// The values of `--lacks` that spare a turn the wait for what the baseline cannot show.
    pub fn needless_features(&self) -> Vec<String> {
        let [baseline, _] = &self.first;
        let is_needless = !baseline.paths.contains_key(SYSTEM_BACKUP);
        Vec::from_iter(is_needless.then(|| SYSTEM_BACKUPS.to_owned()))
    }

    /// Notes a turn that could not be run.
    pub fn note_unjudged_turn(&mut self, turn: &Turn<Subject>) {
        for subject in &turn.suspects {
            self.trial.note(subject, turn.scope, None);
        }
    }

    /// Notes a further run of the baseline and one of the change.
    pub fn note_turn(&mut self, turn: &Turn<Subject>, pair: &[Shown; 2]) {
        self.turn_count += 1;
        for (subject, suspect) in self.suspects.iter().filter(|it| turn.suspects.contains(it.0)) {
            let [baseline, change] = pair.each_ref().map(|run| match subject {
                Subject::Cause(cause) if run.defects.contains_key(cause) => Some(true),
                Subject::Cause(cause) => {
                    let mut defects = pair.iter().filter_map(|it| it.defects.get(cause));
                    run.reaches(defects.next().unwrap_or(&suspect.defect)).then_some(false)
                }
                Subject::Path(path) => Some(!run.routes().contains(path)),
                Subject::Unjudged => Some(!run.unjudged.is_empty()),
            });
            // What the baseline shows counts, even if the change has not reached it.
            let change = change.or(baseline.filter(|is_wrong| *is_wrong));
            let both = baseline.zip(change).map(|it| <[bool; 2]>::from(it).map(Badness::of));
            self.trial.note(subject, turn.scope, both);
        }
        self.raise_causes(pair, |it| it.is_grave);
    }
}

#[cfg(test)]
mod tests;

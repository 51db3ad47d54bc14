//! Decides whether a changed build (the *change*) is worse than its *baseline* build, from soak runs of both. It has no
//! clock and sends nothing.
//!
//! Concurrent runs never have the same history, so they are compared by their *causes*: short texts that identify
//! defects, such as `on-demand-backup: wrong items` or `ion: not offered`. A cause that only the change shows in the
//! first pair of runs is a *suspect*. The [`Trial`] then asks for further pairs of runs, called *turns*, until chance
//! is ruled out. A turn adds new suspects only for wrong data or an incident, such as a crash.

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
    /// The change returns no item on this recovery path.
    Path(String),
    /// Some checks of the change are not completed.
    Unjudged,
}

#[derive(Clone, Debug)]
struct Suspect {
    defect: Defect,
    /// What the baseline did in the pair of runs in which the suspect first appeared.
    baseline: String,
}

/// The state of a comparison in progress.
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
        let mut raise = |subject, example: &str, baseline_result: &str| {
            let defect = Defect { example: example.trim_end().to_owned(), ..Defect::default() };
            suspects.raise(subject, Charge::NoVerdict, defect, baseline_result.to_owned());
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
        // A crash often needs the whole load before it, so a shortened run may not reproduce it.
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
                let baseline_result = entries::what_went_right(baseline, defect);
                self.raise(Subject::Cause(cause.clone()), charge, defect.clone(), baseline_result);
            }
        }
    }

    /// The next pair of runs to make. `None` once every suspect is decided.
    pub fn next_turn(&self) -> Option<Turn<Subject>> {
        self.trial.next_turns(1, true).pop()
    }

    /// Whether a suspect of this turn did not recur in an earlier turn, whose load may have been too short.
    pub fn needs_longer(&self, turn: &Turn<Subject>) -> bool {
        turn.suspects.iter().any(|it| self.trial.has_missed_a_rerun(it))
    }

    /// Extra values of `--lacks` for a turn, so that it does not wait for SYSTEM backups if the baseline returned none.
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
            // If the baseline shows the defect and the change had no occasion to, count both as wrong.
            let change = change.or(baseline.filter(|is_wrong| *is_wrong));
            let both = baseline.zip(change).map(|it| <[bool; 2]>::from(it).map(Badness::of));
            self.trial.note(subject, turn.scope, both);
        }
        self.raise_causes(pair, |it| it.is_grave);
    }
}

#[cfg(test)]
mod tests;

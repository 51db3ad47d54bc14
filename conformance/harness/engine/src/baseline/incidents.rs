//! Decides whether the *incidents* of a changed build, such as its crashes, are a regression. It sends no requests.
//!
//! A crash may come by chance, like a failed check. So the incidents with one cause become a *suspect*, and the
//! [trial](super) repeats the work that led to them on both builds. Each repetition is a *turn*.
//!
//! | the change has | the suspect | its first turns run |
//! | --- | --- | --- |
//! | an incident that the baseline has not had, or not at that operation | passes only if the baseline shows it too | the tests (*samples*) that the incident has cut off |
//! | only more crashes or failed restarts, at the same operations | passes unless the excess recurs | the whole run |

use std::collections::BTreeSet;

use lookback_gate::baseline::{Badness, BaselineStanding, Charge, Scope, Turn, after_trial};
use lookback_reporting::incidents::{Excuse, Incident, IncidentKind, IncidentLog, Incidents};

use super::queue::rare_run_count;
use super::{Job, SampleRun, Suspect, Suspects};

/// A turn runs the samples of this many incidents of one suspect.
const EXAMPLES_MAX: usize = 3;
/// Once a regression has settled the exit status, incidents get no turns. If the change has this many with one cause
/// and the baseline has none, they are reported as worse without a trial.
const LISTED_COUNT_MIN: usize = 3;

/// The incidents of both builds.
#[derive(Clone, Copy)]
pub struct Logs<'a> {
    pub baseline: &'a IncidentLog,
    pub change: &'a IncidentLog,
}

/// The length of each log at some moment, such as the start of a turn.
#[derive(Clone, Copy)]
pub(super) struct Positions {
    baseline: usize,
    change: usize,
}

impl Logs<'_> {
    pub(super) fn positions(self) -> Positions {
        Positions { baseline: self.baseline.next_position(), change: self.change.next_position() }
    }
}

/// The incidents with one cause that the change is accused of.
pub(super) struct Accused {
    cause: String,
    /// The operations at which the baseline already has such incidents. Incidents there are not counted, or a known
    /// crash of the baseline would excuse a new crash at another operation.
    known_operations: BTreeSet<Option<String>>,
    /// The samples that may reproduce the incidents when they run alone.
    samples: BTreeSet<String>,
    is_outage: bool,
}

impl Accused {
    fn covers(&self, incident: &Incident) -> bool {
        incident.cause() == self.cause && !self.known_operations.contains(&incident.operation)
    }

    /// How many of these incidents a build has had from this position of its log on.
    fn badness(&self, incidents: &Incidents, position: usize) -> Badness {
        let later = incidents.iter().skip(position);
        Badness::of_count(later.filter(|it| it.fails() && self.covers(it)).count())
    }
}

/// The incidents with this cause that have no excuse yet.
fn failing<'a>(incidents: &'a Incidents, cause: &str) -> Vec<&'a Incident> {
    let all = incidents.iter();
    all.filter(|it| it.fails() && it.cause() == cause).collect()
}

impl<R: SampleRun> Suspects<'_, R> {
    /// The incidents in a log, with the excuses of `--accept`.
    fn with_accepted(&self, log: &IncidentLog) -> Incidents {
        let incidents = log.incidents().accepting(&self.rules.accepted);
        incidents.excused(Excuse::Accepted, |incident| !incident.cases.is_disjoint(&self.accepted_samples))
    }

    /// Raises the suspects of the incidents so far, and returns the next turn.
    pub(super) fn next_incident_turn(&mut self, logs: Logs<'_>) -> Option<Turn<Suspect>> {
        let (baseline, change) = (logs.baseline.incidents(), self.with_accepted(logs.change));
        for incident in change.iter().filter(|it| it.fails()) {
            let cause = incident.cause();
            let (of_baseline, of_change) = (failing(&baseline, &cause), failing(&change, &cause));
            // Only the numbers of outages are comparable, because other incidents come once in each process. Even those
            // are not if a fix has let the change get further, to a crash that the baseline might have too.
            let is_countable = incident.is_outage() && !self.has_uncompared_crash;
            let has_more = of_baseline.is_empty() || (is_countable && of_change.len() > of_baseline.len());
            if has_more && !self.trial().has_confirmed_regression() {
                self.accuse(incident, of_change, &of_baseline);
            }
        }
        self.trial().next_turns(1, true).pop()
    }

    /// Makes a suspect of the incidents that have the cause of `first`, unless they already are one.
    fn accuse(&mut self, first: &Incident, of_change: Vec<&Incident>, of_baseline: &[&Incident]) {
        let operations = of_baseline.iter().map(|it| it.operation.clone());
        let mut known_operations = BTreeSet::from_iter(operations);
        let mut new = of_change;
        new.retain(|it| !known_operations.contains(&it.operation));
        let charge = if new.is_empty() {
            known_operations.clear();
            Charge::Defect
        } else {
            Charge::Grave
        };
        let samples = self.samples_that_may_show(&new);
        let scope = if samples.is_empty() { Scope::WholeRun } else { Scope::Alone };
        let suspect = Suspect::Incidents(first.cause());
        self.queue.trial.raise(suspect.clone(), charge, scope);
        self.accused.entry(suspect).or_insert(Accused {
            cause: first.cause(),
            known_operations,
            samples,
            is_outage: first.is_outage(),
        });
    }

    fn samples_that_may_show(&self, incidents: &[&Incident]) -> BTreeSet<String> {
        let mut samples = BTreeSet::new();
        for incident in incidents.iter().take(EXAMPLES_MAX) {
            // Every turn ends with a stop, so any sample will do.
            if incident.kind == IncidentKind::AbortAtStop {
                let quickest = self.costs_s.iter().min_by(|a, b| a.1.total_cmp(b.1));
                samples.extend(quickest.map(|(sample, _)| sample.clone()));
            }
            samples.extend(incident.cases.iter().cloned());
        }
        samples.retain(|it| self.costs_s.contains_key(it));
        samples
    }

    /// What a turn of [`Scope::Alone`] runs.
    pub(super) fn incident_jobs(&self, turn: &Turn<Suspect>) -> Vec<Job> {
        let mut jobs = Vec::new();
        for (suspect, incidents) in self.accused.iter().filter(|it| turn.suspects.contains(it.0)) {
            let samples = &incidents.samples;
            let cost_s = samples.iter().filter_map(|it| self.costs_s.get(it)).sum();
            let run_count =
                if self.trial().has_missed_a_rerun(suspect) { rare_run_count(incidents.is_outage, cost_s) } else { 1 };
            for sample in samples.iter().cloned() {
                let last_step = None;
                jobs.extend(vec![Job { sample, last_step }; run_count]);
            }
        }
        jobs
    }

    /// Gives the trial the number of incidents that each build has had since the `start` of a turn. `start` is `None`
    /// if the turn could not be judged.
    pub(super) fn note_incident_turn(&mut self, turn: &Turn<Suspect>, logs: Logs<'_>, start: Option<Positions>) {
        let (baseline, change) = (self.with_accepted(logs.baseline), self.with_accepted(logs.change));
        for suspect in &turn.suspects {
            let both = start.zip(self.accused.get(suspect)).map(|(start, accused)| {
                [accused.badness(&baseline, start.baseline), accused.badness(&change, start.change)]
            });
            self.queue.trial.note(suspect, turn.scope, both);
        }
    }

    /// The incidents of the change, each with its excuse unless it is worse than the baseline.
    pub fn incidents(&self, logs: Logs<'_>) -> Incidents {
        let (trial, change) = (self.trial(), self.with_accepted(logs.change));
        let incidents = change.clone().beside(&logs.baseline.incidents());
        after_trial(incidents, |incident| {
            if let Some((suspect, _)) = self.accused.iter().find(|(_, it)| it.covers(incident)) {
                let standing = trial.standing(suspect).unwrap_or(BaselineStanding::Undecided);
                return Some((standing, trial.evidence(suspect)));
            }
            let is_listed = trial.has_confirmed_regression()
                && incident.excuse == Some(Excuse::Unproven)
                && failing(&change, &incident.cause()).len() >= LISTED_COUNT_MIN;
            is_listed.then(|| (BaselineStanding::Worse, "the baseline has had none".to_owned()))
        })
    }
}

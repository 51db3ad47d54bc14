//! The mutable state of a comparison of two builds, shared by the search and the task that reruns suspects.
//!
//! The builds are the *baseline* and the *change*. The search runs *samples*, which are random programs or saved cases, on both. A *check*
//! is one judged result of a sample, such as the response to a step.
//!
//! A [`Suspect`] is a result that was worse on the change once. The search puts it into `waiting`. It moves to `open` while the [`Trial`]
//! has it rerun on both builds, and becomes an entry of the report when the trial gives it a [`Standing`]: for example `Worse` for a
//! regression, or `Unsteady` if it is *acquitted* as chance. Suspects with the same title share an entry.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::baseline::CheckId;
use lookback_cases::finding::Tier;
use lookback_gate::baseline::{Charge, Entry, Scope, Standing, Trial};

use super::build::Sample;
use super::findings::Discrepancy;
use super::suspect::{FirstRuns, Recipe, Suspect};

/// Identifies a suspect in the trial.
pub(super) type SuspectKey = usize;

/// A suspect that is proven to be worse on the change.
pub(super) struct Regression {
    pub suspect: Suspect,
    /// Whether it shows only when the whole search is repeated, and not in its program alone.
    pub needs_whole_run: bool,
}

/// Identifies a check within the whole search.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CheckOfSample {
    /// The position of the sample in [`State::recipes`].
    sample_number: usize,
    /// `None` if the result in question is no single check, but that the sample has ended early.
    check: Option<CheckId>,
}

/// The report has one entry for each key, in the order of the keys.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct EntryKey {
    standing: Standing,
    tier: Tier,
    title: String,
}

#[derive(Default)]
pub(super) struct State {
    /// How to generate each sample of the present search again, in the order in which their results arrived.
    pub recipes: Vec<Recipe>,
    pub trial: Trial<SuspectKey>,
    /// The suspects that the trial does not know yet.
    pub waiting: Vec<Suspect>,
    /// The suspects that the trial has not decided.
    pub open: BTreeMap<SuspectKey, Suspect>,
    last_key: SuspectKey,
    /// The names of the regressions that `--accept` lets pass.
    pub accepted: BTreeSet<String>,
    /// The checks that reruns have shown to be flaky.
    pub acquitted: BTreeSet<CheckOfSample>,
    /// The entries of the report so far.
    entries: BTreeMap<EntryKey, Entry>,
    /// The confirmed suspects, one for each title.
    pub regressions: Vec<Regression>,
    /// How many recoveries were judged on both builds.
    pub compared_recoveries: u64,
    /// How many calls of item programs were judged on both builds.
    pub compared_calls: u64,
}

impl State {
    /// Adds an entry, unless there is one of this standing, tier and title.
    pub fn add(&mut self, tier: Tier, entry: Entry) {
        let key = EntryKey {
            standing: entry.standing,
            tier,
            title: entry.title.clone(),
        };
        self.entries.entry(key).or_insert(entry);
    }

    /// Adds an entry for something that could not be decided, with the reason.
    pub fn add_undecided(&mut self, title: &str, why: String) {
        let entry = Entry::new(Standing::Undecided, title).with("why", why);
        // The most severe tier puts it first among the undecided entries.
        self.add(Tier::Data, entry);
    }

    fn has_entry(&self, standing: Standing, title: &str) -> bool {
        self.entries
            .values()
            .any(|entry| entry.standing == standing && entry.title == title)
    }

    /// The entries for the report. Once a title is proven to be worse, its undecided or unsteady examples add nothing, and are left out.
    pub fn informative_entries(&self) -> Vec<Entry> {
        let mut entries = Vec::new();
        for entry in self.entries.values() {
            let is_worse_or_better = matches!(entry.standing, Standing::Worse | Standing::Better);
            if is_worse_or_better || !self.has_entry(Standing::Worse, &entry.title) {
                entries.push(entry.clone());
            }
        }
        entries
    }

    /// Counts the checks of a sample that were judged on both builds, as recoveries or as calls.
    pub fn count_compared(&mut self, runs: &FirstRuns) {
        let count = runs
            .on_change
            .count_of_common_checks(&runs.on_baseline, &runs.sample);
        match runs.sample {
            Sample::Saved(_) | Sample::Recovery { .. } => self.compared_recoveries += count,
            Sample::Items(_) => self.compared_calls += count,
        }
    }

    pub fn has_compared(&self) -> bool {
        self.compared_calls > 0 || self.compared_recoveries > 0
    }

    /// Whether the trial has found this discrepancy of the sample with this number to be chance.
    pub fn is_acquitted(&self, sample_number: usize, discrepancy: &Discrepancy) -> bool {
        self.acquitted.contains(&CheckOfSample {
            sample_number,
            check: discrepancy.check.clone(),
        })
    }

    /// Passes the waiting suspects to the trial, the most severe and then the quickest first. A suspect whose proof would change nothing is
    /// dropped. `keeps_going` is the option `--keep-going`.
    pub fn start_trials(&mut self, keeps_going: bool) {
        self.waiting
            .sort_by_key(|it| (it.discrepancy.tier, it.cost_ms()));
        for suspect in std::mem::take(&mut self.waiting) {
            if self.has_promising_suspect(&suspect.discrepancy.title) {
                // Hold back a second suspect with the same title. It is needed only if the first turns out to be chance.
                self.waiting.push(suspect);
            } else if !self.is_needless(&suspect, keeps_going) {
                // The trial begins by rerunning only the suspect's own program. It reruns the whole search only if that shows nothing.
                self.last_key += 1;
                self.trial
                    .raise(self.last_key, suspect.charge(), Scope::Alone);
                self.open.insert(self.last_key, suspect);
            }
        }
    }

    /// Whether an open suspect with this title is still likely to be confirmed by rerunning only its own program.
    fn has_promising_suspect(&self, title: &str) -> bool {
        self.open.iter().any(|(key, suspect)| {
            // A suspect that has not been rerun yet has missed no rerun either.
            let may_recur = !self.trial.has_missed_a_rerun(key) || self.trial.recurs_often(key);
            suspect.discrepancy.title == title && may_recur && !self.trial.needs_whole_run(key)
        })
    }

    /// Whether proving a suspect would change nothing in the report.
    fn is_needless(&self, suspect: &Suspect, keeps_going: bool) -> bool {
        // Without `--keep-going`, the first regression ends the run.
        if self.trial.has_confirmed_regression() && !keeps_going {
            return true;
        }
        // `NoVerdict` means that only the baseline could be judged, as when the change is too slow. That proves no regression.
        let standing_if_proven = match suspect.charge() {
            Charge::NoVerdict => Standing::Undecided,
            _ => Standing::Worse,
        };
        self.has_entry(standing_if_proven, &suspect.discrepancy.title)
    }

    /// The open suspect that is most likely to be a regression: one that recurs often when only its own program is rerun. The caller
    /// reruns it ahead of all others. One that has shown in every rerun is preferred, and then the quickest.
    ///
    /// Returns `None` once a regression is confirmed, because the verdict of the run is then known.
    pub fn likely_regression(&self) -> Option<SuspectKey> {
        if self.trial.has_confirmed_regression() {
            return None;
        }
        let recurring = self.open.iter().filter(|(key, suspect)| {
            self.trial.recurs_often(key)
                && suspect.charge() != Charge::NoVerdict
                && !self.trial.needs_whole_run(key)
        });
        let (key, _) = recurring
            .min_by_key(|(key, suspect)| (self.trial.has_missed_a_rerun(key), suspect.cost_ms()))?;
        Some(*key)
    }

    /// Moves the suspects that the trial has decided from `open` to the entries of the report. Also notes them in `acquitted` if they were
    /// chance, or in `regressions` if they are the first proven ones of their titles.
    pub fn close_decided(&mut self) {
        for (key, suspect) in std::mem::take(&mut self.open) {
            let Some(standing) = self.trial.standing(&key) else {
                self.open.insert(key, suspect);
                continue;
            };
            let is_new = !self.has_entry(standing, &suspect.discrepancy.title);
            let entry = suspect.entry(standing, &self.trial.evidence(&key));
            self.add(suspect.discrepancy.tier, entry);
            if standing == Standing::Unsteady {
                self.acquitted.insert(CheckOfSample {
                    sample_number: suspect.sample_number,
                    check: suspect.discrepancy.check.clone(),
                });
            }
            if standing == Standing::Worse && is_new {
                let needs_whole_run = self.trial.needs_whole_run(&key);
                self.regressions.push(Regression {
                    suspect,
                    needs_whole_run,
                });
            }
        }
    }
}

//! The mutable state of a comparison of two builds, shared by the search and the task that reruns suspects.
//!
//! A *sample* is a program or saved case. A *suspect* is a result that was worse on the change once. The *trial* decides from reruns
//! whether it is a regression, or is *acquitted* as chance. Its *standing* is that decision.
//!
//! A suspect is first in `waiting`, then in `open` while it is rerun, and finally becomes an entry of the report.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::baseline::CheckId;
use lookback_cases::tier::Tier;
use lookback_gate::baseline::{Charge, Entry, Scope, Standing, Trial};

use super::build::Sample;
use super::findings::Loss;
use super::suspect::{Recipe, Sent, Suspect};

/// Identifies a suspect in the trial.
pub(super) type SuspectKey = usize;

/// A suspect that is proven to be worse on the change.
pub(super) struct Regression {
    pub suspect: Suspect,
    /// Whether it shows only when the whole search is repeated, and not in its program alone.
    pub needs_whole_run: bool,
}

#[derive(Default)]
pub(super) struct State {
    /// The samples of the present search, in the order of their results.
    pub sent: Vec<Recipe>,
    pub trial: Trial<SuspectKey>,
    /// The suspects that the trial does not know yet.
    pub waiting: Vec<Suspect>,
    /// The suspects that the trial has not decided.
    pub open: BTreeMap<SuspectKey, Suspect>,
    last_key: SuspectKey,
    /// The names of the regressions that `--accept` lets pass.
    pub accepted: BTreeSet<String>,
    /// The checks that reruns have shown to be flaky, each with the position of its sample in `sent`.
    pub acquitted: BTreeSet<(usize, Option<CheckId>)>,
    /// What is decided, by standing, tier and title.
    pub entries: BTreeMap<(Standing, Tier, String), Entry>,
    pub worse: Vec<Regression>,
    /// How many recoveries were judged on both builds.
    pub compared_recoveries: u64,
    /// How many calls of item programs were judged on both builds.
    pub compared_calls: u64,
}

impl State {
    /// Adds an entry, unless there is one of this standing, tier and title.
    pub fn add(&mut self, tier: Tier, entry: Entry) {
        let key = (entry.standing, tier, entry.title.clone());
        self.entries.entry(key).or_insert(entry);
    }

    pub fn add_undecided(&mut self, title: &str, why: String) {
        let entry = Entry::new(Standing::Undecided, title).with("why", why);
        self.add(Tier::Data, entry);
    }

    pub fn has(&self, standing: Standing, title: &str) -> bool {
        self.entries
            .values()
            .any(|entry| entry.standing == standing && entry.title == title)
    }

    pub fn count_compared(&mut self, sent: &Sent) {
        let count = sent
            .on_change
            .compared_with(&sent.on_baseline, &sent.sample);
        match sent.sample {
            Sample::Case { .. } => self.compared_recoveries += count,
            Sample::Items { .. } => self.compared_calls += count,
        }
    }

    pub fn has_compared(&self) -> bool {
        self.compared_calls > 0 || self.compared_recoveries > 0
    }

    /// Whether the trial has found this loss of the sample with this number to be chance.
    pub fn is_acquitted(&self, sample_number: usize, loss: &Loss) -> bool {
        self.acquitted
            .contains(&(sample_number, loss.check.clone()))
    }

    /// Passes the waiting suspects to the trial, the most severe and then the cheapest first.
    pub fn admit(&mut self, keeps_going: bool) {
        self.waiting.sort_by_key(|it| (it.loss.tier, it.cost_ms()));
        for suspect in std::mem::take(&mut self.waiting) {
            if self.has_promising_suspect(&suspect.loss.title) {
                // Hold back a second suspect with the same title. It is needed only if the first turns out to be chance.
                self.waiting.push(suspect);
            } else if !self.is_needless(&suspect, keeps_going) {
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
            let may_recur = !self.trial.is_rare(key) || self.trial.recurs(key);
            suspect.loss.title == title && may_recur && !self.trial.needs_whole_run(key)
        })
    }

    /// Whether proving a suspect would change nothing in the report.
    fn is_needless(&self, suspect: &Suspect, keeps_going: bool) -> bool {
        if self.trial.is_red() && !keeps_going {
            return true;
        }
        let standing_if_proven = match suspect.charge() {
            Charge::NoVerdict => Standing::Undecided,
            _ => Standing::Worse,
        };
        self.has(standing_if_proven, &suspect.loss.title)
    }

    /// The open suspect to confirm first: one that recurs, preferring consistent and then quick ones. Returns `None` once a regression
    /// is confirmed. The other suspects wait, because after the first confirmation each needs only two rounds of reruns.
    pub fn likely_regression(&self) -> Option<SuspectKey> {
        if self.trial.is_red() {
            return None;
        }
        let recurring = self.open.iter().filter(|(key, suspect)| {
            self.trial.recurs(key)
                && suspect.charge() != Charge::NoVerdict
                && !self.trial.needs_whole_run(key)
        });
        let (key, _) =
            recurring.min_by_key(|(key, suspect)| (self.trial.is_rare(key), suspect.cost_ms()))?;
        Some(*key)
    }

    /// Makes entries of the suspects that the trial has decided.
    pub fn close_decided(&mut self) {
        for (key, suspect) in std::mem::take(&mut self.open) {
            let Some(standing) = self.trial.standing(&key) else {
                self.open.insert(key, suspect);
                continue;
            };
            let is_new = !self.has(standing, &suspect.loss.title);
            let entry = suspect.entry(standing, &self.trial.evidence(&key));
            self.add(suspect.loss.tier, entry);
            if standing == Standing::Unsteady {
                self.acquitted
                    .insert((suspect.sample_number, suspect.loss.check.clone()));
            }
            if standing == Standing::Worse && is_new {
                let needs_whole_run = self.trial.needs_whole_run(&key);
                self.worse.push(Regression {
                    suspect,
                    needs_whole_run,
                });
            }
        }
    }
}

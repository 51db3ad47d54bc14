//! Decides which recovery programs a run takes, and gives each its number. The search calls [`Schedule::next`] whenever
//! it can start a program.
//!
//! First comes a *probe* of each feature, which tests whether the service offers it, and then random programs. A
//! [queue](super::queue) holds them until they can start.
//!
//! With `--shard`, each job numbers all programs and adds up all their steps, but runs only its share. So the shards
//! together run the programs of an unsharded run.

use std::collections::{BTreeMap, BTreeSet};

use lookback_machine::{Feature, Goal};

use super::Numbered;
use super::queue::{Queue, first_random_number};
use crate::settings::{Settings, Support};

/// Hands out the recovery programs of this shard, until the step limit of the run (`--steps`) is used up.
pub(crate) struct Schedule<'a> {
    settings: &'a Settings,
    pub queue: Queue,
    /// The number of the next program to plan, in all shards together.
    next_number: u64,
    /// The steps of all programs before `next_number`.
    planned_steps: u64,
}

impl<'a> Schedule<'a> {
    /// The schedule for a service whose clock Lookback can advance. It begins with the probes of all features.
    pub fn on_movable_clock(settings: &'a Settings) -> Self {
        Self::of_queue(settings, Queue::on_movable_clock(settings))
    }

    /// The schedule for a service on which waits take real time. The caller has already run quick probes, which have
    /// shown the `support` of each feature. `open_paths` are the ways to recover items that still have to be judged.
    pub fn on_real_clock(
        settings: &'a Settings,
        support: BTreeMap<Feature, Support>,
        open_paths: BTreeSet<Feature>,
    ) -> Self {
        let queue = Queue::on_real_clock(settings, support, open_paths);
        Self::of_queue(settings, queue)
    }

    /// Creates the schedule, and queues the first program with each kind of injected fault.
    /// Every shard runs those, unless the step limit is 0.
    fn of_queue(settings: &'a Settings, mut queue: Queue) -> Self {
        let mut next_number = first_random_number();
        loop {
            let plan = queue.plan(settings, next_number);
            // The first programs of the faults have consecutive numbers, so any other plan marks their end.
            if !plan.is_first() || settings.steps == 0 {
                break;
            }
            queue.add(next_number, plan);
            next_number += 1;
        }
        Self { settings, queue, next_number, planned_steps: 0 }
    }

    /// Ends the search when its time is up. The probes of the *paths*, the ways to recover items, still run, as the
    /// verdict needs them.
    pub fn drop_all_but_paths(&mut self) {
        // With the steps used up, no further program is planned.
        self.planned_steps = u64::MAX;
        self.queue.drop_all_but_paths();
    }

    /// What the run should try at least once, without the goals that need a missing feature.
    pub fn goals(&self) -> BTreeSet<Goal> {
        if !self.queue.has_recovery() || self.settings.steps == 0 {
            return BTreeSet::new();
        }
        Goal::all(&self.settings.faults, |it| !self.queue.is_missing(it))
    }

    /// The lowest number of a program that has not started.
    pub fn first_waiting(&self) -> u64 {
        self.queue.first_waiting().unwrap_or(self.next_number)
    }

    /// The next program to start. `None` if the steps are used up, or all that is left waits for a probe.
    pub fn next(&mut self) -> Option<Numbered> {
        loop {
            match self.queue.next_ready() {
                Some(ready) if self.runs_in_this_shard(&ready) => return Some(ready),
                Some(ready) => self.queue.note_end(ready.number),
                None if self.queue.is_full() || self.planned_steps >= self.settings.steps => {
                    return None;
                }
                None => self.plan_next(),
            }
        }
    }

    /// Every shard runs all probes, and the first program with each kind of fault.
    fn runs_in_this_shard(&self, program: &Numbered) -> bool {
        program.number < first_random_number()
            || program.planned.ignores_time_limit
            || self.settings.shard.contains(program.number)
    }

    fn plan_next(&mut self) {
        let number = self.next_number;
        let plan = self.queue.plan(self.settings, number);
        self.next_number += 1;
        self.planned_steps += plan.length as u64;
        // A program that aims at goals is generated in every shard, because the later ones depend on the goals that it
        // takes.
        if self.settings.shard.contains(number) || plan.group().is_some() {
            self.queue.add(number, plan);
        }
    }
}

#[cfg(test)]
mod tests;

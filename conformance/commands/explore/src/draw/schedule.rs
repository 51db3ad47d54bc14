//! Decides which recovery programs a run takes, and gives each its number.
//!
//! Programs come from the [state machine](lookback_machine): a probe of each feature, and then random programs. A
//! [queue](super::queue) holds them until they can start.
//!
//! With `--expectations`, they are those of [`lookback_traffic::recovery`], which stay the same from one release to the next.
//!
//! A *probe* is a short program that tests whether the service offers a feature. A *path* is a way to recover items. The recovery
//! search calls `Schedule::next` whenever it can start a program.

use std::collections::{BTreeMap, BTreeSet};

use lookback_machine::{Feature, Goal};
use lookback_traffic::recovery;

use super::Numbered;
use super::queue::{Queue, Support};
use crate::settings::Settings;

/// On a real clock, this many frozen programs have small tables: emulators are slow on large ones,
/// and most defects show on small ones.
pub(crate) const FIRST_PROGRAMS: u64 = 32;

pub(crate) struct Schedule<'a> {
    settings: &'a Settings,
    source: Source,
    next_number: u64,
    /// The steps of all programs before the next, in all shards.
    planned_steps: u64,
}

enum Source {
    Machine(Queue),
    Frozen {
        has_movable_clock: bool,
        missing: BTreeSet<recovery::Feature>,
    },
}

impl<'a> Schedule<'a> {
    /// The schedule that begins with the probes of all features.
    pub fn on_movable_clock(settings: &'a Settings, is_batched: bool) -> Self {
        Self::of_queue(settings, Queue::on_movable_clock(settings, is_batched))
    }

    /// The schedule after the quick probes, which have shown the `support` of each feature.
    pub fn on_real_clock(
        settings: &'a Settings,
        support: BTreeMap<Feature, Support>,
        open_paths: BTreeSet<Feature>,
        is_batched: bool,
    ) -> Self {
        let queue = Queue::on_real_clock(settings, support, open_paths, is_batched);
        Self::of_queue(settings, queue)
    }

    /// Creates the schedule, and queues the first program of each fault. Every shard runs those, unless the step limit is 0.
    fn of_queue(settings: &'a Settings, mut queue: Queue) -> Self {
        // The lowest numbers belong to the probes.
        let mut next_number = Feature::all().count() as u64;
        loop {
            let plan = queue.plan(settings, next_number);
            if !plan.is_first() || settings.steps == 0 {
                break;
            }
            queue.add(next_number, plan);
            next_number += 1;
        }
        Self {
            settings,
            source: Source::Machine(queue),
            next_number,
            planned_steps: 0,
        }
    }

    /// The programs of the frozen generator, without the steps that need a `missing` feature.
    pub fn frozen(
        settings: &'a Settings,
        has_movable_clock: bool,
        missing: BTreeSet<recovery::Feature>,
    ) -> Self {
        Self {
            settings,
            source: Source::Frozen {
                has_movable_clock,
                missing,
            },
            next_number: 0,
            planned_steps: 0,
        }
    }

    /// `None` for the frozen generator, whose programs never wait for the results of other programs.
    pub fn queue(&self) -> Option<&Queue> {
        match &self.source {
            Source::Machine(queue) => Some(queue),
            Source::Frozen { .. } => None,
        }
    }

    pub fn queue_mut(&mut self) -> Option<&mut Queue> {
        match &mut self.source {
            Source::Machine(queue) => Some(queue),
            Source::Frozen { .. } => None,
        }
    }

    /// Ends the search. Only the probes of the paths still run.
    pub fn drop_all_but_paths(&mut self) {
        self.planned_steps = u64::MAX;
        if let Some(queue) = self.queue_mut() {
            queue.drop_all_but_paths();
        }
    }

    /// The goals of the run, without those that need a missing feature.
    pub fn goals(&self) -> BTreeSet<Goal> {
        match self.queue() {
            Some(queue) if queue.has_recovery() && self.settings.steps > 0 => {
                Goal::all(&self.settings.faults, |it| !queue.is_missing(it))
            }
            _ => BTreeSet::new(),
        }
    }

    /// The lowest number of a program that has not started.
    pub fn first_waiting(&self) -> u64 {
        self.queue()
            .and_then(Queue::first_waiting)
            .unwrap_or(self.next_number)
    }

    /// The next program to start. `None` if the steps are used up, or all that is left waits for a probe. Every shard gets all
    /// probes.
    pub fn next(&mut self) -> Option<Numbered> {
        let settings = self.settings;
        loop {
            if let Some(queue) = self.queue_mut() {
                let ready = queue.next_ready();
                if ready.is_some() || queue.is_full() {
                    return ready;
                }
            }
            if self.planned_steps >= settings.steps {
                return None;
            }
            let number = self.next_number;
            self.next_number += 1;
            match &mut self.source {
                Source::Machine(queue) => {
                    let plan = queue.plan(settings, number);
                    self.planned_steps += plan.length as u64;
                    if settings.shard.contains(number) {
                        queue.add(number, plan);
                    }
                }
                Source::Frozen {
                    has_movable_clock,
                    missing,
                } => {
                    let mut generator = settings.programs;
                    generator.has_small_data |= !*has_movable_clock && number < FIRST_PROGRAMS;
                    let program = generator.draw(settings.seed, number);
                    self.planned_steps += program.steps().len() as u64;
                    if settings.shard.contains(number) {
                        let planned = program.without(|it| missing.contains(&it)).into();
                        return Some(Numbered { number, planned });
                    }
                }
            }
        }
    }
}

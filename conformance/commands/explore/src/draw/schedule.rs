//! Decides which recovery programs a run takes.
//!
//! They come from the [state machine](lookback_machine): a probe of each feature, and then random programs. On a movable clock, each
//! waits for the probes of its own features, so a probe that waits for a real timer holds up only some. On a real clock, all probes
//! have ended first. No other result has a bearing on the programs but which [goals](super::goals) they reach, and neither has the order in
//! which they end. The first program of each fault needs no feature, and precedes the probes.
//!
//! With `--expectations`, they are those of [`lookback_traffic::recovery`], which stay the same from one release to the next.

use std::collections::{BTreeMap, BTreeSet};

use lookback_machine::{Feature, Goal, Plan};
use lookback_traffic::recovery;

use super::Planned;
use super::goals::Goals;
use crate::settings::Settings;

/// On a real clock, so many programs of expectations have small tables: emulators are slow on large ones, and most defects show on small ones.
pub(crate) const FIRST_PROGRAMS: u64 = 32;
/// Of so many programs, one still uses the features that are broken, because they may have a second defect.
const BROKEN_INTERVAL: u64 = 6;
/// The position of the first such program. It is neither sparse nor a burst.
const FIRST_WITH_BROKEN: u64 = 4;
/// How many programs may wait for a probe.
const WAITING_MAX: usize = 256;
/// How many programs with a time to live may run at once. Each may hold its process for a minute without using it.
const EXPIRING_MAX: usize = 5;
/// A service that has none of these has no recovery.
const BASIC: [Feature; 3] = [Feature::Backups, Feature::PointInTime, Feature::Imports];

/// What a probe has shown of its feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Support {
    Works,
    Broken,
    Missing,
}

pub(crate) struct Schedule<'a> {
    settings: &'a Settings,
    source: Source,
    /// The number of the next program, and the steps of all before it.
    number: u64,
    steps: u64,
}

enum Source {
    Machine(Queue),
    Released {
        has_movable_clock: bool,
        missing: BTreeSet<recovery::Feature>,
    },
}

#[derive(Default)]
struct Queue {
    /// The probes and the random programs that have not started, by their numbers.
    probes: BTreeMap<u64, Feature>,
    plans: BTreeMap<u64, Plan>,
    support: BTreeMap<Feature, Support>,
    /// The running programs with a time to live.
    expiring: BTreeSet<u64>,
    /// The paths that get their probes even if a feature that they need is missing.
    open_paths: BTreeSet<Feature>,
    /// On a real clock, how long a program may wait.
    wait_s_max: Option<u64>,
    /// Faults test a service even if it has no recovery.
    has_faults: bool,
    goals: Goals,
    /// Whether programs start and end in batches, so that none needs to wait for another of its group.
    is_batched: bool,
}

impl<'a> Schedule<'a> {
    pub fn of_machine(settings: &'a Settings, is_batched: bool) -> Self {
        let probes = BTreeMap::from_iter((0..).zip(Feature::all()));
        Self::of_queue(
            settings,
            Queue {
                probes,
                is_batched,
                ..Queue::default()
            },
        )
    }

    /// However few its steps, a run and each of its shards has the first program of each fault.
    fn of_queue(settings: &'a Settings, mut queue: Queue) -> Self {
        let numbers = Feature::all().count() as u64..;
        let plans = numbers.clone().map(|it| (it, queue.plan(settings, it)));
        queue.plans = plans
            .take_while(|it| it.1.is_first() && settings.steps > 0)
            .collect();
        queue.has_faults = !settings.faults.is_empty();
        Self {
            settings,
            number: numbers.start + queue.plans.len() as u64,
            steps: 0,
            source: Source::Machine(queue),
        }
    }

    /// The schedule after the quick probes. Those of the `open_paths` and those that have failed run again, with the time that any
    /// program has.
    pub fn on_real_clock(
        settings: &'a Settings,
        support: BTreeMap<Feature, Support>,
        open_paths: BTreeSet<Feature>,
        is_batched: bool,
    ) -> Self {
        let broken = support
            .iter()
            .filter(|it| *it.1 == Support::Broken && !it.0.is_path())
            .map(|it| *it.0);
        let probes = open_paths.into_iter().chain(broken);
        let queue = Queue {
            probes: (0..).zip(probes.take(Feature::all().count())).collect(),
            support,
            wait_s_max: Some(settings.wait_s_max),
            is_batched,
            ..Queue::default()
        };
        Self::of_queue(settings, queue)
    }

    pub fn has_recovery(&self) -> bool {
        matches!(&self.source, Source::Machine(it) if it.has_recovery())
    }

    pub fn released(
        settings: &'a Settings,
        has_movable_clock: bool,
        missing: BTreeSet<recovery::Feature>,
    ) -> Self {
        Self {
            settings,
            source: Source::Released {
                has_movable_clock,
                missing,
            },
            number: 0,
            steps: 0,
        }
    }

    pub fn note(&mut self, feature: Feature, support: Support) {
        // On a real clock, the quick probes have settled what the programs use.
        if let Source::Machine(queue) = &mut self.source
            && queue.wait_s_max.is_none()
        {
            queue.support.insert(feature, support);
        }
    }

    /// Sets the paths that nothing excuses so far from being judged.
    pub fn set_open_paths(&mut self, features: impl Iterator<Item = Feature>) {
        if let Source::Machine(queue) = &mut self.source {
            queue.open_paths = features.collect();
        }
    }

    /// Ends the search, except for the probes of the paths.
    pub fn drop_all_but_paths(&mut self) {
        self.steps = u64::MAX;
        if let Source::Machine(queue) = &mut self.source {
            queue.plans.clear();
            queue.probes.retain(|_, it| it.is_path());
        }
    }

    /// How many features wait for the result of their probes.
    pub fn untested_count(&self) -> usize {
        match &self.source {
            Source::Machine(it) if it.wait_s_max.is_none() => {
                Feature::all().count().saturating_sub(it.support.len())
            }
            _ => 0,
        }
    }

    pub fn note_end(&mut self, number: u64, reached: &BTreeSet<Goal>) {
        if let Source::Machine(queue) = &mut self.source {
            queue.expiring.remove(&number);
            queue.goals.note_end(number, reached);
        }
    }

    /// The goals of the run, without those that need a missing feature.
    pub fn goals(&self) -> BTreeSet<Goal> {
        match &self.source {
            Source::Machine(queue) if queue.has_recovery() && self.settings.steps > 0 => {
                Goal::all(&self.settings.faults, |it| {
                    queue.support.get(&it) != Some(&Support::Missing)
                })
            }
            _ => BTreeSet::new(),
        }
    }

    /// The lowest number of a program that has not started.
    pub fn first_waiting(&self) -> u64 {
        match &self.source {
            Source::Machine(it) => *it
                .probes
                .keys()
                .chain(it.plans.keys())
                .next()
                .unwrap_or(&self.number),
            Source::Released { .. } => self.number,
        }
    }

    /// The next program, with its number. `None` if the steps are used up, or all that is left waits for a probe. Every shard
    /// gets all probes.
    pub fn next(&mut self) -> Option<(u64, Planned)> {
        let Settings {
            seed,
            shard,
            programs,
            steps,
            ..
        } = self.settings;
        loop {
            if let Source::Machine(queue) = &mut self.source {
                let ready = queue
                    .next_random(true)
                    .or_else(|| queue.next_probe())
                    .or_else(|| queue.next_random(false));
                if ready.is_some() || queue.plans.len() >= WAITING_MAX {
                    return ready;
                }
            }
            (self.steps < *steps).then_some(())?;
            let number = self.number;
            self.number += 1;
            match &mut self.source {
                Source::Machine(queue) => {
                    let plan = queue.plan(self.settings, number);
                    self.steps += plan.length as u64;
                    queue
                        .plans
                        .extend(shard.contains(number).then_some((number, plan)));
                }
                Source::Released {
                    has_movable_clock,
                    missing,
                } => {
                    let mut programs = *programs;
                    programs.has_small_data |= !*has_movable_clock && number < FIRST_PROGRAMS;
                    let program = programs.draw(*seed, number);
                    self.steps += program.steps().len() as u64;
                    if shard.contains(number) {
                        return Some((number, program.without(|it| missing.contains(&it)).into()));
                    }
                }
            }
        }
    }
}

impl Queue {
    fn has_recovery(&self) -> bool {
        self.has_faults
            || BASIC.iter().any(|it| {
                self.support
                    .get(it)
                    .is_some_and(|it| *it != Support::Missing)
            })
    }

    fn plan(&self, settings: &Settings, number: u64) -> Plan {
        let turn = number - Feature::all().count() as u64;
        let plan = Plan::of_turn(
            settings.seed,
            turn,
            settings.programs.has_small_data,
            &settings.faults,
        );
        self.wait_s_max.into_iter().fold(plan, Plan::on_real_clock)
    }

    fn next_probe(&mut self) -> Option<(u64, Planned)> {
        if let Some(wait_s_max) = self.wait_s_max {
            let (number, feature) = self.probes.pop_first()?;
            if !feature.is_path() {
                let probe = Planned::of_machine(move || feature.quick_script(), None, 0);
                return self.has_recovery().then_some((number, probe));
            }
            let mut shortcuts = vec![Feature::NoLag, Feature::RecentRestores];
            shortcuts.retain(|it| self.support.get(it) == Some(&Support::Works));
            let draw = move || feature.script_within(wait_s_max, shortcuts.clone());
            return Some((number, Planned::of_machine(draw, Some(feature), 0)));
        }
        let backups = self.support.get(&Feature::Backups).copied();
        loop {
            let (&number, &feature) = self.probes.iter().find(|(_, it)| {
                (BASIC.contains(it)
                    || self.open_paths.contains(it)
                    || (self.has_recovery() && backups.is_some()))
                    && it.needs().iter().all(|it| self.support.contains_key(it))
            })?;
            self.probes.remove(&number);
            if self.open_paths.contains(&feature)
                || feature
                    .needs()
                    .iter()
                    .all(|it| self.support.get(it) != Some(&Support::Missing))
            {
                return Some((
                    number,
                    Planned::of_machine(
                        move || feature.script(backups == Some(Support::Works)),
                        Some(feature),
                        0,
                    ),
                ));
            }
            self.support.insert(feature, Support::Missing);
        }
    }

    fn next_random(&mut self, only_first: bool) -> Option<(u64, Planned)> {
        self.has_recovery().then_some(())?;
        let mut busy = self.goals.busy_groups();
        let is_ready = |_: &u64, it: &mut Plan| {
            let has_turn = it.group().is_none_or(|it| busy.insert(it)) || self.is_batched;
            has_turn
                && (it.is_first() || !only_first)
                && it.features.iter().all(|it| self.support.contains_key(it))
                && (self.expiring.len() < EXPIRING_MAX
                    || !it.features.contains(&Feature::TimeToLive))
        };
        let (number, mut plan) = self.plans.extract_if(.., is_ready).next()?;

        let uses_broken = plan.number() % BROKEN_INTERVAL == FIRST_WITH_BROKEN;
        plan.features.retain(|it| match self.support.get(it) {
            // A retry is what a token is for.
            Some(Support::Broken) if self.has_faults && *it == Feature::Tokens => true,
            Some(Support::Broken) => uses_broken,
            support => support == Some(&Support::Works),
        });
        let waits_for_expiry =
            plan.features.contains(&Feature::TimeToLive) && self.wait_s_max.is_none();
        self.expiring.extend(waits_for_expiry.then_some(number));
        Some((number, self.goals.draw(number, plan)))
    }
}

//! Holds programs until they can start. The [schedule](super::schedule) adds and takes them.
//!
//! There are two kinds. A *probe* is a short program that tests whether the service offers one [`Feature`]. A *random
//! program* is generated from a [`ProgramPlan`], and may use only the features that the probes have found. Some
//! features are *paths*: ways to recover items, such as exports. A run has to judge each path that the service offers.
//! A path is *open* unless a probe has shown that it can be skipped.
//!
//! On a movable clock, a random program waits only for the probes of its own features, so one slow probe does not block
//! all programs. On a real clock, all features have had a *quick probe*, one without long waits, before the queue is
//! created.
//!
//! A random program depends on the seed, on the features that it may use, and on the [goals](super::goals) of the
//! programs that were generated before it. It never depends on what another random program has found, or on the order
//! in which programs end.

use std::collections::{BTreeMap, BTreeSet};

use lookback_generator::ProgramPlan;
use lookback_machine::Feature;

use super::goals::Goals;
use super::{NO_STEPS, Numbered, Planned};
use crate::settings::{Settings, Support};

/// One in this many programs still uses the features that are broken, because they may have a second defect.
const BROKEN_INTERVAL: u64 = 6;
/// The position of that program in each interval. The generator gives some positions a special shape; this one is an
/// ordinary program.
const BROKEN_POSITION: u64 = 4;
/// How many random programs may be in the queue, where they wait for probes or for other programs.
const WAITING_MAX: usize = 256;
/// How many programs that let items expire may run at once. Each may occupy a process of the service for a minute while
/// it only waits.
const EXPIRING_MAX: usize = 5;
/// A service that offers none of these features cannot recover items at all.
const BASIC_FEATURES: [Feature; 3] = [Feature::Backups, Feature::PointInTime, Feature::Imports];

#[derive(Clone, Copy, Default, PartialEq)]
enum Clock {
    #[default]
    Movable,
    /// `wait_s_max` limits the total time that a program waits.
    Real { wait_s_max: u64 },
}

#[derive(Default)]
pub(crate) struct Queue {
    clock: Clock,
    /// The probes that have not started, by their numbers.
    probes: BTreeMap<u64, Feature>,
    /// The random programs that have not started, by their numbers.
    plans: BTreeMap<u64, ProgramPlan>,
    /// The features whose support is known: from their probes, or because a feature that they need is missing.
    support: BTreeMap<Feature, Support>,
    /// See [`Settings::avoided`].
    avoided: BTreeMap<String, Support>,
    /// The numbers of the running programs that wait for items to expire. It stays empty on a real clock.
    expiring: BTreeSet<u64>,
    /// The paths that still have to be judged. They get their probes even if a feature that they need is missing. Only
    /// used on a movable clock, where it is empty until the first probe has ended.
    open_paths: BTreeSet<Feature>,
    /// Whether the run injects failures, such as restarts or lost responses.
    has_faults: bool,
    goals: Goals,
}

/// The number of the first random program. The lower numbers belong to the probes, one for each feature.
pub(super) fn first_random_number() -> u64 {
    Feature::all().count() as u64
}

/// Numbers probes from 0. Any that would get the number of a random program are dropped.
fn number_probes(features: impl IntoIterator<Item = Feature>) -> BTreeMap<u64, Feature> {
    (0..first_random_number()).zip(features).collect()
}

impl Queue {
    /// The queue for a clock that Lookback can advance. It begins with a probe of each feature.
    pub fn on_movable_clock(settings: &Settings) -> Self {
        Self {
            probes: number_probes(Feature::all()),
            has_faults: !settings.faults.is_empty(),
            avoided: settings.avoided.clone(),
            ..Self::default()
        }
    }

    /// The queue for a real clock. `support` holds the results of the quick probes. The probes of the `open_paths`, and
    /// the quick probes that failed, are queued to run again with the normal wait limit.
    pub fn on_real_clock(
        settings: &Settings,
        support: BTreeMap<Feature, Support>,
        open_paths: BTreeSet<Feature>,
    ) -> Self {
        let mut repeated: Vec<Feature> = open_paths.into_iter().collect();
        for (feature, shown) in &support {
            if *shown == Support::Broken && !feature.is_path() {
                repeated.push(*feature);
            }
        }
        Self {
            clock: Clock::Real { wait_s_max: settings.wait_s_max },
            probes: number_probes(repeated),
            support,
            has_faults: !settings.faults.is_empty(),
            avoided: settings.avoided.clone(),
            ..Self::default()
        }
    }

    /// Whether random programs are worth running: a probe has shown that the service offers one of the
    /// `BASIC_FEATURES`, even if it is broken. In a run with faults this is always true, because faults also test a
    /// service that cannot recover items.
    pub fn has_recovery(&self) -> bool {
        let is_offered = |feature: Feature| self.is_settled(feature) && !self.is_missing(feature);
        self.has_faults || BASIC_FEATURES.into_iter().any(is_offered)
    }

    pub fn is_missing(&self, feature: Feature) -> bool {
        self.support.get(&feature) == Some(&Support::Missing)
    }

    fn works(&self, feature: Feature) -> bool {
        self.assumed_support(feature) == Support::Works
    }

    /// The support with which programs are generated: what the probe has shown, unless the feature is to be avoided
    /// anyway.
    fn assumed_support(&self, feature: Feature) -> Support {
        let shown = self.support.get(&feature).copied();
        let avoided = self.avoided.get(feature.name()).copied();
        shown.unwrap_or(Support::Missing).max(avoided.unwrap_or(Support::Works))
    }

    fn features(&self) -> Vec<Feature> {
        match self.clock {
            Clock::Movable => Feature::all().collect(),
            Clock::Real { .. } => Feature::on_real_clock().collect(),
        }
    }

    /// The value of [`Settings::avoided`] with which a later run generates the programs of this one.
    pub fn avoided(&self) -> BTreeMap<String, Support> {
        let features = self.features().into_iter().filter(|it| !self.works(*it));
        features.map(|it| (it.name().to_owned(), self.assumed_support(it))).collect()
    }

    /// The names of the features that programs avoid although their probes have passed.
    pub fn needlessly_avoided(&self) -> Vec<&'static str> {
        let mut features = self.features();
        features.retain(|it| self.support.get(it) == Some(&Support::Works) && !self.works(*it));
        features.into_iter().map(Feature::name).collect()
    }

    /// Whether it is known if the feature works, is broken or is missing.
    fn is_settled(&self, feature: Feature) -> bool {
        self.support.contains_key(&feature)
    }

    /// How many features wait for the result of their probes.
    pub fn untested_count(&self) -> usize {
        match self.clock {
            Clock::Movable => Feature::all().count().saturating_sub(self.support.len()),
            Clock::Real { .. } => 0,
        }
    }

    /// Takes note of the result of a probe. `open_paths` are the paths that still have to be judged.
    pub fn note_probe(&mut self, feature: Feature, support: Support, open_paths: BTreeSet<Feature>) {
        // On a real clock, the quick probes have already settled which features the programs use, and a second probe
        // does not change that.
        if self.clock == Clock::Movable {
            self.support.insert(feature, support);
        }
        self.open_paths = open_paths;
    }

    /// Takes note that the program with this number has ended, or will not run.
    pub fn note_end(&mut self, number: u64) {
        self.expiring.remove(&number);
    }

    /// The plan of the random program with this number.
    pub(super) fn plan(&self, settings: &Settings, number: u64) -> ProgramPlan {
        let turn = number - first_random_number();
        let plan = ProgramPlan::of_turn(settings.seed, turn, settings.has_small_data, &settings.faults);
        match self.clock {
            Clock::Movable => plan,
            Clock::Real { wait_s_max } => plan.on_real_clock(wait_s_max),
        }
    }

    pub(super) fn add(&mut self, number: u64, plan: ProgramPlan) {
        self.plans.insert(number, plan);
    }

    pub(super) fn is_full(&self) -> bool {
        self.plans.len() >= WAITING_MAX
    }

    /// Empties the queue, except for the probes of paths, which run even when the time is up.
    pub(super) fn drop_all_but_paths(&mut self) {
        self.plans.clear();
        self.probes.retain(|_, feature| feature.is_path());
    }

    /// The lowest number in the queue. All probes have lower numbers than the random programs.
    pub(super) fn first_waiting(&self) -> Option<u64> {
        self.probes.keys().chain(self.plans.keys()).next().copied()
    }

    /// Takes a program that can start. Each kind of fault has a short first program (`Plan::is_first`). That uses no
    /// optional feature, so it precedes even the probes.
    pub(super) fn next_ready(&mut self) -> Option<Numbered> {
        if let Some(first_of_fault) = self.next_random(ProgramPlan::is_first) {
            return Some(first_of_fault);
        }
        let probe = match self.clock {
            Clock::Movable => self.next_probe_on_movable_clock(),
            Clock::Real { wait_s_max } => self.next_probe_on_real_clock(wait_s_max),
        };
        probe.or_else(|| self.next_random(|_| true))
    }

    /// Takes the first probe that can start. On the way, it drops the probes that are needless, and records their
    /// features as missing.
    fn next_probe_on_movable_clock(&mut self) -> Option<Numbered> {
        let has_backups = self.works(Feature::Backups);
        // Each turn searches from the start, because a feature that is settled here may let an earlier probe start.
        while let Some((&number, &feature)) = self.probes.iter().find(|(_, it)| self.can_probe(**it)) {
            self.probes.remove(&number);
            if self.is_missing_without_probe(feature) {
                self.support.insert(feature, Support::Missing);
                continue;
            }
            let planned = Planned::probe(feature, move || feature.script(has_backups));
            return Some(Numbered { number, planned });
        }
        None
    }

    /// A feature that needs a missing one counts as missing too. An open path is probed anyway, because the run has to
    /// judge it.
    fn is_missing_without_probe(&self, feature: Feature) -> bool {
        if self.open_paths.contains(&feature) {
            return false;
        }
        feature.needs().iter().any(|it| self.is_missing(*it))
    }

    /// Whether all probes have ended that the probe of `feature` depends on.
    fn can_probe(&self, feature: Feature) -> bool {
        if !feature.needs().iter().all(|it| self.is_settled(*it)) {
            return false;
        }
        if BASIC_FEATURES.contains(&feature) || self.open_paths.contains(&feature) {
            return true;
        }
        // Any other feature matters only if random programs will run, and the steps of its probe depend on whether
        // backups work.
        self.has_recovery() && self.is_settled(Feature::Backups)
    }

    /// Takes the next probe that repeats a quick one: that of an open path, or else of a broken feature. The latter is
    /// dropped if no random program will run. So the result may be `None` although further probes are queued.
    fn next_probe_on_real_clock(&mut self, wait_s_max: u64) -> Option<Numbered> {
        let (number, feature) = self.probes.pop_first()?;
        if feature.is_path() {
            // A service with these features lets the probe skip some waits.
            let mut shortcuts = vec![Feature::NoLag, Feature::RecentRestores];
            shortcuts.retain(|it| self.works(*it));
            let generate = move || feature.probe_within(wait_s_max, shortcuts.clone());
            let planned = Planned::probe(feature, generate);
            return Some(Numbered { number, planned });
        }
        if !self.has_recovery() {
            return None;
        }
        // The feature already counts as broken. Its probe runs as an ordinary program, so that the defect is reported,
        // but it does not count towards `--steps`.
        let planned = Planned::new(move || feature.quick_probe(), NO_STEPS);
        Some(Numbered { number, planned })
    }

    /// Takes the first random program that is wanted and can start, and generates its steps with only the features that
    /// it may use.
    fn next_random(&mut self, is_wanted: fn(&ProgramPlan) -> bool) -> Option<Numbered> {
        if !self.has_recovery() {
            return None;
        }
        let number = self.first_ready_plan(is_wanted)?;
        let mut plan = self.plans.remove(&number)?;
        let tries_broken = plan.number() % BROKEN_INTERVAL == BROKEN_POSITION;
        plan.features.retain(|feature| self.may_use(*feature, tries_broken));
        if plan.features.contains(&Feature::TimeToLive) && self.clock == Clock::Movable {
            self.expiring.insert(number);
        }
        let planned = self.goals.generate(plan);
        Some(Numbered { number, planned })
    }

    /// Whether a random program may use a feature. `tries_broken` is set for the few programs that also use broken
    /// ones.
    fn may_use(&self, feature: Feature, tries_broken: bool) -> bool {
        match self.assumed_support(feature) {
            Support::Works => true,
            // Faults cause retries, which are what client tokens are for, so such a run always tests them.
            Support::Broken if self.has_faults && feature == Feature::Tokens => true,
            Support::Broken => tries_broken,
            Support::Missing => false,
        }
    }

    /// The number of the first random program that is wanted and can start.
    fn first_ready_plan(&self, is_wanted: fn(&ProgramPlan) -> bool) -> Option<u64> {
        // The programs that aim at one group of goals are generated in order, because each prefers the goals that the
        // earlier ones have left.
        let mut earlier_groups = BTreeSet::new();
        for (number, plan) in &self.plans {
            let waits_for_group = plan.group().is_some_and(|it| !earlier_groups.insert(it));
            if waits_for_group {
                continue;
            }
            if is_wanted(plan) && self.are_features_settled(plan) && !self.would_exceed_expiring_max(plan) {
                return Some(*number);
            }
        }
        None
    }

    fn are_features_settled(&self, plan: &ProgramPlan) -> bool {
        plan.features.iter().all(|it| self.is_settled(*it))
    }

    fn would_exceed_expiring_max(&self, plan: &ProgramPlan) -> bool {
        plan.features.contains(&Feature::TimeToLive) && self.expiring.len() >= EXPIRING_MAX
    }
}

//! Draws random programs.
//!
//! The world is small and crowded: a few table names, keys and prefixes, which resemble each other and get reused. Choices are
//! dealt from a shuffled deck, so that a short run has each of them. Most programs use every feature. The others are *sparse*, and
//! use a random subset (swarm testing), so that a defect which ends a program does not end them all.

mod aim;
mod bursts;
mod controls;
mod exhaustive;
pub(super) mod expiry;
mod hard;
mod imports;
mod options;
mod real_clock;
mod retries;
mod scalars;
mod settings;
mod turns;
mod values;
mod waits;
mod writes;

use std::collections::BTreeSet;

use bursts::Burst;
use values::World;
pub(super) use values::{large_text, plain};

use super::goal::{Api, Goal, Group};
use super::operation::{Name, Operation};
use super::refusal::Obstacle;
use super::state::{DAY_S, HOUR_S, RETENTION_DAYS, State};
use super::{Feature, Machine, Script};
use lookback_traffic::rng::SeededRng;

/// What is known of a random program before it is drawn.
#[derive(Clone, Debug)]
pub struct Plan {
    seed: u64,
    number: u64,
    burst: Option<Burst>,
    aim: Option<turns::Aim>,
    has_small_data: bool,
    /// The features that it uses. A caller removes those that its service lacks.
    pub features: BTreeSet<Feature>,
    /// It has about so many operations, and usually a few more.
    pub length: usize,
    /// On a real clock, how long it may wait in all.
    wait_s_max: Option<i64>,
}

/// One way to draw the next few operations on a table.
type Choice = fn(&mut Draw, Name) -> Option<()>;

/// Each with the number of its cards in the deck.
const CHOICES: [(Choice, usize); 33] = [
    (Draw::single_writes, 10),
    (Draw::batch, 3),
    (Draw::transaction, 3),
    (Draw::unusual_write, 2),
    (Draw::one_key, 3),
    (Draw::rewrite, 1),
    (Draw::invalid_write, 2),
    (Draw::race, 1),
    (Draw::wipe, 1),
    (Draw::pause, 6),
    (Draw::edge, 1),
    (Draw::uniform_period, 1),
    (Draw::exact_period, 1),
    (Draw::hours, 1),
    (Draw::days, 2),
    (Draw::end_of_window, 1),
    (Draw::backup, 1),
    (Draw::series, 1),
    (Draw::delete_backup, 1),
    (Draw::restore, 3),
    (Draw::export, 1),
    (Draw::failing_export, 1),
    (Draw::import, 3),
    (Draw::repeat, 2),
    (Draw::create_table, 1),
    (Draw::delete_table, 1),
    (Draw::enable_recovery, 1),
    (Draw::interrupt_recovery, 1),
    (Draw::recovery_period, 1),
    (Draw::time_to_live, 2),
    (Draw::index, 2),
    (Draw::setting, 3),
    (Draw::namesake, 1),
];

/// The invariant is checked after about so many operations.
const CHECK_INTERVAL: usize = 90;

impl Plan {
    pub fn new(seed: u64, number: u64, has_small_data: bool) -> Self {
        let mut rng = SeededRng::new(!seed, number);
        let burst = Burst::scheduled(number).filter(|_| !has_small_data);
        let features = Feature::TABLE.into_iter().filter(|(feature, _, percent)| {
            let is_drawn = match (rng.below(100) < *percent, feature) {
                (is_drawn, _) if number % 3 == 2 => is_drawn,
                // A service may take a minute of real time to delete expired items.
                (_, Feature::TimeToLive) => matches!(number % 8, 0 | 4),
                _ => true,
            };
            burst.and_then(|it| it.uses(*feature)).unwrap_or(is_drawn)
        });
        let features = features.map(|it| it.0).collect();
        let length = if burst.is_some() {
            30
        } else {
            rng.pick(2, &[3]) * CHECK_INTERVAL
        };
        Self {
            seed,
            number,
            burst,
            aim: None,
            has_small_data,
            features,
            length,
            wait_s_max: None,
        }
    }

    /// The program: the same on every machine.
    #[doc(hidden)]
    pub fn script(&self) -> Script {
        let mut rng = SeededRng::new(self.seed, self.number);
        let mut draw = Draw {
            world: World::new(&mut rng, self),
            deck: Vec::new(),
            expiry_waits: 0,
            machine: Machine::new(State {
                wait_s_left: self.wait_s_max,
                ..State::new(self.features.clone())
            }),
            rng,
            focus: None,
            known_tables: 0,
            obstacle: None,
        };
        draw.machine.program.takes_detours = true;
        if let Some(aim) = &self.aim {
            draw.aim(aim, self.length);
            return draw.machine.script();
        }
        if self.burst.is_some() {
            // A provisioned table would throttle it.
            draw.machine
                .state
                .features
                .remove(&Feature::CapacityChanges);
        }
        match self.burst {
            _ if self.wait_s_max.is_some() => draw.around_one_pause(self),
            Some(burst) => draw.burst(burst, self.length),
            None => {
                for end in (CHECK_INTERVAL..=self.length).step_by(CHECK_INTERVAL) {
                    draw.operations_until(end);
                    draw.check(3);
                }
            }
        }
        // A burst may need a feature that the service lacks.
        if draw.machine.program.steps.is_empty() {
            draw.operations_until(self.length);
        }
        // A service that accepts an impossible request ends the program, so few of the long ones have any.
        if self.number % 8 == 2 {
            draw.reach(Group::Refusals.goals(), 3);
        }
        // Chance rarely gives an index a long partition, and a short run ends before the programs that aim at goals.
        if self.number.is_multiple_of(64) && self.wait_s_max.is_none() {
            draw.reach(Goal::orders().collect(), usize::MAX);
        }
        draw.finish(self.burst.is_some_and(Burst::keeps_its_items));
        match self.burst {
            None => draw.end_other_backups(),
            Some(Burst::Bytes(_)) if self.features.contains(&Feature::CapacityChanges) => {
                draw.restore_with_little_capacity()
            }
            Some(Burst::Writes) => draw.check_after_a_year(),
            Some(_) => None,
        };
        draw.machine.script()
    }
}

struct Draw {
    rng: SeededRng,
    machine: Machine,
    world: World,
    deck: Vec<Choice>,
    /// How many long waits have seen items expire.
    expiry_waits: usize,
    /// Most operations go to one table, so that they meet.
    focus: Option<Name>,
    /// How many tables have been [prepared](Self::prepare).
    known_tables: usize,
    /// What the next request of this operation on this table is first sent with.
    obstacle: Option<(Name, Api, Obstacle)>,
}

impl Draw {
    fn apply(&mut self, operation: Operation) -> Option<()> {
        if let Some((table, name, obstacle)) = self.obstacle
            && self
                .machine
                .refuse(&operation, table, name, obstacle)
                .is_some()
        {
            self.obstacle = None;
        }
        self.machine.advance(&operation).then_some(())
    }

    fn apply_all(&mut self, operations: impl IntoIterator<Item = Operation>) {
        for operation in operations {
            self.apply(operation);
        }
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.rng.chance_per_mille(10 * percent)
    }

    fn maybe(&mut self, feature: Feature, percent: u32) -> bool {
        self.chance(percent) && self.machine.has(feature)
    }

    fn require(&self, feature: Feature) -> Option<()> {
        self.machine.has(feature).then_some(())
    }

    fn tables(&self) -> Vec<Name> {
        self.machine.state.names.keys().copied().collect()
    }

    /// A table that exists, and is created if none does.
    fn table(&mut self) -> Option<Name> {
        if self.tables().is_empty() {
            self.create_table("");
        }
        while let Some(name) = self
            .machine
            .state
            .tables
            .get(self.known_tables)
            .map(|it| it.name)
        {
            self.known_tables += 1;
            self.prepare(name);
        }
        let tables = self.tables();
        let (any, is_focused) = (self.rng.choose(&tables), self.chance(80));
        self.focus = self.focus.filter(|it| tables.contains(it)).or(any);
        if is_focused { self.focus } else { any }
    }

    fn operations_until(&mut self, count: usize) {
        while self.machine.origin.operation < count {
            if self.deck.is_empty() {
                let cards = CHOICES.map(|(choice, count)| vec![choice; count]).concat();
                self.deck = self.rng.sample(cards, usize::MAX);
            }
            if let Some((choice, table)) = self.deck.pop().zip(self.table()) {
                choice(self, table);
            }
            if self.machine.state.jobs.len() > self.rng.pick(0, &[2]) {
                self.apply(Operation::Await);
            }
        }
    }

    fn check(&mut self, instant_count: usize) {
        if let Some(table) = self.table() {
            self.backup(table);
        }
        self.check_invariant(instant_count);
    }

    fn check_invariant(&mut self, instant_count: usize) {
        let seed = self.rng.below(u64::MAX);
        self.apply(Operation::Check {
            seed,
            instant_count,
        });
    }

    fn check_past(&mut self, table: Name, instant_count: usize) -> Option<()> {
        let seed = self.rng.below(u64::MAX);
        self.apply(Operation::CheckPast {
            table,
            seed,
            instant_count,
        })
    }

    /// What is about to end a table's history would take the evidence of a defect with it.
    fn before_history_ends(&mut self, table: Name) {
        if self.focus == Some(table) && self.chance(70) {
            self.check_past(table, 1);
            self.single_writes(table);
        }
    }

    /// Deletes the tables, which leaves their SYSTEM backups and must spare all others. A last write or a long wait could keep
    /// the items of a burst from coming back that way.
    fn finish(&mut self, keeps_items: bool) {
        for table in self.tables() {
            if !keeps_items {
                self.single_writes(table);
            }
            self.remove_table(table);
        }
        if self.chance(40) && !keeps_items {
            self.days("");
        }
        self.check_invariant(1);
    }

    /// An on-demand backup never expires.
    fn check_after_a_year(&mut self) -> Option<()> {
        self.apply(Operation::Wait(370 * DAY_S))?;
        self.apply(Operation::Check {
            seed: 0,
            instant_count: 0,
        })
    }

    /// Deletes the on-demand backups, and lets the older SYSTEM backups expire. The latest ones must not go with them.
    fn end_other_backups(&mut self) -> Option<()> {
        let state = &self.machine.state;
        let created_s = |number: &usize| {
            state
                .backups
                .get(*number)
                .filter(|it| it.is_system)
                .map(|it| it.created.s_min)
        };
        let (system, others): (Vec<_>, Vec<_>) = state
            .existing_backups()
            .into_iter()
            .partition(|it| created_s(it).is_some());
        let latest_s = created_s(system.last()?)?;
        let older_s = system
            .iter()
            .filter_map(created_s)
            .rfind(|it| it + DAY_S < latest_s);
        let wait_s = older_s.map(|it| it + RETENTION_DAYS * DAY_S + HOUR_S - state.now.s_min);
        self.apply_all(others.into_iter().map(Operation::DeleteBackup));
        self.apply_all(wait_s.map(Operation::Wait));
        self.apply(Operation::Check {
            seed: 0,
            instant_count: 0,
        })
    }
}

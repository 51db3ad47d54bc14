//! Generates *ordinary* programs, which do what an everyday application does, and assert only that its items can be
//! recovered. `check` uses them to test the *promises*: DynamoDB's main guarantees, such as that a backup survives its
//! table. The entry point is [`OrdinaryPlan::script`].
//!
//! For example, a program writes items, backs the table up, adds an index, and then restores the backup. Adding the
//! index is an *event*: something that may happen between a write and its recovery. A run should combine each event
//! with each *recovery path* (on-demand backup, SYSTEM backup, point-in-time restore, export). So the events are
//! shuffled by the seed and dealt to the programs like cards. Every seed covers every combination, but groups the
//! events differently.
//!
//! | module | what it has |
//! | --- | --- |
//! | `events`, `window`, `jobs` | the list of events, and their code |
//! | `lives` | the *life* of a table, from its creation through its events to its deletion and replacement |
//! | `writes` | the kinds of write |
//! | `captures` | *captures* (table states that are saved for a later recovery), their recoveries, and the waits |
//! | `aftermath` | the end of a program, which checks the backups of deleted tables |
//! | `one_round` | the shorter program for a service that is as slow as DynamoDB |
//! | `scenes` | the last programs of a run, which have no events, but many items, versions or backups |

mod aftermath;
mod captures;
mod events;
mod jobs;
mod lives;
mod one_round;
mod scenes;
mod window;
mod writes;

use std::collections::BTreeSet;

use lookback_case_format::program::DAY_S;
use lookback_machine::machine::{Machine, Purpose};
use lookback_machine::random::Random;
use lookback_machine::state::MachineState;
use lookback_machine::time::BAND_S;
use lookback_machine::{Feature, Known, Script};
use lookback_traffic::rng::SeededRng;

use super::Generator;
use super::world::World;
use events::{EVENTS, Event};
use lives::SUCCESSIONS;
use scenes::SCENES;

/// A group of consecutive programs that together run every event.
struct Shift {
    program_count: u64,
    /// How many tables follow each other in each program.
    life_count: usize,
    /// How often each event is dealt.
    deck_count: usize,
    /// The recovery paths that these programs do not use. Data stored for one recovery path can hide a defect of
    /// another.
    avoids: &'static [Feature],
}

const SHIFTS: [Shift; 3] = [
    // Each event happens once to the first table of a program, and once to a table that has replaced a deleted one.
    Shift { program_count: 14, life_count: 2, deck_count: 2, avoids: &[] },
    Shift {
        program_count: 3,
        life_count: 3,
        deck_count: 1,
        avoids: &[Feature::PointInTime, Feature::Exports, Feature::SystemBackups, Feature::RecoveryPeriods],
    },
    Shift { program_count: 5, life_count: 3, deck_count: 1, avoids: &[Feature::Backups] },
];

/// Programs rotate through the key types and settings. The seed adds an offset below this count to that rotation.
const ROTATION_COUNT: u64 = 1_000;

const PATHS: [Feature; 4] = [Feature::Backups, Feature::SystemBackups, Feature::PointInTime, Feature::Exports];

/// The inputs from which an ordinary program is generated.
#[derive(Clone, Debug)]
pub struct OrdinaryPlan {
    pub seed: u64,
    /// Below [`Self::COUNT`].
    pub number: u64,
    /// The features that it may use.
    ///
    /// Here each of [`Feature::Backups`], [`Feature::SystemBackups`], [`Feature::PointInTime`] and [`Feature::Exports`]
    /// enables only its own recovery path, whatever [`Feature::needs`] says. To exclude a recovery path, remove that
    /// one feature, and keep the features that need it. For example, with `Exports` and without `PointInTime`, the
    /// program turns point-in-time recovery on and exports, but never restores to a point in time.
    pub features: BTreeSet<Feature>,
    /// The limit on the total of its waits. `None` on a movable clock, which Lookback can advance instead of waiting.
    pub wait_s_max: Option<i64>,
}

impl OrdinaryPlan {
    /// How many programs a run has, numbered from 0. Together they combine each event with each recovery path.
    pub const COUNT: u64 = Self::WITH_EVENTS_COUNT + SCENES.len() as u64;

    /// How many programs have events. They come before the scenes.
    pub(super) const WITH_EVENTS_COUNT: u64 = {
        let [first, second, third] = &SHIFTS;
        first.program_count + second.program_count + third.program_count
    };

    /// The features that such programs can use, each after those that it needs. On a real clock, they also gain from
    /// [`Feature::NoLag`], if the caller knows that the service has it.
    pub fn features() -> impl Iterator<Item = Feature> {
        let unused = [
            Feature::DeletionProtection,
            Feature::OpenPeriods,
            Feature::FilteredExports,
            Feature::IonImports,
            Feature::CsvImports,
            Feature::ZstdImports,
            Feature::ImportOptions,
            Feature::GzipMembers,
            Feature::ZstdFrames,
        ];
        let used = Feature::all().filter(move |feature| !unused.contains(feature));
        used.chain(Feature::OF_SETTINGS).chain([Feature::ArnsOfWholeTables, Feature::Statements])
    }

    /// Generates the program. It depends on nothing but the plan. It has no steps if the plan leaves it nothing to do.
    pub fn script(&self) -> Script {
        let (shift, position) = self.place();
        let mut state = MachineState::new(self.features.iter().copied());
        state.wait_s_left = self.wait_s_max;
        let is_avoided = |feature: &Feature| shift.is_some_and(|it| it.avoids.contains(feature));
        let is_usable = |feature: &Feature| *feature == Feature::NoLag || Self::features().any(|it| it == *feature);
        state.features.retain(|it| is_usable(it) && !is_avoided(it));
        // On a real clock, a program has time for only one capture, so only the first shift runs.
        let lacks_time = self.wait_s_max.is_some() && position != self.number;
        // If the plan already lacks the recovery paths that a shift avoids, the shift would only repeat the first one.
        let avoids_nothing = shift.is_some_and(|it| !it.avoids.is_empty())
            && PATHS.iter().all(|path| !(is_avoided(path) && self.features.contains(path)));
        if lacks_time || avoids_nothing || !PATHS.into_iter().any(|path| state.has(path)) {
            return Script::default();
        }

        let mut rng = SeededRng::new(self.seed, self.number);
        let time_of_day_s = u32::try_from(rng.below(DAY_S.into())).ok();
        let world = World::everyday(&mut rng, self.seed % ROTATION_COUNT + self.number);
        let mut generator = Generator::in_world(rng, world, Machine::new(Purpose::Ordinary, state));
        match shift {
            None => SCENES.get(position as usize).known("a scene")(&mut generator),
            Some(shift) if generator.is_on_slow_service() => {
                generator.live_for_one_round_of_jobs(&self.lives(shift, position), position % 2 == 1);
            }
            Some(shift) if self.wait_s_max.is_some() => {
                generator.live_around_one_capture(&self.lives(shift, position));
            }
            Some(shift) => {
                let first_succession = self.seed.wrapping_add(position) % SUCCESSIONS.len() as u64;
                generator.live_in_succession(&self.lives(shift, position), first_succession as usize);
            }
        }
        let mut script = generator.machine.into_script();
        script.program.circumstances.time_of_day_s = time_of_day_s;
        script
    }

    /// The program's shift and its position in the shift, or `None` and its position among the scenes.
    fn place(&self) -> (Option<&'static Shift>, u64) {
        let mut position = self.number;
        for shift in &SHIFTS {
            if position < shift.program_count {
                return (Some(shift), position);
            }
            position -= shift.program_count;
        }
        (None, position)
    }

    /// The events of the program at this position of its shift, as one list for each table life.
    fn lives(&self, shift: &Shift, position: u64) -> Vec<Vec<Event>> {
        // All programs of a shift must get the same shuffled deck. Inverting the seed keeps that shuffle independent of
        // the programs' own random choices.
        let first_number = self.number - position;
        let mut rng = SeededRng::new(!self.seed, first_number);
        let mut lives = Vec::new();
        for _ in 0..shift.deck_count {
            let deck = rng.shuffled(EVENTS.to_vec()).into_iter();
            let hand: Vec<Event> = deck.skip(position as usize).step_by(shift.program_count as usize).collect();
            let per_life = hand.len().div_ceil(shift.life_count / shift.deck_count);
            lives.extend(hand.chunks(per_life).map(<[Event]>::to_vec));
        }
        lives
    }
}

impl Generator {
    /// The program for a movable clock: one table for each entry of `lives`, each replacing the one before.
    fn live_in_succession(&mut self, lives: &[Vec<Event>], first_succession: usize) {
        let mut successions = SUCCESSIONS.into_iter().cycle().skip(first_succession).step_by(3);
        let mut table = self.begin_first_life();
        for (position, events) in lives.iter().enumerate() {
            if position > 0 {
                table = self.succeed(table, successions.next().known("a succession"));
            }
            self.live_through(table, events);
        }
        self.generate_aftermath(table);
    }

    /// The program for a real clock. It uses one table, with the events of the first life before the only capture, and
    /// the others after it. All waiting time is marked as spent while events run, so that no event uses it up.
    fn live_around_one_capture(&mut self, lives: &[Vec<Event>]) {
        let total_s = self.state().wait_s_left.known("the time for waits");
        let for_capture_s = total_s.min(2 * BAND_S);
        self.machine.state.spend_wait_time(total_s);
        let table = self.begin_first_life();
        let mut capture = None;
        for (position, events) in lives.iter().enumerate() {
            if position == 1 {
                self.machine.state.refund_wait_time(for_capture_s);
                capture = self.capture(table);
            }
            for event in events {
                self.write_any_kind(table);
                if event.needs.is_none_or(|feature| self.has(feature)) {
                    (event.generator)(self, table);
                }
            }
            self.write_any_kind(table);
        }
        self.machine.state.refund_wait_time(total_s - for_capture_s);
        if let Some(capture) = capture {
            self.recover_capture(capture);
        }
        self.generate_aftermath(table);
    }
}

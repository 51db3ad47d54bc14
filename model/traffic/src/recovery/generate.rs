//! Generates random recovery programs from *activities*: short sequences of steps, such as a write, a backup and its
//! restore. Each program has its own weights, so that some activities are absent and others frequent. After the
//! activities, a program crosses situations with paths.

mod activities;
mod crossing;

use super::situation::{Pair, Path, Situation};
use super::state::{State, Table};
use super::timeline::*;
use super::{Id, NewTable, Overrides, Program, Step};
use crate::dataset::{Dataset, Kind};
use crate::rng::SeededRng;
use activities::ACTIVITIES;
use crossing::Data;

/// The generator of random recovery programs, and its parameters.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Programs {
    /// Whether every table has just a few items. Otherwise all kinds of datasets occur, with up to about 10,000 items
    /// or items of up to 400 KB.
    pub has_small_data: bool,
    /// Whether the states before and after a situation are recovered too, which makes a program much longer.
    pub has_every_state: bool,
}

impl Default for Programs {
    fn default() -> Self {
        Self { has_small_data: false, has_every_state: true }
    }
}

/// The number of steps after which no further activity starts.
const LENGTH: usize = 40;
/// The maximum total wait. It stays below the 90 days for which export descriptions are retained.
pub(super) const WAIT_S_MAX: u64 = 80 * DAY_S;

/// Each kind of dataset with its weight.
const DATASET_KINDS: [(Kind, u64); 8] = [
    (Kind::Mixed, 56),
    (Kind::Numbers, 8),
    (Kind::Text, 8),
    (Kind::Bytes, 7),
    (Kind::Documents, 7),
    (Kind::History, 6),
    (Kind::Large, 4),
    (Kind::Many, 4),
];

/// A prime that does not divide the number of pairs: steps of this size visit them all, and neighbours differ.
const PAIR_STRIDE: u64 = 41;

impl Programs {
    /// The program of this seed and number: the same on every machine.
    pub fn draw(&self, seed: u64, number: u64) -> Program {
        let mut rng = SeededRng::new(seed, number);
        let kind = rng
            .weighted(DATASET_KINDS.iter().map(|(_, weight)| *weight))
            .and_then(|position| DATASET_KINDS.get(position));
        let weights = ACTIVITIES.map(|(_, weight)| weight * rng.pick(0, &[1, 1, 1, 3]));
        let mut generator = Generator {
            dataset_kind: kind.filter(|_| !self.has_small_data).map_or(Kind::Mixed, |(kind, _)| *kind),
            full_wait_per_mille: rng.pick(1_000, &[1_000, 900, 500]),
            has_every_state: self.has_every_state,
            ..Generator::new(rng)
        };
        let data = self.data_of_crossings();
        // An activity may add nothing, so the attempts are bounded too.
        for _ in 0..LENGTH {
            let table = generator.pick_table();
            let activity = generator.rng.weighted(weights.into_iter()).and_then(|position| ACTIVITIES.get(position));
            if let Some((activity, _)) = activity {
                activity(&mut generator, table);
            }
            if generator.steps.len() >= LENGTH {
                break;
            }
        }
        // Two consecutive seeds share their pairs, because the simulation gives only one of them a reliable object
        // store.
        for pair in pairs_from((seed / 2).wrapping_add(number).wrapping_mul(2)).take(2) {
            generator.cross(pair, data);
        }
        generator.finish()
    }

    fn data_of_crossings(&self) -> Data {
        match self.has_small_data {
            true => Data::Small,
            false => Data::Random,
        }
    }
}

/// Each pair once, from this position in their fixed order on.
fn pairs_from(first: u64) -> impl Iterator<Item = Pair> {
    let count = Pair::all().count() as u64;
    (0..count).filter_map(move |it| Pair::all().nth(((first % count + it) * PAIR_STRIDE % count) as usize))
}

impl Program {
    /// A program that takes one path through each of these situations that is possible on it.
    pub fn crossing(path: Path, situations: &[Situation], seed: u64) -> Self {
        let stream = situations.first().map_or(0, |it| *it as u64);
        let mut generator = Generator::new(SeededRng::new(seed, stream));
        let pairs = situations.iter().map(|&situation| Pair { situation, path });
        for pair in pairs.filter(|it| it.is_possible()) {
            generator.cross(pair, Data::Plain);
        }
        generator.finish()
    }
}

struct Generator {
    rng: SeededRng,
    state: State,
    steps: Vec<Step>,
    /// How many steps have become a part of another one.
    merged_steps: usize,
    dataset_kind: Kind,
    /// The chance that [`Self::wait_out_tolerance`] waits for the whole tolerance.
    full_wait_per_mille: u32,
    has_every_state: bool,
}

impl Generator {
    fn new(rng: SeededRng) -> Self {
        Self {
            rng,
            state: State::default(),
            steps: Vec::new(),
            merged_steps: 0,
            dataset_kind: Kind::Mixed,
            full_wait_per_mille: 1_000,
            has_every_state: true,
        }
    }

    fn finish(self) -> Program {
        Program { steps: self.steps }
    }

    /// Appends a step. Returns `None`, and adds nothing, if its preconditions do not hold.
    fn push(&mut self, step: Step) -> Option<()> {
        self.state.apply(&step)?;
        self.steps.push(step);
        Some(())
    }

    /// The id of whatever the next step creates, which is the number of steps before it.
    fn next_id(&self) -> Id {
        (self.steps.len() + self.merged_steps) as Id
    }

    /// Picks an id, favouring the newest so that long chains of dependent steps form.
    fn pick_id(&mut self, ids: Vec<Id>) -> Option<Id> {
        let (&newest, others) = ids.split_last()?;
        Some(if self.rng.chance_per_mille(400) { newest } else { self.rng.pick(newest, others) })
    }

    fn pick_table(&mut self) -> Id {
        let usable = self.state.tables.iter().filter(|(_, table)| table.is_usable());
        self.pick_id(usable.map(|(id, _)| *id).collect()).unwrap_or_else(|| self.create_table())
    }

    fn table(&self, table: Id) -> Option<&Table> {
        self.state.tables.get(&table)
    }

    /// Draws the id and name of a new table. It often reuses the name of a deleted one.
    fn new_table(&mut self) -> NewTable {
        let names = self.state.tables.values().map(|table| table.name);
        let free_names = names.filter(|name| self.state.tables_named(*name).all(|table| table.deleted_at.is_some()));
        let reused = self.pick_id(free_names.collect()).filter(|_| self.rng.chance_per_mille(700));
        NewTable { id: self.next_id(), name: reused.unwrap_or(self.next_id()) }
    }

    fn dataset(&mut self) -> Dataset {
        let data = Dataset::new(self.dataset_kind, self.rng.below(1_000_000));
        match self.dataset_kind {
            // Random writes. The count is the number of writes in each round.
            Kind::Mixed => data.with_count(self.rng.pick(3, &[6, 12, 24])).with_random_schema(self.rng.below(1_000)),
            // Only the fixed large items: the count would add further items of nearly 400 KB each.
            Kind::Large => data.with_count(0),
            _ => data,
        }
    }

    fn overrides(&mut self) -> Overrides {
        match self.rng.below(8) {
            0 => Overrides::WithoutGlobalIndexes,
            1 => Overrides::Provisioned,
            _ => Overrides::None,
        }
    }

    fn can_wait(&self, duration_s: u64) -> bool {
        // `s_min` is the elapsed time if all steps are instant. `s_max` assumes that all are as slow as allowed.
        self.state.now.s_min + duration_s <= WAIT_S_MAX
    }

    fn wait(&mut self, duration_s: u64) -> Option<()> {
        (duration_s > 0 && self.can_wait(duration_s)).then_some(())?;
        self.push(Step::Wait { duration_s })
    }

    /// Keeps writes away from a backup, restore or export, whose data may be `tolerance_s` off its anchor.
    /// Usually waits for the whole tolerance; otherwise almost as long, or not at all.
    fn wait_out_tolerance(&mut self, tolerance_s: u64) {
        if matches!(self.steps.last(), Some(Step::Wait { duration_s }) if *duration_s >= tolerance_s) {
            return;
        }
        let duration_s = if self.rng.chance_per_mille(self.full_wait_per_mille) {
            tolerance_s
        } else {
            self.rng.pick(0, &[tolerance_s - 2])
        };
        self.wait(duration_s);
    }

    /// Records the current time for a later restore or export, usually with no write within `tolerance_s` of it.
    fn save_time(&mut self, tolerance_s: u64) -> Option<Id> {
        self.wait_out_tolerance(tolerance_s);
        let saved_time_id = self.next_id();
        self.push(Step::Mark { mark: saved_time_id })?;
        self.wait_out_tolerance(tolerance_s);
        Some(saved_time_id)
    }

    /// The id of a time that was saved earlier, or of a newly saved one with writes after it.
    fn past_saved_time(&mut self, table: Id, tolerance_s: u64) -> Option<Id> {
        let enabled_s =
            self.table(table)?.recovery.filter(|_| self.rng.chance_per_mille(850)).map_or(0, |it| it.enabled_at.s_max);
        let saved_times = self.state.saved_times.iter().filter(|(_, at)| at.s_max > enabled_s);
        if let Some(saved_time_id) =
            self.pick_id(saved_times.map(|(id, _)| *id).collect()).filter(|_| self.rng.chance_per_mille(600))
        {
            return Some(saved_time_id);
        }
        let saved_time_id = self.save_time(tolerance_s)?;
        self.write(table);
        if self.rng.chance_per_mille(200) {
            let period_s = self.table(table)?.recovery?.period_s;
            self.wait_near(*self.state.saved_times.get(&saved_time_id)?, period_s);
        }
        Some(saved_time_id)
    }

    /// Waits until a little before or after `limit_s` have passed since an instant.
    fn wait_near(&mut self, since: TimeBounds, limit_s: u64) -> Option<()> {
        let age = self.state.now.since(since);
        let margin_s = age.s_max - age.s_min + CHANGE_S_MAX + BACKUP_TOLERANCE_S;
        let age_s = match self.rng.below(if limit_s < DAY_S { 2 } else { 7 }) {
            0 => limit_s - 1,
            1 => limit_s + 1,
            2 => limit_s + RESTORABLE_LAG_S_MAX,
            3 => limit_s + DAY_S,
            _ => limit_s.checked_sub(margin_s)?,
        };
        self.wait(age_s.checked_sub(age.s_min)?)
    }

    fn create_table(&mut self) -> Id {
        let (target, data) = (self.new_table(), self.dataset());
        // A `History` dataset includes writes that are invalid only if the table has an index.
        let has_indexes = self.rng.chance_per_mille(750) || self.dataset_kind == Kind::History;
        self.push(Step::CreateTable { target, data, has_indexes });
        target.id
    }

    fn write(&mut self, table: Id) -> Option<()> {
        if self.rng.chance_per_mille(80) {
            self.push(Step::WriteExpiring { table });
        }
        self.push(Step::Write { table })
    }

    /// Sometimes writes to the table, and nearly always if it is empty: a backup or export of an empty table tests
    /// little.
    fn maybe_write(&mut self, table: Id) {
        let is_empty = self.table(table).is_some_and(|it| it.timeline.current().newest.is_empty);
        if self.rng.chance_per_mille(if is_empty { 970 } else { 300 }) {
            self.write(table);
        }
    }

    fn enable_recovery(&mut self, table: Id) {
        if self.table(table).is_some_and(|it| it.recovery.is_none()) && self.rng.chance_per_mille(970) {
            let period_days = Some(self.rng.pick(35, &[35, 35, 7, 2]));
            self.push(Step::SetRecovery { table, period_days });
        }
    }
}

//! Draws a program with faults. It has only one kind, so that a finding can name it, and so that one defect does not end them all.
//!
//! | fault | program |
//! | --- | --- |
//! | of the network | every kind of job and of write, most of them with the fault |
//! | a restart at rest | changes with restarts after them; one restart under writes, and one between a request and its retry |
//! | a restart during jobs | every kind of job, each interrupted; on much data in every other such program |

use lookback_cases::case::fault::{Fault, Load};

use super::values::numbered_key;
use super::{Burst, Choice, Draw, Plan};
use crate::definition::{Attribute, Definition};
use crate::object::{Encoding, Format};
use crate::operation::Operation::{self, Await};
use crate::operation::{Name, Restart, Writer};
use crate::state::{DAY_S, EXPIRY_WAIT_S};
use crate::write::Action;
use crate::{Feature, Known};

/// Restarts take seconds, so a program is short.
const LENGTH: usize = 60;
/// Enough that a job outlasts its response. The import comes in one request, and the others in batches.
const IMPORTED_ITEMS: u64 = 6_000;
const WRITTEN_ITEMS: u64 = 500;

/// Whoever tests retries and restarts also wants the retries that come hours later, and what a service does by itself.
const COMPANIONS: [Burst; 2] = [Burst::Retries, Burst::Expiry];

const JOBS: [Choice; 7] = [
    Draw::import,
    Draw::create_table,
    Draw::backup,
    Draw::restore,
    Draw::export,
    Draw::index,
    Draw::delete_table,
];
/// With the jobs, all that a service has to store.
const CHANGES: [Choice; 11] = [
    Draw::single_writes,
    Draw::single_writes,
    Draw::batch,
    Draw::transaction,
    Draw::pause,
    Draw::setting,
    Draw::backup,
    Draw::delete_backup,
    Draw::recovery_period,
    Draw::interrupt_recovery,
    Draw::time_to_live,
];

/// The other ways to ask for the same thing. Every other round does without them, and without hard values and invalid requests, so that
/// a defect in those does not end a program before its faults.
const VARIANTS: [Feature; 12] = [
    Feature::IonExports,
    Feature::FilteredExports,
    Feature::IonImports,
    Feature::CsvImports,
    Feature::ZstdImports,
    Feature::GzipMembers,
    Feature::Arns,
    Feature::LegacyUpdates,
    Feature::Overrides,
    Feature::RestoreOptions,
    Feature::ExportOptions,
    Feature::ImportOptions,
];

/// The faults of one program.
#[derive(Clone, Copy, Debug)]
pub(super) struct Faults {
    fault: Fault,
    interrupts: bool,
    /// How many programs of this kind precede it.
    round: u64,
}

impl Plan {
    /// The same plan with one of these faults, which take turns. Without any, it stays as it is. The programs of [`COMPANIONS`]
    /// follow the first round.
    #[must_use]
    pub fn with_one_of(mut self, faults: &[Fault]) -> Self {
        let (restarts, network): (Vec<Fault>, Vec<_>) =
            faults.iter().partition(|it| it.shutdown().is_some());
        let restarts = restarts.iter().flat_map(|it| [(*it, false), (*it, true)]);
        let mut kinds = Vec::from_iter(restarts.enumerate());
        kinds.extend(network.iter().map(|it| (*it, false)).enumerate());
        kinds.sort_by_key(|it| it.0);
        let count = kinds.len().max(1) as u64;
        let later = self.number.checked_sub(count).filter(|_| !kinds.is_empty());
        if let Some(burst) = later.and_then(|it| COMPANIONS.get(it as usize)) {
            let number = (0..).find(|it| Burst::scheduled(*it) == Some(*burst));
            return Self::new(self.seed, number.known("a burst"), self.has_small_data);
        }
        let turn = self.number - later.map_or(0, |_| COMPANIONS.len() as u64);
        let Some(&(_, (fault, interrupts))) = kinds.get((turn % count) as usize) else {
            return self;
        };
        let round = turn / count;
        // Every third round is sparse, and not every third program, which could always be of one kind.
        if round % 3 != 2 {
            self.features.extend(Feature::all());
        }
        if round.is_multiple_of(2) {
            self.features.retain(|it| !VARIANTS.contains(it));
        }
        // A service may take a minute of real time to delete expired items.
        if interrupts || fault.shutdown().is_none() || round % 2 == 1 {
            self.features.remove(&Feature::TimeToLive);
        }
        let faults = Faults {
            fault,
            interrupts,
            round,
        };
        Self {
            faults: Some(faults),
            burst: None,
            length: LENGTH,
            ..self
        }
    }
}

impl Draw {
    pub(super) fn amid_faults(&mut self, faults: Faults) {
        let Faults { fault, round, .. } = faults;
        if round.is_multiple_of(2) {
            (self.world.has_hard_values, self.world.has_rejections) = (false, false);
            for (schema, keys) in &mut self.world.schemas {
                *keys = (0..8).map(|it| numbered_key(schema, it, 2)).collect();
            }
        }
        match fault.shutdown() {
            None => self.over_a_bad_network(fault),
            Some(_) if faults.interrupts => self.with_interrupted_jobs(fault, round),
            Some(_) => self.with_restarts(fault),
        };
    }

    fn each(&mut self, choices: Vec<Choice>) {
        for choice in choices {
            self.table().and_then(|it| choice(self, it));
            self.apply(Await);
        }
    }

    /// In random order, after a backup and an instant for the restores.
    fn changes_and_jobs(&mut self) -> Vec<Choice> {
        self.each(vec![Self::pause, Self::backup]);
        self.rng.sample([&JOBS[..], &CHANGES].concat(), usize::MAX)
    }

    fn disturb(&mut self, fault: Option<Fault>) {
        let seed = self.rng.below(u64::MAX);
        self.apply(Operation::Disturb(fault, seed));
    }

    fn over_a_bad_network(&mut self, fault: Fault) -> Option<()> {
        self.disturb(Some(fault));
        let mut choices = self.changes_and_jobs();
        choices.insert(0, |it, table| it.count(table, 0, None).map(drop));
        self.each(choices);
        self.check(1);
        // Only here can the late copy of a transaction not outlive its token.
        if fault == Fault::Disconnect {
            let table = self.table()?;
            self.count(table, 0, None);
            self.apply(Operation::CheckTable(table));
        }
        Some(())
    }

    /// A defect ends the program, so the restarts that many services fail come last.
    fn with_restarts(&mut self, fault: Fault) -> Option<()> {
        let choices = self.changes_and_jobs();
        // A store that saves late loses most right after a write, which leaves no time for descriptions to settle.
        for (choices, compares) in choices.chunks(choices.len().div_ceil(2)).zip([true, false]) {
            self.each(choices.to_vec());
            self.each(vec![Self::single_writes]);
            self.restart(fault, compares, None);
        }
        self.check(2);
        // What was to happen by itself still has to.
        let wait_s = EXPIRY_WAIT_S + 3 * DAY_S;
        if self.machine.state.would_expire(wait_s) && self.apply(Operation::Wait(wait_s)).is_some()
        {
            self.check_invariant(0);
        }
        for is_under_load in self.rng.sample(vec![false, true], 2) {
            let table = self.table()?;
            let load = is_under_load.then(|| self.load()).flatten();
            let token = load.is_none().then(|| self.count(table, 0, None)).flatten();
            self.restart(fault, true, load);
            self.apply_all(token.map(Operation::Repeat));
            token.and_then(|_| self.repeat(table));
            self.apply(Operation::CheckTable(table));
        }
        Some(())
    }

    fn restart(&mut self, fault: Fault, compares: bool, load: Option<(Writer, Definition)>) {
        self.apply(Operation::Restart(Restart {
            fault,
            compares,
            load,
        }));
    }

    /// A table for the writes of a load, and their operation.
    fn load(&mut self) -> Option<(Writer, Definition)> {
        let (schema, _) = self.rng.choose(&self.world.schemas)?;
        let percent = std::mem::replace(&mut self.world.index_percent, 100);
        let mut definition = self.definition(&schema);
        (self.world.index_percent, definition.capacity_units) = (percent, None);
        match self.maybe(Feature::Transactions, 50) {
            true => Some((Load::TransactWriteItems, definition)),
            false => Some((Load::PutItem, definition)),
        }
    }

    fn with_interrupted_jobs(&mut self, fault: Fault, round: u64) -> Option<()> {
        let (table, schema) = self.recoverable_table()?;
        let mut jobs = JOBS.to_vec();
        if round.is_multiple_of(2) && !self.world.has_small_data {
            let items = self.numbered_items(&schema, WRITTEN_ITEMS, 7);
            self.send_batches(table, &Vec::from_iter(items.into_iter().map(Action::Put)));
            jobs.splice(..1, [Self::large_import as Choice]);
        }
        self.each(vec![Self::pause, Self::backup]);
        // A defect ends the program, so in the first two rounds each job comes once before each other.
        match round {
            0 => {}
            1 => jobs.reverse(),
            _ => jobs = self.rng.sample(jobs, usize::MAX),
        }
        for job in jobs {
            self.disturb(Some(fault));
            self.each(vec![job]);
        }
        self.disturb(None);
        self.check(1);
        Some(())
    }

    fn large_import(&mut self, _: Name) -> Option<()> {
        let schema = [Attribute("pk", "S")];
        let items = self.numbered_items(&schema, IMPORTED_ITEMS, 1);
        self.import_items(
            &schema,
            Encoding::of(Format::Json, None),
            &items,
            usize::MAX,
        )
    }
}

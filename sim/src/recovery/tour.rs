//! The *tour*: steps at the end of every scenario that test each promise. A random program may omit any of them.

use lookback_traffic::recovery::{Burst, Change, Format, Id, NewTable, Overrides, Program, Scope, Step};

/// The tour's first id. No program has as many steps.
const FIRST_ID: Id = 6_000;
/// The recovery periods of the last table, of which the seed chooses one.
const SHORT_PERIODS_DAYS: [u8; 4] = [1, 7, 20, 34];

/// Appends the tour. Its tables are like one of `steps` that can have a global index.
pub(super) fn with_tour(mut steps: Vec<Step>, seed: u64) -> Vec<Step> {
    let creations = steps.iter().filter_map(|step| match step {
        Step::CreateTable { target, data, .. } => {
            let indexes = data.schema().indexes;
            let global_index = indexes.iter().position(|it| !it.is_local);
            Some((*target, data.clone(), global_index))
        }
        _ => None,
    });
    let Some((example, data, global_index)) = creations.max_by_key(|(.., index)| index.is_some()) else {
        return steps;
    };
    let mut tour = Tour { steps: Vec::new(), next_id: FIRST_ID, example };
    let create = |target| Step::CreateTable { target, data: data.clone(), has_indexes: false };
    // This table stays. The run waits for the next one's SYSTEM backup to expire, and then restores this one to 35 days
    // ago.
    let table = tour.add_table(create);
    tour.fill(table, 35);
    let table = tour.add_table(create);
    tour.fill(table, 35);
    tour.recover_on_every_path(table, global_index.unwrap_or(0));
    let table = tour.add_table(create);
    let short_period_days = SHORT_PERIODS_DAYS.get(seed as usize % SHORT_PERIODS_DAYS.len());
    tour.fill(table, short_period_days.copied().unwrap_or(1));
    let burst = Burst::ListBackups;
    tour.steps.push(Step::Burst { table, burst });
    tour.delete(table);
    steps.extend(tour.steps);
    Program::new(steps).steps().to_vec()
}

struct Tour {
    steps: Vec<Step>,
    next_id: Id,
    /// `NewTable` has no constructor, so new ones are changed copies of this.
    example: NewTable,
}

impl Tour {
    fn new_id(&mut self) -> Id {
        self.next_id += 1;
        self.next_id
    }

    /// Adds a step that creates something under a new id, and returns that id.
    fn add(&mut self, step: impl FnOnce(Id) -> Step) -> Id {
        let id = self.new_id();
        self.steps.push(step(id));
        id
    }

    fn add_table(&mut self, step: impl FnOnce(NewTable) -> Step) -> Id {
        let mut target = self.example;
        self.add(|id| {
            target.id = id;
            target.name = id;
            step(target)
        })
    }

    /// Enables recovery with this period, and writes the first items.
    fn fill(&mut self, table: Id, period_days: u8) {
        let period_days = Some(period_days);
        self.steps.push(Step::SetRecovery { table, period_days });
        self.steps.push(Step::Write { table });
    }

    fn restore(&mut self, backup: Id) {
        self.add_table(|target| Step::RestoreBackup { backup, target, overrides: Overrides::None });
    }

    fn export(&mut self, table: Id, mark: Option<Id>) {
        self.add(|export| Step::Export { table, export, format: Format::Json, scope: Scope::Full { mark } });
    }

    fn delete(&mut self, table: Id) {
        self.add(|backup| Step::DeleteTable { table, system_backup: Some(backup) });
    }

    /// The end of the run restores the remaining backups once more, and each SYSTEM backup is tried around its expiry.
    fn recover_on_every_path(&mut self, table: Id, global_index: usize) {
        // Two restores before the deletion tell a backup that changes by itself from one that the deletion changes.
        let first_backup = self.add(|backup| Step::CreateBackup { table, backup });
        self.restore(first_backup);
        self.restore(first_backup);
        self.back_up_during_backfill(table, global_index);
        let mark = Some(self.add(|mark| Step::Mark { mark }));
        let last_backup = self.add(|backup| Step::CreateBackup { table, backup });
        self.steps.push(Step::Write { table });
        self.export(table, None);
        self.export(table, mark);
        self.add_table(|target| Step::RestoreToTime { table, mark, target, overrides: Overrides::None });
        for burst in [Burst::ListBackups, Burst::DescribeContinuousBackups] {
            self.steps.push(Step::Burst { table, burst });
        }
        self.delete(table);
        self.restore(last_backup);
    }

    fn back_up_during_backfill(&mut self, table: Id, global_index: usize) {
        let change = Change::ToggleIndex(global_index);
        let backup = self.add(|backup| {
            Step::Together(Box::new([Step::Change { table, change }, Step::CreateBackup { table, backup }]))
        });
        self.restore(backup);
        self.steps.push(Step::DeleteBackup { backup });
    }
}

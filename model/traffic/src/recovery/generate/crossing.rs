//! Generates a *crossing*: the steps that take a new table through one path in one situation.
//!
//! A situation shows a defect only if the wrong items differ from the right ones. So the same keys get other values
//! before, during and after it, and each of these states is captured and brought back, as are the items on its other
//! side: those of a neighbour, or of another backup. A table has only one SYSTEM backup, which holds an item of each
//! round of writes.

mod situations;

use super::Generator;
use crate::dataset::{Activity, Dataset, Kind};
use crate::recovery::situation::{Pair, Path, Situation::*};
use crate::recovery::state::Prediction;
use crate::recovery::timeline::*;
use crate::recovery::{Change, Format, Id, NewTable, Overrides, Scope, Step};

/// What a crossing writes.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Data {
    /// Items without edge cases, so that a failure is due to the situation.
    Plain,
    /// Random writes of edge cases.
    Random,
    /// The same, and never thousands of changes.
    Small,
}

impl Generator {
    /// Adds the steps of a pair. If they would wait too long, it adds only those of the state during the situation, or
    /// none at all.
    pub(super) fn cross(&mut self, pair: Pair, writes: Data) {
        let (data, index) = self.dataset_with_global_index();
        let attempts: &[bool] = match self.has_every_state {
            true => &[true, false],
            false => &[false],
        };
        for &has_every_state in attempts {
            let before = (self.state.clone(), self.steps.len(), self.merged_steps);
            let mut crossing = Crossing { has_every_state, ..Crossing::new(self, pair, writes, (data.clone(), index)) };
            let steps = crossing.run().and_then(|result| {
                let steps = u16::try_from(self.steps.len() - before.1).ok()?;
                self.push(Step::Crossed { pair, result, steps })
            });
            if steps.is_some() {
                return;
            }
            self.steps.truncate(before.1);
            (self.state, _, self.merged_steps) = before;
        }
    }

    /// Random writes, and the position of a global index in their schema.
    fn dataset_with_global_index(&mut self) -> (Dataset, usize) {
        loop {
            let data = Dataset::new(Kind::Mixed, self.rng.below(1_000_000))
                .with_count(self.rng.pick(6, &[12]))
                .with_random_schema(self.rng.below(1_000));
            // Local indexes are left out, so that a service without them is judged too.
            let indexes = data.schema().indexes;
            if (1..=2).contains(&indexes.len()) && indexes.iter().all(|it| !it.is_local) {
                return (data, self.rng.below(indexes.len() as u64) as usize);
            }
        }
    }
}

struct Crossing<'a> {
    generator: &'a mut Generator,
    pair: Pair,
    writes: Data,
    /// If not, only the state during the situation is brought back.
    has_every_state: bool,
    data: Dataset,
    /// The position of the global index that is created or deleted.
    index: usize,
    /// The table whose items are recovered.
    table: Id,
    /// The table on which other things go on: the same one, unless it is deleted or the situation is about a neighbour.
    other: Id,
    earlier_backup: Id,
    /// Backups that the situation has taken, and that are restored at the end.
    other_backups: Vec<Id>,
}

/// A state of a table that can be brought back.
#[derive(Clone, Copy)]
struct Capture {
    table: Id,
    /// The backup, export or saved time.
    id: Id,
    /// The start of an incremental export's period.
    from: Option<Id>,
}

impl<'a> Crossing<'a> {
    fn new(generator: &'a mut Generator, pair: Pair, writes: Data, (data, index): (Dataset, usize)) -> Self {
        Self {
            generator,
            pair,
            writes,
            has_every_state: true,
            data,
            index,
            table: 0,
            other: 0,
            earlier_backup: 0,
            other_backups: Vec::new(),
        }
    }

    /// Returns the id of the table or export that holds the items of the state during the situation.
    fn run(&mut self) -> Option<Id> {
        let Pair { situation, path } = self.pair;
        self.prepare()?;
        // The gap discards the history, so a time before it cannot be brought back.
        let has_gap = situation == RecoveryEnabledAgain;
        if has_gap && path.needs_history() {
            self.interrupt_recovery()?;
        }
        let before = match self.has_every_state && path != Path::SystemBackup {
            true => Some(self.capture_undisturbed(self.table)?),
            false => None,
        };
        if has_gap && !path.needs_history() {
            self.interrupt_recovery()?;
        }
        let result = self.pass_through_situation()?;
        if self.has_every_state {
            for backup in std::mem::take(&mut self.other_backups) {
                self.add_new(|id| restore(backup, id, Overrides::None))?;
            }
            // The SYSTEM backup of a successor is the situation `NameReused`.
            let is_covered = (situation, path) == (SourceReplaced, Path::SystemBackup);
            let mut tables = [self.table, self.other].into_iter();
            if let Some(table) = tables.find(|it| self.is_usable(*it) && !is_covered) {
                self.bring_back_present(table)?;
            }
        }
        let has_left_window = situation == EndOfRetention && path.needs_history();
        if let Some(before) = before.filter(|_| !has_left_window) {
            self.bring_back(before)?;
        }
        Some(result)
    }

    /// Captures and recovers the state during the situation. Returns the id of the result.
    fn pass_through_situation(&mut self) -> Option<Id> {
        let (table, Pair { situation, path }) = (self.table, self.pair);
        let from = self.start_period(table)?;
        self.before_capture()?;
        // Without time for these waits, more versions of the items are allowed.
        self.generator.wait(path.tolerance_s());
        let id = self.capture(from)?;
        self.generator.wait(path.tolerance_s());
        if path != Path::SystemBackup {
            self.write(table)?;
        }
        self.after_capture(from.unwrap_or(id))?;
        self.wait_for_lag()?;
        let during = Capture { table, id, from };
        for _ in 0..if situation == RecoveredBefore { 2 } else { 0 } {
            let copy = self.bring_back(during)?;
            if self.is_usable(copy) {
                self.write(copy)?;
            }
        }
        let (result, step) = self.recovery(during)?;
        match situation {
            RequestRepeated => self.add(Step::Repeated(Box::new(step))),
            _ => self.add_beside_job(step),
        }?;
        Some(result)
    }

    /// On the path of incremental exports, begins a period with a round of writes in it, and returns its saved time.
    fn start_period(&mut self, table: Id) -> Option<Option<Id>> {
        if self.pair.path != Path::Incremental {
            return Some(None);
        }
        self.generator.wait(BACKUP_TOLERANCE_S)?;
        let from = self.add_new(|mark| Step::Mark { mark })?;
        self.generator.wait(BACKUP_TOLERANCE_S)?;
        self.write(table)?;
        Some(Some(from))
    }

    /// Captures the state during the situation, and returns the id of the backup, export or saved time.
    fn capture(&mut self, from: Option<Id>) -> Option<Id> {
        let duration_s = match self.pair.situation {
            ShortestPeriod => Some(EXPORT_PERIOD_S_MIN),
            LongestPeriod => Some(DAY_S),
            _ => None,
        };
        if let Some((since, duration_s)) = from.zip(duration_s) {
            self.generator.can_wait(duration_s).then_some(())?;
            return self.add_new(|mark| Step::MarkAfter { mark, since, duration_s });
        }
        let (id, step) = self.capturing_step(self.table)?;
        match self.pair.path {
            Path::Backup => self.add_beside_job(step),
            _ => self.add(step),
        }?;
        Some(id)
    }

    /// Captures a table while nothing else goes on, and then gives its keys other values.
    fn capture_undisturbed(&mut self, table: Id) -> Option<Capture> {
        let path = self.pair.path;
        let from = self.start_period(table)?;
        self.generator.wait(path.tolerance_s())?;
        let (id, step) = self.capturing_step(table)?;
        self.add(step)?;
        if path != Path::SystemBackup {
            self.generator.wait(path.tolerance_s())?;
            self.write(table)?;
        }
        Some(Capture { table, id, from })
    }

    /// The step that captures a table, with the id of what it creates. A period of incremental exports is waited out
    /// first.
    fn capturing_step(&mut self, table: Id) -> Option<(Id, Step)> {
        if self.pair.path == Path::Incremental {
            self.generator.wait(EXPORT_PERIOD_S_MIN)?;
        }
        let id = self.generator.next_id();
        let step = match self.pair.path {
            Path::Backup => Step::CreateBackup { table, backup: id },
            Path::SystemBackup => Step::DeleteTable { table, system_backup: Some(id) },
            Path::Import => self.export(table, id, Scope::Full { mark: None }),
            _ => Step::Mark { mark: id },
        };
        Some((id, step))
    }

    /// Gives the keys of a table new values, and takes these through the path.
    fn bring_back_present(&mut self, table: Id) -> Option<()> {
        if self.pair.path != Path::Incremental {
            self.write(table)?;
        }
        let capture = self.capture_undisturbed(table)?;
        self.wait_for_lag()?;
        self.bring_back(capture).map(drop)
    }

    fn wait_for_lag(&mut self) -> Option<()> {
        let path = self.pair.path;
        let has_time = self.generator.can_wait(RESTORABLE_LAG_S_MAX + path.tolerance_s());
        match path.needs_history() && has_time {
            true => self.add(Step::WaitForLag),
            false => Some(()),
        }
    }

    /// Returns the id of the table or export that holds the items.
    fn bring_back(&mut self, capture: Capture) -> Option<Id> {
        let (result, step) = self.recovery(capture)?;
        self.add(step).map(|()| result)
    }

    /// The step that recovers the captured items, with the id of its result.
    fn recovery(&mut self, capture: Capture) -> Option<(Id, Step)> {
        let (table, id) = (capture.table, self.generator.next_id());
        let target = NewTable { id, name: id };
        // The copy would inherit a capacity at which it can hardly be read.
        let overrides = match self.pair.situation {
            LowCapacity => Overrides::Provisioned,
            _ => Overrides::None,
        };
        let mark = Some(capture.id);
        let step = match self.pair.path {
            Path::Backup | Path::SystemBackup => restore(capture.id, id, overrides),
            Path::PointInTime => Step::RestoreToTime { table, mark, target, overrides },
            Path::Export => {
                // A service may reject a time until it is restorable (EXPORT-FULL-007).
                self.generator.can_wait(RESTORABLE_LAG_S_MAX).then_some(())?;
                self.export(table, id, Scope::Full { mark })
            }
            Path::Incremental => {
                let scope = Scope::Incremental { from: capture.from?, to: capture.id, new_image_only: false };
                self.export(table, id, scope)
            }
            Path::Import => Step::ImportExport { export: capture.id, target },
        };
        Some((id, step))
    }

    fn is_usable(&self, table: Id) -> bool {
        self.generator.table(table).is_some_and(|it| it.is_usable())
    }

    fn export(&self, table: Id, export: Id, scope: Scope) -> Step {
        Step::Export { table, export, format: Format::Json, scope }
    }

    fn change(&self, change: Change) -> Step {
        let table = self.other;
        Step::Change { table, change }
    }

    fn write_step(&self, table: Id) -> Step {
        let activity = Activity::Plain;
        match self.writes {
            Data::Plain => Step::WriteAs { table, activity },
            _ => Step::Write { table },
        }
    }

    fn write(&mut self, table: Id) -> Option<()> {
        self.add(self.write_step(table))
    }

    fn delete(&mut self, table: Id) -> Option<()> {
        self.add(Step::DeleteTable { table, system_backup: None })
    }

    fn set_recovery(&mut self, period_days: Option<u8>) -> Option<()> {
        let table = self.table;
        self.add(Step::SetRecovery { table, period_days })
    }

    /// Adds a step that creates something, and returns the id of that.
    fn add_new(&mut self, step: impl FnOnce(Id) -> Step) -> Option<Id> {
        let id = self.generator.next_id();
        self.add(step(id)).map(|()| id)
    }

    /// Adds a step. `None` unless it is certain to succeed.
    fn add(&mut self, step: Step) -> Option<()> {
        let prediction = self.generator.state.apply(&step)?;
        self.generator.steps.push(step);
        (prediction == Prediction::Succeeds).then_some(())
    }
}

/// The step that restores a backup to a new table with this id.
fn restore(backup: Id, id: Id, overrides: Overrides) -> Step {
    let target = NewTable { id, name: id };
    Step::RestoreBackup { backup, target, overrides }
}

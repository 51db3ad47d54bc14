//! The steps that bring each situation about.

use super::{Crossing, Data, restore};
use crate::dataset::{Activity, Dataset};
use crate::recovery::situation::{Pair, Path, Situation::*};
use crate::recovery::timeline::*;
use crate::recovery::{Burst, Change, Format, Id, NewTable, Overrides, Place, Scope, Step};

/// The changes of `ManyChanges`: more than a log of 10,000 entries holds. The paths that need no log get a tenth.
const MANY_CHANGES: u16 = 10_500;
const MANY_CHANGES_OF_SMALL_DATA: u16 = 300;
/// The backups of `ManyBackups` that each hold other values, on either side of the capture: enough for a count with two
/// digits.
const DIFFERENT_BACKUPS: usize = 11;

impl Crossing<'_> {
    /// Creates and fills the tables.
    pub(super) fn prepare(&mut self) -> Option<()> {
        let Pair { situation, path } = self.pair;
        let mut name = None;
        if situation == NameReused {
            let predecessor = self.create_table(None, self.data.with_next_seed())?;
            self.write(predecessor)?;
            self.delete(predecessor)?;
            self.generator.wait(BACKUP_TOLERANCE_S)?;
            name = Some(predecessor);
        }
        self.table = self.create_table(name, self.data.clone())?;
        let needs_living_table =
            matches!(situation, WrittenDuringJob | BackupRunning | ExportRunning | IndexBackfilling | TableUpdating);
        self.other = self.table;
        if situation == Neighbour || path == Path::SystemBackup && needs_living_table {
            self.other = self.create_table(None, self.data.clone())?;
            // The same keys, and from now on other items.
            self.write(self.other)?;
        }
        Some(())
    }

    /// Disables recovery for a round of writes.
    pub(super) fn interrupt_recovery(&mut self) -> Option<()> {
        self.set_recovery(None)?;
        self.write(self.table)?;
        self.set_recovery(Some(35))
    }

    /// What has gone on before the capture; for an incremental export, during its period.
    pub(super) fn before_capture(&mut self) -> Option<()> {
        let (table, Pair { situation, path }) = (self.table, self.pair);
        match situation {
            Neighbour => {
                self.write(self.other)?;
                self.write(self.other)
            }
            RestoreRunning | EarlierBackupDeleted => {
                self.generator.wait(BACKUP_TOLERANCE_S);
                self.earlier_backup = self.add_new(|backup| Step::CreateBackup { table, backup })?;
                self.generator.wait(BACKUP_TOLERANCE_S);
                self.write(table)
            }
            WrittenDuringBackfill => {
                let steps = [self.change(Change::ToggleIndex(self.index)), self.write_step(table)];
                self.add(Step::Together(Box::new(steps)))
            }
            LowCapacity => self.add(self.change(Change::Provision)),
            TokenReplayed => {
                let activity = Activity::Replay(self.generator.next_id());
                self.add(Step::WriteAs { table, activity })
            }
            PeriodChanged => self.set_recovery(Some(7)),
            ItemsExpired if path != Path::SystemBackup => self.add(Step::WriteExpiring { table }),
            ItemsExpired => {
                self.add(Step::WriteExpiring { table })?;
                self.act_on_source()
            }
            ManyChanges if path == Path::SystemBackup || self.has_every_state => self.act_on_source(),
            ManyBackups | OtherRegion | OtherAccount => self.act_on_source(),
            _ => Some(()),
        }
    }

    /// What has gone on since the capture. `oldest` is the backup, export or earliest saved time that the recovery
    /// needs.
    pub(super) fn after_capture(&mut self, oldest: Id) -> Option<()> {
        let (table, is_deleted) = (self.table, self.pair.path == Path::SystemBackup);
        match self.pair.situation {
            Neighbour => {
                match self.has_every_state {
                    true => self.bring_back_present(self.other),
                    false => self.write(self.other),
                }?;
                match self.is_usable(self.other) {
                    true => self.delete(self.other),
                    false => Some(()),
                }
            }
            SourceReplaced => {
                if !is_deleted {
                    self.delete(table)?;
                }
                self.other = self.create_table(Some(table), self.data.with_next_seed())?;
                Some(())
            }
            EarlierBackupDeleted => self.add(Step::DeleteBackup { backup: self.earlier_backup }),
            EndOfRetention => self.wait_for_end_of_retention(oldest),
            _ if is_deleted => Some(()),
            IndexDeleted => self.add(self.change(Change::ToggleIndex(self.index))),
            PeriodChanged => self.set_recovery(Some(35)),
            _ => self.act_on_source(),
        }
    }

    /// The situations that can act before the capture as well as after it.
    fn act_on_source(&mut self) -> Option<()> {
        let table = self.table;
        let twin = |place| Step::Twin { table, place };
        // Half of the changes come before the capture, and half after it.
        let halvings = u32::from(self.has_every_state && self.pair.path != Path::SystemBackup);
        self.add(match self.pair.situation {
            ManyBackups => Step::Burst { table, burst: Burst::CreateBackup },
            ManyChanges => Step::WriteAs {
                table,
                activity: Activity::Churn(
                    match (self.writes, self.pair.path) {
                        (Data::Small, _) => MANY_CHANGES_OF_SMALL_DATA,
                        (_, Path::Backup | Path::SystemBackup | Path::Import) => MANY_CHANGES / 10,
                        _ => MANY_CHANGES,
                    } >> halvings,
                ),
            },
            OtherRegion => twin(Place::OtherRegion),
            OtherAccount => twin(Place::OtherAccount),
            ItemsExpired => {
                self.generator.can_wait(TTL_DELETION_S).then_some(())?;
                self.change(Change::ToggleTimeToLive)
            }
            _ => return Some(()),
        })?;
        match self.pair.situation {
            ManyBackups if self.has_every_state => self.take_different_backups(),
            _ => Some(()),
        }
    }

    /// Takes backups with a round of writes before and after each, so that their order matters. On the path of backups,
    /// the last one is restored.
    fn take_different_backups(&mut self) -> Option<()> {
        let (table, is_restored) = (self.table, self.pair.path == Path::Backup);
        for _ in 1..if is_restored { DIFFERENT_BACKUPS } else { 3 } {
            self.write(table)?;
            self.add_new(|backup| Step::CreateBackup { table, backup })?;
        }
        self.write(table)?;
        if is_restored {
            let last = self.capture_undisturbed(table)?;
            self.other_backups.push(last.id);
        }
        Some(())
    }

    /// Waits as long as the recovery is certain to succeed afterwards, however slow the other steps are.
    fn wait_for_end_of_retention(&mut self, oldest: Id) -> Option<()> {
        let state = &self.generator.state;
        let (since, retention_s) = match self.pair.path {
            Path::Backup | Path::Import => {
                return self.generator.wait(SYSTEM_BACKUP_RETENTION_S + DAY_S);
            }
            Path::SystemBackup => (state.backups.get(&oldest)?.created_at, SYSTEM_BACKUP_RETENTION_S),
            _ => (*state.saved_times.get(&oldest)?, state.tables.get(&self.table)?.recovery?.period_s),
        };
        // The wait for the lag follows.
        let margin_s = state.now.since(since).s_max + 2 * JOB_S_MAX + 2 * CHANGE_S_MAX;
        self.generator.wait(retention_s.checked_sub(margin_s)?)
    }

    /// Adds a step that starts a job, beside the other job of the situation if it has one.
    pub(super) fn add_beside_job(&mut self, step: Step) -> Option<()> {
        // `step` has taken the next id.
        let (table, id) = (self.other, self.generator.next_id() + 1);
        let target = NewTable { id, name: id };
        let steps = match self.pair.situation {
            WrittenDuringJob => [step, self.write_step(table)],
            BackupRunning => {
                self.other_backups.push(id);
                [Step::CreateBackup { table, backup: id }, step]
            }
            RestoreRunning => [restore(self.earlier_backup, id, Overrides::None), step],
            ExportRunning => [self.export(table, id, Scope::Full { mark: None }), step],
            ImportRunning => {
                let import = Step::ImportFiles {
                    data: self.data.with_next_seed(),
                    format: Format::Json,
                    compression: None,
                    objects: 1,
                    target,
                };
                [import, step]
            }
            IndexBackfilling => [self.change(Change::ToggleIndex(self.index)), step],
            TableUpdating => [self.change(Change::ToggleStream), step],
            _ => return self.add(step),
        };
        self.generator.merged_steps += 1;
        self.add(Step::Together(Box::new(steps)))
    }

    /// Creates a table and writes to it. `name` is the deleted table whose name it takes.
    pub(super) fn create_table(&mut self, name: Option<Id>, data: Dataset) -> Option<Id> {
        let Pair { situation, path } = self.pair;
        let table = self.add_new(|id| Step::CreateTable {
            target: NewTable { id, name: name.unwrap_or(id) },
            data,
            has_indexes: !matches!(situation, IndexBackfilling | WrittenDuringBackfill | LowCapacity),
        })?;
        if path != Path::Backup || matches!(situation, ExportRunning | RecoveryEnabledAgain | PeriodChanged) {
            // A shorter period lets a program that has little time left reach its end.
            let is_short = situation == EndOfRetention && !self.generator.can_wait(35 * DAY_S);
            let period_days = Some(if is_short { 1 } else { 35 });
            self.add(Step::SetRecovery { table, period_days })?;
        }
        self.write(table)?;
        Some(table)
    }
}

//! For each API operation that has goals: how to set up the state that it needs, and which generators are likely to send it. Called from
//! `goals` and `obstacles`.

use crate::Api;
use crate::draw::{Choice, Draw, Drawn};
use crate::operation::Operation::{Await, Configure, ListJobs, Wait};
use crate::operation::{Name, Setting};
use crate::random::Random;
use crate::time::{BAND_S, PERIOD_S_MIN};

impl Draw {
    /// Gives a table the backups or the history that an operation needs.
    pub(super) fn prepare_for(&mut self, operation: Api, table: Name) {
        match operation {
            Api::RestoreTableFromBackup => {
                if self.state().existing_backups().is_empty() || self.chance(50) {
                    self.backup(table);
                }
                self.batch(table);
            }
            Api::DeleteBackup | Api::ListBackups => {
                self.backup(table);
                self.batch(table);
            }
            Api::RestoreTableToPointInTime | Api::ExportTableToPointInTime | Api::ListExports => {
                if self.state().window(table).is_none() {
                    self.enable_recovery(table);
                }
                // Save three instants with writes between them. The margin of the second is the shortest period of an incremental export.
                for margin_s in [BAND_S, PERIOD_S_MIN, BAND_S] {
                    self.quiet_instant(margin_s);
                    self.batch(table);
                }
            }
            _ => {}
        }
        self.apply(Await);
    }

    /// Runs a generator that is likely to send a request of this operation. `aim` tries again if it did not.
    pub(super) fn perform(&mut self, operation: Api, table: Name) -> Drawn {
        let choices: &[Choice] = match operation {
            Api::ExportTableToPointInTime => &[Self::export],
            Api::ImportTable => &[|draw, _| draw.imports()],
            Api::RestoreTableFromBackup | Api::RestoreTableToPointInTime => &[Self::restore],
            Api::CreateBackup => &[Self::backup],
            Api::DeleteBackup => &[|draw, _| draw.delete_any_backup()],
            Api::CreateTable => &[|draw, _| draw.create_table()],
            Api::DeleteTable => &[Self::remove_table],
            Api::UpdateTable => &[
                Self::change_index,
                Self::change_setting,
                Self::change_setting,
            ],
            Api::UpdateContinuousBackups => &[Self::enable_recovery, Self::disable_recovery],
            Api::UpdateTimeToLive => &[Self::toggle_time_to_live],
            Api::BatchWriteItem => &[Self::batch],
            Api::TransactWriteItems => &[Self::transaction_with_token],
            Api::ListBackups => &[Self::list_after_backup],
            Api::ListExports => &[Self::list_after_two_exports],
            Api::ListImports => &[Self::list_after_two_imports],
            // The read that follows every try queries the indexes, if no write is recent.
            Api::Query | Api::Scan => &[|draw, _| draw.apply(Wait(BAND_S))],
            _ => &[Self::single_writes],
        };
        let choice = self.rng.one_of(choices);
        choice(self, table)
    }

    fn disable_recovery(&mut self, table: Name) -> Drawn {
        self.apply(Configure(table, Setting::NoRecovery))
    }

    fn transaction_with_token(&mut self, table: Name) -> Drawn {
        self.increment_counters(table, 0, None)?;
        Some(())
    }

    fn list_after_backup(&mut self, table: Name) -> Drawn {
        self.backup(table);
        self.list_in_small_pages(table)
    }

    fn list_after_two_exports(&mut self, table: Name) -> Drawn {
        for _ in 0..2 {
            let export = self.export_with_token(table)?;
            self.start_export(export)?;
        }
        self.list_in_small_pages(table)
    }

    fn list_after_two_imports(&mut self, table: Name) -> Drawn {
        for _ in 0..2 {
            self.start_import(None)?;
        }
        self.list_in_small_pages(table)
    }

    fn list_in_small_pages(&mut self, table: Name) -> Drawn {
        self.apply(Await);
        let page_size = self.rng.one_of(&[None, Some(1), Some(1), Some(2)]);
        self.apply(ListJobs { table, page_size })
    }
}

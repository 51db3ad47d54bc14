//! Generates one try for a [`Goal::Refusal`](lookback_machine::Goal::Refusal): a request that the service must reject.
//! The [`Obstacle`] is the reason for the rejection, such as a deleted backup. `Generator::generate_goal` calls it.

use lookback_machine::Api;
use lookback_machine::operation::Operation::{Configure, DeleteTable, ReuseToken, Wait};
use lookback_machine::operation::{Name, Setting};
use lookback_machine::refusal::Obstacle;
use lookback_machine::time::{BAND_S, DAY_S, HOUR_S, RETENTION_S};

use super::operations::Disturbance;
use crate::random_program::Generator;

impl Generator {
    /// Sets up an obstacle, and sends a request of `operation` that is likely to run into it.
    pub(super) fn meet_obstacle(&mut self, obstacle: Obstacle, operation: Api, table: Name) {
        self.prepare_obstacle(obstacle, table);
        self.prepare_for(operation, table);
        match obstacle {
            Obstacle::Protection => self.apply(DeleteTable(table)),
            Obstacle::InvalidWrite => self.send_invalid_write(table),
            Obstacle::FalseCondition if operation == Api::TransactWriteItems => {
                self.cancelled_transaction(table);
            }
            // Some of the usual single writes have a false condition.
            Obstacle::FalseCondition => self.perform(operation, table),
            Obstacle::UsedToken => {
                self.perform(operation, table);
                self.apply(ReuseToken(self.latest_token()));
            }
            // For all other obstacles, a valid request is edited.
            _ => self.perform_disturbed(operation, table, Disturbance::Refusal(obstacle)),
        }
    }

    /// Sets up the state that an obstacle needs. An obstacle that is only an invalid request field needs no setup.
    fn prepare_obstacle(&mut self, obstacle: Obstacle, table: Name) {
        match obstacle {
            Obstacle::DeletedBackup => {
                self.take_backup(table);
                if self.delete_any_backup() {
                    // Wait until the backup is certain to be gone.
                    self.apply(Wait(HOUR_S));
                }
            }
            Obstacle::SystemBackup => {
                self.leave_system_backup(table);
            }
            Obstacle::ExpiredBackup => {
                let has_backup = self.leave_system_backup(table);
                if has_backup {
                    self.wait_between_instants(RETENTION_S + 2 * DAY_S);
                }
            }
            Obstacle::NoRecovery => {
                if let Some(other) = self.table_other_than(table) {
                    self.apply(Configure(other, Setting::NoRecovery));
                }
            }
            Obstacle::BeforeWindow => {
                // Save a time and turn recovery off. `prepare_for` turns it on again, so that time lies before the new
                // recovery window.
                self.save_quiet_instant(BAND_S);
                self.apply(Configure(table, Setting::NoRecovery));
            }
            Obstacle::LongPeriod => {
                // An incremental export may cover a day, so the table needs a longer history than that.
                self.wait_between_instants(DAY_S + 2 * HOUR_S);
            }
            Obstacle::OtherTimeToLive => self.toggle_time_to_live(table),
            Obstacle::SecondStream => {
                self.apply(Configure(table, Setting::ToggleStream("NEW_IMAGE")));
            }
            Obstacle::Protection => self.apply(Configure(table, Setting::ToggleProtection)),
            _ => {}
        }
    }

    /// Deletes a table other than `spared` with point-in-time recovery on, which leaves a SYSTEM backup. Returns
    /// whether one was deleted.
    fn leave_system_backup(&mut self, spared: Name) -> bool {
        let Some(other) = self.table_other_than(spared) else {
            return false;
        };
        self.enable_recovery(other);
        self.remove_table(other)
    }

    /// Another table, which is created if there is none.
    pub(super) fn table_other_than(&mut self, table: Name) -> Option<Name> {
        if self.state().table_names().len() < 2 {
            self.create_table();
        }
        let mut names = self.state().table_names().into_iter();
        names.find(|&name| name != table)
    }
}

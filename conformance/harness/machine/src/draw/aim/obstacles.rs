//! Generates one try for a *refusal* goal: a request that the service must reject. The *obstacle* is the reason for the rejection, such
//! as a deleted backup. Called from `goals`.

use crate::Api;
use crate::draw::{Draw, Drawn};
use crate::operation::Operation::{Configure, DeleteTable, ReuseToken, Wait};
use crate::operation::{Name, Setting};
use crate::refusal::{Obstacle, PlannedRefusal};
use crate::time::{BAND_S, DAY_S, HOUR_S, RETENTION_S};

impl Draw {
    pub(super) fn meet_obstacle(
        &mut self,
        obstacle: Obstacle,
        operation: Api,
        table: Name,
    ) -> Drawn {
        self.prepare_obstacle(obstacle, table);
        self.prepare_for(operation, table);
        match obstacle {
            Obstacle::Protection => self.apply(DeleteTable(table)),
            Obstacle::InvalidWrite => self.invalid_write(table),
            Obstacle::FalseCondition if operation == Api::TransactWriteItems => {
                self.cancelled_transaction(table)
            }
            // Some of the usual single writes have a false condition.
            Obstacle::FalseCondition => self.perform(operation, table),
            Obstacle::UsedToken => {
                self.perform(operation, table);
                self.apply(ReuseToken(self.latest_token()))
            }
            _ => self.perform_after_refusal(PlannedRefusal {
                table,
                operation,
                obstacle,
            }),
        }
    }

    /// Generates a valid operation. The first of its requests to which the obstacle applies is preceded by an invalid variant with that
    /// obstacle.
    fn perform_after_refusal(&mut self, refusal: PlannedRefusal) -> Drawn {
        self.planned_refusal = Some(refusal);
        let drawn = self.perform(refusal.operation, refusal.table);
        self.planned_refusal = None;
        drawn
    }

    /// Sets up the state that an obstacle needs. An obstacle that is only an invalid request field needs no setup.
    fn prepare_obstacle(&mut self, obstacle: Obstacle, table: Name) -> Drawn {
        match obstacle {
            Obstacle::DeletedBackup => {
                self.backup(table);
                self.delete_any_backup()?;
                self.apply(Wait(HOUR_S))
            }
            Obstacle::SystemBackup => self.leave_system_backup(table),
            Obstacle::ExpiredBackup => {
                self.leave_system_backup(table)?;
                self.wait_between_instants(RETENTION_S + 2 * DAY_S)
            }
            Obstacle::NoRecovery => {
                let other = self.table_other_than(table)?;
                self.apply(Configure(other, Setting::NoRecovery))
            }
            Obstacle::BeforeWindow => {
                // `prepare_for` enables recovery again afterwards, so this instant lies before the new recovery window.
                self.quiet_instant(BAND_S);
                self.apply(Configure(table, Setting::NoRecovery))
            }
            Obstacle::LongPeriod => self.wait_between_instants(DAY_S + 2 * HOUR_S),
            Obstacle::OtherTimeToLive => self.toggle_time_to_live(table),
            Obstacle::SecondStream => {
                self.apply(Configure(table, Setting::ToggleStream("NEW_IMAGE")))
            }
            Obstacle::Protection => self.apply(Configure(table, Setting::ToggleProtection)),
            _ => Some(()),
        }
    }

    /// Deletes some table other than the `spared` one, with point-in-time recovery on.
    fn leave_system_backup(&mut self, spared: Name) -> Drawn {
        let other = self.table_other_than(spared)?;
        self.enable_recovery(other);
        self.remove_table(other)
    }

    /// Another table, which is created if there is none.
    fn table_other_than(&mut self, table: Name) -> Option<Name> {
        if self.state().table_names().len() < 2 {
            self.create_table();
        }
        let mut names = self.state().table_names().into_iter();
        names.find(|&name| name != table)
    }
}

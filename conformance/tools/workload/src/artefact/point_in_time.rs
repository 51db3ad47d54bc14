//! Enables and disables point-in-time recovery, and restores to random times.
//!
//! The *recovery window* is the interval of times to which a table can be restored.

use std::time::Duration;

use lookback_protocol::time::{MILLISECOND_US, SECOND_US};
use lookback_protocol::wire::continuous_backups::{PointInTimeRecoverySpecification, UpdateContinuousBackupsInput};
use lookback_traffic::artefact::{Admin, restore_to_point_in_time};
use lookback_traffic::{AdminOperation, AdminOperationKind};
use serde_json::{Value, json};

use super::{AdminClient, AdminError, Cause};
use crate::caller::micros;
use crate::lacks::PITR;
use crate::report::causes::RECOVERY_WINDOW;

/// The restorable interval, on the target's clock.
#[derive(Clone, Copy, Debug)]
struct Window {
    earliest_us: i64,
    latest_us: i64,
}

/// The maximum age of a restore time that counts as recent.
const RECENT_US: i64 = 15 * SECOND_US;

/// A window of a single instant is watched for `WATCH_TIME`. If its start has then moved by `DRIFT_US_MIN`, it follows
/// the clock. The difference allows for times that are rounded to seconds.
const WATCH_TIME: Duration = Duration::from_secs(5);
const DRIFT_US_MIN: i64 = 3 * SECOND_US;

/// The JSON pointer to the recovery status and window in a DescribeContinuousBackups response.
const WINDOW_POINTER: &str = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription";

impl AdminClient<'_> {
    /// Whether point-in-time recovery is enabled for the table.
    pub(super) async fn has_recovery(&self, table: &str) -> Result<bool, AdminError> {
        self.require_capability(PITR)?;
        let body = json!({ "TableName": table });
        self.poll_new_resource("DescribeContinuousBackups", &body, |answer| {
            let status = answer.at(&format!("{WINDOW_POINTER}/PointInTimeRecoveryStatus"))?;
            Some(status.as_str() == Some("ENABLED"))
        })
        .await
    }

    /// Enables or disables recovery, unless it is already in that state.
    pub(super) async fn set_recovery(&self, table: &str, enabled: bool) -> Result<(), AdminError> {
        let _table_guard = self.prevent_deletion(table).await;
        match self.has_recovery(table).await {
            Ok(is_enabled) if is_enabled == enabled => return Ok(()),
            // Only the response to the update shows whether the service offers recovery.
            Ok(_) | Err(AdminError::Unsupported(_)) => {}
            Err(error) => return Err(error),
        }
        let request = UpdateContinuousBackupsInput {
            table_name: table.to_owned(),
            point_in_time_recovery_specification: PointInTimeRecoverySpecification {
                point_in_time_recovery_enabled: enabled,
                ..PointInTimeRecoverySpecification::default()
            },
        };
        self.done(request.into()).await.map(drop)
    }

    /// Restores the table to a time in its recovery window and records its items.
    pub(super) async fn restore_to_point_in_time(
        &self,
        operation: AdminOperation,
        table: &str,
    ) -> Result<(), AdminError> {
        self.require_capability("RestoreTableToPointInTime")?;
        // A re-created table starts with recovery disabled.
        self.set_recovery(table, true).await?;
        if !self.can_window_open(table).await? {
            return Ok(());
        }
        let restore_time_us = if operation.kind == AdminOperationKind::RestoreToLatest {
            // Waiting is free on a movable clock, and needed on AWS, so wait until the window is not empty.
            if self.caller.time.is_movable() || self.is_on_aws() {
                self.poll_window(table, |window| window.latest_us > window.earliest_us).await?;
            }
            None
        } else {
            Some(self.time_to_restore(operation, table).await?)
        };
        restore_to_point_in_time(self, table, restore_time_us).await
    }

    /// Restores the latest time of a window that never opens. Which instant that is does not matter, because the caller
    /// has let time pass since the last write.
    pub(super) async fn restore_to_present(&self, table: &str) -> Result<(), AdminError> {
        self.require_capability("RestoreTableToPointInTime")?;
        let admin = AdminClient {
            default_anchor_us: Some(self.poll_window(table, |_| true).await?.latest_us),
            ..Self::new(self.driver, self.client)
        };
        restore_to_point_in_time(&admin, table, None).await
    }

    /// Whether the table's window is *open* (longer than one instant) or may yet open. A window whose start follows the
    /// clock never opens, which is recorded as a violation. No restore or export can then name a time.
    ///
    /// On a real clock nothing waits for a window to open, so it is not watched.
    pub(super) async fn can_window_open(&self, table: &str) -> Result<bool, AdminError> {
        let (Some(source), true) = (self.source(table), self.caller.time.is_movable()) else {
            return Ok(true);
        };
        let resets = source.resets_ended();
        let before = self.poll_window(table, |_| true).await?;
        if before.latest_us > before.earliest_us {
            return Ok(true);
        }
        self.caller.time.sleep(WATCH_TIME).await;
        let after = self.poll_window(table, |_| true).await?;
        if after.latest_us > after.earliest_us || after.earliest_us - before.earliest_us < DRIFT_US_MIN {
            return Ok(true);
        }
        source.require_no_reset_since(resets)?;
        self.record_failure(Err(AdminError::Violation(
            Cause::new(RECOVERY_WINDOW, "never opens")
                .of_source(),
            "the recovery window never opens, because its start follows the clock (PITR-CFG-015); restores and exports of \
             a named time are left out"
                .to_owned(),
        )));
        Ok(false)
    }

    /// On AWS, the window is a single instant for its first five minutes. That of an emulator may stay so for ever.
    fn is_on_aws(&self) -> bool {
        self.caller.target.describe().name == "aws"
    }

    /// Whether a restore or export would first have to wait minutes of real time for the table's window to open.
    pub(super) async fn is_window_opening(&self, table: &str) -> bool {
        self.is_on_aws()
            && self.set_recovery(table, true).await.is_ok()
            && (self.poll_window(table, |_| true).await).is_ok_and(|it| it.latest_us <= it.earliest_us)
    }

    /// Picks a random time on the target's clock and waits until it is restorable.
    pub(super) async fn time_to_restore(&self, operation: AdminOperation, table: &str) -> Result<i64, AdminError> {
        let window = self.poll_window(table, |_| true).await?;
        // On a real clock, waiting for the present to become restorable would take minutes. It is worth that while the
        // window holds no instant of the load.
        let is_opening = self.is_on_aws() && window.latest_us <= window.earliest_us;
        let until_us = if self.caller.time.is_movable() || is_opening {
            let now_us = self.caller.target_now_us();
            now_us.unwrap_or(window.latest_us).max(window.latest_us)
        } else {
            window.latest_us
        };
        let Some(restore_time_us) = random_restore_time(operation, window.earliest_us, until_us) else {
            return Err(AdminError::Skipped("the recovery window is empty".to_owned()));
        };
        self.wait_until_restorable(table, restore_time_us).await?;
        Ok(restore_time_us)
    }

    pub(super) async fn wait_until_restorable(&self, table: &str, at_us: i64) -> Result<(), AdminError> {
        self.poll_window(table, |window| window.latest_us >= at_us).await.map(drop)
    }

    /// Polls the recovery window until `wanted` accepts it.
    async fn poll_window(&self, table: &str, wanted: impl Fn(&Window) -> bool) -> Result<Window, AdminError> {
        let body = json!({ "TableName": table });
        let found = self.poll("DescribeContinuousBackups", &body, |answer| match answer {
            Ok(answer) => {
                let bound_us = |name: &str| {
                    let bound = answer.at(&format!("{WINDOW_POINTER}/{name}"));
                    bound.and_then(Value::as_f64).map(micros)
                };
                let window = bound_us("EarliestRestorableDateTime").zip(bound_us("LatestRestorableDateTime"));
                match window {
                    None => Some(Err(AdminError::RecoveryDisabled)),
                    Some((earliest_us, latest_us)) => {
                        let window = Window { earliest_us, latest_us };
                        wanted(&window).then_some(Ok(window))
                    }
                }
            }
            Err(error) if error.is_rejection("NotFoundException") => Some(Err(error.clone())),
            Err(_) => None,
        });
        found.await?
    }
}

/// Picks a random restore time from a window that includes both ends (PITR-RESTORE-004): a whole second if requested
/// and possible, else a whole millisecond. `None` if the window contains neither.
fn random_restore_time(operation: AdminOperation, earliest_us: i64, until_us: i64) -> Option<i64> {
    // `draw` is the operation's random number. Half of the restore times are recent, because the table holds more data
    // late in the window.
    let from_us = if operation.draw.is_multiple_of(2) { earliest_us } else { earliest_us.max(until_us - RECENT_US) };
    let random_multiple_of = |unit_us: i64| {
        // Divides, rounding up.
        let first_multiple = -(-from_us).div_euclid(unit_us);
        let multiple_count = until_us.div_euclid(unit_us) - first_multiple + 1;
        let multiple_count = u64::try_from(multiple_count).ok().filter(|multiple_count| *multiple_count > 0)?;
        Some((first_multiple + i64::try_from(operation.draw / 2 % multiple_count).unwrap_or(0)) * unit_us)
    };
    let whole_second_us =
        (operation.kind == AdminOperationKind::RestoreToSecond).then(|| random_multiple_of(SECOND_US));
    whole_second_us.flatten().or_else(|| random_multiple_of(MILLISECOND_US))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(kind: AdminOperationKind, draw: u64) -> AdminOperation {
        AdminOperation { table: 0, kind, draw }
    }

    #[test]
    fn restore_time_is_a_whole_second_within_the_window() {
        for draw in 0..200 {
            let restore_time =
                random_restore_time(operation(AdminOperationKind::RestoreToSecond, draw), 1_500_000, 40_000_000);
            let restore_time_us = restore_time.unwrap();
            assert!((2_000_000..=40_000_000).contains(&restore_time_us), "{restore_time_us}");
            assert_eq!(restore_time_us % 1_000_000, 0);
        }
    }

    #[test]
    fn odd_random_numbers_give_a_recent_restore_time() {
        let restore_time = random_restore_time(operation(AdminOperationKind::RestoreToMillisecond, 1), 0, 40_000_000);
        assert!(restore_time.is_some_and(|restore_time_us| restore_time_us >= 40_000_000 - RECENT_US));
        let restore_time = random_restore_time(operation(AdminOperationKind::RestoreToMillisecond, 0), 0, 40_000_000);
        assert_eq!(restore_time, Some(0));
    }

    #[test]
    fn single_instant_window_gives_that_instant() {
        let restore_time = random_restore_time(operation(AdminOperationKind::RestoreToSecond, 7), 5_123_000, 5_123_000);
        assert_eq!(restore_time, Some(5_123_000));
    }

    #[test]
    fn empty_or_sub_millisecond_window_gives_no_time() {
        let kind = AdminOperationKind::RestoreToSecond;
        assert_eq!(random_restore_time(operation(kind, 7), 9_000_000, 5_000_000), None);
        assert_eq!(random_restore_time(operation(kind, 7), 5_000_200, 5_000_900), None);
    }
}

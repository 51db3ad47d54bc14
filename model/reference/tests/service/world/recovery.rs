//! Test helpers for point-in-time recovery and SYSTEM backups.

use serde_json::{Value, json};

use super::{ErrorResponse, SECOND_US, World, error_response, merged};

/// Converts microseconds to a wire timestamp: fractional seconds.
pub fn us_to_timestamp(us: i64) -> Value {
    json!(us as f64 / 1e6)
}

/// Converts a wire timestamp to microseconds, rounded to the millisecond.
pub fn timestamp_to_us(seconds: &Value) -> i64 {
    (seconds.as_f64().unwrap() * 1e3).round() as i64 * 1_000
}

/// The RestoreDateTime parameter.
pub fn restore_time(us: i64) -> Value {
    json!({"RestoreDateTime": us_to_timestamp(us)})
}

/// The not-found error of backup operations.
pub fn table_not_found(name: &str) -> ErrorResponse {
    error_response("TableNotFoundException", format!("Table not found: {name}"))
}

/// Builds a RestoreTableToPointInTime request. `parameters` has the restore time and any other parameters.
fn restore_to_input(source: &str, target: &str, parameters: Value) -> Value {
    merged(
        json!({"SourceTableName": source, "TargetTableName": target}),
        parameters,
    )
}

impl World {
    /// Calls UpdateContinuousBackups and returns the PointInTimeRecoveryDescription.
    pub fn set_recovery(&mut self, table: &str, enabled: bool, days: Option<i64>) -> Value {
        self.try_set_recovery(table, enabled, days).unwrap()
    }

    /// Like [`World::set_recovery`], but returns an error response instead of panicking.
    pub fn try_set_recovery(
        &mut self,
        table: &str,
        enabled: bool,
        days: Option<i64>,
    ) -> Result<Value, ErrorResponse> {
        // `merged` drops null members, so RecoveryPeriodInDays is absent if `days` is `None`.
        let specification = merged(
            json!({"PointInTimeRecoveryEnabled": enabled, "RecoveryPeriodInDays": days}),
            json!({}),
        );
        let input = json!({"TableName": table, "PointInTimeRecoverySpecification": specification});
        let mut body = self.call("UpdateContinuousBackups", input)?;
        Ok(body["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"].take())
    }

    /// The table's PointInTimeRecoveryDescription from DescribeContinuousBackups.
    pub fn recovery(&mut self, table: &str) -> Value {
        let body = self.ok("DescribeContinuousBackups", json!({"TableName": table}));
        body["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"].clone()
    }

    /// Earliest and latest restorable time, in microseconds.
    pub fn window_us(&mut self, table: &str) -> (i64, i64) {
        let recovery = self.recovery(table);
        (
            timestamp_to_us(&recovery["EarliestRestorableDateTime"]),
            timestamp_to_us(&recovery["LatestRestorableDateTime"]),
        )
    }

    /// Creates a table with point-in-time recovery enabled.
    pub fn create_table_with_pitr(&mut self, table: &str) {
        self.table(table);
        self.set_recovery(table, true, None);
    }

    /// Calls RestoreTableToPointInTime and returns the TableDescription.
    pub fn start_restore_to(&mut self, source: &str, target: &str, parameters: Value) -> Value {
        let input = restore_to_input(source, target, parameters);
        self.ok("RestoreTableToPointInTime", input)["TableDescription"].take()
    }

    /// Restores to an instant, and waits until the table is ACTIVE.
    pub fn restore_to(&mut self, source: &str, target: &str, us: i64) {
        self.start_restore_to(
            source,
            target,
            json!({"RestoreDateTime": us_to_timestamp(us)}),
        );
        self.wait_for_status(target, "ACTIVE");
    }

    /// Advances the clock until the table has this status (`gone` if it does not exist). Unlike `settle`, it does not
    /// jump to the expiry of SYSTEM backups.
    pub fn wait_for_status(&mut self, table: &str, status: &str) {
        let deadline_us = self.now_us + 1_000 * SECOND_US;
        while self.status(table) != status {
            let due_us = self.service.next_due(self.now_us).unwrap();
            assert!(
                due_us <= deadline_us,
                "{table} did not become {status} in time"
            );
            self.now_us = due_us;
        }
    }

    /// Deletes a table and waits until it is gone and its SYSTEM backup, if any, is listed.
    pub fn delete_table_with_pitr(&mut self, table: &str) {
        self.start_delete_table(table);
        self.wait_for_status(table, "gone");
        self.advance_s(20);
    }

    /// The summaries of the SYSTEM backups.
    pub fn system_backups(&mut self) -> Vec<Value> {
        let body = self.ok("ListBackups", json!({"BackupType": "SYSTEM"}));
        body["BackupSummaries"].as_array().unwrap().clone()
    }

    /// The ARN of the only SYSTEM backup.
    pub fn system_backup(&mut self) -> String {
        let backups = self.system_backups();
        assert_eq!(backups.len(), 1, "{backups:?}");
        backups[0]["BackupArn"].as_str().unwrap().to_owned()
    }
}

//! How much of a table's history must be retained.

use super::{Control, Origin, Table, TableState};

/// How much history must have expired before garbage collection runs.
const COLLECTION_THRESHOLD_US: i64 = 8_000_000;

impl Control {
    /// The earliest time that the table's recovery window or a pending on-demand backup, export or point-in-time
    /// restore needs. If there is none, the time of the latest command.
    pub fn oldest_needed_us(&self, id: u64) -> i64 {
        let window = self.tables.get(&id).and_then(|it| it.recovery_window_us(self.timestamp_us));
        // An incremental export from the start of the window reads the items one microsecond earlier.
        let window = window.map(|(earliest_us, _)| earliest_us - 1);
        let backups = self.backups.values();
        let backups = backups.filter(|it| it.table == id && !it.available && !it.system);
        let exports = self.exports.values();
        let exports = exports.filter(|it| it.table == id && !it.completed);
        let needed = window
            .into_iter()
            .chain(backups.map(|it| it.at_us))
            .chain(exports.map(|it| it.span.earliest_read_us()))
            .chain(self.pending_restore_times_us(id));
        needed.min().unwrap_or(self.timestamp_us)
    }

    /// Whether a backup, export or point-in-time restore of the table is in progress.
    pub(super) fn is_being_read(&self, id: u64) -> bool {
        let mut backups = self.backups.values();
        let mut exports = self.exports.values();
        backups.any(|it| it.table == id && !it.available)
            || exports.any(|it| it.table == id && !it.completed)
            || self.pending_restore_times_us(id).next().is_some()
    }

    /// The target times of the table's point-in-time restores in progress.
    fn pending_restore_times_us(&self, id: u64) -> impl Iterator<Item = i64> {
        self.tables.values().filter_map(move |table| {
            let is_restoring = matches!(table.state, TableState::Creating | TableState::Loading);
            match &table.restored {
                Some((Origin::Table(source), at_us)) if is_restoring && *source == id => Some(*at_us),
                _ => None,
            }
        })
    }

    pub(super) fn needs_garbage_collection(&self, id: u64, table: &Table) -> bool {
        self.oldest_needed_us(id).saturating_sub(table.collected_us) >= COLLECTION_THRESHOLD_US
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::{ControlCommand, Work};

    use lookback_protocol::time::DAY_US;

    fn call(control: &mut Control, at_us: i64, operation: &str, body: &str) {
        let command = ControlCommand::Api(operation.to_owned(), body.to_owned());
        control.apply(at_us, &command, None);
    }

    /// A control plane with one table whose point-in-time recovery was enabled at `at_us`.
    fn control_with_recovery(at_us: i64) -> Control {
        let mut control = Control::new(vec![1, 2, 3], 1);
        let create = r#"{"TableName":"orders","KeySchema":[{"AttributeName":"pk","KeyType":"HASH"}],
            "AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"}]}"#;
        call(&mut control, at_us - 2, "CreateTable", create);
        control.apply(at_us - 1, &ControlCommand::GroupsCreated(1), None);
        let enable = r#"{"TableName":"orders","PointInTimeRecoverySpecification":{"PointInTimeRecoveryEnabled":true}}"#;
        call(&mut control, at_us, "UpdateContinuousBackups", enable);
        control
    }

    #[test]
    fn history_before_the_recovery_window_is_not_retained() {
        let enabled_us = 100 * DAY_US;
        let mut control = control_with_recovery(enabled_us);
        let mut oldest_needed_after_days = |days: i64| {
            let at_us = enabled_us + days * DAY_US;
            control.apply(at_us, &ControlCommand::Collected(1, 0), None);
            control.oldest_needed_us(1)
        };
        assert_eq!(oldest_needed_after_days(34), enabled_us - 1);
        assert_eq!(oldest_needed_after_days(36), enabled_us + DAY_US - 1);
        assert_eq!(oldest_needed_after_days(80), enabled_us + 45 * DAY_US - 1);
    }

    #[test]
    fn a_deleted_table_keeps_its_archive_until_its_system_backup_is_built() {
        let mut control = control_with_recovery(10);
        call(&mut control, 20, "DeleteTable", r#"{"TableName":"orders"}"#);
        assert_eq!(control.work(), [Work::Close(1)]);
        control.apply(30, &ControlCommand::Closed(1), None);
        let work = control.work();
        let [Work::Build(arn)] = work.as_slice() else {
            panic!("{work:?}");
        };
        control.apply(40, &ControlCommand::Built(arn.clone()), None);
        assert_eq!(control.work(), [Work::Retire(1)]); // Remove the replicas.
        control.apply(50, &ControlCommand::ReplicasRemoved(1), None);
        assert_eq!(control.work(), [Work::Forget(1)]); // Delete the archive.
        control.apply(60, &ControlCommand::ArchiveDeleted(1), None);
        assert_eq!(control.work(), []);
    }
}

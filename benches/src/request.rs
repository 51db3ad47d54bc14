//! The requests that are measured, and a pseudo-random sequence of item numbers for them.

use lookback_protocol::wire::Request;
use lookback_protocol::wire::backup::{CreateBackupInput, DeleteBackupInput};
use lookback_protocol::wire::continuous_backups::{PointInTimeRecoverySpecification, UpdateContinuousBackupsInput};
use lookback_protocol::wire::item::{GetItemInput, PutItemInput};
use lookback_protocol::wire::restore::RestoreTableFromBackupInput;
use lookback_protocol::wire::table::{AttributeDefinition, CreateTableInput, DeleteTableInput, KeySchemaElement};

use crate::item::{HASH_ATTRIBUTE, item, key};

/// The name of the table that is measured.
pub const TABLE: &str = "Albums";

/// CreateTable: a hash key, no index, on-demand billing.
pub fn create_table(table: &str) -> Request {
    create_table_with_keys(table, &[(HASH_ATTRIBUTE, "HASH")])
}

/// CreateTable with these key attributes, which are strings: the name and the role of each.
pub(crate) fn create_table_with_keys(table: &str, keys: &[(&str, &str)]) -> Request {
    let definition = |&(name, _): &(&str, &str)| AttributeDefinition {
        attribute_name: name.to_owned(),
        attribute_type: "S".to_owned(),
    };
    let element =
        |&(name, role): &(&str, &str)| KeySchemaElement { attribute_name: name.to_owned(), key_type: role.to_owned() };
    Request::from(CreateTableInput {
        table_name: table.to_owned(),
        attribute_definitions: Some(keys.iter().map(definition).collect()),
        key_schema: Some(keys.iter().map(element).collect()),
        billing_mode: Some("PAY_PER_REQUEST".to_owned()),
        ..CreateTableInput::default()
    })
}

/// PutItem of the item with this number.
pub fn put_item(number: u32) -> Request {
    Request::from(PutItemInput { table_name: TABLE.to_owned(), item: item(number), ..PutItemInput::default() })
}

/// GetItem of the item with this number.
pub fn get_item(number: u32) -> Request {
    Request::from(GetItemInput { table_name: TABLE.to_owned(), key: key(number), ..GetItemInput::default() })
}

/// CreateBackup of [`TABLE`].
pub fn create_backup() -> Request {
    create_backup_of(TABLE)
}

/// CreateBackup of a table.
pub fn create_backup_of(table: &str) -> Request {
    Request::from(CreateBackupInput { table_name: table.to_owned(), backup_name: "Nightly".to_owned() })
}

/// DeleteBackup.
pub fn delete_backup(backup_arn: &str) -> Request {
    Request::from(DeleteBackupInput { backup_arn: backup_arn.to_owned() })
}

/// RestoreTableFromBackup into a new table.
pub fn restore(backup_arn: &str, target: &str) -> Request {
    Request::from(RestoreTableFromBackupInput {
        backup_arn: backup_arn.to_owned(),
        target_table_name: target.to_owned(),
        ..RestoreTableFromBackupInput::default()
    })
}

/// UpdateContinuousBackups of [`TABLE`]: enables point-in-time recovery with this period; `None` disables it.
pub fn set_recovery(period_days: Option<i32>) -> Request {
    set_recovery_of(TABLE, period_days)
}

/// UpdateContinuousBackups of a table: enables point-in-time recovery with this period; `None` disables it.
pub fn set_recovery_of(table: &str, period_days: Option<i32>) -> Request {
    Request::from(UpdateContinuousBackupsInput {
        table_name: table.to_owned(),
        point_in_time_recovery_specification: PointInTimeRecoverySpecification {
            point_in_time_recovery_enabled: period_days.is_some(),
            recovery_period_in_days: period_days,
        },
    })
}

/// DeleteTable.
pub fn delete_table(table: &str) -> Request {
    Request::from(DeleteTableInput { table_name: table.to_owned() })
}

/// Deterministic pseudo-random item numbers, which defeat CPU caches.
pub struct RandomItemNumbers {
    state: u64,
    items: u32,
}

impl RandomItemNumbers {
    /// Numbers below `items`.
    pub fn below(items: u32) -> Self {
        Self { state: 0, items }
    }

    /// The next number: a step of a linear congruential generator (Knuth's MMIX constants), upper bits scaled.
    pub fn next_number(&mut self) -> u32 {
        self.state = self.state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        let scaled = (self.state >> 32) * u64::from(self.items);
        (scaled >> 32) as u32
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn random_item_numbers_stay_below_the_bound_and_cover_most_of_the_range() {
        let mut item_numbers = RandomItemNumbers::below(100);
        let numbers: BTreeSet<u32> = (0..1_000).map(|_| item_numbers.next_number()).collect();
        assert!(numbers.iter().all(|number| *number < 100));
        assert!(numbers.len() > 95, "{}", numbers.len());
    }
}

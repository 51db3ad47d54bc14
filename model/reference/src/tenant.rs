//! The resources of one account in one region, and the rules for looking them up.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::error::{ErrorCode, ServiceError};

use crate::arn::{Arn, INVALID_RESOURCE_TYPE, is_resource_name, table_arn_violation};
use crate::backup::{Backup, BackupKey};
use crate::caller::Caller;
use crate::export::Exports;
use crate::ids::ResourceIds;
use crate::import::Imports;
use crate::listing::Listing;
use crate::op::TransactionTokens;
use crate::table::{Status, Table};

/// The tables, backups, exports and imports of one account in one region.
#[derive(Debug, Default)]
pub(crate) struct Tenant {
    pub tables: BTreeMap<String, Table>,
    /// The names of the tables whose contributor insights have ever been changed.
    pub tables_with_insights: BTreeSet<String>,
    pub backups: BTreeMap<BackupKey, Backup>,
    /// The index of `backups` that ListBackups reads.
    pub listing: Listing,
    /// The generator of backup ids.
    pub backup_ids: ResourceIds,
    pub exports: Exports,
    pub imports: Imports,
    pub transaction_tokens: TransactionTokens,
    /// When backups expire.
    pub backup_expiries: BTreeSet<(i64, BackupKey)>,
    /// Tables that are being deleted, by completion time.
    pub deletions: BTreeSet<(i64, String)>,
    /// Tables that are being deleted, by the time at which their SYSTEM backup is due.
    pub pending_system_backups: BTreeSet<(i64, String)>,
    /// The target tables of running restores, by completion time.
    pub restores: BTreeSet<(i64, String)>,
}

impl Tenant {
    /// Finds a table for item operations, which see DELETING but not CREATING tables (TABLE-026, AWS record 13.37 in
    /// `corpus/records`).
    pub fn table_for_items(&mut self, name: &str, now_us: i64) -> Result<&mut Table, ServiceError> {
        match self.tables.get_mut(name) {
            Some(table) if table.status(now_us) != Status::Creating => {
                table.remove_deleted_indexes(now_us);
                Ok(table)
            }
            _ => Err(item_table_not_found()),
        }
    }

    /// Finds a table in any state, as DescribeTable does (ERRORS-021).
    pub fn table_in_any_state(&mut self, name: &str) -> Result<&mut Table, ServiceError> {
        self.tables.get_mut(name).ok_or_else(|| resource_not_found(name))
    }

    /// Finds a table for settings operations, which do not see it during a restore (RESTORE-009).
    pub fn table_for_settings(&mut self, name: &str, now_us: i64) -> Result<&mut Table, ServiceError> {
        match self.tables.get_mut(name) {
            Some(table) if !table.is_restoring(now_us) => {
                table.remove_deleted_indexes(now_us);
                Ok(table)
            }
            _ => Err(resource_not_found(name)),
        }
    }

    /// Finds a table for tag operations, which do not see it during a restore or import (RESTORE-009, IMPORT-008).
    pub fn table_for_tagging(&mut self, name: &str, now_us: i64) -> Result<&mut Table, ServiceError> {
        let table = self.table_for_settings(name, now_us)?;
        if table.imported && now_us < table.active_us {
            return Err(resource_not_found(name));
        }
        Ok(table)
    }

    /// Finds a table for backup operations. They see a CREATING table only during an import or after the first seconds
    /// of a restore, and a DELETING table only briefly (ERRORS-001, BACKUP-CREATE-011, -013, RESTORE-009, IMPORT-008).
    pub fn table_for_backup(&mut self, name: &str, now_us: i64) -> Result<&mut Table, ServiceError> {
        let is_visible_to_backups = |table: &Table| match &table.deletion {
            Some(deletion) => now_us < deletion.backups_allowed_until_us,
            None => now_us >= table.active_us.min(table.found_by_backups_us),
        };
        match self.tables.get_mut(name) {
            Some(table) if is_visible_to_backups(table) => {
                table.remove_deleted_indexes(now_us);
                Ok(table)
            }
            _ => Err(table_not_found(name)),
        }
    }

    /// Finds a backup that is visible and has not expired.
    pub fn backup(&self, key: &BackupKey, now_us: i64) -> Option<&Backup> {
        self.backups.get(key).filter(|backup| backup.is_visible(now_us))
    }
}

/// The not-found error of item operations (TABLE-026).
pub(crate) fn item_table_not_found() -> ServiceError {
    ServiceError::new(ErrorCode::ResourceNotFoundException, "Requested resource not found")
}

/// `Requested resource not found: Table: <name> not found` (ERRORS-021).
pub(crate) fn resource_not_found(name: &str) -> ServiceError {
    ServiceError::new(
        ErrorCode::ResourceNotFoundException,
        format!("Requested resource not found: Table: {name} not found"),
    )
}

/// The not-found error of backup operations (ERRORS-001).
pub(crate) fn table_not_found(name: &str) -> ServiceError {
    ServiceError::new(ErrorCode::TableNotFoundException, format!("Table not found: {name}"))
}

/// The name of the table that a TableName gives, as an operation on tables reads it (VALIDATION-004, -030; AWS record
/// 22.31 in `corpus/records`).
pub(crate) fn table_name<'a>(text: &'a str, caller: &Caller) -> Result<&'a str, ServiceError> {
    name_or_violation(text, caller)?.map_err(|constraint| {
        let message = format!("{constraint} in '{text}'");
        let error = match constraint {
            INVALID_REGION | INVALID_RESOURCE_TYPE => ServiceError::validation(message).with_error_count(),
            _ => ServiceError::violation(Some(text), "tableName", constraint),
        };
        error.citing("VALIDATION-003")
    })
}

/// Like [`table_name`], with the messages of the item operations (record 14.32).
pub(crate) fn item_table_name<'a>(text: &'a str, caller: &Caller) -> Result<&'a str, ServiceError> {
    name_or_violation(text, caller)?
        .map_err(|constraint| ServiceError::violation(Some(text), "tableName", constraint).citing("VALIDATION-003"))
}

const INVALID_REGION: &str = "Invalid AWS region";

/// The table's name, or the constraint that the text violates. The API model has checked a text that is no ARN, unless
/// the request is a typed one.
///
/// # Errors
/// An ARN of another account is denied access.
fn name_or_violation<'a>(text: &'a str, caller: &Caller) -> Result<Result<&'a str, &'static str>, ServiceError> {
    let arn = Arn::parse(text).filter(|arn| arn.service == "dynamodb" && arn.child.is_none());
    Ok(match arn {
        Some(arn) if arn.account != caller.account => return Err(access_denied()),
        Some(arn) if arn.region != caller.region => Err(INVALID_REGION),
        Some(arn) if is_resource_name(arn.table) => Ok(arn.table),
        None if is_resource_name(text) => Ok(text),
        _ => Err(table_arn_violation(text)),
    })
}

/// `Access is denied` (ERRORS-017).
pub(crate) fn access_denied() -> ServiceError {
    ServiceError::new(ErrorCode::AccessDeniedException, "Access is denied")
}

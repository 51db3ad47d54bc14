//! DeleteBackup (clauses `BACKUP-DELETE-*` in `corpus/clauses`). Deletion is immediate and permanent.

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::wire::backup::{DeleteBackupInput, DeleteBackupOutput};

use super::backup_by_arn::{backup_not_found, parse_backup_arn};
use crate::promises::{survival, system_backup};
use crate::service::{Call, Service};

pub(crate) fn delete_backup(
    service: &mut Service,
    call: &Call<'_>,
    input: &DeleteBackupInput,
) -> Result<DeleteBackupOutput, ServiceError> {
    let parsed_arn = parse_backup_arn(&input.backup_arn, call.caller)?;
    let arn = parsed_arn.text;
    let (tenant, storage) = service.tenant_and_storage(call.caller);
    let backup = tenant.backup(&parsed_arn.key, call.now_us).ok_or_else(|| backup_not_found(arn))?;
    system_backup::check_deletable(backup, arn)?;
    let in_use = |text: String| Err(ServiceError::new(ErrorCode::BackupInUseException, text));
    if call.now_us < backup.restoring_until_us {
        return in_use(format!("Backup is being used to restore table: {arn}"));
    }
    if call.now_us < backup.available_us {
        // This error is documented but was never observed on AWS, where backups become AVAILABLE too quickly
        // (LIFECYCLE-009).
        return in_use(format!("Backup is being created: {arn}"));
    }
    let backup = survival::remove_backup(tenant, storage, &parsed_arn.key).ok_or_else(|| backup_not_found(arn))?;
    let description = backup.describe(arn.to_owned(), "DELETED", call.now_us);
    Ok(DeleteBackupOutput { backup_description: Some(description) })
}

//! Validates backup ARNs (VALIDATION-006, -009, -010; AWS record 1.17 in `corpus/records`).

use lookback_protocol::error::{ErrorCode, ServiceError};

use crate::arn::{Arn, is_resource_id, is_resource_name};
use crate::backup::BackupKey;
use crate::caller::Caller;
use crate::tenant::access_denied;

/// A well-formed backup ARN of the caller's account.
pub(crate) struct ParsedBackupArn<'a> {
    /// The ARN without a final line feed, which the service ignores (record 19.17).
    pub text: &'a str,
    pub key: BackupKey,
    /// The region in the ARN. DescribeBackup and DeleteBackup ignore it; a restore checks it.
    pub region: &'a str,
}

/// Parses a backup ARN and checks that it belongs to the caller's account.
pub(crate) fn parse_backup_arn<'a>(
    text: &'a str,
    caller: &Caller,
) -> Result<ParsedBackupArn<'a>, ServiceError> {
    let invalid = || ServiceError::validation("Invalid Backup ARN");
    let text = text.strip_suffix('\n').unwrap_or(text);
    let arn = Arn::parse(text).ok_or_else(invalid)?;
    let Some(("backup", id)) = arn.child else {
        return Err(invalid());
    };
    if !is_resource_name(arn.table) || !is_resource_id(id) {
        return Err(invalid());
    }
    if arn.region.is_empty() || arn.account != caller.account {
        return Err(access_denied());
    }
    if !arn.is_valid_for(caller) {
        return Err(ServiceError::validation(
            "Invalid Request: BackupArn is not valid",
        ));
    }
    Ok(ParsedBackupArn {
        text,
        key: BackupKey {
            id: id.to_owned(),
            table: arn.table.to_owned(),
        },
        region: arn.region,
    })
}

/// `Backup not found: <arn>` (ERRORS-003).
pub(crate) fn backup_not_found(arn: &str) -> ServiceError {
    ServiceError::new(
        ErrorCode::BackupNotFoundException,
        format!("Backup not found: {arn}"),
    )
}

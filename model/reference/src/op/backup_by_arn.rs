//! Validates backup ARNs (VALIDATION-006, -009, -010; AWS records 1.17 and 20.6 in `corpus/records`).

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

/// Why a text is not the ARN of one of the caller's backups.
pub(crate) enum BackupArnFault {
    /// It has another account, or no region.
    Foreign,
    /// It does not consist of a table's ARN, `/backup/` and a name.
    Form,
    /// Its partition, service, region or id cannot exist.
    Part,
}

impl From<BackupArnFault> for ServiceError {
    fn from(fault: BackupArnFault) -> Self {
        match fault {
            BackupArnFault::Foreign => access_denied(),
            BackupArnFault::Form => Self::validation("Invalid Backup ARN"),
            BackupArnFault::Part => Self::validation("Invalid Request: BackupArn is not valid"),
        }
    }
}

/// Parses a backup ARN and checks that it belongs to the caller's account.
pub(crate) fn parse_backup_arn<'a>(text: &'a str, caller: &Caller) -> Result<ParsedBackupArn<'a>, BackupArnFault> {
    let text = text.strip_suffix('\n').unwrap_or(text);
    // The account of any ARN is checked first (VALIDATION-032).
    if let ["arn", _, _, _, account, resource] = *Vec::from_iter(text.splitn(6, ':'))
        && !resource.is_empty()
        && account != caller.account
    {
        return Err(BackupArnFault::Foreign);
    }
    let arn = Arn::parse(text).ok_or(BackupArnFault::Form)?;
    let Some(("backup", id)) = arn.child else {
        return Err(BackupArnFault::Form);
    };
    if !is_resource_name(arn.table) || !(3..=255).contains(&id.len()) {
        return Err(BackupArnFault::Form);
    }
    if arn.region.is_empty() {
        return Err(BackupArnFault::Foreign);
    }
    // Capitals are valid in the region and in the id, although such an id names no backup (record 21.36).
    let region = arn.region.to_ascii_lowercase();
    let in_lower_case = Arn { region: &region, ..arn.clone() };
    let has_valid_parts = arn.is_valid_for(caller) || in_lower_case.is_valid_for(caller);
    if !has_valid_parts || !is_resource_id(&id.to_ascii_lowercase()) {
        return Err(BackupArnFault::Part);
    }
    Ok(ParsedBackupArn { text, key: BackupKey { id: id.to_owned(), table: arn.table.to_owned() }, region: arn.region })
}

/// `Backup not found: <arn>` (ERRORS-003).
pub(crate) fn backup_not_found(arn: &str) -> ServiceError {
    ServiceError::new(ErrorCode::BackupNotFoundException, format!("Backup not found: {arn}"))
}

//! DescribeBackup (clauses `BACKUP-DESCRIBE-*` in `corpus/clauses`).

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::backup::{DescribeBackupInput, DescribeBackupOutput};

use super::backup_by_arn::{backup_not_found, parse_backup_arn};
use crate::service::{Call, Service};

pub(crate) fn describe_backup(
    service: &mut Service,
    call: &Call<'_>,
    input: &DescribeBackupInput,
) -> Result<DescribeBackupOutput, ServiceError> {
    let parsed_arn = parse_backup_arn(&input.backup_arn, call.caller)?;
    let tenant = service.tenant(call.caller);
    let backup = tenant.backup(&parsed_arn.key, call.now_us).ok_or_else(|| backup_not_found(parsed_arn.text))?;
    let description = backup.describe(parsed_arn.text.to_owned(), backup.status(call.now_us), call.now_us);
    Ok(DescribeBackupOutput { backup_description: Some(description) })
}

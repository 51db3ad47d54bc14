//! The operations that read the ARN of their resource before they check any other member (AWS records 20.10 and 23.10
//! in `corpus/records`).

use lookback_protocol::error::{ErrorCode, ServiceError};
use serde_json::Value;

use super::backup_by_arn::{BackupArnFault, parse_backup_arn};
use super::tag::check_arn_prefix;
use crate::caller::Caller;

/// The error for a request that the API model rejects with `error`: that of its ARN, if DynamoDB reports this first.
pub(super) fn first_error(operation: &str, body: &[u8], caller: &Caller, error: ServiceError) -> ServiceError {
    if error.code != ErrorCode::ValidationException {
        return error;
    }
    let request: Value = serde_json::from_slice(body).unwrap_or_default();
    let text = |member| request.get(member).and_then(Value::as_str);
    let earlier = match operation {
        "TagResource" | "UntagResource" | "ListTagsOfResource" => match text("ResourceArn") {
            Some(arn) => check_arn_prefix(arn).err(),
            None => Some(ServiceError::validation("Invalid TableArn")),
        },
        "RestoreTableFromBackup" => text("BackupArn")
            .and_then(|arn| parse_backup_arn(arn, caller).err())
            .filter(|fault| !matches!(fault, BackupArnFault::Part))
            .map(ServiceError::from),
        "RestoreTableToPointInTime" => {
            text("SourceTableArn").filter(|arn| arn.is_empty()).and_then(|arn| check_arn_prefix(arn).err())
        }
        _ => None,
    };
    earlier.map_or(error, |earlier| earlier.citing("VALIDATION-033"))
}

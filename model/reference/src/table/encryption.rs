//! Encryption at rest: which key a request asks for.

use lookback_protocol::error::ServiceError;
use lookback_protocol::wire::table::SSESpecification;

use super::definition::Encryption;
use crate::caller::Caller;

/// The alias of the key that AWS manages for DynamoDB (TABLE-025).
const MANAGED_KEY_ALIAS: &str = "alias/aws/dynamodb";

/// The end of the ARN of the key that AWS manages for DynamoDB in each account and region.
pub(crate) const MANAGED_KEY: &str = "key/00000000-0000-4000-8000-00000000dd0b";

/// Validates an SSESpecification and resolves its KMS key. Without `Enabled` the AWS owned key is used, and the result
/// is `None`. `Enabled` without a key id selects the AWS managed key (TABLE-025).
pub(crate) fn encryption(
    given: Option<&SSESpecification>,
    caller: &Caller,
) -> Result<Option<Encryption>, ServiceError> {
    let Some(given) = given else { return Ok(None) };
    if given.sse_type.as_deref() == Some("AES256") {
        return Err(ServiceError::invalid_parameter("SSEType AES256 is not supported"));
    }
    if !given.enabled.unwrap_or(false) {
        return match given.kms_master_key_id {
            Some(_) => Err(ServiceError::invalid_parameter(
                "KMSMasterKeyId cannot be specified when encryption is not enabled",
            )),
            None => Ok(None),
        };
    }
    let (region, account) = (&caller.region, &caller.account);
    let partition = crate::arn::partition(region);
    let key_arn = match given.kms_master_key_id.as_deref() {
        None | Some(MANAGED_KEY_ALIAS) => {
            format!("arn:{partition}:kms:{region}:{account}:{MANAGED_KEY}")
        }
        // The model has no KMS. It accepts every key id and treats every user-defined alias as missing.
        Some(key) if key.starts_with("alias/") || key.contains(":alias/") => {
            return Err(no_such_alias(&format!(
                "arn:{partition}:kms:{region}:{account}:{}",
                key.rsplit(':').next().unwrap_or(key)
            )));
        }
        Some(arn) if arn.starts_with("arn:") => arn.to_owned(),
        Some(id) => format!("arn:{partition}:kms:{region}:{account}:key/{id}"),
    };
    Ok(Some(Encryption { key_arn }))
}

/// The error for a key alias that KMS does not know (ERRORS-020).
fn no_such_alias(alias_arn: &str) -> ServiceError {
    ServiceError::validation(format!(
        "KMS validation error: com.amazonaws.services.kms.model.NotFoundException: Alias {alias_arn} is not found."
    ))
}

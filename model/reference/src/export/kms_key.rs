//! Checks the KMS key of an export.

use lookback_protocol::wire::export::ExportTableToPointInTimeInput;

use crate::caller::Caller;
use crate::failure::Failure;

/// The alias of the key that AWS manages for S3.
const MANAGED_KEY_ALIAS: &str = "alias/aws/s3";

/// The failure of an export whose key does not exist (EXPORT-FULL-013, AWS record 4.6 in `corpus/records`). The model
/// has no KMS: it accepts every key id and treats every user-defined alias as missing.
pub(crate) fn missing_kms_key_failure(input: &ExportTableToPointInTimeInput, caller: &Caller) -> Option<Failure> {
    let key = input.s3_sse_kms_key_id.as_deref()?;
    let alias = key.rsplit(':').next().unwrap_or(key);
    if !alias.starts_with("alias/") || alias == MANAGED_KEY_ALIAS {
        return None;
    }
    let (region, account) = (&caller.region, &caller.account);
    let arn = match key.starts_with("arn:") {
        true => key.to_owned(),
        false => format!("arn:{}:kms:{region}:{account}:{alias}", crate::arn::partition(region)),
    };
    // Only the code was recorded from the live service, not the message.
    Some(Failure::new("KmsNotFoundException", format!("Alias {arn} is not found.")))
}

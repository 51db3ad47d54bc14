//! Finds out whether time to live may have deleted the items that the restored table (the copy) lacks. A restore leaves
//! time to live off, so this concerns only a *given* copy: an existing table, whose owner may have turned it on.

use lookback_command::{CommandError, counted};
use lookback_export_files::Expiry;
use lookback_export_files::compare::DifferenceKind;
use serde_json::json;

use crate::json::JsonPointerExt;
use crate::plan::Plan;
use crate::record::Data;
use crate::service::require_success;

const DESCRIBE: &str = "DescribeTimeToLive";

/// The copy's time to live. `None` unless the copy is given, lacks items, and has time to live enabled.
pub async fn read(plan: &Plan, data: &Data) -> Result<Option<Expiry>, CommandError> {
    if plan.options.copy.is_none() || data.count(DifferenceKind::Missing) == 0 {
        return Ok(None);
    }
    let request = json!({ "TableName": plan.copy_name() });
    let response = plan.copy_service.send(DESCRIBE, &request).await?;
    if response.not_implemented().is_some() {
        return Ok(None);
    }
    let body = require_success(DESCRIBE, response)?;
    let setting = body.at("/TimeToLiveDescription");
    // Items may also expire while the setting is being changed.
    if !matches!(setting.text("/TimeToLiveStatus"), "ENABLED" | "ENABLING" | "DISABLING") {
        return Ok(None);
    }
    Ok(Some(Expiry { attribute: setting.text("/AttributeName").to_owned(), now_s: plan.service.now().await? }))
}

/// For a time to live that could not be read: any missing item may have expired, so up to that many violations become
/// undecided.
pub fn allow_for_unknown(data: &mut Data, error: &CommandError) {
    let count = data.violations.min(data.count(DifferenceKind::Missing));
    if count == 0 {
        return;
    }
    data.violations -= count;
    data.undecided += count;
    if data.violations > 0 {
        data.examples.retain(|it| it.kind != DifferenceKind::Missing);
    }
    data.doubt = Some(format!(
        "{} may have expired, since the copy's time to live is not known ({error})",
        counted(count, "missing item")
    ));
}

//! Checks that an export is a valid reference for the restored table (the copy): it must be of the right table, of all
//! its items, and of the restored instant. Otherwise, for example with yesterday's export, equal items prove nothing.

use lookback_export_files::{Extent, Verified};
use lookback_formats::manifest::ManifestTime;
use lookback_protocol::time::MINUTE_US;

use crate::json::JsonPointerExt;
use crate::plan::{ComparedWith, Plan};

/// Why a comparison with the export proves nothing, if so. The text continues a sentence after ", but".
pub async fn doubt(plan: &Plan, verified: &Verified) -> Option<String> {
    match plan.compared_with {
        ComparedWith::GivenExport(_) => doubt_about_given(plan, verified).await,
        // A service that ignores the time of a restore may ignore that of an export too. An export is accurate to a
        // minute.
        ComparedWith::NewExport(_) => verified
            .last_export_us()
            .filter(|it| it.abs_diff(plan.instant_us) > MINUTE_US.unsigned_abs())
            .map(|it| of_another_instant(plan, it)),
        ComparedWith::Live(_) | ComparedWith::Nothing => None,
    }
}

fn of_another_instant(plan: &Plan, export_us: i64) -> String {
    format!(
        "that shows the table as of {}, and not at the instant {}",
        ManifestTime(export_us),
        ManifestTime(plan.instant_us)
    )
}

async fn doubt_about_given(plan: &Plan, verified: &Verified) -> Option<String> {
    let export = verified.report.exports.first()?.read.as_ref()?;
    let table = export.export_arn.split('/').nth(1);
    if let Some(table) = table.filter(|it| *it != plan.table) {
        let advice = match plan.options.copy {
            Some(_) if plan.backup_arn().is_none() => {
                format!("; for a copy of that table, give --table {table} and --at")
            }
            _ => String::new(),
        };
        return Some(format!("that is an export of the table {table}{advice}"));
    }
    // A backup records its table's ARN. Otherwise the table may have moved to another account or region.
    let arn = plan.source_description.text("/TableArn");
    if let Some((exported, _)) = export.export_arn.split_once("/export/")
        && plan.backup_arn().is_some()
        && ![exported, ""].contains(&arn)
    {
        return Some(format!("that is an export of {exported}"));
    }
    // A table that is created again keeps its ARN, but not its id.
    let id = plan.source_description.text("/TableId");
    if let Some(exported) = verified.table_id().filter(|it| !it.is_empty())
        && plan.backup_arn().is_some()
        && ![exported, ""].contains(&id)
    {
        return Some(format!("that is an export of another table of this name, with the id {exported}"));
    }
    if let Extent::Part(statement) = verified.extent(plan.service.target.as_ref()).await {
        return Some(format!("{statement}; give --export one of the whole table"));
    }
    let export_us = verified.last_export_us()?;
    // A SYSTEM backup has to hold every write up to the deletion of its table. If it has lost the last writes, it still
    // equals an earlier export.
    if plan.is_system_backup && export_us <= plan.instant_us {
        return (!plan.options.has_no_later_writes).then(|| {
            format!(
                "that cannot show a write between {} and the deletion at {}; if there was none, give --no-later-writes",
                ManifestTime(export_us),
                ManifestTime(plan.instant_us)
            )
        });
    }
    (!plan.proving_us().contains(&export_us)).then(|| of_another_instant(plan, export_us))
}

//! Prepares the comparison of an export with a generated dataset.

use serde_json::Value;

use super::{dataset_of, resolve};
use crate::case::ExportStep;
use crate::case::generated::{ChangeData, ExportData, data_reference};
use crate::journal::Stop;
use crate::judge::allowed_versions::AllowedVersions;
use crate::judge::export::{ExportCheck, ExportPeriod};
use crate::run::observe::session::Session;
use crate::transcript::Items;

/// Builds the check for an `export` step, and says what the table held; `None` unless the step refers to generated data.
pub async fn export_check(
    session: &mut Session<'_>,
    step: &ExportStep,
) -> Result<Option<(ExportCheck, Items)>, Stop> {
    let [items_reference, changes_reference] = [&step.are, &step.changes]
        .map(|list| data_reference(list.as_ref().and_then(Value::as_array)));
    let (mut oldest_allowed_state, mut required_attribute) = (None, None);
    let (data, incremental) = match (items_reference, changes_reference) {
        (Some(reference), _) => {
            let full: ExportData = resolve(session, reference).await?;
            (oldest_allowed_state, required_attribute) = (full.or_since, full.having);
            (full.data, None)
        }
        (_, Some(reference)) => {
            let changes: ChangeData = resolve(session, reference).await?;
            (
                changes.data,
                Some((
                    dataset_of(session, &changes.since)?,
                    !changes.new_image_only,
                )),
            )
        }
        _ => return Ok(None),
    };
    let dataset = dataset_of(session, &data)?;
    let mut contents = session.datasets.contents(&dataset);
    if let Some(name) = &required_attribute {
        contents.retain_having(name);
    }
    let allowed_versions = match &oldest_allowed_state {
        Some(oldest_allowed_state) => {
            AllowedVersions::between(&dataset_of(session, oldest_allowed_state)?, &dataset)
        }
        None => AllowedVersions::default(),
    };
    let period = incremental.map(|(period_start, has_old_images)| ExportPeriod {
        before: session.datasets.contents(&period_start),
        written: contents
            .written_since(period_start.round_count())
            .map(|(key, _)| key.clone())
            .collect(),
        has_old_images,
    });
    let items = Items::Generated(dataset.clone());
    Ok(Some((
        ExportCheck::new(dataset.schema(), contents, period, allowed_versions),
        items,
    )))
}

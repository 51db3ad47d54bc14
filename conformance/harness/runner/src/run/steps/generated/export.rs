//! Prepares the comparison of an export with a generated dataset.

use lookback_case_format::case::ExportStep;
use lookback_case_format::case::generated::{ChangeData, ExportData, data_reference};
use lookback_judge::journal::Stop;
use lookback_judge::judge::allowed_versions::AllowedVersions;
use lookback_judge::judge::export::{ExportCheck, ExportPeriod};
use lookback_judge::tracker::KnownItems;

use super::{dataset_of, resolve};
use crate::run::observe::session::Session;

/// Builds the check for an `export` step, and says what the table held; `None` unless the step refers to generated
/// data.
pub async fn export_check(
    session: &mut Session<'_>,
    step: &ExportStep,
) -> Result<Option<(ExportCheck, KnownItems)>, Stop> {
    let [items, changes] = [&step.are, &step.changes].map(|list| data_reference(list.as_ref()?.as_array()));
    let (mut period, mut allowed_versions) = (None, AllowedVersions::default());
    let (dataset, mut contents);
    if let Some(reference) = items {
        let full: ExportData = resolve(session, reference).await?;
        dataset = dataset_of(session, &full.data)?;
        contents = session.resources.datasets.contents(&dataset);
        if let Some(name) = &full.having {
            contents.retain_having(name);
        }
        if let Some(oldest) = &full.or_since {
            allowed_versions = AllowedVersions::between(&dataset_of(session, oldest)?, &dataset);
        }
    } else if let Some(reference) = changes {
        let changes: ChangeData = resolve(session, reference).await?;
        let start = dataset_of(session, &changes.since)?;
        dataset = dataset_of(session, &changes.data)?;
        contents = session.resources.datasets.contents(&dataset);
        let written = contents.written_since(start.round_count());
        period = Some(ExportPeriod {
            before: session.resources.datasets.contents(&start),
            written: written.map(|(key, _)| key.clone()).collect(),
            has_old_images: !changes.new_image_only,
        });
    } else {
        return Ok(None);
    }
    let check = ExportCheck::new(dataset.schema(), contents, period, allowed_versions);
    Ok(Some((check, KnownItems::Generated(dataset))))
}

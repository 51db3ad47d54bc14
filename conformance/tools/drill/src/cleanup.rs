//! Deletes the restored table (the copy) and the exported files of one restore drill. Only what is in the drill's
//! *ledger*, the list of resources that it has or may have created, is deleted.

use lookback_account::clean::CleanupReport;
use lookback_client::ledger::Resource;
use lookback_client::s3::without_xml;

use crate::folder::Folder;
use crate::json::JsonPointerExt;
use crate::service::Service;

/// The names of the copy and of the S3 folders that may still exist, for a report.
pub fn labels(service: &Service) -> Vec<String> {
    let ledger = service.target.ledger();
    let resources = ledger.remaining().filter(|it| !matches!(it, Resource::RunningExport(_)));
    resources.map(Resource::to_string).collect()
}

/// Deletes what the drill's ledger holds, and records in `report` what is deleted and what remains. Returns a sentence
/// for each folder whose files may stay as old versions.
pub async fn delete(service: &Service, report: &mut CleanupReport) -> Vec<String> {
    service.target.wait_until_idle(service.patience).await;
    let (mut ledger, copy) = (service.target.ledger().clone(), service.copy());
    if ledger.remaining().any(|it| *it == copy)
        && let Ok(Some(table)) = service.table_or_soon(&service.copy_name).await
        && table.at("/DeletionProtectionEnabled") == true
    {
        // A restore never enables deletion protection, so somebody wants to keep this table.
        ledger.release(&copy);
        report.left.push(format!("{copy}: somebody has turned its deletion protection on"));
    }
    let (target, backoff) = (service.target.as_ref(), service.backoff());
    let cleanup = ledger.clean_up(target, &mut service.new_wait(), &backoff, |_| {}).await;
    report.left.extend(cleanup.leftovers().iter().map(|it| without_xml(it)));
    let mut caveats = Vec::new();
    for resource in cleanup.deleted {
        let label = resource.to_string();
        if let Resource::Folder { bucket, prefix } = resource {
            let folder = Folder { bucket, prefix };
            match folder.delete_probe(service).await {
                Ok(false) => {}
                Ok(true) => caveats.push(format!(
                    "the bucket is versioned: the {label} stay as old versions until a lifecycle rule removes them"
                )),
                Err(error) => {
                    caveats.push(format!("it is not known whether the {label} stay as old versions ({error})"))
                }
            }
        } else {
            let is_gone = async || Ok(service.table(&service.copy_name).await?.is_none().then_some(()));
            if let Err(error) = service.poll("the deletion of the copy", is_gone).await {
                report.left.push(format!("{label}: {error}"));
                continue;
            }
        }
        report.deleted.push(label);
    }
    caveats
}

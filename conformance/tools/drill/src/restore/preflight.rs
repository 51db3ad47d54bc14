//! Finds, before a restore or an export is paid for, what would make the drill fail or keep it from cleaning up.

use lookback_client::ledger::Outcome;
use lookback_client::retry::Backoff;
use lookback_command::CommandError;

use super::Work;
use crate::folder::PROBE;
use crate::options::Bucket;
use crate::plan::ComparedWith;
use crate::plan::disk::disk_space;
use crate::service::Service;

/// Checks the disk space, the quota on exports, the right to delete the copy, and that the bucket takes writes and
/// deletions.
pub async fn check(work: &Work) -> Result<(), CommandError> {
    let plan = &work.plan;
    let checks = async {
        if let (text, true) = disk_space(plan) {
            return Err(text);
        }
        if plan.quotas.lacks_export {
            return Err("running exports use up the account's default quota; try again when some have ended".to_owned());
        }
        if plan.options.copy.is_none() && !plan.checkpoint.is_resumed {
            let allowed = try_deletion(&plan.copy_service).await;
            allowed.map_err(|error| {
                format!("the drill could not delete its copy: {error}; correct the policy (docs/tools/drill.md)")
            })?;
        }
        match &plan.compared_with {
            ComparedWith::NewExport(bucket) => try_bucket(work, bucket).await,
            _ => Ok(()),
        }
    };
    checks.await.map_err(|why| {
        CommandError(format!("nothing was restored or exported, because {why}. --no-preflight skips this check"))
    })
}

/// Fails if permission to delete the copy is missing. The copy does not exist yet, but AWS checks permissions before it
/// looks for the table.
async fn try_deletion(service: &Service) -> Result<(), String> {
    let mut ledger = service.target.ledger().clone();
    let (target, copy) = (service.target.as_ref(), service.copy());
    match ledger.remove(target, &copy, &Backoff::default()).await {
        Outcome::Refused(why) if why.contains("AccessDenied") => Err(why),
        _ => Ok(()),
    }
}

async fn try_bucket(work: &Work, bucket: &Bucket) -> Result<(), String> {
    let (name, service, folder) = (&bucket.name, &work.plan.service, work.plan.folder(bucket));
    let delete = async || {
        let deleted = folder.delete_probe(service).await;
        deleted.map_err(|error| {
            format!("the bucket {name} takes no deletions: {error}; correct the policy (docs/tools/drill.md)")
        })
    };
    let has_files = service.may_have(&folder.resource());
    service.adopt(folder.resource());
    // S3 accepts the deletion of a missing object. Trying that first avoids writing a file that cannot be deleted.
    let written = match delete().await {
        Ok(_) => work.write_file(bucket, PROBE, String::new()).await.map_err(|error| format!(
            "the bucket {name} takes no writes: {error}; correct the policy (docs/tools/drill.md), or give --export-kms-key if it demands KMS"
        )),
        Err(why) => Err(why),
    };
    let is_versioned = written.is_ok() && delete().await?;
    if !has_files {
        service.target.ledger().release(&folder.resource());
    }
    if is_versioned {
        lookback_command::warn(&format!(
            "the bucket {name} is versioned, and will keep the exported table until a lifecycle rule removes old versions"
        ));
    }
    written
}
